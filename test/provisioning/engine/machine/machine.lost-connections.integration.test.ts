import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { openSession } from "../../../../src/provisioning/transport/open-session.ts";
import type { FrameResult, OpenSession, Session } from "../../../../src/provisioning/transport/session.ts";
import { withConnectionLosses as losingMessages, lostConnection } from "../../../support/lost-connections.ts";
import {
  canCreateNamespacedMachines,
  createNamespacedMachines,
  withShells,
} from "../../../support/namespaced-machines.ts";
import {
  failures,
  outcomes,
  runPlaybookText,
  shownMessages,
  useTemporaryDirectories,
} from "../../../support/run-playbook.ts";
import { because } from "../../../support/skip-reasons.ts";

let dir = "";
useTemporaryDirectories((folder) => {
  dir = folder;
});

/** Opens real sessions. The first message that contains `text` is executed, but its reply is lost. */
function losingReplyTo(text: string, opened: { count: number }, open = openSession): OpenSession {
  let isLost = false;
  return async (plan, signal) => {
    opened.count++;
    return withShells(await open(plan, signal), (shell) => ({
      user: shell.user,
      exchange: async (frames): Promise<readonly FrameResult[]> => {
        const results = await shell.exchange(frames);
        if (isLost || !frames.some(({ script }) => script.includes(text))) return results;
        isLost = true;
        throw lostConnection();
      },
    }));
  };
}

const play = (tasks: string): string => `- hosts: all\n  gather_facts: false\n  tasks:\n${tasks}`;

