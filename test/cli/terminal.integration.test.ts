/** Runs the CLI on a pseudo-terminal to test input, rendering and the terminal's state afterwards. */

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { shellQuoteArgv } from "../../src/base/text/shell-quote.ts";
import { program } from "../support/provision.ts";
import { because } from "../support/skip-reasons.ts";

let dir = "";
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-terminal-"));
  writeFileSync(join(dir, "hosts.ini"), "a ansible_connection=local\nb ansible_connection=local\n");
  writeFileSync(
    join(dir, "long.yml"),
    "- hosts: all\n  gather_facts: false\n  tasks:\n    - {name: a long task, command: sleep 47}\n",
  );
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const provision = shellQuoteArgv([program]);
const ctrlC = "\u0003";

interface Typed {
  /** The keys are typed once this text has appeared. */
  readonly after: string;
  readonly keys: string;
  readonly laterMs?: number;
  readonly first?: () => void;
}

function onTerminal(command: string, typed: readonly Typed[]): Promise<{ code: number; shown: string }> {
  const { promise, resolve, reject } = Promise.withResolvers<{ code: number; shown: string }>();
  const sized = `stty columns 80 rows 24; ${command}`;
  const child = spawn("script", ["--quiet", "--return", "--command", sized, "/dev/null"], {
    cwd: dir,
    env: { ...process.env, HOME: dir, SHELL: "/bin/sh", TERM: "xterm" },
    stdio: ["pipe", "pipe", "inherit"],
    timeout: 50_000,
  });
  const waiting = [...typed];
  let shown = "";
  let from = 0;
  child.stdout.setEncoding("utf8").on("data", (part: string) => {
    shown += part;
    for (let [next] = waiting; next !== undefined; [next] = waiting) {
      const at = shown.indexOf(next.after, from);
      if (at < 0) return;
      from = at + next.after.length;
      const { keys, laterMs = 0 } = next;
      next.first?.();
      setTimeout(() => child.stdin.write(keys), laterMs);
      waiting.shift();
    }
  });
  child.on("error", reject);
  child.on("close", (code) => resolve({ code: code ?? -1, shown }));
  return promise;
}

