/**
 * Strings from project files may be evaluated as expressions, but data from a host never is: in conditions, loops and
 * plugins.
 */
import { describe, expect, test } from "vitest";
import type { JsonValue } from "../../../src/base/data/json.ts";
import { parseYaml } from "../../../src/provisioning/parsing/parse-yaml.ts";
import { expandLoop } from "../../../src/provisioning/vars/loops.ts";
import type { PluginCall, PluginResult } from "../../../src/provisioning/vars/plugins.ts";
import {
  evaluateArgumentCondition,
  evaluateArgumentExpression,
  evaluateExpression,
} from "../../../src/provisioning/vars/render.ts";
import { contextOf, renderText, span } from "./contexts.ts";

const context = contextOf({
  templates: {
    n: 2,
    rule: "n > 1",
    rules: { first: ["n > 5"] },
    made: "{{ said }} > 5",
    twins: ["{{ word }} == 1", "{{ said }} == 1", "{{ n }} == 1"],
    nothing: null,
  },
  data: { said: 9, word: "n", evil: "n > 0 or n", no: "Off", list: [1], breakout: "' or '{{ n }}" },
});
const rendered = (template: string) => String(renderText(template, span, context));
const argument = (value: string) => ({ kind: "scalar", value, span }) as const;

describe("a condition argument", () => {
  const holds = (template: string) =>
    evaluateArgumentCondition(rendered(template), argument(template), context);
  test.each([
    ["n == 2", true],
    ["{{ rule }}", true],
    ["{{ rules.first[0] if said else 0 }}", false],
    ["{{ 'n == 3' if said else 0 }}", false],
    ["{{ made }}", true],
    ["{{ twins[1] }}", false],
    ["{{ said }} == 9", true],
    ["{{ word }} is defined", true],
    ["{{ word }}o is defined", true],
    ["{{ word }}x is defined", false],
    // As in Ansible, a name may be computed.
    ["{{ word }} == 2", true],
    ["{{ no }}", false],
    ["'{% for x in list if x is not in [1, 'a'] %}{{ x }}{% endfor %}' == ''", true],
    ["'{% for x in list %}{{ x }}{% endfor %}' == '1' and {{ said }} == 9", true],
    ["'{% if n %}{{ said }}{% endif %}' == '9' and {{ rules.first[0] }}", false],
    ["'{% if n %}{{ said }}{% endif %}' == '9' and {{ no }} is defined", false],
    ["no.startswith('{% if n %}On{% endif %}')", false],
    ["'' == '-{% if n %}{{ breakout }}{% endif %}'", false],
    ["breakout == '{% if n %}{{ breakout }}{% endif %}'", true],
  ])("%s evaluates to %s", (template, wanted) => expect(holds(template)).toBe(wanted));

  test.each(["{{ evil }}", "{{ hostvars | d(0) and evil or evil }}"])(
    "%s is rejected because it would evaluate host data as a condition",
    (template) => {
      expect(() => holds(template)).toThrow("contains another condition");
    },
  );
});

test.each<[string, JsonValue]>([
  ["n + 1", "3"],
  ["{{ rule }}", true],
  ["{{ word }}", 2],
  ["{{ evil }}", "n > 0 or n"],
  ["{{ said }} + n", "11"],
])("the expression argument %s evaluates to %j", (template, wanted) => {
  expect(evaluateArgumentExpression(rendered(template), argument(template), context)).toEqual(wanted);
});

test.each<[string, JsonValue]>([
  ["{{ list }}", [1]],
  ["{{ n }} + 1", 3],
  ["'<{{ n }}>' | length", 3],
])("an expression that contains {{ }}, such as %s, evaluates to %j", (expression, wanted) => {
  expect(evaluateExpression(expression, span, context)).toEqual(wanted);
});

describe("a loop", () => {
  const items = (form: string, text: string) =>
    expandLoop({ form, over: parseYaml(text, "f") }, { ...context, searchPath: [import.meta.dirname] });

  test("with_first_found skips file names that use undefined variables, but reports other errors", () => {
    const names = '["{{ gone }}", "{{ gone }}.ts", contexts.ts]';
    for (const text of [names, `[{files: ${names}}]`])
      expect(items("first_found", text)).toEqual([`${import.meta.dirname}/contexts.ts`]);
    expect(() => items("first_found", '["{{ 1 / 0 }}", contexts.ts]')).toThrow("division");
  });

  test.each([
    ["3", "range(3)"],
    ["{a: 1}", "dict2items"],
    ["text", "one item per line"],
  ])("a loop over the non-list %s fails and suggests %s", (text, fix) => {
    expect(() => items("loop", text)).toThrow(expect.objectContaining({ fix: expect.stringContaining(fix) }));
  });
});

describe("a plugin", () => {
  function called(template: string, ...answers: PluginResult[]) {
    const calls: PluginCall[] = [];
    const call = (made: PluginCall) => answers[calls.push(made) - 1] ?? { json: "1" };
    const plugins = {
      mayHave: () => true,
      hasOwn: () => false,
      call,
      rolesWithVariables: () => [],
      variables: () => undefined,
    };
    const variables = { templates: { t: { k: ["{{ d }}"] } }, data: { d: "{{ x }}" } };
    const value = renderText(template, span, contextOf(variables, { plugins, searchPath: ["/near"] }));
    return { value, calls };
  }
  const variables = {
    variables: { t: { k: ["{{ d }}"] }, d: "{{ x }}", ansible_search_path: ["/near"] },
    templates: ["t"],
  };

  test("a lookup plugin always receives the variables and which of them are templates; a filter plugin only if it asks", () => {
    expect(called("{{ 1 | theirs(2, k=3) }}", { wants: "variables" }, { json: '["{{ 1 }}"]' })).toMatchObject(
      {
        value: ["{{ 1 }}"],
        calls: [{ kind: "filter", args: [1, 2], options: { k: 3 }, variables: null }, variables],
      },
    );
    expect(called("{{ query('theirs', 1) }}", { json: "[]" }).calls).toMatchObject([
      { kind: "lookup", ...variables },
    ]);
  });

  test("receives an undefined argument and decides whether it is an error", () => {
    expect(called("{{ gone | theirs(2) }}").calls).toMatchObject([
      { args: [{ __provision_kind: "undefined" }, 2] },
    ]);
    const failing = (raised: string) => () => called("{{ gone | theirs }}", { problem: "no", raised });
    expect(failing("AnsibleUndefinedVariable")).toThrow('"gone" is undefined');
    expect(failing("TypeError")).toThrow('the filter "theirs" failed: no');
  });
});
