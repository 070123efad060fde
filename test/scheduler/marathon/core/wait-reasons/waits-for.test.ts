import { expect, test } from "vitest";
import {
  waitingApps,
  waitReasonsWithoutDurations,
  waitsFor,
} from "../../../../../src/scheduler/marathon/core/wait-reasons/waits-for.ts";
import { noDockerAttribute } from "../../../../../src/scheduler/mesos/protocol/attributes.ts";
import { World } from "../../support/world.ts";

const app = { id: "www", cmd: "serve", cpus: 1, mem: 64 };
const waitReasons = (world: World): readonly string[] => waitsFor(world.state, "/www", world);

test("agents are listed with what they lack, the closest fit first, and the rest are counted", () => {
  const world = new World();
  world.create({ ...app, cpus: 2, mem: 1_024, constraints: [["rack", "LIKE", "r1"]] });
  const attributes = { rack: "r1" };
  world.offer({
    s1: { attributes: { rack: "r2" } },
    s2: { cpus: 0.5, attributes },
    s3: { cpus: 1.5, mem: 1_000, attributes },
    s4: {},
  });
  expect(waitReasons(world)).toEqual([
    "s3.local: needs another 0.5 CPUs and 24 MB of memory",
    "s2.local: needs another 1.5 CPUs",
    "s1.local: excluded by constraint rack LIKE r1",
    "and 1 more",
  ]);
});

test("an agent without Docker gets command apps but no Docker apps, and the wait reason says so", () => {
  const world = new World();
  const bare = { s1: { attributes: { [noDockerAttribute.name]: "none" } } };
  world.create({ ...app, container: { docker: { image: "nginx" } } });
  world.create({ ...app, id: "plain" });
  world.offer(bare);
  expect(waitReasons(world)).toEqual([
    "s1.local: cannot run Docker images (docker is not in its --containerizers)",
  ]);
  expect([...world.state.queue.values()].map(({ rejections }) => rejections)).toEqual([{ NoDocker: 1 }]);
  world.offer({ ...bare, s2: {} });
  expect(world.launches().map(({ agent_id }) => agent_id.value)).toEqual(["s1", "s2"]);
});

test("agents with the same reason are grouped, to leave room for other reasons", () => {
  const world = new World();
  world.create({ ...app, cpus: 2, constraints: [["rack", "LIKE", "r1"]] });
  const [small, other] = [{ cpus: 1, attributes: { rack: "r1" } }, { attributes: { rack: "r2" } }];
  world.offer({ s1: small, s2: other, s3: small, s4: small, s5: other, s6: small });
  expect(waitReasons(world)).toEqual([
    "s1.local and 3 more: needs another 1 CPUs",
    "s2.local and 1 more: excluded by constraint rack LIKE r1",
  ]);
});

test("a constraint at its limit is reported separately from a missing attribute, and first", () => {
  const world = new World();
  world.create({ ...app, instances: 2, constraints: [["rack", "MAX_PER", "1"]] });
  world.offer({ s1: {}, s2: { attributes: { rack: "r1" } } });
  world.runAll("/www");
  expect(waitReasons(world)).toEqual([
    "s2.local: excluded by constraint rack MAX_PER 1 (r1 is at the limit)",
    "s1.local: excluded by constraint rack MAX_PER 1 (it has no attribute rack)",
  ]);
});

test("the reported resource shortfall accounts for instances just launched on the same offer", () => {
  const world = new World();
  world.create({ ...app, instances: 3 });
  world.offer({ s1: { cpus: 2.5 } });
  expect(waitReasons(world)).toEqual([
    "s1.local: an instance has been starting for 0 s",
    "s1.local: needs another 0.5 CPUs",
  ]);
});

test.each([
  [{}, ""],
  [{ container: { docker: { image: "nginx" } } }, ", then the image if needed"],
])(
  "a starting instance is reported with the URIs that it fetches, without their credentials",
  (more, image) => {
    const world = new World();
    world.create({ ...app, ...more, uris: ["https://me:secret@files/a.tgz?token=secret", "/srv/b.zip"] });
    world.offer({ s1: {} });
    expect(waitReasons(world)).toEqual(["s1.local: an instance has been starting for 0 s"]);
    for (const one of world.instances("/www")) world.status(one, "TASK_STARTING");
    expect(waitReasons(world)).toEqual([
      `s1.local: an instance has been starting for 0 s: fetching https://…@files/a.tgz, /srv/b.zip${image}`,
    ]);
  },
);

