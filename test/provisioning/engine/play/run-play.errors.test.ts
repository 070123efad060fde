/** How a play handles invalid values and failing includes. Needs no real host. */
import { expect, test } from "vitest";
import { failures, outcomes, runWithoutHosts, shownMessages } from "../../../support/run-playbook.ts";

const run = (tasks: string, ofPlay = "", files: Record<string, string> = {}) =>
  runWithoutHosts({
    playbook: `- {hosts: all, gather_facts: false, ${ofPlay} tasks: [${tasks}]}`,
    inventory: "a\n",
    files,
  });

test("a name that cannot be rendered is shown as written, and the task runs", async () => {
  expect(outcomes(await run('{name: "for {{ nope }}", debug: {msg: x}}'))).toEqual(["for {{ nope }} a ok"]);
});

test("a failed_when failure names its conditions, and failed_when: false suppresses a failure", async () => {
  const ran = await run(
    "{fail: {msg: no matter}, failed_when: false}, {debug: {msg: x}, failed_when: [1 < 2, 2 < 3]}",
  );
  expect(failures(ran)).toEqual(["failed_when: 1 < 2 and 2 < 3"]);
});

test.each(["failed_when", "changed_when"])(
  "a %s that cannot be evaluated fails the task, and the registered result holds the error",
  async (when) => {
    const ran = await run(`{debug: {msg: x}, ${when}: nope, register: r, ignore_errors: true},
    {debug: {msg: "{{ r.failed }} {{ 'nope' in r.${when}_result }}"}}`);
    expect(shownMessages(ran).at(-1)).toBe("a: True True");
  },
);

test.each([
  [
    "{include_tasks: none.yml, when: nope, ignore_errors: true}, {debug: {msg: on}}",
    { ignored: 1, failed: 0 },
  ],
  [
    "{block: [{include_tasks: none.yml, when: nope}], rescue: [{debug: {msg: on}}]}",
    { rescued: 1, failed: 0 },
  ],
  ["{include_tasks: none.yml, when: nope}, {debug: {msg: on}}", { ok: 0, failed: 1 }],
])(
  "an include whose condition cannot be evaluated counts in the recap as failed, ignored or rescued, like a task: %s",
  async (tasks, counts) => {
    expect((await run(tasks)).summary.recap).toMatchObject([counts]);
  },
);

test.each([
  "{block: [{fail: {}}]}",
  "{block: [{fail: {}}], always: [{debug: {msg: x}}]}",
  "{block: [{block: [{fail: {}}], rescue: [{fail: {}}]}]}",
])("a failure in %s counts as rescued by the block around it", async (inner) => {
  const { summary } = await run(`{block: [${inner}], rescue: [{debug: {msg: up}}]}`);
  expect(summary.recap).toMatchObject([{ rescued: inner.includes("rescue") ? 2 : 1, failed: 0 }]);
});

test("an unreachable host is counted as unreachable unless the play sets ignore_unreachable", async () => {
  const recapOf = async (ignores: boolean) =>
    (
      await runWithoutHosts({
        playbook: `- {hosts: all, ignore_unreachable: ${ignores}, tasks: [{debug: {msg: x}}]}`,
      })
    ).summary.recap;
  expect(await recapOf(false)).toMatchObject([{ unreachable: 1, ignored: 0, ok: 0 }]);
  expect(await recapOf(true)).toMatchObject([{ unreachable: 0, ignored: 1 }]);
});

test("ignore_unreachable can use the loop item", async () => {
  const ran = await runWithoutHosts({
    playbook: `- {hosts: a, gather_facts: false, tasks: [{ping: , loop: [true], ignore_unreachable: "{{ item }}"}]}`,
    inventory: "a\n",
  });
  expect(ran.summary.recap).toMatchObject([{ unreachable: 0, ignored: 1 }]);
});

test("a loop continues after an unreachable delegate and registers every item", async () => {
  const ran = await runWithoutHosts({
    playbook: `- {hosts: a, gather_facts: false, tasks: [
      {ping: , delegate_to: "{{ item }}", loop: [b, c], ignore_unreachable: true, register: r},
      {debug: {msg: "{{ r.results | selectattr('unreachable') | map(attribute='item') | join }}"}}]}`,
    inventory: "a\nb\nc\n",
  });
  expect(shownMessages(ran).at(-1)).toBe("a: bc");
});

test("with ignore_unreachable, a loop tries every item even if the task's own host is unreachable", async () => {
  const ran = await run(`{ping: , loop: [1, 2], ignore_unreachable: true, register: r},
    {debug: {msg: "{{ r.results | map(attribute='item') | join }}"}}`);
  expect(shownMessages(ran)).toEqual(["a: 12"]);
});

test("ssh arguments that ssh would reject make the host unreachable", async () => {
  const ran = await run("{ping: , ignore_unreachable: true, vars: {ansible_ssh_common_args: odd}}");
  expect(failures(ran)).toEqual([expect.stringContaining("is not an ssh option")]);
  expect(ran.summary.recap).toMatchObject([{ failed: 0, ignored: 1 }]);
});

test("a division by zero registers an exception, but an undefined variable does not", async () => {
  const ran = await run(`{debug: {msg: "{{ 1 / 0 }}"}, register: r, ignore_errors: true},
    {debug: {msg: "{{ nope }}"}, register: s, ignore_errors: true},
    {debug: {msg: "{{ r.exception is defined }} {{ s.exception is defined }}"}}`);
  expect(shownMessages(ran)).toEqual(["a: True False"]);
});

