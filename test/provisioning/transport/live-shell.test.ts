/** A LiveShell stays usable for the engine while the connections behind it are replaced. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { buildShellLaunch } from "../../../src/provisioning/transport/become-methods.ts";
import { killCommandSh } from "../../../src/provisioning/transport/kill-command.ts";
import { LiveShell } from "../../../src/provisioning/transport/live-shell.ts";
import { ShellConnection } from "../../../src/provisioning/transport/shell-connection.ts";
import { ScriptedHost } from "./scripted-host.ts";
import { ask, step, summarizeResults } from "./session-helpers.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const elapse = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

/** Each connection gets a scripted host that sends its greeting at once. */
function fakeLiveShell() {
  const hosts: ScriptedHost[] = [];
  const told = { messages: 0, taken: [] as string[] };
  const connect = async (kill: readonly string[]): Promise<ShellConnection> => {
    const host = new ScriptedHost();
    hosts.push(host);
    const launch = buildShellLaunch(null);
    const connection = new ShellConnection(host, { host: "web1", become: null, launch, kill });
    host.greets();
    return connection;
  };
  const shell = new LiveShell("root", connect, {
    message: () => {
      told.messages += 1;
    },
    taken: (file) => void told.taken.push(file),
    needsTerminal: vi.fn(),
  });
  return { hosts, told, shell };
}

/** The wait for a killed shell's last output must use the fake clock too. */
vi.mock("node:timers/promises", () => ({
  setTimeout: (ms: number) => new Promise((resolve) => setTimeout(resolve, ms)),
}));

test("batches of scripts are sent to a host's shell one at a time, over a single connection", async () => {
  const { hosts, told, shell } = fakeLiveShell();
  shell.open();
  const both = Promise.all([shell.exchange([ask("one")]), shell.exchange([ask("two")])]);
  await elapse(0);
  expect(hosts[0]?.written).toContain("one");
  expect(hosts[0]?.written).not.toContain("two");
  hosts[0]?.marks("end 1 0");
  await elapse(0);
  hosts[0]?.marks("end 2 0");
  expect((await both).map(summarizeResults)).toEqual([["0:|"], ["0:|"]]);
  expect([hosts.length, told.messages]).toEqual([1, 2]);
});

test("after a connection is lost, the next batch of scripts opens a new one", async () => {
  const { hosts, shell } = fakeLiveShell();
  const lost = expect(shell.exchange([ask("one")])).rejects.toMatchObject({ code: "connection-lost" });
  await elapse(0);
  hosts[0]?.ends(null);
  await lost;
  const next = shell.exchange([ask("two")]);
  await elapse(0);
  hosts[1]?.marks("end 1 0");
  expect(summarizeResults(await next)).toEqual(["0:|"]);
});

describe("a script that hangs", () => {
  test("is killed from a new shell, which runs the remaining scripts", async () => {
    const { hosts, shell } = fakeLiveShell();
    const sent = shell.exchange([
      step("sleep", { timeoutMs: 100 }),
      ask("next"),
      step("last", { onlyAfterSuccess: true }),
    ]);
    await elapse(100);
    expect(hosts[1]?.written).toContain(`{ ${killCommandSh("-40 42")}}`);
    expect(hosts[0]?.isClosed).toBe(false);
    hosts[1]?.marks("end 1 0");
    await elapse(49);
    expect(hosts[0]?.isClosed).toBe(false);
    await elapse(1);
    expect(hosts[0]?.isClosed).toBe(true);
    expect(hosts[1]?.written).toContain("_ok=0\n{ _a 2 next");
    hosts[1]?.marks("end 2 0");
    hosts[1]?.marks("skip 3 0");
    expect(summarizeResults(await sent)).toEqual(["T:", "0:|", "S"]);
  });

  test("the batch fails if the old shell has already started the next script, so that no script runs twice", async () => {
    const { hosts, shell } = fakeLiveShell();
    const sent = expect(shell.exchange([step("a", { timeoutMs: 100 }), step("b")])).rejects.toThrow(
      "killed while still running",
    );
    await elapse(100);
    hosts[0]?.finishes(1);
    hosts[0]?.marks("begin 2 0");
    hosts[1]?.marks("end 1 0");
    await elapse(50);
    await sent;
    expect(hosts[1]?.written).not.toContain("_s 2 b");
  });

  test("counts as a failure for the scripts after it, even if earlier scripts succeeded", async () => {
    const { hosts, shell } = fakeLiveShell();
    const sent = shell.exchange([ask("a"), step("b", { timeoutMs: 100 }), ask("c")]).catch(String);
    await elapse(0);
    hosts[0]?.marks("end 1 0");
    await elapse(100);
    hosts[1]?.marks("end 1 0");
    await elapse(50);
    expect(hosts.map(({ written }) => written.match(/^_ok=\d/gm))).toEqual([["_ok=1"], ["_ok=1", "_ok=0"]]);
    hosts[1]?.ends(null);
    await sent;
    void shell.exchange([ask("d")]);
    await elapse(0);
    expect(hosts[2]?.written).toMatch(/^exec /);
  });
});

