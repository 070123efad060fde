import { once } from "node:events";
import { request } from "node:http";
import { afterAll, beforeAll, expect, test } from "vitest";
import { encodeRecord } from "../../../../src/scheduler/http/streams/record-io.ts";
import { decode, encode } from "../../../../src/scheduler/mesos/protobuf/codec.ts";
import { id } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import { type Api, protobufType } from "../../../../src/scheduler/mesos/shared/api-call.ts";
import fc from "../../../support/property.ts";
import { isSoak } from "../../../support/soak.ts";
import { TestFramework } from "../test-framework.ts";
import { type BundledCluster, startBundledCluster } from "./bundled-cluster.ts";
import { hex, inFields } from "./wire-bytes.ts";

let cluster: BundledCluster;
let bystander: TestFramework;

beforeAll(async () => {
  cluster = await startBundledCluster();
  bystander = new TestFramework(cluster.master);
  await bystander.subscribe();
});

afterAll(async () => {
  bystander.close();
  await cluster.stop();
});

const urlOf = (api: Api): string =>
  ({
    scheduler: `${cluster.master}/api/v1/scheduler`,
    master: `${cluster.master}/api/v1`,
    executor: `${cluster.agent}/api/v1/executor`,
    agent: `${cluster.agent}/api/v1`,
  })[api];

const post = (api: Api, body: Uint8Array, type = protobufType): Promise<Response> =>
  fetch(urlOf(api), { method: "POST", body, headers: { "Content-Type": type, Accept: protobufType } });

/**
 * Returns a valid call. A call to the master would disconnect or remove the `bystander` framework if the master acted
 * on the readable part of a corrupted message.
 */
function validCall(api: Api): Uint8Array {
  const framework_id = id(bystander.id ?? "");
  const calls = {
    scheduler: {
      type: "SUBSCRIBE",
      framework_id,
      subscribe: { framework_info: { name: "x", id: framework_id } },
    },
    master: { type: "TEARDOWN", teardown: { framework_id } },
    executor: { type: "MESSAGE", framework_id, executor_id: id("e"), message: { data: "AAAAAAAA" } },
    agent: { type: "GET_METRICS", get_metrics: { timeout: { nanoseconds: 1e12 } } },
  };
  return encode(`${api}.Call`, calls[api]);
}

function malformed(api: Api): fc.Arbitrary<Uint8Array> {
  const valid = validCall(api);
  const append = (tail: Uint8Array): Buffer => Buffer.concat([valid, tail]);
  // Field 0, wire types 4, 6 and 7, a length of 4 GB, and a known field with the wrong wire type.
  const invalidFields = fc.constantFrom("00", "fc07", "fe07", "ff07", "fa07ffffffff0f", "0d").map(hex);
  const depths = fc.integer({ min: 101, max: 2_000 });
  // In the executor API, this is update.status.container_status.container_id.parent.parent...
  const parents = depths.map((depth) => inFields([5, 1, 13, 4, ...Array(depth).fill(2)], hex("")));
  const groups = depths.map((depth) => hex("fb07".repeat(depth) + "fc07".repeat(depth)));
  return fc.oneof(
    fc.integer({ min: 1, max: 8 }).map((cut) => valid.subarray(0, -cut)),
    fc.tuple(invalidFields, fc.uint8Array()).map((parts) => append(Buffer.concat(parts))),
    (api === "executor" ? fc.oneof(parents, groups) : groups).map(append),
  );
}

async function expectUnreadable(api: Api, body: Uint8Array): Promise<void> {
  const response = await post(api, body);
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("(protobuf, byte")]);
}

/**
 * Returns the status for a body of `bytes` bytes. Only the length is sent, because a server may close the connection
 * before the client has sent an oversized body.
 */
async function statusForLength(api: Api, bytes: number): Promise<number> {
  const headers = { "Content-Type": protobufType, "Content-Length": bytes };
  const sent = request(urlOf(api), { method: "POST", headers });
  sent.flushHeaders();
  const [response] = await once(sent, "response");
  sent.destroy();
  return response.statusCode;
}

test.each<Api>(["scheduler", "master", "executor", "agent"])(
  "malformed and oversized calls to the %s API get a 4xx and never affect a framework",
  async (api) => {
    bystander.launch({ id: api, command: { value: "exec sleep 600" } });
    await bystander.state(api, "TASK_RUNNING");
    const numRuns = isSoak ? 500 : 30;
    await fc.assert(
      fc.property(malformed(api), (body) => expectUnreadable(api, body)),
      { numRuns },
    );
    const records = fc.oneof(
      malformed(api).map(encodeRecord),
      fc
        .oneof(fc.string(), fc.bigInt())
        .map((length) => Buffer.concat([Buffer.from(`${length}\n`), validCall(api)])),
    );
    await fc.assert(
      fc.property(records, fc.integer({ min: 2 ** 26 + 1 }), async (record, bytes) => {
        const response = await post(api, record, "application/recordio");
        expect([response.status, await response.text()]).toEqual([
          415,
          expect.stringContaining(protobufType),
        ]);
        expect(await statusForLength(api, bytes)).toBe(413);
      }),
      { numRuns: numRuns / 5 },
    );
    await expectUnreadable(api, Buffer.concat([validCall(api), hex("f80700".repeat(1_000_000))]));

    expect(bystander.statesOf(api).at(-1)).toBe("TASK_RUNNING");
    expect(await bystander.kill(api)).toBe(202);
    await bystander.state(api, "TASK_KILLED");
  },
);

test.each<Api>(["master", "agent"])("the %s still serves protobuf after the malformed calls", async (api) => {
  const response = await post(api, encode(`${api}.Call`, { type: "GET_STATE" }));
  const path = "get_state.get_tasks.completed_tasks.0.framework_id.value";
  expect(decode(`${api}.Response`, await response.bytes())).toHaveProperty(path, bystander.id);
});
