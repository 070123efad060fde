/** Daemon upgrades, added masters and a total loss of ZooKeeper data must not disturb a cluster's apps. */
import { mkdir, mkdtemp, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runProgram } from "../../src/base/process/run-program.ts";
import { fetchText, fetchUntil } from "../../src/cluster/rehearsal/fetch-text.ts";
import { containerName, type RehearsalHosts, startHosts } from "../../src/cluster/rehearsal/hosts.ts";
import { prepareRehearsal } from "../../src/cluster/rehearsal/rehearse.ts";
import { type OpenedCluster, openCluster } from "../support/open-cluster.ts";
import { type CliResult, provision } from "../support/provision.ts";
import { watchApp } from "../support/watch-app.ts";

const timeoutMs = 600_000;
const appTimeoutMs = 120_000;
const figures: string[] = [];

let hosts: RehearsalHosts;
let tunnel: OpenedCluster;
let folder: string;

const address = (name: string): string => hosts.addresses.get(name) ?? "";
const inventoryArgs = (): string[] => ["-i", join(folder, "hosts.ini"), "-i", hosts.inventoryFile];

/** Each master's zoo_id is its position in the list. */
async function writeInventory(masters: readonly string[]): Promise<void> {
  const lines = masters.map((name, index) => `${name} zoo_id=${index + 1}\n`);
  await writeFile(join(folder, "hosts.ini"), `[mesos_masters]\n${lines.join("")}[mesos_slaves]\nslave1\n`);
}

async function succeeds(...argv: readonly string[]): Promise<CliResult> {
  const ran = await provision([...argv], { timeoutMs });
  expect(ran.code, `${ran.stderr}\n${ran.stdout.slice(-4000)}`).toBe(0);
  return ran;
}

/**
 * Builds a runtime archive as the controller passes it to the scheduler-runtime role. Its programs are symlinks to the
 * running version, or contain `program`.
 */
async function runtimeOf(version: string, program?: string): Promise<string> {
  const part = join(folder, `.${version}.part`);
  await mkdir(join(part, "bin"), { recursive: true });
  const [running = ""] = await versions("master1");
  const names = [
    "daemons.mjs",
    ...["node", "cluster-backup", "backup-store", ...daemons].map((name) => `bin/${name}`),
  ];
  for (const name of names) {
    if (program === undefined) await symlink(`/opt/provision/${running}/${name}`, join(part, name));
    else await writeFile(join(part, name), name === "bin/node" ? "#!/bin/sh\n" : program, { mode: 0o755 });
  }
  const archive = join(folder, `${version}.tar.gz`);
  await runProgram("tar", ["-C", folder, "--owner=0", "--group=0", "-czf", archive, `.${version}.part`]);
  return JSON.stringify({ scheduler_runtime: { version, archive } });
}
const daemons = ["mesos-master", "marathon", "mesos-slave", "haproxy-bridge"];

/** Returns the daemon version on each of these hosts. */
const versions = (...names: readonly string[]): Promise<readonly string[]> =>
  Promise.all(
    names.map(async (name) =>
      (
        await runProgram("docker", [
          "exec",
          containerName(hosts.id, name),
          "readlink",
          "/opt/provision/current",
        ])
      ).trim(),
    ),
  );

const siteRun = (): Promise<CliResult> => succeeds("run", ...inventoryArgs(), "--plain");

async function tasks(): Promise<readonly string[]> {
  const { body } = await fetchUntil(
    { url: new URL("/v2/tasks", tunnel.marathon).href, withinMs: appTimeoutMs, what: "Marathon lists tasks" },
    ({ status }) => status === 200,
  );
  const found: { readonly tasks: { readonly id: string; readonly startedAt?: string; state: string }[] } =
    JSON.parse(body);
  return found.tasks.map(({ id, startedAt, state }) => `${id} ${state} ${startedAt}`).sort();
}

/** Runs `work` and checks that no task restarts and no request fails at an agent's or a master's proxy. */
async function expectNoDisruption(what: string, work: () => Promise<unknown>): Promise<void> {
  const before = await tasks();
  const watches = [
    watchApp(`http://${address("slave1")}:9000/`),
    watchApp(`http://${address("master1")}/`, "www.example.com"),
  ];
  const started = performance.now();
  await work();
  figures.push(`${what}: ${((performance.now() - started) / 1000).toFixed(1)} s`);
  await expect.poll(tasks, { timeout: appTimeoutMs }).toEqual(before);
  for (const watch of watches) {
    expect(await watch.stop()).toBeGreaterThan(10);
    expect(watch.failures).toEqual([]);
  }
}

/** Returns the masters' ZooKeeper modes, such as "leader" and "follower", sorted. */
async function zookeeperModes(): Promise<readonly string[]> {
  const ask = ["exec", "mesos_masters", ...inventoryArgs(), "-b", "--one-line", "--"];
  const { stdout } = await succeeds(...ask, "/usr/share/zookeeper/bin/zkServer.sh", "status");
  return [...stdout.matchAll(/Mode: (\w+)/g)].map(([, rank = ""]) => rank).sort();
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "provision-capacity-"));
  const image = await prepareRehearsal(() => undefined);
  const names = ["master1", "slave1", ...[2, 3, 4, 5, 6].map((nth) => `master${nth}`)];
  hosts = await startHosts({
    id: `capacity-${process.pid}`,
    image,
    names,
    keep: false,
    say: () => undefined,
  });
});

