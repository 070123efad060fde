/** A user whose group would be created by an earlier task that check mode skipped. */
import { expect, test } from "vitest";
import { planModule } from "../run-module.ts";

const lacksGroup = { "script 0": { stdout: "host web1\n" } };

test.each([
  [true, ['create the user carol, once there is a group "admins"'], undefined],
  [false, [], 'there is no group "admins" on the host'],
])(
  "in check mode, a user's missing group is tolerated only if an earlier task predicted a change (predicted: %s)",
  async (isUnsure, steps, fail) => {
    const context = { check: true, isUnsure };
    const { plan } = await planModule("user", { name: "carol", group: "admins" }, lacksGroup, { context });
    expect([plan.steps.slice(0, 1).map(({ why }) => why), plan.fail]).toEqual([steps, fail]);
  },
);

test("in check mode, a missing group is mentioned in the description of creating the user, not of the preceding action", async () => {
  const args = { name: "carol", group: "admins", home: "/srv/homes/carol" };
  const { plan } = await planModule("user", args, lacksGroup, { context: { check: true, isUnsure: true } });
  expect(plan.steps.slice(0, 2).map(({ why }) => why.includes("once there is"))).toEqual([false, true]);
});
