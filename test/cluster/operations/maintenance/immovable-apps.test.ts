/** The checks of a drain and of a reboot, against one fake server that acts as both Marathon and Mesos. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { confirmDrain } from "../../../../src/cli/commands/cluster/confirm-drain.ts";
import type { ParsedOptions } from "../../../../src/cli/options/parse-options.ts";
import { MarathonClient } from "../../../../src/cluster/client/marathon-client.ts";
import type { MaintenanceContext } from "../../../../src/cluster/operations/maintenance/agent-maintenance.ts";
import type { DrainContext } from "../../../../src/cluster/operations/maintenance/drain-agents.ts";
import { findImmovable } from "../../../../src/cluster/operations/maintenance/immovable-apps.ts";
import { effectsOf, planReboot } from "../../../../src/cluster/operations/reboot/plan.ts";
import { readWorkload } from "../../../../src/cluster/operations/reboot/workload.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { formatCommand, reportOf } from "../support/cluster-reports.ts";

let responses: Record<string, unknown> = {};
let moves = 0;
const server = createServer(({ url = "", method }, response) => {
  if (method === "POST" && !url.includes("dryRun")) moves++;
  const body = responses[url.replace(/\?.*/, "")];
  response
    .writeHead(body === undefined ? 500 : "message" in Object(body) ? 409 : 200)
    .end(JSON.stringify(body));
});
beforeAll(() => once(server.listen(0, "127.0.0.1"), "listening"));
afterAll(() => once(server.close(), "close"));

const agent = (hostname: string) => ({
  id: hostname,
  hostname,
  attributes: { rack: `rack-${hostname}` },
  resources: { cpus: 2, mem: 1000 },
  used_resources: { cpus: 1, mem: 500 },
  active: true,
  registered_time: 0,
});
const volume = { id: "v", appId: "/a", containerPath: "data", host: "s1", sizeMb: 1, state: "attached" };

/** Serves the app /a, with one instance on each of the space-separated hosts. */
function serve(hosts: string, definition: object, volumes: readonly object[] = []): void {
  const tasks = hosts.split(" ").map((host) => ({ id: `a.${host}`, host, state: "TASK_RUNNING" }));
  const app = { id: "/a", instances: tasks.length, tasks, upgradeStrategy: { minimumHealthCapacity: 1 } };
  moves = 0;
  responses = {
    "/v2/volumes/snapshots": { snapshots: [] },
    "/v2/volumes/operations": { operations: [] },
    "/v2/apps": { apps: [{ ...app, ...definition }] },
    "/v2/volumes": { volumes },
    "/v1/jobs": [],
    "/slaves": { slaves: ["s1", "s2"].map(agent) },
    "/state-summary": {},
  };
}

function drainOf(hosts: readonly string[], say: DrainContext["say"] = () => undefined): DrainContext {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { signal } = new AbortController();
  return { marathon: new MarathonClient(url, signal), mesosUrl: url, hosts, waitTimeoutMs: 0, say, signal };
}

async function checkStop(action: "drain" | "decommission" = "drain", flags = ["check"]): Promise<string> {
  const lines: string[] = [];
  const drain = drainOf(["s1"]);
  const cluster = {
    slaves: ["s1", "s2"],
    hosts: drain.hosts,
    howToType: formatCommand,
    signal: drain.signal,
    report: (line: string) => lines.push(line),
    openLeaders: async () => ({ ...drain, close: async () => undefined }),
    reachAsRoot: () => [{ name: "s1", connect: async () => undefined }],
  } as unknown as MaintenanceContext;
  const options = new Set(flags) as unknown as ParsedOptions;
  await confirmDrain(cluster, { action, options, io: capturedIo() });
  return lines.join("\n");
}

async function checkReboot(): Promise<string> {
  const workload = await readWorkload(drainOf(["s1"]));
  return planReboot({ report: reportOf({}), workload, hosts: new Map([["s1", "s1"]]) })
    .flatMap(effectsOf)
    .join("\n");
}

