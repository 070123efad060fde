import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { openSession } from "../../../src/provisioning/transport/open-session.ts";
import type { Frame, OpenSession } from "../../../src/provisioning/transport/session.ts";
import { withShells } from "../../support/namespaced-machines.ts";
import {
  createTemporaryDirectory,
  failures,
  outcomes,
  runPlaybookText,
  shownMessages,
} from "../../support/run-playbook.ts";

let dir = "";
let source = "";
beforeEach(() => {
  dir = createTemporaryDirectory();
  source = join(dir, "source");
  writeFileSync(source, "large".repeat(200_000));
  for (const name of ["project", "to"]) mkdirSync(join(dir, name));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const play = (tasks: string): string => `- hosts: all\n  gather_facts: false\n  tasks:\n${tasks}`;
const placed = (): string[] => readdirSync(join(dir, "to"));

/** Lets part of the file arrive before the shell code `then` runs. */
function beforeFill(script: string, then: string): string {
  const cut = script.replace("\nfill\n", () => `\nhead -c 70000 >"./$n"; ${then}\nfill\n`);
  expect(cut).not.toBe(script);
  return cut;
}

/** Drops the connection for the first `times` messages with a large file, after part of the file has arrived. */
function cutOff(times: number): OpenSession {
  let left = times;
  return async (plan, signal) =>
    withShells(await openSession(plan, signal), (shell) => ({
      user: shell.user,
      exchange: (frames) => {
        const cut = (frame: Frame): Frame =>
          frame.stream !== undefined && left-- > 0
            ? {
                ...frame,
                script: beforeFill(frame.script, "kill -KILL $$"),
              }
            : frame;
        return shell.exchange(frames.map(cut));
      },
    }));
}

describe("a large file", () => {
  test("is copied without extra round trips to the host", async () => {
    const ran = await runPlaybookText({
      playbook: `${play('    - {name: change, copy: {src: "{{ d }}/source", dest: "{{ d }}/to/f", mode: "0640"}, notify: h}\n')}  handlers:
    - {name: h, debug: {msg: ran}}
`,
      extraVars: [`d=${dir}`],
    });
    expect(readFileSync(join(dir, "to/f"), "utf8")).toBe("large".repeat(200_000));
    expect(shownMessages(ran)).toEqual(["a: ran"]);
    // The queries, then the marker and the file, then the marker's removal.
    expect(ran.summary.recap[0]?.roundTrips).toBe(3);
  });

  test("is sent again if the connection drops, and the first attempt leaves nothing behind", async () => {
    const ran = await runPlaybookText({
      playbook: play('    - {name: change, copy: {src: "{{ d }}/source", dest: "{{ d }}/to/f"}}\n'),
      extraVars: [`d=${dir}`],
      openSession: cutOff(1),
    });
    expect(outcomes(ran)).toEqual(["change a changed"]);
    expect(readFileSync(join(dir, "to/f"), "utf8")).toBe("large".repeat(200_000));
    await vi.waitFor(() => expect(placed()).toEqual(["f"]), { timeout: 5_000 });
  });

  test("whose transfer keeps failing leaves the old file intact and the task's handler pending", async () => {
    writeFileSync(join(dir, "to/f"), "old");
    const name = `owed by test ${dir}`;
    const text = (tasks: string) => ({
      folder: join(dir, "project"),
      playbook: `${play(tasks)}  handlers:
    - {name: ${name}, debug: {msg: ran}}
`,
      extraVars: [`d=${dir}`],
    });
    const change = `    - {name: change, copy: {src: "{{ d }}/source", dest: "{{ d }}/to/f"}, notify: ${name}}\n`;
    const lost = await runPlaybookText({ ...text(change), openSession: cutOff(2) });
    expect(outcomes(lost)).toEqual(["change a unreachable"]);
    await vi.waitFor(() => expect(placed()).toEqual(["f"]), { timeout: 5_000 });
    expect(readFileSync(join(dir, "to/f"), "utf8")).toBe("old");
    const unchanged = `    - {debug: {msg: nothing}, notify: ${name}}\n`;
    expect(shownMessages(await runPlaybookText(text(unchanged)))).toEqual(["a: nothing", "a: ran"]);
  });

  test("that is interrupted in transit leaves nothing behind, and no further task starts", async () => {
    writeFileSync(join(dir, "big"), Buffer.alloc(20_000_000));
    const stop = new AbortController();
    const running = runPlaybookText({
      playbook: play(`    - copy: {src: "{{ d }}/big", dest: "{{ d }}/to/f"}
    - file: {path: "{{ d }}/to/next", state: touch}
`),
      extraVars: [`d=${dir}`],
      signal: stop.signal,
      // The host writes slowly.
      openSession: async (plan, signal) =>
        withShells(await openSession(plan, signal), (shell) => ({
          user: shell.user,
          exchange: (frames) =>
            shell.exchange(
              frames.map((frame) =>
                frame.stream === undefined
                  ? frame
                  : { ...frame, script: beforeFill(frame.script, "sleep 1") },
              ),
            ),
        })),
    });
    await vi.waitFor(() => expect(placed()).toHaveLength(1), { timeout: 20_000 });
    stop.abort();
    const ran = await running;
    expect(ran.summary.exitCode).toBe(130);
    expect(failures(ran)).toEqual(["interrupted: the task was stopped on the host"]);
    await vi.waitFor(() => expect(placed()).toEqual([]), { timeout: 5_000 });
    expect(existsSync(join(dir, "to/f"))).toBe(false);
  });
});

describe("a destination file that would take hours to read", () => {
  beforeEach(() => {
    writeFileSync(join(dir, "to/holes"), "");
    truncateSync(join(dir, "to/holes"), 1024 ** 4);
    symlinkSync("/proc/self/pagemap", join(dir, "to/endless"));
  });
  const run = (tasks: string) => runPlaybookText({ playbook: play(tasks), extraVars: [`d=${dir}`] });

  test("is replaced without being read, and the files next to it are compared as usual", async () => {
    mkdirSync(join(dir, "tree"));
    for (const name of ["holes", "endless", "empty", "odd\nname"])
      writeFileSync(join(dir, "tree", name), name === "empty" ? "" : name);
    writeFileSync(join(dir, "to/odd\nname"), "odd\nname");
    const copy = '    - {name: tree, copy: {src: "{{ d }}/tree/", dest: "{{ d }}/to"}}\n';
    expect(outcomes(await run(copy + copy))).toEqual(["tree a changed", "tree a ok"]);
    for (const name of ["holes", "endless"]) expect(readFileSync(join(dir, "to", name), "utf8")).toBe(name);
  });

  test("is compared if the source has the same size", async () => {
    for (const name of ["source", "to/holes"]) truncateSync(join(dir, name), 0);
    for (const name of ["source", "to/holes"]) truncateSync(join(dir, name), 64 * 1024 * 1024 + 1);
    const ran = await run(`    - {name: same, copy: {src: "{{ d }}/source", dest: "{{ d }}/to/holes"}}
    - {name: link, copy: {content: new, dest: "{{ d }}/to/endless"}}
`);
    expect(outcomes(ran)).toEqual(["same a ok", "link a changed"]);
  });

  test("is read only until the task's timeout, which also ends pause, wait_for and uri tasks", async () => {
    await using silent = createServer((socket) => socket.resume().on("error", () => undefined)).listen(
      0,
      "127.0.0.1",
    );
    await once(silent, "listening");
    const { port } = silent.address() as AddressInfo;
    const waits = [
      'stat: {path: "{{ d }}/to/holes"}',
      "pause: {minutes: 9}",
      'wait_for: {path: "{{ d }}/never"}',
      `uri: {url: "http://127.0.0.1:${port}/", timeout: 600}`,
    ];
    const ran = await run(
      waits
        .map(
          (task) =>
            `    - {${task}, timeout: 1, ignore_errors: true, register: r}\n    - debug: {msg: "{{ r.msg }}"}\n`,
        )
        .join(""),
    );
    expect(shownMessages(ran)).toEqual(
      ["stat", "pause", "wait_for", "uri"].map(
        (name) => `a: The ${name} action failed to execute in the expected time frame (1) and was terminated`,
      ),
    );
  });
});

test("a full disk is reported as such", async () => {
  const full = (frame: Frame): Frame => ({
    ...frame,
    script: frame.script.replace('2>&1 >"./$n")', () => "2>&1 >/dev/full)"),
  });
  const ran = await runPlaybookText({
    playbook: play('    - copy: {content: new, dest: "{{ d }}/to/f"}\n'),
    extraVars: [`d=${dir}`],
    openSession: async (plan, signal) =>
      withShells(await openSession(plan, signal), (shell) => ({
        user: shell.user,
        exchange: (frames) => shell.exchange(frames.map(full)),
      })),
  });
  expect(failures(ran)).toEqual([expect.stringContaining(`Cannot write ${dir}/to/f: the disk is full`)]);
});

test("the script module runs a large script, such as an installer with an embedded archive", async () => {
  writeFileSync(source, `#!/bin/sh\ntail -c 3 "$0"; exit\n${"large".repeat(200_000)}end`);
  const ran = await runPlaybookText({
    playbook: play(`    - {script: ${source}, register: r}\n    - debug: {msg: "{{ r.stdout }}"}\n`),
  });
  expect(shownMessages(ran)).toEqual(["a: end"]);
});
