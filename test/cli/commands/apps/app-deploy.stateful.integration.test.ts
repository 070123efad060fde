/** Deploys, drains and destroys a group with a volume, a secret, a pre-deploy job and a scheduled job, on real daemons. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { MarathonClient } from "../../../../src/cluster/client/marathon-client.ts";
import { drainAgents } from "../../../../src/cluster/operations/maintenance/drain-agents.ts";
import { findImmovable } from "../../../../src/cluster/operations/maintenance/immovable-apps.ts";
import { type RunningStandalone, runStandalone } from "../../../../src/cluster/standalone/standalone.ts";
import { capturedIo } from "../../../support/captured-io.ts";

const directory = mkdtempSync(join(tmpdir(), "provision-stateful-"));
let cluster: RunningStandalone;

beforeAll(async () => {
  cluster = await runStandalone({
    workDir: join(directory, "state"),
    ports: { master: 0, agent: 0, marathon: 0 },
    resources: "cpus:2;mem:1024;disk:1024;ports:[27310-27330]",
    drainMs: 0,
    log: () => undefined,
  });
  await provision("secret set shop/password");
});
afterAll(async () => {
  await cluster?.stop({ keepTasks: false });
  rmSync(directory, { recursive: true, force: true });
});

function start(words: string) {
  const env = { HOME: directory, PROVISION_MARATHON_URL: cluster.marathon.url };
  const io = capturedIo({ cwd: directory, env, readStdin: async () => Buffer.from("hunter22") });
  const result = runCommandLine(words.split(" "), io).then((code) => ({
    code,
    out: io.output(),
    errors: io.errors(),
  }));
  return { io, result };
}
const provision = (words: string) => start(words).result;
const json = async (words: string) => JSON.parse((await provision(`${words} --json`)).out);

function writeShop({ migrate = "exit 0", cron = "0 2 29 2 *", cpus = "0.1" } = {}): void {
  const text = `id: /shop
apps:
  - id: db
    cmd: echo started >> data/log; wc -l data/log; exec sleep 600
    cpus: ${cpus}
    mem: 32
    secrets: {password: {source: shop/password}}
    env: {PASSWORD: {secret: password}}
    container: {volumes: [{containerPath: data, mode: RW, persistent: {size: 16M}}]}
    healthChecks: [{protocol: COMMAND, command: {value: "true"}, intervalSeconds: 1, delaySeconds: 0}]
    preDeploy: {cmd: "${migrate}"}
jobs:
  - id: shop.backup
    run: {cmd: "true", cpus: 0.1, mem: 32M, disk: 0}
    schedules: [{id: rare, cron: "${cron}"}]
`;
  writeFileSync(join(directory, "shop.yml"), text);
}

test.each([
  [{ cron: "often" }, "shop.yml:15"],
  [{ cpus: "many" }, "shop.yml:5"],
])("invalid input %j stores neither apps nor jobs", async (mistake, place) => {
  writeShop(mistake);
  expect(await provision("app deploy shop.yml")).toMatchObject({
    code: 1,
    errors: expect.stringContaining(place),
  });
  expect([await json("app list"), await json("job list")]).toEqual([[], []]);
});

test("a dry run shows volumes, secrets and jobs, and stores nothing", async () => {
  writeShop();
  expect((await provision("app deploy shop.yml --dry-run")).out).toMatch(
    /volume: data .*16 MB.*secret: shop\/password.*shop.backup/s,
  );
  expect([await json("app list"), await json("job list")]).toEqual([[], []]);
});

test("deploy reports the pre-deploy job, then stores the jobs", async () => {
  writeShop({ migrate: `until [ -e ${directory}/proceed ]; do sleep 0.1; done` });
  const { io, result } = start("app deploy shop.yml");
  await expect.poll(io.output, { timeout: 30_000 }).toContain("running the pre-deploy job");
  writeFileSync(join(directory, "proceed"), "");
  expect(await result).toMatchObject({
    code: 0,
    out: expect.stringMatching(/pre-deploy job succeeded.*shop.backup.*created/s),
  });
  const { out } = await provision("app show shop/db");
  expect(out).toMatch(/secret: shop\/password.* attached /s);
  expect(out).not.toContain("hunter22");
});

test("a failed pre-deploy job prints its output and leaves the instances and jobs unchanged", async () => {
  const [{ id }] = (await json("app show shop/db")).tasks;
  writeShop({ migrate: "echo applying; echo no such column >&2; exit 3", cron: "0 3 29 2 *" });
  expect(await provision("app deploy shop.yml")).toMatchObject({
    code: 2,
    errors: expect.stringMatching(/stdout:.*^ {2}applying$.*stderr:.*^ {2}no such column$/ms),
  });
  expect((await json("app show shop/db")).tasks).toMatchObject([{ id, state: "TASK_RUNNING" }]);
  expect((await provision("job list --json")).out).toContain("0 2 29 2 *");
});

test("a drain stops an instance with a volume, and the instance restarts with its data afterwards", async () => {
  const { signal } = new AbortController();
  const marathon = new MarathonClient(cluster.marathon.url, signal);
  const drain = {
    marathon,
    mesosUrl: cluster.master.url,
    hosts: ["127.0.0.1"],
    waitTimeoutMs: 30_000,
    say: () => undefined,
    signal,
  };
  expect(await findImmovable(drain)).toMatchObject({
    outages: [{ app: "/shop/db", reason: "volume" }],
    volumes: [{ appId: "/shop/db", state: "attached" }],
  });
  const drained = await drainAgents(drain);
  expect(await json("volume list")).toMatchObject([{ state: "detached" }]);
  await drained.offerAgain();
  await expect
    .poll(async () => (await provision("app logs shop/db")).out, { timeout: 30_000, interval: 500 })
    .toContain("2 data/log");
});

test("destroy lists the volumes and jobs that it keeps, and volume rm deletes the volume", async () => {
  expect((await provision("volume rm shop/db --yes --force")).code).toBe(1);
  expect((await provision("app destroy shop --group")).out).toMatch(
    /provision volume rm \/shop\/db\n.*provision job rm shop.backup\n$/,
  );
  expect((await provision("volume rm /shop/db --yes")).code).toBe(1);
  expect((await provision("volume rm /shop/db --yes --allow-data-loss")).code).toBe(0);
  expect(await json("volume list")).toEqual([]);
});
