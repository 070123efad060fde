/** Both rsync ends are fakes here. For real ones, see relay-rsync.integration.test.ts. */
import { setImmediate as turn } from "node:timers/promises";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { actingUserOf } from "../../../../src/provisioning/engine/machine/acting-user.ts";
import { relayRsync } from "../../../../src/provisioning/engine/machine/relay-rsync.ts";
import { runSteps, type StepsRequest } from "../../../../src/provisioning/engine/machine/run-steps.ts";
import type { Program, Session } from "../../../../src/provisioning/transport/session.ts";

// On the real clock, a busy machine would hit the one-second timeout.
beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] }));
afterEach(() => void vi.useRealTimers());

const step = {
  do: "rsync",
  why: "push",
  argv: ["rsync", "/a", "h:/b"],
  far: { rsync: "rsync", path: "/b", sends: false },
} as const;
const planned = "rsync --server . /b\0";

/** A fake program that prints these pieces, one per tick. With `hangs`, it then waits until it is closed. */
function fakeRsyncEnd(pieces: readonly string[], code: number | null = 0, hangs = false) {
  const told: string[] = [];
  const closed = Promise.withResolvers<void>();
  const session: Partial<Session> = {
    program: async (_, become): Promise<Program> => ({
      ready: turn().then(() => void told.push(`as ${become?.user ?? "login"}`)),
      stderr: Buffer.from("said"),
      output: async function* () {
        for (const piece of pieces) yield await turn(Buffer.from(piece));
        if (hangs) await closed.promise;
      },
      write: async (bytes) => void told.push(Buffer.from(bytes).toString()),
      end: () => void told.push("end"),
      code: async () => code,
      close: () => {
        told.push("close");
        closed.resolve();
      },
    }),
  };
  return { session: session as Session, told };
}
const relay = (near: ReturnType<typeof fakeRsyncEnd>, far: ReturnType<typeof fakeRsyncEnd>) =>
  relayRsync({ from: near.session, to: far.session, isTrusted: true, become: null, step, timeoutMs: 1000 });

test("the relay passes all data after the rsync command to the other end, however it is chunked, and then EOF", async () => {
  vi.advanceTimersByTime(7);
  const near = fakeRsyncEnd([planned.slice(0, 5), `${planned.slice(5)}one`, "two"]);
  const far = fakeRsyncEnd(["1", "2", "3", "4"]);
  expect(await relay(near, far)).toMatchObject({ ok: true, elapsedMs: 0, timedOut: false });
  expect(far.told).toEqual(["as login", "one", "two", "end", "close"]);
  expect(near.told).toEqual(["as login", "1", "2", "3", "4", "end", "close"]);
  expect(vi.getTimerCount()).toBe(0);
});

test.each([
  [null, 0],
  [0, null],
])("the local and remote exit codes %s and %s count as a lost connection", async (near, far) => {
  await expect(relay(fakeRsyncEnd([planned], near), fakeRsyncEnd([], far))).rejects.toMatchObject({
    code: "connection-lost",
  });
});

test.each([
  [12, 127, 127],
  [23, 1, 23],
  [23, 0, 23],
  [0, 23, 23],
])(
  "the local and remote exit codes %i and %i make rsync fail with code %i and the stderr of both ends",
  async (near, far, code) => {
    const result = await relay(fakeRsyncEnd([planned], near), fakeRsyncEnd([], far));
    expect([result.ok, result.code, result.stdout.length, Buffer.from(result.stderr).toString()]).toEqual([
      false,
      code,
      0,
      "said\nsaid",
    ]);
  },
);

test("rsync is killed at its timeout, and its output so far is kept", async () => {
  const relaying = relay(fakeRsyncEnd([], 143, true), fakeRsyncEnd([]));
  await vi.advanceTimersByTimeAsync(1000);
  const { ok, timedOut, stdout } = await relaying;
  expect([ok, timedOut, Buffer.from(stdout).toString()]).toEqual([false, true, "said"]);
});

test("a remote end that is not ready in time counts as a timeout, not as a lost connection", async () => {
  const ready = Promise.withResolvers<void>();
  const lost = new ProvisionError({
    code: "connection-lost",
    action: "open",
    state: "closed by the controller",
  });
  const program = async () => ({ ready: ready.promise, close: () => ready.reject(lost) });
  const relaying = relay(fakeRsyncEnd([planned]), { session: { program } as unknown as Session, told: [] });
  for (let turns = 0; turns < 3; turns++) await turn();
  await vi.advanceTimersByTimeAsync(1000);
  expect(await relaying).toMatchObject({ ok: false, timedOut: true });
});

const serverWords = "--server\0-r\0.\0.\0";

function fromDelegate(asked: string, asLogin?: boolean, near = fakeRsyncEnd([asked])) {
  const far = fakeRsyncEnd([serverWords]);
  const message = {
    steps: [{ ...step, asLogin }],
    actingUser: actingUserOf({ user: "www", method: "sudo" }, {}),
    stepTimeoutMs: 600_000,
    rsyncFrom: async () => ({
      session: near.session,
      become: { user: "root", method: "sudo" },
      ended: () => near.told.push("ended"),
    }),
  };
  const running = runSteps({ session: far.session, message } as unknown as StepsRequest);
  return running.then(({ results }) => [results[0]?.code, far.told[0]]);
}

test("the remote rsync runs as the task's become user unless the module asks for the login user", async () => {
  expect(await fromDelegate(planned)).toEqual([0, "as www"]);
  expect(await fromDelegate(planned, true)).toEqual([0, "as login"]);
});

test("on a delegate, rsync starts as the task's become user, regardless of the remote end's user", async () => {
  const near = fakeRsyncEnd([planned]);
  await fromDelegate(planned, true, near);
  expect([near.told[0], near.told.at(-1)]).toEqual(["as root", "ended"]);
});

test("the target host builds the rsync server command itself instead of running the delegate's, and its error is quoted if it cannot", async () => {
  const [near, far] = [fakeRsyncEnd(["id\0"]), fakeRsyncEnd([serverWords])];
  const programs = [vi.spyOn(near.session, "program"), vi.spyOn(far.session, "program")];
  const request = {
    from: near.session,
    to: far.session,
    isTrusted: false,
    become: null,
    step,
    timeoutMs: 1000,
  };
  await relayRsync(request);
  expect(programs.map(({ mock }) => mock.calls.at(-1)?.[0])).toMatchObject([
    { stderrBytes: 67_108_864, script: expect.stringContaining("rsync --blocking-io /a h:/b") },
    { script: expect.stringMatching(/\nrsync --server -r \. \/b'$/) },
  ]);
  await expect(relayRsync({ ...request, to: fakeRsyncEnd([]).session })).rejects.toMatchObject({
    code: "bad-argument",
    state: 'the host reported "said"',
    fix: expect.stringContaining("without delegate_to"),
  });
});

test.each(["delegate", "host"])("the relay fails if the %s sends an endless command", async (who) => {
  const endless = fakeRsyncEnd(Array(4).fill("x".repeat(2 ** 20)));
  const [near, far] = who === "delegate" ? [endless, fakeRsyncEnd([])] : [fakeRsyncEnd(["id\0"]), endless];
  await expect(
    relayRsync({
      from: near.session,
      to: far.session,
      isTrusted: false,
      become: null,
      step,
      timeoutMs: 1000,
    }),
  ).rejects.toThrow("is too long");
});
