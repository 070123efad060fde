/**
 * Tests the steps of subcommands that change a cluster, and their order. The lock, the run and the daemons are mocks
 * that record calls.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, describe, expect, test, vi } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { runtimeCacheDir, runtimeVars } from "../../../../src/cli/cluster-access/runtime-vars.ts";
import { showAdminPassword } from "../../../../src/cli/commands/cluster/user.ts";
import type { CliIo } from "../../../../src/cli/io.ts";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { parseOptions } from "../../../../src/cli/options/parse-options.ts";
import { inventoryOptions } from "../../../../src/cli/options/run-options.ts";
import { type PreparedRun, prepareRun } from "../../../../src/cli/run/prepare-run.ts";
import type { RunWithReporterOptions } from "../../../../src/cli/run/report-run.ts";
import type { PortOwner } from "../../../../src/cluster/probe/cluster-report.ts";
import type { UserFile } from "../../../../src/scheduler/http/access/users.ts";
import { encodeBackup } from "../../../../src/scheduler/marathon/backup/backup-file.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { type DatabaseFaults, databaseView } from "../../../support/database-views.ts";
import { packageRoot } from "../../../support/provision.ts";

const newWorld = () => ({
  done: [] as string[],
  told: {} as Record<string, unknown>,
  runCode: 0,
  backupCode: 0,
  immovable: { outages: [], volumes: [], hostPaths: [] } as object,
  duringRun: (): void => undefined,
  lock: new AbortController(),
  isLocked: false,
  zooKeepers: { m1: "leader", m2: "follower", m3: "follower" } as Record<string, string>,
  users: {} as UserFile,
  away: [] as string[],
  /** Hosts that are decommissioned but still in the inventory. */
  left: [] as string[],
  /** The running services, by host. */
  running: {} as Record<string, string[]>,
  /** The service in `running` that keeps crashing. */
  crashing: "",
  started: {} as { startedAt?: number; restarts?: number },
  /** By host, another process that holds the port of its services. */
  rivals: {} as Record<string, PortOwner>,
  /** Extra fields for each host's snapshot. */
  seen: (_host: string): object => ({}),
  /** The host name that each reachable agent reports for itself. */
  ownNames: {} as Record<string, string>,
  mesosFailure: undefined as Error | undefined,
  /** The arguments of each probe, and of each drain request to the leaders. */
  looks: [] as object[],
  drains: [] as object[],
  locker: {} as { who?: string; signal?: AbortSignal },
  playbooks: [] as readonly object[],
});
let world = newWorld();
beforeEach(() => {
  world = newWorld();
});
const record = async (what: string): Promise<void> => void world.done.push(what);
const lockedError = () =>
  new ProvisionError({ code: "cluster-locked", action: "go on", state: "bob is at work" });

vi.mock("../../../../src/cluster/operations/cluster-lock.ts", () => ({
  lockCluster: ({
    what,
    takesByForce,
    masters,
    ...locker
  }: {
    what: string;
    takesByForce: boolean;
    masters: { name: string }[];
  }) => {
    world.locker = locker;
    void record(`${takesByForce ? "steal" : "lock"} ${masters.map(({ name }) => name)}: ${what}`);
    const taken = world.isLocked ? Promise.reject(lockedError()) : Promise.resolve();
    return { taken, lost: world.lock.signal, release: () => record("release") };
  },
}));
vi.mock("../../../../src/cli/run/report-run.ts", async (real) => {
  const reportRun = async ({ request }: PreparedRun, _options: unknown, io: CliIo) => {
    const told = [...request.extraVars].map(([name, one]) => [name, one.kind === "data" ? one.value : null]);
    world.told = { ...Object.fromEntries(told), limit: request.limit };
    world.playbooks = request.playbooks;
    world.duringRun();
    await record(
      `${io.signal.aborted ? "break off" : "run"} ${request.playbooks[0]?.file.split("/").at(-1)}`,
    );
    return world.runCode;
  };
  const runWithReporter = async ({ prepared, options, io }: RunWithReporterOptions) => ({
    exitCode: await reportRun(prepared, options, io),
    failedHosts: [],
  });
  return { ...(await real<object>()), reportRun, runWithReporter };
});
vi.mock("../../../../src/cluster/runtime/prepare-runtime.ts", async (real) => ({
  ...(await real<object>()),
  prepareRuntime: async ({ cpu, cacheDir }: { cpu: string; cacheDir: string }) => ({
    version: cpu,
    archive: cacheDir,
  }),
}));
vi.mock("../../../../src/cli/commands/cluster/open.ts", () => ({
  openClusterTunnelsForRun: async () => {
    if (world.mesosFailure !== undefined) throw world.mesosFailure;
    return { marathon: "http://marathon", mesos: "http://mesos", close: () => record("close") };
  },
}));
vi.mock("../../../../src/cluster/operations/maintenance/agent-maintenance.ts", async (real) => ({
  ...(await real<object>()),
  findImmovableAppsOn: async () => {
    if (world.immovable instanceof Error) throw world.immovable;
    return world.immovable;
  },
}));
vi.mock("../../../../src/cluster/operations/maintenance/drain-agents.ts", async (real) => ({
  ...(await real<object>()),
  drainAgents: async ({ hosts, mesosUrl, ...more }: { hosts: string[]; mesosUrl: string }) => {
    world.drains.push(more);
    await record(`drain ${hosts} at ${mesosUrl}`);
    return { offerAgain: () => record("offer again"), markGone: () => record("mark gone") };
  },
  markAgentsGone: ({ hosts }: { hosts: string[] }) => record(`mark ${hosts} gone`),
  reactivateDrainedAgents: ({ hosts, ...more }: { hosts: string[] }) => {
    world.drains.push(more);
    return record(`offer ${hosts}`);
  },
}));
vi.mock("../../../../src/cluster/client/volume-operations.ts", async (real) => ({
  ...(await real<object>()),
  fetchSnapshots: async () => [{ id: "1", volumeIds: ["v1"] }],
}));
vi.mock("../../../../src/cli/commands/marathon/volume-data.ts", () => ({
  runVolumeRequest: async (_call: unknown, { action, target }: { action: string; target: string }) => {
    await record(`${action} ${target}`);
    return world.backupCode;
  },
}));
vi.mock("../../../../src/cluster/probe/probe-hosts.ts", () => ({
  probeHosts: async ({ hosts, services, ...more }: Record<"hosts" | "services", { name: string }[]>) => {
    world.looks.push({ ...more, hosts });
    const ended = services.map(({ name }) => ({ service: name, state: "inactive", enabled: false }));
    const isAsked = (service: string) => services.some(({ name }) => name === service);
    return hosts.map(({ name }) =>
      world.left.includes(name)
        ? { host: name, services: ended }
        : {
            host: name,
            zooKeeper: world.zooKeepers[name],
            services: (world.running[name] ?? []).filter(isAsked).map((service) => ({
              service,
              state: name in world.rivals || world.crashing === service ? "activating" : "active",
              conflictingOwner: world.rivals[name],
              ...world.started,
              enabled: true,
            })),
            ...world.seen(name),
          },
    );
  },
}));
vi.mock("../../../../src/cluster/operations/access/user-file.ts", () => ({
  changeUsers: async (
    _masters: unknown,
    _signal: unknown,
    change: (users: UserFile) => UserFile | undefined,
  ) => {
    world.users = change(world.users) ?? world.users;
    return world.away;
  },
}));
vi.mock("../../../../src/provisioning/transport/open-session.ts", () => ({
  openSession: async ({ name }: { name: string }) => {
    const own = world.ownNames[name];
    if (own === undefined)
      throw new ProvisionError({ code: "connection-refused", action: "connect", state: "off" });
    const shell = async () => ({ exchange: async () => [{ stdout: Buffer.from(own) }] });
    return { shell, close: () => record(`leave ${name}`) };
  },
}));
vi.mock("../../../../src/base/time/timers.ts", async (real) => ({
  ...(await real<object>()),
  pause: (ms: number) => record(`wait ${ms} ms`),
}));