const constrained = (text: string) => ({ constraints: [text.split(" ")] });
const hostVolume = { container: { volumes: [{ containerPath: "/data", hostPath: "/srv/a", mode: "RW" }] } };
const persistent = {
  container: { volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 1 } }] },
};
const hostPort = { container: { portMappings: [{ hostPort: 31_000 }] } };
const constraints = "its constraints allow no other agent";
const room = "no other agent has the resources or ports";

test.each([
  ["a host name constraint", "s1", constrained("hostname CLUSTER s1"), constraints],
  ["a pattern that matches one host", "s1", constrained("hostname LIKE .*1"), constraints],
  ["an attribute constraint", "s1", constrained("rack IS rack-s1"), constraints],
  ["UNIQUE with an instance on each agent", "s1 s2", constrained("hostname UNIQUE"), constraints],
  ["a pinned host volume", "s1", { ...hostVolume, ...constrained("hostname IS s1") }, constraints],
  ["too little memory elsewhere", "s1", { mem: 501 }, room],
  ["a host port that is taken", "s1 s2", hostPort, room],
  [
    "a required port that is taken",
    "s1 s2",
    { requirePorts: true, portDefinitions: [{ port: 31_000 }] },
    room,
  ],
  ["a volume that Marathon does not list", "s1", persistent, "its persistent volume is on this host"],
  [
    "a stop-first upgrade strategy",
    "s1",
    { upgradeStrategy: { minimumHealthCapacity: 0 } },
    "its upgradeStrategy stops it before the replacement starts",
  ],
])(
  "stop and reboot both report that an app cannot move if it has %s",
  async (_name, hosts, definition, reason) => {
    serve(hosts, definition);
    const line = expect.stringMatching(`^/a [^\n]*: ${reason}[^\n]*$`);
    expect([await checkStop(), await checkReboot()]).toEqual([line, line]);
  },
);

test.each([
  ["a host volume and no constraint", hostVolume],
  ["a constraint that now names another host", constrained("hostname IS s2")],
  ["UNIQUE and a free agent", constrained("hostname UNIQUE")],
  ["just enough memory elsewhere", { mem: 500 }],
  ["a host port that is free elsewhere", hostPort],
])("stop and reboot both move an app with %s", async (_name, definition) => {
  serve("s1", definition);
  expect([await checkStop(), await checkReboot()]).toEqual(["", ""]);
});

test("stop and reboot both report an app with a persistent volume only once", async () => {
  serve("s1", persistent, [volume]);
  expect([(await checkStop()).match(/\/a\b/g), await checkReboot()]).toEqual([
    ["/a"],
    "/a will be down: its persistent volume is on this host",
  ]);
});

test("stop and reboot both report an app with a group volume only once", async () => {
  const container = { volumes: [{ containerPath: "/data", mode: "RW", groupVolume: { name: "data" } }] };
  serve("s1", { container }, [{ ...volume, appId: "/", group: "/", apps: ["/a"] }]);
  expect([(await checkStop()).match(/\/a\b/g), await checkReboot()]).toEqual([
    ["/a"],
    "/a will be down: its persistent volume is on this host",
  ]);
});

const onlyCopy = { code: "still-needed", fix: expect.stringContaining("--allow-data-loss") };
const noTerminal = { code: "no-terminal" };

test("decommission gives up a replaced volume only with --allow-data-loss, and a drain does not name it", async () => {
  serve("s2", {}, [{ ...volume, id: "old", state: "replaced" }]);
  await expect(checkStop("decommission", ["yes"])).rejects.toMatchObject(onlyCopy);
  expect(await checkStop("decommission", ["yes", "allow-data-loss"])).toMatch(/^old +\/a +s1 +replaced/m);
  expect(await checkStop()).toBe("");
});

