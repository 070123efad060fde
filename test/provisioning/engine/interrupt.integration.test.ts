import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { ProvisionError } from "../../../src/base/errors/errors.ts";
import { openSession } from "../../../src/provisioning/transport/open-session.ts";
import { failures, runPlaybookText, useTemporaryDirectories } from "../../support/run-playbook.ts";

let dir = "";
useTemporaryDirectories((folder) => {
  dir = folder;
});

const play = (tasks: string): string => `- hosts: all\n  gather_facts: false\n  tasks:\n${tasks}`;
const isAlive = (pid: number): boolean => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

describe("an interrupted run", () => {
  test("kills the running command and its child processes, and starts nothing more", async () => {
    const stop = new AbortController();
    const running = runPlaybookText({
      playbook: play(`    - shell: 'sleep 60 & echo $! > {{ d }}/pid; wait; echo late > {{ d }}/late'
    - shell: 'echo next > {{ d }}/next'
`),
      extraVars: [`d=${dir}`],
      signal: stop.signal,
    });
    const pid = await vi.waitFor(
      () => {
        const found = Number(readFileSync(join(dir, "pid"), "utf8"));
        expect(found).toBeGreaterThan(0);
        return found;
      },
      { timeout: 10_000 },
    );
    stop.abort();
    const ran = await running;
    expect(ran.summary.exitCode).toBe(130);
    expect(failures(ran)).toEqual(["interrupted: the task was stopped on the host"]);
    expect(JSON.stringify(ran.events)).not.toMatch(/time frame|timedout/);
    await vi.waitFor(() => expect(isAlive(pid)).toBe(false), { timeout: 5_000 });
    expect(existsSync(join(dir, "late")) || existsSync(join(dir, "next"))).toBe(false);
  });

  test("also stops a command whose shell was still being opened", async () => {
    const stop = new AbortController();
    const sudo = `touch ${dir}/opening; until [ -e ${dir}/go ]; do sleep 0.02; done
until [ "$1" = -- ]; do shift; done; shift; exec "$@"`;
    writeFileSync(join(dir, "sudo"), `#!/bin/sh\n${sudo}\n`, { mode: 0o755 });
    const running = runPlaybookText({
      playbook: play(
        `    - {command: sleep 20, become: true, become_user: nobody, become_exe: ${dir}/sudo}\n`,
      ),
      signal: stop.signal,
    });
    await vi.waitFor(() => expect(existsSync(join(dir, "opening"))).toBe(true), { timeout: 10_000 });
    stop.abort();
    writeFileSync(join(dir, "go"), "");
    expect(failures(await running)).toEqual(["interrupted: the task was stopped on the host"]);
  });

  test("reports a loop item as interrupted, not as timed out", async () => {
    const stop = new AbortController();
    const running = runPlaybookText({
      playbook: play(`    - shell: 'touch {{ d }}/{{ item }}; sleep 60'
      loop: [begun]
`),
      extraVars: [`d=${dir}`],
      signal: stop.signal,
    });
    await vi.waitFor(() => expect(existsSync(join(dir, "begun"))).toBe(true), { timeout: 10_000 });
    stop.abort();
    expect(new Set(failures(await running))).toEqual(
      new Set(["interrupted: the task was stopped on the host"]),
    );
  });

  test("does not run a rescue for the task that it stopped", async () => {
    const stop = new AbortController();
    const running = runPlaybookText({
      playbook: play(`    - block: [{shell: 'touch {{ d }}/began; sleep 60'}]
      rescue: [{command: id}]
`),
      extraVars: [`d=${dir}`],
      signal: stop.signal,
    });
    await vi.waitFor(() => expect(existsSync(join(dir, "began"))).toBe(true), { timeout: 10_000 });
    stop.abort();
    expect((await running).summary).toMatchObject({ exitCode: 130, recap: [{ failed: 1, rescued: 0 }] });
  });

  test("exits during a handler even if other handlers are queued behind it", async () => {
    const stop = new AbortController();
    const handlers = "  handlers: [{name: one, pause: {minutes: 60}}, {name: two, command: id}]\n";
    const running = runPlaybookText({
      playbook: `${play("    - command: id\n      notify: [one, two]\n")}${handlers}`,
      signal: stop.signal,
      onEvent: (event) => {
        if (event.type === "task-start" && event.task === "one") setTimeout(() => stop.abort(), 50);
      },
    });
    expect((await running).summary.exitCode).toBe(130);
  });

  test("leaves an unfinished handler pending for the next run", async () => {
    const body = "block: [{name: first, debug: {}}, {shell: 'echo ran >> {{ d }}/handled'}]";
    const text = {
      playbook: `${play('    - {copy: {content: x, dest: "{{ d }}/f"}, notify: restart}\n')}  handlers: [{name: restart, ${body}}]\n`,
      extraVars: [`d=${dir}`],
      folder: dir,
    };
    const stop = new AbortController();
    await runPlaybookText({
      ...text,
      signal: stop.signal,
      onEvent: (event) => {
        if (event.type === "task-start" && event.task === "first") stop.abort();
      },
    });
    expect(existsSync(join(dir, "handled"))).toBe(false);
    await runPlaybookText(text);
    expect(readFileSync(join(dir, "handled"), "utf8")).toBe("ran\n");
  });

  test("does not wait for a pause to finish", async () => {
    const stop = new AbortController();
    const ran = await runPlaybookText({
      playbook: play("    - pause: {minutes: 60}\n"),
      signal: stop.signal,
      onEvent: (event) => {
        if (event.type === "task-start") setTimeout(() => stop.abort(), 50);
      },
    });
    expect(ran.summary.exitCode).toBe(130);
  });
});

describe("when the connection is lost during a uri request (rule: lost message)", () => {
  test.each([
    ["POST", 1],
    ["GET", 2],
  ])(
    "the request is sent again only if its method is safe to repeat (method: %s; times sent: %d)",
    async (method, times) => {
      let sent = 0;
      const ran = await runPlaybookText({
        playbook: play(`    - uri: {url: "http://127.0.0.1:1/", method: ${method}}\n`),
        openSession: async (plan, signal) =>
          Object.assign(await openSession(plan, signal), {
            http: () => {
              sent++;
              const lost = {
                code: "connection-lost",
                action: "go on",
                state: "the connection was lost",
              } as const;
              return Promise.reject(new ProvisionError(lost));
            },
          }),
      });
      expect(sent).toBe(times);
      expect(ran.summary.exitCode).toBe(4);
    },
  );
});