const dir = mkdtempSync(join(tmpdir(), "provision-changing-"));
writeFileSync(join(dir, "hosts.ini"), "[mesos_masters]\nm1\nm2\nm3\n[mesos_slaves]\ns1\ns2\n");
writeFileSync(
  join(dir, "databases.ini"),
  "[mesos_masters]\nm1\n[mesos_slaves]\ns1\n[cluster_databases]\nd1\nd2\n",
);
writeFileSync(join(dir, "four.ini"), "[mesos_masters]\nm[1:4]\n");
writeFileSync(join(dir, "slaves.ini"), "[mesos_slaves]\ns1\n");
writeFileSync(join(dir, "small.ini"), "[mesos_masters]\nm1\n");
writeFileSync(
  join(dir, "empty.backup"),
  encodeBackup({ at: new Date(), mesos: new Map(), marathon: new Map() }),
);
afterAll(() => rmSync(dir, { recursive: true }));

async function provision(words: string, ...typed: string[]) {
  const io = capturedIo({
    cwd: dir,
    packageRoot,
    env: { HOME: dir },
    prompt: async (_, { hidden } = {}) => (hidden === true ? (typed.shift() ?? "") : "shown"),
  });
  const code = await runCommandLine(
    [...words.split(" "), ...(words.includes(" -i ") ? [] : ["-i", "hosts.ini"])],
    io,
  );
  return { code, out: io.output(), errors: io.errors() };
}

test.each(["stop www", "start /shop/www", "restart www"])(
  "provision %s names an app instead of a service, and gets a hint to use provision app",
  async (words) => {
    expect(await provision(words)).toMatchObject({
      code: 1,
      errors: expect.stringContaining(`provision app ${words}\n`),
    });
  },
);

describe("when apps cannot move to another agent,", () => {
  const withVolume = (state: string) => {
    world.immovable = {
      outages: [],
      volumes: [{ id: "v1", appId: "/db", host: "s2", sizeMb: 64, state }],
      hostPaths: [],
    };
  };
  const changes = () => world.done.filter((step) => /^(?:run|drain) /.test(step));

  test.each([
    "stop mesos-slave -l s2",
    "stop docker -l s2",
    "restart docker",
    "decommission s2",
    "decommission s2 --now",
    "decommission s1 s2",
  ])("%s changes nothing until --yes confirms the outage of a volume in use", async (words) => {
    withVolume("attached");
    expect(await provision(words)).toMatchObject({
      code: 1,
      errors: expect.stringMatching(/\/db +s2.*--yes/s),
    });
    expect(changes()).toEqual([]);
    expect((await provision(`${words} --yes`)).code).toBe(0);
    expect(changes()).not.toEqual([]);
  });

  test.each([
    ["decommission s2", "orphaned", 1],
    ["decommission s2 --check", "attached", 0],
    ["stop mesos-slave -l s2", "detached", 0],
    ["stop mesos-slave -l s2 --now", "attached", 0],
    ["restart mesos-slave", "attached", 0],
  ])(
    "a command needs confirmation only if it puts a persistent volume at risk (%s, volume %s, exit code %i)",
    async (words, state, code) => {
      withVolume(state);
      expect((await provision(words)).code).toBe(code);
    },
  );

  test.each([
    [0, "", ["drain", "backup", "run"]],
    [2, "", ["drain", "backup", "offer"]],
    [2, " --allow-data-loss", ["drain", "backup", "run"]],
  ])(
    "decommission backs up the data that stays behind after the drain (backup's exit code %i, flags '%s')",
    async (backupCode, flags, steps) => {
      withVolume("attached");
      Object.assign(world, { backupCode, running: { s2: ["mesos-slave"] } });
      const { code } = await provision(`decommission s2 --yes${flags}`);
      expect(world.done.flatMap((step) => /^(?:drain|backup|run|offer)\b/.exec(step) ?? [])).toEqual(steps);
      expect(code === 0).toBe(steps.includes("run"));
    },
  );

  test.each([["stop", "docker", "-l"], ["decommission"]])(
    "declining %s changes nothing",
    async (...words) => {
      withVolume("attached");
      const io = capturedIo({
        cwd: dir,
        packageRoot,
        env: { HOME: dir },
        canAsk: true,
        prompt: async () => "",
      });
      expect([await runCommandLine([...words, "s2", "-i", "hosts.ini"], io), changes()]).toEqual([1, []]);
    },
  );

  test("an app pinned by constraints is reported and needs no confirmation", async () => {
    world.immovable = { outages: [{ app: "/cache", host: "s2", reason: "constraints" }], volumes: [] };
    expect(await provision("stop mesos-slave -l s2")).toMatchObject({
      code: 0,
      errors: expect.stringContaining("provision app stop /cache -i hosts.ini"),
    });
  });

  test("--check says that no app can move when every agent stops", async () => {
    expect((await provision("stop mesos-slave --check")).errors).toContain("no app can move: no other agent");
  });

  test("a drain is blocked if the apps that cannot move cannot be listed, unless --now is given", async () => {
    world.immovable = new ProvisionError({ code: "connection-failed", action: "list", state: "down" });
    expect([(await provision("decommission s2")).code, changes()]).toEqual([1, []]);
    expect((await provision("decommission s2 --now --yes")).errors).toContain("add --allow-data-loss");
    expect(changes()).toEqual([]);
    expect(await provision("decommission s2 --now --yes --allow-data-loss")).toMatchObject({
      code: 0,
      errors: expect.stringMatching(/^warning: .*down/),
    });
  });
});

