import { describe, expect, test } from "vitest";
import { z } from "zod";
import {
  agentCommandSchema,
  agentLinkPath,
  agentMessagesPath,
  agentRegistrationSchema,
  batchSizeHeader,
  leaderAnnouncementIntervalMs,
  leaderAnnouncementPath,
  maxBatchSize,
  maxRunningTasks,
  streamIdHeader,
} from "../../../../src/scheduler/mesos/protocol/agent-link.ts";
import {
  checkChangeSchema,
  decodeCheckChange,
  encodeCheckChange,
  healthCheckIdLabels,
  healthCheckIdOf,
} from "../../../../src/scheduler/mesos/protocol/check-change.ts";
import { exitCodeIn, exitStatusMessage } from "../../../../src/scheduler/mesos/protocol/exit-messages.ts";
import {
  exposedPortsLabel,
  formatExposedPorts,
} from "../../../../src/scheduler/mesos/protocol/exposed-ports.ts";
import { frameworkInfoSchema } from "../../../../src/scheduler/mesos/protocol/framework.ts";
import { checkHostFlag } from "../../../../src/scheduler/mesos/protocol/host-name.ts";
import {
  decodeIp,
  decodeMasterInfo,
  encodeIp,
  encodeMasterInfo,
  hasSameAddress,
  masterHostPort,
  masterInfo,
  masterNodePrefix,
} from "../../../../src/scheduler/mesos/protocol/master-info.ts";
import { redactTask } from "../../../../src/scheduler/mesos/protocol/redact-task.ts";
import {
  frameworkRemovedMessage,
  invalidCallMessage,
  isFrameworkRemovedMessage,
  isInvalidCallMessage,
  principalChangedMessage,
} from "../../../../src/scheduler/mesos/protocol/rejection-messages.ts";
import { attributeSchema, resourceSchema } from "../../../../src/scheduler/mesos/protocol/resource.ts";
import { schedulerCallSchema } from "../../../../src/scheduler/mesos/protocol/scheduler-call.ts";
import { schedulerEventSchema } from "../../../../src/scheduler/mesos/protocol/scheduler-event.ts";
import {
  agentRestartedReason,
  isActiveState,
  isTerminal,
  pullMessages,
  taskInfoSchema,
  taskKey,
  taskStates,
  taskStatusSchema,
} from "../../../../src/scheduler/mesos/protocol/task.ts";
import {
  frameworkChosenIdSchema,
  idSchema,
  integerSchema,
  isValidMesosId,
  parseWire,
  parseWireLeniently,
  WireError,
} from "../../../../src/scheduler/mesos/protocol/wire.ts";
import fc from "../../../support/property.ts";

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

describe("MasterInfo", () => {
  const info = masterInfo({ id: "a-b", hostname: "m1", ip: "10.0.0.1", port: 5050 });

  test("is encoded as upstream Mesos encodes it", () => {
    expect(text(encodeMasterInfo(info))).toBe(
      '{"address":{"hostname":"m1","ip":"10.0.0.1","port":5050},' +
        '"capabilities":[{"type":"AGENT_UPDATE"}],' +
        '"hostname":"m1","id":"a-b","ip":16777226,"pid":"master@10.0.0.1:5050","port":5050,"version":"1.11.0"}',
    );
  });

  test("keeps a custom port and non-ASCII text, and invalid JSON is a WireError", () => {
    const other = masterInfo({ id: "é", hostname: "m", ip: "10.0.0.1", port: 7 });
    expect(decodeMasterInfo(encodeMasterInfo(other))).toMatchObject({
      id: "é",
      port: 7,
      pid: "master@10.0.0.1:7",
      address: { port: 7 },
    });
    expect(() => decodeMasterInfo(Buffer.from("{"))).toThrow(
      expect.objectContaining({ name: "WireError", message: expect.stringMatching(/^the message: /) }),
    );
  });

  test("survives a round trip, and falls back to its packed IP if it has no address", () => {
    expect(decodeMasterInfo(encodeMasterInfo(info))).toEqual(info);
    expect(masterHostPort({ id: "x", ip: 16777343, port: 5050 })).toEqual({ host: "127.0.0.1", port: 5050 });
    expect(() => decodeMasterInfo(new Uint8Array([1]))).toThrow();
  });

  test.each(["127.0.0.1", "10.0.0.1", "192.168.255.254"])("packs the IP address %s reversibly", (ip) => {
    expect(decodeIp(encodeIp(ip))).toBe(ip);
  });
});

