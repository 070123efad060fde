import { describe, expect, test } from "vitest";
import { isChosen } from "../../../src/provisioning/engine/api/tag-choice.ts";
import { batchSizes, inBatches, inOrder } from "../../../src/provisioning/engine/play/serial-batches.ts";
import { isNoFact } from "../../../src/provisioning/engine/scope/missing-facts.ts";
import type { HostState } from "../../../src/provisioning/engine/state/host-state.ts";
import type { PlayState } from "../../../src/provisioning/engine/state/play-state.ts";

describe("serial", () => {
  test.each([
    [undefined, 3, [3]],
    [["15%", 3, "40%"], 10, [1, 3, 4, 2]],
    ["10%", 5, [1, 1, 1, 1, 1]],
    [2, 5, [2, 2, 1]],
    ["2", 3, [2, 1]],
    [0, 3, [3]],
    [[1, 5], 12, [1, 5, 5, 1]],
    ["half", 3, undefined],
    [-1, 3, undefined],
  ] as const)("%j of %i hosts", (serial, hosts, sizes) => {
    expect(batchSizes(serial, hosts)).toEqual(sizes);
  });

  test("batches keep the order of the hosts", () => {
    expect(inBatches(["a", "b", "c"], [1, 2])).toEqual([["a"], ["b", "c"]]);
  });
});

test.each([
  ["inventory", "b c a"],
  ["reverse_inventory", "a c b"],
  ["sorted", "a b c"],
  ["reverse_sorted", "c b a"],
])("order: %s", (order, names) => {
  const hosts = ["b", "c", "a"].map((name) => ({ name }) as HostState);
  const ordered = inOrder({} as PlayState, hosts, order);
  expect(ordered.map(({ name }) => name).join(" ")).toBe(names);
});

describe("tags", () => {
  test.each([
    [[], [], [], true],
    [["x"], ["x"], [], true],
    [["x"], ["y"], [], false],
    [[], ["y"], [], false],
    [["always"], ["y"], [], true],
    [["always"], ["y"], ["always"], false],
    [["never"], [], [], false],
    [["never", "x"], ["x"], [], true],
    [["never"], ["all"], [], false],
    [["x"], ["tagged"], [], true],
    [[], ["tagged"], [], false],
    [[], ["untagged"], [], true],
    [["x"], [], ["x"], false],
    [["x"], [], ["all"], false],
    [["always"], [], ["all"], true],
    [["always"], [], ["all", "always"], false],
    [["x"], [], ["y"], true],
    [["x", "y"], [], ["y", "z"], false],
    [["x", "y"], ["y", "z"], [], true],
    [["x"], [], ["untagged"], true],
    [["x"], ["untagged"], [], false],
    [[], [], ["untagged"], false],
    [[], [], ["tagged"], true],
    [["never"], ["tagged"], [], false],
    [["x"], [], ["tagged"], false],
  ])("%j with --tags %j --skip-tags %j: %s", (tags, only, skip, chosen) => {
    expect(isChosen(tags, { only, skip })).toBe(chosen);
  });
});

test("names of the connection are no facts, facts are", () => {
  for (const name of ["ansible_host", "ansible_become_pass", "ansible_check_mode", "ansible_loop"]) {
    expect(isNoFact(name), name).toBe(true);
  }
  for (const name of [
    "ansible_distribution",
    "ansible_hostname",
    "ansible_facts",
    "ansible_default_ipv4",
    "ansible_ssh_host_key_rsa_public",
  ]) {
    expect(isNoFact(name), name).toBe(false);
  }
});
