import { expect, test } from "vitest";
import { splitShellWords } from "../../../src/provisioning/parsing/split-shell-words.ts";

test("splitting a command line gives the offsets of each word, or the offset of a syntax error", () => {
  expect(splitShellWords(" a\t'b c'\td")).toEqual({
    words: [
      { text: "a", start: 1, end: 2 },
      { text: "b c", start: 3, end: 8 },
      { text: "d", start: 9, end: 10 },
    ],
  });
  expect(["a bc#", "a bc'", "a bc\\"].map(splitShellWords)).toMatchObject([{ at: 4 }, { at: 4 }, { at: 4 }]);
});

/** Expected values follow Python's shlex.split. */
test.each<[string, string[] | string]>([
  ["a=1  b # c", ["a=1", "b"]],
  ["a\\ b\\#", ["a b#"]],
  [`a="b 'c'"d ''`, ["a=b 'c'd", ""]],
  ['"a\\"b\\\\c\\d"', ['a"b\\c\\d']],
  ["'a\\\\b\\'c", ["a\\\\b\\c"]],
  ["a\\", "trailing-backslash"],
  ['a"b\\"', "open-quote"],
  ["a#b", "hash-in-word"],
])("%s is split into %j", (line, wanted) => {
  const split = splitShellWords(line);
  expect("words" in split ? split.words.map(({ text }) => text) : split.problem).toEqual(wanted);
});