describe("commands on agents:", () => {
  const drained = "drain s2 at http://mesos";
  const dockerOf = (host: string) => [
    `drain ${host} at http://mesos`,
    "run restart.yml",
    "offer again",
    "close",
  ];
  test.each([
    ["stop mesos-slave -l s2", 0, [drained, "run stop.yml", "offer again", "close"]],
    ["stop mesos-slave -l s2 --now", 0, ["run stop.yml"]],
    ["stop mesos-slave", 0, ["run stop.yml"]],
    ["stop haproxy -l m1", 0, ["run stop.yml"]],
    ["restart mesos-slave -l s2", 0, ["run restart.yml"]],
    ["restart docker", 0, [...dockerOf("s1"), ...dockerOf("s2")]],
    ["restart docker", 2, dockerOf("s1")],
    ["restart docker -l s2", 0, dockerOf("s2")],
    ["restart docker --now", 0, ["run restart.yml"]],
    ["stop docker -l s2", 0, [drained, "run stop.yml", "close"]],
    ["stop docker -l s2", 2, [drained, "run stop.yml", "offer again", "close"]],
    ["stop docker", 0, ["run stop.yml"]],
    ["start docker -l s2", 0, ["run start.yml", "offer s2", "close"]],
    ["start mesos-slave -l s2", 0, ["run start.yml", "offer s2", "close"]],
    ["start mesos-slave -l s2", 2, ["run start.yml"]],
    ["decommission s2", 0, [drained, "run decommission.yml", "mark gone", "close"]],
    ["decommission s2", 2, [drained, "run decommission.yml", "offer again", "close"]],
    ["decommission s2 --now", 0, ["run decommission.yml", "mark s2 gone", "close"]],
    ["decommission s2 --now", 2, ["run decommission.yml"]],
  ])(
    "a command holds the cluster lock while it drains agents and runs its playbook (provision %s, playbook exit code %d, steps: %j)",
    async (words, runCode, done) => {
      world.runCode = runCode;
      const { code, errors } = await provision(words);
      const lock = `lock m1,m2,m3: ${words.split(" ").slice(0, 2).join(" ")}`;
      expect([code, world.done], errors).toEqual([runCode, [lock, ...done, "release"]]);
    },
  );

  test.each([
    ["stop mesos-slave -l s2", "m2", ["haproxy"], false],
    ["stop mesos-slave -l s2", "s2", ["haproxy"], false],
    ["restart docker", "m2", ["haproxy"], false],
    ["decommission s2", "m2", ["haproxy"], false],
    ["decommission s2", "s2", ["haproxy"], true],
    ["stop mesos-slave -l s2", "m2", [], true],
  ])(
    "a drain is refused if an HAProxy that stays in use has no working bridge (%s; bridge down on %s, which runs %j; drains: %s)",
    async (words, host, beside, drains) => {
      world.running = { [host]: ["haproxy-bridge", ...beside] };
      world.crashing = "haproxy-bridge";
      const { errors } = await provision(words);
      expect(world.done.some((line) => line.startsWith("drain"))).toBe(drains);
      expect(errors.includes(`fix: provision restart haproxy-bridge -l ${host} `)).toBe(!drains);
    },
  );

  test("a drain warns about an HAProxy whose config is written by cron or by hand", async () => {
    world.running = { m1: ["haproxy", "haproxy-bridge"], m2: ["haproxy"] };
    expect((await provision("stop mesos-slave -l s2")).errors).toMatch(
      /^haproxy-bridge does not run as a service on m2/,
    );
  });

  test("decommission also stops the daemons of a host's former group, and drains a former agent", async () => {
    world.running = { s2: ["zookeeper", "mesos-master", "docker"], m3: ["mesos-slave"] };
    await provision("decommission s2 m3");
    expect(world.done).toContain("drain s2,m3 at http://mesos");
    expect(world.told["leaving_units"]).toEqual({
      s2: ["zookeeper", "mesos-master", "mesos-slave", "haproxy", "haproxy-bridge"],
      m3: ["zookeeper", "mesos-master", "marathon", "mesos-slave", "haproxy", "haproxy-bridge"],
    });
  });

  test.each(["stop mesos-slave -l s2", "decommission s2"])(
    "%s --check neither locks nor drains",
    async (words) => {
      await provision(`${words} --check`);
      expect(world.done).toEqual([expect.stringMatching(/^run /)]);
    },
  );

  test.each(["stop mesos-slave", "decommission s1 s2"])(
    "%s warns that tasks keep running if no other agent can take them",
    async (words) => {
      expect((await provision(words)).errors).toContain("no other agent can take over: tasks keep running");
    },
  );

  test("decommission runs only on the leaving host and prints the next step", async () => {
    const { errors } = await provision("decommission s2");
    expect(world.told).toMatchObject({ leaving: "s2", limit: ["s2"] });
    expect(errors).toContain("remove s2 from the inventory");
  });
});

