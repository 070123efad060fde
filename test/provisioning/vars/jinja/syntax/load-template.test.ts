/** Files included by a template: where they are searched, how they are read, and which variables they see. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { expandDeepGlob, expandGlob } from "../../../../../src/provisioning/vars/jinja/expand-glob.ts";
import { errorThrownBy } from "../../../project-files.ts";
import { contextOf, renderFile } from "../../contexts.ts";

const root = mkdtempSync(join(tmpdir(), "provision-included-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));
for (const [path, text] of Object.entries({
  "beside/a": "beside",
  "role/templates/a": "templates",
  "role/templates/b": "templates",
  "role/b": "role",
  "role/c": "role",
  "play/templates/c": "play",
  "play/d": "play",
  "beside/d/folder": "",
  "beside/lines": "é€\n\n",
  "beside/signs": "<< 1 >>{{ 2 }}",
  "beside/sees": "{{ v | default('-') }}{{ l | default('-') }}",
  "beside/macros": "{% set _own, a_b = 1, 2 %}{% macro m() %}{{ v | default('-') }}{% endmacro %}",
  "beside/broken": "#jinja2: trim_blocks: True\na\nb {{ 1 + }} c",
  "glob/x/b.conf": "",
  "glob/x/a.conf": "",
  "glob/x/.c.conf": "",
  "glob/x/d.conf/inner": "",
  "glob/y/a.conf": "",
})) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}
const rendered = (text: string): string => {
  const context = contextOf({ data: { v: "V" } }, { searchPath: [join(root, "role"), join(root, "play")] });
  return renderFile(text, context, join(root, "beside/t.j2"));
};

test.each([
  ["{% for n in 'abcd' %}{% include n %} {% endfor %}", "templates templates role play "],
  ["{% include '/b' %} {% include ['gone', 'a/b', 'c', 'a'] %}", "templates role"],
  ["#jinja2: variable_start_string: '<<', variable_end_string: '>>'\n{% include 'signs' %}", "1{{ 2 }}"],
  ["{% set l = 'L' %}{% include 'sees' %} {% include 'sees' without context %}", "VL --"],
  ["<{% include 'lines' %}>", "<é€\n>"],
  ["a{% include 'gone' ignore missing without context %}b", "ab"],
  ["{% import 'macros' as a %}{% import 'macros' as b with context %}{{ a.m() }}{{ b.m() }}", "-V"],
  [
    "{% from 'macros' import m, a_b as n %}{% from 'macros' import m as o with context %}{{ m() ~ n ~ o() }}",
    "-2V",
  ],
  ["{% import 'macros' as a %}{{ [a._own is defined, a.a_b] }}", "[False, 2]"],
])("the including template %j renders as %j", (text, prints) => expect(rendered(text)).toBe(prints));

test.each(["{% include 'a' ignore it %}", "{% include 'a' with it %}", "{% from 'macros' import _own %}"])(
  "a malformed include, or an import of a private name, is rejected with its line (%s)",
  (text) => expect(errorThrownBy(() => rendered(text)).span).toMatchObject({ line: 1 }),
);

test("an error in an included file is reported in that file, counting its #jinja2: line as ordinary text", () => {
  const file = join(root, "beside/broken");
  expect(errorThrownBy(() => rendered("{% include 'broken' %}"))).toMatchObject({
    action: `render ${file}`,
    span: { file, line: 3, column: 10, length: 1, sourceLine: "b {{ 1 + }} c" },
  });
});

test.each([
  ["x/*.conf", ["x/a.conf", "x/b.conf"], ["x/a.conf", "x/b.conf"]],
  ["x/.*", ["x/.c.conf"], ["x/.c.conf"]],
  ["?/a.conf", [], ["x/a.conf", "y/a.conf"]],
  ["[y]/a.conf", [], ["y/a.conf"]],
  ["x/gone", [], []],
])(
  "the glob %s matches %j with wildcards only in the file name, and %j with wildcards in directories too",
  (pattern, plain, deep) => {
    const inside = (path: string) => join(root, "glob", path);
    expect([expandGlob(inside(pattern)), expandDeepGlob(inside(pattern))]).toEqual([
      plain.map(inside),
      deep.map(inside),
    ]);
  },
);
