import { describe, expect, test } from "vitest";
import { asFloat, parseJsonData } from "../../../src/base/data/json.ts";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { InventoryBuilder } from "../../../src/provisioning/inventory/inventory-builder.ts";
import { parseYamlInventory } from "../../../src/provisioning/inventory/parse-yaml-inventory.ts";
import { decodeSourceFile, isVaultText } from "../../../src/provisioning/parsing/decode-source-file.ts";
import { unqualifiedName, withoutBuiltinPrefix } from "../../../src/provisioning/parsing/fqcn.ts";
import { jsonToSourceNode } from "../../../src/provisioning/parsing/from-json.ts";
import { parseYaml } from "../../../src/provisioning/parsing/parse-yaml.ts";
import { rejectHugeText, SourceText } from "../../../src/provisioning/parsing/source-text.ts";
import {
  entryOf,
  scalarToData,
  scalarToJson,
  sourceNodeToPlainData,
} from "../../../src/provisioning/parsing/to-plain.ts";
import { mutatedYaml } from "../../support/mutated-yaml.ts";
import fc from "../../support/property.ts";
import { errorThrownBy } from "../project-files.ts";

const values: readonly (readonly [string, unknown])[] = [
  ["yes", true],
  ["Off", false],
  ["y", "y"],
  ["'yes'", "yes"],
  ["0644", 420],
  ["0o644", "0o644"],
  ["08", "08"],
  ["1_000", 1000],
  ["1:30", 90],
  ["1e3", "1e3"],
  ["1.5e+3", 1500],
  ["12345678901234567890", 12345678901234567890n],
  ["~", null],
  ["", null],
  ["{<<: {a: 1, b: 2}, a: 3}", { a: 3, b: 2 }],
  ["{<<: [{a: 1}, {a: 2, b: 2}]}", { a: 1, b: 2 }],
  ["!!str 1", "1"],
  ['!!int "7"', 7],
  ['{"\t": "é\\u00e9"}', { "\t": "éé" }],
  ["{__proto__: 1}", JSON.parse('{"__proto__": 1}')],
];

const mistakes: readonly (readonly [string, string, string])[] = [
  ["a: {{ x }}", "1:4", "unquoted value starts with {{"],
  ["a:\n\tb: 1", "2:1", "indented with a tab"],
  ["a: b: c", "1:4", 'a second ": "'],
  ["- [x-{{ y }}.yml, z]", "1:6", "missing after this list item"],
  ["a: 'x", "1:4", "a single quote is never closed"],
  ["a: [1, 2", "1:4", "never closed"],
  ["a: *b", "1:4", 'the alias "*b" has no anchor'],
  ["a: &x [*x]", "1:8", "inside its own anchor"],
  ["---\na: 1\n---\nb: 1", "3:1", "a second YAML document"],
  ["a: !!python/object:os.system x", "1:4", "unsupported YAML tag"],
  ["a: !custom x", "1:4", "unsupported YAML tag"],
  ["a: <<\n<<: 1", "2:1", 'the merge key "<<" cannot merge a scalar'],
  ["[1]: x", "1:1", "a list is used as a mapping key"],
  [`${"[".repeat(3000)}`, "1:102", "nested too deeply"],
  [`${"- ".repeat(3000)}x`, "1:203", "nested too deeply"],
  ["a: [1, 2\nb: 3\n", "1:4", '"[" is never closed'],
  ["- x: [1,\n    2\n- y: 1\n", "1:6", '"[" is never closed'],
  ["a: {b: 1\nc: 2\n", "1:4", '"{" is never closed'],
  ["a: [1, [2, 3]\nb: c\n", "1:4", '"[" is never closed'],
  ["a: {b: [1, 2}\nc: d\n", "1:8", '"[" is never closed'],
  ["x: [1]\na: [\n", "2:4", '"[" is never closed'],
  ["a: 'x\nb: y\n", "1:4", "a single quote is never closed"],
  ['a: "x\n\n\nb: y\n', "1:4", "a double quote is never closed"],
];

function parseErrorOf(text: string): ProvisionError {
  try {
    parseYaml(text, "x.yml");
  } catch (error) {
    if (error instanceof ProvisionError) return error;
    throw error;
  }
  throw new Error(`accepted: ${text}`);
}

const bomb = Array.from({ length: 30 }, (_, level) =>
  level === 0
    ? "a0: &a0 [x, x, x, x, x, x, x, x, x]"
    : `a${level}: &a${level} [${Array(9).fill(`*a${level - 1}`)}]`,
).join("\n");

