/** Position and description of a beginner's mistake, for which the YAML library only reports an unexpected token. */

import { expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { parseYaml } from "../../../src/provisioning/parsing/parse-yaml.ts";
import { errorFieldsOf } from "../project-files.ts";

function errorSummary(text: string): string {
  try {
    parseYaml(text, "x.yml");
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    return `${error.span?.line}:${error.span?.column} ${error.state}`;
  }
  return "nothing";
}

test.each([
  [
    "a:\n<<<<<<< HEAD\n  b: 1\n=======\n  b: 2\n>>>>>>> x\n",
    "2:1 the file contains an unresolved Git merge conflict",
  ],
  ["text: |\nnot indented\nb: 1\n", "2:1 the content of the multiline string is not indented"],
  ["text: |\n\nnot indented\nb: 1\n", "3:1 the content of the multiline string is not indented"],
  ["a: 1\nhosts\nb: 1\n", '2:1 a ":" is missing at the end of the line'],
  ["a: 1\nhosts\n  b: 1\n", '2:1 a ":" is missing at the end of the line'],
  ["a: 1\nport:80\nb: 1\n", '2:1 a space is missing after ":"'],
  ["a: 1\nmy.port-a = 80\nb: 1\n", '2:1 expected ": ", found "="'],
  ["a: 1\n>>>>>>> x\nb: 1\n", "2:1 the file contains an unresolved Git merge conflict"],
  ["text: |+2 \r\nnot indented\r\nb: 1\r\n", "2:1 the content of the multiline string is not indented"],
  ["a: {b: 1}}\n", '1:10 unmatched closing "}"'],
  ["a: 1\nport=80\nb: 1\n", '2:1 expected ": ", found "="'],
  [
    "copy: src=a dest=b\n  mode: 1\n",
    "1:7 the task mixes key=value arguments with a YAML mapping of arguments",
  ],
  ["name: x\n  mode: 1\n", "1:7 line 2 is indented too far, so it is parsed as part of this value"],
  ["name: x: y\n", '1:7 this line contains a second ": "'],
  ["- a: {{ x }}\n", "1:6 an unquoted value starts with {{"],
  ["a: {b: {{ x }}}\n", "1:8 an unquoted value starts with {{"],
  ["a:\n  b: 1\n c: 2\n", "3:1 this line's indentation does not match any line above"],
  ["a: ]\n", '1:4 unmatched closing "]"'],
  ["a: ['x' 'y']\n", '1:9 a "," is missing after this list item'],
  ["a: 'x' y\n", "1:8 unexpected text after the closing quote"],
  ["a: 'it's'\n", "1:8 a nested quote ends the string too early"],
  ['a: "say "no""\n', "1:10 a nested quote ends the string too early"],
  ["a: [1, 2\nb: 1\n", '1:4 "[" is never closed'],
  ["\ta: 1\n", "1:1 this line is indented with a tab"],
])("the invalid YAML %j is reported as: %s", (text, state) => expect(errorSummary(text)).toBe(state));

test.each<[string, object]>([
  ["a: 1\ntext: |\nnot indented\nb: 1\n", { state: "the content of the multiline string is not indented" }],
  ["a: 1\ntwo words\nb: 1\n", { state: "a key spans several lines" }],
  ["a: 1\n  b: 2\n", { fix: "align line 2 with this key" }],
  ["copy: a=1\n  b: 2\n", { state: "the task mixes key=value arguments with a YAML mapping of arguments" }],
  ["a: b: c\n  d: 1\n", { state: 'this line contains a second ": "' }],
  ["a: {{ b }} c\n", { state: "an unquoted value starts with {{" }],
  ["a: {b: c{{ d }}}\n", { state: "an inline mapping contains an unquoted {{" }],
  ["  a: 1\nb: 2\n", { state: "this line is not indented enough" }],
  ["a: [b]]\n", { state: 'unmatched closing "]"', fix: 'remove the "]"' }],
  ["a: [b] c\n", { state: "unexpected text in the YAML" }],
  ['a: {b: "c" "d"}\n', { fix: 'write ","' }],
  [
    "a: 'it's'\n",
    { why: "inside single quotes, a single quote must be doubled", fix: expect.stringContaining("write ''") },
  ],
  [
    'a: "b"c"\n',
    { why: 'inside double quotes, use single quotes or \\"', fix: "use ' for the inner quotes" },
  ],
  ["a: '", { state: "a single quote is never closed", at: "1:4" }],
  ["{a: 1, 'b: 2}\n", { state: "a single quote is never closed", at: "1:8" }],
  ["a: &x &y 1\n", { state: "a node can have at most one anchor", at: "1:7", length: 2 }],
  ["a: !vaul x # not !vaul\n", { at: "1:4", length: 5, fix: "write !vault" }],
  ["a: !x b\n", { at: "1:4", fix: 'quote a value that starts with !: "!x"' }],
  ["a: !x\n  b: 1\n", { at: "2:3" }],
  ["a: !!seq {}\n", { state: 'unsupported YAML tag "!!seq"' }],
])("the error for the invalid YAML %j says what is wrong, where it is or how to fix it", (text, said) => {
  expect(errorFieldsOf(() => parseYaml(text, "x.yml"))).toMatchObject(said);
});

const explanationOf = (text: string) => {
  const { at, why, fix } = errorFieldsOf(() => parseYaml(text, "x.yml"));
  return `${at}; ${why}; ${fix}`;
};
const further = "all keys of a mapping must start in the same column; align line 2 with this key";
const behind =
  "a value that starts with a quote must end with the matching quote; put the quotes around the whole value";
const braces = 'YAML parses { as the start of a mapping; put the whole value in quotes: "{{ … }}"';

test.each([
  [
    "a: 1\n=======\nb: 1\n",
    "2:1; both versions are still present, between <<<<<<<, ======= and >>>>>>>; keep one version, and delete the three conflict markers",
  ],
  ["a: 1\n========\nb: 1\n", '2:1; the ":" after the key is probably missing; undefined'],
  ["a: 1\nxx yy ======= z\nb: 1\n", '2:1; the ":" after the key is probably missing; undefined'],
  [
    "a: >-\n  \nno indent\nb: 1\n",
    "3:1; the lines after | or > must be indented more than their key; indent these lines two columns deeper than the key",
  ],
  ["a: b|c\nhosts\nb: 1\n", '2:1; the indented lines below suggest that this line is a key; write "hosts:"'],
  ["a: 1\nport:80\nb: 1\n", '2:1; undefined; write "port: 80"'],
  [
    "copy: src=a\n  b: 1\n",
    "1:7; a task must use only one argument style; put all arguments under the module, one key: value per line",
  ],
  ["a: x y=1\n  b: 1\n", `1:4; ${further}`],
  ["a: x:y\n  b: 1\n", `1:4; ${further}`],
  ["a:  {{ b }} c\n", `1:13; ${braces}`],
  ["a: {b: c{{ d }}}\n", `1:9; ${braces}`],
  [
    "  a: 1\n b: 2\n",
    "2:2; all keys of a play, task or mapping must start in the same column; indent it like the lines above",
  ],
  ["a: 'x' y {{ z }}\n", `1:8; ${behind}`],
  ["a: '[x] [y]' z\n", `1:14; ${behind}`],
  ["a: {b: [1], c: 'x' 'y'}\n", '1:20; undefined; write ","'],
  ["a: [1", "1:4; the text after it was parsed as part of the same value; add the closing ]"],
  ["a: {b: 1\nc: [2\n", "1:4; the parser detected the error on line 2; add the closing }"],
  ["[1, ''", "1:1; the text after it was parsed as part of the same value; add the closing ]"],
  ["a: 'x", "1:4; the text after it was parsed as part of the same value; add the closing '"],
  ["a: !unsave x", "1:4; the supported custom tags are !vault and !unsafe; write !unsafe"],
  ["\ta: 1\n", "1:1; YAML allows only spaces for indentation; replace the tab with spaces"],
  [
    'a: "\\d"',
    "1:5; in double quotes a backslash begins an escape, such as \\n; use single quotes, or write \\\\",
  ],
  ["a: @b", "1:4; characters such as % @ ` are reserved in YAML; put the value in quotes"],
  ["{[a]: {{b}}}", "1:2; keys must be strings or numbers; undefined"],
])(
  "a YAML syntax error gives its position, its reason and a fix (input: %j, explanation: %s)",
  (text, said) => expect(explanationOf(text)).toBe(said),
);

test.each(["cron: */5 * * * *", "cron: * * * * *", "- cron: */5 * * * *", "- * * * * *"])(
  "%s is reported as an unquoted value",
  (text) => {
    expect(errorSummary(`${text}\n`)).toContain("an unquoted value starts with *");
  },
);
