/** Which names share what is known of a machine (epoch, jobs, turns at a file). */
import { expect, test } from "vitest";
import type { Clock } from "../../../src/base/clock.ts";
import { type Contact, Machines } from "../../../src/provisioning/engine/machine/machines.ts";
import type { ConnectionPlan } from "../../../src/provisioning/transport/session.ts";

/** `ids`: what the machine behind each name says it is. */
function machinesOf(ids: Readonly<Record<string, string>>) {
  const machines = new Machines({
    openSession: () => expect.fail("nothing is to be opened"),
    signal: new AbortController().signal,
    clock: { now: () => 0, monotonic: () => 0 } as Clock,
    emit: () => undefined,
    firstContact: async (machine, host) => {
      machine.answers.bump(0);
      return { base: {} as Contact["base"], machineId: ids[host] ?? "", networkMounts: [] };
    },
  });
  const stateOf = async (host: string) =>
    (await machines.connected(host, { host } as unknown as ConnectionPlan)).answers.machine;
  return { machines, stateOf };
}

test("what happened during the first contact still counts after it", async () => {
  expect((await machinesOf({ a: "one" }).stateOf("a")).epoch).toBe(1);
});

test("two names of one machine share its state, and another machine has its own", async () => {
  const { stateOf } = machinesOf({ a: "one", b: "one", c: "two" });
  expect(await stateOf("b")).toBe(await stateOf("a"));
  expect(await stateOf("c")).not.toBe(await stateOf("a"));
});

test("a name that leads to another machine after a reset leaves the state to the former one", async () => {
  const ids = { a: "one", b: "one" };
  const { machines, stateOf } = machinesOf(ids);
  const former = await stateOf("a");
  ids.a = "two";
  await machines.reset("a");
  expect(await stateOf("a")).not.toBe(former);
  expect(await stateOf("b")).toBe(former);
});
