import { describe, expect, test } from "vitest";
import { Shares } from "../../../../../src/scheduler/mesos/master/allocation/shares.ts";
import { maxRunningTasks } from "../../../../../src/scheduler/mesos/protocol/agent-link.ts";
import { parseResources, Resources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import {
  agentOf,
  eventsTo,
  MasterHarness,
  masterWithOffer,
  offersIn,
  statusesIn,
  taskOn,
} from "../master-harness.ts";

const decline = (stage: MasterHarness, stream: string, frameworkId: string, refuse_seconds?: number) =>
  stage.call(stream, {
    type: "DECLINE",
    framework_id: id(frameworkId),
    decline: {
      offer_ids: offersIn(stage.take(), stream).map((offer) => offer.id),
      filters: refuse_seconds === undefined ? undefined : { refuse_seconds },
    },
  });

describe("offers", () => {
  test("one event carries the offers of many agents", () => {
    const stage = new MasterHarness();
    for (const name of ["a1", "a2", "a3"]) stage.agent(name);
    stage.framework("f1");
    stage.tick();
    expect(
      stage.tape.filter((action) => action.do === "send-event" && action.event.type === "OFFERS"),
    ).toHaveLength(1);
    expect(
      offersIn(stage.tape, "f1")
        .map((offer) => offer.agent_id.value)
        .sort(),
    ).toEqual(["M-S0", "M-S1", "M-S2"]);
  });

  test("a declined offer is made again after refuse_seconds, 5 s by default", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("f1");
    stage.tick();
    decline(stage, "f1", "M-0000");
    stage.tick(4_900);
    expect(offersIn(stage.tape, "f1")).toEqual([]);
    stage.tick(400);
    expect(offersIn(stage.tape, "f1")).toHaveLength(1);
    decline(stage, "f1", "M-0000", 60);
    stage.tick(30_000);
    expect(offersIn(stage.tape, "f1")).toEqual([]);
  });

  test("a long decline expires on time, however many allocations run meanwhile", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("f1");
    stage.tick();
    decline(stage, "f1", "M-0000", 600);
    for (let second = 0; second < 599; second++) {
      stage.pong("a1");
      stage.tick(1_000);
    }
    expect(offersIn(stage.tape, "f1")).toEqual([]);
    stage.tick(2_000);
    expect(offersIn(stage.tape, "f1")).toHaveLength(1);
  });

  test("SUPPRESS stops offers, and REVIVE brings a declined offer back immediately", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("f1");
    stage.tick();
    decline(stage, "f1", "M-0000", 600);
    stage.call("f1", { type: "SUPPRESS", framework_id: id("M-0000") });
    stage.agent("a2");
    stage.tick();
    expect(offersIn(stage.tape, "f1")).toEqual([]);
    stage.call("f1", { type: "REVIVE", framework_id: id("M-0000") });
    stage.tick();
    expect(offersIn(stage.tape, "f1")).toHaveLength(2);
  });

  test("the framework with the smaller dominant share is served first", () => {
    const stage = new MasterHarness();
    stage.agent("a1", { resources: "cpus:4;mem:4096" });
    stage.framework("f1");
    stage.tick();
    const [offer] = offersIn(stage.tape, "f1");
    stage.accept("f1", offer === undefined ? [] : [offer], [taskOn(offer, "t", "cpus:4;mem:4096")]);
    stage.framework("f2");
    stage.take();
    stage.agent("a2", { resources: "cpus:4;mem:4096" });
    stage.tick();
    expect(offersIn(stage.tape, "f2")).toHaveLength(1);
    expect(offersIn(stage.tape, "f1")).toEqual([]);
  });

  test("agents are shared between roles in proportion to their weights", () => {
    const stage = new MasterHarness({ settings: { roleWeights: { big: 10 } } });
    for (let index = 0; index < 11; index++) stage.agent(`a${index}`);
    stage.framework("f1", { role: "big" });
    stage.framework("f2", { role: "small" });
    stage.tick();
    expect(offersIn(stage.tape, "f1")).toHaveLength(10);
    expect(offersIn(stage.tape, "f2")).toHaveLength(1);
  });

  test("reserved resources are offered only to their role", () => {
    const stage = new MasterHarness();
    stage.agent("a1", { resources: "cpus(web):2;mem(web):64;cpus:1;mem:64" });
    stage.framework("f1", { role: "other" });
    stage.tick();
    expect(offersIn(stage.tape, "f1")[0]?.resources).toMatchObject([
      { name: "cpus", scalar: { value: 1 } },
      { name: "mem" },
    ]);
    stage.framework("f2", { role: "web" });
    stage.tick();
    expect(offersIn(stage.tape, "f2")[0]?.resources).toMatchObject([
      { name: "cpus", role: "web" },
      { name: "mem", role: "web" },
    ]);
  });

  test("resources below the minimum offer size are not offered", () => {
    const stage = new MasterHarness();
    stage.agent("a1", { resources: "cpus:0.009;mem:31" });
    stage.framework("f1");
    stage.tick();
    expect(offersIn(stage.tape, "f1")).toEqual([]);
  });

  test("an agent gets no more tasks than fit in its registration message, however small the tasks are", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("f1");
    stage.tick();
    const offers = offersIn(stage.take(), "f1");
    const names = Array.from({ length: maxRunningTasks + 1 }, (_, index) => `t${index}`);
    stage.accept(
      "f1",
      offers,
      names.map((name) => taskOn(offers[0], name, "mem:0.001")),
    );
    const launched = stage.tape.filter(
      (each) => each.do === "send-command" && each.command.type === "LAUNCH",
    );
    expect(launched).toHaveLength(maxRunningTasks);
    // Not TASK_ERROR, which would count against the app.
    expect(statusesIn(stage.tape, "f1").map(({ state }) => state)).toEqual(["TASK_LOST"]);
    stage.take();
    stage.tick(60_000);
    expect(offersIn(stage.tape, "f1")).toEqual([]);
    stage.update("a1", "M-0000", { taskId: "t0", state: "TASK_FINISHED", uuid: "u1" });
    stage.tick();
    expect(offersIn(stage.tape, "f1")).toEqual([]);
    stage.acknowledge("f1", "M-0000", "M-S0", "t0", "u1");
    stage.tick();
    expect(offersIn(stage.tape, "f1")).toHaveLength(1);
  });

  test("an agent's offers are rescinded when it disconnects", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("f1");
    stage.tick();
    const [offer] = offersIn(stage.take(), "f1");
    stage.happen({ is: "agent-closed", session: "a1" });
    expect(stage.tape).toContainEqual({
      do: "send-event",
      stream: "f1",
      event: { type: "RESCIND", rescind: { offer_id: offer?.id } },
    });
  });

  test("unanswered offers are rescinded after offer_timeout", () => {
    const stage = new MasterHarness({ settings: { offerTimeoutMs: 10_000 } });
    stage.agent("a1");
    stage.framework("f1");
    stage.tick();
    stage.take();
    stage.tick(10_000);
    expect(stage.tape.map((action) => (action.do === "send-event" ? action.event.type : action.do))).toEqual([
      "RESCIND",
      "OFFERS",
    ]);
  });

  test("an offer to a multi-role framework names its role", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("f1", {
      roles: ["x"],
      capabilities: [{ type: "MULTI_ROLE" }, { type: "RESERVATION_REFINEMENT" }],
    });
    stage.tick();
    const [offer] = offersIn(stage.tape, "f1");
    expect(offer?.allocation_info).toEqual({ role: "x" });
    expect(offer?.resources[0]).toMatchObject({ allocation_info: { role: "x" } });
    expect(offer?.resources[0]).not.toHaveProperty("role");
  });
});

