/** What a beginner did wrong, where the YAML library only knows that it did not expect this. */

import { expect, test } from "vitest";
import { ProvisionError } from "../../../src/base/errors.ts";
import { parseYaml } from "../../../src/provisioning/source/parse-yaml.ts";
import { refusalFrom } from "../written-files.ts";

function told(text: string): string {
  try {
    parseYaml(text, "x.yml");
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    return `${error.span?.line}:${error.span?.column} ${error.state}`;
  }
  return "nothing";
}

test.each([
  ["a:\n<<<<<<< HEAD\n  b: 1\n=======\n  b: 2\n>>>>>>> x\n", "2:1 a conflict of git was left in the file"],
  ["text: |\nnot indented\nb: 1\n", "2:1 the text of the line above is not indented"],
  ["text: |\n\nnot indented\nb: 1\n", "3:1 the text of the line above is not indented"],
  ["a: 1\nhosts\nb: 1\n", '2:1 a ":" is missing at the end of the line'],
  ["a: 1\nhosts\n  b: 1\n", '2:1 a ":" is missing at the end of the line'],
  ["a: 1\nport:80\nb: 1\n", '2:1 a space is missing after ":"'],
  ["a: 1\nmy.port-a = 80\nb: 1\n", '2:1 "=" stands where YAML wants ": "'],
  ["a: 1\n>>>>>>> x\nb: 1\n", "2:1 a conflict of git was left in the file"],
  ["text: |+2 \r\nnot indented\r\nb: 1\r\n", "2:1 the text of the line above is not indented"],
  ["a: {b: 1}}\n", '1:10 "}" closes nothing'],
  ["a: 1\nport=80\nb: 1\n", '2:1 "=" stands where YAML wants ": "'],
  ["copy: src=a dest=b\n  mode: 1\n", "1:7 arguments are written as key=value here, and as a map below"],
  ["name: x\n  mode: 1\n", "1:7 line 2 stands further right, as if it went on with this value"],
  ["name: x: y\n", '1:7 a second ": " stands in one line'],
  ["- a: {{ x }}\n", "1:6 a value begins with {{ without quotes"],
  ["a: {b: {{ x }}}\n", "1:8 a value begins with {{ without quotes"],
  ["a:\n  b: 1\n c: 2\n", "3:1 this line's indentation fits no line above"],
  ["a: ]\n", '1:4 "]" closes nothing'],
  ["a: ['x' 'y']\n", '1:9 an item of this list ends here, and no "," follows'],
  ["a: 'x' y\n", "1:8 text stands behind the closing quote"],
  ["a: 'it's'\n", "1:8 the quote ended before this"],
  ['a: "say "no""\n', "1:10 the quote ended before this"],
  ["a: [1, 2\nb: 1\n", '1:4 "[" is opened and not closed'],
  ["\ta: 1\n", "1:1 a tab indents this line"],
])("%j: %s", (text, state) => expect(told(text)).toBe(state));

test.each<[string, object]>([
  ["a: 1\ntext: |\nnot indented\nb: 1\n", { state: "the text of the line above is not indented" }],
  ["a: 1\ntwo words\nb: 1\n", { state: "a key goes over several lines" }],
  ["a: 1\n  b: 2\n", { fix: "move line 2 to the column of this key" }],
  ["copy: a=1\n  b: 2\n", { state: "arguments are written as key=value here, and as a map below" }],
  ["a: b: c\n  d: 1\n", { state: 'a second ": " stands in one line' }],
  ["a: {{ b }} c\n", { state: "a value begins with {{ without quotes" }],
  ["a: {b: c{{ d }}}\n", { state: "{{ stands in a map of one line without quotes" }],
  ["  a: 1\nb: 2\n", { state: "this line begins further left than the lines that it belongs to" }],
  ["a: [b]]\n", { state: '"]" closes nothing', fix: 'remove the "]"' }],
  ["a: [b] c\n", { state: "something stands here that YAML does not expect" }],
  ['a: {b: "c" "d"}\n', { fix: 'write ","' }],
  [
    "a: 'it's'\n",
    { why: "inside single quotes a single quote is written twice", fix: expect.stringContaining("write ''") },
  ],
  [
    'a: "b"c"\n',
    { why: 'inside double quotes stand single ones, or \\"', fix: "write ' for the quotes inside" },
  ],
  ["a: '", { state: "a single quote is opened and not closed", at: "1:4" }],
  ["{a: 1, 'b: 2}\n", { state: "a single quote is opened and not closed", at: "1:8" }],
  ["a: &x &y 1\n", { state: "a node can have at most one anchor", at: "1:7", length: 2 }],
  ["a: !vaul x # not !vaul\n", { at: "1:4", length: 5, fix: "write !vault" }],
  ["a: !x b\n", { at: "1:4", fix: 'a value that begins with ! is quoted: "!x"' }],
  ["a: !x\n  b: 1\n", { at: "2:3" }],
  ["a: !!seq {}\n", { state: 'there is no tag "!!seq" here' }],
])("%j is told with its mend", (text, said) => {
  expect(refusalFrom(() => parseYaml(text, "x.yml"))).toMatchObject(said);
});