test("meta events report the action and the hosts for which it is skipped", async () => {
  const ran = await runWithoutHosts({
    playbook: `- {hosts: all, gather_facts: false, tasks: [
      {meta: end_host, when: "inventory_hostname == 'a'"}, {meta: end_batch, when: false}, {meta: end_play}, {meta: noop}]}`,
    inventory: "a\nb\nc\n",
  });
  expect(ran.events.filter(({ type }) => type === "meta")).toMatchObject([
    { action: "end_host", hosts: ["a"], skipped: false },
    { action: "end_host", hosts: ["b", "c"], skipped: true },
    { action: "end_batch", hosts: ["b", "c"], skipped: true, message: expect.stringContaining("first host") },
    { action: "end_play", hosts: ["b", "c"], skipped: false, message: "ending the play for all hosts" },
  ]);
});

test("include_vars hides the contents of an encrypted file from events, but registers them", async () => {
  const ran = await runWithoutHosts({
    playbook: `- {hosts: a, gather_facts: false, tasks: [{include_vars: open.yml}, {include_vars: {dir: some}},
      {include_vars: "{{ item }}", loop: [some/closed.yml]}, {include_vars: some/closed.yml, register: r},
      {debug: {msg: "{{ r.ansible_facts.pin + 1 }}"}}]}`,
    files: { "open.yml": "known: 1", "some/closed.yml": "$ANSIBLE_VAULT;1.1;AES256\n00" },
    request: { openVault: () => "pin: 48213377" },
  });
  expect(JSON.stringify(ran.events)).toContain('"known":1');
  expect(JSON.stringify(ran.events)).not.toContain("48213377");
  expect(shownMessages(ran)).toEqual(["a: 48213378"]);
});

test.each([
  [
    "{debug: , changed_when: true, notify: h}",
    "handlers: [{name: h, meta: flush_handlers}],",
    "inside a handler",
  ],
  ["{debug: {msg: x}}", "user: a, remote_user: b,", "remote_user"],
  ["{debug: {msg: x}}", "serial: many,", "serial"],
  ["{debug: {msg: x}}", "strategy: \"{{ 'fast' }}\",", "fast"],
  ["{debug: {msg: x}, tags: \"{{ {'a': 1} }}\"}", "", "tag"],
])(
  "an invalid play ends the run with an error (task: %s, play keywords: %j, error mentions: %s)",
  async (tasks, ofPlay, word) => {
    await expect(run(tasks, ofPlay)).rejects.toMatchObject({
      name: "ProvisionError",
      message: expect.stringContaining(word),
    });
  },
);

test("arguments may come from a variable, which must hold a mapping", async () => {
  const ran = await run(
    '{debug: "{{ good }}"}, {debug: null, args: "{{ bad }}"}',
    "vars: {good: {msg: fine}, bad: [1]},",
  );
  expect([shownMessages(ran), ran.summary.exitCode]).toEqual([["a: fine"], 2]);
});

test.each([
  ["{meta: end_play, when: nope}", '"nope" is undefined'],
  [`{meta: "{{ 'sleep' }}"}`, '"sleep"'],
])(
  "a meta task with an undefined condition or an unknown action fails the host and reports the error (%s)",
  async (task, said) => {
    const ran = await run(`{meta: noop}, ${task}`);
    expect([outcomes(ran), failures(ran)]).toEqual([["meta a failed"], [expect.stringContaining(said)]]);
    expect(ran.summary.recap).toMatchObject([{ ok: 0, failed: 1 }]);
    expect(ran.events.filter(({ type }) => type === "task-end")).toHaveLength(1);
  },
);

const option = "The task includes an option with an undefined variable. The error was:";

test.each([
  ['{debug: {msg: "{{ nope }}"}}', `${option} 'nope' is undefined`],
  ['{debug: {msg: "{{ list[3] }}"}}', `${option} list object has no element 3`],
  ['{debug: {msg: "{{ map.b }}"}}', `${option} 'dict object' has no attribute 'b'`],
  ['{debug: {msg: "{{ lazy }}"}}', `${option} {{ nope }}: 'nope' is undefined`],
  ["{debug: {msg: x}, when: nope > 1}", "The conditional check 'nope > 1' failed."],
])("a rescue gets Ansible's error message for %s", async (task, words) => {
  const rescue = '{debug: {msg: "{{ ansible_failed_result.msg }}"}}';
  const ran = await run(
    `{block: [${task}], rescue: [${rescue}]}`,
    'vars: {list: [1], map: {a: 1}, lazy: "{{ nope }}"},',
  );
  expect(shownMessages(ran)).toEqual([expect.stringContaining(`a: ${words}`)]);
});

test("an include whose condition cannot be evaluated registers the error and is shown under its module name", async () => {
  const ran = await run(`{include_tasks: none.yml, when: nope, register: r, ignore_errors: true},
    {block: [{include_role: {name: none}, when: nope}], rescue: [{debug: {msg: "{{ r.failed }} {{ 'nope' in r.msg }}"}}]}`);
  expect(shownMessages(ran)).toEqual(["a: True True"]);
  expect(outcomes(ran)).toEqual(["include_tasks a ignored", "include_role : none a rescued", "debug a ok"]);
});

test("a run_once failure that is rescued inside an include does not stop hosts outside the include", async () => {
  const ran = await runWithoutHosts({
    playbook: `- {hosts: all, gather_facts: false, tasks: [
      {include_tasks: once.yml, when: inventory_hostname == 'b'}, {debug: {msg: further}}]}`,
    inventory: "a\nb\n",
    files: { "once.yml": "- {block: [{fail: {}, run_once: true}], rescue: [{debug: {msg: up}}]}" },
  });
  expect(shownMessages(ran).toSorted()).toEqual(["a: further", "b: further", "b: up"]);
});
