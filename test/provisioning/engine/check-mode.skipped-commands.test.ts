/**
 * After a command that check mode skips, the run follows the same path as Ansible, and reports dependent tasks as
 * unsure.
 */
import { expect, test } from "vitest";
import { runTasks, statuses, taskResults } from "../../support/table-hosts.ts";

const command = "command: x, register: r";
const guarded = "command: x creates=/none, register: r";
const real = "put: {path: /real}, check_mode: false";
const include = "include_tasks: real.yml";
const dryRun = (tasks: readonly string[]) =>
  runTasks(
    tasks,
    { request: { check: true }, files: { "real.yml": `- {${real}}\n` } },
    `handlers: [{name: h, ${real}}]`,
  );

// "changed" means that the task really ran.
test.each<[string[], string]>([
  [[command, `${include}, when: r.rc == 0`], "would-change changed"],
  [[command, `${include}, when: r.rc != 0`, real], "would-change unsure changed"],
  [[command, `${include}, when: r is not skipped`], "would-change"],
  [[command, `${include}, loop: '{{ r.stdout_lines }}'`], "would-change unsure"],
  [[command, `${include}, when: r.stdout | from_json`, real], "would-change unsure would-change"],
  [["put: {path: /a}, register: s", `${include}, when: s.none.x`], "would-change unsure"],
  [[command, `${real}, when: r.rc | default(1) != 0`], "would-change unsure"],
  [[command, `${real}, when: r.stdout is defined`], "would-change changed"],
  [[command, "meta: end_host, when: r.rc == 0", "fail: "], "would-change"],
  [[command, "debug: {var: r.stdout}", "debug: "], "would-change unsure ok"],
  [[command, "debug: , loop: '{{ r.stdout_lines }}'"], "would-change unsure"],
  [[command, "debug: , loop: '{{ [r.rc] }}'"], "would-change unsure unsure"],
  [[command, "set_fact: {v: '{{ r.stdout }}'}", "assert: {that: v == 'x'}"], "would-change unsure unsure"],
  [[command, "set_fact: {r: 1}", "assert: {that: r == 2}"], "would-change ok failed"],
  [[command, "fail: , when: r is skipped"], "would-change failed"],
  [[command, "fail: , when: not r.stdout", real], "would-change unsure would-change"],
  [[command, "debug: {msg: '{{ r.stdout_lines[0] }}'}", real], "would-change unsure would-change"],
  [
    [command, "assert: {that: r.stdout}, register: s, ignore_errors: true", `${real}, when: s is failed`],
    "would-change unsure changed",
  ],
  [
    [command, "debug: , when: r.rc, loop: [1], register: s", `${real}, when: s is not skipped`],
    "would-change unsure unsure unsure",
  ],
  [[`${command}, notify: h`], "would-change"],
  [[`${command}, notify: h, changed_when: true, loop: [1]`], "would-change would-change"],
  [[`${guarded}, notify: h`], "would-change changed"],
  [[`${guarded}, notify: h, changed_when: r.stdout != ''`], "would-change"],
  [[command, "put: {path: /a}, when: r.rc == 0, notify: h"], "would-change unsure changed"],
  [[`${command}, failed_when: true`, real], "would-change changed"],
  [[`${guarded}, failed_when: not r.stdout`, real], "would-change would-change"],
  [[`${guarded}, changed_when: r.stdout | from_json`, real], "would-change would-change"],
  [[`${command}, until: r.rc == 0`, real], "would-change changed"],
  [[`${command}, until: r.stdout | from_json`, real], "would-change would-change"],
  [[`${command}, loop: [1, 2], when: r.rc | default(1) != 0`], "would-change skipped would-change"],
])(
  "in check mode, skipping a command leaves later tasks unsure only if they depend on its result (tasks: %j; statuses: %s)",
  async (tasks, ended) => {
    const ran = await dryRun(tasks);
    expect(statuses(ran)).toBe(ended);
  },
);

test("a command skipped in check mode registers the same placeholder result as in Ansible", async () => {
  const [ended] = taskResults(await dryRun([command]));
  expect(ended?.result).toMatchObject({ rc: 0, stdout: "", cmd: ["x"], skipped: true, changed: false });
});
