import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { openSession } from "../../../../src/provisioning/transport/open-session.ts";
import {
  outcomes,
  type PlaybookText,
  runPlaybookText,
  shownMessages,
  useTemporaryDirectories,
} from "../../../support/run-playbook.ts";

let dir = "";
useTemporaryDirectories((folder) => {
  dir = folder;
});

const three = "[web]\na\nb\nc\n[all:vars]\nansible_connection=local\n";
const run = (playbook: string, rest: Partial<PlaybookText> = {}) =>
  runPlaybookText({ playbook, extraVars: [`d=${dir}`], ...rest });
const read = (name: string): string => readFileSync(join(dir, name), "utf8");
const play = (rest: string): string => `- hosts: all\n  gather_facts: false\n${rest}`;

describe("task order", () => {
  test("every host finishes a task before the next one begins (rule: lockstep)", async () => {
    const ran = await run(
      play(`  tasks:
    - shell: "sleep 0.{{ {'a': 3, 'b': 1, 'c': 0}[inventory_hostname] }}; echo one {{ inventory_hostname }} >> {{ d }}/log"
    - shell: "echo two {{ inventory_hostname }} >> {{ d }}/log"
`),
      { inventory: three },
    );
    expect(ran.summary.exitCode).toBe(0);
    const words = read("log")
      .trim()
      .split("\n")
      .map((line) => line.split(" ")[0]);
    expect(words).toEqual(["one", "one", "one", "two", "two", "two"]);
  });

  test("the free strategy lets each host run independently", async () => {
    await run(
      play(`  strategy: free
  tasks:
    - shell: "{{ 'until [ -e ' ~ d ~ '/b ] && [ -e ' ~ d ~ '/c ]; do sleep 0.05; done' if inventory_hostname == 'a' else 'true' }}; echo one {{ inventory_hostname }} >> {{ d }}/log"
    - shell: "echo two {{ inventory_hostname }} >> {{ d }}/log; touch {{ d }}/{{ inventory_hostname }}"
`),
      { inventory: three },
    );
    expect(read("log").trim().split("\n").at(-1)).toBe("two a");
  });

  test("rolling takes hosts one at a time and stops at the first that fails", async () => {
    const ran = await run(
      play(`  tasks:
    - name: roll
      rolling: 1
      block:
        - shell: "echo start {{ inventory_hostname }} >> {{ d }}/log"
        - shell: "{{ 'false' if inventory_hostname == 'b' else 'true' }}"
        - shell: "echo end {{ inventory_hostname }} >> {{ d }}/log"
    - shell: "echo after {{ inventory_hostname }} >> {{ d }}/log"
`),
      { inventory: three },
    );
    expect(read("log").trim().split("\n")).toEqual(["start a", "end a", "start b"]);
    expect(ran.summary.stopped).toContain('b failed during the rolling step "roll"');
  });
});

describe("failures", () => {
  test("until retries the task and registers the number of attempts", async () => {
    const ran = await run(
      play(`  tasks:
    - name: t
      shell: "echo x >> {{ d }}/tries; [ $(wc -l < {{ d }}/tries) -ge 3 ]"
      register: r
      until: r.rc == 0
      retries: 5
      delay: 0
    - debug: {msg: "{{ r.attempts }}"}
`),
    );
    expect(shownMessages(ran)).toEqual(["a: 3"]);
  });
});

describe("variables", () => {
  test("a task that uses a fact gets it, and a play that uses none also succeeds", async () => {
    const without = await run("- hosts: all\n  tasks:\n    - command: echo\n");
    const withThem = await run("- hosts: all\n  tasks:\n    - debug: {msg: '{{ ansible_facts.kernel }}'}\n");
    expect(shownMessages(withThem)[0]).toMatch(/a: \d/);
    expect(without.summary.exitCode).toBe(0);
  });
});

describe("connecting", () => {
  test("wait_for_connection fails the task, instead of marking the host unreachable, if the first connection never succeeds", async () => {
    const ran = await run(
      play(`  tasks:
    - {name: w, wait_for_connection: {timeout: 1}}
`),
      { inventory: "a ansible_host=127.0.0.1 ansible_port=1 ansible_user=x\n" },
    );
    expect(outcomes(ran)).toEqual(["w a failed"]);
    expect(ran.summary.exitCode).toBe(2);
  });
});

describe("unreachable hosts", () => {
  test("are left out while the others continue, and the exit code is 4", async () => {
    const ran = await run(play("  tasks:\n    - {name: t, command: echo}\n"), {
      inventory: "a ansible_connection=local\nb ansible_host=127.0.0.1 ansible_port=1 ansible_user=x\n",
    });
    expect(ran.summary.exitCode).toBe(4);
    expect(outcomes(ran)).toEqual(["t a changed", "t b unreachable"]);
    expect(ran.summary.recap.map(({ host, unreachable }) => [host, unreachable])).toContainEqual(["b", 1]);
  });

  const bIsDown = "a ansible_connection=local\nb ansible_host=127.0.0.1 ansible_port=1 ansible_user=x\n";

  test.each([
    ["on the play ends it before its first task", "  any_errors_fatal: true\n  roles: [r]\n", []],
    ["on a role does not end the play", "  roles: [{role: r, any_errors_fatal: true}]\n", ["t a changed"]],
  ])(
    "if a host is unreachable during fact gathering, any_errors_fatal %s",
    async (_where, text, expected) => {
      const ran = await run(`- hosts: all\n${text}`, {
        inventory: bIsDown,
        files: { "roles/r/tasks/main.yml": "- {name: t, command: 'echo {{ ansible_system }}'}\n" },
      });
      expect(outcomes(ran)).toEqual(expected);
    },
  );

  test("do not count toward max_fail_percentage", async () => {
    const ran = await run(
      play("  max_fail_percentage: 10\n  tasks: [{name: t, command: echo}, {name: u, command: echo}]\n"),
      {
        inventory: bIsDown,
      },
    );
    expect(outcomes(ran)).toEqual(["t a changed", "t b unreachable", "u a changed"]);
  });

  test("an interrupted run exits with code 130", async () => {
    const controller = new AbortController();
    const ran = await run(
      play("  tasks:\n    - {name: t, command: sleep 20}\n    - {name: u, command: echo}\n"),
      {
        signal: controller.signal,
        onEvent: (event) => {
          if (event.type === "task-progress") controller.abort();
        },
      },
    );
    expect(ran.summary.exitCode).toBe(130);
    expect(outcomes(ran).some((line) => line.startsWith("u"))).toBe(false);
  });
});

test("only meta: reset_connection reopens the connection", async () => {
  const opened: string[] = [];
  let at = "";
  await runPlaybookText({
    playbook:
      "- {hosts: all, gather_facts: false, tasks: [{ping: }, {ping: }, {meta: reset_connection}, {name: after, ping: }]}",
    onEvent: (event) => {
      if (event.type === "task-start") at = event.task;
    },
    openSession: (plan, signal) => {
      opened.push(at);
      return openSession(plan, signal);
    },
  });
  expect(opened.slice(1)).toEqual(["after"]);
});

test("the timedout test is true for a task that hit its timeout, and false for one that failed", async () => {
  const ran = await run(
    play(`  tasks:
    - {command: sleep 60, timeout: 1, register: slow, ignore_errors: true}
    - {command: "false", timeout: 60, register: wrong, ignore_errors: true}
    - debug: {msg: "{{ slow is timedout }} {{ slow.timedout.period }} {{ wrong is timedout }}"}
`),
  );
  expect(shownMessages(ran)).toContain("a: True 1 False");
});
