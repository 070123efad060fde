import { describe, expect, test } from "vitest";
import { ReconnectPlan } from "../../../src/scheduler/zookeeper/reconnect-plan.ts";
import fc from "../../support/property.ts";

describe("reconnecting", () => {
  test("the client tries all servers without a pause, then pauses longer before each new pass over them, up to a limit", () => {
    const plan = new ReconnectPlan(["a", "b"], () => 0.999, 30_000);
    const waits: number[] = [];
    for (let left = 14; left > 0; left--) {
      waits.push(plan.next().waitMs);
      plan.failed();
    }
    expect(waits.map((ms) => Math.round(ms / 100))).toEqual([0, 0, 2, 0, 4, 0, 8, 0, 16, 0, 20, 0, 20, 0]);
    plan.succeeded();
    expect(plan.next().waitMs).toBe(0);
    const hasty = new ReconnectPlan(["a"], () => 0.999, 1_500);
    for (let left = 9; left > 0; left--) hasty.failed();
    expect(hasty.next().waitMs).toBe(150);
  });

  test.each([
    [0, "bca", 100],
    [0.5, "acb", 150],
  ])(
    "the server order and the pause are randomized (random value %d, order of the servers a, b and c: %s, first pause: %i ms)",
    (chance, order, waitMs) => {
      const plan = new ReconnectPlan([..."abc"], () => chance, 30_000);
      const tried = [..."abc"].map(() => plan.next().server);
      for (const _server of tried) plan.failed();
      expect([tried.join(""), plan.next().waitMs]).toEqual([order, waitMs]);
    },
  );

  test("needs at least one server", () => {
    expect(() => new ReconnectPlan([], Math.random, 30_000)).toThrow("No ZooKeeper server is given");
  });

  test("each pass over the servers tries every server once, in a random order", async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 7 }),
        fc.iterator(fc.double({ min: 0, max: 0.999, noNaN: true }), { minLength: Number.POSITIVE_INFINITY }),
        (size, randoms) => {
          const servers = Array.from({ length: size }, (_, index) => index);
          const plan = new ReconnectPlan(servers, () => randoms.next().value as number, 10_000);
          const tried = servers.map(() => plan.next().server);
          expect(tried.toSorted((a, b) => a - b)).toEqual(servers);
        },
      ),
    );
  });
});
