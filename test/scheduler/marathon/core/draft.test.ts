import { expect, test } from "vitest";
import { isolateAppErrors } from "../../../../src/scheduler/marathon/core/isolate-app-errors.ts";
import { defaultSettings } from "../../../../src/scheduler/marathon/core/state.ts";
import { draftOf } from "../support/core-fixtures.ts";

test("the default settings have the expected timeouts, limits and ports, and no deployment deadline", () => {
  expect(defaultSettings).toEqual({
    declineMs: 120_000,
    launchTimeoutMs: 300_000,
    rebalanceDelayMs: 120_000,
    reconcileIntervalMs: 600_000,
    drainMs: 2_000,
    drainTimeoutSeconds: 60,
    maxRunningDeployments: 1_000,
    deadlineSeconds: 0,
    maxFailures: 0,
    maxVersions: 50,
    servicePortMin: 10_000,
    servicePortMax: 20_000,
    role: "*",
  });
});

test("merging two sets of pending scheduler changes keeps the Mesos calls and the changed apps of both", () => {
  const [draft, other] = [draftOf(), draftOf()];
  draft.call({ type: "SUPPRESS" });
  other.call({ type: "REVIVE" });
  other.dirty.add("/a");
  draft.absorb(other);
  expect([draft.calls, [...draft.dirty]]).toEqual([[{ type: "SUPPRESS" }, { type: "REVIVE" }], ["/a"]]);
});

test("an app's internal error is logged once with its stack, and again only if the error changes", () => {
  const draft = draftOf();
  const fail = (text: string) =>
    isolateAppErrors(draft, "/a", () => {
      throw new Error(text);
    });
  expect([isolateAppErrors(draft, "/a", () => 7), fail("x"), fail("x"), fail("y")]).toEqual([
    7,
    undefined,
    undefined,
    undefined,
  ]);
  expect(draft.faults).toEqual(
    ["x", "y"].map((text) => expect.stringMatching(`^app /a: Error: ${text}\n +at `)),
  );
});