test("an oversized status update is truncated, but still accepted", () => {
  const status = { task_id: { value: "t" }, state: "TASK_FAILED", message: "m".repeat(1e6) };
  const ips = Array.from({ length: 50_000 }, () => ({ ip_address: "10.0.0.1" }));
  const odd = { ...status, container_status: { network_infos: [{ ip_addresses: ips }] } };
  const read = parseWire(taskStatusSchema, odd);
  expect(read).toMatchObject({ task_id: { value: "t" }, state: "TASK_FAILED" });
  expect(JSON.stringify(read).length).toBeLessThan(11_000);
});

describe("in scheduler events", () => {
  const status = { task_id: { value: "t" }, state: "TASK_UNREACHABLE", agent_id: { value: "a" } };
  const update = (fields: object) => ({ type: "UPDATE", update: { status: { ...status, ...fields } } });

  test.each([1_766_000_000 * 1e9, "1766000000123456789"])(
    "nanoseconds since the epoch are accepted as a number or as protobuf's string: %s",
    (nanoseconds) => {
      const event = parseWire(schedulerEventSchema, update({ unreachable_time: { nanoseconds } }));
      const expected = { nanoseconds: Number(nanoseconds) };
      expect(event).toEqual(update({ unreachable_time: expected }));
    },
  );

  test.each([1.5, "1.5", "", "x", 1e30, "9".repeat(30)])(
    "%s is rejected as a 64-bit integer, and lenient parsing drops the field",
    (nanoseconds) => {
      const odd = update({ unreachable_time: { nanoseconds } });
      expect(() => parseWire(schedulerEventSchema, odd)).toThrow("nanoseconds");
      const { value, leftOut } = parseWireLeniently(schedulerEventSchema, odd);
      expect(value).toEqual(update({}));
      expect(leftOut).toEqual([expect.stringContaining("'update.status.unreachable_time.nanoseconds'")]);
    },
  );

  test("a malformed offer does not affect the other offers", () => {
    const offer = (value: string, fields: object = {}) => ({
      id: { value },
      framework_id: { value: "f" },
      agent_id: { value: "a" },
      hostname: "h",
      resources: [{ name: "cpus", type: "SCALAR", scalar: { value: 1 } }],
      ...fields,
    });
    const odd = offer("2", { hostname: 7, id: { value: 8 } });
    const partly = offer("3", { resources: [{ name: 7 }, ...offer("x").resources] });
    const event = (...offers: object[]) => ({ type: "OFFERS", offers: { offers } });
    const read = parseWireLeniently(schedulerEventSchema, event(odd, offer("1"), partly, odd));
    expect(read.value).toEqual(event(offer("1"), offer("3")));
  });

  test("an invalid essential field rejects the whole event, with the reason", () => {
    expect(() => parseWireLeniently(schedulerEventSchema, update({ state: "TASK_NEW" }))).toThrow(WireError);
    expect(() => parseWireLeniently(schedulerEventSchema, { type: "NEWS" })).toThrow("'type'");
    for (const odd of [null, 7, [], "x"])
      expect(() => parseWireLeniently(schedulerEventSchema, odd)).toThrow(WireError);
  });

  test("an impossible timestamp is dropped", () => {
    for (const timestamp of [1e300, -1, "now"])
      expect(parseWireLeniently(schedulerEventSchema, update({ timestamp })).value).toEqual(update({}));
  });

  test("arbitrary field values are either parsed or rejected, and the input is never modified", async () => {
    const odd = fc.jsonValue();
    const field = fc.constantFrom("task_id", "agent_id", "timestamp", "container_status", "labels", "uuid");
    await fc.assert(
      fc.property(fc.dictionary(field, odd), (fields) => {
        const event = update(fields);
        const before = structuredClone(event);
        try {
          const { value } = parseWireLeniently(schedulerEventSchema, event);
          expect(parseWire(schedulerEventSchema, value)).toEqual(value);
        } catch (error) {
          expect(error).toBeInstanceOf(WireError);
        }
        expect(event).toEqual(before);
      }),
    );
  });
});

