import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test, vi } from "vitest";
import type { JsonValue } from "../../../src/base/data/json.ts";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { expandLoop } from "../../../src/provisioning/vars/loops.ts";
import {
  dropOmitted,
  evaluateCondition,
  evaluateExpression,
  omitPlaceholder,
  render,
  renderTemplateFile,
  renderToString,
} from "../../../src/provisioning/vars/render.ts";
import { contextOf, nodeOf, renderText, span } from "./contexts.ts";

const data = {
  n: 1,
  word: "hello",
  list: [3, 1, 2],
  map: { a: { b: "deep" }, "8080": "port" },
  evil: "{{ n }}",
  off: "false",
  nil: null,
};
const context = contextOf({
  data,
  templates: {
    next: "{{ n + 1 }}",
    conf: { port: "{{ n }}", url: "http://h:{{ conf.port }}", bad: "{{ nope }}" },
    round: "{{ about }}",
    about: "{{ round }}",
    broken: "{{ missing.x }}",
    items: ["{{ n }}", { k: "{{ word }}" }],
  },
});
const at = (text: string): JsonValue => renderText(text, span, context);
function errorOf(work: () => unknown): ProvisionError {
  try {
    work();
  } catch (error) {
    if (error instanceof ProvisionError) return error;
    throw error;
  }
  throw new Error("nothing was refused");
}

describe("a string", () => {
  test.each<[string, JsonValue]>([
    ["{{ n }}", 1],
    ["{{ list }}", [3, 1, 2]],
    ["{{ nil }}", null],
    ["a{{ nil }}b", "ab"],
    ["{{ n }}{{ n }}", "11"],
    ["{{ n }}\n", 1],
    ["{{ n + 1 }}", "2"],
    ["{{ map['8080'] == 'port' }}", true],
    ["{{ list }}\n", [3, 1, 2]],
    ["x {{ n }}\n\n", "x 1\n\n"],
    ["[{{ n }}]", [1]],
    ["{% if n %}{{ list }}{% endif %}", [3, 1, 2]],
    ["plain { text }", "plain { text }"],
    ["{{ 4 / 2 }}|{{ 3 // 2 }}|{{ 7 % 4 }}", "2.0|1|3"],
    ["{{ 'x' * n }}{{ ',' if false }}", "x"],
    ["{{ map['8080'] }}{{ map[8080] }}", "portport"],
    ["{{ map[none] is undefined }}{{ map[true] is undefined }}", "TrueTrue"],
    ["{{ word[1:3] ~ list[-1] }}", "el2"],
    ["{{ 'a\\1' }}", "a\\1"],
  ])("%j renders as %j", (text, value) => expect(at(text)).toEqual(value));

  test("data, such as a host's output, is never rendered as a template", () => {
    expect(at("{{ evil }}")).toBe("{{ n }}");
    expect(at("{{ [evil, evil] | join }}")).toBe("{{ n }}{{ n }}");
  });

  test("a string tagged !unsafe is not rendered", () => {
    expect(render({ kind: "scalar", value: "{{ n }}", tag: "!unsafe", span }, context)).toBe("{{ n }}");
  });
});

describe("a lazy variable", () => {
  test("is rendered on use, including nested lists and mappings", () => {
    expect(at("{{ next }}")).toBe("2");
    expect(at("{{ items }}")).toEqual([1, { k: "hello" }]);
  });
  test("may use one of its own members, even if another member is broken", () => {
    expect(at("{{ conf.url }}")).toBe("http://h:1");
  });
  test("a variable that refers to itself fails, and the error shows the cycle", () => {
    expect(errorOf(() => at("{{ round }}")).message).toContain("round → about → round");
  });
  test("a variable that depends on an undefined variable is undefined itself", () => {
    expect(at("{{ broken is defined }}")).toBe(false);
    expect(at("{{ broken | default('x') }}")).toBe("x");
    const error = errorOf(() => at("{{ broken }}"));
    expect(error.code).toBe("undefined-variable");
    expect(error.message).toBe('Cannot render the variable "broken": "missing" is undefined');
  });
});

