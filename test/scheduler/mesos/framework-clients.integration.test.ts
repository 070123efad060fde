/** A master and an agent with TLS, used the way Airflow's provider, mesos-compose and m3s use them. */
import { once } from "node:events";
import { chmodSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { json } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { systemClock } from "../../../src/base/time/clock.ts";
import { HostTls } from "../../../src/scheduler/host-tls.ts";
import { formatUsers, hashPassword } from "../../../src/scheduler/http/access/users.ts";
import { RecordDecoder } from "../../../src/scheduler/http/streams/record-io.ts";
import { decode, encode } from "../../../src/scheduler/mesos/protobuf/codec.ts";
import type { SchedulerEvent } from "../../../src/scheduler/mesos/protocol/scheduler-event.ts";
import { TestCa } from "../../support/certificates.ts";
import { LoopbackCluster } from "./loopback-cluster.ts";
import { taskOn } from "./master/master-harness.ts";

const ca = new TestCa();
const tls = new HostTls(ca.certify({ role: "master" }));
const agentTls = new HostTls(ca.certify({ role: "slave" }));
const cluster = new LoopbackCluster();
const events: SchedulerEvent[] = [];
let stream: IncomingMessage;

const offer = () => events.find((event) => event.type === "OFFERS")?.offers.offers[0];
const statuses = () => events.flatMap((event) => (event.type === "UPDATE" ? event.update.status : []));

async function post(path: string, user: string, body?: object, headers = {}): Promise<IncomingMessage> {
  const options = {
    method: "POST",
    ca: tls.files.ca,
    auth: `${user}:pw`,
    headers: { "Content-Type": "application/json", ...headers },
  };
  const [response] = await once(
    request(cluster.masters[0]?.url + path, options).end(JSON.stringify(body)),
    "response",
  );
  return response;
}

async function call(body: object): Promise<void> {
  const headers = { "Mesos-Stream-Id": stream.headers["mesos-stream-id"] };
  const response = await post(
    "/api/v1/scheduler",
    "compose",
    { framework_id: offer()?.framework_id, ...body },
    headers,
  );
  expect(response.resume().statusCode).toBe(202);
}

async function acknowledge(state: string): Promise<void> {
  const find = () => statuses().find((status) => status.state === state);
  await expect.poll(find).toBeDefined();
  await call({ type: "ACKNOWLEDGE", acknowledge: find() });
}

beforeAll(async () => {
  chmodSync(cluster.folder, 0o755);
  const password = await hashPassword("pw");
  const grant = { roles: ["web"], taskUsers: ["nobody"], networks: [], privileged: false, hostMounts: false };
  writeFileSync(
    tls.usersFile,
    formatUsers({
      compose: { rights: "framework", groups: [], grant, password },
      reader: { rights: "read", groups: ["/"], password },
      shop: { rights: "read", groups: ["/shop"], password },
    }),
  );
  const master = await cluster.master({ tls, settings: { heartbeatIntervalMs: 3_600_000 } });
  await cluster.until(() => master.isLeading);
  const framework_info = {
    user: "nobody",
    name: "compose",
    role: "web",
    checkpoint: "true",
    failover_timeout: "60",
  };
  stream = await post("/api/v1/scheduler", "compose", { type: "SUBSCRIBE", subscribe: { framework_info } });
  const reader = new RecordDecoder();
  stream.on("data", (chunk: Buffer) =>
    events.push(...reader.push(chunk).map((record) => JSON.parse(String(record)))),
  );
  await cluster.agent({ tls: agentTls });
  await cluster.until(() => offer() !== undefined);
});

afterAll(async () => {
  stream.destroy();
  await cluster.stop();
  ca.remove();
});

test("SUBSCRIBED has only fields that are in the protobuf schema, and a HEARTBEAT follows it", () => {
  expect(events.slice(0, 3).map(({ type }) => type)).toEqual(["SUBSCRIBED", "HEARTBEAT", "OFFERS"]);
  expect(decode("scheduler.Event", encode("scheduler.Event", events[0]))).toEqual(events[0]);
});

test("an offer's URL uses HTTPS", () => {
  expect(offer()?.url?.scheme).toBe("https");
});

test("a framework finds its agent with POST /slaves/ID, which is not audited as a change", async () => {
  const id = offer()?.agent_id.value;
  expect(await json(await post(`/slaves/${id}`, "compose"))).toMatchObject({ slaves: [{ id }] });
  expect(cluster.lines.filter((line) => line.includes(`/slaves/${id}`))).toEqual([]);
});

test.each([
  ["/master/state", "reader", 200],
  ["/metrics/snapshot", "reader", 200],
  ["/state", "shop", 403],
  ["/teardown", "reader", 403],
])(
  "a read-only user may POST to read-only endpoints but not /teardown, and a team user not to /state (%s as %s returns %i)",
  async (path, user, status) => {
    expect((await post(path, user)).resume().statusCode).toBe(status);
  },
);

test("POST /tasks/ shows a task's IP address, and its max_completion_time still applies after an agent restart", async () => {
  const task = { ...taskOn(offer(), "t"), max_completion_time: { nanoseconds: "3600000000000" } };
  await call({
    type: "ACCEPT",
    accept: { offer_ids: [offer()?.id], operations: { type: "LAUNCH", launch: { task_infos: [task] } } },
  });
  await acknowledge("TASK_STARTING");
  await acknowledge("TASK_RUNNING");
  const listed = await post(`/tasks/?task_id=t&framework_id=${offer()?.framework_id.value}`, "compose");
  expect(await json(listed)).toHaveProperty(
    "tasks.0.statuses.1.container_status.network_infos.0.ip_addresses.0.ip_address",
    "127.0.0.1",
  );
  const agent = cluster.agents.pop();
  await agent?.stop();
  await cluster.agent({
    tls: agentTls,
    port: agent?.port ?? 0,
    clock: { ...systemClock, now: () => Date.now() + 3_600_000 },
  });
  await expect
    .poll(() => statuses().at(-1))
    .toMatchObject({ state: "TASK_FAILED", reason: "REASON_MAX_COMPLETION_TIME_REACHED" });
});
