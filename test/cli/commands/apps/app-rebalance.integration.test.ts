/** `provision app rebalance` and automatic rebalancing, with a real master, agents and Marathon on loopback. */
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { currentUserName } from "../../../../src/base/process/current-user.ts";
import { JournalStore } from "../../../../src/scheduler/journal-store.ts";
import { soleLeadership } from "../../../../src/scheduler/marathon/leadership.ts";
import { runMarathon } from "../../../../src/scheduler/marathon/marathon.ts";
import { fixedMaster } from "../../../../src/scheduler/marathon/master-detector.ts";
import { runAgent } from "../../../../src/scheduler/mesos/agent/run-agent.ts";
import { runMaster } from "../../../../src/scheduler/mesos/master/run-master.ts";
import { masterInfo } from "../../../../src/scheduler/mesos/protocol/master-info.ts";
import { fixedLeader, soleMaster } from "../../../../src/scheduler/mesos/shared/coordination.ts";
import { runInProcess } from "../../../support/run-in-process.ts";

const ip = "127.0.0.1";
const folder = mkdtempSync(join(tmpdir(), "rebalance-"));
const log = (): void => undefined;
const stops: (() => Promise<unknown>)[] = [];
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop();
  rmSync(folder, { recursive: true, force: true });
});

async function openStore(name: string): Promise<JournalStore> {
  const store = await JournalStore.open({ folder: join(folder, name), log });
  stops.push(() => store.close());
  return store;
}

async function startAgent(number: number, port: number): Promise<void> {
  const first = 21_500 + number * 20;
  const agent = await runAgent({
    bindIp: ip,
    port: 0,
    ip,
    hostname: `agent${number}`,
    workDir: join(folder, `agent${number}`),
    resources: `cpus:2;mem:1024;disk:100;ports:[${first}-${first + 19}]`,
    containerizers: ["mesos"],
    switchUser: false,
    registrationBackoffMs: 100,
    leaders: fixedLeader(masterInfo({ id: randomUUID(), hostname: ip, ip, port })),
    log,
  });
  stops.push(async () => {
    await agent.stopContainers(10_000);
    await agent.stop();
  });
}

test("instances move to a second agent on request, and to a third by themselves", async () => {
  const listen = { bindIp: ip, port: 0, hostname: ip, log };
  const master = await runMaster({
    ...listen,
    ip,
    store: await openStore("master"),
    masterElection: soleMaster,
  });
  stops.push(() => master.stop());
  await startAgent(1, master.port);
  const store = await openStore("marathon");
  const startMarathon = (rebalancesAutomatically: boolean) =>
    runMarathon({
      ...listen,
      detector: fixedMaster({ host: ip, port: master.port }),
      leadership: soleLeadership,
      settings: { drainMs: 0, rebalancesAutomatically, rebalanceDelayMs: 1_000 },
      store,
      framework: { user: currentUserName(), name: "marathon", failover_timeout: 600, checkpoint: true },
    });
  let marathon = await startMarathon(false);
  stops.push(() => marathon.stop());
  const eventually = { timeout: 40_000, interval: 200 };
  const get = async (path: string) => await (await fetch(marathon.url + path)).json();
  const hosts = async () =>
    ((await get("/v2/tasks")) as { tasks?: { host: string }[] }).tasks?.map(({ host }) => host).sort();
  const rebalance = (...args: string[]) =>
    runInProcess(folder, ["app", "rebalance", ...args, "--url", marathon.url], { HOME: folder });

  await expect.poll(() => marathon.isLeading, eventually).toBe(true);
  const app = {
    id: "/shop/web",
    cmd: "exec sleep 300",
    instances: 3,
    cpus: 0.1,
    mem: 32,
    healthChecks: [{ protocol: "COMMAND", command: { value: "true" }, intervalSeconds: 1, delaySeconds: 0 }],
  };
  await fetch(`${marathon.url}/v2/apps`, { method: "POST", body: JSON.stringify(app) });
  await expect.poll(() => get("/v2/deployments"), eventually).toEqual([]);
  expect(await rebalance()).toMatchObject({ code: 0, text: "Nothing to move.\n" });
  expect(await rebalance("/blog")).toMatchObject({
    code: 1,
    errors: expect.stringContaining("no app or group has the ID /blog"),
  });

  await startAgent(2, master.port);
  await expect
    .poll(async () => (await rebalance("--dry-run")).text, eventually)
    .toBe("/shop/web: would move an instance from agent1 to agent2\nDry run: nothing was moved.\n");
  expect(await hosts()).toEqual(["agent1", "agent1", "agent1"]);
  expect(await rebalance("shop")).toMatchObject({
    code: 0,
    text: expect.stringContaining("/shop/web: moved 1 instance; now 2 on agent1, 1 on agent2\n"),
  });
  expect(await hosts()).toEqual(["agent1", "agent1", "agent2"]);
  expect(JSON.stringify(await get("/v2/history/shop/web"))).toContain("moved to agent2");

  await marathon.stop();
  marathon = await startMarathon(true);
  await startAgent(3, master.port);
  await expect.poll(hosts, eventually).toEqual(["agent1", "agent2", "agent3"]);
}, 120_000);
