/** Which host names share a machine's state (epoch, jobs, file locks). */
import { setImmediate as turn } from "node:timers/promises";
import { describe, expect, test, vi } from "vitest";
import { type Clock, systemClock } from "../../../../src/base/time/clock.ts";
import type { ActingUser } from "../../../../src/provisioning/engine/machine/acting-user.ts";
import { type FirstContactResult, Machines } from "../../../../src/provisioning/engine/machine/machines.ts";
import { ReconnectingSession } from "../../../../src/provisioning/engine/machine/reconnecting-session.ts";
import type { ShellExpansion } from "../../../../src/provisioning/engine/machine/shell-expansion.ts";
import {
  baseFactsFor,
  knownHome,
  withoutRedundantBecome,
} from "../../../../src/provisioning/engine/machine/user-identity.ts";
import type { ConnectionPlan, OpenSession, Session } from "../../../../src/provisioning/transport/session.ts";

/** `ids` maps each host name to the machine id that it reports. */
function machinesOf(ids: Readonly<Record<string, string>>) {
  const machines = new Machines({
    openSession: () => expect.fail("nothing is to be opened"),
    signal: new AbortController().signal,
    clock: { now: () => 0, monotonic: () => 0 } as Clock,
    emit: () => undefined,
    firstContact: async (machine, host) => {
      machine.answers.bump(0);
      return {
        base: {} as FirstContactResult["base"],
        machineId: ids[host] ?? "",
        networkMounts: [],
        volumes: [],
      };
    },
  });
  const stateOf = async (host: string) =>
    (await machines.connected(host, { host } as unknown as ConnectionPlan)).answers.machine;
  return { machines, stateOf };
}

test("cached host state that is invalidated during the first connection stays invalid once the machine is identified", async () => {
  expect((await machinesOf({ a: "one" }).stateOf("a")).epoch).toBe(1);
});

test("two host names with the same machine id share cached state, and a host with another id has its own", async () => {
  const { stateOf } = machinesOf({ a: "one", b: "one", c: "two" });
  expect(await stateOf("b")).toBe(await stateOf("a"));
  expect(await stateOf("c")).not.toBe(await stateOf("a"));
});

test("a host name that resolves to another machine after a connection reset does not keep the old machine's state", async () => {
  const ids = { a: "one", b: "one" };
  const { machines, stateOf } = machinesOf(ids);
  const former = await stateOf("a");
  ids.a = "two";
  await machines.reset("a");
  expect(await stateOf("a")).not.toBe(former);
  expect(await stateOf("b")).toBe(former);
});

test("a session reopens after a failure or close, and first kills the shells that the old session left behind", async () => {
  const done: string[] = [];
  let [count, fails] = [0, "open"];
  const step = async (what: string) => {
    done.push(what);
    if (what.startsWith(fails)) throw new Error(what);
  };
  const session = new ReconnectingSession(async () => {
    const name = ++count;
    await step(`open ${name}`);
    return {
      leftBehind: () => [`shell${name}`],
      endShells: (left: unknown) => step(`end ${left}`),
      close: () => step(`close ${name}`),
      interrupt: () => done.push(`interrupt ${name}`),
    } as unknown as Session;
  });
  await expect(session.get()).rejects.toThrow("open 1");
  fails = "end";
  const used = session.get();
  expect([session.get() === used, session.isStill(used)]).toEqual([true, true]);
  session.interrupt();
  await session.close();
  expect(session.isStill(used)).toBe(false);
  await expect(session.get()).rejects.toThrow("end shell2");
  fails = "nothing";
  await session.get();
  await session.close();
  await session.get();
  expect(done.join(", ")).toBe(
    "open 1, open 2, interrupt 2, close 2, open 3, end shell2, close 3, open 4, end shell2, close 4, open 5, end shell4",
  );
});

describe("the effective user", () => {
  const as = (user: string | undefined, flags?: string[]) =>
    ({ key: "", env: { A: "1" }, become: user === undefined ? null : { user, flags } }) as ActingUser;
  const base = { user: "ann", uid: 1000, home: "/home/ann", rootHome: "/root" } as FirstContactResult["base"];
  const paths = {
    uidOf: () => 33,
    of: (_: unknown, path: string) => `asked ${path}`,
  } as unknown as ShellExpansion;

  test.each([
    [as(undefined), undefined, "ann 1000 /home/ann", "/home/ann"],
    [as("ann"), undefined, "ann 1000 /home/ann", "/home/ann"],
    [as("ann", ["-i"]), "ann", "ann 33 asked ~", undefined],
    [as("root"), "root", "root 0 asked ~", "/root"],
    [as("www"), "www", "www 33 asked ~", undefined],
  ])(
    "become is dropped if it only repeats the login user, ann (requested: %j, become user: %s, name, uid and home: %s)",
    (wanted, becomes, identity, home) => {
      const actual = withoutRedundantBecome(wanted, "ann");
      const seen = baseFactsFor(actual, base, paths);
      expect([actual.become?.user, actual.env]).toEqual([becomes, { A: "1" }]);
      expect([`${seen.user} ${seen.uid} ${seen.home}`, knownHome(actual, base)]).toEqual([identity, home]);
    },
  );
});