describe("with database hosts,", () => {
  const playbooks = () => world.playbooks.map(({ file }) => file.split("/").at(-1));
  const respond = (faults: DatabaseFaults) => {
    const { hosts, primary } = databaseView({ names: ["d1", "d2"], ...faults });
    const d1 = `member copy\nstatus ${JSON.stringify({ ...hosts[0].status, primary })}`;
    world.ownNames = { d1, d2: "member copy", m1: "member witness" };
  };

  test("decommission leaves the databases first, and asks for a replacement", async () => {
    respond({});
    const { errors } = await provision("decommission d1 -i databases.ini");
    expect(playbooks()).toEqual(["decommission-databases.yml", "decommission.yml"]);
    expect(errors).toContain("remove d1 from the inventory, add a new host to [cluster_databases]");
  });

  test("decommission refuses the only running copy before it changes anything", async () => {
    respond({ dead: ["d2"] });
    expect((await provision("decommission d1 -i databases.ini")).errors).toContain("no other host is known");
    expect(playbooks()).toEqual([]);
  });

  test("a shutdown leaves the databases running", async () => {
    expect((await provision("decommission m1 --all-masters -i databases.ini")).errors).toContain(
      "databases keep running",
    );
    expect(playbooks()).toEqual(["decommission.yml"]);
  });

  test.each(["status", "doctor", "logs haproxy"])(
    "%s rejects a limit to database hosts alone",
    async (words) => {
      expect((await provision(`${words} -l d1 -i databases.ini`)).errors).toContain("but no master or agent");
    },
  );

  test("only then does status ask for the databases", async () => {
    await provision("status");
    await provision("status -i databases.ini");
    expect(world.looks).toMatchObject([{ withDatabases: false }, { withDatabases: true }]);
  });
});

describe("commands on masters:", () => {
  test("a ZooKeeper restart begins with all servers that are down, in one batch, and ends with the leader", async () => {
    await provision("restart zookeeper");
    expect(world.told).toMatchObject({
      service_name: "zookeeper",
      service_hosts: "m2,m3,m1",
      service_batches: [1],
    });
    world.zooKeepers = { m1: "leader", m2: "none", m3: "none" };
    await provision("restart zookeeper");
    expect(world.told).toMatchObject({ service_hosts: "m2,m3,m1", service_batches: [2, 1] });
    await provision("restart zookeeper -l m3");
    expect(world.told).toMatchObject({ service_hosts: "m3" });
  });

  test.each(["stop zookeeper -l m1", "decommission m1"])(
    "%s is rejected if it would break the quorum",
    async (words) => {
      world.zooKeepers["m3"] = "none";
      expect((await provision(words)).errors).toContain("error[still-needed]");
      expect(world.done.slice(1)).toEqual(["release"]);
    },
  );

  test("decommissioning all masters requires --all-masters", async () => {
    expect((await provision("decommission mesos_masters")).errors).toContain("no master would be left");
    expect(world.done).toEqual([]);
    expect((await provision("decommission mesos_masters --all-masters")).errors).toContain("is shut down");
  });

  test.each(["start", "restart"])("%s fails if another process holds the service's port", async (verb) => {
    world.running = { m1: ["marathon"], m2: ["marathon"], m3: ["marathon"] };
    world.rivals = { m2: { port: 8080, pid: 13, program: "marathon", unit: undefined } };
    expect(await provision(`${verb} marathon`)).toMatchObject({
      code: 2,
      errors: expect.stringContaining(
        "marathon cannot listen on port 8080 of m2: the port is in use by marathon (process 13)",
      ),
    });
    expect((await provision(`${verb} marathon -l m1`)).code).toBe(0);
  });

  test("a restore stops nothing while ZooKeeper has no quorum", async () => {
    world.zooKeepers = { m1: "none", m2: "none", m3: "none" };
    expect(await provision("restore empty.backup")).toMatchObject({
      code: 1,
      errors: expect.stringMatching(/ZooKeeper has no quorum.*fix: .*provision doctor/s),
    });
    expect(world.done.slice(1)).toEqual(["release"]);
  });

  test.each([
    ["has just started accepts the restore", 0, 0, 0],
    ["has not served for a minute blocks the restore", 60_000, 0, 1],
    ["keeps crashing blocks the restore", 0, 1, 1],
  ])(
    "without a quorum, a restore proceeds only if ZooKeeper is still starting up (case: a server that %s)",
    async (_, agoMs, restarts, code) => {
      world.zooKeepers = { m1: "none", m2: "none", m3: "none" };
      world.running = { m1: ["zookeeper"], m2: ["zookeeper"] };
      world.started = { startedAt: Date.now() - agoMs, restarts };
      expect((await provision("restore empty.backup")).code).toBe(code);
    },
  );

  test("start haproxy targets only the masters if the inventory has no agents", async () => {
    await provision("start haproxy -i small.ini");
    expect(world.told).toMatchObject({ service_hosts: "mesos_masters" });
  });

  test("decommissioning an unreachable master explains how to replace it", async () => {
    world.runCode = 4;
    expect((await provision("decommission m3")).errors).toMatch(/permanently lost.*zoo_id.*provision renew/);
  });

  test("decommissioning a master that the quorum can spare advises replacing it", async () => {
    const { errors } = await provision("decommission m3 s2");
    expect(errors).toContain("m3 in the inventory with a host that has the same zoo_id, remove s2");
  });
});

describe("a decommissioned host", () => {
  test.each(["start zookeeper", "restart haproxy", "restore empty.backup"])(
    "is skipped by %s",
    async (words) => {
      world.left = ["m3"];
      expect((await provision(words)).errors).toContain("m3 (decommissioned)");
      expect(world.told).toMatchObject({ limit: ["!m3"] });
    },
  );

  test.each([
    ["restart zookeeper", "m3", "replace m3"],
    ["start mesos-slave -l s2", "s2", "error[host-left]"],
  ])("provision %s fails before any change if it needs a decommissioned host", async (words, host, said) => {
    world.left = [host];
    expect((await provision(words)).errors).toContain(said);
    expect(world.done.slice(1)).toEqual(["release"]);
  });
});

