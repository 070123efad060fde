import { describe, expect, test, vi } from "vitest";
import { attributesModel, parseAttributes } from "../../../../src/scheduler/mesos/protocol/attributes.ts";
import type { Resource } from "../../../../src/scheduler/mesos/protocol/resource.ts";
import {
  checkResources,
  parseResources,
  Resources,
} from "../../../../src/scheduler/mesos/protocol/resources.ts";
import fc from "../../../support/property.ts";

describe("resources", () => {
  test.each([
    ["cpus:4;mem:8192;ports:[31000-32000]", "cpus:4;mem:8192;ports:[31000-32000]"],
    ["cpus:0.1;cpus:0.2", "cpus:0.3"],
    ["ports:[1-5, 3-9,10-10]", "ports:[1-10]"],
    ["bugs(debug_role):{a,b};cpus(web):1", "bugs(debug_role):{a,b};cpus(web):1"],
    ["cpus:0", ""],
    [" cpus : 2 ;; ", "cpus:2"],
  ])("the resource string %s is parsed as %s", (text, expected) => {
    expect(parseResources(text).toString()).toBe(expected);
  });

  test.each([
    "cpus",
    "cpus:",
    "ports:[5-1]",
    "ports:[1-2,60000-70000]",
    "cpus:-1",
    "cpus:1;cpus:[1-2]",
    ":4",
  ])("the resource string %s is rejected", (text) => {
    expect(() => parseResources(text)).toThrow();
  });

  test("add and subtract ranges like sets of integers", async () => {
    const ports = fc.uniqueArray(fc.integer({ min: 1, max: 40 }), { maxLength: 30 });
    const of = (list: readonly number[]): Resources =>
      parseResources(`ports:[${list.map((port) => `${port}-${port}`).join(",")}]`);
    await fc.assert(
      fc.property(ports, ports, (mine, others) => {
        const [one, other] = [of(mine), of(others)];
        expect(one.minus(other).equals(of(mine.filter((port) => !others.includes(port))))).toBe(true);
        expect(
          one
            .plus(other)
            .minus(one)
            .equals(of(others.filter((port) => !mine.includes(port)))),
        ).toBe(true);
        expect(one.contains(other)).toBe(others.every((port) => mine.includes(port)));
      }),
    );
  });

  test("sum thousands of items in a single pass", () => {
    const count = 4_000;
    const ports = Array.from({ length: count }, (_, index) => 1_000 + ((index * 7_919) % count) * 2);
    const each = ports.map((port) => parseResources(`cpus:0.1;ports:[${port}-${port}]`));
    const plus = vi.spyOn(Resources.prototype, "plus");
    const sum = Resources.sum(each);
    expect([sum.scalar("cpus"), sum.ranges("ports").length]).toEqual([400, count]);
    // Each call of `plus` would traverse all earlier items.
    expect(plus).not.toHaveBeenCalled();
    plus.mockRestore();
    expect(Resources.sum([]).isEmpty).toBe(true);
  });

  test("scalarsOf sums scalars by name across roles, while sum keeps roles and sets", () => {
    const all = ["cpus:0.1;mem:2;ports:[1-2];d:{a}", "cpus(web):0.2;mem:3;d:{b}"].map(parseResources);
    expect(Object.fromEntries(Resources.scalarsOf(all))).toEqual({ cpus: 0.3, mem: 5 });
    expect(String(Resources.sum(all))).toBe("cpus:0.1;mem:5;ports:[1-2];d:{a,b};cpus(web):0.2");
  });

  test("subtraction ignores resources that are missing, and filter keeps only the matching ones", () => {
    const some = parseResources("cpus:2;mem:3");
    const left = [
      some.minus(parseResources("cpus:2;disk:1")),
      Resources.none.minus(some),
      some.filter(({ name }) => name === "cpus"),
    ];
    expect(left.map(String)).toEqual(["mem:3", "", "cpus:2"]);
  });

  test("resources of different roles are kept separate", () => {
    const both = parseResources("cpus:1;cpus(web):2");
    expect(both.contains(parseResources("cpus:2"))).toBe(false);
    expect(both.contains(parseResources("cpus(web):2"))).toBe(true);
    expect(both.scalar("cpus")).toBe(3);
  });

  test("use the reservations field for a framework with RESERVATION_REFINEMENT, and the legacy role field for others", () => {
    const [old] = parseResources("cpus(web):1").toWire();
    const [refined] = parseResources("cpus(web):1").toWire({ refined: true, allocationRole: "web" });
    expect(old).toEqual({ name: "cpus", type: "SCALAR", scalar: { value: 1 }, role: "web" });
    expect(refined).toEqual({
      name: "cpus",
      type: "SCALAR",
      scalar: { value: 1 },
      allocation_info: { role: "web" },
      reservations: [{ type: "STATIC", role: "web" }],
    });
    for (const wire of [old, refined])
      expect(Resources.fromWire(wire === undefined ? [] : [wire]).toString()).toBe("cpus(web):1");
  });

  test("always show cpus, gpus, mem and disk in the API model", () => {
    expect(parseResources("cpus:0.5;ports:[1-2]").toModel()).toEqual({
      cpus: 0.5,
      gpus: 0,
      mem: 0,
      disk: 0,
      ports: "[1-2]",
    });
  });

  const range = fc.tuple(fc.nat(60), fc.nat(8)).map(([begin, size]) => `${begin}-${begin + size}`);
  const resources = fc
    .tuple(fc.nat(9000), fc.array(range, { maxLength: 5 }), fc.subarray(["a", "b", "c"]))
    .map(([cpus, list, items]) => parseResources(`cpus:${cpus / 1000};ports:[${list}];disks:{${items}}`));

  test("are restored exactly by adding back a subtracted part", async () => {
    await fc.assert(
      fc.property(resources, resources, (whole, part) => {
        const rest = whole.minus(part);
        expect(whole.contains(rest)).toBe(true);
        if (whole.contains(part)) expect(rest.plus(part).equals(whole)).toBe(true);
      }),
    );
  });

  test("survive a round trip through the wire and string formats", async () => {
    await fc.assert(
      fc.property(
        resources,
        (some) =>
          Resources.fromWire(some.toWire()).equals(some) && parseResources(some.toString()).equals(some),
      ),
    );
  });
});