test("an image pull is reported for as long as it lasts", () => {
  const world = new World();
  world.create({ ...app, container: { docker: { image: "nginx:1" } } });
  world.offer({ s1: {} });
  const after = (ms: number, more: object) => {
    for (const one of world.instances("/www")) world.status(one, "TASK_STARTING", more);
    world.wait(ms);
    return waitReasons(world);
  };
  const pulls = { message: "Pulling its image" };
  after(5_000, {});
  expect(after(30_000, pulls)).toEqual(["s1.local: pulling nginx:1 for 30 s"]);
  after(0, { reason: "REASON_RECONCILIATION", message: "Reconciliation: Latest task state" });
  expect(after(10_000, pulls)).toEqual(["s1.local: pulling nginx:1 for 40 s"]);
  expect(after(0, { message: "Pulled its image" })).toEqual([
    "s1.local: an instance has been starting for 45 s",
  ]);
});

test("a failing check is reported with its result and duration, even during the grace period", () => {
  const world = new World();
  world.create({ ...app, healthChecks: [{ protocol: "HTTP", path: "/up", gracePeriodSeconds: 300 }] });
  world.offer({ s1: {} });
  world.runAll("/www");
  expect(waitReasons(world)).toEqual(["s1.local: health check /up has not passed yet"]);
  const [one] = world.instances("/www");
  const result = { appId: "/www", instanceId: one?.id ?? "", check: 0 };
  for (const _ of [1, 2]) {
    world.send({ type: "health", result: { ...result, alive: false, cause: "returned HTTP 404" } });
    world.wait(20_000);
  }
  expect(waitReasons(world)).toEqual([
    "s1.local: health check /up has been failing for 40 s: returned HTTP 404",
  ]);
  world.send({ type: "health", result: { ...result, alive: true } });
  expect(waitReasons(world)).toEqual([]);
});

test("during a launch delay, the app reports the time until the retry and the last failure", () => {
  const world = new World();
  world.create({ ...app, backoffSeconds: 60 });
  world.offer({ s1: {} });
  const [one] = world.instances("/www");
  if (one !== undefined) world.status(one, "TASK_FAILED", { message: "exited with status 1" });
  expect(waitReasons(world)).toEqual([
    "retrying in 60 s after an instance failed on s1.local: exited with status 1",
  ]);
  const [deployment] = [...world.state.deployments.values()];
  expect(deployment && waitingApps(world.state, deployment, world)).toMatchObject([{ tellsFailure: true }]);
});

test("the wait reasons without their durations stay the same as time passes, and change when the app's situation does", () => {
  const world = new World();
  world.create(app);
  world.offer({ s1: {} });
  const [said, gist] = [waitReasons(world), waitReasonsWithoutDurations(world.state, "/www", world)];
  world.wait(5_000);
  expect(waitReasons(world)).not.toEqual(said);
  expect(waitReasonsWithoutDurations(world.state, "/www", world)).toBe(gist);
  world.runAll("/www");
  expect(waitReasonsWithoutDurations(world.state, "/www", world)).not.toBe(gist);
});

test("a slow deployment emits its reasons for waiting at growing intervals", () => {
  const world = new World();
  world.create({ ...app, cpus: 8 });
  world.offer({ s1: {} });
  const told = () => world.events.filter(({ waitsFor: reasons }) => reasons !== undefined);
  for (let second = 0; second < 100; second += 0.5) world.wait(500);
  expect(told()).toHaveLength(4);
  expect(told()[0]).toMatchObject({
    eventType: "deployment_info",
    waitsFor: [{ app: "/www", reasons: ["s1.local: needs another 4 CPUs"] }],
  });
});

test("instances on one host that fail the same check are reported once, with the longest duration", () => {
  const world = new World();
  const healthChecks = [{ protocol: "HTTP", path: "/up", gracePeriodSeconds: 300 }];
  world.create({ ...app, instances: 2, healthChecks });
  world.offer({ s1: { cpus: 2 } });
  world.runAll("/www");
  for (const { id } of world.instances("/www").toReversed()) {
    const result = { appId: "/www", instanceId: id, check: 0, alive: false, cause: "returned HTTP 404" };
    world.send({ type: "health", result });
    world.wait(1_000);
  }
  expect(waitReasons(world)).toEqual([
    "s1.local: health check /up has been failing for 2 s: returned HTTP 404",
  ]);
});

test("a check that was added to a running instance is reported by its path until it passes", () => {
  const world = new World();
  world.create(app);
  world.offer({ s1: {} });
  world.runAll("/www");
  world.wait(1_000);
  world.update("/www", { healthChecks: [{ protocol: "HTTP", path: "/new" }] });
  expect(waitReasons(world)).toEqual(["s1.local: health check /new has not passed yet"]);
});

