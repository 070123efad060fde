/**
 * A program on its own channel to a scripted host: when it starts, what counts as its output, and how failures are
 * classified.
 */
import { text } from "node:stream/consumers";
import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { type Become, buildShellLaunch } from "../../../src/provisioning/transport/become-methods.ts";
import { ChannelProgram } from "../../../src/provisioning/transport/channel-program.ts";
import type { ProgramScript } from "../../../src/provisioning/transport/session.ts";
import { ScriptedHost } from "./scripted-host.ts";

function start(become: Become | null = null, more: Partial<ProgramScript> = {}, host = new ScriptedHost()) {
  const launch = buildShellLaunch(become);
  const program = new ChannelProgram(host, { script: "cat", launch, become, host: "web1", ...more });
  return { host, launch, program, prompt: String(launch.prompt?.text) };
}
const sudo: Become = { user: "www", method: "sudo" };
const asking: Become = { ...sudo, password: "secret" };
const said = ({ stderr }: ChannelProgram): string => stderr.toString();

describe("a program's output", () => {
  test.each([0, 1, 32, 33, 65, 66, 67])(
    "a program's output excludes the shell's startup lines, even if they are split at offset %d",
    async (cut) => {
      const { host, program } = start();
      const output = text(program.output());
      const all = `${host.programWords.hello}${host.programWords.go}one `;
      for (const piece of [`Welcome\n${all.slice(0, cut)}`, all.slice(cut), "two"]) host.out(piece);
      await turn();
      host.ends(0);
      expect(await output).toBe("one two");
    },
  );

  test("is delivered chunk by chunk, before the program exits", async () => {
    const { host, program } = start();
    host.goes();
    const first = program.output().next();
    await turn();
    host.out("one");
    expect(await first).toEqual({ done: false, value: Buffer.from("one") });
  });

  test("is paused when more than 4 MiB are unread, and resumed once all of it has been read", async () => {
    const { host, program } = start();
    const output = program.output();
    host.goes("x");
    host.out("x".repeat(4 * 2 ** 20 - 1));
    expect(host.holds).toEqual([]);
    host.out("x");
    expect(host.holds).toEqual([true]);
    host.out("x");
    for (let piece = 0; piece < 4; piece++) await output.next();
    expect(host.holds).toEqual([true]);
    const more = output.next();
    await turn();
    host.out("x");
    await more;
    const last = output.next();
    host.ends(0);
    await last;
    expect(host.holds).toEqual([true, false]);
  });

  test("only the most recent chunks of a program's stderr are kept", () => {
    const { host, program } = start(null, { stderrBytes: 4 });
    for (const piece of ["a", "bbb", "c"]) host.err(piece);
    expect(said(program)).toBe("abbbc");
    host.err("d");
    expect(said(program)).toBe("bbbcd");
  });
});

test("a program receives its input until EOF and reports its exit code", async () => {
  const { host, program } = start();
  const ended = vi.fn();
  program.onEnd(ended);
  host.goes();
  await program.ready;
  await program.write(Buffer.from("input"));
  program.end();
  expect([host.written.endsWith("}\ninput"), host.hasEndedInput]).toEqual([true, true]);
  expect(ended).not.toHaveBeenCalled();
  host.ends(0);
  await program.finished("read");
  program.close();
  expect([await program.code(), ended.mock.calls.length]).toEqual([0, 1]);
});

test("closing a running program gives exit code -1 and ends its output", async () => {
  const { host, program } = start();
  host.goes("so far");
  const output = text(program.output());
  program.close();
  expect([await program.code(), await output, host.isClosed]).toEqual([-1, "so far", true]);
});

test("a failed write to the channel is reported as a lost connection", async () => {
  const host = Object.assign(new ScriptedHost(), { write: () => Promise.reject("broken pipe") });
  const { program } = start(null, {}, host);
  await turn();
  await expect(text(program.output())).rejects.toMatchObject({
    code: "connection-lost",
    state: "the connection was lost: broken pipe",
  });
});

