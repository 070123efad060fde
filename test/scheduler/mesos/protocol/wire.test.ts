import { describe, expect, test } from "vitest";
import { agentCommandSchema, agentHelloSchema } from "../../../../src/scheduler/mesos/protocol/agent-link.ts";
import {
  decodeIp,
  decodeMasterInfo,
  encodeIp,
  encodeMasterInfo,
  masterHostPort,
  masterInfo,
} from "../../../../src/scheduler/mesos/protocol/master-info.ts";
import { schedulerCallSchema } from "../../../../src/scheduler/mesos/protocol/scheduler-call.ts";
import { schedulerEventSchema } from "../../../../src/scheduler/mesos/protocol/scheduler-event.ts";
import { taskStatusSchema } from "../../../../src/scheduler/mesos/protocol/task.ts";
import { parseWire, salvageWire, WireError } from "../../../../src/scheduler/mesos/protocol/wire.ts";
import fc from "../../../support/property.ts";

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

describe("a master's information", () => {
  const info = masterInfo({ id: "a-b", hostname: "m1", ip: "10.0.0.1", port: 5050 });

  test("is written as Mesos writes it", () => {
    expect(text(encodeMasterInfo(info))).toBe(
      '{"address":{"hostname":"m1","ip":"10.0.0.1","port":5050},' +
        '"capabilities":[{"type":"AGENT_UPDATE"}],' +
        '"hostname":"m1","id":"a-b","ip":16777226,"pid":"master@10.0.0.1:5050","port":5050,"version":"1.11.0"}',
    );
  });

  test("is read back, and without an address too", () => {
    expect(decodeMasterInfo(encodeMasterInfo(info))).toEqual(info);
    expect(masterHostPort({ id: "x", ip: 16777343, port: 5050 })).toEqual({ host: "127.0.0.1", port: 5050 });
    expect(() => decodeMasterInfo(new Uint8Array([1]))).toThrow();
  });

  test.each(["127.0.0.1", "10.0.0.1", "192.168.255.254"])("%s survives its packing", (ip) => {
    expect(decodeIp(encodeIp(ip))).toBe(ip);
  });
});

test("an update that says too much is cut short, and still heard", () => {
  const status = { task_id: { value: "t" }, state: "TASK_FAILED", message: "m".repeat(1e6) };
  const ips = Array.from({ length: 50_000 }, () => ({ ip_address: "10.0.0.1" }));
  const odd = { ...status, container_status: { network_infos: [{ ip_addresses: ips }] } };
  const read = parseWire(taskStatusSchema, odd);
  expect(read).toMatchObject({ task_id: { value: "t" }, state: "TASK_FAILED" });
  expect(JSON.stringify(read).length).toBeLessThan(11_000);
});

