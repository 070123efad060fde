import { expect, onTestFinished, test, vi } from "vitest";
import { AgentInventory } from "../../../../../src/scheduler/marathon/api/warnings/agent-inventory.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { apiOf } from "../../support/call-routes.ts";
import { World } from "../../support/world.ts";

const agent = (hostname: string, resources = "cpus:2;mem:1024;disk:100") => ({
  hostname,
  attributes: { rack: "r1", level: 2 },
  unreserved_resources_full: parseResources(`${resources};ports:[31000-32000]`).toWire(),
  reserved_resources_full: {},
});
const slaves = [agent("node1"), agent("node2", "cpus:4;mem:512;disk:100;cpus(batch):8")];

function cluster(listed: object = { slaves }) {
  const world = new World();
  const fetch = vi.fn(async () => listed);
  const agents = new AgentInventory(fetch, { now: () => world.date, monotonic: () => world.monotonic });
  const { ask } = apiOf(world, { agents });
  async function send(line: string, body: unknown) {
    const response = await ask(line, body);
    expect(response.status, JSON.stringify(response.body)).toBeLessThan(300);
    return [response.headers?.["Warning"] ?? []]
      .flat()
      .map((text) => text.slice('299 marathon "'.length, -1));
  }
  const deploy = (app: object) => send("PUT /v2/apps/a?force=true&partialUpdate=false", { cmd: "x", ...app });
  return { world, fetch, send, deploy };
}

const on = (constraint: string, instances = 1) => ({ constraints: [constraint.split(":")], instances });
const bridged = (mapping: object) => ({
  networks: [{ mode: "container/bridge" }],
  container: {
    type: "DOCKER",
    docker: { image: "web:1" },
    portMappings: [{ containerPort: 53, ...mapping }],
  },
});
const udp = { portDefinitions: [{ port: 31_053, protocol: "udp" }] };
const volume = (size: number) => ({
  internal: false,
  container: { type: "MESOS", volumes: [{ containerPath: "d", mode: "RW", persistent: { size } }] },
});

test.each([
  [udp, /^\/portDefinitions\(0\) of \/a: HAProxy does not forward UDP/],
  [bridged({ protocol: "udp,tcp", hostPort: 31_053, servicePort: 53 }), /portMappings\(0\).*UDP/],
  [{ ...bridged({}), requirePorts: true }, /^\/requirePorts.*no effect/],
  [{ ...bridged({}), user: "www" }, /^\/user.*image's user/],
  [{ acceptedResourceRoles: ["slave_public"] }, /no instance can start.*no agent has.*slave_public/],
  [{ acceptedResourceRoles: ["*", "slave_public"] }, /no effect.*slave_public/],
  [{ acceptedResourceRoles: ["batch"] }, /--mesos_role=batch/],
  [bridged({ hostPort: 80 }), /no agent offers host port 80 \(offered: 31000-32000\)/],
  [{ ports: [8000], requirePorts: true }, /host port 8000/],
  [on("hostname:CLUSTER:nod2"), /^\/constraints\(0\).*did you mean node2\?/],
  [on("rak:GROUP_BY"), /no agent has the attribute rak; did you mean rack\?/],
  [on("hostname:UNLIKE:node.*"), /available: node1, node2/],
  [on("hostname:UNIQUE", 3), /at most 2 of 3 .*hostname:UNIQUE on 2 suitable agents/],
  [on("rack:MAX_PER:2", 3), /at most 2 of 3/],
  [on("rack:GROUP_BY:3", 4), /at most 2 of 4/],
  [{ ...bridged({ hostPort: 31_000 }), instances: 3 }, /at most 2 of 3 .*fixed host port/],
  [{ instances: 7 }, /at most 6 of 7 .*requested resources/],
  [{ cpus: 5 }, /needs 5 cpus and the largest agent has 4;/],
  [{ mem: 2048, instances: 0 }, /needs 2048 MiB of mem and the largest agent has 1024;/],
  [{ cpus: 3, mem: 1000 }, /largest otherwise suitable agent has 512/],
  [volume(200), /200 MiB of disk \(including volumes\)/],
])(
  "deploying an app that fits no agent, lacks capacity or has an ineffective setting returns a warning (app: %j)",
  async (app, warning) => {
    expect(await cluster().deploy(app)).toEqual([expect.stringMatching(warning)]);
  },
);

test.each([
  { cpus: 4, mem: 512 },
  { cpus: 0.1, mem: 16, instances: 52 },
  { acceptedResourceRoles: ["*"] },
  { ...udp, requirePorts: true },
  { ...udp, labels: { HAPROXY_0_ENABLED: "false" } },
  bridged({ hostPort: 32_000, protocol: "udp" }),
  on("hostname:UNIQUE", 2),
  on("hostname:GROUP_BY:2", 5),
  on("rack:GROUP_BY", 3),
  on("rack:CLUSTER", 3),
  on("level:IS:2.0"),
  on("zone:UNLIKE:a"),
])("deploying an app with %j returns no warning", async (app) => {
  expect(await cluster().deploy(app)).toEqual([]);
});

const large = { id: "a", cmd: "x", cpus: 9 };
const nested = { groups: [{ id: "h", apps: [large] }] };

test.each([
  ["POST /v2/apps", large, "/cpus of /a"],
  ["PUT /v2/apps", [large], "(0)/cpus of /a"],
  ["PUT /v2/plan", [large], "(0)/cpus of /a"],
  ["PUT /v2/plan", [{ id: "/g/b", instances: 3 }], "(0)/instances of /g/b"],
  ["PUT /v2/apps/g/*?force=true", { cpus: 9 }, "/cpus of /g/b"],
  ["PUT /v2/groups/g", nested, "/groups(0)/apps(0)/cpus of /g/h/a"],
  ["PUT /v2/groups/g?dryRun=true", nested, "/groups(0)/apps(0)/cpus of /g/h/a"],
  ["PUT /v2/groups/g?dryRun=true", { scaleBy: 3 }, "/instances of /g/b"],
  ["PUT /v2/groups/g?force=true", { scaleBy: 3 }, "/instances of /g/b"],
])("%s with %j returns a warning that names the field %s", async (line, body, place) => {
  const { send } = cluster();
  await send("POST /v2/apps", { id: "/g/b", cmd: "x", ...on("hostname:UNIQUE") });
  expect((await send(line, body)).map((text) => text.split(":")[0])).toContain(place);
});

test("scaling an app to zero does not repeat the warnings from its deployment", async () => {
  const { send, deploy } = cluster();
  expect(await deploy({ ...udp, cpus: 9 })).toHaveLength(2);
  expect((await send("PUT /v2/apps/a?force=true", { instances: 0 })).join()).not.toContain("of /a:");
});

test("resources that are reserved for volumes count toward an agent's total", async () => {
  const reserved = parseResources("disk(volumes):900")
    .toWire()
    .map((one) => ({ ...one, reservations: [{ type: "DYNAMIC", role: "volumes" }] }));
  const { deploy } = cluster({
    slaves: [{ ...agent("node1"), reserved_resources_full: { volumes: reserved } }],
  });
  expect(await deploy(volume(1000))).toEqual([]);
});

test.each(["recovered_slaves", "lost_slaves"])(
  "an agent in %s is assumed to satisfy any requirement except a different host name",
  async (list) => {
    const { deploy } = cluster({ slaves, [list]: [{ hostname: "node3" }] });
    for (const app of [
      large,
      on("zone:IS:b"),
      on("hostname:IS:node3"),
      on("rack:UNIQUE", 2),
      bridged({ hostPort: 80 }),
    ])
      expect(await deploy(app)).toEqual([]);
    expect(await deploy(on("hostname:IS:nod3"))).toHaveLength(1);
  },
);

test("a deploy gets no capacity warning if there are no agents or the master cannot be queried", async () => {
  expect(await cluster({ slaves: [] }).deploy(large)).toEqual([]);
  const { deploy, fetch } = cluster();
  expect(await deploy(large)).toHaveLength(1);
  fetch.mockRejectedValue(new Error("down"));
  expect(await deploy(large)).toEqual([]);
});

test("only the first deploy waits for an unresponsive master", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { deploy, fetch } = cluster();
  fetch.mockReturnValue(new Promise(() => undefined));
  const first = deploy(large);
  await vi.advanceTimersByTimeAsync(1_000);
  expect([await first, await deploy(large)]).toEqual([[], []]);
  expect(fetch).toHaveBeenCalledOnce();
});

