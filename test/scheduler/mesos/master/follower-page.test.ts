import { afterEach, expect, test } from "vitest";
import { requestJson } from "../../../../src/scheduler/http/request-json.ts";
import { type Electorate, soleMaster } from "../../../../src/scheduler/mesos/daemon/coordination.ts";
import { type RunningMaster, runMaster } from "../../../../src/scheduler/mesos/master/run-master.ts";
import { masterInfo } from "../../../../src/scheduler/mesos/protocol/master-info.ts";
import { MemoryStore } from "../../../support/memory-store.ts";

const masters: RunningMaster[] = [];
afterEach(async () => {
  await Promise.all(masters.splice(0).map((master) => master.stop()));
});

async function start(cluster: string, electorate: Electorate): Promise<RunningMaster> {
  const ip = "127.0.0.1";
  const store = new MemoryStore();
  const master = await runMaster({
    bindIp: ip,
    port: 0,
    ip,
    hostname: "no-browser-knows-it",
    cluster,
    store,
    electorate,
    log: () => undefined,
  });
  masters.push(master);
  return master;
}

/** Stands behind another for ever. */
const behind = (port: number): Electorate => ({
  stand: (_own, watcher) => {
    const leader = masterInfo({ id: "leader", hostname: "no-browser-knows-it", ip: "127.0.0.1", port });
    watcher.leaderChanged(leader);
    return { mayLead: () => false, withdraw: () => Promise.resolve() };
  },
});

test("the console of a master that does not lead shows what the leader knows, by its own address", async () => {
  const leader = await start("ours", soleMaster);
  const follower = await start("other", behind(leader.port));
  expect((await requestJson({ url: follower.url })).status).toBe(200);
  expect(await requestJson({ url: `${follower.url}/ui/mesos/state` })).toMatchObject({
    status: 200,
    json: { cluster: "ours" },
  });
  expect(await requestJson({ url: `${follower.url}/ui/mesos/usage` })).toMatchObject({
    status: 200,
    json: { points: expect.any(Array) },
  });
  // Both have no Marathon: it is the leader that says so.
  expect(await requestJson({ url: `${follower.url}/ui/marathon/v2/apps` })).toMatchObject({
    status: 503,
    json: { message: "No Marathon is connected to Mesos" },
  });
});

const nobody: Electorate = { stand: () => ({ mayLead: () => false, withdraw: () => Promise.resolve() }) };

test.each([
  ["/master/state?limit=1", behind(5050), 307, "//no-browser-knows-it:5050/master/state?limit=1"],
  ["/redirect", behind(5050), 307, "//no-browser-knows-it:5050"],
  ["/master/state", nobody, 503, null],
  ["/redirect", nobody, 503, null],
])(
  "a master that does not lead sends %s on to the leader, if there is one (%#)",
  async (path, electorate, status, to) => {
    const answer = await fetch((await start("ours", electorate)).url + path, { redirect: "manual" });
    expect([answer.status, answer.headers.get("location")]).toEqual([status, to]);
  },
);
