import { expect, test } from "vitest";
import { encodeText } from "../../../../src/provisioning/module-kit/files/encode-text.ts";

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
  // Multibyte encodings such as Shift JIS are not supported.
  ["日", "shift_jis", undefined],
  ["\uFFFD", "shift_jis", undefined],
  ["a", "utf-16be", "0061"],
  ["a", "utf-32", undefined],
  ["a", "klingon", undefined],
  ["a", "utf16le", "6100"],
  ["a", "UTF16-BE", "0061"],
  ["a", "UTF16", "fffe6100"],
  ["a", "utf8_sig", "efbbbf61"],
  ["\x7f", "ASCII", "7f"],
  ["\x80", "ASCII", undefined],
  ["\x80ÿ", "ISO_8859_1", "80ff"],
  ["\x80", "iso8859-1", "80"],
  ["Ā", "latin1", undefined],
  ["€", "Latin_1", undefined],
  ["ł", "latin-2", "b3"],
  ["я", "cp1251", "ff"],
  ...["utf-8", "utf-16", "utf-16le", "utf-16be", "utf-8-sig", "latin1"]
    .flatMap((name) => [`x${name}`, `${name}x`])
    .map((name): [string, string, undefined] => ["a", name, undefined]),
])("the string %s in the encoding %s gives the hex bytes %s", (text, encoding, hex) => {
  const bytes = encodeText(text, encoding);
  expect(bytes && Buffer.from(bytes).toString("hex")).toBe(hex);
});