describe("events", () => {
  const status = { task_id: { value: "t" }, state: "TASK_UNREACHABLE", agent_id: { value: "a" } };
  const update = (fields: object) => ({ type: "UPDATE", update: { status: { ...status, ...fields } } });

  test.each([1_766_000_000 * 1e9, "1766000000123456789"])(
    "nanoseconds since the epoch are read as a number and as protobuf's string: %s",
    (nanoseconds) => {
      const event = parseWire(schedulerEventSchema, update({ unreachable_time: { nanoseconds } }));
      const expected = { nanoseconds: Number(nanoseconds) };
      expect(event).toEqual(update({ unreachable_time: expected }));
    },
  );

  test.each([1.5, "1.5", "", "x", 1e30, "9".repeat(30)])(
    "%s is no whole number of 64 bits",
    (nanoseconds) => {
      const odd = update({ unreachable_time: { nanoseconds } });
      expect(() => parseWire(schedulerEventSchema, odd)).toThrow("nanoseconds");
      const { value, leftOut } = salvageWire(schedulerEventSchema, odd);
      expect(value).toEqual(update({}));
      expect(leftOut).toEqual([expect.stringContaining("'update.status.unreachable_time.nanoseconds'")]);
    },
  );

  test("an odd offer costs no other", () => {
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
    const read = salvageWire(schedulerEventSchema, event(odd, offer("1"), partly, odd));
    expect(read.value).toEqual(event(offer("1"), offer("3")));
  });

  test("what has no use without the odd part is refused, with the reason", () => {
    expect(() => salvageWire(schedulerEventSchema, update({ state: "TASK_NEW" }))).toThrow(WireError);
    expect(() => salvageWire(schedulerEventSchema, { type: "NEWS" })).toThrow("'type'");
    for (const odd of [null, 7, [], "x"])
      expect(() => salvageWire(schedulerEventSchema, odd)).toThrow(WireError);
  });

  test("a time that no calendar has is no time", () => {
    for (const timestamp of [1e300, -1, "now"])
      expect(salvageWire(schedulerEventSchema, update({ timestamp })).value).toEqual(update({}));
  });

  test("whatever is in a message, it is read or refused, and not changed", () => {
    const odd = fc.jsonValue();
    const field = fc.constantFrom("task_id", "agent_id", "timestamp", "container_status", "labels", "uuid");
    fc.assert(
      fc.property(fc.dictionary(field, odd), (fields) => {
        const event = update(fields);
        const before = structuredClone(event);
        try {
          const { value } = salvageWire(schedulerEventSchema, event);
          expect(parseWire(schedulerEventSchema, value)).toEqual(value);
        } catch (error) {
          expect(error).toBeInstanceOf(WireError);
        }
        expect(event).toEqual(before);
      }),
    );
  });
});

describe("calls", () => {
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

  test("what is nested too deeply to be read is a misfit like others", () => {
    const deep = JSON.parse(`${'{"a":'.repeat(100_000)}1${"}".repeat(100_000)}`);
    expect(() => parseWire(schedulerCallSchema, { type: "KILL", kill: deep })).toThrow("nested too deeply");
  });

  test("a misfit names its field", () => {
    expect(() => parseWire(schedulerCallSchema, { type: "KILL", framework_id: { value: "f" } })).toThrow(
      "'kill'",
    );
  });
});

describe("ids that would lead elsewhere as names of folders or nodes", () => {
  const info = { hostname: "h", ip: "127.0.0.1", port: 5051, version: "1" };
  const hello = { boot: "b", attempt: 1, info };
  const task = { name: "t", task_id: { value: "t" }, agent_id: { value: "a" } };
  const framework = { user: "u", name: "f", id: { value: "f" } };
  const launch = { type: "LAUNCH", framework, task };

  test.each(["..", ".", "", "a/b", "a\\b", "a\n", "a".repeat(256)])(
    "%j is refused on both sides",
    (value) => {
      const id = { value };
      const report = { framework_id: { value: "f" }, info: task, state: "TASK_RUNNING" };
      const refused: [schema: Parameters<typeof parseWire>[0], message: object][] = [
        [agentHelloSchema, { ...hello, agent_id: id }],
        [agentHelloSchema, { ...hello, frameworks: [{ ...framework, id }] }],
        [agentHelloSchema, { ...hello, tasks: [{ ...report, framework_id: id }] }],
        [agentHelloSchema, { ...hello, tasks: [{ ...report, info: { ...task, task_id: id } }] }],
        [agentCommandSchema, { ...launch, framework: { ...framework, id } }],
        [agentCommandSchema, { ...launch, task: { ...task, task_id: id } }],
        [agentCommandSchema, { type: "SHUTDOWN_FRAMEWORK", framework_id: id }],
        [schedulerCallSchema, { type: "TEARDOWN", framework_id: id }],
      ];
      for (const [schema, message] of refused) expect(() => parseWire(schema, message)).toThrow(WireError);
    },
  );

  test.each([".x", "\ud800", "\uf000", "😀"])("%j, which no store takes as a key, is no agent's", (value) => {
    expect(() => parseWire(agentHelloSchema, { ...hello, agent_id: { value } })).toThrow(WireError);
  });

  test("usable ones are taken", () => {
    expect(parseWire(agentHelloSchema, { ...hello, agent_id: { value: "x-S0" } }).agent_id?.value).toBe(
      "x-S0",
    );
    expect(parseWire(agentCommandSchema, launch).type).toBe("LAUNCH");
  });
});
