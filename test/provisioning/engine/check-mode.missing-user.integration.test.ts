import { expect, test } from "vitest";
import { runPlaybookText } from "../../support/run-playbook.ts";
import { because } from "../../support/skip-reasons.ts";

const as = "become: true, become_method: su, become_user: provisionnouser";
const makes = "{user: {name: provisionnouser}}";

test.skipIf(because(process.getuid?.() !== 0 && "su asks others for a password")).each([
  [
    [
      makes,
      `{stat: {path: /}, register: r, ${as}}`,
      "{debug: {msg: '{{ r.stat.exists }}'}}",
      `{file: {path: ~/x, state: touch}, ${as}}`,
    ],
    ["would-change", "unsure", "unsure", "unsure"],
  ],
  [[`{ping: {}, ${as}}`, makes], ["failed"]],
])(
  "in check mode, a nonexistent become user fails a task, unless an earlier task might have created the user: %j",
  async (tasks, statuses) => {
    const playbook = `- {hosts: all, gather_facts: false, tasks: [${tasks.join(", ")}]}`;
    const { events } = await runPlaybookText({ playbook, request: { check: true } });
    expect(events.flatMap((event) => (event.type === "task-host" ? [event.status] : []))).toEqual(statuses);
  },
);
