import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { groupsOfHost } from "../../../src/provisioning/inventory/group-order.ts";
import { InventoryBuilder } from "../../../src/provisioning/inventory/inventory-builder.ts";
import { parseIni } from "../../../src/provisioning/inventory/parse-ini.ts";
import { formatError } from "../../../src/provisioning/reporting/format-error.ts";
import { iniText } from "../../support/ini-texts.ts";
import fc from "../../support/property.ts";

function read(text: string) {
  const builder = new InventoryBuilder();
  parseIni(text, "hosts.ini", builder);
  return builder.build([]);
}

function errorOf(text: string): ProvisionError {
  try {
    read(text);
  } catch (error) {
    if (error instanceof ProvisionError) return error;
    throw error;
  }
  throw new Error(`accepted: ${text}`);
}

/** Columns: text, line:column, part of the message. */
const mistakes: readonly (readonly [string, string, string])[] = [
  ["h a = 1", "1:3", 'expected key=value, found "a"'],
  ["h 'a b", "1:3", "a quote is not closed"],
  ["h a=b\\", "1:6", "ends with a backslash"],
  ["[a b]\nh", "1:1", "invalid section header"],
  ["[web:var]\nx=1", "1:1", 'unknown section type "var"'],
  ["[web] ; why\nh", "1:1", "invalid section header"],
  ["[web:vars]\nx=1", "1:1", "not defined"],
  ["[p:children]\nweb", "2:1", 'lists group "web", which is not defined'],
  ["[web]\n[web:vars]\njust text", "3:1", "expected key=value"],
  ["[web]\n[p:children]\nweb x=1", "3:1", "invalid group name"],
  ["[a:children]\na", "2:1", "would contain itself"],
  ["[a:children]\nb\n[b:children]\na", "4:1", "would contain itself"],
  ["h[1:]", "1:1", "has no end"],
  ["h[001:10]", "1:1", "is zero-padded"],
  ["h[Z:T]", "1:1", "comes after"],
  ["h[1:9:0]", "1:1", "the range step"],
  ["h[a:9]", "1:1", 'bounds "a" and "9"'],
  ["h[1:99999999]", "1:1", "more than"],
  ["h[1:", "1:1", 'has no closing "]"'],
  ["h:ssh", "1:1", "not a valid host:port"],
  ["h:99999", "1:1", "out of range"],
  ["---\nall:", "1:1", 'found "---"'],
  ["[web]\nh1\n[web:vars]\nansible_group_priority=high", "4:24", "must be an integer"],
  ["[db]\nall x=1", "2:1", "both a host name and a group name"],
];

describe("an INI inventory", () => {
  test.each(mistakes)("the invalid text %j is rejected at line:column %s", (text, place, part) => {
    const { span, message } = errorOf(text);
    expect(`${span?.line}:${span?.column} ${message}`).toContain(
      `${place} Cannot read inventory "hosts.ini": `,
    );
    expect(message).toContain(part);
  });

  test("reports all of its errors at once, without follow-on errors", () => {
    const { also, span } = errorOf("h a b=1\n[web:\nw1 x\n[db]\nd[1:]\nd2 x=1'2\n");
    expect([span, ...also.map((each) => each.span)].map((each) => `${each?.line}:${each?.column}`)).toEqual([
      "1:3",
      "2:1",
      "5:1",
      "6:7",
    ]);
  });

  test("has error messages that match the golden file", () => {
    const texts = mistakes.map(([text]) => formatError(errorOf(text)));
    const file = join(import.meta.dirname, "../../golden/inventory-mistakes.txt");
    const told = `${texts.join("\n\n")}\n`;
    if (process.env["PROVISION_UPDATE"] === "1") writeFileSync(file, told);
    expect(told).toBe(readFileSync(file, "utf8"));
  });

  test("never crashes the parser, and every error has a location and its source line", async () => {
    await fc.assert(
      fc.property(iniText, (text) => {
        let thrown: unknown;
        try {
          read(text);
        } catch (error) {
          thrown = error;
        }
        if (thrown === undefined) return;
        expect(thrown).toBeInstanceOf(ProvisionError);
        const first = thrown as ProvisionError;
        const lines = text.split(/\r\n?|\n/);
        const places = [first, ...first.also].map(({ span }) => span);
        for (const span of places) {
          const line = lines[(span?.line ?? 0) - 1];
          expect(span?.file).toBe("hosts.ini");
          expect(span?.sourceLine).toBe(line);
          expect(span?.column).toBeLessThanOrEqual((line ?? "").length);
        }
        // Some errors are detected only at the end, but none is reported twice.
        const told = [first, ...first.also].map(
          ({ message, span }) => `${span?.line}:${span?.column} ${message}`,
        );
        expect(new Set(told).size).toBe(told.length);
      }),
      { numRuns: 1500 },
    );
  });

  test("lists a host once per group, however often it appears there", () => {
    const inventory = read("[a]\nx\nx y=1\n[b]\nx");
    expect(inventory.groups.get("a")?.hosts).toEqual(["x"]);
    expect(inventory.hosts.get("x")?.groups).toEqual(["a", "b"]);
  });

  test("orders groups of equal depth by ansible_group_priority, then by name", () => {
    const orderOf = (text: string): readonly string[] => {
      const inventory = read(text);
      const host = inventory.hosts.get("x");
      return host === undefined ? [] : groupsOfHost(inventory, host).map(({ name }) => name);
    };
    const groups = "[a]\nx\n[b]\nx\n[c]\nx\n";
    expect(orderOf(groups)).toEqual(["all", "a", "b", "c"]);
    expect(orderOf(`${groups}[a:vars]\nansible_group_priority=10`)).toEqual(["all", "b", "c", "a"]);
  });
});

