import { describe, expect, test } from "vitest";
import { isUnnoticed } from "../../../../support/lost-connections.ts";
import { canCreateNamespacedMachines } from "../../../../support/namespaced-machines.ts";
import fc, { sampleTimeLimit } from "../../../../support/property.ts";
import { randomLosses, randomPlaybook } from "../../../../support/random-playbooks.ts";
import { runRandomPlaybook } from "../../../../support/run-random-playbook.ts";
import { because } from "../../../../support/skip-reasons.ts";
import { isSoak } from "../../../../support/soak.ts";

/**
 * Runs random playbooks on real shells, in machines that exist for one run (namespaced-machines.ts). A difference shows up
 * whether the engine, the generated sh or a module is at fault. PROVISION_TEST_SEED repeats the seed of a failure.
 * Bugs found this way have their own cases in prefetch-queries.rules.integration.test.ts and machine.lost-connections.integration.test.ts.
 */
const timeLimitMs = isSoak ? 300_000 : 8_000;
const most = isSoak ? 12 : 7;
const bounds = { numRuns: 100_000 };

describe.skipIf(because(!canCreateNamespacedMachines() && "they need namespaces of their own"))(
  "random playbooks",
  () => {
    test("give the same result whether or not host state is read in advance for later tasks", {
      timeout: timeLimitMs * 4,
    }, async () => {
      const endIfLate = sampleTimeLimit(timeLimitMs);
      await fc.assert(
        fc.property(randomPlaybook(most), async (each) => {
          endIfLate();
          expect(await runRandomPlaybook(each, true)).toEqual(await runRandomPlaybook(each, false));
        }),
        bounds,
      );
    });

    test("either report a lost connection or give the same result as without the loss", {
      timeout: timeLimitMs * 4,
    }, async () => {
      const endIfLate = sampleTimeLimit(timeLimitMs);
      await fc.assert(
        fc.property(randomPlaybook(most), randomLosses, async (each, losses) => {
          endIfLate();
          const lost = await runRandomPlaybook(each, true, losses);
          if (isUnnoticed(lost)) expect(lost).toEqual(await runRandomPlaybook(each, false));
          else expect(lost.exit).toBe(4);
        }),
        bounds,
      );
    });
  },
);
