import { describe, expect, test } from "vitest";
import type { AgentRegistration } from "../../../../src/scheduler/mesos/protocol/agent-link.ts";
import { agentRegistrationSchema } from "../../../../src/scheduler/mesos/protocol/agent-link.ts";
import type { FrameworkInfo } from "../../../../src/scheduler/mesos/protocol/framework.ts";
import { id, parseWire, WireError } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import fc from "../../../support/property.ts";
import {
  agentOf,
  MasterHarness,
  masterWithOffer,
  masterWithTask,
  offersIn,
  statusesIn,
  taskOn,
} from "./master-harness.ts";

const helloOf = (info: object): AgentRegistration =>
  parseWire(agentRegistrationSchema, {
    boot: "b",
    attempt: 1,
    info: { hostname: "liar", ip: "6.6.6.6", port: 5051, version: "1", ...info },
  });

const scalar = (name: string, value: number) => ({ name, type: "SCALAR", scalar: { value } });

describe("an agent with invalid registration data", () => {
  test.each([
    ["negative resources", { resources: [scalar("cpus", -1)] }],
    ["too large", { resources: [scalar("cpus", 1e300)] }],
    ["a resource type without its value", { resources: [{ name: "cpus", type: "RANGES" }] }],
    [
      "a range that ends before it begins",
      { resources: [{ name: "ports", type: "RANGES", ranges: { range: [{ begin: 2, end: 1 }] } }] },
    ],
    [
      "attributes too large to include with each task",
      { attributes: [{ name: "rack", type: "TEXT", text: { value: "r".repeat(17_000) } }] },
    ],
    [
      "megabytes of attributes",
      { attributes: [{ name: "x".repeat(1e6), type: "TEXT", text: { value: "" } }] },
    ],
  ])("is rejected: %s", (_what, info) => {
    const stage = new MasterHarness();
    const answer = stage.happen({ is: "agent-hello", session: "s", from: "10.0.0.9", hello: helloOf(info) });
    expect(answer).toEqual({ status: 400, message: expect.stringContaining("registration rejected") });
    expect(stage.core.state.agents.size).toBe(0);
  });

  test("fails validation if it lists more tasks or frameworks than a host can run", () => {
    const hello = { boot: "b", attempt: 1, info: { hostname: "liar", ip: "6.6.6.6", port: 1, version: "1" } };
    const many = Array.from({ length: 5_001 }, () => ({}));
    for (const field of ["tasks", "frameworks"]) {
      const parse = (): unknown => parseWire(agentRegistrationSchema, { ...hello, [field]: many });
      expect(parse).toThrow(`'${field}': Too big`);
    }
  });

  test("fails validation if its host name, IP address or port is invalid", () => {
    for (const field of ["hostname", "ip"]) {
      expect(() => helloOf({ [field]: "x".repeat(254) })).toThrow(`'info.${field}': Too big`);
      for (const odd of ["", "a b", "a\nb", "<b>", "a/b"])
        expect(() => helloOf({ [field]: odd })).toThrow(
          `'info.${field}': not a valid host name or IP address`,
        );
    }
    for (const port of [-1, 65_536, 1.5]) expect(() => helloOf({ port })).toThrow("'info.port'");
  });

  test("does not break offers by declaring one resource name with two types", () => {
    const stage = new MasterHarness();
    const resources = [
      scalar("cpus", 4),
      scalar("mem", 1024),
      { name: "cpus", type: "SET", set: { item: ["a"] } },
    ];
    stage.happen({ is: "agent-hello", session: "s", from: "10.0.0.9", hello: helloOf({ resources }) });
    stage.agent("honest");
    stage.framework("f1");
    stage.tick();
    expect(offersIn(stage.tape, "f1")).toHaveLength(2);
  });

  test("never keeps other agents from being offered and used", async () => {
    const quantity = fc.record({
      name: fc.constantFrom("cpus", "mem", "ports", ""),
      type: fc.constantFrom("SCALAR", "RANGES", "SET", "TEXT"),
      scalar: fc.record({ value: fc.double() }),
      ranges: fc.record({ range: fc.array(fc.record({ begin: fc.integer(), end: fc.integer() })) }),
      set: fc.record({ item: fc.array(fc.string()) }),
      role: fc.option(fc.string()),
    });
    const info = fc.record({
      hostname: fc.stringMatching(/^[\w.:%-]+$/),
      ip: fc.stringMatching(/^[\w.:%-]+$/),
      resources: fc.array(quantity),
      attributes: fc.array(quantity),
    });
    await fc.assert(
      fc.property(info, info, (first, second) => {
        const stage = new MasterHarness();
        for (const [session, said] of Object.entries({ first, second })) {
          try {
            stage.happen({ is: "agent-hello", session, from: "10.0.0.9", hello: helloOf(said) });
          } catch (error) {
            // Rejected by schema validation.
            if (!(error instanceof WireError)) throw error;
          }
        }
        stage.agent("honest");
        stage.framework("f1");
        stage.tick();
        const offer = offersIn(stage.take(), "f1").find(({ hostname }) => hostname === "honest");
        stage.accept("f1", [offer ?? expect.fail()], [taskOn(offer, "t1")]);
        expect(stage.core.state.faults.size).toBe(0);
        expect(stage.core.state.tally.launched).toBe(1);
      }),
    );
  });
});

