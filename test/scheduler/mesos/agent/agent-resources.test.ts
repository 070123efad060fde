import { availableParallelism } from "node:os";
import { describe, expect, test } from "vitest";
import {
  checkReconfiguration,
  detectResources,
  type ReconfigurationPolicy,
} from "../../../../src/scheduler/mesos/agent/agent-resources.ts";
import { parseAttributes } from "../../../../src/scheduler/mesos/protocol/attributes.ts";
import { parseResources } from "../../../../src/scheduler/mesos/protocol/resources.ts";

const offering = (resources: string, attributes = "") => ({
  resources: parseResources(resources),
  attributes: parseAttributes(attributes),
});

describe("reconfiguring an agent that keeps its id", () => {
  test.each([
    ["the same", "cpus:2", "rack:a", true, true],
    ["more resources", "cpus:3", "rack:a", false, true],
    ["an added attribute", "cpus:2", "rack:a;zone:b", false, true],
    ["less", "cpus:1", "rack:a", false, false],
    ["a removed attribute", "cpus:2", "", false, false],
    ["another value", "cpus:2", "rack:b", false, false],
  ])(
    "--reconfiguration_policy equal accepts no change, additive accepts only additions, and any accepts all (new configuration: %s)",
    (_what, resources, attributes, whenEqual, whenAdditive) => {
      const fits = (policy: ReconfigurationPolicy): boolean => {
        try {
          checkReconfiguration(offering("cpus:2", "rack:a"), offering(resources, attributes), policy);
          return true;
        } catch (error) {
          expect(error).toMatchObject({ code: "incompatible-agent" });
          return false;
        }
      };
      expect([fits("equal"), fits("additive"), fits("any")]).toEqual([whenEqual, whenAdditive, true]);
    },
  );

  test.each(["equal", "additive"] as const)(
    "under the policy %s, attributes may be reordered or stay empty, but not change",
    (policy) => {
      const change = (before: string, now: string) => () =>
        checkReconfiguration(offering("cpus:2", before), offering("cpus:2", now), policy);
      expect(change("", "")).not.toThrow();
      expect(change("rack:a;zone:b", "zone:b;rack:a")).not.toThrow();
      expect(change("rack:a;zone:b", "rack:a;zone:c")).toThrow();
    },
  );
});

test("an agent defaults to all CPUs and the standard Mesos port range, and uses configured or reserved resources as given", async () => {
  const found = await detectResources("mem(db):5;disk:6", "/");
  expect(found.toModel()).toMatchObject({
    cpus: availableParallelism(),
    mem: 5,
    disk: 6,
    ports: "[31000-32000]",
  });
});

test("the error for a rejected change shows the old and new resources, the policy and the fix", () => {
  expect(() =>
    checkReconfiguration(offering("cpus:2", "rack:a;zone:b"), offering("cpus:1"), "additive"),
  ).toThrow(
    expect.objectContaining({
      message: expect.stringContaining("it had cpus:2 and attributes rack, zone, now it has cpus:1 and none"),
      why: expect.stringContaining("--reconfiguration_policy=additive"),
      fix: expect.stringContaining("--reconfiguration_policy=any"),
    }),
  );
});

test("resources that are not configured are detected, leaving part of the disk to the host", async () => {
  const found = await detectResources("mem:128", "/");
  expect(found.milli("mem")).toBe(128_000);
  expect(found.milli("cpus")).toBeGreaterThan(0);
  const { statfs } = await import("node:fs/promises");
  const { blocks, bsize } = await statfs("/");
  expect(found.milli("disk") / 1000).toBeLessThan((blocks * bsize) / 1024 / 1024);
});