test("a command that goes into the background is reported as having exited with status 0", () => {
  const world = new World();
  world.create({ ...app, backoffSeconds: 60 });
  world.offer({ s1: {} });
  for (const one of world.instances("/www")) world.status(one, "TASK_FINISHED");
  expect(waitReasons(world).join()).toContain("exited with status 0");
});

test("a fixed port that no agent offers is named in the reasons", () => {
  const world = new World();
  world.create({ ...app, ports: [80], requirePorts: true });
  world.offer({ s1: {} });
  expect(waitReasons(world).join()).toContain("port 80 is in use or outside");
});

test("a check without a path is named by its protocol", () => {
  const world = new World();
  world.create({ ...app, healthChecks: [{ protocol: "COMMAND", command: { value: "true" } }] });
  world.offer({ s1: {} });
  world.runAll("/www");
  expect(waitReasons(world)).toEqual([
    "s1.local: health check COMMAND begins 15 s after the instance starts (delaySeconds)",
  ]);
  world.wait(15_000);
  expect(waitReasons(world)).toEqual(["s1.local: health check COMMAND has not passed yet"]);
});

test("the result of an agent-run check is reported while waiting, and as the reason for the failure", () => {
  const world = new World();
  const healthChecks = [{ protocol: "MESOS_HTTP", path: "/up" }];
  world.create({ ...app, healthChecks, upgradeStrategy: { maxFailures: 1 } });
  world.offer({ s1: {} });
  const [one = expect.fail()] = world.instances("/www");
  const reason = "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED";
  world.status(one, "TASK_RUNNING", { reason, message: "returned HTTP 404" });
  expect(waitReasons(world)).toEqual([
    "s1.local: health check /up has been failing for 0 s: returned HTTP 404",
  ]);
  expect(world.events.map(({ eventType }) => eventType)).not.toContain("health_status_changed_event");
  world.status(one, "TASK_RUNNING", { healthy: false, reason: "REASON_RECONCILIATION", message: "Latest" });
  world.status(one, "TASK_KILLED", { healthy: false, message: "Command terminated with signal Terminated" });
  expect([...world.state.failedDeployments.values()].map((failed) => failed.reason)).toEqual([
    "1 instance of /www failed, most recently on s1.local: killed after a failed health check: returned HTTP 404",
  ]);
});

test("an agent that does not respond to a launch is reported as busy or unresponsive", () => {
  const world = new World();
  world.create(app);
  world.offer({ s1: {} });
  world.wait(20_000);
  expect(waitReasons(world)).toEqual([
    "s1.local: an instance has waited for 20 s for the agent, which is busy or unresponsive",
  ]);
});

test("an agent where the app's fixed port is in use is listed before agents that may never offer that port", () => {
  const world = new World();
  const fixed = { ...app, ports: [80], requirePorts: true };
  world.up({ ...fixed, id: "first" }, { s9: { ports: "80-80" } });
  world.create(fixed);
  world.offer({ s1: { cpus: 0.5 }, s2: {}, s3: {} });
  expect(waitReasons(world).slice(0, 2)).toEqual([
    "s9.local: port 80 is in use by /first",
    expect.stringContaining("s1.local and 2 more: port 80 is in use or outside"),
  ]);
});

const move = (world: World): void => {
  const ids = world.instances("/www").map(({ id }) => id);
  world.run({ kind: "killTasks", ids, scale: false, wipe: false, replace: true, force: false });
};

test("an agent that an instance is moving away from is listed last among the wait reasons", () => {
  const world = new World();
  world.up({ ...app, constraints: [["hostname", "UNIQUE"]] }, { s1: {}, s2: { cpus: 0.5 } });
  move(world);
  expect(waitReasons(world)).toEqual([
    "s2.local: needs another 0.5 CPUs",
    "s1.local: an instance is moving off this agent, which may be draining",
  ]);
  world.update("/www", { labels: { a: "b" } });
  expect(world.deployments()).toBe(0);
});

test.each([
  ["rack", "UNIQUE"],
  ["rack", "MAX_PER", "1"],
  ["rack", "GROUP_BY", "2"],
])(
  "under the constraint %s %s, an instance that is being moved and its replacement count as one instance",
  (...constraint) => {
    const world = new World();
    const inRack = (rack: string) => ({ attributes: { rack } });
    world.create({ ...app, instances: 2, constraints: [constraint] });
    world.offer({ s1: inRack("r1") });
    world.runAll("/www");
    move(world);
    world.offer({ s2: inRack("r1") });
    world.runAll("/www");
    expect([world.living("/www").length, world.deployments()]).toEqual([2, 1]);
    world.offer({ s3: inRack("r2") });
    world.runAll("/www");
    world.killAll("/www");
    expect([world.living("/www").length, world.deployments()]).toEqual([2, 0]);
  },
);