test.each<[string, Become | null, boolean, number | null, string, string, string]>([
  ["the login's", null, false, 1, "no such file\n", "transfer-failed", "no such file"],
  ["a silent", null, true, 1, " \n", "transfer-failed", "the connection was lost: it ended"],
  ["sudo's", sudo, false, 1, "sudo: a password is required\n", "become-failed", "sudo requires a password"],
  ["the become user's", sudo, true, 1, "No such file\n", "transfer-failed", "No such file"],
  ["the connection's", sudo, false, null, "", "connection-lost", "the connection was lost: it ended"],
])(
  "a failed program's error code tells transfer, become and connection failures apart (%s failure)",
  async (_whose, become, hasShell, exit, stderr, code, state) => {
    const { host, program } = start(become);
    if (hasShell) host.out(host.programWords.hello);
    host.err(stderr);
    host.ends(exit);
    await expect(program.ready).rejects.toMatchObject({ code, state });
    await expect(program.finished("fetch a file")).rejects.toMatchObject({ code, state });
  },
);

describe("a program run as another user", () => {
  test("runs only in the shell that sudo was asked to start", () => {
    expect(start(sudo).host.written).toMatch(/^\{ \[ "\$1" = provision \] \|\| /);
    expect(start().host.written).toMatch(/^\{ printf /);
  });

  test("has its script sent only after sudo's password prompt is answered and the shell is ready", async () => {
    const { host, launch, program, prompt } = start(asking, { stderrBytes: 60 });
    host.out("Welcome\n");
    host.err("Password: ");
    expect(host.written).toBe("");
    host.err(prompt);
    expect(host.written).toBe("secret\n");
    host.out(`${launch.ready}\n`);
    const { written } = host;
    expect(written).toMatch(/^secret\n\{ printf .*; cat; exit \$\?; \}\n$/);
    host.out(host.programWords.hello);
    host.out(`${host.programWords.go}text`);
    for (const piece of ["a warning, ", "and another"]) host.err(piece);
    host.ends(0);
    expect([await text(program.output()), said(program)]).toEqual(["text", "a warning, and another"]);
    expect(host.written).toBe(written);
  });

  test("uses UTF-8 for the password, the script and error output", async () => {
    const { host, launch, program, prompt } = start({ ...asking, password: "sé€" }, { script: "cat ü" });
    host.err(prompt);
    host.out(`${launch.ready}\n`);
    expect(Buffer.from(host.written, "latin1").toString()).toMatch(/^sé€\n.*; cat ü; /);
    host.goes();
    host.err("kein ü");
    host.ends(1);
    await expect(program.finished("read")).rejects.toThrow("Cannot read: kein ü");
  });

  test("never sends the password twice", async () => {
    const { host, program, prompt } = start(asking);
    host.err(prompt);
    host.err(`sudo: Authentication failed\n${prompt}`);
    host.ends(1);
    expect(host.written).toBe("secret\n");
    await expect(program.ready).rejects.toMatchObject({ state: "sudo rejected the password" });
  });

  test("fails when sudo prompts again, instead of waiting forever", async () => {
    const { host, program, prompt } = start(asking);
    host.err(prompt);
    host.err(`Sorry, try again.\n${prompt}`);
    expect([host.written, host.isClosed]).toEqual(["secret\n", true]);
    await expect(program.ready).rejects.toMatchObject({ state: "sudo rejected the password" });
  });

  test("times out only if its shell never starts", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    const [asked, begun] = [start(asking), start(sudo)];
    asked.host.err("Verification code: ");
    begun.host.out(begun.host.programWords.hello);
    vi.advanceTimersByTime(30_000);
    expect([asked.host.isClosed, begun.host.isClosed]).toEqual([true, false]);
    await expect(asked.program.ready).rejects.toMatchObject({ code: "connection-timeout" });
  });

  test("cannot obtain the password by printing the prompt itself", () => {
    const { host, launch, prompt } = start(asking);
    host.out(`${launch.ready}\n`);
    host.goes();
    host.err(prompt);
    expect(host.written).not.toContain("secret");
  });
});

test("a login that prints endless output is aborted", async () => {
  const { host, program } = start();
  host.out("y\n".repeat(2 ** 20));
  expect(host.isClosed).toBe(true);
  await expect(program.ready).rejects.toThrow("too much output");
});
