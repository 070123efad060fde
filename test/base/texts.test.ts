/** Text as hosts send it, and as a narrow window shows it. */
import { describe, expect, test } from "vitest";
import { foldLines } from "../../src/base/fold-lines.ts";
import { decodeHostText, encodeHostText } from "../../src/base/host-text.ts";

describe("a host's bytes are read as Python's surrogateescape reads them, and go back as they came", () => {
  test.each([
    ["plain text", "61c3a4", "aä"],
    ["a byte order mark", "efbbbf61", "\ufeffa"],
    ["bytes that begin nothing", "6180ff62", "a\udc80\udcffb"],
    ["the first character of two bytes, after such a byte", "ffc280", "\udcff\u0080"],
    ["the first of three", "ffe0a080", "\udcff\u0800"],
    ["the first of four", "fff0908080", "\udcff\u{10000}"],
    ["a character that is cut off", "61e282", "a\udce2\udc82"],
    ["a slash that is written too long", "c0af", "\udcc0\udcaf"],
    ["characters whose second half looks like an escape", "f0908280f48fb3bfff", "\u{10080}\u{10fcff}\udcff"],
    ["an escape before such a character", "fff0908280", "\udcff\u{10080}"],
  ])("%s", (_, hex, text) => {
    expect([decodeHostText(Buffer.from(hex, "hex")), encodeHostText(text).toString("hex")]).toEqual([
      text,
      hex,
    ]);
  });
});

test.each([
  ["what fits stays as it is", "one   two", 9, "one   two"],
  ["a line is filled to its last column", "one two six ten", 7, "one two\nsix ten"],
  ["each line is folded by itself", "one two\n\nsix", 6, "one\ntwo\n\nsix"],
  ["an indent is kept", "  one two", 6, "  one\n  two"],
  ["a row goes on below its second column", "  -h  show this", 12, "  -h  show\n      this"],
  [
    "a command goes on further in, with whole brackets",
    "provision x [-i FILE]",
    16,
    "provision x\n  [-i FILE]",
  ],
  ["a sentence about a command does not", "provision x does it.", 12, "provision x\ndoes it."],
  ["a long word is not broken", "a /very/long/path", 5, "a\n/very/long/path"],
])("in a narrow window %s", (_, text, columns, folded) => {
  expect(foldLines(text, columns)).toBe(folded);
});
