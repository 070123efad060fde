/** Name resolution of filters, tests and lookups: prefixes, precedence, and which ones accept undefined values. */
import { describe, expect, test } from "vitest";
import type { JsonValue } from "../../../../src/base/data/json.ts";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { hasFilter } from "../../../../src/provisioning/vars/jinja/builtins.ts";
import { parseYamlTimestamp } from "../../../../src/provisioning/vars/jinja/values/date-time.ts";
import type { PluginCall, PluginKind, Plugins } from "../../../../src/provisioning/vars/plugins.ts";
import type { RenderContext } from "../../../../src/provisioning/vars/render-context.ts";
import type { Variable } from "../../../../src/provisioning/vars/variable.ts";
import { errorThrownBy } from "../../project-files.ts";
import { contextOf, renderFile, span } from "../contexts.ts";

const printed = (expression: string, more: Partial<RenderContext> = {}): string =>
  renderFile(`{{ ${expression} }}`, contextOf({}, more));
const errorStateOf = (expression: string): string => errorThrownBy(() => printed(expression)).state;

test.each(["ansible.builtin", "ansible.legacy", "ansible.utils", "ansible.posix", "community.general"])(
  "the prefix %s is accepted for filters, tests and lookups",
  (c) => {
    expect(printed(`['a' | ${c}.upper, 1 is ${c}.odd, lookup('${c}.list', 'b')]`)).toBe("['A', True, 'b']");
    expect([errorStateOf(`1 | ${c}.upper(1)`), errorStateOf(`1 is ${c}.divisibleby`)]).toEqual([
      '"upper" takes 0 arguments, and 1 were given',
      expect.stringMatching(/^"divisibleby" expects an argument/),
    ]);
  },
);

test("a collection prefix is recognized only at the start of a name", () => {
  const names = ["ansible.netcommon.ipaddr", "community.crypto.upper", "upansible.builtin.per", "my.upper"];
  expect(names.map(hasFilter)).toEqual([true, true, false, false]);
  expect(errorStateOf("lookup('liansible.builtin.st')")).toBe('there is no lookup "liansible.builtin.st"');
});

test("the error for a filter, test or lookup from a missing collection says how to install it", () => {
  const fixOf = (expression: string) => errorThrownBy(() => printed(expression)).fix;
  for (const expression of ["1 | acme.net.mask", "1 is acme.net.mask", "lookup('acme.net.mask')"])
    expect(fixOf(expression)).toMatch(/collection acme\.net .* provision galaxy install$/);
  expect(fixOf("1 | nothing_like_it")).toBeUndefined();
});

test("a Jinja test is also available as a filter only if old playbooks use it that way", () => {
  const old =
    `all any change changed directory exists failed failure file finished is_abs is_dir is_file is_link is_mount
    is_same_file issubset issuperset link link_exists match mount reachable regex same_file search skip skipped started
    subset succeeded success successful superset unreachable version version_compare`.split(/\s+/);
  expect([...old, "odd", "defined"].filter((name) => !hasFilter(name))).toEqual(["odd", "defined"]);
});

test.each("defined none boolean true false string number integer float mapping sequence".split(" "))(
  "the Jinja test %s returns false for an undefined value instead of raising an error",
  (name) => expect(printed(`gone is ${name}`)).toBe("False"),
);

test.each([
  ["[gone is undefined, gone is sameas(1), gone is in([]), gone | d(1)]", "[True, False, False, 1]"],
  ["gone | from_yaml | default('none')", "none"],
  ["(1 if false) | type_debug ~ [(1 if false) | upper, (1 if false) | length]", "AnsibleUndefined['', 0]"],
  ["'a' | ansible.builtin.type_debug == 'AnsibleUnicode' == 'str'", "True"],
  ["['str' | lower == 'AnsibleUnicode', 'int' == 'a' | type_debug]", "[False, False]"],
  ["[{'a': {'__name__': 1}}.a.__name__, {'__class__': {'b': 2}}.__class__.b]", "[1, 2]"],
])("the expression %s renders as %s", (expression, prints) => expect(printed(expression)).toBe(prints));