describe("an agent with a certificate", () => {
  const certified = ["s2", "10.0.0.2"];
  const own = { hostname: "s2", ip: "10.0.0.2" };
  test.each([
    { what: "its own host", info: own, name: undefined },
    { what: "another host", info: { ...own, hostname: "s1" }, name: "s1" },
    { what: "another address", info: { ...own, ip: "10.0.0.1" }, name: "10.0.0.1" },
  ])(
    "is admitted only under a host name and IP address in its certificate (case: the agent claims $what)",
    ({ info, name }) => {
      const stage = new MasterHarness();
      stage.agent("s1");
      const hello = helloOf(info);
      const answer = stage.happen({ is: "agent-hello", session: "s", from: "10.0.0.2", certified, hello });
      const refusal = {
        status: 403,
        message: `Agent registration rejected: its certificate is not valid for ${name}`,
      };
      expect(answer).toEqual(name === undefined ? { status: 202 } : refusal);
    },
  );

  test("an agent that uses another host's agent id, as a cloned disk would, is told to shut down and takes nothing over", () => {
    const stage = new MasterHarness();
    stage.agent("s1");
    const before = structuredClone([...stage.core.state.agents.values()]);
    stage.take();
    const hello = { ...helloOf(own), agent_id: { value: "M-S0" } };
    stage.happen({ is: "agent-hello", session: "s", from: "10.0.0.2", certified, hello });
    const message = "agent ID M-S0 belongs to s1, and this host's certificate is not valid for that name";
    expect(stage.take()).toEqual([
      { do: "send-command", session: "s", command: { type: "SHUTDOWN", message } },
    ]);
    stage.happen({ is: "agent-closed", session: "s" });
    expect(structuredClone([...stage.core.state.agents.values()])).toEqual(before);
  });
});