test("decommission --yes moves the volumes, but not without consent, in a check or before a refusal", async () => {
  const inUse = { ...volume, set: "/a#0" };
  serve("s1", persistent, [inUse, { ...volume, id: "old", state: "replaced" }]);
  await expect(checkStop("decommission", ["yes"])).rejects.toMatchObject(onlyCopy);
  responses["/v2/volumes"] = { volumes: [inUse] };
  await expect(checkStop("decommission", [])).rejects.toMatchObject(noTerminal);
  await checkStop("decommission", ["yes", "check"]);
  expect(moves).toBe(0);
  for (const flags of [["yes"], ["yes", "allow-data-loss"], ["move-volumes"]])
    await checkStop("decommission", flags);
  expect(moves).toBe(3);
});

test("decommission --yes leaves a volume behind only if its host is down and it has a backup", async () => {
  const snapshots = [{ id: "1", time: "", apps: [], volumes: [], bytes: 1, volumeIds: ["v"] }];
  serve("s1", persistent, [{ ...volume, set: "/a#0", isUnavailable: true }]);
  await expect(checkStop("decommission", ["yes"])).rejects.toMatchObject(onlyCopy);
  responses["/v2/volumes/snapshots"] = { snapshots };
  expect(await checkStop("decommission", ["yes"])).toContain("The cluster loses access");
  responses["/v2/volumes"] = { volumes: [{ ...volume, set: "/a#0" }] };
  responses["/v2/volumes/operations"] = { message: "no agent has room" };
  await expect(checkStop("decommission", ["yes"])).rejects.toMatchObject(onlyCopy);
  expect(await checkStop("decommission", ["yes", "allow-data-loss"])).toMatch(
    /cannot move .*no agent has room/,
  );
  expect(moves).toBe(0);
});

test.each([
  ["Marathon", { hostPathAgents: ["s1"] }],
  ["a constraint", constrained("hostname IS s1")],
])("decommission guards the host path of a stopped app that %s keeps on the host", async (_who, pin) => {
  serve("s1", { ...hostVolume, ...pin, cmd: "serve", instances: 0, tasks: [] });
  await expect(checkStop("decommission", ["yes"])).rejects.toMatchObject({
    state: expect.stringContaining("give up the only copy of /srv/a of /a on s1"),
  });
  const snapshot = { id: "1", time: "", apps: [], volumes: [], bytes: 1, hostPaths: ["/srv"] };
  responses["/v2/volumes/snapshots"] = { snapshots: [{ ...snapshot, host: "s2" }] };
  await expect(checkStop("decommission", ["yes"])).rejects.toMatchObject(onlyCopy);
  responses["/v2/volumes/snapshots"] = { snapshots: [{ ...snapshot, host: "s1" }] };
  await expect(checkStop("decommission", [])).rejects.toMatchObject(noTerminal);
  await expect(checkStop("decommission", ["yes"])).resolves.toBe("");
});

test("a drain that stops an app with a host path needs --yes without a terminal", async () => {
  serve("s1", { ...hostVolume, hostPathAgents: ["s1"] });
  await expect(checkStop("drain", [])).rejects.toMatchObject(noTerminal);
  expect(await checkStop("drain", ["yes"])).toContain("until the agent accepts tasks again");
});

test("an app may move to another host that is also being drained only if the hosts are drained one at a time", async () => {
  serve("s1", {});
  const drain = drainOf(["s1", "s2"]);
  expect((await findImmovable(drain)).outages).toMatchObject([{ host: "s1", reason: "no-agent" }]);
  expect((await findImmovable(drain, true)).outages).toEqual([]);
});

test("the host's volumes are listed even if Mesos fails", async () => {
  serve("s1", persistent, [volume, { ...volume, state: "deleting" }, { ...volume, host: "s2" }]);
  responses["/slaves"] = undefined;
  const lines: string[] = [];
  expect(await findImmovable(drainOf(["s1"], (line) => lines.push(line)))).toEqual({
    outages: [],
    volumes: [volume],
    hostPaths: [],
  });
  expect(lines).toEqual(["warning: could not check which apps can move: Mesos returned: HTTP 500"]);
});
