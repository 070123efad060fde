import { expect, test } from "vitest";
import {
  choosePredecessor,
  type KeptContainer,
  planRemovals,
} from "../../../../../src/scheduler/mesos/agent/kept-files/plan-kept.ts";

const lineage = { frameworkId: "fw", key: "web", image: "i" };
const kept = (containerId: string, more: Partial<KeptContainer> = {}): KeptContainer => ({
  ...lineage,
  containerId,
  state: "stopped",
  task: "none",
  createdAt: containerId.charCodeAt(0),
  ...more,
});
const running = { state: "running", task: "running" } as const;

test.each<[string, KeptContainer[], string | undefined]>([
  ["the newest stopped container", [kept("a"), kept("b")], "b"],
  [
    "no other framework's, key's or image's",
    [kept("a", { frameworkId: "x" }), kept("b", { key: "x" }), kept("c", { image: "x" })],
    undefined,
  ],
  ["the original after an interrupted copy", [kept("a"), kept("b", { from: "a", state: "created" })], "a"],
  ["none whose files run in another", [kept("a"), kept("b", { from: "a", ...running })], undefined],
  ["one that is still stopping", [kept("a", { state: "running", task: "stopping" })], "a"],
  ["one whose end the agent has not noticed", [kept("a", { task: "running" })], "a"],
  ["none that another task has claimed", [kept("claimed")], undefined],
])("a task inherits %s", (_what, all, chosen) => {
  expect(choosePredecessor(all, lineage, new Set(["claimed"]))?.containerId).toBe(chosen);
});

test.each<[string, KeptContainer[], number | undefined, string[]]>([
  ["never what waits for its restart", [kept("a")], 1, []],
  ["nothing current without a report", [kept("a"), kept("b")], undefined, []],
  ["a replaced container", [kept("a"), kept("b", { from: "a" })], undefined, ["a"]],
  ["an interrupted copy", [kept("a"), kept("b", { from: "a", state: "created" })], 1, ["b"]],
  [
    "never the two sides of a copy",
    [kept("claimed"), kept("d", { from: "claimed", state: "created", task: "running" })],
    0,
    [],
  ],
  ["the oldest beyond the count", [kept("a"), kept("b"), kept("c", running)], 2, ["a"]],
  [
    "an unwanted key, in this framework only",
    [kept("a", { key: "old" }), kept("b", { frameworkId: "x" })],
    0,
    ["a"],
  ],
])("a sweep removes %s", (_what, all, web, removed) => {
  const wanted = web === undefined ? undefined : { frameworkId: "fw", counts: { web } };
  expect(planRemovals(all, new Set(["claimed"]), wanted).map(({ containerId }) => containerId)).toEqual(
    removed,
  );
});