describe("a plugin", () => {
  /** Fakes a single plugin, found next to /role, that returns true. */
  function only(kind: PluginKind, name: string, isOwn: boolean) {
    const calls: PluginCall[] = [];
    const isIt = (...asked: unknown[]) => asked.join() === `${kind},${name},/role`;
    const plugins: Plugins = {
      mayHave: isIt,
      hasOwn: (...asked) => isOwn && isIt(...asked),
      call: (call) => {
        calls.push(call);
        return { json: "true" };
      },
      rolesWithVariables: () => [],
      variables: () => undefined,
    };
    return { calls, more: { plugins, searchPath: ["/role"] } };
  }

  test.each<[PluginKind, string, string, string]>([
    ["filter", "upper", "'a' | upper", "A"],
    ["test", "odd", "2 is odd", "False"],
    ["lookup", "list", "lookup('list', 'a')", "a"],
    ["lookup", "ansible.legacy.list", "lookup('ansible.legacy.list', 'a')", "a"],
  ])("overrides the built-in %s %s only if it belongs to the project", (kind, name, expression, builtIn) => {
    const answers = [true, false].map((isOwn) => printed(expression, only(kind, name, isOwn).more));
    expect(answers).toEqual(["True", builtIn]);
  });

  test.each<[PluginKind, string, JsonValue[]]>([
    ["filter", "1 | theirs(2, 3, a=4, b=5)", [1, 2, 3]],
    [
      "test",
      "gone is theirs(2, 3, a=4, b=5)",
      [{ __provision_kind: "undefined", of: [0, "gone", '"gone" is undefined', false] }, 2, 3],
    ],
    ["lookup", "lookup('theirs', 2, 3, a=4, b=5, wantlist=true, errors='strict')", [2, 3]],
  ])("a %s plugin receives the arguments and options of the expression %s", (kind, expression, args) => {
    const { calls, more } = only(kind, "theirs", false);
    printed(expression, more);
    expect(
      calls.map(({ variables, templates, hostvars, task, authors, authorsAmong, said, ...call }) => call),
    ).toEqual([
      {
        kind,
        name: "theirs",
        near: ["/role"],
        args,
        options: { a: 4, b: 5 },
        isBareMapping: false,
      },
    ]);
  });

  test("a lookup plugin is not called if an argument is undefined", () => {
    const { more } = only("lookup", "theirs", false);
    expect(() => printed("lookup('theirs', gone)", more)).toThrow('"gone" is undefined');
  });

  test("a lookup plugin receives typed dates and implicit variables such as ansible_facts, but no vault value that cannot be decrypted", () => {
    const { calls, more } = only("lookup", "theirs", false);
    const origin = { layer: "test" };
    const variables: Record<string, Variable> = {
      ansible_facts: { kind: "data", value: "a", origin },
      environment: { kind: "data", value: "b", origin },
      ansible_timeout: { kind: "data", value: 3, origin },
      day: { kind: "data", value: "2026-01-02", withTimes: parseYamlTimestamp("2026-01-02"), origin },
      secret: { kind: "template", node: { kind: "scalar", value: "x", tag: "!vault", span }, origin },
    };
    printed("lookup('theirs')", {
      ...more,
      scope: { lookup: (name) => variables[name], names: () => ["day", "secret"] },
      openVault: () => {
        throw new ProvisionError({
          code: "bad-expression",
          action: "open it",
          state: "the password is wrong",
        });
      },
    });
    expect(calls[0]?.variables).toEqual({
      ansible_facts: "a",
      environment: "b",
      // A number is trusted, because it cannot carry text from a host.
      ansible_timeout: { __provision_kind: "authors", of: [3, false] },
      day: { __provision_kind: "time", of: "2026-01-02" },
      omit: expect.any(String),
      ansible_search_path: ["/role"],
    });
  });

  test("receives a mapping as key-value pairs only if it has an integer-like key or the reserved key __provision_kind", () => {
    const { calls, more } = only("filter", "theirs", false);
    printed("{'a1': 1, '1a': 2, '': 3} | theirs({'__provision_kind': 4}, {'a': 5, '6': 7})", more);
    const pairs = (...of: JsonValue[]) => ({ __provision_kind: "pairs", of });
    expect(calls[0]?.args).toEqual([
      { a1: 1, "1a": 2, "": 3 },
      pairs(["__provision_kind", 4]),
      pairs(["a", 5], ["6", 7]),
    ]);
  });
});
