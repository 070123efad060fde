import { expect, test } from "vitest";
import { diagnoseCluster } from "../../operations/support/cluster-reports.ts";
import { probeDefinitions } from "../../operations/support/probe-definitions.ts";

const crowded = {
  id: "/shop/web",
  status: "idle",
  hosts: [{ host: "s1", instances: 4 }],
  moves: [{ instanceId: "t", from: "s1", to: "s2" }],
  moved: 0,
};
const diagnose = async (more: object) =>
  diagnoseCluster(await probeDefinitions([], [], { "/v2/rebalance": { apps: [{ ...crowded, ...more }] } }));

test("a replicated app on one host is a warning, with the command as its fix", async () => {
  expect(await diagnose({})).toMatchObject([
    {
      kind: "app-on-one-host",
      weight: "warning",
      what: "all 4 instances of app /shop/web run on s1",
      fix: expect.stringContaining("app rebalance /shop/web"),
    },
  ]);
});

test.each([
  ["cannot be spread", { moves: [] }],
  ["has one instance", { hosts: [{ host: "s1", instances: 1 }] }],
  ["runs on two hosts", { hosts: ["s1", "s2"].map((host) => ({ host, instances: 2 })) }],
  ["is being moved", { status: "moving" }],
  ["is being deployed", { reason: "it is being deployed" }],
])("an app that %s is not reported", async (_name, more) => {
  expect(await diagnose(more)).toEqual([]);
});