describe("in scheduler calls", () => {
  test("nulls and unknown fields are ignored", () => {
    const call = parseWire(schedulerCallSchema, {
      type: "DECLINE",
      framework_id: { value: "f", extra: 1 },
      accept: null,
      decline: { offer_ids: [{ value: "o" }], filters: null },
    });
    expect(call).toEqual({
      type: "DECLINE",
      framework_id: { value: "f" },
      decline: { offer_ids: [{ value: "o" }] },
    });
  });

  test("excessive nesting is an ordinary validation error", () => {
    const deep = JSON.parse(`${'{"a":'.repeat(100_000)}1${"}".repeat(100_000)}`);
    expect(() => parseWire(schedulerCallSchema, { type: "KILL", kill: deep })).toThrow("nested too deeply");
  });

  test("a validation error names its field", () => {
    expect(() => parseWire(schedulerCallSchema, { type: "KILL", framework_id: { value: "f" } })).toThrow(
      "'kill'",
    );
  });
});

describe("ids that are used as directory or node names", () => {
  const info = { hostname: "h", ip: "127.0.0.1", port: 5051, version: "1" };
  const hello = { boot: "b", attempt: 1, info };
  const task = { name: "t", task_id: { value: "t" }, agent_id: { value: "a" } };
  const framework = { user: "u", name: "f", id: { value: "f" } };
  const launch = { type: "LAUNCH", framework, task };

  test.each(["..", ".", "", "a/b", "a\\b", "a\n", "a".repeat(256)])(
    "are rejected in messages to both master and agent if they are %j",
    (value) => {
      const id = { value };
      const report = { framework_id: { value: "f" }, info: task, state: "TASK_RUNNING" };
      const refused: [schema: Parameters<typeof parseWire>[0], message: object][] = [
        [agentRegistrationSchema, { ...hello, agent_id: id }],
        [agentRegistrationSchema, { ...hello, frameworks: [{ ...framework, id }] }],
        [agentRegistrationSchema, { ...hello, tasks: [{ ...report, framework_id: id }] }],
        [agentRegistrationSchema, { ...hello, tasks: [{ ...report, info: { ...task, task_id: id } }] }],
        [agentCommandSchema, { ...launch, framework: { ...framework, id } }],
        [agentCommandSchema, { ...launch, task: { ...task, task_id: id } }],
        [agentCommandSchema, { type: "SHUTDOWN_FRAMEWORK", framework_id: id }],
        [schedulerCallSchema, { type: "TEARDOWN", framework_id: id }],
      ];
      for (const [schema, message] of refused) expect(() => parseWire(schema, message)).toThrow(WireError);
    },
  );

  test.each([".x", "\ud800", "\uf000", "😀"])(
    "are rejected for the agent ID %j, which is not a valid store key",
    (value) => {
      expect(() => parseWire(agentRegistrationSchema, { ...hello, agent_id: { value } })).toThrow(WireError);
    },
  );

  test("are accepted if they are safe", () => {
    expect(
      parseWire(agentRegistrationSchema, { ...hello, agent_id: { value: "x-S0" } }).agent_id?.value,
    ).toBe("x-S0");
    expect(parseWire(agentCommandSchema, launch).type).toBe("LAUNCH");
  });
});

const fits = (schema: z.ZodType, value: unknown): boolean => schema.safeParse(value).success;

