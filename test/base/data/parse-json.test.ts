import { describe, expect, test } from "vitest";
import { parseJson } from "../../../src/base/data/parse-json.ts";
import fc from "../../support/property.ts";

const nested = (depth: number): string => `${"[".repeat(depth)}${"]".repeat(depth)}`;

describe("untrusted JSON", () => {
  test("is parsed as by JSON.parse, even with brackets in its strings", async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 5 }), (value) => {
        const text = JSON.stringify(value);
        expect(parseJson(text)).toEqual(JSON.parse(text));
      }),
    );
    for (const text of ["[", "{", "\\", '"', '\\"', "a\\\\", '\\"[', '\\\\"[']) {
      const many = text.repeat(1_000);
      expect(parseJson(JSON.stringify({ [many]: many }))).toEqual({ [many]: many });
    }
  });

  test("is rejected before parsing if it is nested too deeply or has too many arrays and objects", () => {
    expect(parseJson(nested(100))).toHaveLength(1);
    expect(() => parseJson(nested(101))).toThrow(SyntaxError);
    expect(() => parseJson("[".repeat(16 * 2 ** 20))).toThrow("levels of nested");
    expect(() => parseJson(`[${"{},".repeat(1_000_000)}0]`)).toThrow("more than 1000000 arrays");
  });

  test("is rejected if a single object has too many fields, but not for the total number of fields", () => {
    const wide = (fields: number): string =>
      `{${Array.from({ length: fields }, (_, index) => `"${index}":":"`).join()}}`;
    expect(parseJson(`[${wide(60_000)},${wide(60_000)}]`)).toHaveLength(2);
    expect(() => parseJson(`{"labels":${wide(100_001)}}`)).toThrow("more than 100000 fields in one object");
  });

  test.each(["", "[", '"', '"\\"', "{]"])("the malformed text %j throws a SyntaxError", (text) => {
    expect(() => parseJson(text)).toThrow(SyntaxError);
  });
});

test("the limits count only unclosed brackets and ignore the contents of strings", () => {
  expect(parseJson(`[${`${nested(99)},{},`.repeat(3)}0]`)).toHaveLength(7);
  for (const text of ['""', '"]"', '"\\\\"', '"\\"]"'])
    expect(() => parseJson(`[${text},${nested(100)}]`), text).toThrow("levels of nested");
  expect(parseJson(`{${'"":0,'.repeat(99_999)}"":1}`)).toEqual({ "": 1 });
  expect(() => parseJson(`{${'"":0,'.repeat(100_000)}"":1}`)).toThrow("fields in one object");
});

test.each(["[]", "{}", '""', '"["', '"\\\\"', '"\\"["', '{"a":[]}'])(
  "the nesting limit stays at exactly 100 levels after an earlier array element such as %s",
  (text) => {
    const objects = (depth: number) => `${'{"a":'.repeat(depth)}0${"}".repeat(depth)}`;
    for (const inner of [nested, objects]) {
      expect(parseJson(`[${text},${inner(99)}]`)).toHaveLength(2);
      expect(() => parseJson(`[${text},${inner(100)}]`)).toThrow("levels of nested");
    }
  },
);

test("a million arrays are within the limit", () => {
  // The first character is already invalid, so the parser does not have to build the arrays.
  expect(() => parseJson(`x${"[]".repeat(1_000_000)}`)).toThrow("Unexpected token");
});
