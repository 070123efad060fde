import { expect, test } from "vitest";
import { compact } from "../../../src/base/data/compact.ts";
import {
  asInteger,
  Float,
  isJsonObject,
  type KeyValuePair,
  objectOfPairs,
  parseJsonData,
  parsePythonJson,
  preservedPairs,
  pythonJson,
} from "../../../src/base/data/json.ts";
import { ownEntry } from "../../../src/base/data/own-entry.ts";

test.each([
  ["8", 8],
  ["8.5", 8.5],
  ["8.0", new Float(8)],
  ["1E3", new Float(1000)],
  ["-9007199254740993", -9_007_199_254_740_993n],
  ["1e3", new Float(1000)],
  ["12345678901234567890", 12_345_678_901_234_567_890n],
])("the JSON number %s is parsed as in Python", (text, value) => {
  expect(parseJsonData(text)).toEqual(value);
});

test("JSON is written as Python writes it", () => {
  const value = parseJsonData('{"a": [1, 2.0, null], "é": "\u{1f600}", "b": {}}');
  expect(pythonJson(value)).toBe(String.raw`{"a": [1, 2.0, null], "\u00e9": "\ud83d\ude00", "b": {}}`);
});

test("large integers keep their digits, and JSON.stringify writes whole floats as plain numbers", () => {
  const text = String.raw`[12345678901234567891, 8.0, "~\u007f\u00e4\uffff"]`;
  expect(pythonJson(parseJsonData(text))).toBe(text);
  expect(JSON.stringify([12_345_678_901_234_567_891n, new Float(8)])).toBe("[12345678901234567891,8]");
});

test("numeric keys keep their order in JSON that has whitespace around them", () => {
  expect(pythonJson(parseJsonData('{\n\t"9" : 1,\n\t"8"\n: 2, "7": 3}'))).toBe('{"9": 1, "8": 2, "7": 3}');
});

test("compact drops only undefined fields, and ownEntry ignores inherited properties", () => {
  const kept = { a: null, b: 0, c: "", d: false };
  expect(compact<object>({ ...kept, e: undefined })).toStrictEqual(kept);
  expect(["b", "constructor", "__proto__"].map((name) => ownEntry(kept, name))).toEqual([
    0,
    undefined,
    undefined,
  ]);
});

test("isJsonObject rejects arrays, null, floats and strings", () => {
  expect([{}, [], null, new Float(1), "x"].map(isJsonObject)).toEqual([true, false, false, false, false]);
});

test("numeric keys keep their order and their names", () => {
  const text = '{"b": 1, "2": {"a1": 1, "0": 0}, "1": 3}';
  expect([pythonJson(parseJsonData(text)), parseJsonData(text)]).toEqual([text, JSON.parse(text)]);
});

test("a syntax error after a numeric key is reported at the right position", () => {
  expect(() => parseJsonData('{"1": 1 x}')).toThrow("at position 8");
});

test.each<[KeyValuePair[], boolean]>([
  [
    [
      ["b", 1],
      ["-", 2],
      ["1a", 3],
    ],
    false,
  ],
  [
    [
      ["b", 1],
      ["1", 2],
    ],
    true,
  ],
  [
    [
      ["b", 1],
      [true, 2],
    ],
    true,
  ],
])(
  "objectOfPairs keeps a copy of the pairs %j only if a plain object would lose their key order or types (kept: %s)",
  (pairs, isKept) => {
    expect(preservedPairs(objectOfPairs(pairs))).toEqual(isKept ? pairs : undefined);
  },
);

test("an integer becomes a bigint only if a number would lose precision", () => {
  expect([2n ** 53n - 1n, 2n ** 53n].map(asInteger)).toEqual([2 ** 53 - 1, 2n ** 53n]);
});

test("numeric keys keep their order in JSON without whitespace", () => {
  expect(pythonJson(parseJsonData('{"b":1,"22":2,"1":3}'))).toBe('{"b": 1, "22": 2, "1": 3}');
});

test("NaN and Infinity round-trip as in Python, and malformed uses of them are syntax errors", () => {
  const text = '{"a": [NaN, Infinity, -Infinity, 0.0], "1": "\\\\", "b": NaN, "c": "\\" NaN"}';
  expect(pythonJson(parsePythonJson(text))).toBe(text);
  for (const odd of ["[1NaN]", "[-NaN]", "[Infinity1]", "{NaN: 1}", '["NaN]'])
    expect(() => parsePythonJson(odd), odd).toThrow(SyntaxError);
});
