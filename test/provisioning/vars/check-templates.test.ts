import { describe, expect, test } from "vitest";
import {
  checkCondition,
  checkTemplateFile,
  checkTemplatesInNode,
} from "../../../src/provisioning/vars/check-templates.ts";
import { nodeOf, span } from "./contexts.ts";

describe("the static template check", () => {
  test("finds every unknown filter, test and lookup in a nested YAML value, as well as syntax errors", () => {
    const errors = checkTemplatesInNode(
      nodeOf({ a: ["{{ x | uper }}", "{{ x is defned }} {{ lookup('fiel') }}"], b: "{{ x", c: "{{ fine }}" }),
    );
    expect(errors.map((error) => [error.state, error.fix])).toEqual([
      ['there is no filter "uper"', 'write "upper" instead of "uper"'],
      ['there is no test "defned"', 'write "defined" instead of "defned"'],
      ['there is no lookup "fiel"', 'write "file" instead of "fiel"'],
      ['"}}" is missing', 'add the closing "}}"'],
    ]);
  });
  test("covers conditions and template files", () => {
    expect(checkCondition("a == 'b' and c is nothing", span)).toHaveLength(1);
    expect(checkCondition("a == '{{ b }}'", span)).toEqual([]);
    expect(checkCondition("", span)).toEqual([]);
    expect(checkTemplateFile("x.j2", "a\n{% if x %}\n").map(({ state }) => state)).toEqual([
      '"endif" is missing',
    ]);
  });
});

test("a filter that a plugin may provide is accepted in conditions, YAML values and template files", () => {
  const mayHave = (kind: string, name: string) => kind === "filter" && name === "ours";
  const text = "x | ours | theirs";
  const found = [
    checkCondition(text, span, mayHave),
    checkTemplatesInNode(nodeOf({ a: [`{{ ${text} }}`] }), mayHave),
    checkTemplateFile("x.j2", `{{ ${text} }}`, mayHave),
  ];
  for (const errors of found)
    expect(errors.map(({ state }) => state)).toEqual(['there is no filter "theirs"']);
});

test.each([
  "{% with a = F %}{{ F }}{% endwith %}",
  "{% macro m(a=F) %}{{ F }}{% endmacro %}",
  "{% call(a=F) m(F) %}{{ F }}{% endcall %}",
  "{% set a | d(F) %}{{ F }}{% endset %}{% filter d(F) %}{{ F }}{% endfilter %}",
  "{% block b %}{{ F }}{% endblock %}{% autoescape true %}{{ F }}{% endautoescape %}",
  "{% extends F %}{% include F %}{% import F as a %}{% from F import b %}",
  "{% for a in F if F %}{{ F }}{% else %}{{ F }}{% endfor %}",
  "{% if F %}{{ F }}{% elif F %}{% do F %}{% else %}{% set a = F %}{% endif %}",
  "{{ F[F:F:F] ~ F[F].a ~ {F: F} ~ [F] ~ (F, F) ~ F(F, k=F, *F, **F) }}",
  "{{ (F if F else F) and not F or -F < +F < F * F is eq(F) }}",
])("an unknown filter is reported at every position where it replaces F in the template %s", (text) => {
  const errors = checkTemplateFile("x.j2", text.replaceAll("F", "(x | nosuch)"));
  expect(errors.map(({ state }) => state)).toEqual(
    text.match(/F/g)?.map(() => 'there is no filter "nosuch"'),
  );
});

test.each([
  "{{ lookup('file', a) }}",
  "{{ lookup('ansible.builtin.file', a) }} {{ q('community.general.filetree', a) }}",
  "{{ other('fiel') }}",
  "{{ lookup(name) }}",
  "{{ lookup(1) }}",
  "{{ lookup() }}",
])("%s is not reported as an unknown lookup", (text) =>
  expect(checkTemplatesInNode(nodeOf([text, 1, null]))).toEqual([]),
);

test("a filter, test or lookup is reported as unknown if only a plugin of another kind has its name", () => {
  const mayHave = (kind: string, name: string) => kind === name;
  const errors = checkTemplatesInNode(
    nodeOf("{{ [a is test, a is lookup, q('lookup'), q('test'), a | filter] }}"),
    mayHave,
  );
  expect(errors.map(({ state }) => state)).toEqual([
    'there is no test "lookup"',
    'there is no lookup "test"',
  ]);
});

test("an error in a condition points to the offending word", () => {
  const [error] = checkCondition("a | uper", { ...span, column: 7, sourceLine: "when: a | uper" });
  expect([error?.action, error?.span?.column]).toEqual(['read "a | uper"', 11]);
});

test("an !unsafe string is not checked as a template", () => {
  expect(checkTemplatesInNode({ kind: "scalar", value: "{{.Id", tag: "!unsafe", span })).toEqual([]);
});

test("an error quotes its template, or gives its line in a file, counting a #jinja2: header", () => {
  expect(checkTemplatesInNode(nodeOf("{{ a | uper }}"))[0]?.action).toBe('read "{{ a | uper }}"');
  const lines = ["a\n{{ a | uper }}", "#jinja2: trim_blocks: False\na\n{{ a | uper }}"].map(
    (text) => checkTemplateFile("t.j2", text)[0]?.span,
  );
  expect(lines).toMatchObject([
    { line: 2, column: 8 },
    { line: 3, column: 8 },
  ]);
});

test("an error quotes at most 60 characters of a template on one line, or gives the template file's name", () => {
  const text = `  a \n b\t{{ x | uper }} ${"c".repeat(60)}`;
  expect(checkTemplatesInNode(nodeOf(text))[0]?.action).toBe(`read "a b {{ x | uper }} ${"c".repeat(41)}"`);
  const [jinja] = checkTemplateFile("a.hbs.j2", "{{ x | uper }}");
  expect([jinja?.action, jinja?.state]).toEqual(["read a.hbs.j2", 'there is no filter "uper"']);
  expect(checkTemplateFile("t.j2", "#jinja2: odd: 1\n")[0]?.span?.line).toBe(1);
});

test("only lookup, query and q are treated as lookup calls", () => {
  const errors = checkTemplatesInNode(
    nodeOf("{{ [lookup('a1'), query('a2'), q('a3'), seq('a4'), quote('a5')] }}"),
  );
  expect(errors.map(({ state }) => state)).toEqual(
    ["a1", "a2", "a3"].map((name) => `there is no lookup "${name}"`),
  );
});