test("append() extends a template's own list, but never the original variable", () => {
  expect(at("{% set l = [] %}{% for x in list %}{% do l.append(x) %}{% endfor %}{{ l }}")).toEqual([3, 1, 2]);
  expect(at("{% set l = list | list %}{% set _ = l.append(4) %}{{ l | length }}{{ list | length }}")).toBe(
    "43",
  );
  const before = at("{{ [list, map] }}");
  expect(at("{{ list.append(4) }}{{ map.update({'x': 1}) }}{{ list[-1] }} {{ map.x }}")).toBe("4 1");
  expect(at("{{ [list, map] }}")).toEqual(before);
  expect(data.list).toEqual([3, 1, 2]);
});

describe("expressions can reach only data", () => {
  test.each([
    "{{ ''.constructor }}",
    "{{ list.constructor }}",
    "{{ map.__proto__ }}",
    "{{ map['constructor'] }}",
    "{{ map.hasOwnProperty }}",
    "{{ word.__class__ }}",
    "{{ range.constructor }}",
    "{{ ''.constructor.constructor('return process')() }}",
    "{{ list | map(attribute='constructor') | list }}",
    "{{ map | attr('__proto__') }}",
    "{{ 'x'.format.__globals__ }}",
    "{{ '{0.constructor}'.format(word) }}",
    "{{ process }}",
    "{{ globalThis }}",
    "{{ constructor }}",
    "{{ list | constructor }}",
    "{{ 1 is constructor }}",
    "{{ lookup('constructor') }}",
    "{{ namespace.constructor }}",
    "{{ dict(a=1).constructor }}",
  ])("%s is rejected", (text) => {
    expect(errorOf(() => at(text)).code).toMatch(/bad-expression|undefined-variable/);
  });

  test("a key named __proto__ is an ordinary key", () => {
    const value = at("{{ {'__proto__': {'x': 1}} }}") as Record<string, JsonValue>;
    expect(Object.hasOwn(value, "__proto__")).toBe(true);
    expect(({} as Record<string, unknown>).x).toBeUndefined();
  });
});

describe("an expression that exceeds a limit", () => {
  test.each([
    "{{ 'x' * 100000000 }}",
    "{{ range(100000000) }}",
    "{{ [0] * 100000000 }}",
    "{{ 9 ** 999999 }}",
    "{% for a in range(9999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}",
    "{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}",
    `{{ ${"(".repeat(5000)}1${")".repeat(5000)} }}`,
    "{{ '%999999999d' % 1 }}",
    "{{ 'a' | center(999999999) }}",
    "{{ 'a' | password_hash('bcrypt', rounds=15) }}",
    "{{ 'a' | password_hash('bcrypt', rounds=3) }}",
    "{{ 'a' | password_hash('bcrypt', ident='2x') }}",
  ])("is rejected: %s", (text) => {
    expect(errorOf(() => at(text)).code).toBe("bad-expression");
  });
});

describe("a condition", () => {
  test.each<[string | boolean, boolean]>([
    [true, true],
    ["n == 1", true],
    ["n == 1 and word", true],
    ["off", true],
    ["not nil", true],
    ["list", true],
    ["'lo' in word", true],
    ["word is match('^h\\w+$')", true],
    ["{{ n == 2 }}", false],
    ["word == '{{ word }}'", true],
    ["{{ n }} == 1", true],
    ["nope is defined and nope.x", false],
    ["nope is not defined", true],
    ["next == '2'", true],
  ])("%s evaluates to %s", (expression, value) => {
    expect(evaluateCondition(expression, span, context)).toBe(value);
  });
  test("an undefined variable fails the condition, and the error suggests a similar name", () => {
    const error = errorOf(() => evaluateCondition("wrod == 'x'", span, context));
    expect([error.code, error.fix]).toEqual(["undefined-variable", 'write "word" instead of "wrod"']);
  });
  test.each(["1 == 2", "x is defined", "not x", "a in b", "x | bool"])(
    "a condition in braces that renders to the string %s is rejected instead of counting as true",
    (text) => {
      const error = errorOf(() =>
        evaluateCondition(`{{ lookup("list", "${text}.") | trim(".") }}`, span, context),
      );
      expect(error.state).toBe("it evaluates to a string that contains another condition");
    },
  );
  test("evaluateExpression returns the value with its type instead of a boolean", () => {
    expect(evaluateExpression("list | sort", span, context)).toEqual([1, 2, 3]);
  });
});