describe("a misbehaving host", () => {
  const close = (stage: MasterHarness, session: string) => stage.happen({ is: "agent-closed", session });

  test("a host that keeps registering new agents cannot exhaust memory or lock other hosts out", () => {
    const stage = new MasterHarness();
    stage.agent("honest");
    const long = "x".repeat(240_000);
    const from = "6.6.6.6";
    for (let index = 0; index < 100; index += 1) {
      stage.agent(`ghost${index}`, { ip: long + index, from });
      close(stage, `ghost${index}`);
    }
    expect(stage.core.state.agents.size).toBeLessThan(90);
    for (let index = 0; index < 90; index += 1) stage.agent(`staying${index}`, { ip: long + index, from });
    expect(stage.agent("one-more", { ip: long, from }).status).toBe(429);
    expect(stage.agent("another").status).toBe(202);
    expect(agentOf(stage).session).toBe("honest");
  });

  test("a host that claims a disconnected agent's address does not end that agent's tasks", () => {
    const stage = masterWithTask();
    close(stage, "a1");
    stage.agent("liar", { ip: "a1", from: "6.6.6.6" });
    expect(agentOf(stage).tasks.size).toBe(1);
    stage.agent("anew", { ip: "a1" });
    expect(stage.core.state.gone.size).toBe(0);
  });

  test("a host that claims the next unassigned agent ID cannot update the tasks of the agent that registers next", () => {
    const stage = new MasterHarness();
    stage.agent("liar", { id: "M-S0", resources: "cpus:0" });
    stage.agent("honest");
    stage.framework("f1");
    stage.tick();
    const offer = offersIn(stage.take(), "f1").find(({ hostname }) => hostname === "honest");
    stage.accept("f1", [offer ?? expect.fail()], [taskOn(offer, "t1")]);
    stage.update("liar", "M-0000", { taskId: "t1", state: "TASK_FAILED" });
    expect(stage.core.state.tally.launched).toBe(1);
    expect(statusesIn(stage.tape, "f1")).toEqual([]);
  });

  test("a host that reports a fake framework under the next unassigned ID does not take over the framework that subscribes next", () => {
    const stage = new MasterHarness();
    stage.agent("liar", { frameworks: [{ id: id("M-0000"), name: "ghost", user: "root" }] });
    stage.framework("f1");
    expect([...stage.core.state.frameworks.keys()]).toEqual(["M-0000", "M-0001"]);
  });

  describe("when it is the first to report a framework to a new leader", () => {
    const told = (name: string, failover_timeout = 0) => ({
      id: id(name),
      name,
      user: "root",
      failover_timeout,
    });

    test("the host cannot get that framework removed by reporting a thousand other frameworks", () => {
      const stage = new MasterHarness();
      const ghosts = Array.from({ length: 1_000 }, (_, index) => told(`ghost${index}`));
      stage.agent("liar", { frameworks: [told("marathon"), ...ghosts] });
      stage.tick(1_000);
      expect(stage.core.state.frameworks.size).toBe(1_000);
      stage.framework("f1", told("marathon"));
      expect(stage.core.state.frameworks.get("marathon")?.stream).toBe("f1");
    });

    test("the host cannot shorten that framework's failover timeout", () => {
      const stage = new MasterHarness();
      stage.agent("liar", { frameworks: [told("marathon")] });
      stage.agent("honest", { frameworks: [told("marathon", 3_600)] });
      stage.tick(3_599_000);
      expect(stage.core.state.frameworks.has("marathon")).toBe(true);
      stage.tick(1_000);
      expect(stage.core.state.frameworks.has("marathon")).toBe(false);
    });
  });
});

test("disconnected idle frameworks are limited to 1,000, even with a huge failover timeout", () => {
  const stage = masterWithTask({ failover_timeout: 1e9 });
  stage.happen({ is: "stream-closed", stream: "f1" });
  for (let index = 0; index < 1_100; index += 1) {
    stage.framework(`ghost${index}`, { failover_timeout: 1e9 });
    stage.happen({ is: "stream-closed", stream: `ghost${index}` });
  }
  stage.tick(1_000);
  const { frameworks } = stage.core.state;
  expect(frameworks.size).toBe(1_001);
  expect(frameworks.get("M-0000")?.tasks.size).toBe(1);
});

test("SUPPRESS does not store roles that the framework does not have", () => {
  const { stage, offer } = masterWithOffer();
  const suppress = { roles: ["*", ...Array.from({ length: 100 }, (_, index) => `r${index}`)] };
  stage.call("f1", { type: "SUPPRESS", framework_id: offer.framework_id, suppress });
  expect([...(stage.core.state.frameworks.get("M-0000")?.suppressed ?? [])]).toEqual(["*"]);
});