describe("the cluster lock", () => {
  test("a restore that loses the lock prints how to restart the masters and Marathon", async () => {
    world.duringRun = () => world.lock.abort(lockedError());
    expect((await provision("restore empty.backup")).errors).toContain("provision start mesos-master");
  });

  test.each(["renew", "restart zookeeper", "decommission s2", "user remove ann", "restore empty.backup"])(
    "provision %s is blocked while someone else holds the lock",
    async (words) => {
      world.isLocked = true;
      expect((await provision(words)).errors).toContain("bob is at work");
      expect(world.done).toEqual([`lock m1,m2,m3: ${words}`, "release"]);
    },
  );

  test("records its holder and the playbooks being run, and is released when Ctrl-C interrupts the run", async () => {
    const ctrlC = new AbortController();
    for (const name of ["a.yml", "b.yml"]) writeFileSync(join(dir, name), "- hosts: all\n");
    world.duringRun = () => ctrlC.abort();
    await runCommandLine(
      ["hosts.ini", "a.yml", "b.yml"],
      capturedIo({ cwd: dir, env: { HOME: dir }, signal: ctrlC.signal }),
    );
    expect(world.done).toEqual(["lock m1,m2,m3: a.yml b.yml", "break off a.yml", "release"]);
    expect([world.locker.who?.split(" on ")[1], world.locker.signal?.aborted]).toEqual([hostname(), true]);
  });

  test("is not taken if there are no masters", async () => {
    await provision("stop haproxy -i slaves.ini");
    expect(world.done).toEqual(["run stop.yml"]);
  });

  test("provision renew records its pending handlers for site.yml, which runs them if renew is interrupted", async () => {
    await provision("renew");
    expect(world.playbooks).toMatchObject([{ pendingFor: join(packageRoot, "site.yml") }]);
  });

  test("is taken over with --steal-lock", async () => {
    await provision("renew --steal-lock");
    expect(world.done).toEqual(["steal m1,m2,m3: renew", "run renew.yml", "release"]);
  });

  test("losing the lock aborts the run with an error that names the new holder", async () => {
    world.duringRun = () => world.lock.abort(lockedError());
    expect(await provision("renew")).toMatchObject({
      code: 130,
      errors: expect.stringMatching(/^Run aborted.*bob is at work/s),
    });
    expect(world.done).toContain("break off renew.yml");
  });
});

describe("users", () => {
  test("can be added, listed and removed, and a generated password is shown once and not stored", async () => {
    const { code, out } = await provision("user add ann --rights deploy --group /a,/b");
    const [, password = ""] = /^password +(\S{32})$/m.exec(out) ?? [];
    expect([code, out]).toEqual([0, expect.stringContaining(`token      ann.${password}\n`)]);
    expect(JSON.stringify(world.users)).not.toContain(password);
    await provision("user add bob");
    expect((await provision("user list")).out).toMatch(/^ann +deploy +\/a, \/b\nbob +read +\/\n$/);
    await provision("user remove ann");
    expect(Object.keys(world.users)).toEqual(["bob"]);
    expect((await provision("user remove ann")).errors).toContain('user "ann" does not exist');
  });

  test("a user with framework rights keeps the existing grants when user add omits those options", async () => {
    const add = async (words: string) => (await provision(`user add etl ${words}`)).out.split("\n")[0];
    expect(await add("--rights framework --role a,b --task-user etl")).toBe(
      "etl: framework, roles a, b; task users etl",
    );
    expect((await provision("user add etl --allow host-mounts --network n")).errors).toContain(
      "take over an agent",
    );
    expect(await add("--role c")).toBe("etl: framework, roles c; task users etl; networks n; host-mounts");
    await add("--allow none --network none");
    expect((await provision("user list")).out).toMatch(/^etl +framework roles c; task users etl\n$/);
    expect(await add("--rights read")).toBe("etl: read, all apps");
    expect(world.users["etl"]?.grant).toBeUndefined();
  });

  test.each([
    ["etl --rights framework --role a", "needs --role and --task-user"],
    ["etl --role a", "--role needs --rights framework"],
    ["etl --rights framework --group /a", "--group cannot be used"],
    ["etl --rights framework --role a//b", 'invalid --role value "a//b"'],
    ["etl --rights framework --task-user 0", 'invalid --task-user value "0"'],
    ["etl --rights framework --allow all", 'invalid --allow value "all"'],
    ["etl --rights framework --allow none,privileged", "cannot be combined"],
    ["admin --rights framework", 'cannot be named "admin"'],
  ])("the invalid command user add %s adds no user", async (words, message) => {
    expect((await provision(`user add ${words}`)).errors).toContain(message);
    expect(world.users).toEqual({});
  });

  test("can be given several --group options, and adding one leaves other users unchanged", async () => {
    const bob = { rights: "admin", groups: ["/"], password: "hash" } as const;
    Object.assign(world.users, { bob });
    expect((await provision("user add ann --group /a --group /b")).out).toMatch(/^ann: read, \/a, \/b\n/);
    expect([world.users["bob"], world.done[0]]).toEqual([bob, "lock m1,m2,m3: user add ann"]);
  });

  test("keep their existing rights and groups when user add omits those options", async () => {
    const told = async (words: string) => (await provision(`user add ann${words}`)).out.split("\n")[0];
    await told(" --rights deploy --group /a");
    expect(await told("")).toBe("ann: deploy, /a");
    expect(await told(" --rights read")).toBe("ann: read, /a");
    expect(await told(" --group /b")).toBe("ann: read, /b");
    expect(await told(" --rights admin")).toBe("ann: admin, all apps");
    expect((await provision("user add ann --group /b")).errors).toContain("access to all groups");
    await told(" --rights deploy --group /a");
    expect(await told(" --group /")).toBe("ann: deploy, all apps");
  });

  test.each([
    [["eleven char"], "shorter than 12"],
    [["twelve chars", "twelve other"], "do not match"],
  ])("user add rejects the password entries %j", async (typed, said) => {
    expect((await provision("user add ann --password", ...typed)).errors).toContain(said);
    expect(world.users).toEqual({});
  });

  test("user add does not print a typed password, and reports an unreachable master", async () => {
    world.away = ["m2"];
    expect(await provision("user add ann --password", "twelve chars", "twelve chars")).toEqual({
      code: 4,
      out: "ann: read, all apps\n",
      errors: expect.stringMatching(/^Could not reach m2/),
    });
  });
});

