import { expect, test } from "vitest";
import { encodeText } from "../../../src/provisioning/module-kit/encode-text.ts";

test.each([
  ["é", "utf-8", "c3a9"],
  ["é", "UTF8", "c3a9"],
  ["é", "utf_16_le", "e900"],
  ["é", "latin-1", "e9"],
  ["é", "iso8859-1", "e9"],
  ["a", "ascii", "61"],
  ["é", "ascii", undefined],
  ["é", "us-ascii", undefined],
  ["é", "utf-16", "fffee900"],
  ["é", "utf-8-sig", "efbbbfc3a9"],
  ["€", "latin1", undefined],
  ["€", "cp1252", "80"],
  ["€", "iso-8859-15", "a4"],
  // Letters of more than one byte are for nobody to write here.
  ["日", "shift_jis", undefined],
  ["\uFFFD", "shift_jis", undefined],
  ["a", "utf-16be", "0061"],
  ["a", "utf-32", undefined],
  ["a", "klingon", undefined],
])("%s in %s is %s", (text, encoding, hex) => {
  const bytes = encodeText(text, encoding);
  expect(bytes && Buffer.from(bytes).toString("hex")).toBe(hex);
});