test.each([
  ["cpus:0.01;mem:1", 1],
  ["cpus:0.009;mem:32", 1],
  ["cpus:0.009;mem:31.999", 0],
  ["cpus:4;gpus:0.001", 0],
])("an agent with %s yields %i offers for a framework without the GPU capability", (resources, count) => {
  const stage = new MasterHarness();
  stage.agent("a1", { resources });
  stage.framework("f1");
  stage.tick();
  expect(offersIn(stage.tape, "f1")).toHaveLength(count);
});

test("equal shares are ordered by fewest allocations, then by name", () => {
  const shares = new Shares();
  const one = parseResources("cpus:1");
  shares.grow(parseResources("cpus:4"));
  shares.charge("a", one);
  shares.release("a", one);
  expect(shares.sorted(["a", "c", "b", "d"], String, () => 1)).toEqual(["b", "c", "d", "a"]);
});

/** Launches a task on the next offers. */
function launch(stage: MasterHarness, stream: string, resources: string): void {
  stage.tick();
  const offers = offersIn(stage.take(), stream);
  stage.accept(stream, offers, [taskOn(offers[0], "t", resources)]);
}
function served(stage: MasterHarness, ms = 0): string[] {
  stage.take();
  stage.tick(ms);
  return ["f1", "f2", "f3"].filter((stream) => offersIn(stage.tape, stream).length > 0);
}