describe("message limits", () => {
  const x = (length: number): string => "x".repeat(length);
  const hello = (info: object, more = {}) => ({
    boot: "b",
    attempt: 1,
    info: { hostname: "h", ip: "h", port: 1, version: "1", ...info },
    ...more,
  });
  const task = (more: object) => ({ name: "t", task_id: { value: "t" }, agent_id: { value: "a" }, ...more });
  const docker = (image: string) => task({ container: { type: "DOCKER", docker: { image } } });
  const mesos = (name: string) =>
    task({ container: { type: "MESOS", mesos: { image: { docker: { name } } } } });
  const status = (more: object) => ({ task_id: { value: "t" }, state: "TASK_RUNNING", ...more });
  const framework = (more: object) => ({ user: "", name: "", ...more });

  test.each<[string, z.ZodType, unknown, unknown]>([
    ["the smallest integer", integerSchema, -(2 ** 63), -(2 ** 63) - 2_048],
    ["the largest integer", integerSchema, 2 ** 64 - 2_048, 2 ** 64],
    ["an id's length in bytes", idSchema, { value: x(255) }, { value: "é".repeat(128) }],
    ["the shortest client-chosen id", frameworkChosenIdSchema, { value: "x" }, { value: "" }],
    ["the longest client-chosen id", frameworkChosenIdSchema, { value: x(1_024) }, { value: x(1_025) }],
    ["an agent's lowest port", agentRegistrationSchema, hello({ port: 0 }), hello({ port: -1 })],
    ["an agent's highest port", agentRegistrationSchema, hello({ port: 65_535 }), hello({ port: 65_536 })],
    [
      "a hostname's length",
      agentRegistrationSchema,
      hello({ hostname: x(253) }),
      hello({ hostname: x(254) }),
    ],
    ["a resource's name", resourceSchema, { name: "x", type: "SET" }, { name: "", type: "SET" }],
    ["an attribute's name", attributeSchema, { name: "x", type: "SET" }, { name: "", type: "SET" }],
    ["a Docker container's image", taskInfoSchema, docker("x"), docker("")],
    ["a Mesos container's image", taskInfoSchema, mesos("x"), mesos("")],
    ["an update's reason", taskStatusSchema, status({ reason: x(255) }), status({ reason: x(256) })],
    [
      "a failover timeout",
      frameworkInfoSchema,
      framework({ failover_timeout: 0 }),
      framework({ failover_timeout: -1 }),
    ],
    [
      "the size of a FrameworkInfo",
      frameworkInfoSchema,
      framework({ name: x(16_363) }),
      framework({ name: x(16_364) }),
    ],
    [
      "the length of a check change's mark",
      checkChangeSchema,
      { mark: x(64), isTrusted: true },
      { mark: x(65), isTrusted: true },
    ],
  ])("the last valid value is accepted and the next one is rejected, for %s", (_what, schema, last, beyond) =>
    expect([fits(schema, last), fits(schema, beyond)]).toEqual([true, false]),
  );

  test("an agent may report twice as many tasks as it may run", () => {
    const report = { framework_id: { value: "f" }, info: task({}), state: "TASK_FAILED" };
    const answers = [5_000, 5_001].map((count) =>
      fits(agentRegistrationSchema, hello({}, { tasks: Array(count).fill(report) })),
    );
    expect(answers).toEqual([true, false]);
  });

  test("a status update keeps 10,000 characters of its message, and loses its data if that exceeds 48 Ki characters", () => {
    const read = (more: object) => parseWire(taskStatusSchema, status(more));
    expect(read({ message: `a${x(10_000)}`, timestamp: 0 })).toEqual(
      status({ message: `a${x(9_999)}`, timestamp: 0 }),
    );
    const room = 48 * 1_024 - '["",null,null]'.length;
    expect([room, room + 1].map((length) => read({ data: x(length) }).data?.length)).toEqual([
      room,
      undefined,
    ]);
  });

  test("redactTask keeps a task in full up to 16 Ki characters", () => {
    const room = 16 * 1_024 - '{"data":""}'.length;
    expect([room, room + 1].map((length) => redactTask({ data: x(length) }).data?.length)).toEqual([
      room,
      undefined,
    ]);
  });
});

test.each([
  [{ list: [{ a: 1 }, { a: null }] }, { list: [{ a: 1 }, {}] }],
  [{ list: [null, { a: 1 }] }, { list: [{ a: 1 }] }],
  [{ list: null }, {}],
])("a null is treated as unset at any depth: %j", (message, read) => {
  const schema = z.object({ list: z.array(z.object({ a: z.number().optional() })).optional() });
  expect(parseWire(schema, message)).toEqual(read);
});

test("lenient parsing drops an invalid list item, names each of its invalid fields, and keeps the other items", () => {
  const schema = z.array(z.object({ inner: z.object({ a: z.number(), b: z.number(), c: z.number() }) }));
  const fine = { inner: { a: 1, b: 2, c: 3 } };
  expect(parseWireLeniently(schema, [{ inner: { c: 3 } }, fine])).toEqual({
    value: [fine],
    leftOut: [expect.stringContaining("'0.inner.a'"), expect.stringContaining("'0.inner.b'")],
  });
});

