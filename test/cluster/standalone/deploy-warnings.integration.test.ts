import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runCommandLine } from "../../../src/cli/main.ts";
import { runStandalone } from "../../../src/cluster/standalone/standalone.ts";
import { capturedIo } from "../../support/captured-io.ts";

test("app deploy warns with a line number if an instance is too large for any agent, but not if the agent is merely full", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "provision-warnings-"));
  const cluster = await runStandalone({
    workDir: join(cwd, "state"),
    ports: { master: 0, agent: 0, marathon: 0 },
    resources: "cpus:2;mem:1024;disk:100",
    drainMs: 0,
    log: () => undefined,
  });
  onTestFinished(async () => {
    await cluster.stop({ keepTasks: false });
    rmSync(cwd, { recursive: true });
  });
  async function deploy(yaml: string, ...options: string[]): Promise<string> {
    writeFileSync(join(cwd, "app.yml"), `${yaml}\ncmd: exec sleep 600\nports: []\n`);
    const io = capturedIo({ cwd, env: { PROVISION_MARATHON_URL: cluster.marathon.url } });
    expect(await runCommandLine(["app", "deploy", "app.yml", ...options], io), io.errors()).toBe(0);
    return io.errors();
  }
  const volume = "container: {type: MESOS, volumes: [{containerPath: d, mode: RW, persistent: {size: 100}}]}";
  expect(await deploy(`id: db\ncpus: 2\n${volume}`)).not.toContain("warning");
  expect(await deploy("id: web\ncpus: 2\ndisk: 100", "--dry-run")).not.toContain("warning");
  const warning =
    "warning: app.yml:2: /cpus of /web: no instance can start, because it needs 3 cpus and the largest agent has 2";
  // A master that is slow to respond causes no warning.
  await expect.poll(() => deploy("id: web\ncpus: 3", "--dry-run")).toContain(warning);
  await expect.poll(() => deploy("id: web\ncpus: 3\ninstances: 0")).toContain(warning);
  const autoscaled = async (cpus: number): Promise<string> => {
    const response = await fetch(`${cluster.marathon.url}/v2/plan`, {
      method: "PUT",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify([{ id: "auto", cmd: "true", autoscale: { max: 2, cpus } }]),
    });
    return `${response.status} ${await response.text()}`;
  };
  await expect
    .poll(() => autoscaled(4))
    .toMatch(/^422 .*got 4 cores per instance, but the largest agent has 2/);
  expect(await autoscaled(1.5)).toMatch(/^200 /);
});