describe("a daemon that keeps a script's output open", () => {
  const hold = async ({ hosts, shell }: ReturnType<typeof fakeLiveShell>): Promise<void> => {
    const sent = shell.exchange([step("daemon &")]);
    await elapse(0);
    hosts.at(-1)?.marks("end 1 0");
    await elapse(500);
    expect(summarizeResults(await sent)).toEqual(["0:|"]);
  };

  test("keeps its connection open, and the next batch of scripts uses a new connection", async () => {
    const made = fakeLiveShell();
    await hold(made);
    expect(made.hosts).toHaveLength(1);
    await hold(made);
    expect(made.hosts.map(({ isClosed }) => isClosed)).toEqual([false, false]);
    made.shell.close();
    expect(made.hosts.map(({ isClosed }) => isClosed)).toEqual([true, true]);
  });

  test("causes the old shell to be killed and the remaining scripts to run in a new shell", async () => {
    const { hosts, shell } = fakeLiveShell();
    const sent = shell.exchange([step("daemon &"), step("next")]);
    await elapse(0);
    for (const mark of ["begin 1 0", "end 1 0"]) hosts[0]?.marks(mark);
    await elapse(500);
    expect(hosts[1]?.written).toMatch(/^\{ kill -KILL 42 /);
    hosts[1]?.marks("end 1 0");
    await elapse(50);
    expect(hosts[1]?.written).toContain("_ok=1\n{ _s 2 next");
    hosts[1]?.finishes(2);
    expect(summarizeResults(await sent)).toEqual(["0:|", "0:|"]);
    expect(hosts.map(({ isClosed }) => isClosed)).toEqual([false, false]);
  });

  test("does not prevent an interrupt from killing a later script that the old shell had already started", async () => {
    const { hosts, shell } = fakeLiveShell();
    const sent = shell.exchange([step("daemon &"), step("next")]);
    await elapse(0);
    hosts[0]?.marks("end 1 0");
    await elapse(500);
    for (const mark of ["clean 1 0", "begin 2 0"]) hosts[0]?.marks(mark);
    hosts[1]?.marks("end 1 0");
    await elapse(50);
    shell.interrupt();
    await elapse(0);
    expect(hosts[2]?.written).toContain(`{ ${killCommandSh("-40 42")}}`);
    hosts[2]?.marks("end 1 0");
    await elapse(50);
    expect(summarizeResults(await sent)).toEqual(["0:|", "T:"]);
    expect(hosts.map(({ isClosed }) => isClosed)).toEqual([true, true, false]);
  });

  test("has its connection closed once too many such connections are open, because sshd allows only ten sessions", async () => {
    const made = fakeLiveShell();
    for (let daemon = 0; daemon <= 3; daemon++) await hold(made);
    expect(made.hosts.map(({ isClosed }) => isClosed)).toEqual([true, false, false, false]);
  });
});

test("an uploaded file counts as delivered only if the script that receives it succeeds", async () => {
  const { hosts, told, shell } = fakeLiveShell();
  const file = (from: string) => ({ stream: { from, sizeBytes: 0 } });
  const sent = shell.exchange([
    step("cat", file("/good")),
    step("cat", { ...file("/fine"), okCodes: [3] }),
    step("cat", file("/bad")),
    step("cat", { ...file("/skipped"), onlyAfterSuccess: true }),
  ]);
  await elapse(0);
  hosts[0]?.finishes(1);
  hosts[0]?.finishes(2, 3);
  hosts[0]?.finishes(3, 1);
  hosts[0]?.marks("skip 4 0");
  await sent;
  expect(told.taken).toEqual(["/good", "/fine"]);
});

test("a shell that is being replaced closes only after the scripts already sent to it have finished", async () => {
  const { hosts, shell } = fakeLiveShell();
  const before = shell.exchange([ask("one")]);
  shell.retire();
  const next = shell.exchange([ask("two")]);
  await elapse(0);
  expect(hosts[0]?.isClosed).toBe(false);
  hosts[0]?.marks("end 1 0");
  await before;
  await elapse(0);
  expect(hosts.map(({ isClosed }) => isClosed)).toEqual([true, false]);
  hosts[1]?.marks("end 1 0");
  await next;
});

test("opening a shell twice starts only one, and a shell closed for replacement is reopened for the next script", async () => {
  const { hosts, shell } = fakeLiveShell();
  shell.open();
  shell.open();
  shell.retire();
  await elapse(0);
  void shell.exchange([ask("one")]);
  await elapse(0);
  shell.open();
  expect(hosts.map(({ isClosed }) => isClosed)).toEqual([true, false]);
});

test("a failure to open the shell fails the first batch of scripts, and the next batch tries to open it again", async () => {
  let tries = 0;
  const shell = new LiveShell("root", () => Promise.reject(`try ${++tries}`), {
    message: vi.fn(),
    taken: vi.fn(),
    needsTerminal: vi.fn(),
  });
  shell.open();
  await elapse(0);
  for (const reason of ["try 1", "try 2"]) await expect(shell.exchange([ask("one")])).rejects.toBe(reason);
});
