/** `provision open` against real daemons behind a real sshd. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { confirmDrain } from "../../../../src/cli/commands/cluster/confirm-drain.ts";
import { createAgentMaintenance } from "../../../../src/cli/commands/cluster/maintenance.ts";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { parseOptions } from "../../../../src/cli/options/parse-options.ts";
import { allRunOptions } from "../../../../src/cli/options/run-options.ts";
import { prepareRun } from "../../../../src/cli/run/prepare-run.ts";
import { runStandalone } from "../../../../src/cluster/standalone/standalone.ts";
import { makeKey, type Sshd, startSshd } from "../../../provisioning/transport/sshd.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { openCluster } from "../../../support/open-cluster.ts";
import { startTcpProxy, type TcpProxy } from "../../../support/tcp-proxy.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-open-"));
const key = join(folder, "key");
const waiting = { timeout: 30_000, interval: 500 };
let sshd: Sshd;
/** A proxy between the controller and the only reachable master. */
let line: TcpProxy;
let cluster: Awaited<ReturnType<typeof runStandalone>>;
let inventory = "";
const unchecked = "-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";

beforeAll(async () => {
  sshd = await startSshd([makeKey(key)]);
  line = await startTcpProxy({ host: "127.0.0.1", port: sshd.port });
  const ports = { master: 0, agent: 0, marathon: 0 };
  cluster = await runStandalone({
    workDir: join(folder, "state"),
    ports,
    resources: undefined,
    log: () => {},
  });
  inventory = join(folder, "hosts.ini");
  const way = `ansible_host=127.0.0.1 ansible_user=root ansible_ssh_private_key_file=${key}`;
  writeFileSync(
    inventory,
    `[mesos_masters]
gone ${way} ansible_port=1
here ${way} ansible_port=${line.port}
[mesos_masters:vars]
mesos_ip=127.0.0.1
mesos_allowed_hosts="{{ [ansible_fqdn] }}"
marathon_http_port=${new URL(cluster.marathon.url).port}
mesos_master_port=${new URL(cluster.master.url).port}
`,
  );
});
afterAll(async () => {
  await cluster?.stop({ keepTasks: false });
  await line?.close();
  await sshd?.stop();
  rmSync(folder, { recursive: true, force: true });
});

test("Marathon and Mesos are tunneled through the reachable master, and the tunnel recovers after a disconnect", async () => {
  const opened = await openCluster(["-i", inventory, "--ssh-common-args", unchecked]);
  const { marathon, mesos } = opened;
  try {
    const info = await fetch(new URL("/v2/info", marathon));
    expect(await info.json()).toMatchObject({ name: "marathon" });
    const state = await fetch(new URL("/master/state", mesos));
    expect(await state.json()).toMatchObject({ activated_slaves: 1 });
    expect(await (await fetch(marathon)).text()).toContain("<html");

    const ping = async (): Promise<unknown[]> => {
      const answer = await fetch(new URL("/ping", marathon));
      return [answer.status, await answer.text()];
    };
    line.cut();
    const noWay = /^Cannot reach marathon\. gone: .*refused.*; here: /;
    await vi.waitFor(async () => expect(await ping()).toEqual([503, expect.stringMatching(noWay)]), waiting);
    line.mend();
    await vi.waitFor(async () => expect(await ping()).toEqual([200, "pong"]), waiting);
  } finally {
    expect(await opened.close()).toBe(0);
  }
  expect(opened.said()).toContain("the marathon leader is");
});

test("provision app reaches the inventory's Marathon through the same tunnel", async () => {
  const io = capturedIo({ cwd: folder, env: { HOME: folder } });
  const strict = ["--ssh-common-args", unchecked];
  expect(await runCommandLine(["app", "list", "-i", inventory, ...strict], io)).toBe(0);
  expect(io.output()).toContain("No apps");
});

test("--user causes a warning if the inventory names the SSH user", async () => {
  const io = capturedIo({ cwd: folder, env: { HOME: folder } });
  const connection = ["-i", inventory, "--ssh-common-args", unchecked, "--user", "other"];
  expect(await runCommandLine(["app", "list", ...connection], io)).toBe(0);
  expect(io.errors()).toMatch(/warning: --user .* has no effect: the inventory's ansible_user/);
});

test("volume list and the drain confirmation find a volume through the tunnel", async () => {
  const agents = join(folder, "agents.ini");
  writeFileSync(agents, `[mesos_slaves]\n127.0.0.1 ansible_connection=ssh ansible_port=1\n`);
  const app = {
    id: "db",
    cmd: "exec sleep 600",
    cpus: 0.1,
    mem: 16,
    portDefinitions: [],
    container: { volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 1 } }] },
  };
  const io = capturedIo({ cwd: folder, env: {}, readStdin: async () => Buffer.from(JSON.stringify(app)) });
  const connection = ["-i", inventory, "-i", agents, "--ssh-common-args", unchecked];
  expect(await runCommandLine(["app", "deploy", "-", ...connection], io), io.errors()).toBe(0);
  await runCommandLine(["volume", "list", ...connection], io);
  expect(io.output()).toMatch(/\/db +127.0.0.1 +attached/);
  const options = parseOptions(allRunOptions, connection);
  const maintenance = createAgentMaintenance(
    await prepareRun({ options, io, playbooks: () => [] }),
    options,
    io,
  );
  await expect(confirmDrain(maintenance, { action: "decommission", options, io })).rejects.toMatchObject({
    code: "still-needed",
  });
  expect(io.errors()).toMatch(/\/db +127.0.0.1 +attached/);
});
