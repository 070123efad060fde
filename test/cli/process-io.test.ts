/** Tests the CLI's use of process streams and signals. Prompts on a real terminal are in terminal.integration.test.ts. */
import { EventEmitter } from "node:events";
import { closeSync, fstatSync, openSync } from "node:fs";
import { PassThrough } from "node:stream";
import { ReadStream } from "node:tty";
import { afterEach, describe, expect, test, vi } from "vitest";
import { outputErrorReason, processIo } from "../../src/cli/process-io.ts";

vi.mock("node:fs", async (real) => ({
  ...(await real<object>()),
  closeSync: vi.fn(),
  fstatSync: vi.fn(),
  openSync: vi.fn(),
}));
vi.mock("node:tty", () => ({ ReadStream: vi.fn() }));

afterEach(() => vi.unstubAllGlobals().restoreAllMocks().resetAllMocks());

function inProcess(env: object, terminal: object = {}) {
  const stream = (more: object) => Object.assign(new EventEmitter(), { write: vi.fn() }, more);
  const own = Object.assign(new EventEmitter(), {
    env,
    pid: 7,
    stdout: stream(terminal),
    stderr: stream({}),
    stdin: [Buffer.from("a"), Buffer.from("b")],
    cwd: () => "/here",
    kill: vi.fn(),
  });
  const real = process;
  vi.stubGlobal("process", own);
  const io = processIo();
  vi.stubGlobal("process", real);
  const within = <T>(work: () => T): T => {
    vi.stubGlobal("process", own);
    try {
      return work();
    } finally {
      vi.stubGlobal("process", real);
    }
  };
  return { io, own, within };
}

test.each([
  [{}, true, true],
  [{}, false, false],
  [{ NO_COLOR: "1" }, true, false],
  [{ NO_COLOR: "" }, true, true],
  [{ TERM: "dumb" }, true, false],
  [{ FORCE_COLOR: "1", NO_COLOR: "1" }, false, true],
  [{ FORCE_COLOR: "0" }, true, true],
  [{ FORCE_COLOR: "" }, false, true],
  [{ FORCE_COLOR: "0" }, false, false],
])(
  "color depends on the environment and the terminal (environment: %j, isTTY: %s, color: %s)",
  (env, isTTY, colour) => {
    expect(inProcess(env, { isTTY }).io).toMatchObject({ isTTY, colour });
  },
);

test("a terminal of unknown width gets 80 columns", () => {
  expect([0, 120].map((columns) => inProcess({}, { columns }).io.columns)).toEqual([80, 120]);
});

test("stdout and stderr go to their own streams, and stdin is read completely", async () => {
  const { io, own, within } = inProcess({});
  io.stdout("out");
  io.stderr("err");
  expect([own.stdout.write.mock.calls, own.stderr.write.mock.calls]).toEqual([[["out"]], [["err"]]]);
  expect(String(await within(io.readStdin))).toBe("ab");
});

test("the first signal requests a graceful stop, and the second kills the process", () => {
  const { io, own, within } = inProcess({});
  within(() => own.emit("SIGTERM", "SIGTERM"));
  expect([io.signal.reason?.message, own.kill.mock.calls]).toEqual(["stopped by SIGTERM", []]);
  within(() => own.emit("SIGINT", "SIGINT"));
  expect([own.eventNames(), own.kill.mock.calls]).toEqual([["SIGHUP"], [[7, "SIGINT"]]]);
});

test.each([
  [{}, "stopped by SIGHUP"],
  [{ PROVISION_NOHUP: "1" }, undefined],
])(
  "a repeated SIGHUP never kills the process, and aborts the run unless under nohup (environment: %j, abort reason: %s)",
  (env, reason) => {
    const { io, own, within } = inProcess(env);
    within(() => own.emit("SIGHUP") && own.emit("SIGHUP"));
    expect([io.signal.reason?.message, own.kill.mock.calls]).toEqual([reason, []]);
  },
);

test("outputErrorReason reports the first write error, such as a full disk, but ignores a closed pipe", () => {
  const { own } = inProcess({});
  const fail = (code: string, why: string) =>
    own.stdout.emit("error", Object.assign(new Error(`${code}: ${why}, write`), { code }));
  fail("ERR_STREAM_DESTROYED", "closed");
  own.stderr.emit("error", Object.assign(new Error("broken pipe"), { code: "EPIPE" }));
  fail("EPIPE", "broken pipe");
  expect(outputErrorReason()).toBeUndefined();
  fail("ENOSPC", "no space left on device");
  fail("EIO", "i/o error");
  expect(outputErrorReason()).toBe("no space left on device");
});

