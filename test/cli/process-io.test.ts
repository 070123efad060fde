/** What the command line makes of its process. Questions on a real terminal are in terminal.integration.test.ts. */
import { EventEmitter } from "node:events";
import { afterEach, expect, test, vi } from "vitest";
import { lostOutput, processIo } from "../../src/cli/process-io.ts";

afterEach(() => vi.unstubAllGlobals());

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
  [{ FORCE_COLOR: "0" }, false, false],
])("with %j, and a terminal: %s, there is colour: %s", (env, isTTY, colour) => {
  expect(inProcess(env, { isTTY }).io).toMatchObject({ isTTY, colour });
});

test("a terminal that does not know its width has the usual one", () => {
  expect([0, 120].map((columns) => inProcess({}, { columns }).io.columns)).toEqual([80, 120]);
});

test("each stream is its own, and input is read whole", async () => {
  const { io, own, within } = inProcess({});
  io.stdout("out");
  io.stderr("err");
  expect([own.stdout.write.mock.calls, own.stderr.write.mock.calls]).toEqual([[["out"]], [["err"]]]);
  expect(String(await within(io.readStdin))).toBe("ab");
});

test("the first signal asks for an end, and the second is let through", () => {
  const { io, own, within } = inProcess({});
  within(() => own.emit("SIGTERM", "SIGTERM"));
  expect([io.signal.reason?.message, own.kill.mock.calls]).toEqual(["stopped by SIGTERM", []]);
  within(() => own.emit("SIGINT", "SIGINT"));
  expect([own.eventNames(), own.kill.mock.calls]).toEqual([[], [[7, "SIGINT"]]]);
});

test("a reader that left early loses nothing; a full disk does, and the first loss is told", () => {
  const { own } = inProcess({});
  const fail = (code: string, why: string) =>
    own.stdout.emit("error", Object.assign(new Error(`${code}: ${why}, write`), { code }));
  fail("EPIPE", "broken pipe");
  expect(lostOutput()).toBeUndefined();
  fail("ENOSPC", "no space left on device");
  fail("EIO", "i/o error");
  expect(lostOutput()).toBe("no space left on device");
});