test.each([
  ["follower", 0],
  ["none", 2],
])("status with a reachable master whose ZooKeeper role is %s exits with %d", async (part, code) => {
  world.zooKeepers["m3"] = part;
  expect((await provision("status --json")).code).toBe(code);
});

describe("the admin password", () => {
  const open = async () => {
    const io = capturedIo({ cwd: dir, packageRoot, env: { HOME: dir } });
    const code = await showAdminPassword(parseOptions(inventoryOptions, ["-i", "hosts.ini"]), io);
    return [code, io.output()];
  };

  test("is generated under the lock on first use, and stays the same afterwards", async () => {
    const first = await open();
    expect(world.users["admin"]).toMatchObject({ rights: "admin", groups: ["/"] });
    expect(first).toEqual([0, `${world.users["admin"]?.kept}\n`]);
    expect(await open()).toEqual(first);
    expect(world.done).toEqual(["lock m1,m2,m3: open --password", "release"]);
  });

  test("is not replaced if someone created their own admin user", async () => {
    world.users = { admin: { rights: "admin", groups: ["/"], password: "hash" } };
    await expect(open()).rejects.toMatchObject({ fix: expect.stringContaining("user remove admin") });
  });
});

test("an invalid zoo_id stops a run of site.yml before any host is touched", async () => {
  writeFileSync(
    join(dir, "twins.ini"),
    "[mesos_masters]\nm1 zoo_id=1\nm2 zoo_id=1\nm3\n[mesos_slaves]\ns1\n",
  );
  const io = capturedIo({ cwd: dir, packageRoot, env: { HOME: dir } });
  expect([await runCommandLine(["twins.ini"], io), world.done]).toEqual([1, []]);
  expect(io.errors()).toMatch(/twins.ini:3:4.*both have zoo_id 1.*twins.ini:4:1.*has no zoo_id/s);
});

describe("the runtime archives", () => {
  const [own, otherCpu] = process.arch === "x64" ? ["x86_64", "aarch64"] : ["aarch64", "x86_64"];
  const cpus = { x86_64: "x64", aarch64: "arm64" } as Record<string, string>;

  test.each([{}, { XDG_CACHE_HOME: "" }])("are cached in ~/.cache with the environment %j", (env) => {
    expect(runtimeCacheDir(capturedIo({ env }))).toBe(join(homedir(), ".cache/provision"));
  });

  test("are built for this machine's architecture, and for another once provision runtime has fetched its Node", async () => {
    const io = capturedIo({ cwd: dir, packageRoot, env: { HOME: dir, XDG_CACHE_HOME: join(dir, "cache") } });
    const options = parseOptions(inventoryOptions, ["-i", "sound.ini"]);
    writeFileSync(join(dir, "sound.ini"), "[mesos_masters]\nm1 zoo_id=1\n");
    const { request } = await prepareRun({ options, io, playbooks: () => [] });
    const archiveOf = (machine = "") => ({ version: cpus[machine], archive: join(dir, "cache/provision") });
    expect(await runtimeVars(request, io)).toEqual({ scheduler_runtimes: { [own]: archiveOf(own) } });
    for (const name of [otherCpu, cpus[otherCpu] ?? ""])
      expect(await runCommandLine(["runtime", name], io)).toBe(0);
    expect(io.output()).toBe(`${cpus[otherCpu]} ${dir}/cache/provision\n`.repeat(2));
    expect(await runtimeVars(request, io)).toEqual({
      scheduler_runtimes: { [own]: archiveOf(own), [otherCpu]: archiveOf(otherCpu) },
    });
  });
});

describe("before a drain", () => {
  const lacksMarathon = { followsNothing: { lacksMarathon: true, said: "no leader" } };

  test("the command waits for an HAProxy bridge that has lost the Marathon leader", async () => {
    world.seen = (host) => (host === "m2" && !world.done.includes("wait 2000 ms") ? lacksMarathon : {});
    await provision("stop mesos-slave -l s2");
    expect(world.done.slice(1, 3)).toEqual(["wait 2000 ms", "drain s2 at http://mesos"]);
  });

  test("the wait for a bridge lasts at most 15 seconds", async () => {
    const waits = () => world.done.filter((line) => line.startsWith("wait")).length;
    using _clock = vi.spyOn(performance, "now").mockImplementation(() => waits() * 5_000);
    world.seen = () => lacksMarathon;
    await provision("stop mesos-slave -l s2");
    expect(waits()).toBe(3);
  });

  test("the wait for a bridge stops if the lock is lost", async () => {
    world.seen = () => {
      world.lock.abort(lockedError());
      return lacksMarathon;
    };
    expect([(await provision("stop mesos-slave -l s2")).code, world.done.slice(1)]).toEqual([
      130,
      ["wait 2000 ms", "release"],
    ]);
  });

  test.each([
    [["haproxy"], "", true],
    [["haproxy"], "haproxy", false],
    [["haproxy", "haproxy-bridge"], "", false],
    [["haproxy-bridge"], "", false],
  ])(
    "a running HAProxy without an haproxy-bridge service gets a warning (services: %j, down: %j, warned: %s)",
    async (services, crashing, isWarned) => {
      Object.assign(world, { running: { m2: services }, crashing });
      expect(await provision("stop mesos-slave -l s2")).toMatchObject({
        code: 0,
        errors: isWarned ? expect.stringMatching(/^haproxy-bridge does not run as a service on m2/) : "",
      });
    },
  );

  test.each([
    ["s2.example.com\n", "s2.example.com"],
    ["", "s2"],
  ])("an agent whose host name file contains %j is drained under the name %s", async (own, name) => {
    world.ownNames = { s2: own };
    await provision("stop mesos-slave -l s2");
    expect(world.done.slice(1, 3)).toEqual(["leave s2", `drain ${name} at http://mesos`]);
  });
});