test("a terminal of unknown height has no row count", () => {
  expect([0, 40].map((rows) => inProcess({}, { rows }).io.rows)).toEqual([undefined, 40]);
});

test.each([
  [true, "SIGPIPE", true],
  [true, "SIGTERM", false],
  [false, "SIGPIPE", false],
])(
  "a command aborts when a helper tail process detects a closed stdout pipe (is a pipe: %s, tail's signal: %s, aborted: %s)",
  (isPipe, signal, hasGone) => {
    const { io, own, within } = inProcess({});
    const tail = Object.assign(new EventEmitter(), { unref: vi.fn() });
    Object.assign(own, { getBuiltinModule: () => ({ spawn: () => tail }) });
    vi.mocked(fstatSync).mockReturnValue({ isFIFO: () => isPipe } as never);
    within(() => io.endWithReader?.());
    tail.emit("exit", null, signal);
    expect([io.signal.aborted, tail.unref.mock.calls.length]).toEqual([hasGone, Number(isPipe)]);
    own.stdout.emit("error", Object.assign(new Error("broken pipe"), { code: "EPIPE" }));
    expect(io.signal.aborted).toBe(true);
  },
);

describe("a prompt", () => {
  /** Sets up a fake terminal on which `keys` are typed as soon as the prompt appears. */
  function withFakeTerminal(keys: string, at: "stdin" | "/dev/tty" | "nowhere" = "stdin") {
    const { io } = inProcess({});
    const setRawMode = vi.fn();
    const keyboard = Object.assign(new PassThrough(), { isTTY: true, setRawMode });
    const screen: string[] = [];
    vi.spyOn(process, "stdin", "get").mockReturnValue((at === "stdin" ? keyboard : {}) as never);
    vi.mocked(openSync).mockImplementation(() => (at === "/dev/tty" ? 99 : expect.fail("no such device")));
    vi.mocked(ReadStream).mockImplementation(function opened() {
      return keyboard;
    } as never);
    vi.spyOn(process.stderr, "write").mockImplementation((text) => {
      if (text === "Who? ") setImmediate(() => keyboard.write(keys));
      return screen.push(String(text)) > 0;
    });
    // Pass all other events through, because the test runner talks to its worker by process events.
    const others = EventEmitter.prototype.emit.bind(process);
    const emit = vi
      .spyOn(process as EventEmitter, "emit")
      .mockImplementation((name, ...args) => name === "SIGINT" || others(name, ...args));
    return { io, keyboard, emit, shown: () => screen.join(""), rawModes: () => setRawMode.mock.calls.flat() };
  }

  test.each([
    [{}, "Who? ann\r\n"],
    [{ hidden: true }, "Who? \n"],
  ])("a prompt with the options %j displays %j and restores the terminal mode", async (options, screen) => {
    const { io, shown, rawModes } = withFakeTerminal("ann\r");
    expect([io.canAsk, await io.prompt("Who? ", options), shown(), rawModes()]).toEqual([
      true,
      "ann",
      screen,
      [true, false],
    ]);
  });

  test("uses /dev/tty if stdin is a pipe, and closes it afterwards", async () => {
    const { io, keyboard } = withFakeTerminal("ann\r", "/dev/tty");
    expect([io.canAsk, vi.mocked(closeSync).mock.calls]).toEqual([true, [[99]]]);
    expect([await io.prompt("Who? "), keyboard.destroyed]).toEqual(["ann", true]);
  });

  test.each(["\u0003", "\u0004"])(
    "typing the control character %j at a prompt interrupts the command",
    async (keys) => {
      const { io, emit, shown } = withFakeTerminal(keys);
      await expect(io.prompt("Who? ")).rejects.toThrow("the prompt was canceled");
      expect(emit).toHaveBeenCalledWith("SIGINT", "SIGINT");
      expect(shown()).toBe("Who? \n");
    },
  );

  test("a prompt fails without a terminal, and suggests an option to use instead", async () => {
    const { io } = withFakeTerminal("", "nowhere");
    expect(io.canAsk).toBe(false);
    await expect(io.prompt("Who? ", { otherwise: "--user" })).rejects.toMatchObject({
      code: "no-terminal",
      fix: "--user",
    });
  });
});
