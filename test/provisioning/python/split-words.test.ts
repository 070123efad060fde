import { expect, test } from "vitest";
import { splitLines } from "../../../src/provisioning/python/split-lines.ts";
import { splitWords } from "../../../src/provisioning/python/split-words.ts";

test.each([
  [String.raw`'a\"b\\' "c\"d\\e\$f" g\ h\$ ''`, ['a\\"b\\\\', 'c"d\\e\\$f', "g h$", ""]],
  ["a\tb\rc\nd  e\\", ["a", "b", "c", "d", "e\\"]],
])("the words of %j are %j", (text, words) => expect(splitWords(text)).toEqual({ words }));

test("a quote that stays open is named, and the other one stands for itself within it", () => {
  expect([`a "b'`, `'b"`].map(splitWords)).toMatchObject([
    { refused: 'a " is never closed', fix: expect.any(String) },
    { refused: "a ' is never closed" },
  ]);
  expect(splitWords(`a"b 'c"d`)).toEqual({ words: ["ab 'cd"] });
});

test("empty lines are lines, and no text has none", () => {
  expect(["\n\na\n", ""].map((text) => splitLines(text))).toEqual([["", "", "a"], []]);
});

test("a line ends at all that Python takes for an end", () => {
  const lines = ["\r\n", ..."\r\n\v\f\x1c\x1d\x1e\x85\u2028\u2029", ""].map((end) => `a\x1f${end}`);
  expect(splitLines(lines.join(""), true)).toEqual(lines);
  expect(splitLines(lines.join(""))).toEqual(lines.map(() => "a\x1f"));
});
