/**
 * Ansible compatibility that the side-by-side cases cannot cover: Ansible's callback does not support dates as keys,
 * and check mode is reported differently.
 */
import { expect, test } from "vitest";
import { runTasks, statuses, type TableRun, taskResults } from "../../support/table-hosts.ts";

const said = (ran: TableRun) => taskResults(ran).flatMap(({ result }) => result["msg"] ?? []);

async function handled(handlers: string, files: Record<string, string> = {}) {
  const ran = await runTasks(["include_role: {name: r}, loop: [a, b, a]"], {
    files: {
      "roles/r/tasks/main.yml": "- {set_fact: {x: 1}, changed_when: true, notify: go}",
      "roles/r/defaults/main.yml": 'unit: "{{ item }}.service"',
      "roles/r/handlers/main.yml": handlers,
      ...files,
    },
  });
  return taskResults(ran).flatMap(({ result, item }) => (item === undefined ? (result["msg"] ?? []) : []));
}

test.each([
  ["[{name: go, debug: {msg: same}}]", "same"],
  ['[{name: go, debug: {msg: "{{ item | length }}"}}]', "1"],
  ['[{name: go, debug: {msg: "{{ unit }}"}}]', "a.service b.service"],
  ['[{name: go, debug: {msg: "{{ unit }}"}, register: r}]', "a.service b.service"],
  ["[{name: go, debug: {msg: if}, when: unit == 'a.service'}]", "if"],
  ['[{name: go, debug: {msg: env}, environment: {U: "{{ unit }}"}}]', "env env"],
  ['[{name: go, debug: {msg: far}, vars: {ansible_host: "{{ item }}"}}]', "far far"],
  ["[{name: go, include_tasks: more.yml}]", "a b"],
  ['[{listen: go, debug: {msg: first}}, {listen: go, debug: {msg: "{{ item }}"}}]', "first a first b"],
  ['[{listen: go, debug: {msg: "{{ item }}"}}, {listen: go, debug: {msg: last}}]', "a last b last"],
  [
    '[{name: go, debug: {msg: first}, changed_when: true, notify: then}, {name: then, debug: {msg: "{{ item }}"}}]',
    "first a first b",
  ],
  [
    '[{name: go, debug: {msg: "{{ item }}"}, changed_when: true, notify: then}, {name: then, debug: {msg: last}}]',
    "a last b last",
  ],
  [
    '[{listen: go, set_fact: {u: "{{ item }}"}, changed_when: true, notify: then}, {name: then, debug: {msg: "{{ u }}"}}]',
    "a b",
  ],
  [
    '[{name: go, set_fact: {u: 1}, changed_when: true, notify: then}, {name: then, debug: {msg: "{{ item if u | default(0) else 0 }}"}}]',
    "a b",
  ],
])(
  "a role included in a loop runs its handler once for all items that render it identically (handlers: %s; output: %s)",
  async (handlers, expected) => {
    const messages = await handled(handlers, { "roles/r/tasks/more.yml": '- debug: {msg: "{{ item }}"}' });
    expect(
      messages
        .map(String)
        .filter((each) => !each.startsWith("All items"))
        .join(" "),
    ).toBe(expected);
  },
);

test("a role listed several times runs its handler once for each distinct delegate_to host", async () => {
  const files = {
    "roles/r/tasks/main.yml": "- {set_fact: {x: 1}, changed_when: true, notify: go}",
    "roles/r/handlers/main.yml": "- {name: go, debug: {msg: went}}",
  };
  const roles =
    "roles: [{role: r, n: 1, delegate_to: x}, {role: r, n: 2, delegate_to: y}, {role: r, n: 3, delegate_to: y}]";
  expect(said(await runTasks([], { files }, roles))).toEqual(["went", "went"]);
});

test.each([
  ["command: x", "r is not skipped", "skipped"],
  ["command: x", "r is not skipped and r.rc == 0", "skipped"],
  ["command: x", "r is skipped", "ok"],
  ["shell: x", "r.skipped", "ok"],
  ["raw: x", "not r.skipped | default(false)", "skipped"],
  ["command: x, changed_when: false", "r is not skipped", "skipped"],
  ["command: x, loop: [1]", "r is not skipped", "skipped"],
  ["command: x", "r.rc == 0", "unsure"],
  ["command: x", "r is changed", "unsure"],
])(
  "in check mode, after the task {%s} registers r, a task with the condition `%s` ends with the status %s",
  async (task, when, status) => {
    const tasks = [`${task}, register: r`, `debug: {msg: hello}, when: "${when}"`];
    const ran = await runTasks(tasks, { request: { check: true } });
    expect(statuses(ran).split(" ").at(-1)).toBe(status);
  },
);

test("a date used as a key in set_fact stays a date", async () => {
  const ran = await runTasks([
    "set_fact: {days: {2020-01-02: a, inner: {2021-03-04: b}}}",
    'debug: {msg: "{{ (days | first).year }} {{ (days.inner | first).month }}"}',
  ]);
  expect(said(ran)).toEqual(["2020 3"]);
});

test.each(["[{k: [x, y]}]", "{ann: {k: [x, y]}}"])(
  "with_subelements accepts %s through a bare variable name",
  async (users) => {
    const ran = await runTasks([
      `debug: {msg: "{{ item.1 }}"}, with_subelements: [users, k], vars: {users: ${users}}`,
    ]);
    expect(said(ran).slice(0, 2)).toEqual(["x", "y"]);
  },
);

test.each([
  ["no", "failed"],
  ["yes", "ok ok ok ok"],
])("a single answer ('%s') to a pause prompt decides whether all hosts continue", async (answer, ended) => {
  const ran = await runTasks(
    [`pause: {prompt: Sure}, register: r, failed_when: "r.user_input | default('yes') != 'yes'"`, "debug: "],
    { inventory: "a\nb\nc\n", request: { prompt: async () => answer } },
  );
  expect(statuses(ran)).toBe(ended);
});