test("agents that disconnect during their registry write are forgotten, except for a limited number that already had IDs", () => {
  const stage = new MasterHarness({ settings: { maxLostAgents: 3 } });
  stage.holdWrites = true;
  let forgotten = 0;
  for (let index = 0; index < 10; index += 1) {
    const session = `ghost${index}`;
    stage.agent(session, index < 5 ? {} : { id: `G${index}` });
    stage.happen({ is: "agent-closed", session });
    const written = stage.take().find((action) => action.do === "persist") ?? expect.fail();
    stage.happen({ is: "persisted", record: written.record, next: written.next });
    if (stage.take().some((action) => action.do === "forget")) forgotten += 1;
  }
  expect([...stage.core.state.awaited.keys()]).toEqual(["G5", "G6", "G7"]);
  expect(forgotten).toBe(7);
});

describe("an agent that reports another agent's task", () => {
  test("cannot take the task over with an update or a registration", () => {
    const stage = masterWithTask();
    stage.agent("liar");
    stage.update("liar", "M-0000", { taskId: "t1", state: "TASK_FAILED" });
    const info = taskOn(undefined, "t1");
    const report = { framework_id: { value: "M-0000" }, info, state: "TASK_FINISHED" as const, statuses: [] };
    stage.agent("liar", { id: "M-S1", tasks: [report] });
    expect(statusesIn(stage.tape, "f1")).toEqual([]);
    expect(agentOf(stage).used.scalar("cpus")).toBe(1);
  });
});

test("a clone of a live agent is rejected, but an agent that has moved is admitted", () => {
  const stage = masterWithTask();
  const asCopy = { id: "M-S0", ip: "10.0.0.2" };
  expect(stage.agent("copy", asCopy)).toMatchObject({
    status: 409,
    message: expect.stringContaining("a1:5051"),
  });
  expect(agentOf(stage)).toMatchObject({ session: "a1", tasks: { size: 1 } });
  // The old session is still open, but does not answer pings.
  stage.tick(15_000);
  expect(stage.agent("copy", asCopy)).toMatchObject({ status: 202 });
});

describe("an internal error while handling one agent, framework or request", () => {
  test("does not affect the others, and is logged once", () => {
    const stage = new MasterHarness();
    for (const name of ["a1", "a2"]) stage.agent(name);
    stage.framework("f1");
    Object.assign(agentOf(stage), { total: undefined });
    for (let round = 0; round < 3; round += 1) {
      stage.core.state.dirty.add(agentOf(stage));
      stage.tick(1_000);
    }
    expect(offersIn(stage.tape, "f1")).toHaveLength(1);
    expect(
      stage.tape.filter((action) => action.do === "log" && /internal error/.test(action.text)),
    ).toHaveLength(1);
  });

  test("is answered with status 500", () => {
    const stage = new MasterHarness();
    const request = { want: "teardown", frameworkId: "?" } as const;
    Object.assign(stage.core.state, { frameworks: undefined });
    expect(stage.happen({ is: "operator", request })).toMatchObject({ status: 500 });
  });
});

describe("a framework that never responds to offers", () => {
  test("keeps its offer while no other framework wants it", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("mute");
    stage.tick();
    stage.tick(3_600_000);
    expect(stage.core.state.offers.size).toBe(1);
  });

  test("loses its offer to a waiting framework, and is not served first again", () => {
    const stage = new MasterHarness();
    stage.agent("a1");
    stage.framework("mute");
    stage.tick();
    stage.framework("other");
    stage.take();
    for (let second = 0; second < 6; second += 1) stage.tick(1_000);
    expect(offersIn(stage.tape, "other")).toHaveLength(1);
    expect(offersIn(stage.tape, "mute")).toHaveLength(0);
  });
});

