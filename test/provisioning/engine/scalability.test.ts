/** Work that is cheap for one host and ten items, and must not multiply on large sites. */
import { expect, test, vi } from "vitest";
import { readBounded } from "../../../src/base/files/read-bounded.ts";
import { systemClock } from "../../../src/base/time/clock.ts";
import { parseYaml } from "../../../src/provisioning/parsing/parse-yaml.ts";
import { PythonPlugins } from "../../../src/provisioning/third-party/python-plugins.ts";
import { resolveThirdPartyPaths } from "../../../src/provisioning/third-party/search-paths.ts";
import {
  buildAtDiscountedCost,
  chargeSteps,
  withRenderBudget,
} from "../../../src/provisioning/vars/jinja/render-budget.ts";
import { runInProcess } from "../../support/run-in-process.ts";
import { runWithoutHosts } from "../../support/run-playbook.ts";
import { directoryWith } from "../project-files.ts";
import { contextOf, nodeOf, renderFile, renderText, span } from "../vars/contexts.ts";

vi.mock("../../../src/base/files/read-bounded.ts", { spy: true });
vi.mock("../../../src/provisioning/parsing/parse-yaml.ts", { spy: true });

const play = "- hosts: all\n  gather_facts: false\n";

test.each([
  ["v.yml", "vars_files: [v.yml]\n  tasks:"],
  ["v.yml", "tasks:\n  - include_vars: v.yml"],
  ["group_vars/all.yml", "tasks:\n  - add_host: name=new{{ item }}\n    loop: '{{ ansible_play_hosts }}'"],
])(
  "the number of times that %s is parsed does not grow with the number of hosts: %j",
  async (file, lines) => {
    const parsed = async (inventory: string): Promise<number> => {
      vi.mocked(parseYaml).mockClear();
      const playbook = `${play}  ${lines}\n  - assert: {that: x == 1}`;
      const { summary } = await runWithoutHosts({ playbook, inventory, files: { [file]: "x: 1" } });
      expect(summary.exitCode).toBe(0);
      return vi.mocked(parseYaml).mock.calls.filter(([text]) => text === "x: 1").length;
    };
    expect(await parsed("h[1:9]")).toBe(await parsed("h1"));
  },
);

test.for([
  ["tasks", "  - debug: msg=x\n".repeat(50)],
  ["items", "  - debug: msg=x\n    with_sequence: count=50"],
])(
  "Ctrl-C is noticed during a series of %s that never wait for I/O",
  async ([, tasks], { onTestFinished }) => {
    const interrupt = new AbortController();
    let shown = 0;
    const clock = vi.spyOn(systemClock, "monotonic").mockImplementation(() => shown * 30);
    onTestFinished(() => clock.mockRestore());
    await runWithoutHosts({
      playbook: `${play}  tasks:\n${tasks}`,
      signal: interrupt.signal,
      onEvent: ({ type }) => {
        if (type === "show" && ++shown === 1) setImmediate(() => interrupt.abort());
      },
    });
    expect(shown).toBe(4);
  },
);

test.each([
  ["(users + users) | unique", 5000],
  ["users | difference(users[:1000])", 4000],
  ["users | intersect([{'groups': ['a', 'b'], 'uid': 7.0}, {'uid': 8, 'groups': ['b', 'a']}])", 1],
])(
  "the filter expression %s returns the expected number of items for a list of 5000 mappings",
  (expression, count) => {
    const users = Array.from({ length: 5000 }, (_, uid) => ({ uid, groups: ["a", "b"] }));
    expect(renderText(`{{ ${expression} }}`, span, contextOf({ data: { users } }))).toHaveLength(count);
  },
);

test("a vars file that several plays use is parsed once", async () => {
  const site = "- {hosts: all, gather_facts: false, vars_files: [v.yml], tasks: [debug: var=y]}\n".repeat(3);
  const folder = directoryWith({ "site.yml": site, "v.yml": "y: 2" });
  expect(
    await runInProcess(folder, ["run", "-i", "h,", "-c", "local", "site.yml"], process.env),
  ).toMatchObject({
    code: 0,
  });
  expect(vi.mocked(parseYaml).mock.calls.filter(([text]) => text === "y: 2")).toHaveLength(1);
});

test("a template included in a loop is read once per rendering", () => {
  const folder = directoryWith({ "templates/row.j2": "{{ n }}" });
  const context = contextOf({}, { searchPath: [folder] });
  const rows = () => renderFile("{% for n in range(3) %}{% include 'row.j2' %}{% endfor %}", context);
  vi.mocked(readBounded).mockClear();
  expect([rows(), rows()]).toEqual(["012", "012"]);
  expect(readBounded).toHaveBeenCalledTimes(2);
});

test("checking for a missing key does not enumerate a mapping's keys", () => {
  const ownKeys = vi.fn(Reflect.ownKeys);
  const context = contextOf({ data: { table: new Proxy<{ a: number }>({ a: 1 }, { ownKeys }) } });
  expect(
    renderFile("{{ table.b | default(2) }} {{ 'b' in table.keys() }} {{ 'a' in table.keys() }}", context),
  ).toBe("2 False True");
  expect(ownKeys).not.toHaveBeenCalled();
});