test.each([
  ["hostname", "--hostname=host1.example.com"],
  ["advertise_ip", "--advertise_ip=10.0.0.5"],
] as const)(
  "a --%s value that includes a port is rejected, and the error shows a valid example for that flag",
  (flag, fix) => {
    expect(() => checkHostFlag(flag, "m1:5050")).toThrow(
      expect.objectContaining({
        fix,
        code: "bad-flag",
        obstacle: { flag },
        message: `Cannot start with --${flag}: "m1:5050" is not a valid host name or IP address`,
      }),
    );
  },
);

test("the paths, headers and labels that daemons of different versions share do not change", () => {
  expect([agentLinkPath, agentMessagesPath, leaderAnnouncementPath]).toEqual(
    ["", "/messages", "/leader"].map((end) => `/api/v1/agent-link${end}`),
  );
  expect([
    streamIdHeader,
    batchSizeHeader,
    maxBatchSize,
    maxRunningTasks,
    leaderAnnouncementIntervalMs,
  ]).toEqual(["Mesos-Stream-Id", "Provision-List", 500, 2_500, 3_000]);
  expect([masterNodePrefix, exposedPortsLabel, agentRestartedReason]).toEqual([
    "json.info_",
    "provision.exposed-ports",
    "REASON_AGENT_RESTARTED",
  ]);
  expect(pullMessages).toEqual({ begun: "Pulling its image", done: "Pulled its image" });
  expect(healthCheckIdLabels("m")).toEqual({ labels: [{ key: "health_check_mark", value: "m" }] });
});

test("rejection messages use upstream's wording, and upstream's messages are recognized", () => {
  expect([frameworkRemovedMessage, principalChangedMessage, invalidCallMessage("why")]).toEqual([
    "Framework has been removed",
    "Changing framework's principal is not allowed",
    "Failed to parse body into Scheduler::Call: why",
  ]);
  expect(["Framework 'f' Has Been Removed.", "Framework failed over"].map(isFrameworkRemovedMessage)).toEqual(
    [true, false],
  );
  expect(
    ["parse", "convert", "validate", "find"].map((verb) => isInvalidCallMessage(`400: Failed to ${verb} it`)),
  ).toEqual([true, true, true, false]);
});

test("the exit code is extracted from a status message that has one", () => {
  const said = [
    exitStatusMessage("Container", 137),
    exitStatusMessage("Command", 0),
    exitStatusMessage("Command", undefined),
  ];
  expect(said).toEqual([
    "Container exited with status 137",
    "Command exited with status 0",
    "Command exited with status unknown",
  ]);
  expect([...said, "unexited with status 1"].map(exitCodeIn)).toEqual([137, 0, undefined, undefined]);
});

test("four task states hold resources, and TASK_UNREACHABLE and TASK_UNKNOWN are neither active nor terminal", () => {
  expect(taskStates.filter(isActiveState)).toEqual([
    "TASK_STAGING",
    "TASK_STARTING",
    "TASK_RUNNING",
    "TASK_KILLING",
  ]);
  expect(taskStates.filter((state) => !isActiveState(state) && !isTerminal(state))).toEqual([
    "TASK_UNREACHABLE",
    "TASK_UNKNOWN",
  ]);
});