describe("when the connection is lost mid-run (rule: lost message)", () => {
  test("an idempotent task reads the host's state again and continues", async () => {
    const opened = { count: 0 };
    const ran = await runPlaybookText({
      playbook: play(
        `    - {name: write, copy: {content: hello, dest: "{{ d }}/f"}}\n    - {name: next, command: "true"}\n`,
      ),
      extraVars: [`d=${dir}`],
      openSession: losingReplyTo(".provision-", opened),
    });
    expect(readFileSync(join(dir, "f"), "utf8")).toBe("hello");
    expect(outcomes(ran)).toEqual(["write a changed", "next a changed"]);
    expect(opened.count).toBe(2);
  });

  test("a connection that closed before a command was sent is reopened", async () => {
    const sessions: Session[] = [];
    const ran = await runPlaybookText({
      playbook: play(
        `    - {name: one, command: "true"}\n    - pause: {seconds: 1}\n    - {name: two, command: "true"}\n`,
      ),
      openSession: async (plan, signal) => {
        const session = await openSession(plan, signal);
        sessions.push(session);
        return session;
      },
      onEvent: (event) => {
        if (event.type === "task-start" && event.module === "pause")
          sessions[0]?.close().catch(() => undefined);
      },
    });
    expect([outcomes(ran).at(-1), sessions.length]).toEqual(["two a changed", 2]);
  });

  test("a connection warning is reported once, however often the connection is reopened", async () => {
    const opened = { count: 0 };
    const ran = await runPlaybookText({
      playbook: play(`    - {copy: {content: hello, dest: "{{ d }}/f"}}\n`),
      extraVars: [`d=${dir}`],
      openSession: losingReplyTo(".provision-", opened, async (plan, signal) => {
        plan.warn?.(`${plan.name} is not what it was`);
        return openSession(plan, signal);
      }),
    });
    const warnings = ran.events.flatMap((event) => (event.type === "warning" ? [event.message] : []));
    expect([opened.count, warnings]).toEqual([2, ["a is not what it was"]]);
  });

  test("a copy loop sent in one request checks each file again and writes none twice", async () => {
    const opened = { count: 0 };
    const ran = await runPlaybookText({
      playbook: play(
        `    - {name: write, copy: {content: "{{ item }}", dest: "{{ d }}/f{{ item }}"}, loop: "{{ range(30) }}"}\n`,
      ),
      extraVars: [`d=${dir}`],
      openSession: losingReplyTo(".provision-", opened),
    });
    for (let item = 0; item < 30; item++)
      expect(readFileSync(join(dir, `f${item}`), "utf8")).toBe(String(item));
    expect(readdirSync(dir)).toHaveLength(30);
    expect(outcomes(ran)).toContain("write a changed");
    expect(opened.count).toBe(2);
  });

  test("a loop item whose file was already correct is not reported as changed", async () => {
    writeFileSync(join(dir, "f1"), "1");
    const ran = await runPlaybookText({
      playbook: play(
        `    - {name: write, copy: {content: "{{ item }}", dest: "{{ d }}/f{{ item }}"}, loop: [0, 1, 2]}\n`,
      ),
      extraVars: [`d=${dir}`],
      openSession: losingReplyTo(".provision-", { count: 0 }),
    });
    expect(outcomes(ran).filter((line) => line.includes("["))).toEqual([
      "write a[0] changed",
      "write a[1] ok",
      "write a[2] changed",
    ]);
  });

  test("a command is not run twice, and its host is reported as unreachable with an unknown result", async () => {
    const ran = await runPlaybookText({
      playbook: play(`    - {name: once, shell: "echo run >> {{ d }}/log"}\n`),
      extraVars: [`d=${dir}`],
      openSession: losingReplyTo("echo run", { count: 0 }),
    });
    expect(readFileSync(join(dir, "log"), "utf8")).toBe("run\n");
    expect(failures(ran)[0]).toContain("result is unknown");
    expect(outcomes(ran)).toEqual(["once a unreachable"]);
    expect(ran.summary.exitCode).toBe(4);
  });

  test.each([
    ["once", 1, "one"],
    ["in a loop whose items share files", 3, "item"],
  ])(
    "a replace whose output matches its own pattern is not applied twice (%s)",
    async (_how, times, what) => {
      for (const how of ["unsent", "in part", "unanswered"] as const) {
        for (const file of ["f", "g"]) writeFileSync(join(dir, file), "o\n");
        const tasks = {
          one: `    - {replace: {path: "{{ d }}/f", regexp: o, replace: oo}}\n`,
          item: `    - {replace: {path: "{{ d }}/{{ item }}", regexp: o, replace: oo}, loop: [f, g, f, f]}\n`,
        };
        const ran = await runPlaybookText({
          playbook: play(tasks[what as "one" | "item"]),
          extraVars: [`d=${dir}`],
          openSession: losingMessages(openSession, [{ after: 1, how }]),
        });
        expect([how, ...failures(ran)]).toEqual([how]);
        expect([how, readFileSync(join(dir, "f"), "utf8")]).toEqual([how, `${"o".repeat(2 ** times)}\n`]);
      }
    },
  );

  test.skipIf(because(!canCreateNamespacedMachines() && "they need namespaces of their own"))(
    "a service is not restarted twice, and the result is reported as unknown",
    async () => {
      const world = await createNamespacedMachines();
      try {
        const ran = await runPlaybookText({
          playbook: `${play(`    - {service: {name: pvsvc, state: started}}
    - {name: change, copy: {content: x, dest: "{{ d }}/f"}, notify: again}\n`)}  handlers:
    - {name: again, service: {name: pvsvc, state: restarted}}
`,
          inventory: "a ansible_host=one\n",
          extraVars: [`d=${world.d}`],
          openSession: losingReplyTo("pvsvc stop", { count: 0 }, world.openSession),
        });
        expect(failures(ran)[0]).toContain("result is unknown");
        const { one = "" } = world.snapshot();
        expect(one).toContain("stop\nstart\n1\n");
        expect(one.match(/^stop$/gm)).toHaveLength(1);
      } finally {
        world.remove();
      }
    },
  );

  test("a stat task is sent again and succeeds", async () => {
    const ran = await runPlaybookText({
      playbook: play(
        `    - {name: look, stat: {path: "{{ d }}"}, register: s}\n    - {name: ok, assert: {that: s.stat.isdir}}\n`,
      ),
      extraVars: [`d=${dir}`],
      openSession: losingReplyTo(dir, { count: 0 }),
    });
    expect(outcomes(ran)).toEqual(["look a ok", "ok a ok"]);
  });

  test("handlers notified by the items of the interrupted loop each run once", async () => {
    const ran = await runPlaybookText({
      playbook: `${play(`    - {name: write, copy: {content: "{{ item }}", dest: "{{ d }}/f{{ item }}"}, loop: "{{ range(5) }}", notify: "h {{ item }}"}\n`)}  handlers:
${[0, 1, 2, 3, 4].map((item) => `    - {name: h ${item}, shell: "echo ${item} >> {{ d }}/handled"}\n`).join("")}`,
      extraVars: [`d=${dir}`],
      openSession: losingReplyTo(".provision-", { count: 0 }),
    });
    expect(ran.summary.exitCode).toBe(0);
    expect(readFileSync(join(dir, "handled"), "utf8")).toBe("0\n1\n2\n3\n4\n");
  });

  test.each(["unsent", "unanswered"] as const)(
    "a handler's marker file is written again before its task's change is retried (lost request: %s)",
    async (how) => {
      const name = `lost by test ${dir}`;
      mkdirSync(join(dir, "project"));
      const text = (ends: boolean) => ({
        folder: join(dir, "project"),
        playbook: `${play(`    - {name: change, copy: {content: x, dest: "{{ d }}/f"}, notify: ${name}}
    - {name: end, command: "${ends}"}
`)}  handlers:
    - {name: ${name}, debug: {msg: ran}}
`,
        extraVars: [`d=${dir}`],
      });
      const lost = await runPlaybookText({
        ...text(false),
        openSession: losingMessages(openSession, [{ after: 1, how }]),
      });
      expect(outcomes(lost)).toEqual(["change a changed", "end a failed"]);
      expect(shownMessages(await runPlaybookText(text(true)))).toEqual(["a: ran"]);
    },
  );

  test("the marker file of a handler that ran is removed, even if the reply to writing it was lost", async () => {
    const name = `lost by test ${dir}`;
    const once = {
      folder: join(dir, "project"),
      playbook: `${play(`    - {name: change, copy: {content: x, dest: "{{ d }}/f"}, notify: ${name}}
`)}  handlers:
    - {name: ${name}, debug: {msg: ran}}
`,
      extraVars: [`d=${dir}`],
    };
    mkdirSync(once.folder);
    const lost = await runPlaybookText({
      ...once,
      openSession: losingMessages(openSession, [{ after: 1, how: "unanswered" }]),
    });
    expect(shownMessages(lost)).toEqual(["a: ran"]);
    expect(shownMessages(await runPlaybookText(once))).toEqual([]);
  });

  test("two hosts that share a delegate both succeed, and neither closes the other's new connection", async () => {
    const first = losingReplyTo("stat", { count: 0 });
    const ran = await runPlaybookText({
      playbook: play(
        `    - {name: look, stat: {path: "{{ d }}"}, delegate_to: c}\n    - {name: slow, shell: "sleep 0.2; echo x >> {{ d }}/{{ inventory_hostname }}", delegate_to: c}\n`,
      ).replace("hosts: all", "hosts: a,b"),
      inventory: "a ansible_connection=local\nb ansible_connection=local\nc ansible_connection=local\n",
      extraVars: [`d=${dir}`],
      openSession: async (plan, signal) =>
        plan.name === "c" ? first(plan, signal) : openSession(plan, signal),
    });
    expect(failures(ran)).toEqual([]);
    expect(readFileSync(join(dir, "a"), "utf8")).toBe("x\n");
    expect(readFileSync(join(dir, "b"), "utf8")).toBe("x\n");
  });

  test("reopening one host's shell on a delegate does not interrupt another host's command (rule: fresh shells)", async () => {
    const ran = await runPlaybookText({
      playbook: play(
        `    - {name: step, shell: "sleep {{ 0.1 if inventory_hostname == 'a' else 0.4 }}", delegate_to: c, become: true, become_user: "{{ 'nobody' if inventory_hostname == 'a' else 'daemon' }}"}\n`,
      ).replace("hosts: all", "hosts: a,b"),
      inventory: "a ansible_connection=local\nb ansible_connection=local\nc ansible_connection=local\n",
    });
    expect(outcomes(ran)).toEqual(["step a changed", "step b changed"]);
  });

  test("a host that does not come back is unreachable, and its handler does not run", async () => {
    let opens = 0;
    const inner = losingReplyTo("echo change", { count: 0 });
    const ran = await runPlaybookText({
      playbook: play(`    - {name: t, shell: "echo change >> {{ d }}/log", notify: h}\n`).replace(
        /$/,
        "  handlers:\n    - {name: h, shell: 'echo handled >> {{ d }}/handled'}\n",
      ),
      extraVars: [`d=${dir}`],
      openSession: async (plan, signal) => {
        if (++opens > 1)
          throw new ProvisionError({ code: "connection-refused", action: "connect", state: "gone" });
        return inner(plan, signal);
      },
    });
    expect(ran.summary.exitCode).toBe(4);
    expect(existsSync(join(dir, "handled"))).toBe(false);
  });

  test("a host lost while its marker files are removed does not stop the other hosts", async () => {
    let isGone = false;
    const ran = await runPlaybookText({
      playbook: `${play('    - {name: change, copy: {content: x, dest: "{{ d }}/{{ inventory_hostname }}"}, notify: h}\n')}  post_tasks:
    - {name: after, debug: {msg: on}}
  handlers:
    - {name: h, command: "true"}
`,
      inventory: "a ansible_connection=local\nb ansible_connection=local\n",
      extraVars: [`d=${dir}`],
      openSession: async (plan, signal) => {
        if (plan.name === "b") return openSession(plan, signal);
        if (isGone)
          throw new ProvisionError({ code: "connection-refused", action: "connect", state: "gone" });
        return withShells(await openSession(plan, signal), (shell) => ({
          user: shell.user,
          exchange: async (frames) => {
            isGone ||= frames.some(({ script }) => script.includes("owed; fi\nrm -f"));
            if (isGone) throw lostConnection();
            return shell.exchange(frames);
          },
        }));
      },
    });
    expect(isGone).toBe(true);
    expect(outcomes(ran)).toEqual(expect.arrayContaining(["h a changed", "h b changed", "after b ok"]));
  });
});