test.each([
  ["stop mesos-slave", /stop receiving traffic. Run provision start mesos-slave/],
  ["decommission s1 s2", /stop receiving traffic. They run until their host is shut down\n/],
  ["stop docker", /^no other agent can take over: containers stop with Docker/],
  ["decommission s2", /^Next, remove s2 from the inventory, then run provision on all hosts/],
  ["decommission m3", /^Next, replace m3 in the inventory with a host that has the same zoo_id, then run/],
  ["decommission m3 -i four.ini", /replace m3 .* \(or remove it\), then run/],
  ["decommission s1 -i slaves.ini", /\nNext, remove s1 from the inventory/],
  ["restore empty.backup", /^empty.backup: [^\n]*as of [^\n]*\n$/],
])("%s succeeds and prints the consequences or the next step", async (words, told) => {
  if (words.includes("four")) world.zooKeepers["m4"] = "follower";
  expect(await provision(words)).toMatchObject({ code: 0, errors: expect.stringMatching(told) });
});

test.each([
  ["s2", 4, /^A permanently lost host .* from the inventory, and run provision on all hosts.\n$/],
  ["m3 s2", 4, /^A permanently lost host .*zoo_id.*provision renew to rotate the CA.\n$/],
  ["s2", 2, /^$/],
])(
  "decommission %s (playbook exit code %i) prints advice on lost hosts only if a host was unreachable",
  async (hosts, code, told) => {
    world.runCode = code;
    expect((await provision(`decommission ${hosts}`)).errors).toMatch(told);
  },
);

test("decommission of an unknown host does not suggest selecting all hosts", async () => {
  expect((await provision("decommission nobody")).errors).toMatch(/fix: add \[nobody\] to the inventory\n/);
});

test.each([
  ["m3", ["docker", "mesos-slave"], "", true],
  ["m3", ["docker", "mesos-slave"], "mesos-slave", false],
  ["m3", ["docker", "marathon"], "", false],
])(
  "a master is drained before decommissioning only if it runs an agent (host %s, services: %j, down: %j, drained: %s)",
  async (host, services, crashing, drains) => {
    Object.assign(world, { running: { [host]: services }, crashing });
    await provision(`decommission ${host}`);
    expect(world.done.includes(`drain ${host} at http://mesos`)).toBe(drains);
  },
);

test.each([
  [["zookeeper", "docker"], []],
  [["marathon", "docker"], ["marathon"]],
  [
    ["zookeeper", "mesos-master"],
    ["zookeeper", "mesos-master"],
  ],
])(
  "decommissioning an agent also stops leftover master daemons, but not a lone ZooKeeper (running: %j, stopped: %j)",
  async (services, ended) => {
    world.running = { s2: services };
    await provision("decommission s2");
    expect(world.told["leaving_units"]).toEqual({
      s2: [...ended, "mesos-slave", "haproxy", "haproxy-bridge"],
    });
  },
);

test.each([
  ["decommission m3 --now", "decommission"],
  ["decommission all --all-masters --now", "decommission"],
  ["start haproxy -l s2", "start"],
  ["restart mesos-slave", "restart"],
  ["stop docker -l m1", "stop"],
])("%s does not contact Mesos", async (words, playbook) => {
  await provision(words);
  expect(world.done.slice(1)).toEqual([`run ${playbook}.yml`, "release"]);
});

test.each([
  ["start mesos-slave -l s2", /^could not check whether s2 is still drained: bob is at work\n$/],
  [
    "decommission s2 --now",
    /^could not mark s2 as gone in Mesos; tasks are replaced after the agent timeout: bob is at work\n/,
  ],
])(
  "%s succeeds with a warning if Mesos is unreachable, but fails on an internal error",
  async (words, told) => {
    world.mesosFailure = lockedError();
    expect(await provision(words)).toMatchObject({ code: 0, errors: expect.stringMatching(told) });
    world.mesosFailure = new TypeError("oops");
    expect((await provision(words)).code).toBe(1);
  },
);

test.each([
  ["restart haproxy", 1],
  ["restart docker", 1],
  ["start haproxy", 0],
  ["stop haproxy", 0],
])(
  "only a restart is blocked by a configuration that the service would reject (%s exits with %i)",
  async (words, code) => {
    const service = words.split(" ")[1];
    world.seen = () => ({ services: [{ service, state: "active", refusal: { said: "a bad line" } }] });
    const ended = await provision(words);
    expect([ended.code, ended.errors.includes("current configuration: a bad line")]).toEqual([
      code,
      code === 1,
    ]);
  },
);

test.each(["start docker -l s2", "restart docker -l s2", "stop mesos-slave -l s2"])(
  "%s also runs on a decommissioned host",
  async (words) => {
    world.left = ["s2"];
    expect([(await provision(words)).code, world.told["limit"]]).toEqual([0, ["s2"]]);
  },
);

test.each<[string, number, object, number]>([
  ["start", 0, { conflictingOwner: { port: 8080, pid: 13, program: "node", unit: "marathon" } }, 0],
  ["start", 0, { state: "active" }, 0],
  ["start", 0, { conflictingOwner: undefined }, 0],
  ["start", 0, {}, 2],
  ["start", 4, {}, 4],
  ["stop", 0, {}, 0],
])(
  "a start fails if another process holds Marathon's port (command: %s, playbook exit code %i, probed state %j, exit code %i)",
  async (...row) => {
    const [verb, runCode, other, code] = row;
    const conflictingOwner = { port: 8080, pid: 13, program: "nginx", unit: "nginx" };
    world.runCode = runCode;
    world.seen = () => ({
      services: [{ service: "marathon", state: "activating", conflictingOwner, ...other }],
    });
    expect((await provision(`${verb} marathon`)).code).toBe(code);
  },
);

