/** The expected values come from Python's ast.literal_eval. Input that it rejects stays a string. */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import type { JsonValue } from "../../../src/base/data/json.ts";
import { reprFloat } from "../../../src/base/data/repr-float.ts";
import { scalarToJson, sourceNodeToPlainData } from "../../../src/provisioning/parsing/to-plain.ts";
import { parseLiteralOrString, parsePythonLiteral } from "../../../src/provisioning/python-compat/literal.ts";
import { pythonJson, pythonRepr, pythonStr } from "../../../src/provisioning/python-compat/print.ts";
import { formatPythonTime } from "../../../src/provisioning/python-compat/python-time.ts";
import { reprData } from "../../../src/provisioning/python-compat/repr.ts";

test.each<[string, JsonValue]>([
  ["True", true],
  ["False", false],
  ["None", null],
  ["true", "true"],
  ["5", 5],
  ["-5", -5],
  ["+5", 5],
  ["0x1F", 31],
  ["-0b101", -5],
  ["0o17", 15],
  ["1_000", 1000],
  ["'open", "'open"],
  ["'\\q'", "\\q"],
  ["'\\x4'", "'\\x4'"],
  ["'\\xzz'", "'\\xzz'"],
  ["'\\U00110000'", "'\\U00110000'"],
  ["'\\U0010ffff'", "\u{10ffff}"],
  ["[1 2]", "[1 2]"],
  ["{'a': 1 'b': 2}", "{'a': 1 'b': 2}"],
  ["{'a': 1, 'b' 2}", "{'a': 1, 'b' 2}"],
  ["{'a': 1, 'b': 2,}", { a: 1, b: 2 }],
  ["{[1]: 2}", "{[1]: 2}"],
  ["01", "01"],
  ["1__0", "1__0"],
  ["1.5", 1.5],
  [".5", 0.5],
  ["5.", 5.0],
  ["1e3", 1000.0],
  ["1E-2", 0.01],
  ["'a\\nb'", "a\nb"],
  ['r"a\\nb"', "a\\nb"],
  ["u'x'", "x"],
  ["'a' 'b'", "ab"],
  ['"it\'s"', "it's"],
  ["'''a'b'''", "a'b"],
  ["'open", "'open"],
  ["[1, 'a', (True, None), {'k': [False]}]", [1, "a", [true, null], { k: [false] }]],
  ["(1,)", [1]],
  ["(1)", 1],
  ["()", []],
  ["[]", []],
  ["{}", {}],
  ["[1,]", [1]],
  ["[1,,2]", "[1,,2]"],
  ["{'a': 1, 'b': {'c': 'd'}}", { a: 1, b: { c: "d" } }],
  ["{'a' 1}", "{'a' 1}"],
  ["[1, 2", "[1, 2"],
  ["5 # why", 5],
  ["5 6", "5 6"],
  ["a b", "a b"],
  ["1.2.3", "1.2.3"],
  ["'\\x41\\u00e9\\101'", "AéA"],
  ["  7  ", 7],
])("the literal %j is parsed as %j", (text, value) => {
  expect(
    sourceNodeToPlainData(parseLiteralOrString(text, { file: "hosts", line: 1, column: 1 }), scalarToJson),
  ).toEqual(value);
});

const nodeOf = (text: string) => parseLiteralOrString(text, { file: "", line: 1, column: 1 });

test.each([
  "[1, -1, 1.0, 0.0, -0.0, 0.0001, 1e-05, 1000000000000000.0, 1e+16, 1.5e+100, -9007199254740993]",
  "{'a': (), 1: (1,), 2: (None, True, False), 'b': {}}",
  String.raw`["it's", 'a"b', 'a\'"b', '\t\n\r\\', '\x00\xad\u0600\u2028\U000e0001 é']`,
])("repr() reproduces the literal %s", (text) => {
  expect([pythonRepr(nodeOf(text)), pythonStr(nodeOf(text))]).toEqual([text, text]);
});

test("pythonStr leaves strings unquoted, and reprData formats JavaScript values like Python's repr()", () => {
  expect(["'a'", "1.0", "None"].map((text) => pythonStr(nodeOf(text)))).toEqual(["a", "1.0", "None"]);
  expect(reprData({ "it's": 1.5, b: {} })).toBe(`{"it's": 1.5, 'b': {}}`);
  expect(pythonJson({ kind: "scalar", value: Number.NaN, span: nodeOf("").span })).toBe("NaN");
  expect(reprData({ a: [null, true, false, 1, "b"] })).toBe("{'a': [None, True, False, 1, 'b']}");
  expect([Number.NaN, 1 / 0, -1 / 0].map(reprFloat)).toEqual(["nan", "inf", "-inf"]);
});