describe("the position of a template error", () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-render-"));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const placed = (source: string, value: string, line: number, column: number): string => {
    const file = join(folder, "tasks.yml");
    writeFileSync(file, source);
    const error = errorOf(() => renderText(value, { file, line, column }, context));
    return `${error.span?.line}:${error.span?.column}+${error.span?.length}`;
  };

  test("is the offending word's column in a quoted string", () => {
    expect(placed('a: "x {{ nope }}"\n', "x {{ nope }}", 1, 4)).toBe("1:10+4");
  });
  test("is the line and column in a block scalar", () => {
    expect(placed("a: |\n    one\n    {{ n }} {{ nope }}\n", "one\n{{ n }} {{ nope }}\n", 1, 4)).toBe(
      "3:16+4",
    );
  });
  test("is the source line in a folded block scalar", () => {
    expect(placed("a: >-\n  one\n  {{ nope }}\n", "one {{ nope }}", 1, 4)).toBe("3:6+4");
  });
  test("is the line and column in a template file", () => {
    const request = { text: "a\nb {{ nope }}\n", file: "x.j2", language: "j2" } as const;
    const error = errorOf(() => renderTemplateFile(request, context));
    expect([error.span?.file, error.span?.line, error.span?.column]).toEqual(["x.j2", 2, 6]);
  });
});

describe("loops", () => {
  const loop = (form: string, over: JsonValue): readonly JsonValue[] =>
    expandLoop({ form, over: nodeOf(over) }, context);
  test.each<[string, JsonValue, JsonValue]>([
    ["loop", "{{ list }}", [3, 1, 2]],
    ["loop", ["{{ n }}", [2]], [1, [2]]],
    ["items", ["{{ list }}", 4, [[5]]], [3, 1, 2, 4, [5]]],
    ["items", "list", [3, 1, 2]],
    ["items", "one", ["one"]],
    ["dict", { a: 1 }, [{ key: "a", value: 1 }]],
    ["sequence", "start=0 end=6 stride=3", ["0", "3", "6"]],
    ["sequence", "count=2 format=n%02x", ["n01", "n02"]],
    [
      "together",
      [
        ["a", "b"],
        [1, 2],
      ],
      [
        ["a", 1],
        ["b", 2],
      ],
    ],
    [
      "nested",
      [["a"], [1, 2]],
      [
        ["a", 1],
        ["a", 2],
      ],
    ],
    [
      "indexed_items",
      ["a", "b"],
      [
        [0, "a"],
        [1, "b"],
      ],
    ],
    ["subelements", [[{ n: 1, l: ["x"] }], "l"], [[{ n: 1 }, "x"]]],
    ["flattened", [1, [2, [3]]], [1, 2, 3]],
    ["flattened", "{{ {'a': 1, 'b': 2} }}", ["a", "b"]],
  ])("with_%s over %j gives %j", (form, over, items) => {
    expect(loop(form, over)).toEqual(items);
  });
  test("loop over a mapping suggests dict2items", () => {
    expect(errorOf(() => loop("loop", { a: 1 })).fix).toContain("dict2items");
  });
});

test("now() returns the controller's local time, or UTC with utc=true", () => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  const text = "{{ now(fmt='%H:%M') }} {{ now(utc=true, fmt='%H:%M') }}";
  const shown = renderText(text, span, contextOf({}, { now: () => Date.UTC(2026, 0, 1, 3, 30) }));
  vi.unstubAllEnvs();
  expect(shown).toBe("12:30 03:30");
});

test("an impossible date stays a string", () => {
  for (const text of ["0000-00-00", "2026-02-30", "2026-01-15 25:00:00"])
    expect(renderText(`{{ ('a: ${text}' | from_yaml).a }}`, span, context)).toBe(text);
});

test("the omit placeholder has Ansible's format, with a 40-digit hexadecimal suffix", () => {
  expect(omitPlaceholder).toMatch(/^__omit_place_holder__[\da-f]{40}$/);
});

test("renderToString uses Python notation and renders null as an empty string", () => {
  const texts = [null, true, ["{{ word }}"]].map((value) => renderToString(nodeOf(value), context));
  expect(texts).toEqual(["", "True", "['hello']"]);
});