const mendOf = (text: string) => {
  const { at, why, fix } = refusalFrom(() => parseYaml(text, "x.yml"));
  return `${at}; ${why}; ${fix}`;
};
const further = "the keys of one map begin in one column; move line 2 to the column of this key";
const behind = "a value that begins with a quote ends with it; put the quotes around the whole value";
const braces = 'YAML takes { for the start of a map; put the whole value in quotes: "{{ … }}"';

test.each([
  [
    "a: 1\n=======\nb: 1\n",
    "2:1; both sides stand in it, between <<<<<<<, ======= and >>>>>>>; keep one side, and delete the three marks",
  ],
  ["a: 1\n========\nb: 1\n", '2:1; most often a ":" is missing at its end; undefined'],
  ["a: 1\nxx yy ======= z\nb: 1\n", '2:1; most often a ":" is missing at its end; undefined'],
  [
    "a: >-\n  \nno indent\nb: 1\n",
    "3:1; what follows | or > belongs to it while it stands further right than its key; indent these lines two columns deeper than the key",
  ],
  ["a: b|c\nhosts\nb: 1\n", '2:1; it is a key with lines of its own below it; write "hosts:"'],
  ["a: 1\nport:80\nb: 1\n", '2:1; undefined; write "port: 80"'],
  [
    "copy: src=a\n  b: 1\n",
    "1:7; a task takes one of the two; write all of them below the module, as key: value, a line each",
  ],
  ["a: x y=1\n  b: 1\n", `1:4; ${further}`],
  ["a: x:y\n  b: 1\n", `1:4; ${further}`],
  ["a:  {{ b }} c\n", `1:13; ${braces}`],
  ["a: {b: c{{ d }}}\n", `1:9; ${braces}`],
  [
    "  a: 1\n b: 2\n",
    "2:2; the keys of one play, task or map begin in one column; indent it like the lines above",
  ],
  ["a: 'x' y {{ z }}\n", `1:8; ${behind}`],
  ["a: '[x] [y]' z\n", `1:14; ${behind}`],
  ["a: {b: [1], c: 'x' 'y'}\n", '1:20; undefined; write ","'],
  ["a: [1", "1:4; what follows was read as part of it; write ] where it ends"],
  ["a: {b: 1\nc: [2\n", "1:4; noticed in line 2; write } where it ends"],
  ["[1, ''", "1:1; what follows was read as part of it; write ] where it ends"],
  ["a: 'x", "1:4; what follows was read as part of it; write ' where it ends"],
  ["a: !unsave x", "1:4; tags are !vault and !unsafe; write !unsafe"],
  ["\ta: 1\n", "1:1; YAML indents with spaces only; replace the tab by spaces"],
  [
    'a: "\\d"',
    "1:5; in double quotes a backslash begins an escape, such as \\n; use single quotes, or write \\\\",
  ],
  ["a: @b", "1:4; % @ ` and the like mean something to YAML; put the value in quotes"],
  ["{[a]: {{b}}}", "1:2; keys are words or numbers; undefined"],
])("%j is explained: %s", (text, said) => expect(mendOf(text)).toBe(said));
