import { describe, expect, test, vi } from "vitest";
import { parseLiteralOrString } from "../../../src/provisioning/python-compat/literal.ts";
import type { PrintValue } from "../../../src/provisioning/python-compat/print.ts";
import { formatInventoryYaml } from "../../../src/provisioning/python-compat/yaml.ts";
import { chooseScalarStyle, yamlEscapeOf } from "../../../src/provisioning/python-compat/yaml-scalar.ts";
import {
  writeYaml,
  type YamlNode,
  type YamlOptions,
} from "../../../src/provisioning/python-compat/yaml-writer.ts";

const shared = ["a", "b"];
const span = { file: "f", line: 1, column: 1 };
const vault = { kind: "scalar", value: "$ANSIBLE_VAULT;1.1;AES256\n3132\n", tag: "!vault", span } as const;
const long = "x".repeat(40);

/** The expected output comes from PyYAML with libyaml. */
test.each<[string, PrintValue, string]>([
  [
    "a shared value is written once, with an anchor",
    new Map([["k", [shared, shared]]]),
    "k:\n- &id001\n  - a\n  - b\n- *id001\n",
  ],
  [
    "anchors are numbered by sorted keys, and keep their numbers",
    new Map<string, PrintValue>([
      ["b", [vault, vault]],
      ["a", [shared, shared, shared]],
    ]),
    "a:\n- &id001\n  - a\n  - b\n- *id001\n- *id001\nb:\n- &id002 !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3132\n- *id002\n",
  ],
  [
    "floats use YAML notation",
    [1e-7, 1.5e-7, 1 / 0, -1 / 0, Number.NaN],
    "- 1.0e-07\n- 1.5e-07\n- .inf\n- -.inf\n- .nan\n",
  ],
  [
    "a line is eighty columns wide",
    [`${"x".repeat(78)} a`, `${"x".repeat(79)} a`],
    `- ${"x".repeat(78)} a\n- ${"x".repeat(79)}\n  a\n`,
  ],
  [
    "a key of more than 128 characters is written after a question mark",
    new Map([
      ["x".repeat(128), 1],
      ["y".repeat(129), 2],
    ]),
    `${"x".repeat(128)}: 1\n? ${"y".repeat(129)}\n: 2\n`,
  ],
  ["a vault value keeps its line breaks", [vault], "- !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3132\n"],
  ["a long line is folded at a space", [`${long} ${long} ${long}`], `- ${long} ${long}\n  ${long}\n`],
  ["a line is not folded at a trailing space", [`${long} ${long} `], `- '${long} ${long} '\n`],
  ["a line is not folded at a double space", [`${long} ${long}  b c`], `- ${long} ${long}  b\n  c\n`],
  [
    "a double-quoted string is folded with an escape",
    [`\t${long} ${long}  b`],
    `- "\\t${long} ${long}\n  \\ b"\n`,
  ],
])("%s", (_what, value, written) => {
  expect(formatInventoryYaml(value)).toBe(written);
});

/** The expected quoting comes from libyaml, in block and in flow context. */
test.each<[string, string, string, readonly string[]]>([
  ["needs no quoting", "plain", "plain", ["0o7", "1e3", "a#b", "-a", "--", "..", "a\xa0b", "\xa0a"]],
  ["contains flow indicators", "plain", "single", ["a:b", "?a", ":a", "a]", "a}", "a,b", "a?"]],
  [
    "would parse as another YAML type",
    "single",
    "single",
    ["", "~", "yes", "017", "1:30", ".5", ".inf", "2020-01-01", "="],
  ],
  [
    "contains YAML syntax",
    "single",
    "single",
    ["a:", "a: b", "a #b", "- a", "-", "? a", "---a", "...", "@a"],
  ],
  [
    "begins with an indicator character",
    "single",
    "single",
    [..."#,[]{}&*!|>'\"%`"].map((mark) => `${mark}a`),
  ],
  ["has an opening bracket", "plain", "single", ["a[", "a{"]],
  ["has leading or trailing spaces or line breaks", "single", "single", [" a", "a ", "a\n", "a b\nc"]],
  [
    "needs escapes",
    "double",
    "double",
    ["a\tb", "a\n b", "a \nb", "a\x85b", "\x7f", "a\ufeffb", "\u{1f600}"],
  ],
])(
  "a string that %s has the style %s in block context and %s in flow context",
  (_what, block, flow, texts) => {
    for (const text of texts) {
      expect([text, chooseScalarStyle(text, { inFlow: false, unicode: true })]).toEqual([text, block]);
      expect([text, chooseScalarStyle(text, { inFlow: true, unicode: true })]).toEqual([text, flow]);
    }
  },
);