test.each([
  ["{10: [], 9: {}}", '{\n    "9": {},\n    "10": []\n}'],
  [
    "{'10': 1.0, '9': 1, '1': [0.5, None]}",
    '{\n    "1": [\n        0.5,\n        null\n    ],\n    "10": 1.0,\n    "9": 1\n}',
  ],
  [String.raw`{'\U00010000': 1, '\uffff': 2}`, '{\n    "\uffff": 2,\n    "\u{10000}": 1\n}'],
  ["{10: 1, 9: 2, 'a\"': 3}", '{\n    "10": 1,\n    "9": 2,\n    "a\\"": 3\n}'],
  ["[1e999, -1e999]", "[\n    Infinity,\n    -Infinity\n]"],
])("json.dumps() sorts and indents %s", (text, json) => expect(pythonJson(nodeOf(text))).toBe(json));

describe("parsing a Python literal and printing it again, like repr(literal_eval(…))", () => {
  const span = { file: "", line: 1, column: 1 };
  const again = (text: string) => {
    const node = parsePythonLiteral(text, span);
    return node && pythonRepr(node);
  };
  test.each([
    ["+1e-3", "0.001"],
    ["1e-3", "0.001"],
    ["- 1_0e-1", "-1.0"],
    ["(1,)", "(1,)"],
    ["1, ", "(1,)"],
    ["1, # one", "(1,)"],
    ["[1 ,\n2 ] # two", "[1, 2]"],
    ["'''a\nb'''", "'a\\nb'"],
    ["'\\u0100\\u0378\\xad\\U000e0001'", "'Ā\\u0378\\xad\\U000e0001'"],
    ["{1}", "[1]"],
    ["-12345678901234567890", "-12345678901234567890"],
    ["{(1, 2), 3}", "[(1, 2), 3]"],
    ...["{1, [2]}", "{(1, [2])}", "{{}}", "{1 2}", "(1 2)", "'a\nb'", "'a\\", "[1]\n, 2", "1\n, 2"].map(
      (text) => [text, undefined],
    ),
  ])("turns %j into %s", (text = "", printed) => expect(again(text)).toBe(printed));

  test("allows brackets nested ninety levels deep, and does not count sibling brackets as nesting", () => {
    const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);
    expect([again(nested(90)), again(nested(91))]).toEqual([nested(90), undefined]);
    expect(again(`[${"[], ".repeat(100)}]`)).toBeDefined();
  });

  test("wraps an !unsafe string in JSON as Ansible does", () => {
    expect(pythonJson({ kind: "scalar", value: "x", tag: "!unsafe", span })).toBe(
      '{\n    "__ansible_unsafe": "x"\n}',
    );
  });

  test("sorts a JSON key before longer keys that start with it", () => {
    expect(Object.keys(JSON.parse(pythonJson(parseLiteralOrString("{'ab': 1, 'a': 2}", span))))).toEqual([
      "a",
      "ab",
    ]);
  });
});

test("a time is formatted in the local time zone", () => {
  const zone = vi.spyOn(Date.prototype, "getTimezoneOffset").mockReturnValue(-120);
  onTestFinished(() => zone.mockRestore());
  expect(formatPythonTime(Date.UTC(2026, 0, 2, 3, 4, 5, 678))).toBe("2026-01-02 05:04:05.678000");
});

test.each([
  [String.raw`"a\"b"`, `'a"b'`],
  [String.raw`R'\n' U'a'`, String.raw`'\\na'`],
  ['"""a"b"""', `'a"b'`],
  [String.raw`'\7\1011\xa0\u2029'`, String.raw`'\x07A1\xa0\u2029'`],
  [String.raw`'\N{DASH}'`, String.raw`"'\\N{DASH}'"`],
  ["[0X1f, 0O17, 0B11, 1_0_0, -0, 1E2]", "[31, 15, 3, 100, 0, 100.0]"],
  ["{1: 1, '1': 2, 1: 3}", "{1: 3, '1': 2}"],
  ["1, 'a'", "(1, 'a')"],
  ["00.5", "0.5"],
  ["01e1", "10.0"],
  ["-010", "'-010'"],
  ["0xE", "14"],
  ["5 #", "5"],
  ["[1, #\n 2]", "[1, 2]"],
  ["'\\x4z'", `"'\\\\x4z'"`],
  ["'\\x-1'", `"'\\\\x-1'"`],
  ["'\\a\\b\\f\\r\\t\\v\\\n\\U000e0001'", "'\\x07\\x08\\x0c\\r\\t\\x0b\\U000e0001'"],
  ["'\\U0001d173'", "'\\U0001d173'"],
])("the repr of %j is %s", (text, repr) => expect(pythonRepr(nodeOf(text))).toBe(repr));

test("a wrapped !unsafe string in JSON is indented for its depth", () => {
  expect(pythonJson([{ kind: "scalar", value: "a", tag: "!unsafe", span: nodeOf("").span }])).toBe(
    '[\n    {\n        "__ansible_unsafe": "a"\n    }\n]',
  );
});
