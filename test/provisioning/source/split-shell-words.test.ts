import { expect, test } from "vitest";
import { splitShellWords } from "../../../src/provisioning/source/split-shell-words.ts";

/** As shlex.split has them. */
test.each<[string, string[] | string]>([
  ["a=1  b # c", ["a=1", "b"]],
  ["a\\ b\\#", ["a b#"]],
  [`a="b 'c'"d ''`, ["a=b 'c'd", ""]],
  ['"a\\"b\\\\c\\d"', ['a"b\\c\\d']],
  ["'a\\\\b\\'c", ["a\\\\b\\c"]],
  ["a\\", "trailing-backslash"],
  ['a"b\\"', "open-quote"],
  ["a#b", "hash-in-word"],
])("%s is cut into %j", (line, wanted) => {
  const split = splitShellWords(line);
  expect("words" in split ? split.words.map(({ text }) => text) : split.problem).toEqual(wanted);
});