test.each([
  ['a "\\\n\t', 'a \\"\\\\\\n\\t', 'a \\"\\\\\\n\\t'],
  ["\x7f\x85\xa0\xe9", "\\x7F\\N\xa0\xe9", "\\x7F\\N\\_\\xE9"],
  ["\u0100\u2028\ufeff\ufffd\uffff", "\u0100\\L\\uFEFF\ufffd\\uFFFF", "\\u0100\\L\\uFEFF\\uFFFD\\uFFFF"],
  ["\0\x01\x07\b\v\f\r\x1b\u2029", "\\0\\x01\\a\\b\\v\\f\\r\\e\\P", "\\0\\x01\\a\\b\\v\\f\\r\\e\\P"],
  ["\u{10000}", "\\U00010000", "\\U00010000"],
])(
  "%j is written with YAML escape sequences in double quotes, with and without allow_unicode",
  (text, unicode, ascii) => {
    const write = (allowed: boolean): string =>
      [...text].map((char) => yamlEscapeOf(char, allowed) ?? char).join("");
    expect([write(true), write(false)]).toEqual([unicode, ascii]);
  },
);

describe("output at a width of twelve columns matches libyaml's", () => {
  function nodeOf(value: unknown): YamlNode<unknown> {
    if (Array.isArray(value)) return { is: "list", items: value };
    if (typeof value === "object" && value !== null) return { is: "map", entries: Object.entries(value) };
    return { is: typeof value === "string" ? "text" : "word", text: String(value) };
  }
  const optionsOf = (style: YamlOptions["style"]) => ({ indent: 2, width: 12, style, allowUnicode: true });

  test.each<[string, unknown, YamlOptions["style"], string]>([
    [
      "a multiline key is written after a question mark",
      { "a\nb": ["c"], "d\ne": { f: 1 } },
      "block",
      "? 'a\n\n  b'\n: - c\n? 'd\n\n  e'\n: f: 1\n",
    ],
    [
      "a multiline key is written after a question mark in flow style too",
      { "a\nb": 1, c: 2 },
      "flow",
      "{? 'a\n\n    b' : 1, c: 2}\n",
    ],
    [
      "the colon after a multiline key moves to the next line if the line is full",
      { "a\nbcccccccccccccc": 1, dddddddddddddd: 2 },
      "flow",
      "{? 'a\n\n    bcccccccccccccc'\n  : 1, dddddddddddddd: 2}\n",
    ],
    [
      "a multiline key is folded",
      { "one two three four\nfive six": 1 },
      "block",
      "? 'one two three\n  four\n\n  five six'\n: 1\n",
    ],
    [
      "a plain key is not folded",
      { "one two three four five": "a" },
      "block",
      "one two three four five: a\n",
    ],
    [
      "in flow style, a plain key is not folded but its value is",
      { "one two three four": "five six seven eight nine" },
      "flow",
      "{one two three four: five\n    six seven\n    eight nine}\n",
    ],
    [
      "items of a flow sequence are folded",
      ["one two three four five six"],
      "flow",
      "[one two three\n    four five\n    six]\n",
    ],
    [
      "a flow sequence continues on an indented line",
      ["aaaaaaaa", "bbbbbbbb", "cccccccc"],
      "flow",
      "[aaaaaaaa, bbbbbbbb,\n  cccccccc]\n",
    ],
    [
      "a top-level string continues on an indented line",
      "one two three four five six",
      "block",
      "one two three\n  four five six\n",
    ],
    [
      "a line break in a string is doubled",
      ["a\nb", "c\n\nd", "e\n"],
      "block",
      "- 'a\n\n  b'\n- 'c\n\n\n  d'\n- 'e\n\n  '\n",
    ],
    [
      "leading and trailing spaces are kept in single quotes",
      { kkkkkkkkkkkkkk: " a b ", l: "mmmmmmmmmmmmmm n " },
      "block",
      "kkkkkkkkkkkkkk: ' a\n  b '\nl: 'mmmmmmmmmmmmmm\n  n '\n",
    ],
    [
      "leading and trailing spaces are kept in double quotes",
      { kkkkkkkkkkkkkk: " a\t b ", l: "\tmmmmmmmmmmmmmm n " },
      "block",
      'kkkkkkkkkkkkkk: " a\\t\n  b "\nl: "\\tmmmmmmmmmmmmmm\n  n "\n',
    ],
    [
      "only the first of several spaces may become a line break",
      ["\taaaaaaa     b c", "aaaaaaaaa     b c"],
      "block",
      '- "\\taaaaaaa     b\n  c"\n- aaaaaaaaa     b\n  c\n',
    ],
    [
      "lists can be nested in lists and in maps within lists",
      [[["a"], "b"], { c: [{ d: ["e"] }] }],
      "block",
      "- - - a\n  - b\n- c:\n  - d:\n    - e\n",
    ],
    [
      "a trailing space in double quotes does not become a line break",
      ["\tmmmmmmmmmmmmmm "],
      "block",
      '- "\\tmmmmmmmmmmmmmm "\n',
    ],
    [
      "a quoted key is not folded",
      { "\tone two three four": 1, "@one two three four": 2 },
      "block",
      `"\\tone two three four": 1\n'@one two three four': 2\n`,
    ],
    [
      "only leaf collections are written on one line",
      { a: [1], b: [{ c: 2 }] },
      "leaves",
      "a: [1]\nb:\n- {c: 2}\n",
    ],
    ["an empty string is written as two quotes", { "": "" }, "block", "'': ''\n"],
  ])("%s", (_what, value, style, written) => {
    expect(writeYaml(value, { nodeOf }, optionsOf(style))).toBe(written);
  });

  test.each(["block", "flow"] as const)(
    "the size-limit callbacks receive each collection's size and the total length: %s",
    (style) => {
      const [onMembers, onText] = [vi.fn(), vi.fn()];
      const text = writeYaml({ a: [1, 2] }, { nodeOf, onMembers, onText }, optionsOf(style));
      expect(onMembers.mock.calls).toEqual([[1], [2]]);
      expect(onText).toHaveBeenLastCalledWith(text.replaceAll("\n", "").length);
    },
  );
});

