import { existsSync, readFileSync } from "node:fs";
import protobuf from "protobufjs";
import { describe, expect, test } from "vitest";
import { JsonList } from "../../../../src/scheduler/http/server/json-text.ts";
import { decode, encode, encodeLarge, messageType } from "../../../../src/scheduler/mesos/protobuf/codec.ts";
import { id, WireError } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import fc from "../../../support/property.ts";
import { because } from "../../../support/skip-reasons.ts";
import { isSoak } from "../../../support/soak.ts";
import { hex, inFields } from "./wire-bytes.ts";

const roundTrip = (name: string, json: unknown): unknown => decode(name, encode(name, json));
const numRuns = isSoak ? 50_000 : 300;

const task = {
  name: "Zürich 🏔",
  task_id: id("t"),
  agent_id: id("a"),
  resources: [{ name: "ports", type: "RANGES", ranges: { range: [{ begin: 0, end: 2 ** 40 }] } }],
  command: { shell: false, arguments: ["", "x"] },
  health_check: { http: { port: 80, statuses: [200, 204] } },
  limits: { cpus: { value: "Infinity" }, mem: { value: 0.5 } },
  data: "AP8KgA==",
};

test("a round trip keeps every value and adds no defaults", () => {
  expect(roundTrip("TaskInfo", task)).toEqual(task);
});

describe("encoding", () => {
  test.each<[string, object, string]>([
    ["DurationInfo", { nanoseconds: -1 }, "08 ffffffffffffffffff01"],
    ["DurationInfo", { nanoseconds: 2 ** 63 }, "08 ffffffffffffffff7f"],
    ["DurationInfo", { nanoseconds: "4294967296" }, "08 8080808010"],
    ["RLimitInfo.RLimit", { hard: 2 ** 64 }, "10 ffffffffffffffffff01"],
    ["Value.Scalar", { value: "Infinity" }, "09 000000000000f07f"],
    [
      "TaskStatus",
      { task_id: id("t"), state: "TASK_STARTING", reason: "REASON_AGENT_REMOVED" },
      "0a030a0174 1000 500b",
    ],
    ["Label", { key: "\ud800" }, "0a03efbfbd"],
  ])("the message %s %j is encoded as the bytes %s", (name, json, bytes) => {
    expect(encode(name, json)).toEqual(hex(bytes));
  });

  test.each<[string, object, object]>([
    ["Volume", { container_path: "/a" }, { container_path: "/a", mode: "RW" }],
    ["Image", { docker: { name: "a" } }, { type: "DOCKER", docker: { name: "a" } }],
    ["FrameworkInfo.Capability", { type: "constructor" }, {}],
    ["quota.QuotaConfig", { role: "a", limits: { cpus: 2 } }, { role: "a", limits: { cpus: { value: 2 } } }],
  ])(
    "a message that is valid only as JSON is made valid protobuf (%s %j becomes %j)",
    (name, json, expected) => {
      expect(roundTrip(name, json)).toEqual(expected);
    },
  );

  test("no JSON value in a task makes the message unreadable", async () => {
    const names = fc.constantFrom(...Object.keys(messageType("TaskInfo").fields));
    await fc.assert(
      fc.property(names, fc.jsonValue({ maxDepth: 2 }), (name, value) => {
        expect(roundTrip("TaskInfo", { ...task, [name]: value })).toHaveProperty("task_id.value");
      }),
      { numRuns },
    );
  });

  test("a list wrapped in the JsonList class gives the same protobuf message as a plain array", async () => {
    const state = (tasks: unknown) => ({
      type: "GET_STATE",
      get_state: { get_tasks: { tasks }, get_agents: {} },
    });
    const tasks = [task, { ...task, name: "second" }];
    const expected = roundTrip("master.Response", state(tasks));
    expect(expected).toHaveProperty("get_state.get_tasks.tasks.1.name", "second");
    expect(roundTrip("master.Response", state(new JsonList(tasks)))).toEqual(expected);
    expect(
      decode("master.Response", await encodeLarge("master.Response", state(new JsonList(tasks)))),
    ).toEqual(expected);
  });
});

describe("decoding", () => {
  test("skips unknown fields and reads packed lists", () => {
    expect(decode("HealthCheck.HTTPCheckInfo", hex("0850 7a0100 22020102"))).toEqual({
      port: 80,
      statuses: [1, 2],
    });
  });

  test.each([
    ["0a03 0a0561", "'framework_id.value': is truncated"],
    ["0a00", "'framework_id': lacks the required field 'value'"],
    ["1200", "'type': has wire type 2, expected 0"],
    ["1063", "'type': has the unknown enum value 99"],
    ["2200 2200", "'accept': occurs more than once"],
    ["0000", "the message: has the invalid tag 0"],
  ])("the malformed bytes %s are rejected with the error: %s", (bytes, message) => {
    expect(() => decode("scheduler.Call", hex(bytes))).toThrow(message);
  });

  test("limits the depth and the number of fields", () => {
    expect(() => decode("ContainerID", inFields(Array(101).fill(2), hex("")))).toThrow(
      "more than 100 levels",
    );
    const packed = inFields([4], Buffer.alloc(1_000_000));
    expect(() => decode("HealthCheck.HTTPCheckInfo", packed)).toThrow("limit of 1000000 fields");
  });

  test("fails only with WireError on a corrupted message", async () => {
    const valid = encode("TaskInfo", task);
    const changes = fc.array(fc.tuple(fc.nat(valid.length - 1), fc.nat(255)), { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(changes, (changed) => {
        const bytes = Buffer.from(valid);
        for (const [at, byte] of changed) bytes[at] = byte;
        try {
          expect(decode("TaskInfo", bytes)).toHaveProperty("task_id.value");
        } catch (error) {
          if (!(error instanceof WireError)) throw error;
        }
      }),
      { numRuns },
    );
  });
});

const mesosGo = "/usr/share/gocode/src/github.com/mesos/mesos-go/api/v1/lib";

/** Each field and enum value, by its name below the `mesos` package. */
function* definitions(node: protobuf.ReflectionObject): Generator<[string, unknown]> {
  const name = node.fullName.replace(".v1.", ".");
  if (node instanceof protobuf.Enum)
    for (const [key, value] of Object.entries(node.values)) yield [`${name}.${key}`, value];
  if (node instanceof protobuf.Type)
    for (const field of node.fieldsArray)
      yield [`${name}.${field.name}`, [field.id, field.toJSON().rule, field.type.split(".").at(-1)]];
  if (node instanceof protobuf.Namespace) for (const inner of node.nestedArray) yield* definitions(inner);
}

test.skipIf(because(!existsSync(mesosGo) && "mesos-go is not installed"))(
  "the schema agrees with mesos-go's",
  () => {
    const root = new protobuf.Root();
    const packages = ["scheduler", "executor", "master", "agent", "quota", "maintenance"];
    for (const file of ["mesos", ...packages.map((name) => `${name}/${name}`)])
      protobuf.parse(readFileSync(`${mesosGo}/${file}.proto`, "utf8"), root, { keepCase: true });
    const ours = new Map(definitions(messageType("TaskInfo").root));
    const shared = [...definitions(root)].filter(([name]) => ours.has(name));
    expect(shared.length).toBeGreaterThan(700);
    const differing = shared.filter(([name, theirs]) => String(ours.get(name)) !== String(theirs));
    // These became optional after the Mesos version that mesos-go describes.
    expect(differing.map(([name]) => name)).toEqual(
      ["framework_id", "executor_id", "executor_name"].map(
        (field) => `.mesos.agent.Response.GetContainers.Container.${field}`,
      ),
    );
  },
);