test("a large mapping is not scanned for each key lookup", () => {
  const node = nodeOf(Object.fromEntries(Array.from({ length: 100 }, (_, n) => [`k${n}`, n])));
  if (node.kind !== "map") throw new Error("no map");
  const get = vi.fn(() => "last");
  Object.defineProperty(node.entries.at(-1)?.key, "value", { get });
  const variable = { kind: "template", node, origin: { layer: "test" } } as const;
  const context = contextOf({}, { scope: { lookup: () => variable, names: () => [] } });
  expect(renderFile("{{ table.k1 }} {{ table.k2 }} {{ table.last }}", context)).toBe("1 2 99");
  expect(get).toHaveBeenCalledTimes(1);
});

test("roles are rescanned for filter plugins only when a role is added", () => {
  const role = directoryWith({ "filter_plugins/f.py": "def filters(self): return {'upper': str}" });
  const roles = new Set<string>();
  const listed = vi.spyOn(roles, Symbol.iterator);
  const noConfig = {
    collectionsPath: [],
    library: [],
    moduleUtils: [],
    varsPlugins: [],
    enabledVarsPlugins: [],
    plugins: { filter: [], test: [], lookup: [] },
  };
  const plugins = new PythonPlugins(resolveThirdPartyPaths(noConfig, {}), roles);
  const has = (...near: string[]) => plugins.hasOwn("filter", "upper", near);
  expect([has(), has(), listed.mock.calls.length]).toEqual([false, false, 1]);
  expect([has(role), has()]).toEqual([true, false]);
  roles.add(role);
  expect(has()).toBe(true);
});

test("passing lists to plugins counts toward a template's work limit, both per call and in total", () => {
  const send = (times: number, steps: number) => () =>
    withRenderBudget(() =>
      Array.from({ length: times }, () => buildAtDiscountedCost(() => chargeSteps(steps))),
    );
  expect(send(1000, 16_000)).not.toThrow();
  expect(send(2000, 16_000)).toThrow("steps");
  expect(send(1, 2_000_001)).toThrow("steps");
});

test("timing does not affect the order of hosts in a loop", async ({ onTestFinished }) => {
  let ms = 0;
  const clock = vi.spyOn(systemClock, "monotonic").mockImplementation(() => (ms += 7));
  onTestFinished(() => clock.mockRestore());
  const playbook = `${play}  tasks:
  - group_by: key=g{{ item }}
    with_sequence: count=30
  - assert: {that: "groups.values() | select | map('join') | unique == ['abcd']"}`;
  const { summary } = await runWithoutHosts({ playbook, inventory: "a\nb\nc\nd" });
  expect(summary.exitCode).toBe(0);
});

test.for([
  "{% for b in lines %}{% break %}{% endfor %}",
  "{{ (a * 2000) is search('y') }}",
  "{{ 'y' in lines }}",
])("%s in a long loop is stopped by the CPU time limit", (body, { onTestFinished }) => {
  const context = contextOf({ data: { lines: new Array<string>(1500).fill("x") } });
  const render = () => renderFile(`{% for a in lines %}${body}{% endfor %}`, context);
  expect(render).not.toThrow();
  let seconds = 0;
  const cpu = vi.spyOn(process, "cpuUsage").mockImplementation(() => ({ user: seconds++ * 1e6, system: 0 }));
  onTestFinished(() => cpu.mockRestore());
  expect(render).toThrow("more than 40 s");
});

test("deduplicating large mappings with unique does not use up the rendering budget", () => {
  const reports = [1, 2].map((id) => ({ id, packages: Array.from({ length: 100 }, () => ({ version: 1 })) }));
  const late = () => {
    chargeSteps(1_999_900);
    return renderFile("{{ reports | unique | length }}", contextOf({ data: { reports } }));
  };
  expect(withRenderBudget(late)).toBe("2");
});

test("large integers that differ in their last digit are never treated as equal", () => {
  const ids = "{% set a, b = 2 ** 60, 2 ** 60 + 1 %}";
  const uses =
    "{{ [a, b] | difference([a]) }} {{ {a: 'a', b: 'b'}[a] }} {{ [a, a | float] | unique | length }}";
  expect(renderFile(ids + uses, contextOf({}))).toBe("[1152921504606846977] a 1");
});

test("regex_findall on a host's output cannot exhaust memory with matches", () => {
  const context = contextOf({ data: { said: "a".repeat(1_000_001) } });
  expect(() => renderFile("{{ said | regex_findall('a') | length }}", context)).toThrow("1000001 items");
});

test("text that regex_replace removes does not count toward the size limit", () => {
  const context = contextOf({ data: { said: `${"a".repeat(9_000_000)}bc` } });
  expect(renderFile("{{ said | regex_replace('bc', 'd') | length }}", context)).toBe("9000001");
  expect(() => renderFile("{{ said | regex_replace('b', 'dd') | length }}", context)).toThrow("characters");
});