describe.each([
  ["frameworks in the same role", "a"],
  ["two roles", "b"],
])("the shares of %s", (_whose, role) => {
  /** Each fills an agent: f1 with most of the CPUs, f2 with most of the memory. */
  function filled(): MasterHarness {
    const stage = new MasterHarness();
    stage.framework("f1", { role: "a" });
    stage.agent("a1", { resources: "cpus:2;mem:32" });
    launch(stage, "f1", "cpus:2;mem:32");
    stage.framework("f2", { role });
    stage.agent("a2", { resources: "cpus:0.1;mem:1024" });
    launch(stage, "f2", "cpus:0.1;mem:1024");
    return stage;
  }

  test("include a task's resources until it ends", () => {
    const stage = filled();
    expect(served(stage)).toEqual([]);
    stage.update("a2", "M-0001", { taskId: "t", state: "TASK_FINISHED" });
    expect(served(stage)).toEqual(["f2"]);
  });

  test.each<[string, (stage: MasterHarness) => unknown, string]>([
    ["is there", (stage) => stage.happen({ is: "agent-closed", session: "big" }), "f1"],
    [
      "is gone",
      (stage) => stage.happen({ is: "operator", request: { want: "mark-agent-gone", agentId: "M-S2" } }),
      "f2",
    ],
    [
      "re-registered with fewer resources",
      (stage) => stage.agent("big", { id: "M-S2", resources: "mem:1" }),
      "f2",
    ],
  ])(
    "shares are relative to the cluster's current size (case: an agent with many CPUs %s)",
    (_what, change, next) => {
      const stage = filled();
      stage.agent("big", { resources: "cpus:100" });
      change(stage);
      stage.agent("a3", { resources: "cpus:1;mem:1024" });
      expect(served(stage)).toEqual([next]);
    },
  );
});

test.each([
  ["web/shop", ["f1"]],
  ["webshop", []],
])("with resources reserved for web and a framework in the role %s, offers go to %j", (role, streams) => {
  const stage = new MasterHarness();
  stage.agent("a1", { resources: "cpus(web):1" });
  stage.framework("f1", { role });
  expect(served(stage)).toEqual(streams);
});

test("two roles are offered their reservations on one agent at the same time", () => {
  const stage = new MasterHarness();
  stage.agent("a1", { resources: "cpus(a):1;cpus(b):1" });
  stage.framework("f1", { role: "a" });
  stage.framework("f2", { role: "b" });
  expect(served(stage)).toEqual(["f1", "f2"]);
});

test("agents are offered in random order", () => {
  const stage = new MasterHarness();
  for (const name of ["a1", "a2", "a3", "a4"]) stage.agent(name);
  stage.framework("f1");
  stage.tick();
  // The harness's random source always returns the midpoint.
  expect(offersIn(stage.tape, "f1").map(({ hostname }) => hostname)).toEqual(["a1", "a4", "a2", "a3"]);
});

test("an offer_timeout below 5 s is honored", () => {
  const stage = new MasterHarness({ settings: { offerTimeoutMs: 1_000 } });
  stage.agent("a1");
  stage.framework("f1");
  expect([0, 999, 1].map((ms) => served(stage, ms))).toEqual([["f1"], [], ["f1"]]);
});

describe("an unanswered offer", () => {
  test("is kept for 15 s by a framework that has launched a task, and then goes to a waiting framework", () => {
    const stage = new MasterHarness();
    stage.framework("f1");
    stage.agent("a1", { resources: "cpus:1" });
    launch(stage, "f1", "cpus:1");
    stage.agent("a2");
    stage.tick();
    stage.framework("f2");
    expect([14_999, 1].map((ms) => served(stage, ms))).toEqual([[], ["f2"]]);
    expect(stage.core.state.frameworks.get("M-0000")?.unanswered).toBe(1);
  });

  test("moves to another framework that wants offers in any role, and does not return at once when that framework declines", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("f1");
    stage.tick();
    stage.framework("f2", { roles: ["a", "b"], capabilities: [{ type: "MULTI_ROLE" }] });
    stage.call("f2", { type: "SUPPRESS", framework_id: id("M-0001"), suppress: { roles: ["a"] } });
    expect(served(stage, 5_000)).toEqual(["f2"]);
    decline(stage, "f2", "M-0001", 600);
    expect([4_999, 1].map((ms) => served(stage, ms))).toEqual([[], ["f1"]]);
  });

  test("moves to a responsive framework even if it has a larger share, and the next offer follows share order again", () => {
    const stage = new MasterHarness();
    stage.framework("f1");
    stage.agent("a1", { resources: "cpus:1" });
    launch(stage, "f1", "cpus:1");
    for (const stream of ["f2", "f3"]) stage.framework(stream);
    stage.agent("a2");
    expect([0, 5_000].map((ms) => served(stage, ms))).toEqual([["f2"], ["f1"]]);
    decline(stage, "f1", "M-0000", 0);
    expect(served(stage)).toEqual(["f3"]);
  });

  test("moves to the oldest framework that has not responded to any offer yet", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("f1");
    stage.tick();
    for (const [stream, name] of [
      ["f2", "z"],
      ["f3", "a"],
    ] as const) {
      stage.date += 1;
      stage.framework(stream, { id: id(name) });
    }
    expect(served(stage, 5_000)).toEqual(["f2"]);
  });
});

