/**
 * Tests the rules of docs/internals/engine.md, each with cases that would fail without it. Rules that need lost
 * connections, jobs or whole plays are tested elsewhere: search for "(rule: ".
 */

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { openSession } from "../../../../../src/provisioning/transport/open-session.ts";
import {
  canCreateNamespacedMachines,
  contactedWithoutMounts,
  createNamespacedMachines,
  withShells,
} from "../../../../support/namespaced-machines.ts";
import {
  outcomes,
  type PlaybookText,
  runPlaybookText,
  shownMessages,
  useTemporaryDirectories,
} from "../../../../support/run-playbook.ts";
import { because, whyNotRoot } from "../../../../support/skip-reasons.ts";

let dir = "";
useTemporaryDirectories((folder) => {
  dir = folder;
});

const aliases = "a ansible_connection=local\nb ansible_connection=local\n";
const run = (tasks: string, rest: Partial<PlaybookText> = {}) =>
  runPlaybookText({
    playbook: `- hosts: all\n  gather_facts: false\n  tasks:\n${tasks}`,
    extraVars: [`d=${dir}`],
    ...rest,
  });

/** Returns the names of the tasks during which a script containing MARK was sent. */
async function tasksThatSentMark(tasks: string): Promise<string[]> {
  const asked: string[] = [];
  let at = "";
  await run(tasks, {
    onEvent: (event) => {
      if (event.type === "task-start") at = event.task;
    },
    openSession: async (plan, signal) =>
      withShells(await openSession(plan, signal), (shell) => ({
        user: shell.user,
        exchange: (frames) => {
          if (frames.some(({ script }) => script.includes("MARK"))) asked.push(at);
          return shell.exchange(frames);
        },
      })),
  });
  return asked;
}

