import { describe, expect, test } from "vitest";
import type { JsonValue } from "../../../../src/base/data/json.ts";
import type { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { checkMasters } from "../../../../src/cluster/operations/inventory/check-masters.ts";

type Vars = Record<string, Record<string, JsonValue>>;

const errorsOf = (vars: Vars): ProvisionError[] =>
  checkMasters({
    masters: Object.keys(vars),
    variable: (host, name) => {
      const value = vars[host]?.[name];
      return value === undefined ? undefined : { value };
    },
    placeOf: () => undefined,
  });

const statesOf = (vars: Vars): string[] => errorsOf(vars).map(({ code, state }) => `${code}: ${state}`);

describe("validation of the masters:", () => {
  test("distinct integer ids on an odd number of masters are accepted, also as strings", () => {
    expect(statesOf({ a: { zoo_id: 1 }, b: { zoo_id: "2" }, c: { zoo_id: 3 } })).toEqual([]);
  });

  test.each<[string, JsonValue | undefined, string]>([
    ["missing", undefined, 'host "c" has no zoo_id'],
    ["repeated", 1, 'hosts "a" and "c" both have zoo_id 1'],
    ["no integer", "one", 'host "c" has zoo_id "one"'],
    ["a fraction", 1.5, 'host "c" has zoo_id 1.5'],
    ["too large", 256, 'host "c" has zoo_id 256'],
    ["zero", 0, 'host "c" has zoo_id 0'],
  ])("a zoo_id that is %s is rejected", (_, value, state) => {
    const c: Record<string, JsonValue> = value === undefined ? {} : { zoo_id: value };
    expect(statesOf({ a: { zoo_id: 1 }, b: { zoo_id: 2 }, c })).toEqual([`bad-zoo-id: ${state}`]);
  });

  test("the fixes suggested for missing or invalid zoo_id values give each master a distinct id", () => {
    const fixes = errorsOf({ a: {}, b: { zoo_id: 1 }, c: { zoo_id: "x" } }).map(({ fix }) => fix);
    expect(fixes).toEqual([
      'write "a zoo_id=2" under [mesos_masters]',
      'write "c zoo_id=3" under [mesos_masters]',
    ]);
  });

  test("an even number of masters is rejected unless allow_even_masters is set", () => {
    expect(statesOf({ a: { zoo_id: 1 }, b: { zoo_id: 2 } })).toEqual([
      'even-masters: group "mesos_masters" has 2 hosts',
    ]);
    expect(statesOf({ a: { zoo_id: 1, allow_even_masters: true }, b: { zoo_id: 2 } })).toEqual([]);
  });
});

test("255 is a valid zoo_id, and the first free id is suggested", () => {
  expect(statesOf({ a: { zoo_id: 255 } })).toEqual([]);
  expect(errorsOf({ a: {} })[0]?.fix).toMatch(/zoo_id\W+1\b/);
});

test("the error for an even count points at the last master, and a zoo_id must be decimal", () => {
  const placeOf = (file: string) => ({ file, line: 1, column: 1, length: 1 });
  const variable = (host: string, name: string) =>
    name === "zoo_id" ? { value: host === "a" ? "1" : "0x2" } : undefined;
  expect(checkMasters({ masters: ["a", "b"], variable, placeOf })).toMatchObject([
    { state: 'host "b" has zoo_id "0x2"' },
    { span: { file: "b" }, why: "a quorum needs a majority, so 2 masters tolerate no more failures than 1" },
  ]);
});

test.each<JsonValue>(["Yes", "on", 1, "True", "no"])(
  "allow_even_masters=%j is parsed as an Ansible boolean",
  (value) => {
    expect(statesOf({ a: { zoo_id: "12", allow_even_masters: value }, b: { zoo_id: 2 } })).toHaveLength(
      value === "no" ? 1 : 0,
    );
  },
);

test("an invalid zoo_id is reported as written and at its definition, and a missing one at its host", () => {
  const placeOf = (file: string) => ({ file, line: 1, column: 1, length: 1 });
  const variable = (host: string, name: string) =>
    host === "a" && name === "zoo_id" ? { value: "300", span: placeOf("host_vars") } : undefined;
  const action = "form a ZooKeeper ensemble";
  expect(checkMasters({ masters: ["a", "b"], variable, placeOf })).toMatchObject([
    {
      action,
      state: 'host "a" has zoo_id "300"',
      span: { file: "host_vars" },
      why: expect.stringContaining("from 1 to 255"),
    },
    { action, span: { file: "b" } },
    { action, fix: expect.stringContaining("allow_even_masters=true under [mesos_masters:vars]") },
  ]);
});