test.each<[string, "ahead" | "task", (machines: Machines) => unknown, number]>([
  ["ahead", "ahead", () => undefined, 1],
  ["during a task", "task", () => undefined, 2],
  ["before a pause", "ahead", (machines) => machines.expire(), 2],
])(
  "the next task retries an unreachable host, unless a connection opened in advance has just failed (failed attempt: %s)",
  async (_, asker, happen, tries) => {
    const firstContact = vi.fn(() => Promise.reject(new Error("not there")));
    const { signal } = new AbortController();
    const machines = new Machines({
      openSession: vi.fn(),
      signal,
      clock: systemClock,
      emit: vi.fn(),
      firstContact,
    });
    const fails = (by?: typeof asker) =>
      expect(machines.connected("a", {} as ConnectionPlan, by)).rejects.toThrow("not there");
    await fails(asker);
    happen(machines);
    await fails();
    expect(firstContact).toHaveBeenCalledTimes(tries);
    await fails();
    expect(firstContact).toHaveBeenCalledTimes(tries + 1);
  },
);

test.each([
  ["play", "not there"],
  ["ahead", undefined],
  ["task", undefined],
] as const)(
  "a failed connection's event includes the error message only at the start of a play (connect reason: %s, message: %j)",
  async (asker, message) => {
    const emit = vi.fn();
    const firstContact = () => Promise.reject(new Error("not there"));
    const { signal } = new AbortController();
    const clock = { now: () => 7, monotonic: () => 1 };
    const machines = new Machines({ openSession: vi.fn(), signal, clock, emit, firstContact });
    await expect(machines.connected("a", {} as ConnectionPlan, asker)).rejects.toThrow();
    expect(emit.mock.lastCall).toEqual([
      { type: "connect", atMs: 7, host: "a", state: "failed", elapsedMs: 0, message },
    ]);
  },
);

test("two host names of one machine share the list of network mounts from the most recent connection", async () => {
  const firstContact = async (_: unknown, host: string) => ({
    base: {} as FirstContactResult["base"],
    machineId: "one",
    networkMounts: [host],
    volumes: [],
  });
  const { signal } = new AbortController();
  const machines = new Machines({
    openSession: vi.fn(),
    signal,
    clock: systemClock,
    emit: vi.fn(),
    firstContact,
  });
  const [first] = [
    await machines.connected("a", { host: "a" } as ConnectionPlan),
    await machines.connected("b", { host: "b" } as ConnectionPlan),
  ];
  expect(first.answers.machine.networkMounts).toEqual(["b"]);
});

test("concurrent SSH connection attempts are limited, but local connections do not wait for a slot", async () => {
  const openSession = vi.fn<OpenSession>(() => new Promise(() => undefined));
  const { signal } = new AbortController();
  const firstContact = async () => ({ base: {}, machineId: "" }) as FirstContactResult;
  const machines = new Machines({
    openSession,
    signal,
    clock: systemClock,
    emit: vi.fn(),
    firstContact,
    connectsAtOnce: 2,
  });
  for (const host of ["a", "b", "c", "here"]) {
    const plan = { host, connection: host === "here" ? "local" : "ssh" } as ConnectionPlan;
    void (await machines.connected(host, plan)).session();
  }
  await turn();
  expect(openSession.mock.calls.map(([{ host }, given]) => given === signal && host).sort()).toEqual([
    "a",
    "b",
    "here",
  ]);
});

test.each<[string, (machines: Machines) => Promise<void>]>([
  ["the end of a run", (machines) => machines.close()],
  ["a reset", (machines) => machines.reset("a")],
])("%s waits until the connection is closed", async (_, end) => {
  const done: string[] = [];
  const session = { leftBehind: () => [], close: async () => void done.push(await turn("closed")) };
  const machines = new Machines({
    openSession: async () => session as unknown as Session,
    signal: new AbortController().signal,
    clock: systemClock,
    emit: vi.fn(),
    firstContact: async () => ({ base: {}, machineId: "" }) as FirstContactResult,
  });
  await (await machines.connected("a", {} as ConnectionPlan)).session();
  await end(machines);
  expect(done).toEqual(["closed"]);
});

test("shells left behind by a closed connection are killed on reconnecting, even if it was closed twice", async () => {
  const endShells = vi.fn();
  const session = new ReconnectingSession(
    async () => ({ leftBehind: () => ["old"], endShells, close: vi.fn() }) as unknown as Session,
  );
  await session.get();
  await session.close();
  await session.close();
  await session.get();
  expect(endShells.mock.calls).toEqual([[["old"]]]);
});
