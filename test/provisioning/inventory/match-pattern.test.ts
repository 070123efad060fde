import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { InventoryBuilder } from "../../../src/provisioning/inventory/inventory-builder.ts";
import {
  implicitLocalhost,
  isImplicitLocalhost,
  matchPattern,
} from "../../../src/provisioning/inventory/match-pattern.ts";
import { parseIni } from "../../../src/provisioning/inventory/parse-ini.ts";
import fc from "../../support/property.ts";
import { directoryWith, errorThrownBy } from "../project-files.ts";

const builder = new InventoryBuilder();
const text =
  "[web]\nw1\nw2\nw3\n[db]\nd1\nd2\nw1\n[staging]\nw3\nd2\n[empty]\n[v6]\nfe80::1\n[dotted]\nw.example.com";
parseIni(text, "hosts.ini", builder);
const inventory = builder.build([]);

const folder = mkdtempSync(join(tmpdir(), "provision-patterns-"));
writeFileSync(join(folder, "limit"), "# those of yesterday\nw2\n\nd1\n!w1\n");
afterAll(() => rmSync(folder, { recursive: true }));

const chosen: readonly (readonly [string, string])[] = [
  ["all", "w1 w2 w3 d1 d2 fe80::1 w.example.com"],
  ["", "w1 w2 w3 d1 d2 fe80::1 w.example.com"],
  [",,", "w1 w2 w3 d1 d2 fe80::1 w.example.com"],
  ["web", "w1 w2 w3"],
  ["db,web", "d1 d2 w1 w2 w3"],
  ["web:db", "w1 w2 w3 d1 d2"],
  ["web:db:&staging", "w3 d2"],
  ["web,db,&staging,!db", "w3"],
  ["!staging:web", "w1 w2"],
  ["!web", "d1 d2 fe80::1 w.example.com"],
  ["&staging", "w3 d2"],
  ["web[0]", "w1"],
  ["web[-1]", "w3"],
  ["web[1:2]", "w2 w3"],
  ["web[0-1]", "w1 w2"],
  ["web[1:]", "w2 w3"],
  ["web[0:99]", "w1 w2 w3"],
  ["empty", ""],
  ["empty[0]", ""],
  ["w?", "w1 w2 w3"],
  ["*.example.com", "w.example.com"],
  ["~d1|w2|1", "w2 d1"],
  ["web:&db:&all", "w1"],
  ["web:!db:!staging", "w2"],
  ["web[0:10]", "w1 w2 w3"],
  ["~w[12]$", "w1 w2"],
  ["fe80::1", "fe80::1"],
  ["localhost", "localhost"],
  ["127.0.0.1,w1", "127.0.0.1 w1"],
  ["@limit", "w2 d1"],
  ["w1,w1,web", "w1 w2 w3"],
  ["@limit:!d1", "w2"],
  ["w*[0]", "w1"],
];

const refused: readonly (readonly [string, string])[] = [
  ["wbe", 'no host or group named "wbe"'],
  ["web:!dbb", 'no host or group named "dbb"'],
  ["W1", 'no host or group named "W1"'],
  ["x*", '"x*" matches no host'],
  ["w[1:3]x", '"w[1:3]x" matches no host'],
  ["web[9]", "out of range: there are 3 hosts"],
  ["~(", "not a valid regular expression"],
  ["@nowhere", "cannot be read (ENOENT)"],
  ["web,!", '"!" or "&" has nothing after it'],
  ["web:&", '"!" or "&" has nothing after it'],
  ["w[1:3]", "which does not exist"],
  ["web[-3:-1]", '"web[-3:-1]" matches no host'],
];

describe("a host pattern", () => {
  test.each(chosen)('the pattern %j selects the hosts "%s"', (pattern, hosts) => {
    expect(matchPattern(pattern, inventory, { cwd: folder }).join(" ")).toBe(hosts);
  });

  test.each(refused)("%j is rejected: %s", (pattern, part) => {
    expect(() => matchPattern(pattern, inventory, { cwd: folder })).toThrow(part);
  });

  test("the error for a misspelled name suggests the closest one", () => {
    const attempt = () => matchPattern("stagign", inventory);
    expect(attempt).toThrow(expect.objectContaining({ fix: 'write "staging"' }));
  });

  test.each([
    ["w[1:3]", 'write "w*"'],
    ["wbe[0]", 'write "web" or "wbe*"'],
  ])("%j is rejected with a suggested fix", (pattern, fix) => {
    expect(() => matchPattern(pattern, inventory)).toThrow(expect.objectContaining({ fix }));
  });

  test("never crashes the matcher", async () => {
    const unit = fc.constantFrom(..."wd12*?[]!&,:~()|^$\\.-@ ".split(""), "web", "all");
    await fc.assert(
      fc.property(fc.string({ unit, maxLength: 12 }), (pattern) => {
        try {
          matchPattern(pattern, inventory, { cwd: folder });
        } catch (error) {
          expect(error).toBeInstanceOf(ProvisionError);
        }
      }),
      { numRuns: 3000 },
    );
  });
});