test("attributes are numbers, ranges, sets or text", () => {
  expect(attributesModel(parseAttributes("rack:r1;n:1;range:[1-5];os:{a,b};url:http://x"))).toEqual({
    rack: "r1",
    n: 1,
    range: "[1-5]",
    os: "{a,b}",
    url: "http://x",
  });
  expect(() => parseAttributes("rack")).toThrow();
});

test("a dynamic reservation converts between the legacy and the refined format", () => {
  const cpus = { name: "cpus", type: "SCALAR", scalar: { value: 1 } } as const;
  const old = [{ ...cpus, role: "web", reservation: { principal: "ann" } }];
  const refined = [{ ...cpus, reservations: [{ type: "DYNAMIC" as const, role: "web", principal: "ann" }] }];
  expect(Resources.fromWire(old).toWire({ refined: true })).toEqual(refined);
  expect(Resources.fromWire(refined).toWire()).toEqual(old);
  expect(Resources.fromWire(refined).contains(parseResources("cpus(web):1"))).toBe(false);
});

test.each([
  ["static", [{ type: "STATIC", role: "web" }], true],
  ["dynamic", [{ type: "DYNAMIC", role: "web" }], false],
  [
    "refined",
    [
      { type: "STATIC", role: "all" },
      { type: "STATIC", role: "web" },
    ],
    false,
  ],
] as const)(
  "only a single static reservation in wire format equals the resource string cpus(web):1 (reservation: %s)",
  (_kind, stack, isSame) => {
    const cpus = Resources.fromWire([
      { name: "cpus", type: "SCALAR", scalar: { value: 1 }, reservations: [...stack] },
    ]);
    expect(cpus.equals(parseResources("cpus(web):1"))).toBe(isSame);
  },
);