test("a removed framework's decline filters are dropped, and those of other frameworks are kept", () => {
  const stage = new MasterHarness();
  stage.agent("a1");
  for (const stream of ["f1", "f2"]) stage.framework(stream);
  for (const [index, stream] of ["f1", "f2"].entries()) {
    stage.tick();
    decline(stage, stream, `M-000${index}`, 600);
  }
  const { allocator } = stage.core;
  const before = allocator.size;
  stage.call("f1", { type: "TEARDOWN", framework_id: id("M-0000") });
  // The allocator drops three entries: the framework's totals, its filter list and the one filter in that list.
  expect([before - allocator.size, allocator.size > 0]).toEqual([3, true]);
  expect(served(stage, 1_000)).toEqual([]);
});

test.each([
  [1_000, [1_000]],
  [1_001, [1_000, 1]],
])("the offers of %i agents are split into events of sizes %j", (count, sizes) => {
  const stage = new MasterHarness();
  for (let index = 0; index < count; index += 1) stage.agent(`a${index}`, { resources: "cpus:1" });
  stage.framework("f1");
  stage.tick();
  expect(
    eventsTo(stage.tape, "f1").flatMap((event) =>
      event.type === "OFFERS" ? [event.offers.offers.length] : [],
    ),
  ).toEqual(sizes);
});

test("a framework that changes its role is offered that role's reservations", () => {
  const stage = new MasterHarness();
  stage.agent("a1", { resources: "cpus(web):1" });
  stage.framework("f1");
  expect(served(stage)).toEqual([]);
  const update_framework = { framework_info: { user: "root", name: "f1", role: "web" } };
  stage.call("f1", { type: "UPDATE_FRAMEWORK", framework_id: id("M-0000"), update_framework });
  expect(served(stage)).toEqual(["f1"]);
});

test.each([
  ["REVOCABLE_RESOURCES", ["mem", "cpus"]],
  ["GPU_RESOURCES", ["mem"]],
])(
  "from revocable CPUs and regular memory, a framework with the capability %s is offered %j",
  (type, names) => {
    const stage = new MasterHarness();
    stage.agent("a1", { resources: "mem:64" });
    const agent = agentOf(stage);
    agent.total = agent.total.plus(
      Resources.fromWire([{ name: "cpus", type: "SCALAR", scalar: { value: 1 }, revocable: {} }]),
    );
    stage.framework("f1", { capabilities: [{ type }] });
    stage.tick();
    expect(offersIn(stage.tape, "f1")[0]?.resources.map(({ name }) => name)).toEqual(names);
  },
);

test("the role a/web/b is not offered resources reserved for web, and they do not cancel its decline filter", () => {
  const stage = new MasterHarness();
  stage.agent("a1", { resources: "cpus:1;cpus(web):2", ip: "10.0.0.1" });
  stage.framework("f1", { role: "a/web/b" });
  stage.tick();
  const url = { scheme: "http", address: { hostname: "a1", ip: "10.0.0.1", port: 5051 }, path: "/slave(1)" };
  expect(offersIn(stage.tape, "f1")).toMatchObject([{ url, resources: [{ role: "*" }] }]);
  decline(stage, "f1", "M-0000");
  stage.take();
  stage.tick();
  expect(offersIn(stage.tape, "f1")).toEqual([]);
});

test("REVIVE applies only to the roles that it names", () => {
  const { stage } = masterWithOffer({ roles: ["a", "b"], capabilities: [{ type: "MULTI_ROLE" }] });
  const framework_id = id("M-0000");
  stage.call("f1", { type: "SUPPRESS", framework_id });
  for (const _again of [1, 2]) stage.call("f1", { type: "REVIVE", framework_id, revive: { roles: ["b"] } });
  const { frameworks, calls } = stage.core.state;
  expect([frameworks.get("M-0000")?.suppressed, calls.get("REVIVE")]).toEqual([new Set(["a"]), 2]);
});

test("an offer that no other framework wants is kept for the whole offer_timeout", () => {
  const stage = new MasterHarness({ settings: { offerTimeoutMs: 10_000 } });
  stage.agent("a1");
  stage.framework("f1");
  const isRescindedAfter = (ms: number): boolean => {
    stage.tick(ms);
    return eventsTo(stage.take(), "f1").some(({ type }) => type === "RESCIND");
  };
  expect([0, 9_999, 1].map(isRescindedAfter)).toEqual([false, false, true]);
});
