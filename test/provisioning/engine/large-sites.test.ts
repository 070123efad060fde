/** What is cheap on one host and ten items, and must not multiply. */
import { expect, test, vi } from "vitest";
import { systemClock } from "../../../src/base/clock.ts";
import { parseYaml } from "../../../src/provisioning/source/parse-yaml.ts";
import { runWithoutHosts } from "../../support/run-playbook.ts";
import { contextOf, renderText, span } from "../vars/contexts.ts";

vi.mock("../../../src/provisioning/source/parse-yaml.ts", { spy: true });

const play = "- hosts: all\n  gather_facts: false\n";

test.each([
  ["v.yml", "vars_files: [v.yml]\n  tasks:"],
  ["v.yml", "tasks:\n  - include_vars: v.yml"],
  ["group_vars/all.yml", "tasks:\n  - add_host: name=new{{ item }}\n    loop: '{{ ansible_play_hosts }}'"],
])("%s is not parsed more often for more hosts, with %j", async (file, lines) => {
  const parsed = async (inventory: string): Promise<number> => {
    vi.mocked(parseYaml).mockClear();
    const playbook = `${play}  ${lines}\n  - assert: {that: x == 1}`;
    const { summary } = await runWithoutHosts({ playbook, inventory, files: { [file]: "x: 1" } });
    expect(summary.exitCode).toBe(0);
    return vi.mocked(parseYaml).mock.calls.filter(([text]) => text === "x: 1").length;
  };
  expect(await parsed("h[1:9]")).toBe(await parsed("h1"));
});

test.for([
  ["tasks", "  - debug: msg=x\n".repeat(50)],
  ["items", "  - debug: msg=x\n    with_sequence: count=50"],
])("Ctrl-C is heard among %s that wait for nothing", async ([, tasks], { onTestFinished }) => {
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
});

test.each([
  ["(users + users) | unique", 5000],
  ["users | difference(users[:1000])", 4000],
  ["users | intersect([{'groups': ['a', 'b'], 'uid': 7.0}, {'uid': 8, 'groups': ['b', 'a']}])", 1],
])("%s goes through thousands of mappings", (expression, count) => {
  const users = Array.from({ length: 5000 }, (_, uid) => ({ uid, groups: ["a", "b"] }));
  expect(renderText(`{{ ${expression} }}`, span, contextOf({ data: { users } }))).toHaveLength(count);
});