test("omit removes the key or list item that it is assigned to", () => {
  const node = nodeOf({ a: "{{ nope | default(omit) }}", b: 1, c: ["{{ omit }}", 2] });
  expect(dropOmitted(render(node, context))).toEqual({ b: 1, c: [2] });
});

describe("hostvars", () => {
  const other = contextOf({ data: { ip: "10.0.0.2" }, templates: { url: "http://{{ ip }}" } });
  const here = contextOf(
    { data: { ip: "10.0.0.1" } },
    {
      hosts: {
        names: () => ["a", "b"],
        context: (name) => (name === "b" ? other : name === "a" ? here : undefined),
      },
    },
  );
  test("renders in the other host's own scope", () => {
    expect(renderText("{{ hostvars['b'].url }}", span, here)).toBe("http://10.0.0.2");
    expect(renderText("{{ hostvars | list }}", span, here)).toEqual(["a", "b"]);
    expect(renderText("{{ ['a', 'b'] | map('extract', hostvars, 'ip') | join(',') }}", span, here)).toBe(
      "10.0.0.1,10.0.0.2",
    );
  });
  test("is undefined for an unknown host", () => {
    expect(renderText("{{ hostvars.c is defined }}", span, here)).toBe(false);
  });
});

test("a template file supports include, import, extends and a #jinja2: header", () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-templates-"));
  writeFileSync(join(folder, "base.j2"), "<{% block body %}base{% endblock %}>");
  writeFileSync(join(folder, "macros.j2"), "{% macro twice(x) %}{{ x }}{{ x }}{% endmacro %}");
  writeFileSync(join(folder, "part.j2"), "part {{ word }}");
  const run = (text: string): string =>
    renderTemplateFile({ text, file: join(folder, "main.j2"), language: "j2" }, context);
  expect(run("{% extends 'base.j2' %}{% block body %}own, {{ super() }}{% endblock %}")).toBe("<own, base>");
  expect(run("{% import 'macros.j2' as m %}{{ m.twice(n) }}")).toBe("11");
  expect(run("{% from 'macros.j2' import twice as t %}{{ t('x') }}")).toBe("xx");
  expect(run("{% include 'part.j2' %}{% include 'none.j2' ignore missing %}")).toBe("part hello");
  expect(
    run(
      "#jinja2: lstrip_blocks: True, variable_start_string: '[[', variable_end_string: ']]'\n  {% if n %}\n[[ word ]] {{ x }}\n  {% endif %}\n",
    ),
  ).toBe("hello {{ x }}\n");
  rmSync(folder, { recursive: true });
});

test.each([
  ["csv | from_csv", [{ a: "1", b: "2" }]],
  ["csv | from_csv(fieldnames=none)", [{ a: "1", b: "2" }]],
  ["'1,2' | from_csv(fieldnames=['a', 'b', 'c'])", [{ a: "1", b: "2", c: null }]],
])(
  "the from_csv filter takes its field names from the first row unless they are given (%s)",
  (expression, rows) => {
    expect(renderText(`{{ ${expression} }}`, span, contextOf({ data: { csv: "a,b\n1,2\n" } }))).toEqual(rows);
  },
);

test.each(["wurd | default(1)", "wurd is defined", "vars.wurd | default(1)", "broken | default(1)"])(
  "the expression %s handles an undefined variable without searching for a similar name to suggest",
  (expression) => {
    const names = vi.fn(context.scope.names);
    renderText(`{{ ${expression} }}`, span, { ...context, scope: { ...context.scope, names } });
    expect(names).not.toHaveBeenCalled();
  },
);

test("random does not use Math.random, which is predictable from a few outputs", () => {
  const foreseeable = vi.spyOn(Math, "random").mockReturnValue(0.5);
  const drawn = [1, 2].map(() => render(nodeOf("{{ (10 ** 15) | random }}"), context));
  foreseeable.mockRestore();
  expect(drawn[0]).not.toEqual(drawn[1]);
});

test("a range too long to become a list is still a sequence", () => {
  expect(render(nodeOf("{{ range(2 ** 32) is sequence }}"), context)).toBe(true);
});