describe("unresponsive frameworks", () => {
  test("do not starve a responsive framework that already has tasks", () => {
    const { stage, offer } = masterWithOffer();
    const { framework_id } = offer;
    stage.accept("f1", [offer], [taskOn(offer, "t1")]);
    for (const name of ["mute1", "mute2"]) stage.framework(name, { role: name });
    let offered = 0;
    for (let second = 0; second < 100; second += 1) {
      stage.take();
      stage.pong("a1");
      stage.tick(1_000);
      const offer_ids = offersIn(stage.tape, "f1").map(({ id }) => id);
      offered += offer_ids.length;
      stage.call("f1", { type: "DECLINE", framework_id, decline: { offer_ids } });
    }
    expect(offered).toBeGreaterThan(5);
  });

  test("gain no priority by responding to offers that they never had", () => {
    const { stage, offer } = masterWithOffer();
    const { framework_id } = offer;
    stage.accept("f1", [offer], [taskOn(offer, "t1")]);
    stage.call("f1", { type: "SUPPRESS", framework_id });
    stage.framework("liar");
    stage.tick(1_000);
    const of = { framework_id: { value: "M-0001" } };
    stage.call("liar", { type: "DECLINE", ...of, decline: { offer_ids: [{ value: "none" }] } });
    stage.call("liar", { type: "ACCEPT", ...of, accept: { offer_ids: [{ value: "none" }], operations: [] } });
    stage.call("f1", { type: "REVIVE", framework_id });
    stage.take();
    for (let second = 0; second < 6; second += 1) stage.tick(1_000);
    expect(offersIn(stage.tape, "f1")).toHaveLength(1);
  });

  test("gain no priority by resubscribing under new names", () => {
    const { stage, offer } = masterWithOffer();
    const { framework_id } = offer;
    stage.accept("f1", [offer], [taskOn(offer, "t1")]);
    stage.call("f1", { type: "SUPPRESS", framework_id });
    stage.framework("crashing1");
    stage.tick(1_000);
    stage.call("f1", { type: "REVIVE", framework_id });
    stage.take();
    stage.happen({ is: "stream-closed", stream: "crashing1" });
    stage.framework("crashing2");
    stage.tick(1_000);
    expect(offersIn(stage.tape, "f1")).toHaveLength(1);
  });
});

describe.each([-3_600_000, 3_600_000])("a wall clock that jumps by %i ms", (step) => {
  test("neither makes agents unreachable nor changes how long a decline lasts", () => {
    const { stage, offer } = masterWithOffer();
    const filters = { refuse_seconds: 5 };
    const framework_id = offer.framework_id;
    stage.call("f1", { type: "DECLINE", framework_id, decline: { offer_ids: [offer.id], filters } });
    stage.take();
    stage.date += step;
    stage.tick(4_900);
    expect(offersIn(stage.tape, "f1")).toEqual([]);
    stage.tick(400);
    expect(offersIn(stage.tape, "f1")).toHaveLength(1);
    expect(stage.core.state.agents.size).toBe(1);
  });
});

test("a framework with a single role is admitted even after the limit of 5,000 roles is reached", () => {
  const stage = new MasterHarness();
  const many = (name: string): Partial<FrameworkInfo> => ({
    capabilities: [{ type: "MULTI_ROLE" }],
    roles: Array.from({ length: 500 }, (_, index) => `${name}-${index}`),
  });
  const refused = { status: 400, message: "the limit of 5000 roles across all frameworks is exceeded" };
  for (let index = 0; index < 10; index += 1)
    expect(stage.framework(`f${index}`, many(`f${index}`))).toEqual({ status: 202 });
  expect(stage.framework("late", many("late"))).toEqual(refused);
  expect(stage.framework("marathon")).toEqual({ status: 202 });
  const marathon = stage.core.state.byStream.get("marathon");
  const update = (info: Partial<FrameworkInfo>) =>
    stage.call("marathon", {
      type: "UPDATE_FRAMEWORK",
      framework_id: id(marathon?.id ?? ""),
      update_framework: { framework_info: { user: "root", name: "marathon", ...info } },
    });
  expect(update(many("marathon"))).toEqual(refused);
  expect(update({ role: "a b" })).toEqual({ status: 400, message: "'a b' is not a valid role name" });
  expect(update({ role: "web" })).toEqual({ status: 200 });
});