describe("on a terminal", () => {
  test("Ctrl-C during a task exits with 130, reports the interruption and restores the cursor", async () => {
    const { code, shown } = await onTerminal(`${provision} hosts.ini long.yml`, [
      { after: "a long task", keys: ctrlC },
    ]);
    expect(code).toBe(130);
    expect(shown).toMatch(/interrupted\S* in \d/);
    expect(shown).not.toContain("error[");
    expect(shown.lastIndexOf("\u001b[?25h")).toBeGreaterThan(shown.lastIndexOf("\u001b[?25l"));
  });

  test("a long-running task shows its elapsed time", async () => {
    const { shown } = await onTerminal(`${provision} hosts.ini long.yml`, [
      { after: "a long task (", keys: ctrlC },
    ]);
    expect(shown).toMatch(/a long task \(\d+ s\)/);
  });

  test("a password is prompted for without echo, even if stdin is a pipe", async () => {
    const { code, shown } = await onTerminal(`echo hello | ${provision} vault encrypt`, [
      { after: "New vault password: ", keys: "sesame77\r" },
      { after: "Confirm new vault password: ", keys: "sesame77\r" },
    ]);
    expect([code, shown]).toEqual([0, expect.stringContaining("$ANSIBLE_VAULT;1.1;AES256")]);
    expect(shown).not.toContain("sesame");
  });

  test("a task's prompt stays visible and is not overwritten by the progress display", async () => {
    writeFileSync(
      join(dir, "asks.yml"),
      "- hosts: a\n  gather_facts: false\n  tasks:\n    - {name: asking, pause: {prompt: Is the cable in}}\n",
    );
    const { code, shown } = await onTerminal(`${provision} hosts.ini asks.yml`, [
      { after: "Is the cable in", keys: "\r", laterMs: 600 },
    ]);
    const [asked = ""] = shown.slice(shown.indexOf("Is the cable in")).split("✔");
    expect(code).toBe(0);
    expect(asked).not.toContain("asking");
  });

  test.each([
    ["C", 0],
    ["a", 130],
    [ctrlC, 130],
  ])(
    "Ctrl-C in a pause shows a prompt; answering %j exits with %d and restores the terminal",
    async (keys, exit) => {
      writeFileSync(
        join(dir, "waits.yml"),
        "- hosts: all\n  gather_facts: false\n  tasks:\n    - ping:\n    - {name: waiting, pause: {minutes: 5}}\n    - {name: behind, command: id}\n",
      );
      const { shown } = await onTerminal(
        `stty -g; ${provision} hosts.ini waits.yml; echo "exit $?"; stty -g`,
        [
          { after: "waiting (", keys: ctrlC },
          { after: "(a)bort the run? ", keys: `x${keys}` },
        ],
      );
      expect(shown).toContain("(a)bort the run? ");
      expect(shown).toContain(`exit ${exit}\r\n${shown.split("\n")[0]}`);
      expect(shown.includes("behind")).toBe(exit === 0);
    },
  );

  test.each([
    ["prompts even if the output is piped", "", true],
    ["ends the run if a pager is reading the keyboard", "stty -icanon;", false],
  ])("Ctrl-C during a pause task %s", async (_what, before, asks) => {
    writeFileSync(
      join(dir, "piped.yml"),
      "- hosts: a\n  gather_facts: false\n  tasks:\n    - pause: {minutes: 5, prompt: Waiting}\n    - {name: behind, command: id}\n",
    );
    const { shown } = await onTerminal(`${before} ${provision} hosts.ini piped.yml 2>&1 | cat`, [
      { after: "Waiting", keys: ctrlC, laterMs: 1000 },
      { after: "(a)bort the run? ", keys: "c" },
    ]);
    expect([shown.includes("(a)bort the run? "), shown.includes("behind")]).toEqual([asks, asks]);
  });

  test("a single SIGTERM cleanly interrupts a pause that is waiting for input", async () => {
    writeFileSync(
      join(dir, "ended.yml"),
      "- hosts: a\n  gather_facts: false\n  tasks:\n    - pause: {prompt: Go on}\n    - {name: behind, command: id}\n",
    );
    const command = `mkfifo asked; ${provision} hosts.ini ended.yml </dev/tty & : <asked; kill $!; wait $!`;
    const { code, shown } = await onTerminal(command, [
      { after: "Go on: ", keys: "", first: () => writeFileSync(join(dir, "asked"), "") },
    ]);
    expect([code, shown]).toEqual([130, expect.stringMatching(/interrupted\S* in \d/)]);
    expect(shown).not.toContain("behind");
  });

  test.each([
    ["Ctrl-C", ctrlC],
    ["Ctrl-D", "\u0004"],
  ])("%s at a password prompt exits with 130 and prints nothing else", async (_name, keys) => {
    const { code, shown } = await onTerminal(`${provision} hosts.ini long.yml -K`, [
      { after: "BECOME password: ", keys },
    ]);
    expect([code, shown.replaceAll("\r", "").trim()]).toEqual([130, "BECOME password:"]);
  });
});

/** tmux is the only terminal available to the tests that rewraps long lines on resize. */
const hasTmux = spawnSync("tmux", ["-V"]).status === 0;

/** Narrows the window once `shown` appears, then checks the screen. */
async function narrowed(command: string, shown: string, check: (screen: string) => void): Promise<void> {
  const tmux = (...args: readonly string[]): string =>
    execFileSync("tmux", ["-L", basename(dir), ...args], {
      encoding: "utf8",
      env: { ...process.env, HOME: dir },
    });
  const screen = (): string => tmux("capture-pane", "-p", "-S", "-50");
  tmux("new-session", "-d", "-x", "100", "-y", "40", `cd ${dir} && ${command}`);
  try {
    await expect.poll(screen, { timeout: 20_000 }).toContain(shown);
    tmux("resize-window", "-x", "40", "-y", "40");
    await expect.poll(screen, { timeout: 20_000 }).toContain("…");
    await sleep(500);
    // The capture may catch the screen in the middle of a redraw.
    await vi.waitFor(() => check(screen()), { timeout: 10_000 });
  } finally {
    tmux("kill-server");
  }
}

test.skipIf(because(!hasTmux && "the package tmux is not installed"))(
  "narrowing the window leaves no stale lines on the screen",
  async () => {
    const title = "a task whose name fills a good part of a line of a hundred columns";
    writeFileSync(
      join(dir, "named.yml"),
      `- hosts: all\n  gather_facts: false\n  tasks:\n    - {name: ${title}, command: sleep 30}\n`,
    );
    await narrowed(`${provision} hosts.ini named.yml`, title, (screen) => {
      expect(screen.match(/a task whose name/g)).toHaveLength(1);
      expect(screen.match(/^ +\S b$/gm)).toHaveLength(1);
    });
  },
);

test("a pipe that its reader closes early is not an error", async () => {
  const { code, shown } = await onTerminal(`${provision} inventory -i hosts.ini --list | head -1`, []);
  expect([code, shown.trim()]).toEqual([0, "{"]);
});