test.each([
  ["{1: [1.0, 1e20, 1, 'é', True]}", "1:\n- 1.0\n- 1.0e+20\n- 1\n- é\n- true\n"],
  ["{'b': 1, 10: 2, 9: 3}", "10: 2\n9: 3\nb: 1\n"],
])("%s is written with its types preserved and its keys sorted", (literal, written) => {
  expect(formatInventoryYaml(parseLiteralOrString(literal, span))).toBe(written);
});

test("a shared vault value or tuple gets an anchor, but a string or an empty tuple does not", () => {
  const twice = (value: PrintValue) => formatInventoryYaml([value, value]);
  expect(["a", "()", "(1,)"].map((text) => twice(parseLiteralOrString(text, span)))).toEqual([
    "- a\n- a\n",
    "- []\n- []\n",
    "- &id001\n  - 1\n- *id001\n",
  ]);
  expect(twice(vault)).toBe("- &id001 !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3132\n- *id001\n");
  expect(formatInventoryYaml(vault)).toBe("!vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3132\n");
});

test("single quotes are doubled, and strings that look like numbers, booleans or null are quoted", () => {
  expect(formatInventoryYaml(["'a'b'", { ...vault, value: "a\nb" }])).toBe(
    "- '''a''b'''\n- !vault |-\n  a\n  b\n",
  );
  const texts =
    "null Null NULL Yes YES no No NO true True TRUE false False FALSE on On ON off Off OFF << 0b1 -0b1 0 1_0 0x1F 1.5e+3 .5e-1 1:30.5 -.Inf .INF .nan .NaN .NAN 2026-1-2T3:04:05".split(
      " ",
    );
  expect(
    texts.filter((text) => chooseScalarStyle(text, { inFlow: false, unicode: true }) !== "single"),
  ).toEqual([]);
});
