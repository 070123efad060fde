import { expect, test } from "vitest";
import { rolesModel } from "../../../../../src/scheduler/mesos/master/allocation/role-usage.ts";
import { outdatedAgentAttribute } from "../../../../../src/scheduler/mesos/protocol/attributes.ts";
import type { FrameworkInfo } from "../../../../../src/scheduler/mesos/protocol/framework.ts";
import type { Resource } from "../../../../../src/scheduler/mesos/protocol/resource.ts";
import { Resources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import type {
  Operation,
  ResourceOperation,
} from "../../../../../src/scheduler/mesos/protocol/scheduler-call.ts";
import {
  create,
  destroy,
  launch,
  reserve,
  reserved,
  secret,
  sharing,
  unreserve,
  volume,
} from "../../operations.ts";
import {
  agentOf,
  commandsTo,
  eventsTo,
  MasterHarness,
  offersIn,
  statusesIn,
  taskOn,
} from "../master-harness.ts";

const resources = "cpus:4;disk:100;mem:1024";
const sorted = (all: Resources) => String(all).split(";").sort().join(";");
const disk = reserved("disk:10");

function cluster(
  agent: Parameters<MasterHarness["agent"]>[1] = {},
  info: Partial<FrameworkInfo> = { role: "db" },
) {
  const stage = new MasterHarness();
  stage.agent("a1", { resources, ...agent });
  stage.framework("f1", info);
  stage.tick();
  const offer = (stream = "f1") => offersIn(stage.tape, stream).at(-1);
  return {
    stage,
    offer,
    offered: (stream = "f1") => sorted(Resources.fromWire(offer(stream)?.resources ?? [])),
    total: () => sorted(agentOf(stage).total),
    task: (id: string, uses: Resource[]) => ({ ...taskOn(offer(), id), resources: uses }),
    accept(...operations: Operation[]) {
      const accept = { offer_ids: [offer()?.id ?? { value: "" }], operations };
      stage.take();
      stage.call("f1", { type: "ACCEPT", framework_id: { value: "M-0000" }, accept });
      stage.tick();
    },
    confirm(sequence = stage.core.state.counts.operations) {
      stage.happen({ is: "agent-message", session: "a1", message: { type: "APPLIED", sequence } });
      stage.tick();
    },
    operator: (operation: ResourceOperation, agentId = "M-S0") =>
      stage.happen({ is: "operator", request: { want: "operation", agentId, operation } }),
  };
}

test("a new volume is offered once the agent confirms it, despite the decline filter", () => {
  const { accept, confirm, offered } = cluster();
  accept(reserve(reserved("cpus:1;disk:10")), create(volume()));
  expect(offered()).toBe("");
  confirm();
  expect(offered()).toBe("cpus(db):1;cpus:3;disk(db)[v1]:10;disk:90;mem:1024");
  accept(destroy(volume()), unreserve(reserved("cpus:1;disk:10")));
  confirm(1);
  expect(offered()).toBe("");
  confirm();
  expect(offered()).toBe(resources);
});

test("reservation operations reach the agent before a launch in the same ACCEPT, and two tasks cannot share a volume", () => {
  const { stage, accept, confirm, offered, task, operator } = cluster();
  accept(
    reserve(disk),
    create(volume()),
    launch(task("t1", volume("v1", 10, "other")), task("t2", volume())),
  );
  expect(commandsTo(stage.tape, "a1")).toMatchObject([
    { type: "APPLY", operations: [{ type: "RESERVE" }, { type: "CREATE" }] },
    { type: "LAUNCH", task: { resources: volume("v1", 10, "other") } },
  ]);
  expect(statusesIn(stage.tape, "f1")).toMatchObject([{ task_id: { value: "t2" }, state: "TASK_ERROR" }]);
  confirm();
  expect([offered(), operator(destroy(volume())).status]).toEqual(["", 409]);
  stage.update("a1", "M-0000", { taskId: "t1", state: "TASK_FINISHED" });
  stage.tick();
  expect(offered()).toContain("[v1]");
});

test("destroying and re-creating a volume is sent to the agent as two commands, so the old data is deleted", () => {
  const { stage, accept } = cluster({ reserved: volume() });
  accept(destroy(volume()), create(volume()));
  expect(commandsTo(stage.tape, "a1").map(({ type }) => type)).toEqual(["APPLY", "APPLY"]);
});

test("a volume whose DESTROY the agent never confirmed is offered again if the agent re-registers with it", () => {
  const { stage, accept, offered } = cluster({ reserved: volume() });
  accept(destroy(volume()));
  stage.agent("a1", { id: "M-S0", resources, reserved: volume() });
  stage.tick();
  expect(offered()).toContain("[v1]");
});

test("a volume keeps its size on an agent whose disk shrank, and is offered without CPU or memory", () => {
  const { accept, confirm, offered, total } = cluster({ resources: "disk:4", reserved: volume() });
  expect(offered()).toBe("disk(db)[v1]:10");
  accept(destroy(volume()), unreserve(disk));
  confirm();
  expect(total()).toBe("disk:4");
});

test("a second framework gets declined resources at once, but never another role's reservations", () => {
  const { stage, accept, offered } = cluster({ reserved: [...volume(), ...reserved("cpus:1")] });
  stage.framework("f2");
  accept();
  expect(offered("f2")).toBe("cpus:3;disk:90;mem:1024");
});

test("a framework in the role * with a reservation_role label can reserve for that role, and its offers list volumes that are in use", () => {
  const labels = { labels: [{ key: "reservation_role", value: "db" }] };
  const { accept, confirm, offer, offered, task } = cluster({}, { labels });
  accept(reserve(reserved("disk:30")), create(volume()), launch(task("t1", volume())));
  confirm();
  expect(offered()).toBe("cpus:4;disk(db):20;disk:70;mem:1024");
  expect(offer()?.volumes).toEqual({ role: "db", existing: volume(), task_ids: ["t1"] });
  expect(cluster({ isOutdated: true }, { labels }).offer()).not.toHaveProperty("volumes");
});

test("a reservation is identified by its labels, in any order and in either format", () => {
  const labelled = (...keys: string[]) => ({ labels: { labels: keys.map((key) => ({ key })) } });
  const { operator, total } = cluster({ reserved: reserved("cpus:1", { reservation: labelled("a", "b") }) });
  const refined = (...keys: string[]) =>
    reserved("cpus:1", { reservations: [{ type: "DYNAMIC", role: "db", ...labelled(...keys) }] });
  expect([refined("a"), refined("b", "a")].map((one) => operator(unreserve(one)).status)).toEqual([409, 202]);
  expect(total()).toBe(resources);
});

test("a static reservation can hold a volume, and can be refined to a child role", () => {
  const { operator, total } = cluster({ resources: "disk(db):100" });
  const onStatic = volume().map(({ reservation: _dynamic, ...rest }) => rest);
  const child = reserved("disk:5", {
    reservations: [
      { type: "STATIC", role: "db" },
      { type: "DYNAMIC", role: "db/a" },
    ],
  });
  operator(create(onStatic));
  operator(reserve(child));
  expect(total()).toBe("disk(db):85;disk(db)[v1]:10;disk(db/a):5");
  operator(destroy(onStatic));
  operator(unreserve(child));
  expect(total()).toBe("disk(db):100");
});

test("an operator's reservation rescinds the agent's offers and appears in /roles", () => {
  const { stage, operator } = cluster({}, {});
  expect(operator(reserve(disk)).status).toBe(202);
  expect(eventsTo(stage.tape, "f1").at(-1)?.type).toBe("RESCIND");
  expect(rolesModel(stage.core).roles).toMatchObject([{ name: "*" }, { name: "db", reserved: { disk: 10 } }]);
  stage.happen({ is: "agent-closed", session: "a1" });
  expect(["M-S0", "unknown"].map((id) => operator(unreserve(disk), id).status)).toEqual([409, 400]);
});

test.each<[string, ResourceOperation, number]>([
  ["no resources", reserve([]), 400],
  ["role *", reserve(reserved("cpus:1", { role: "*" })), 400],
  ["no reservation", reserve(reserved("cpus:1", { reservation: undefined })), 400],
  ["an operation ID that requests feedback", { ...reserve(disk), id: { value: "op" } }, 400],
  ["a huge principal", reserve(reserved("cpus:1", { reservation: { principal: "x".repeat(2 ** 20) } })), 400],
  ["more resources than the agent has", reserve(reserved("cpus:5")), 409],
  ["a volume to unreserve", unreserve(volume()), 400],
  ["plain disk as a volume", create(disk), 400],
  ["an existing persistence ID", create(volume("v1", 5)), 400],
  ["a repeated persistence ID", create([...volume("v2", 1), ...volume("v2", 1)]), 400],
  ["a path as persistence ID", create(volume("../v2")), 400],
  ["a shared volume", create(volume("v2").map((one) => ({ ...one, shared: {} }))), 400],
  ["too little reserved disk", create(volume("v2", 11)), 409],
  ["part of a volume", destroy(volume("v1", 5)), 409],
])("an operation with %s is rejected and changes nothing", (_name, operation, status) => {
  const { stage, operator, total } = cluster({ reserved: [...volume(), ...disk] });
  const before = total();
  stage.take();
  expect([operator(operation).status, total(), stage.tape]).toEqual([status, before, []]);
});

test("a framework cannot reserve for another role, and a task launched in the same ACCEPT reports why", () => {
  const { stage, accept, task, total } = cluster({}, { role: "web" });
  accept(reserve(disk), launch(task("t1", disk)));
  expect(statusesIn(stage.tape, "f1")[0]?.message).toMatch(/RESERVE.*role 'db'/);
  expect(total()).toBe(resources);
});

test.each([{ secret: secret("x") }, { docker_volume: { name: "n" } }])(
  "an agent of an older release is sent no reservation operation, and no task with the volume source %j",
  (source) => {
    const { stage, accept, offer } = cluster({ isOutdated: true });
    expect(offer()?.attributes).toEqual([outdatedAgentAttribute]);
    const volumes = [{ container_path: "/x", source }];
    accept(
      launch({ ...taskOn(offer(), "t1"), container: { type: "DOCKER", docker: { image: "i" }, volumes } }),
      reserve(disk),
    );
    expect(commandsTo(stage.tape, "a1")).toEqual([]);
    expect(statusesIn(stage.tape, "f1")).toMatchObject([
      { state: "TASK_ERROR", message: expect.stringContaining("upgrade") },
    ]);
  },
);

test("tasks can share a volume in their framework's reservation role, and it cannot be destroyed until they end", () => {
  const labels = { labels: [{ key: "reservation_role", value: "db" }] };
  const { stage, accept, offer, operator } = cluster({ reserved: volume() }, { labels });
  const mounts = {
    t1: {},
    t2: {},
    unknown: { id: "v2" },
    foreign: { role: "x" },
    outside: { sub_path: ".." },
  };
  accept(
    launch(
      ...Object.entries(mounts).map(([id, more]) => ({
        ...taskOn(offer(), id),
        resources: [{ name: "cpus", type: "SCALAR" as const, scalar: { value: 0.1 } }],
        container: sharing(more),
      })),
    ),
  );
  expect(statusesIn(stage.tape, "f1").map(({ task_id }) => task_id.value)).toEqual([
    "unknown",
    "foreign",
    "outside",
  ]);
  stage.update("a1", "M-0000", { taskId: "t1", state: "TASK_FINISHED" });
  expect(operator(destroy(volume()))).toEqual({ status: 409, message: "Volume 'v1' is in use by task t2" });
  stage.update("a1", "M-0000", { taskId: "t2", state: "TASK_FINISHED" });
  expect(operator(destroy(volume())).status).toBe(202);
});