describe("pattern errors and edge cases", () => {
  function told(pattern: string, lines: string, options: Parameters<typeof matchPattern>[2] = {}): string {
    const small = new InventoryBuilder();
    parseIni(lines, "hosts.ini", small);
    try {
      return matchPattern(pattern, small.build([]), options).join(" ");
    } catch (error) {
      if (error instanceof ProvisionError) return `${error.state}; ${error.why}; ${error.fix}`;
      throw error;
    }
  }

  test.each([
    ["zzz", "", {}, 'the inventory has no hosts; add [zzz] to the inventory, or write "all"'],
    ["zzz", "a\nb", {}, "the available hosts are a, b; add"],
    ["zzz", "a\n[g]\nb\n[h]", {}, "the available groups are g, h; add"],
    ["zzz", "h[1:99]", {}, ", …; add"],
    ["wbe", "[web]\na", { isOurs: true }, /; add \[wbe\] to the inventory$/],
    ["zzz", "[web]\na", { isIrreversible: true }, /; add \[zzz\] to the inventory$/],
    ["web[1]", "[web]\na", {}, /there is 1 host; .*; use "web\[-1\]" for the last/],
    ["web[-3:-1]", "[web]\na", {}, "slices count from the first host"],
    ["w[a:c]x", "[web]\na", {}, "[a:c] work only in inventory files"],
    ["@/not/there", "a", {}, 'the file "/not/there" cannot'],
  ])(
    "the error for the pattern %j, with the inventory %j and the options %j, contains: %s",
    (pattern, lines, options, words) => {
      expect(told(pattern, lines, options)).toMatch(words);
    },
  );

  test("a slice includes its end, and a glob matches hosts even if it also matches a group", () => {
    expect(told("g[0:1]", "[g]\na\nb\nc")).toBe("a b");
    expect(told("g*", "g1\n[g]\na")).toBe("a g1");
  });
});

describe("the operators !, &, @ and ~ are special only at the start of a pattern's term", () => {
  const odd = new InventoryBuilder();
  parseIni("a!b\na&b\na@b\na~b\nw1\nw2", "hosts", odd);
  test.each([
    ["a!b,a&b,a@b,w1", "a!b a&b a@b w1"],
    ["a~*", "a~b"],
    ["a[!&@~]b", "a!b"],
    [" ::1 , w1", "::1 w1"],
    ["~(?P<a>w)(?P<b>2)", "w2"],
    ["~(?:w)\\d,!~(?:w1)", "w2"],
    ["localhost[0]", "localhost"],
    ["w*[1]", "w2"],
    ["@list", "w2 w1"],
  ])('the pattern %j selects the hosts "%s"', (pattern, hosts) => {
    const cwd = directoryWith({ list: " w2 \r\n  # no\r\nw1\r\n" });
    expect(matchPattern(pattern, odd.build([]), { cwd }).join(" ")).toBe(hosts);
  });
});

const span = { file: "site.yml", line: 3, column: 4 };
test.each<[string, object]>([
  [
    "@nowhere",
    {
      span,
      why: '"@" must be followed by the path of a file that lists host patterns',
      fix: expect.stringContaining("--limit @failed"),
    },
  ],
  [
    "web,!",
    {
      span,
      action: 'select hosts with the pattern "web,!"',
      why: '"!" and "&" must be followed by a group, a host or a pattern',
    },
  ],
  ["~(", { why: expect.stringContaining("not a regular expression") }],
  ["w.exampel.com", { fix: 'write "w.example.com"' }],
  ["zz~zz", { state: 'the inventory has no host or group named "zz~zz"' }],
  [":", { state: 'the inventory has no host or group named ":"' }],
  ["web[-10:]", { why: expect.stringContaining("slices count") }],
  ["web[:-1]", { why: expect.stringContaining("slices count") }],
  ["web[:1]", { why: expect.stringContaining("ranges such as") }],
  ["web[a:]", { why: expect.stringContaining("ranges such as") }],
])("the pattern %j is rejected with its reason", (pattern, said) => {
  expect(errorThrownBy(() => matchPattern(pattern, inventory, { span }))).toMatchObject(said);
});

test.each([
  ["@nowhere", "limit"],
  ["nobody", 'limit with the pattern "nobody"'],
])("the error for the pattern %s names the action that the caller was performing", (pattern, action) => {
  expect(errorThrownBy(() => matchPattern(pattern, inventory, { action: "limit" })).action).toBe(action);
});

test("implicit localhost is in no group and uses the local connection", () => {
  const { name, groups, vars } = implicitLocalhost("::1");
  expect([name, groups, [...vars]]).toMatchObject([
    "::1",
    [],
    [["ansible_connection", { node: { value: "local" }, origin: { layer: "implicit localhost" } }]],
  ]);
});

test("onUnmatched receives the closest group name if a misspelled name has a subscript", () => {
  const near: unknown[] = [];
  expect(matchPattern("wbe[0],d1", inventory, { onUnmatched: (each) => near.push(each.near) })).toEqual([
    "d1",
  ]);
  expect(near).toEqual(["web"]);
});

test("a loopback name such as ::1 counts as implicit localhost, but other unknown names do not", () => {
  expect(["::1", "other"].map((name) => isImplicitLocalhost(name, inventory))).toEqual([true, false]);
});

test("a colon is not a separator in a pattern with commas, and the error suggests a fix", () => {
  expect(() => matchPattern("web:!db,&staging", inventory)).toThrow(
    expect.objectContaining({ fix: 'write "web,!db"' }),
  );
});