afterAll(async () => {
  process.stdout.write(figures.map((line) => `  ${line}\n`).join(""));
  await tunnel?.close();
  await hosts?.remove();
  await rm(folder, { recursive: true, force: true });
});

describe("an app keeps serving through upgrades, restores and changes of the masters", {
  concurrent: false,
}, () => {
  test("the app is served by a cluster with a single master", async () => {
    await writeInventory(["master1"]);
    await siteRun();
    tunnel = await openCluster(inventoryArgs());
    const cmd = "mkdir -p www && hostname >www/index.html && exec busybox httpd -f -p $PORT0 -h www";
    const app = { id: "www", cmd, cpus: 0.1, mem: 32, instances: 2, ports: [9000] };
    const url = new URL("/v2/apps", tunnel.marathon).href;
    await fetchUntil(
      { url, withinMs: appTimeoutMs, what: "Marathon answers" },
      ({ status }) => status === 200,
    );
    expect((await fetchText({ url, json: app, timeoutMs: 15_000 })).status).toBe(201);
    for (const url of [`http://${address("slave1")}:9000/`, `http://${address("master1")}/`])
      await fetchUntil(
        { url, host: "www.example.com", withinMs: appTimeoutMs, what: `${url} answers` },
        ({ status }) => status === 200,
      );
    await expect
      .poll(async () => (await tasks()).join(), { timeout: appTimeoutMs })
      .toMatch(/(RUNNING.*){2}/);
  });

  test("the app keeps serving while a broken daemon version is rolled back automatically", async () => {
    const before = await versions("master1", "slave1");
    const broken = await runtimeOf("bad0000000000000", "#!/bin/sh\necho no such flag >&2\nexit 1\n");
    await expectNoDisruption("a version that does not work", async () => {
      const ran = await provision(["run", ...inventoryArgs(), "--plain", "-e", broken], { timeoutMs });
      expect(ran.code, ran.stdout.slice(-4000)).toBe(2);
      const said = (ran.stdout + ran.stderr).replaceAll(/\s+/g, " ");
      expect(said).toContain(`failed to start on master1. The host was rolled back to ${before[0]}`);
      expect(said).toContain("no such flag");
    });
    expect(await versions("master1", "slave1")).toEqual(before);
  });

  test("the app keeps serving while the daemons are upgraded to another version", async () => {
    const next = await runtimeOf("600d000000000000");
    await expectNoDisruption("another version of the daemons", () =>
      succeeds("run", ...inventoryArgs(), "--plain", "-e", next),
    );
    expect(await versions("master1", "slave1")).toEqual(Array(2).fill("600d000000000000"));
    // Simulates a run that stopped between switching the symlink and restarting the daemon.
    const slave = containerName(hosts.id, "slave1");
    const started = (): Promise<string> =>
      runProgram("docker", [
        "exec",
        slave,
        "systemctl",
        "show",
        "-p",
        "ExecMainStartTimestampMonotonic",
        "mesos-slave",
      ]);
    const before = await started();
    await runProgram("docker", ["exec", slave, "ln", "-s", "600d000000000000", "/opt/provision/before"]);
    await succeeds("run", ...inventoryArgs(), "--plain", "-e", next);
    expect(await started()).not.toBe(before);
    await runProgram("docker", ["exec", slave, "test", "!", "-e", "/opt/provision/before"]);
  });

  test("the app keeps serving when ZooKeeper loses all data and a backup is restored", async () => {
    const file = join(folder, "monday.backup");
    const { stdout } = await succeeds("backup", file, ...inventoryArgs());
    expect([stdout, (await stat(file)).mode & 0o777]).toEqual([
      expect.stringContaining("1 app, as of"),
      0o600,
    ]);
    await expectNoDisruption("loss of ZooKeeper's data, and a backup brought back", async () => {
      const loss = "systemctl stop zookeeper; rm -r /var/lib/zookeeper/version-2; systemctl start zookeeper";
      await succeeds("exec", "master1", ...inventoryArgs(), "-b", "--", "sh", "-c", loss);
      await succeeds("restore", file, ...inventoryArgs(), "--plain");
    });
  });

  const grows = async (what: string, masters: readonly string[]): Promise<void> => {
    await writeInventory(masters);
    await expectNoDisruption(what, siteRun);
    expect(await zookeeperModes()).toEqual([...masters.slice(1).map(() => "follower"), "leader"]);
  };

  test("the app keeps serving while the cluster grows from one master to three", () =>
    grows("one master becomes three", ["master1", "master2", "master3"]));

  test("the app keeps serving while the cluster grows from three masters to five", () =>
    grows("three masters become five", ["master1", "master2", "master3", "master4", "master5"]));

  test("the app keeps serving while a master is replaced by a new one", async () => {
    await expectNoDisruption("one master of five replaced", async () => {
      await succeeds("decommission", "master2", ...inventoryArgs(), "--plain");
      await writeInventory(["master1", "master6", "master3", "master4", "master5"]);
      await siteRun();
    });
    expect(await zookeeperModes()).toEqual([...Array<string>(4).fill("follower"), "leader"]);
  });
});