test("a health check change is encoded as base64 of UTF-8 JSON, and other data decodes to undefined", () => {
  const change = { mark: "é€???>>>", isTrusted: true };
  const data = "eyJtYXJrIjoiw6nigqw/Pz8+Pj4iLCJpc1RydXN0ZWQiOnRydWV9";
  expect([encodeCheckChange(change), decodeCheckChange(data)]).toEqual([data, change]);
  expect(["", "{", '{"mark":"m"}'].map((said) => decodeCheckChange(btoa(said)))).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test("exposed ports are formatted in the given order", () => {
  expect(formatExposedPorts([31_007, 31_002])).toBe("31007,31002");
});

test("task keys never collide, wherever the framework id ends and the task id begins", () => {
  const keys = ["", "-", ".", ":", " ", "_"].flatMap((mark) => [
    taskKey(`a${mark}b`, "c"),
    taskKey("a", `b${mark}c`),
  ]);
  expect(new Set(keys).size).toBe(12);
});

test("an id may have dots, spaces and any letter, but no control character", () => {
  const good = ["...", ".a", "a..", "a b", "é", "pC{c}"];
  expect([...good, "a\u007f", "a\u0085", "\0"].filter(isValidMesosId)).toEqual(good);
});

test("a status's health_check_mark label is found among other labels, and truncated to 64 characters", () => {
  const labels = [
    { key: "health_check_mark_of_old", value: "o" },
    { key: "other", value: "o" },
    { key: "health_check_mark", value: `a${"x".repeat(64)}` },
  ];
  expect(healthCheckIdOf({ task_id: { value: "t" }, state: "TASK_RUNNING", labels: { labels } })).toBe(
    `a${"x".repeat(63)}`,
  );
});

test("an integer string is only digits, with an optional minus sign", () => {
  const texts = ["-12", "10000000000000000000", " 1", "1 ", "0x1", "1e3", "+1", "0".repeat(21)];
  expect(texts.filter((each) => fits(integerSchema, each))).toEqual(["-12", "10000000000000000000"]);
});

test("a host flag accepts a host name or an IP address, and nothing else", () => {
  for (const name of ["M_1.example-a.com", "fd00::5", "fd00:1:2:3:4:5:6:7", "fe80::1%eth0", undefined])
    checkHostFlag("hostname", name);
  for (const name of ["", "a b", "a/", "/a", "a::b::c", "10.0.0.1:80", "a\nb"])
    expect(() => checkHostFlag("hostname", name)).toThrow(
      expect.objectContaining({ why: expect.stringContaining("other hosts use it") }),
    );
});

test("a master is contacted and identified by its address field, and its MasterInfo JSON has sorted keys", () => {
  const at = (ip: string, port: number) => ({ port: 1, ip: 0, id: `${port}`, address: { port, ip } });
  expect([masterHostPort(at("fd00::5", 2)), encodeIp("fd00::5")]).toEqual([{ host: "fd00::5", port: 2 }, 0]);
  expect([at("a", 2), at("a", 3), at("b", 2)].map((other) => hasSameAddress(at("a", 2), other))).toEqual([
    true,
    false,
    false,
  ]);
  expect(text(encodeMasterInfo(at("a", 2)))).toBe('{"address":{"ip":"a","port":2},"id":"2","ip":0,"port":1}');
});

test("redaction hides Docker parameter values and the check command, without changing the original task", () => {
  const task = (value: string) => ({
    container: {
      type: "DOCKER" as const,
      hostname: "h",
      docker: { image: "i", parameters: ["env", "label"].map((key) => ({ key, value })) },
    },
    health_check: { command: { value } },
  });
  const info = task("pw");
  expect([redactTask(info), redactTask(info), info]).toEqual([task("…"), task("…"), task("pw")]);
});

test("an update whose labels are too long also loses its data and container status", () => {
  const status = { task_id: { value: "t" }, state: "TASK_RUNNING", healthy: true };
  const long = {
    ...status,
    data: "AA==",
    container_status: {},
    labels: { labels: [{ key: "x".repeat(50_000) }] },
  };
  expect(parseWire(taskStatusSchema, long)).toEqual(status);
});

test("a redacted command health check keeps everything but the command", () => {
  const health_check = {
    type: "COMMAND",
    timeout_seconds: 3,
    command: { value: "pw", user: "ann" },
  } as const;
  expect(redactTask({ health_check })).toEqual({
    health_check: { ...health_check, command: { value: "…" } },
  });
});

test.each([
  ["command", "labels health_check limits container discovery"],
  ["labels", "health_check limits container discovery"],
  ["health_check", "container discovery"],
  ["limits", "container discovery"],
  ["container", "discovery"],
  ["discovery", ""],
])("a task with an oversized %s is shown with a truncated name and the fields %j", (long, kept) => {
  const parts = ["command", "data", "labels", "health_check", "limits", "container", "discovery"];
  const fields = Object.fromEntries(
    parts.map((part) => [part, { value: part === long ? "x".repeat(17_000) : "" }]),
  );
  const { name, ...rest } = JSON.parse(
    JSON.stringify(redactTask({ ...fields, name: `a${"n".repeat(255)}` })),
  );
  expect([name, Object.keys(rest).join(" ")]).toEqual([`a${"n".repeat(254)}`, kept]);
});