describe("the YAML parser", () => {
  test("uses the last value of a duplicate key and warns", () => {
    const told: string[] = [];
    const node = parseYaml("a: 1\nb: 2\na: 3", "x.yml", (message, span) =>
      told.push(`${span?.line}: ${message}`),
    );
    expect(sourceNodeToPlainData(node)).toEqual({ a: 3, b: 2 });
    expect(told).toEqual(['3: duplicate key "a": the value on line 1 is ignored']);
  });

  test.each(values)("parses %s as Ansible does", (text, value) => {
    const root = parseYaml(`k: ${text}`, "x.yml");
    expect(sourceNodeToPlainData(root, scalarToJson)).toEqual({ k: value });
  });

  test.each([
    ['"{{ a + [\n1,\n  2 ] }}"', "{{ a + [ 1, 2 ] }}"],
    ["'it''s\nmore\n\n then'", "it's more\nthen"],
    ["[a,\nb,\n {c: d\n}]", ["a", "b", { c: "d" }]],
    ["{a: 1,\nb: [x\n]}", { a: 1, b: ["x"] }],
  ])("accepts unindented continuation lines in %j", (text, value) => {
    const root = parseYaml(`- k:\n    v: ${text}\n    w: 1\n- 2`, "x.yml");
    expect(sourceNodeToPlainData(root, scalarToJson)).toEqual([{ k: { v: value, w: 1 } }, 2]);
  });

  test("preserves !vault and !unsafe tags and whole floats", () => {
    const root = parseYaml("a: !vault |\n  one\n  two\nb: !unsafe '{{ x }}'\nc: 1.0", "x.yml");
    if (root.kind !== "map") throw new Error("no map");
    expect(entryOf(root, "a")).toMatchObject({ tag: "!vault", value: "one\ntwo\n" });
    expect(entryOf(root, "b")).toMatchObject({ tag: "!unsafe", value: "{{ x }}" });
    expect(entryOf(root, "c")).toMatchObject({ float: true, value: 1 });
  });

  test("records the source position of every value", () => {
    const root = parseYaml("# c\r\na:\r\n  - b: [1, two]\r\n", "x.yml");
    const places: string[] = [];
    const walk = (node: typeof root): void => {
      places.push(`${node.kind} ${node.span.line}:${node.span.column}+${node.span.length}`);
      if (node.kind === "list") node.items.forEach(walk);
      if (node.kind === "map") for (const { value } of node.entries) walk(value);
    };
    walk(root);
    expect(places).toEqual([
      "map 2:1+2",
      "list 3:3+13",
      "map 3:5+11",
      "list 3:8+8",
      "scalar 3:9+1",
      "scalar 3:12+3",
    ]);
  });

  test.each(mistakes)("rejects the invalid YAML %j at line:column %s", (text, place, part) => {
    const { span, message, code } = parseErrorOf(text);
    expect(code).toBe("bad-yaml");
    expect(`${span?.line}:${span?.column}`).toBe(place);
    expect(message).toContain(part);
  });

  test("limits alias expansion", () => {
    expect(parseErrorOf(bomb).why).toContain("at most 2000000 values");
    expect(parseErrorOf(bomb).message).toContain("aliases expand");
    const merges = Array.from(
      { length: 40 },
      (_, at) => `m${at}: &m${at} {${at > 0 ? `<<: *m${at - 1}, ` : ""}k${at}: 1}`,
    );
    expect(() => parseYaml(merges.join("\n"), "x.yml")).not.toThrow();
  });

  test("rejects input that is too large", () => {
    expect(parseErrorOf(`a: ${"x".repeat(10_000_001)}`).message).toContain("characters");
  });
});

test("each of 1,000 mutated files yields an inventory or an error with a source position", async () => {
  const before = process.memoryUsage().heapUsed;
  await fc.assert(
    fc.property(mutatedYaml, (text) => {
      try {
        parseYamlInventory(parseYaml(text, "x.yml"), "x.yml", new InventoryBuilder());
      } catch (error) {
        expect(error).toBeInstanceOf(ProvisionError);
        expect((error as ProvisionError).span?.line).toBeGreaterThan(0);
      }
    }),
    { numRuns: 1000 },
  );
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(300_000_000);
});

test.each<[string, object]>([
  ["!!bool 'yes'", { value: true }],
  ["!!float '1'", { value: 1, float: true }],
  ["1:30.5", { value: 90.5, float: true }],
  ["-.inf", { value: Number.NEGATIVE_INFINITY, float: true }],
  [".nan", { value: Number.NaN, float: true }],
  ["2026-01-02", { value: "2026-01-02", time: true }],
  ["!!timestamp '2026-01-02'", { time: true }],
  ["9", { value: 9 }],
  ["FALSE", { value: false }],
])("the scalar %s parses as %j", (text, node) => expect(parseYaml(text, "x.yml")).toMatchObject(node));

