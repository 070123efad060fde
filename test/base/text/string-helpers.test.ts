/** Tests the small string helpers in base/. */

import { homedir } from "node:os";
import { describe, expect, test } from "vitest";
import { expandHome } from "../../../src/base/files/expand-home.ts";
import { basicAuthHeader } from "../../../src/base/http/basic-auth.ts";
import { isPort } from "../../../src/base/http/is-port.ts";
import { percentDecoded } from "../../../src/base/http/percent-decoded.ts";
import { proxyVariables } from "../../../src/base/http/proxy-variables.ts";
import { foldLines } from "../../../src/base/text/fold-lines.ts";
import { parseNamedFields } from "../../../src/base/text/named-fields.ts";
import { shellQuote, shellQuoteArgv } from "../../../src/base/text/shell-quote.ts";
import { decodeHostText, encodeHostText } from "../../../src/base/text/surrogate-escape.ts";
import { isPlainVariableName } from "../../../src/base/text/variable-name.ts";

describe("bytes from a host decode as with Python's surrogateescape, and encode back unchanged", () => {
  test.each([
    ["plain text", "61c3a4", "aä"],
    ["a byte order mark", "efbbbf61", "\ufeffa"],
    ["invalid start bytes", "6180ff62", "a\udc80\udcffb"],
    ["the lowest two-byte character after an invalid byte", "ffc280", "\udcff\u0080"],
    ["the lowest three-byte character after an invalid byte", "ffe0a080", "\udcff\u0800"],
    ["the lowest four-byte character after an invalid byte", "fff0908080", "\udcff\u{10000}"],
    ["valid characters around an invalid byte", "c3a4ff7fc3b6", "ä\udcff\x7fö"],
    ["a truncated character", "61e282", "a\udce2\udc82"],
    ["an overlong encoding of a slash", "c0af", "\udcc0\udcaf"],
    [
      "characters whose low surrogate looks like an escaped byte",
      "f0908280f48fb3bfff",
      "\u{10080}\u{10fcff}\udcff",
    ],
    [
      "an escaped byte before a character whose low surrogate looks like one",
      "fff0908280",
      "\udcff\u{10080}",
    ],
  ])("decoding and encoding restores the bytes of %s", (_, hex, text) => {
    expect([decodeHostText(Buffer.from(hex, "hex")), encodeHostText(text).toString("hex")]).toEqual([
      text,
      hex,
    ]);
  });
});

test.each([
  ["text that fits is unchanged", "one   two", 9, "one   two"],
  ["a line is filled to its last column", "one two six ten", 7, "one two\nsix ten"],
  ["each line is wrapped separately", "one two\n\nsix", 6, "one\ntwo\n\nsix"],
  ["an indent is kept", "  one two", 6, "  one\n  two"],
  ["a table row continues under its second column", "  -h  show this", 12, "  -h  show\n      this"],
  [
    "a command continues with an indent and keeps bracketed options together",
    "provision x [-i FILE]",
    16,
    "provision x\n  [-i FILE]",
  ],
  ["an indented command continues with a deeper indent", " provision x y", 12, " provision x\n   y"],
  ["a short remark in brackets is not split", `a [${"x".repeat(26)} y]`, 9, `a\n[${"x".repeat(26)} y]`],
  ["a longer remark in brackets is split", `a [${"x".repeat(27)} y]`, 9, `a\n[${"x".repeat(27)}\ny]`],
  [
    "a sentence that starts with a command continues without an indent",
    "provision x does it.",
    12,
    "provision x\ndoes it.",
  ],
  ["two spaces inside a line do not start a column", "one two  six ten", 12, "one two six\nten"],
  [
    "a line that only ends with a command continues without an indent",
    "see provision x y",
    15,
    "see provision x\ny",
  ],
  ["a long word is not broken", "a /very/long/path", 5, "a\n/very/long/path"],
])("text is wrapped to the given width at word boundaries (case: %s)", (_, text, columns, folded) => {
  expect(foldLines(text, columns)).toBe(folded);
});

test("parseNamedFields keeps empty values and values that look like fields", () => {
  expect(parseNamedFields("one=a b=c\ttwo=\t=x\tno name=y\tsix=6")).toEqual({
    one: "a b=c",
    two: "",
    six: "6",
  });
  expect(parseNamedFields("Mode_2= x ")).toEqual({ Mode_2: " x " });
});

test("only a leading ~ or ~/ expands to the home directory", () => {
  const paths = ["~", "~/a", "~ann/a", "a/~/b", "a~"];
  expect(paths.map((path) => expandHome(path, "/$&"))).toEqual(["/$&", "/$&/a", "~ann/a", "a/~/b", "a~"]);
  expect(expandHome("~/a")).toBe(`${homedir()}/a`);
});

test("Basic credentials are encoded as UTF-8 in standard, padded base64", () => {
  expect(["test:123£", "???>>>"].map(basicAuthHeader)).toEqual(["Basic dGVzdDoxMjPCow==", "Basic Pz8/Pj4+"]);
});

test("a plain variable name has only ASCII letters, digits and underscores, and does not start with a digit", () => {
  const plain = ["a", "Z", "_", "aB_9"];
  expect([...plain, "", "9a", "a-b", "a.b", "a b", "a\n", "-a", "ä"].filter(isPlainVariableName)).toEqual(
    plain,
  );
});

test("percent-decoding decodes once, and leaves a plus sign and a lone % unchanged", () => {
  const parts = ["a%40b%2Fc%20%c3%a4", "%2540", "a+b", "100%", "%zz%41"];
  expect(parts.map(percentDecoded)).toEqual(["a@b/c ä", "%40", "a+b", "100%", "%zzA"]);
});

test("only shell-safe characters are left unquoted, and embedded quotes are preserved", () => {
  const ascii = Array.from({ length: 128 }, (_, code) => String.fromCharCode(code));
  const bare = ascii.filter((char) => shellQuote(`a${char}b`) === `a${char}b`);
  expect(bare.join("").replace(/[a-z\d]/gi, "")).toBe("%+,-./:=@_");
  expect(shellQuoteArgv(["echo", "", "'a'"])).toBe(String.raw`echo '' ''\''a'\'''`);
});

test("a proxy without :// gets http://, and a lowercase proxy variable wins even if it is empty", () => {
  expect(proxyVariables({ http_proxy: "httpd:1", https_proxy: "", HTTPS_PROXY: "b:2" })).toMatchObject({
    http_proxy: "http://httpd:1",
    https_proxy: "",
  });
  expect(proxyVariables({ https_proxy: "socks5://a" }).https_proxy).toBe("socks5://a");
});

test("a port is an integer from 1 to 65535", () => {
  expect([0, 1, 1.5, 65_535, 65_536].filter(isPort)).toEqual([1, 65_535]);
});

test("proxy variables may be lowercase or uppercase, with or without a scheme; lowercase wins, as in curl", () => {
  const env = { http_proxy: "a:1", HTTP_PROXY: "b:2", HTTPS_PROXY: "https://c:3", NO_PROXY: "d,e" };
  expect([proxyVariables(env), proxyVariables({})]).toEqual([
    { http_proxy: "http://a:1", https_proxy: "https://c:3", no_proxy: "d,e" },
    { http_proxy: "", https_proxy: "", no_proxy: "" },
  ]);
});