test.each([
  ["h", 0],
  ["h:22", 0],
  ["h:23", 1],
])("a host with port 22 that is listed again as %s keeps its port, with %d warnings", (again, warnings) => {
  const builder = new InventoryBuilder();
  const warned: string[] = [];
  parseIni(`[a]\nh:22\n[b]\n${again}\n`, "hosts.ini", builder);
  const { hosts } = builder.build([], (text) => void warned.push(text));
  expect(hosts.get("h")?.vars.get("ansible_port")).toMatchObject({ node: { value: 22 } });
  expect(warned).toHaveLength(warnings);
});

test("a deeper group overrides a shallower one regardless of name, and the default priority is 1", () => {
  const inventory = read(
    "[a]\nx\n[b]\nx\n[c]\nx\n[y:children]\na\n[z:children]\ny\na\n[b:vars]\nansible_group_priority=1\n[z:vars]\nansible_group_priority=0\n",
  );
  const host = inventory.hosts.get("x");
  const order =
    host && groupsOfHost(inventory, host).map(({ name, depth, priority }) => `${name} ${depth} ${priority}`);
  expect(order).toEqual(["all 0 1", "z 1 0", "b 1 1", "c 1 1", "y 2 1", "a 3 1"]);
});

test("a value is everything after the first =, up to a comment", () => {
  const inventory = read("[g]\nx k=a=b l=c #d\n[g:vars]\nm =  e=f");
  const values = [inventory.hosts.get("x"), inventory.groups.get("g")].flatMap((each) => [
    ...(each?.vars ?? []),
  ]);
  expect(values).toMatchObject([
    ["k", { node: { value: "a=b" } }],
    ["l", { node: { value: "c" } }],
    ["m", { node: { value: "e=f", span: { line: 4, column: 6, length: 3 } } }],
  ]);
});

test.each<[string, object]>([
  [
    "port=22",
    {
      state: "expected a host name, found a variable",
      why: expect.stringContaining("[group:vars] section"),
      fix: "add [all:vars] above this line",
    },
  ],
  ["{{ h }}", { why: "templates are not rendered in host names", fix: "use a literal host name" }],
  ["- h", { why: "YAML list syntax is not valid in an INI inventory", fix: "remove the dash" }],
  ["  h port: 2222 a=1", { fix: "write port=2222", span: { column: 5, length: 5 } }],
  ["h x port:22 a=1", { fix: "list one host per line, and write variables as name=value" }],
  [
    "h 'a",
    {
      why: "a quoted value must end with a matching quote",
      fix: expect.stringContaining("add the closing quote"),
    },
  ],
  [
    "\n  [web];x  ",
    {
      why: expect.stringContaining("without spaces"),
      fix: "a comment after a section header must start with #",
      span: { line: 2, column: 3, length: 7 },
    },
  ],
  ["[a [b]", { state: 'invalid section header "[a [b]"' }],
  ["[a]:22x", { state: 'invalid section header "[a]:22x"' }],
  ["[a:vars]\n[a:vars]", { state: "[a:vars] refers to a group that is not defined", span: { line: 1 } }],
  ["[p:children]\na\n[a:vars]", { state: '[p:children] lists group "a", which is not defined' }],
  ["[a:children]\nb\n[b:children]\na", { fix: 'remove "a" from [b:children]' }],
])("the error for %j explains the problem or the fix", (text, said) =>
  expect(errorOf(text)).toMatchObject(said),
);

test("a line may have at most 100000 characters, and at most 100 errors are reported", () => {
  expect(read(`h a=${"x".repeat(99_996)}`).hosts.size).toBe(1);
  expect(errorOf("x".repeat(100_001)).why).toBe("the line has 100001 characters; the limit is 100000");
  expect(errorOf("-\n".repeat(101)).also).toHaveLength(99);
});

test("each host records its line and each variable its precedence layer, even with comments and CRLF line endings", () => {
  const { hosts, groups } = read("[g]#\r\n[A:B]x a=1\r\n[::1]:22\r\n[g:vars]\r\n # c\r\nb=2\r\n");
  expect([...hosts.values()].map(({ name, file, span }) => `${name} ${file}:${span?.line}`)).toEqual([
    "Ax hosts.ini:2",
    "Bx hosts.ini:2",
    "::1 hosts.ini:3",
  ]);
  const variables = [
    hosts.get("Ax")?.vars.get("a"),
    hosts.get("::1")?.vars.get("ansible_port"),
    groups.get("g")?.vars.get("b"),
  ];
  expect(variables.map((each) => each?.origin.layer)).toEqual([
    "inventory line of host Ax",
    "inventory line of host ::1",
    "inventory vars of group g",
  ]);
});
