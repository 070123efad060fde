/** Errors that stop a run before it begins: only those in tasks that every run reaches unconditionally. */
import { expect, test } from "vitest";
import { outcomes, runWithoutHosts } from "../../../support/run-playbook.ts";

const wrong = "debug: {mgs: x}";
const run = (rest: string, hosts = "all") =>
  runWithoutHosts({
    playbook: `- hosts: ${hosts}\n  gather_facts: false\n${rest}`,
    files: { "roles/r/tasks/main.yml": `- {${wrong}}\n`, "more.yml": `- {${wrong}}\n` },
  });

test.each([
  ["a task", `  tasks: [{name: first, debug: {}}, {${wrong}}]`],
  ["a task after an unrelated conditional task", `  tasks: [{debug: {}, when: false}, {${wrong}}]`],
  ["a role", "  roles: [r]"],
  ["always", `  tasks: [{block: [{debug: {}}], always: [{${wrong}}]}]`],
  ["a task with a literal loop", `  tasks: [{${wrong}, loop: [1]}]`],
  ["an import", "  tasks: [{import_tasks: more.yml}]"],
])("an invalid argument is rejected before the run starts: %s", async (_, rest) => {
  await expect(run(rest)).rejects.toMatchObject({
    code: "unknown-argument",
    fix: 'write "msg" instead of "mgs"',
  });
});

test.each([
  ["a condition", `  tasks: [{${wrong}, when: inventory_hostname == "b"}]`],
  ["a false condition on its block", `  tasks: [{when: false, block: [{${wrong}}]}]`],
  ["a false condition on its role", "  roles: [{role: r, when: false}]"],
  ["a loop over a list that may be empty", `  vars: {items: []}\n  tasks: [{${wrong}, loop: "{{ items }}"}]`],
  ["a tag", `  tasks: [{${wrong}, tags: never}]`],
  ["a task after end_play", `  tasks: [{meta: end_play}, {${wrong}}]`],
  ["rescue", `  tasks: [{block: [{debug: {}}], rescue: [{${wrong}}]}]`],
  ["a handler that is never notified", `  handlers: [{name: h, ${wrong}}]`],
  ["a play without hosts", `  tasks: [{${wrong}}]`, "nobody"],
])("an invalid argument in a task that is never reached is ignored: %s", async (_, rest, hosts = "all") => {
  expect((await run(rest, hosts)).summary.exitCode).toBe(0);
});

test("free-form arguments that are not key=value are rejected before the run starts, even if they end in a template", async () => {
  await expect(run("  tasks: [apt: 'vim {{ x }}']")).rejects.toMatchObject({
    state: 'expected key=value, found "vim {{ x }}"',
  });
});

test("a conditional task with an invalid argument fails once it is reached", async () => {
  const ran = await run(`  tasks: [{name: first, debug: {}}, {name: then, ${wrong}, when: true}]`);
  expect(outcomes(ran)).toEqual(["first a ok", "then a failed"]);
  const failure = ran.events.flatMap((event) => (event.type === "task-host" && event.failure) || []).at(0);
  expect(failure?.error).toMatchObject({
    why: '"debug" takes msg, var, verbosity, name',
    fix: 'write "msg" instead of "mgs"',
  });
});