test("two volumes of one role are not added up", () => {
  const volume = (id: string) => ({
    name: "disk",
    type: "SCALAR" as const,
    scalar: { value: 1 },
    disk: { id },
  });
  expect(Resources.fromWire([volume("a"), volume("b")]).toWire()).toMatchObject([volume("a"), volume("b")]);
});

const cpus = (value: number): Resource => ({ name: "cpus", type: "SCALAR", scalar: { value }, role: "*" });

test.each<Partial<Resource>>([
  { revocable: {} },
  { shared: {} },
  { role: "web", reservation: { principal: "ann", labels: { labels: [{ key: "k" }] } } },
])("a resource with %j is kept separate from plain resources, and survives a round trip", (special) => {
  const given = [cpus(1), { ...cpus(2), ...special }];
  expect(Resources.fromWire(given).toWire()).toEqual(given);
});

test("the last reservation of a stack determines the role, regardless of the legacy role field", () => {
  const reservations: Resource["reservations"] = [
    { type: "STATIC", role: "all" },
    { type: "DYNAMIC", role: "all/web", principal: "ann" },
  ];
  expect(Resources.fromWire([{ ...cpus(1), reservations }]).toWire()).toEqual([
    { ...cpus(1), role: "all/web", reservation: { principal: "ann" }, reservations },
  ]);
  expect(Resources.fromWire([cpus(1)]).toWire({ refined: true })).toEqual([
    { name: "cpus", type: "SCALAR", scalar: { value: 1 } },
  ]);
});

test("the API model sums across roles, and lists revocable resources under their own name", () => {
  const all = Resources.fromWire([cpus(1), { ...cpus(2), role: "web" }, { ...cpus(4), revocable: {} }]);
  expect(all.toModel()).toEqual({ cpus: 3, cpus_revocable: 4, gpus: 0, mem: 0, disk: 0 });
});

test("ranges and scalars are looked up by name across roles, ignoring other types with the same name", () => {
  const all = parseResources("ports:[1-2];ports( web ) : [3-4,\t9-9];ids:[6-7];cpus:2").plus(
    parseResources("cpus:{a}"),
  );
  expect([all.ranges("ports"), all.scalar("cpus")]).toEqual([
    [
      { begin: 1, end: 4 },
      { begin: 9, end: 9 },
    ],
    2,
  ]);
  expect(String(all)).toBe("ports:[1-2];ports(web):[3-4,9-9];ids:[6-7];cpus:2;cpus:{a}");
});

test.each([
  ["my cpus:4", '"my cpus:4" is not a valid resource'],
  ["cpus:1\ncpus:{a}", "cpus has conflicting types: scalar and set"],
  ["ports:[1-2,60000-70000]", "the range 60000-70000; the last port is 65535"],
])("the resource string %j is rejected with %j", (text, words) =>
  expect(() => parseResources(text)).toThrow(words),
);

test.each<[Partial<Resource>, string]>([
  [{ scalar: { value: -0.5 } }, "resource 'cpus' is negative"],
  [
    { name: "ports", type: "RANGES", ranges: { range: [{ begin: 1, end: 65_536 }] } },
    "the last port is 65535",
  ],
  [{ type: "SET", ranges: { range: [] } }, "resource 'cpus' has type SET but no value of that type"],
  [{ type: "RANGES", ranges: { range: [{ begin: 5, end: 1 }] } }, "resource 'cpus' has the range 5-1"],
])("a wire resource with %j is rejected", (fields, words) => {
  expect(() => Resources.fromWire([{ ...cpus(1), ...fields }])).toThrow(words);
  expect(() => checkResources([cpus(1), { ...cpus(1), ...fields }])).toThrow(words);
});
