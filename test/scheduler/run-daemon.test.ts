import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ProvisionError } from "../../src/base/errors.ts";
import { type DaemonProcess, untilEnded } from "../../src/scheduler/run-daemon.ts";

let said: string[];
let closed: string[];
let listeners: Map<string | symbol, (given: unknown) => void>;

beforeEach(() => {
  [said, closed, listeners] = [[], [], new Map()];
  // The process of the tests keeps its own signals.
  const listen = (event: string | symbol, listener: (given: unknown) => void) => {
    listeners.set(event, listener);
    return process;
  };
  vi.spyOn(process, "on").mockImplementation(listen);
  vi.spyOn(process, "once").mockImplementation(listen);
  vi.spyOn(process.stderr, "write").mockImplementation((text) => said.push(String(text)) > 0);
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

async function openTwo({ onEnd }: DaemonProcess): Promise<void> {
  for (const name of ["store", "server"]) onEnd(() => closed.push(name));
}
const broken = new ProvisionError({ code: "bad-flag", action: "start", state: "it is broken" });

test.each(["SIGTERM", "SIGINT", "SIGHUP"])(
  "%s closes what was opened, the last first, and ends with 0",
  async (signal) => {
    const ended = untilEnded("d", openTwo);
    listeners.get("SIGUSR1")?.("SIGUSR1");
    listeners.get(signal)?.(signal);
    expect([await ended, closed]).toEqual([0, ["server", "store"]]);
    expect(said).toEqual([
      expect.stringContaining("SIGUSR1 has no effect"),
      expect.stringContaining(`d stops: ${signal}`),
    ]);
  },
);

test("a start that breaks off closes all the same, says its error once, and ends with 1", async () => {
  const code = await untilEnded("d", async (around) => {
    await openTwo(around);
    around.onEnd(() => Promise.reject(broken));
    throw broken;
  });
  expect([code, closed, said]).toEqual([
    1,
    ["server", "store"],
    ["error[bad-flag]: Cannot start: it is broken\n"],
  ]);
});

test("an error that nobody catches ends it with 1, also where closing hangs", async () => {
  vi.useFakeTimers();
  const ended = untilEnded("d", async ({ onEnd }) => onEnd(() => new Promise(() => undefined)));
  listeners.get("uncaughtException")?.(broken);
  await vi.advanceTimersByTimeAsync(8_000);
  expect(await ended).toBe(1);
});
