import { afterEach, beforeEach, expect, test } from "vitest";
import { createServer, type HttpServer } from "../../../../../src/scheduler/http/http-server.ts";
import { emptyResponse } from "../../../../../src/scheduler/http/response.ts";
import {
  lineProtocol,
  maxLineChars,
  serveLines,
} from "../../../../../src/scheduler/http/streams/line-channel.ts";
import { recordStreamResponse } from "../../../../../src/scheduler/http/streams/record-stream.ts";
import { isUpgrade } from "../../../../../src/scheduler/http/streams/upgrade.ts";
import { MasterLink } from "../../../../../src/scheduler/mesos/agent/link/master-link.ts";
import {
  type AgentMessage,
  agentLinkPath,
  agentMessagesPath,
  batchSizeHeader,
  channelHeader,
  streamIdHeader,
} from "../../../../../src/scheduler/mesos/protocol/agent-link.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import { fixedMasterInfo } from "../../../../../src/scheduler/mesos/shared/addresses.ts";
import { fixedLeader } from "../../../../../src/scheduler/mesos/shared/coordination.ts";

let server: HttpServer;
let link: MasterLink;
let told: string[] = [];
let requests = 0;
let links = 0;
let inList = "1";
let channel: "absent" | "declined" | "open" = "absent";
let lineStatus = 202;

async function receive(body: string): Promise<number> {
  for (const message of [JSON.parse(body) as AgentMessage].flat())
    told.push(message.type === "UPDATE" ? message.status.task_id.value : message.type);
  return lineStatus;
}

beforeEach(async () => {
  told = [];
  requests = 0;
  links = 0;
  inList = "1";
  channel = "absent";
  lineStatus = 202;
  server = createServer({
    routes: [
      {
        method: "POST",
        path: agentLinkPath,
        handle: () => {
          const headers = {
            [streamIdHeader]: "s",
            [batchSizeHeader]: inList,
            [channelHeader]: channel === "absent" ? "" : lineProtocol,
          };
          return recordStreamResponse("application/json", headers, () => undefined);
        },
      },
      {
        method: "POST",
        path: agentMessagesPath,
        handle: async (request) => {
          requests += 1;
          if (isUpgrade(request, lineProtocol))
            return channel === "declined"
              ? emptyResponse(400)
              : { status: 101, upgrade: (socket) => serveLines(socket, receive) };
          await receive(await request.text());
          return emptyResponse(202);
        },
      },
    ],
    limits: { closeGraceMs: 10 },
  });
  const { port } = await server.listen(0, "127.0.0.1");
  link = new MasterLink({
    leaders: fixedLeader(fixedMasterInfo(`127.0.0.1:${port}`)),
    hello: () => ({}) as never,
    onLinked: () => {
      links += 1;
    },
    onUnlinked: () => undefined,
    onCommand: () => undefined,
    log: () => undefined,
    firstBackoffMs: 10,
  });
  link.start();
  await expect.poll(() => links).toBe(1);
});
afterEach(async () => {
  await link.stop();
  await server.close();
});

const sendUpdate = (app: string): void => {
  const status = { task_id: id(app), state: "TASK_RUNNING" } as const;
  link.send("s", { type: "UPDATE", framework_id: id("A"), status, latest_state: "TASK_RUNNING" }, app);
};

async function relinkWith(support: typeof channel): Promise<void> {
  [inList, channel] = ["2", support];
  link.relink();
  await expect.poll(() => links, { interval: 5 }).toBe(2);
}

test.each([
  ["open", 2],
  ["declined", 5],
  ["absent", 4],
] as const)(
  "status updates reach the master in order, with or without an HTTP Upgrade connection (upgrade: %s, HTTP requests: %i)",
  async (support, count) => {
    await relinkWith(support);
    const apps = ["a", "b", "c".repeat(maxLineChars), "d", "e", "f", "g", "h"];
    for (const app of apps) sendUpdate(app);
    await expect.poll(() => told, { timeout: 20_000 }).toEqual(apps);
    expect([requests, links]).toEqual([count, 2]);
  },
);

test("the agent registers again if the master rejects a message sent over the HTTP Upgrade connection", async () => {
  await relinkWith("open");
  lineStatus = 410;
  sendUpdate("a");
  await expect.poll(() => links, { timeout: 20_000 }).toBe(3);
});

test("a hundred status updates take only two requests if the master accepts batches of 50", async () => {
  inList = "50";
  link.relink();
  await expect.poll(() => links).toBe(2);
  for (let count = 0; count < 100; count += 1) sendUpdate("crowd");
  await expect.poll(() => told.length, { timeout: 20_000 }).toBe(100);
  expect(requests).toBe(2);
});

test("many status updates from one app do not delay another app's", async () => {
  for (let count = 0; count < 200; count += 1) sendUpdate("crowd");
  sendUpdate("other");
  await expect.poll(() => told.length, { timeout: 20_000 }).toBe(201);
  expect(told.indexOf("other")).toBeLessThan(40);
});

test("large executor messages are split across requests, and apply backpressure only to their own framework", async () => {
  inList = "500";
  link.relink();
  await expect.poll(() => links).toBe(2);
  const data = "x".repeat(1024 * 1024);
  for (let count = 0; count < 5; count += 1)
    link.send("s", { type: "EXECUTOR_MESSAGE", framework_id: id("A"), executor_id: id("e"), data });
  expect([link.isBackedUp("A"), link.isBackedUp("B")]).toEqual([true, false]);
  await expect.poll(() => told.length, { timeout: 20_000 }).toBe(5);
  expect(requests).toBe(2);
  expect(link.isBackedUp("A")).toBe(false);
});