test("the agent list of a large cluster is cached across deploys, and refreshed before a warning is given", async () => {
  const many = Array.from({ length: 100 }, (_, index) => agent(`node${index}`));
  const { deploy, fetch, world } = cluster({ slaves: many });
  for (let mem = 32; mem < 42; mem++) {
    await deploy({ mem });
    world.monotonic += 1_000;
  }
  expect(fetch).toHaveBeenCalledOnce();
  fetch.mockResolvedValue({ slaves: [...many, agent("new")] });
  expect(await deploy(on("hostname:IS:new"))).toEqual([]);
});

const labels = { PROVISION_COMPOSE_SERVICE: "web" };

test.each([
  [{ mem: 4096 }, "services.web.deploy.resources.reservations.memory: no instance can start"],
  [on("hostname:IS:nod2"), "services.web.x-provision.constraints: no instance can start"],
  [on("hostname:MAX_PER:1", 3), "services.web.deploy.replicas: at most 2 of 3"],
  [{ container: { docker: { image: "web" } } }, "services.web.image: the image has no tag"],
])("a warning about a Compose service names the Compose key (%j)", async (app, start) => {
  expect(await cluster().deploy({ ...app, labels })).toEqual([expect.stringContaining(start)]);
});

test("a Compose project gets one warning for all its volumes without a backup", async () => {
  const backups = () => ({ access: { isConfigurable: true, read: () => ({}) }, hasBackup: () => false });
  const { ask } = apiOf(new World(), { backups: backups as never });
  const apps = ["db", "redis", "uploads", "uploads"].map((name, index) => ({
    id: `app${index}`,
    portDefinitions: [],
    labels,
    container: {
      docker: { image: "a:1" },
      volumes: [{ containerPath: "/a", mode: "RW", groupVolume: { name } }],
    },
  }));
  expect((await ask("PUT /v2/groups/shop", { apps })).headers?.["Warning"]).toEqual([
    expect.stringMatching(
      /"3 volumes of \/shop have no backup; the cluster has no repository.*x-provision.labels"/,
    ),
  ]);
});
