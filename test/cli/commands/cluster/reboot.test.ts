import { appendFileSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { rebootCommand } from "../../../../src/cli/commands/cluster/reboot.ts";
import type { CliIo } from "../../../../src/cli/io.ts";
import { PlayFailed } from "../../../../src/cluster/operations/reboot/cluster-access.ts";
import { FakeCluster, instances } from "../../../cluster/operations/reboot/fake-cluster.ts";
import type { HostOverrides } from "../../../cluster/operations/support/cluster-reports.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { databaseView } from "../../../support/database-views.ts";
import { packageRoot } from "../../../support/provision.ts";

let cluster: FakeCluster;
let cwd: string;
let ctrlC: AbortController;

vi.mock("../../../../src/cli/cluster-access/with-cluster-lock.ts", () => ({
  withClusterLock: (_prepared: unknown, { io }: { io: CliIo }, change: (locked: object) => unknown) =>
    change({ io }),
}));
vi.mock("../../../../src/cli/commands/cluster/reboot-access.ts", () => ({
  clusterHostsPattern: "mesos_masters:mesos_slaves:cluster_databases",
  clusterAccess: (_prepared: unknown, { io }: { io: CliIo }) =>
    cluster.access(io.signal, (line) => io.stderr(`${line}\n`)),
}));

beforeEach(() => {
  cluster = new FakeCluster();
  cwd = mkdtempSync(join(tmpdir(), "reboot-"));
  writeFileSync(join(cwd, "hosts.ini"), "other\n[mesos_masters]\nm[1:3]\n[mesos_slaves]\ns[1:2]\n");
});
afterEach(() => rmSync(cwd, { recursive: true }));

async function reboot(line: string, answers: string[] = []) {
  ctrlC = new AbortController();
  const io = capturedIo({ cwd, packageRoot, env: { HOME: cwd, XDG_STATE_HOME: cwd } });
  const terminal = {
    signal: ctrlC.signal,
    canAsk: answers.length > 0,
    prompt: async () => answers.shift() ?? "",
  };
  const code = await rebootCommand(["-i", join(cwd, "hosts.ini"), ...line.split(" ")], {
    ...io,
    ...terminal,
  });
  return { code, plan: io.output(), log: io.errors() };
}
const stateFiles = (): string[] => globSync(join(cwd, "**/reboot/*"));
const failAt = (step: string) =>
  cluster.hooks.set(step, () => {
    throw new PlayFailed(4);
  });

test("silences alerts before each host, and for two more minutes at the end", async () => {
  await reboot("--yes");
  const long = cluster.silences.slice(0, -1);
  expect(new Set(long.map(({ rebooted }) => rebooted))).toEqual(new Set([0, 1, 2, 3, 4]));
  expect(cluster.silences.at(-1)).toEqual({ ms: 120_000, rebooted: 5 });
});

test("ends the silence if a host does not return", async () => {
  failAt("reboot s2");
  expect((await reboot("--yes")).code).toBe(4);
  expect(cluster.silences.at(-1)?.ms).toBe(0);
});

test("reboots agents first and the leader last, then rebalances", async () => {
  expect((await reboot("--yes")).code).toBe(0);
  expect(cluster.rebooted).toEqual(["s1", "s2", "m2", "m3", "m1"]);
  expect(cluster.tasks.map(({ host }) => host).sort()).toEqual(["s1", "s2"]);
  expect(stateFiles()).toEqual([]);
});

test("with --upgrade, an instance that cannot move to another agent is stopped only after the packages are upgraded", async () => {
  cluster.tasks.push(...instances("/db", "s1", { hasPersistentVolume: true }));
  await reboot("--yes --upgrade -l s1");
  expect(cluster.steps.join(", ")).toBe(
    "drain s1, move /web.0, reboot-upgrade s1, stop /db.0, reboot s1, reactivate s1, move /web.0",
  );
});

test("--check lists downtime and jobs, and changes nothing", async () => {
  cluster.tasks.push(...instances("/db", "s1", { hasPersistentVolume: true }));
  cluster.jobs = [{ id: "report", host: "s1" }];
  cluster.hosts["m1"] = { details: { ingressPorts: [80] } };
  expect((await reboot("--check -l m1,s1")).plan).toBe(`Reboot 2 hosts:
  1. s1
       /db will be down: its persistent volume is on this host
       job report is running: it will be killed unless it finishes within --drain-timeout
  2. m1 (leader of zookeeper, mesos-master, marathon)
       all apps will be unreachable by host name: this is the only ingress host
`);
  expect([...cluster.steps, ...stateFiles()]).toEqual([]);
});

test("another framework's tasks are listed, and killed before the reboot", async () => {
  cluster.otherFrameworks = [{ framework: "spark", agentId: "s1", count: 2 }];
  expect((await reboot("--yes -l s1,s2")).plan).toContain(
    '1. s1\n       framework "spark" is running 2 tasks',
  );
  expect(cluster.steps.filter((step) => /^(kill|reboot)/.test(step))).toEqual([
    "kill tasks s1",
    "reboot s1",
    "reboot s2",
  ]);
});

test("the reboot continues if the Mesos master does not support DRAIN_AGENT", async () => {
  cluster.otherFrameworks = [{ framework: "spark", agentId: "s1", count: 2 }];
  cluster.hooks.set("kill tasks s1", () => {
    throw new ProvisionError({ code: "bad-answer", action: "drain s1", state: "HTTP 501", fix: "upgrade" });
  });
  await reboot("--yes -l s1");
  expect([cluster.hooks.size, cluster.rebooted]).toEqual([0, ["s1"]]);
});

test("nothing changes without confirmation", async () => {
  await expect(reboot("--upgrade")).rejects.toMatchObject({ code: "no-terminal" });
  expect((await reboot("--upgrade", ["n"])).code).toBe(1);
  expect([...cluster.steps, ...stateFiles()]).toEqual([]);
});

test("downtime that was not in the plan needs another confirmation", async () => {
  cluster.hooks.set("reboot s1", () =>
    cluster.tasks.push(...instances("/db", "s2", { hasPersistentVolume: true })),
  );
  expect((await reboot("-l s1,s2", ["y", "n"])).log).toContain("s2 was not rebooted");
  expect(cluster.rebooted).toEqual(["s1"]);
});

test.each<[string, string, Partial<FakeCluster>]>([
  ["running on that machine", "--yes", { controller: "m1" }],
  ["needs 2 of its 3 hosts", "--yes -l m2", { hosts: { m3: "off" } }],
  [
    "haproxy-bridge is not running on m1",
    "--yes",
    { hosts: { m1: { services: { "haproxy-bridge": { state: "failed" } } } } },
  ],
  ["deployment of /a", "--yes", { tasks: instances("/a", "s2", { isDeploying: true }) }],
  ["selects no master or agent", "--yes -l other", {}],
  ['unexpected argument "s1"', "--yes s1", {}],
  ["--drain-timeout", "--yes --drain-timeout 0", {}],
  ["cannot be used together", "--abort --check", {}],
])(
  "a reboot is rejected before any change, with an error that contains: %s",
  async (message, line, state) => {
    Object.assign(cluster, state);
    await expect(reboot(line)).rejects.toThrow(message);
    expect(cluster.steps).toEqual([]);
  },
);

test("the quorum is checked again after the upgrade", async () => {
  cluster.hooks.set("reboot-upgrade m2", () => Object.assign(cluster.hosts, { m3: "off" }));
  expect((await reboot("--yes --upgrade -l m2")).code).toBe(2);
  expect(cluster.rebooted).toEqual([]);
});

test.each<[string, HostOverrides | "off"]>([
  ["no answer", "off"],
  ["haproxy is failed", { services: { haproxy: { state: "failed" } } }],
  ["has not joined the quorum", { zooKeeper: "none" }],
  ["not in sync with Marathon", {}],
])(
  "stops at a host that does not recover (%s), and resumes without rebooting it again",
  async (message, m2) => {
    const healthy = { ...cluster.hosts };
    cluster.hooks.set("reboot m2", () => Object.assign(cluster.hosts, { m2 }));
    expect(await reboot("--yes")).toMatchObject({ code: 2, log: expect.stringContaining(message) });
    expect(cluster.rebooted).toEqual(["s1", "s2", "m2"]);
    Object.assign(cluster.hosts, healthy);
    expect((await reboot("--yes")).code).toBe(0);
    expect(cluster.rebooted).toEqual(["s1", "s2", "m2", "m3", "m1"]);
  },
);

test("a reboot waits only for apps that were healthy before", async () => {
  const breakApps = () => {
    cluster.tasks = cluster.tasks.map((task) => ({ ...task, isServing: false }));
  };
  cluster.hooks.set("reboot s1", breakApps);
  expect((await reboot("--yes")).log).toContain("/web has 0 of 2 healthy instances");
  expect(cluster.rebooted).toEqual(["s1"]);
  await reboot("--abort");
  expect((await reboot("--yes")).code).toBe(0);
});

test("Ctrl-C cancels the drain, and the next run continues with that host", async () => {
  cluster.hooks.set("drain s2", () => ctrlC.abort());
  expect((await reboot("--yes -l s1,s2")).code).toBe(130);
  expect(cluster.steps.slice(-2)).toEqual(["keep s2", "reactivate s2"]);
  await reboot("--yes -l s1,s2");
  expect(cluster.rebooted).toEqual(["s1", "s2"]);
});

test.each([[[]], [["s1"]]])(
  "after a resumed reboot, an agent stays drained only if it was drained beforehand (drained agents: %j)",
  async (drained) => {
    for (const host of drained) cluster.drained.add(host);
    failAt("reboot s1");
    expect((await reboot("--yes -l s1")).code).toBe(4);
    expect((await reboot("--yes -l s1")).code).toBe(0);
    expect([cluster.rebooted, [...cluster.drained]]).toEqual([["s1"], drained]);
  },
);

test("an unfinished reboot blocks a different one until --abort", async () => {
  failAt("reboot s1");
  await reboot("--yes");
  await expect(reboot("--yes --upgrade")).rejects.toThrow("is unfinished");
  await reboot("--abort");
  expect(cluster.steps.slice(-3)).toEqual(["reboot-abort s1", "keep s1", "reactivate s1"]);
  expect(stateFiles()).toEqual([]);
});

test("a progress file in a newer format is rejected and kept", async () => {
  failAt("reboot s1");
  await reboot("--yes");
  const [file = ""] = stateFiles();
  writeFileSync(file, readFileSync(file, "utf8").replace('"version":1', '"version":2'));
  await expect(reboot("--yes")).rejects.toThrow("newer version");
  expect(stateFiles()).toEqual([file]);
});

test.each<[object, string]>([
  [{ isUnchecked: true }, "no health check"],
  [{ hasHostData: true }, "a writable volume"],
])(
  "an app with the properties %j is not moved when instances are rebalanced after a reboot",
  async (app, reason) => {
    cluster.tasks = instances("/a", "s2 s2", app);
    expect((await reboot("--yes -l s1")).log).toContain(`/a was not rebalanced: it has ${reason}`);
    expect(cluster.tasks.map(({ host }) => host)).toEqual(["s2", "s2"]);
  },
);

/** The first of `names` is the primary. `dead` hosts stay so until their reboot, and `stuck` ones also afterwards. */
function addDatabases(
  names: string[],
  { witness = "", dead = [], stuck = [], replication = "synchronous" } = {},
) {
  appendFileSync(join(cwd, "hosts.ini"), `[cluster_databases]\n${names.join("\n")}\n`);
  for (const name of names) cluster.hosts[name] ??= {};
  cluster.databases = {
    async members() {
      const lost = [
        ...dead.filter((host) => !cluster.rebooted.includes(host)),
        ...stuck.filter((host) => cluster.rebooted.includes(host)),
      ];
      const { hosts, primary } = databaseView({ names, dead: lost, primary: { replication } });
      return [
        ...hosts.map(({ name, status }) => ({
          host: name,
          hasCopy: true,
          status: status && { ...status, primary: name === names[0] ? primary : undefined },
        })),
        ...(witness ? [{ host: witness, hasCopy: false }] : []),
      ];
    },
    async switchOver(from) {
      cluster.steps.push(`switch ${from}`);
      names.push(names.shift());
    },
  };
}
const databaseSteps = (): string[] => cluster.steps.filter((step) => /^(?:switch|reboot)/.test(step));

test("reboots the database primary after its replicas, and switches over first", async () => {
  addDatabases(["s1", "d1", "m2"]);
  const { code, plan } = await reboot("--yes");
  expect(code).toBe(0);
  expect(plan).toContain("4. s1\n       the database primary will move to a replica first");
  expect(databaseSteps().join()).toBe(
    "reboot s2,reboot d1,reboot m2,switch s1,reboot s1,reboot m3,reboot m1",
  );
});

test("switches over before it upgrades the primary's packages", async () => {
  addDatabases(["d1", "d2"], { witness: "m1" });
  await reboot("--yes --upgrade -l d1");
  expect(databaseSteps()).toEqual(["switch d1", "reboot-upgrade d1", "reboot d1"]);
});

test("announces that strict replication pauses writes while one of two hosts is down", async () => {
  addDatabases(["d1", "d2"], { witness: "m1", replication: "strict" });
  const { plan } = await reboot("--check -l d2");
  expect(plan).toContain("database writes will pause");
  expect(plan).not.toContain("No app is expected to be down");
});

test.each([
  ["d1", "d2", "no other host is known to have a running copy"],
  ["d2", "m1", "only 1 of the databases' 3 etcd members"],
  ["m1", "d2", "only 1 of the databases' 3 etcd members"],
])("refuses to reboot %s while %s is out of the databases", async (host, dead, state) => {
  addDatabases(["d1", "d2"], { witness: "m1", dead: [dead] });
  await expect(reboot(`--yes -l ${host}`)).rejects.toMatchObject({ state: expect.stringContaining(state) });
  expect(cluster.steps).toEqual([]);
});

test("reboots a broken database host first, which lets the others follow", async () => {
  addDatabases(["d1", "d2"], { witness: "m1", dead: ["d2"] });
  expect((await reboot("--yes")).code).toBe(0);
  expect(cluster.rebooted[0]).toBe("d2");
});

test("stops at a database host that does not rejoin", async () => {
  addDatabases(["d1", "d2"], { witness: "m1", stuck: ["d2"] });
  const { code, log } = await reboot("--yes -l d1,d2");
  expect([code, cluster.rebooted]).toEqual([2, ["d2"]]);
  expect(log).toContain("the etcd member on d2 has not rejoined");
});