test.each(["!!bool '1'", "!!int 'yes'", "!!float 'x'"])(
  "a value that does not match its tag is rejected: %s",
  (text) => {
    expect(() => parseYaml(text, "x.yml")).toThrow(ProvisionError);
  },
);

test.each<[string, unknown]>([
  ["[1e3]", [1000]],
  ["[1e3, a]", ["1e3", "a"]],
  ['{"a": 1e3}', { a: 1000 }],
  ["a: [1e3]", { a: ["1e3"] }],
  ["!unsafe 1", "1"],
  ["!!binary aGk=", "hi"],
  ["!!null x", null],
  ["!!map {a: !!seq []}", { a: [] }],
  ["'a'# b", "a"],
  ["a: ['b\nc']\nd: |\n  e\nf: 1", { a: ["b c"], d: "e\n", f: 1 }],
])("%j is parsed as Ansible parses it", (text, value) => {
  expect(sourceNodeToPlainData(parseYaml(text, "x.yml"), scalarToJson)).toEqual(value);
});

test("parser options can disable JSON detection and keep mapping keys as strings", () => {
  expect(sourceNodeToPlainData(parseYaml("[1e3]", "x", undefined, { triesJson: false }))).toEqual(["1e3"]);
  expect(
    sourceNodeToPlainData(parseYaml("{on: 1, 010: 2, 'a b': 3}", "x", undefined, { keysAreText: true })),
  ).toEqual({
    on: 1,
    "010": 2,
    "a b": 3,
  });
});

test("JSON values keep their source positions, but all are at 1:1 if a number in the document has an exponent", () => {
  const places = (text: string) => {
    const node = parseYaml(text, "x");
    return (node.kind === "list" ? node.items : [node]).map(({ span }) => `${span.line}:${span.column}`);
  };
  expect(["[1,\n2]", "[1,\n2e3]", "# nothing"].map(places)).toEqual([
    ["1:2", "2:1"],
    ["1:1", "1:1"],
    ["1:1"],
  ]);
});

test("lists and mappings nest at most 100 levels deep, in values and in keys", () => {
  const nested = (depth: number) => `${"[".repeat(depth)}a${"]".repeat(depth)}`;
  expect(parseYaml(nested(100), "x").kind).toBe("list");
  for (const text of [nested(101), `${"- ".repeat(101)}a`, `${nested(100)}: b`])
    expect(() => parseYaml(text, "x")).toThrow("nested too deeply");
});

test("a source file may have at most ten million characters", () => {
  expect(() => rejectHugeText(" ".repeat(10_000_000), "x")).not.toThrow();
  expect(() => parseYaml(" ".repeat(10_000_001), "x")).toThrow("the file is too large (10000001 characters)");
});

test("a float used as a key stays a float", () => {
  expect(
    scalarToData({ kind: "scalar", value: 8, float: true, span: { file: "", line: 1, column: 1 } }),
  ).toEqual(asFloat(8));
});

test("fromJson preserves floats and Ansible's unsafe and vault markers", () => {
  const span = { file: "", line: 1, column: 1 };
  const scalar = (value: unknown, more = {}) => ({ kind: "scalar", value, span, ...more });
  expect(
    jsonToSourceNode(
      parseJsonData('[1, 1.0, 1.5, "a", {"__ansible_unsafe": "b"}, {"__ansible_vault": "c"}]'),
      span,
    ),
  ).toEqual({
    kind: "list",
    span,
    items: [
      scalar(1),
      scalar(1, { float: true }),
      scalar(1.5, { float: true }),
      scalar("a"),
      scalar("b", { tag: "!unsafe" }),
      scalar("c", { tag: "!vault" }),
    ],
  });
  const maps = [{ a: "b" }, { __ansible_unsafe: 1 }, { __ansible_unsafe: "a", b: 1 }];
  expect(sourceNodeToPlainData(jsonToSourceNode(maps, span))).toEqual(maps);
});

test("vault text is recognized only by the full header at its start", () => {
  expect(
    ["$ANSIBLE_VAULT;1.1", "a: $ANSIBLE_VAULT;1.1", "$ANSIBLE_VAULT_X", " $ANSIBLE_VAULT;"].map(isVaultText),
  ).toEqual([true, false, false, false]);
});

test("source is decoded as UTF-8 without its BOM, and the first invalid byte is reported", () => {
  expect(decodeSourceFile(Buffer.from("\ufeffé\ufffd"), "f")).toBe("é\ufffd");
  const bytes = Buffer.concat([Buffer.from("a\né"), Buffer.from([255, 97, 255, 10, 255])]);
  expect(errorThrownBy(() => decodeSourceFile(bytes, "f")).span).toEqual({ file: "f", line: 2, column: 2 });
});