test.each([
  ["start zookeeper", "mesos_masters"],
  ["stop zookeeper -l m2", "m2"],
  ["restart mesos-slave", "mesos_slaves"],
])("%s runs on %s, one host at a time", async (words, hosts) => {
  await provision(words);
  expect(world.told).toMatchObject({ service_hosts: hosts, service_batches: [1] });
});

test("a restore without a quorum fails if ZooKeeper is crashing, even though it has just started", async () => {
  world.zooKeepers = { m1: "none", m2: "none", m3: "none" };
  world.started = { startedAt: Date.now(), restarts: 0 };
  world.running = { m1: ["zookeeper", "marathon"], m2: ["zookeeper", "marathon"] };
  world.crashing = "zookeeper";
  expect((await provision("restore empty.backup")).errors).toContain("ZooKeeper has no quorum");
});

test("user list prints a notice if there are no users", async () => {
  expect((await provision("user list")).out).toMatch(/^No users/);
});

test.each([
  ["renew m1", 'unexpected argument "m1"'],
  ["restore", "restore needs a backup file"],
  ["restore empty.backup m1", 'unexpected argument "m1" after the backup file'],
  ["user", "provision user needs a subcommand"],
  ["user list ann", 'invalid user subcommand "list ann"'],
  ["user add", "no user name specified"],
  ["restart", "no service specified\n"],
  ["restart", "fix: provision restart zookeeper\n"],
])(
  "a command with missing or extra arguments fails without taking the cluster lock (command: %s, error: %j)",
  async (words, said) => {
    expect([(await provision(words)).errors, world.done]).toEqual([expect.stringContaining(said), []]);
  },
);

test.each([
  ["constructor", 'add a comma: "constructor,"'],
  ["app constructor", "fix: provision app --help"],
  ["user remove constructor", 'user "constructor" does not exist'],
])(
  'the argument "constructor" is rejected like any other unknown name (provision %s)',
  async (words, said) => {
    expect(await provision(words)).toMatchObject({ code: 1, errors: expect.stringContaining(said) });
  },
);

test.each([
  [
    "restart docker -l s2",
    { service_name: "docker", service_unit: "docker", service_socket: "/run/docker.sock", limit: ["s2"] },
  ],
  [
    "stop marathon -l m2 -e own=1",
    { own: null, service_unit: "marathon", service_socket: "", service_restart_tasks: "restart" },
  ],
  ["restart haproxy-bridge", { service_role: "haproxy", service_restart_tasks: "restart-bridge" }],
  ["restart docker", { limit: ["s2"] }],
  [
    "restore empty.backup",
    {
      backup_file: join(dir, "empty.backup"),
      find_backup_program: expect.stringContaining("cluster-backup"),
    },
  ],
])(
  "a command passes its playbook the variables and host limit that it needs (provision %s: %j)",
  async (words, told) => {
    await provision(words);
    expect(world.told).toMatchObject(told);
  },
);

test("start combines --limit with the exclusion of decommissioned hosts", async () => {
  world.left = ["m3"];
  expect((await provision("start zookeeper -l m2,m3")).errors).toBe(
    "the cluster no longer includes m3 (decommissioned): skipping\n",
  );
  expect(world.told["limit"]).toEqual(["m2,m3", "!m3"]);
  expect((await provision("start zookeeper -l m3")).errors).toMatch(
    /Cannot start zookeeper: .*why: .*decommissioned.*fix: .*provision INVENTORY/s,
  );
});

test("start skips all decommissioned hosts", async () => {
  world.left = ["m3", "s1"];
  expect((await provision("start haproxy")).errors).toMatch(/^the cluster no longer includes m3, s1/);
  expect(world.told["limit"]).toEqual(["!m3", "!s1"]);
});

test("several hosts can be decommissioned together", async () => {
  const { errors } = await provision("decommission s1 s2");
  expect([world.done[0], world.told["leaving"], errors]).toEqual([
    "lock m1,m2,m3: decommission s1 s2",
    "s1,s2",
    expect.stringContaining("remove s1, s2"),
  ]);
});

test("a process that holds a service's port is named by its systemd unit if it has one", async () => {
  world.running = { m2: ["marathon"] };
  world.rivals = { m2: { port: 8080, pid: 13, program: "java", unit: "tomcat" } };
  expect((await provision("start marathon")).errors).toContain(
    "of m2: the port is in use by tomcat (process 13)",
  );
});

test("users are listed in columns, and are kept when the admin password is generated", async () => {
  world.users = { ann: { rights: "read", groups: ["/a"], password: "hash" } };
  await showAdminPassword(
    parseOptions(inventoryOptions, ["-i", "hosts.ini"]),
    capturedIo({ cwd: dir, packageRoot, env: { HOME: dir } }),
  );
  expect(await provision("user list")).toEqual({
    code: 0,
    out: "admin                admin   /\nann                  read    /a\n",
    errors: "",
  });
});

test("a user is stored with a hash of the password", async () => {
  await provision("user add ann --password", "twelve chars", "twelve chars");
  expect(world.users).toEqual({
    ann: { rights: "read", groups: ["/"], password: expect.stringMatching(/^\S{40,}$/) },
  });
});

test.each([
  ["stop mesos-slave -l s2", ["services"], [120_000]],
  ["start mesos-slave -l s2", ["services", "services"], [30_000]],
  ["restart zookeeper", ["services", "election", "services"], []],
  ["decommission m3", ["election", "services"], []],
  ["restore empty.backup", ["services"], []],
])(
  "a command collects only the host state it needs and sets a drain timeout (provision %s, collected: %j, timeouts: %j ms)",
  async (words, depths, times) => {
    await provision(words);
    const cluster = { masters: ["m1", "m2", "m3"], slaves: ["s1", "s2"], probeMs: 10_500 };
    expect([world.looks, world.drains]).toMatchObject([
      depths.map((depth) => ({ ...cluster, depth })),
      times.map((waitTimeoutMs) => ({ waitTimeoutMs })),
    ]);
  },
);