/** In each case, a prefetched result would be wrong by the time the task runs. */
describe("reading host state in advance for later tasks", () => {
  test("ignores a result if the task turns out to target another file (rule: same question)", async () => {
    const ran = await run(`    - {name: look, stat: {path: "{{ d }}"}}
    - {name: decide, set_fact: {target: "{{ d }}/second"}}
    - {name: write, copy: {content: x, dest: "{{ target | default(d + '/first') }}"}}
`);
    expect(outcomes(ran).at(-1)).toBe("write a changed");
    expect(readFileSync(join(dir, "second"), "utf8")).toBe("x");
  });

  test("lets a loop item copy the file that the previous item wrote (rule: same question)", async () => {
    writeFileSync(join(dir, "f1"), "new");
    for (const name of ["f2", "f3"]) writeFileSync(join(dir, name), "old");
    const ran = await run(
      `    - {name: hand on, copy: {src: "{{ d }}/f{{ item }}", dest: "{{ d }}/f{{ item + 1 }}"}, loop: [1, 2]}
`,
    );
    expect(outcomes(ran)).toContain("hand on a[2] changed");
    expect(readFileSync(join(dir, "f3"), "utf8")).toBe("new");
  });

  test("discards results after a change to the same machine under another host name (rule: stale after a step)", async () => {
    const ran = await run(
      `    - {name: look, stat: {path: "{{ d }}"}}
    - {name: act, shell: "printf x > {{ d }}/f", when: inventory_hostname == "a"}
    - {name: write, copy: {content: x, dest: "{{ d }}/f"}, when: inventory_hostname == "b"}
`,
      { inventory: aliases },
    );
    expect(outcomes(ran)).toContain("write b ok");
  });

  test.skipIf(because(!canCreateNamespacedMachines() && "they need namespaces of their own"))(
    "discards results after a change to a machine that has no machine-id (rule: stale after a step)",
    async () => {
      const world = await createNamespacedMachines(false);
      try {
        const ran = await run(
          `    - {name: look, stat: {path: "{{ d }}"}}
    - {name: act, shell: "printf x > {{ d }}/f", when: inventory_hostname == "a"}
    - {name: write, copy: {content: x, dest: "{{ d }}/f"}, when: inventory_hostname != "a"}
`,
          {
            inventory: "a ansible_host=one\nb ansible_host=one\nc ansible_host=two\n",
            openSession: world.openSession,
            extraVars: [`d=${world.d}`],
          },
        );
        expect(outcomes(ran)).toEqual(expect.arrayContaining(["write b ok", "write c changed"]));
      } finally {
        world.remove();
      }
    },
  );

  test("discards results after a change by a delegated task (rule: stale after a step)", async () => {
    const ran = await run(
      `    - {name: look, stat: {path: "{{ d }}"}}
    - {name: act, shell: "printf x > {{ d }}/f", delegate_to: b, when: inventory_hostname == "a"}
    - {name: write, copy: {content: x, dest: "{{ d }}/f"}, when: inventory_hostname == "b"}
`,
      { inventory: aliases },
    );
    expect(outcomes(ran)).toContain("write b ok");
  });

  test("sends an HTTP request once, and only when its task runs (rule: world at its turn)", async () => {
    const asked: string[] = [];
    const server = createServer((request, response) => {
      asked.push(request.url ?? "");
      response.end("ok");
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    const ran = await run(`    - {name: look, stat: {path: "{{ d }}"}, register: s}
    - {name: write, copy: {content: x, dest: "{{ d }}/f"}}
    - {name: first, uri: {url: "http://127.0.0.1:${port}/first"}}
    - {name: skipped, uri: {url: "http://127.0.0.1:${port}/skipped"}, when: not s.stat.exists}
    - {name: second, uri: {url: "http://127.0.0.1:${port}/second"}}
`);
    server.close();
    expect(ran.summary.exitCode).toBe(0);
    expect(asked).toEqual(["/first", "/second"]);
  });

  test.skipIf(because(!canCreateNamespacedMachines() && "they need namespaces of their own")).each([
    ["for a network mount that another host also changes", "stat: {path: /}", true],
    ["for a network mount that was mounted during the run", "shell: mount >/dev/null", false],
  ])("uses no stale result %s (rule: world at its turn)", async (_what, first, isThereAtFirst) => {
    const world = await createNamespacedMachines();
    try {
      const ran = await run(
        `    - {name: first, ${first}}
    - {name: act, shell: "printf x > {{ sh }}/f", when: inventory_hostname == "a"}
    - {name: write, copy: {content: x, dest: "{{ sh }}/f"}, when: inventory_hostname == "c"}
`,
        {
          inventory: "a ansible_host=one\nc ansible_host=two\n",
          openSession: isThereAtFirst ? world.openSession : contactedWithoutMounts(world.openSession),
          extraVars: [`d=${world.d}`, `sh=${world.shared}`],
        },
      );
      expect(outcomes(ran)).toContain("write c ok");
    } finally {
      world.remove();
    }
  });

  test("does not check the path of a wait_for task before the task runs (rule: world at its turn)", async () => {
    const asked = await tasksThatSentMark(`    - {name: look, stat: {path: "{{ d }}"}}
    - {name: wait, wait_for: {path: "{{ d }}/MARK", state: absent}}
`);
    expect(asked).toEqual(["wait"]);
  });

  test("never uses the old value of a variable that an earlier task will set (rule: unknown until set)", async () => {
    const asked = await tasksThatSentMark(`    - {name: first, set_fact: {target: MARK}}
    - {name: act, command: "true"}
    - {name: then, set_fact: {target: second}}
    - {name: last, stat: {path: "{{ d }}/{{ target }}"}}
`);
    expect(asked).toEqual([]);
  });

  test("causes no extra runs of a lookup with side effects, even in a loop (rule: nothing acts ahead)", async () => {
    const loop = `    - name: write
      copy: {content: "{{ lookup('pipe', 'echo x >> ' ~ d ~ '/LOG; echo p') }}{{ item }}", dest: "{{ d }}/f{{ item }}"}
      loop: "{{ range(5) }}"
    - {name: coming, copy: {content: "{{ lookup('pipe', 'echo x >> ' ~ d ~ '/LOG; echo p') }}", dest: "{{ d }}/g"}, when: false}
`;
    await run(loop.replaceAll("LOG", "ahead"));
    await run(loop.replaceAll("LOG", "one"), { request: { askAhead: false } });
    expect(readFileSync(join(dir, "ahead"), "utf8")).toBe(readFileSync(join(dir, "one"), "utf8"));
  });

  test("lets each retry of an until task see fresh results (rule: nothing acts ahead)", async () => {
    setTimeout(() => writeFileSync(join(dir, "f"), ""), 300);
    const ran = await run(
      `    - {name: wait, stat: {path: "{{ d }}/f"}, register: s, until: s.stat.exists, retries: 100, delay: 0.05}
`,
    );
    expect(outcomes(ran)).toEqual(["wait a ok"]);
  });

  test("lets `creates` see what the previous command created (rule: nothing acts ahead)", async () => {
    const ran = await run(`    - {name: first, command: "mkdir {{ d }}/x", args: {creates: "{{ d }}/x"}}
    - {name: second, command: "mkdir {{ d }}/x", args: {creates: "{{ d }}/x"}}
`);
    expect(outcomes(ran)).toEqual(["first a changed", "second a ok"]);
  });

  test("does not run a loop item twice when its arguments are random (rule: unknown until set)", async () => {
    await run(
      `    - {name: w, copy: {content: "{{ 999999999 | random }}", dest: "{{ d }}/f{{ item }}", backup: true}, loop: [1, 2, 3]}
`,
    );
    expect(readdirSync(dir).sort()).toEqual(["f1", "f2", "f3"]);
  });

  test("waits for a registered result, even if it is read through other variables (rule: unknown until set)", async () => {
    const ran = await run(`    - {name: ask, command: echo second, register: r}
    - name: write
      vars: {which: "{{ r.stdout }}", target: "{{ d }}/{{ which }}"}
      copy: {content: x, dest: "{{ target }}"}
`);
    expect(outcomes(ran)).toEqual(["ask a changed", "write a changed"]);
    expect(readFileSync(join(dir, "second"), "utf8")).toBe("x");
  });

  test("does not report a failed read for a task that is then skipped (rule: silent ahead)", async () => {
    const ran = await run(`    - {name: look, stat: {path: "{{ d }}"}}
    - {name: never, slurp: {src: "{{ d }}/absent"}, when: false}
    - {name: next, stat: {path: "{{ d }}"}}
`);
    expect(outcomes(ran)).toEqual(["look a ok", "never a skipped", "next a ok"]);
  });

  test("reports a template error in its own task, not in the task before it (rule: silent ahead)", async () => {
    const ran = await run(`    - {name: act, command: "true"}
    - {name: bad, copy: {content: "{{ nope }}", dest: "{{ d }}/f"}}
`);
    expect(outcomes(ran)).toEqual(["act a changed", "bad a failed"]);
  });

  test("leaves a path that contains a shell variable until its task runs, also in loops (rule: silent ahead)", async () => {
    const ran = await run(`    - {name: look, stat: {path: "{{ d }}"}}
    - {name: one, copy: {content: x, dest: "$FIRST/one"}, environment: {FIRST: "{{ d }}"}}
    - {name: many, copy: {content: x, dest: "$THEN/{{ item }}"}, environment: {THEN: "{{ d }}"}, loop: [two, three]}
`);
    expect(ran.summary.exitCode).toBe(0);
    expect(readdirSync(dir).sort()).toEqual(["one", "three", "two"]);
  });

  test("still runs the earlier loop items if a later item has a template error (rule: silent ahead)", async () => {
    const ran = await run(
      `    - {name: w, copy: {content: x, dest: "{{ d }}/{{ item.p }}"}, loop: [{p: f}, {q: g}, {p: h}]}
`,
    );
    expect(outcomes(ran)).toEqual(["w a failed", 'w a[{"p":"f"}] changed']);
  });

  test("discards results after a pause, during which the host may have changed (rule: answers age)", async () => {
    const ran = await run(
      `    - {name: look, stat: {path: "{{ d }}/f"}}
    - {name: wait, pause: {seconds: 0.01}}
    - {name: look again, stat: {path: "{{ d }}/f"}, register: s}
    - {name: there, assert: {that: s.stat.exists}}
`,
      {
        onEvent: (event) => {
          if (event.type === "task-start" && event.task === "wait") writeFileSync(join(dir, "f"), "");
        },
      },
    );
    expect(outcomes(ran).at(-1)).toBe("there a ok");
  });

  test("discards results after an HTTP POST, which may have changed the host (rule: answers age)", async () => {
    const server = createServer((_request, response) => {
      writeFileSync(join(dir, "f"), "");
      response.end("done");
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    const ran = await run(`    - {name: look, stat: {path: "{{ d }}/f"}}
    - {name: act, uri: {url: "http://127.0.0.1:${port}/", method: POST}}
    - {name: look again, stat: {path: "{{ d }}/f"}, register: s}
    - {name: there, assert: {that: s.stat.exists}}
`);
    server.close();
    expect(outcomes(ran).at(-1)).toBe("there a ok");
  });

  test("lets a loop item see what an earlier item changed through a hard link (rule: items in order)", async () => {
    const ran = await run(`    - {name: one, copy: {content: x, dest: "{{ d }}/f1", mode: "0644"}}
    - {name: two, file: {src: "{{ d }}/f1", dest: "{{ d }}/f2", state: hard}}
    - {name: both, file: {path: "{{ d }}/f{{ item }}", mode: "0600"}, loop: [1, 2]}
`);
    expect(outcomes(ran)).toEqual(expect.arrayContaining(["both a[1] changed", "both a[2] ok"]));
  });

  test("lets a loop item see what an earlier item wrote (rule: items in order)", async () => {
    const ran =
      await run(`    - {name: w, copy: {content: "{{ item }}", dest: "{{ d }}/f"}, loop: [one, one, two]}
`);
    expect(outcomes(ran)).toEqual(["w a changed", "w a[one] changed", "w a[one] ok", "w a[two] changed"]);
    expect(readFileSync(join(dir, "f"), "utf8")).toBe("two");
  });

  test("lets a handler see the state at the flush, not at its notification (rule: handlers at the flush)", async () => {
    const ran = await run(`    - {name: notify, copy: {content: x, dest: "{{ d }}/g"}, notify: h}
    - {name: later, shell: "printf y > {{ d }}/f"}
  handlers:
    - {name: h, copy: {content: y, dest: "{{ d }}/f"}}
`);
    expect(outcomes(ran).at(-1)).toBe("h a ok");
  });

  test.skipIf(because(whyNotRoot))(
    "closes the shells of become users after a command task, but not after other tasks (rule: fresh shells)",
    async () => {
      const retired: string[] = [];
      let at = "";
      await run(
        `    - {name: other, stat: {path: /}, become: true, become_user: nobody}
    - {name: write, copy: {content: x, dest: "{{ d }}/f"}}
    - {name: command, command: "true"}
    - {name: other again, stat: {path: /tmp}, become: true, become_user: nobody}
`,
        {
          onEvent: (event) => {
            if (event.type === "task-start") at = event.task;
          },
          openSession: async (plan, signal) => {
            const session = await openSession(plan, signal);
            const retire = session.retireShells.bind(session);
            return Object.assign(session, {
              retireShells: (whose: Parameters<typeof retire>[0]) => {
                retired.push(at);
                return retire(whose);
              },
            });
          },
        },
      );
      expect(retired).toEqual(["command"]);
    },
  );

  test('gives later tasks the status "unsure" on every alias of a machine after a predicted change (rule: unsure in check mode)', async () => {
    mkdirSync(join(dir, "there"));
    const ran = await run(
      `    - {name: before, file: {path: "{{ d }}/there", state: directory}}
    - {name: change, copy: {content: x, dest: "{{ d }}/f"}, when: inventory_hostname == "a"}
    - {name: after, file: {path: "{{ d }}/there", state: directory}}
`,
      { inventory: aliases, request: { check: true } },
    );
    expect(existsSync(join(dir, "f"))).toBe(false);
    expect(outcomes(ran)).toEqual([
      "before a ok",
      "before b ok",
      "change a would-change",
      "change b skipped",
      "after a unsure",
      "after b unsure",
    ]);
  });

  test("lets the next task see facts set with delegate_facts (rule: shared before use)", async () => {
    const ran = await run(
      `    - {name: give, set_fact: {who: "{{ inventory_hostname }}"}, delegate_to: b, delegate_facts: true, when: inventory_hostname == "a"}
    - {name: tell, debug: {msg: "{{ hostvars.b.who }} {{ who | default('nobody') }}"}}
`,
      { inventory: aliases },
    );
    expect(shownMessages(ran).sort()).toEqual(["a: a nobody", "b: a a"]);
  });

  test("lets every host see facts set with run_once (rule: shared before use)", async () => {
    const ran = await run(
      `    - {name: once, set_fact: {who: "{{ inventory_hostname }}"}, run_once: true}
    - {name: tell, debug: {msg: "{{ who }}"}}
`,
      { inventory: aliases },
    );
    expect(shownMessages(ran).sort()).toEqual(["a: a", "b: a"]);
  });
});

test.each<[string, "first" | "later"]>([
  ["assert: {that: true}", "first"],
  ["fail: , ignore_errors: true", "first"],
  ["set_fact: {a: 1}", "first"],
  ["meta: noop", "first"],
  ["meta: flush_handlers", "first"],
  ["include_tasks: none.yml, when: false", "first"],
  ["command: 'true', when: false", "first"],
  ["command: 'true', when: r.changed", "first"],
  ["command: 'true', when: item, loop: [false]", "first"],
  ["command: 'true', tags: never", "first"],
  ["command: 'true creates=/'", "first"],
  ["stat: {path: /}, register: s, until: true", "first"],
  ["stat: {path: '{{ r.stat.path }}'}", "first"],
  ["stat: {path: '{{ item }}'}, loop: [/, /etc]", "first"],
  ["set_fact: {'{{ \"a\" }}': 1}", "later"],
  ["set_fact: , args: '{{ {\"a\": 1} }}'", "later"],
  ["meta: clear_facts", "later"],
  ["group_by: {key: g}", "later"],
  ["include_tasks: none.yml, loop: []", "later"],
  ["include_tasks: none.yml, when: not r.changed, loop: []", "later"],
  ["command: 'true'", "later"],
  ["command: 'true', loop: [1]", "later"],
  ["command: 'true', run_once: true", "later"],
  ["command: 'true {{ r.changed }}'", "later"],
])(
  "a path is read in advance only if the tasks in between cannot affect it (task in between: {%s}, read with the %s task)",
  async (between, when) => {
    const tasks = [
      "name: first, stat: {path: /}, register: r",
      `name: later, ${between}`,
      "name: later, stat: {path: /MARK}",
    ];
    // Nothing is known about the host before the first contact, so prefetching starts with the second message.
    const asked = await tasksThatSentMark(
      ["name: start, ping: ", "group_by: {key: start}", ...tasks].map((task) => `    - {${task}}\n`).join(""),
    );
    expect(asked).toEqual([when]);
  },
);