test("a module's short name is the part after the last dot", () => {
  expect(["community.general.ufw", "ufw"].map(unqualifiedName)).toEqual(["ufw", "ufw"]);
});

test("the source range that an error points to is at least one character long and never extends past the end of its line", () => {
  const source = new SourceText("\nabc", "f");
  expect(
    [source.span(1), source.span(1, 0), source.span(1, 9), source.span(0, 9)].map(({ line, length }) => [
      line,
      length,
    ]),
  ).toEqual([
    [2, 1],
    [2, 1],
    [2, 3],
    [1, 1],
  ]);
});

test("a file that starts with a NUL byte is rejected", () => {
  expect(() => decodeSourceFile(Uint8Array.of(0, 65), "x")).toThrow("a NUL byte");
});

test("JSON surrounded by tabs is accepted, although it is invalid YAML", () => {
  expect(sourceNodeToPlainData(parseYaml('\t{"a"\n:\t1}\n\t', "x"))).toEqual({ a: 1 });
});

test("merged mappings count toward the alias expansion limit", () => {
  const levels = Array.from({ length: 5 }, (_, at) => `a${at + 1}: &a${at + 1} [${`*a${at}, `.repeat(10)}]`);
  const text = `a0: &a0 {<<: {a: 1, b: 1, c: 1, d: 1, e: 1, f: 1}}\n${levels.join("\n")}`;
  expect(() => parseYaml(text, "x")).toThrow("the YAML aliases expand to too many values");
});

test.each<[string, unknown]>([
  ["!!python/unicode 1", "1"],
  ["!!binary w6k=", "é"],
  ["!!set {a}", { a: null }],
  ["!!python/dict {a: 1}", { a: 1 }],
  ["!!omap [a: 1]", [["a", 1]]],
  [' \n{"a": -1.5E3 }', { a: -1500 }],
  ["[0, 1e-05]", [0, 0.00001]],
  ["[&a 1, &a 2, *a]", [1, 2, 2]],
  ["{a: 3, <<: {a: 1}}", { a: 3 }],

  ["!!int 1.9", 1],
  ["! a", "a"],
  ["!!pairs [a: 1]", [["a", 1]]],
  ["!unsafe [1, {a: 2}]", [1, { a: 2 }]],
  ["{010: a}", { 8: "a" }],
])("the YAML %j is parsed into the value %j", (text, value) =>
  expect(sourceNodeToPlainData(parseYaml(text, "x"), scalarToJson)).toEqual(value),
);

test("!vault-encrypted is an alias of !vault, and a duplicate-key warning names the ignored line", () => {
  expect(parseYaml("!vault-encrypted a", "x")).toMatchObject({ tag: "!vault" });
  const said: string[] = [];
  parseYaml("a: 1\nb: 1\nwhen: 1\nwhen: 2", "x", (message) => said.push(message));
  expect(said).toEqual([
    'duplicate key "when": the value on line 3 is ignored; to require several conditions, list them under one "when"',
  ]);
});

test("the source range that an error points to stops at the end of its line, and the quoted line omits a trailing CR", () => {
  const source = new SourceText("a\rb\ncde\r\n", "f");
  expect([source.span(0, 9), source.span(6, 9)]).toEqual([
    { file: "f", line: 1, column: 1, length: 3, sourceLine: "a\rb" },
    { file: "f", line: 2, column: 3, length: 1, sourceLine: "cde" },
  ]);
});

test("errors for oversized, overly nested or binary input give the limit or the position", () => {
  expect(errorThrownBy(() => rejectHugeText("x".repeat(10_000_001), "f"))).toMatchObject({
    span: { file: "f", line: 1, column: 1 },
    why: "the limit for a source file is 10000000 characters",
  });
  expect(parseErrorOf("[".repeat(102)).why).toBe("lists and mappings can be nested at most 100 levels deep");
  expect(errorThrownBy(() => decodeSourceFile(Buffer.from("a\0\0"), "f"))).toMatchObject({
    code: "bad-yaml",
    span: { column: 2 },
  });
  expect(errorThrownBy(() => decodeSourceFile(Buffer.from([255]), "f"))).toMatchObject({
    code: "bad-yaml",
    fix: "iconv -f latin1 -t utf-8 f",
  });
});

test("only the ansible.builtin and ansible.legacy prefixes are stripped from a name", () => {
  expect(["ansible.builtin.a", "ansible.legacy.b", "my_ansible.builtin.c"].map(withoutBuiltinPrefix)).toEqual(
    ["a", "b", "my_ansible.builtin.c"],
  );
});
