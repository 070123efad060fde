import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import {
  outcomes,
  type PlaybookText,
  runPlaybookText,
  useTemporaryDirectories,
} from "../../support/run-playbook.ts";

let dir = "";
useTemporaryDirectories((folder) => {
  dir = folder;
});

const run = (playbook: string, rest: Partial<PlaybookText> = {}) =>
  runPlaybookText({ playbook, extraVars: [`d=${dir}`], ...rest });
const play = (rest: string): string => `- hosts: all\n  gather_facts: false\n${rest}`;

describe("check mode", () => {
  test("changes nothing, and reports a task that depends on a skipped change as unsure (rule: unsure in check mode)", async () => {
    const ran = await run(
      play(`  tasks:
    - {name: dir, file: {path: "{{ d }}/new", state: directory}}
    - {name: inside, copy: {content: x, dest: "{{ d }}/new/f"}}
    - {name: cmd, command: echo hi, register: r}
    - {name: cond, debug: {msg: hi}, when: r.stdout == "hi"}
`),
      { request: { check: true } },
    );
    expect(existsSync(join(dir, "new"))).toBe(false);
    expect(ran.summary.exitCode).toBe(0);
    expect(outcomes(ran)[0]).toBe("dir a would-change");
    expect(outcomes(ran)).toContain("cond a unsure");
  });

  test("reports a task as unsure if its condition uses an unavailable result, and names that result (rule: unsure in check mode)", async () => {
    const ran = await run(
      play(`  tasks:
    - {name: dir, file: {path: "{{ d }}/new", state: directory}}
    - {name: look, stat: {path: "{{ d }}/new"}, register: looked}
    - {name: cmd, command: echo hi, register: other}
    - {name: there, debug: {msg: hi}, when: looked.stat.exists}
    - {name: lazily, vars: {far: "{{ looked.stat.exists }}"}, debug: {msg: hi}, when: far}
    - {name: never, debug: {msg: hi}, when: false}
    - {name: again, command: "true", register: u, until: u.rc == 0, retries: 2}
`),
      { request: { check: true } },
    );
    expect(outcomes(ran).slice(-4)).toEqual([
      "there a unsure",
      "lazily a unsure",
      "never a skipped",
      "again a would-change",
    ]);
    const said = ran.events.flatMap((event) =>
      event.type === "task-host" && event.status === "unsure" ? [event.message ?? ""] : [],
    );
    expect(said.filter((why) => why.includes("not available in check mode"))).toEqual([
      "depends on the result of looked, which is not available in check mode",
      "depends on the result of looked, which is not available in check mode",
    ]);
  });

  test("treats a skipped command with changed_when: false as unchanged, but its output and success as unknown", async () => {
    const ran = await run(
      play(`  tasks:
    - {name: version, command: echo 1.2, register: v, changed_when: false}
    - {name: restart, debug: {msg: restarting}, when: v is changed}
    - {name: says, debug: {msg: hi}, when: v.stdout == "1.2"}
    - {name: try, command: "false", register: t, changed_when: false, ignore_errors: true}
    - {name: folder, file: {path: "{{ d }}/new", state: directory}, when: t is success}
`),
      { request: { check: true } },
    );
    expect(outcomes(ran)).toEqual([
      "version a unsure",
      "restart a skipped",
      "says a unsure",
      "try a unsure",
      "folder a unsure",
    ]);
  });
});

test.each([
  ["never is changed", "skipped"],
  ["never.changed or never is not changed and false", "skipped"],
  ["never.changed or never.rc | default(0) != 0", "unsure"],
  ["never.changed or not may.changed", "unsure"],
  ["anew.changed", "skipped"],
  ["not may.changed", "unsure"],
])(
  "in check mode, a false condition is reported as unsure only if a real run could make it true (when: %s; status: %s)",
  async (when, status) => {
    const ran = await runPlaybookText({
      playbook: `- hosts: all
  gather_facts: false
  tasks:
    - {command: "true", register: never, changed_when: false}
    - {file: {path: /not/there, state: directory}, register: may}
    - {file: {path: /not/there, state: directory}, register: anew}
    - {debug: , register: anew}
    - {name: last, debug: , when: "${when}"}
`,
      request: { check: true },
    });
    expect(outcomes(ran).at(-1)).toBe(`last a ${status}`);
  },
);

test("check mode does not wait for the effect of a change that it skipped", async () => {
  const ran = await runPlaybookText({
    playbook: `- hosts: all
  gather_facts: false
  tasks:
    - file: {path: /not/there, state: directory}
    - {name: wait, stat: {path: /not/there}, register: r, until: r.stat.exists, retries: 1, delay: 0}
`,
    request: { check: true },
  });
  expect(outcomes(ran).at(-1)).toBe("wait a unsure");
});
