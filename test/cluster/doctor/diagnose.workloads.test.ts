/** Findings about volumes, secrets, jobs and service names. golden/findings.txt has their wording. */
import { expect, test } from "vitest";
import { queryWorkloads } from "../../../src/cluster/probe/daemons/workloads.ts";
import { causes, findingsOfKind } from "../operations/support/diagnose-case.ts";
import { workloadCases } from "../operations/support/workload-cases.ts";

test.each(workloadCases)(
  "doctor finds the root cause of problems with jobs, secrets and volumes (case: %s)",
  (_, cluster, expected) => {
    expect(causes(cluster)).toEqual(expected);
  },
);

test.each([
  [404, []],
  [503, ["jobs", "secrets", "volumes"]],
  [200, ["jobs", "secrets", "volumes"]],
])(
  "jobs, secrets and volumes are marked unreadable if Marathon returns no list, except on a 404 (HTTP %i; unreadable: %j)",
  async (status, unread) => {
    const ask = async (url: string) => ({ status, url, headers: {}, body: Buffer.from("{}"), elapsedMs: 1 });
    expect(await queryWorkloads(ask, (ms) => ms)).toEqual({ unread });
  },
);

test("the fix for a missing or undecryptable secret that a deploy created is to deploy again", () => {
  const value = { name: `shop/auto/PW-${"0".repeat(32)}`, apps: ["/shop/db"], jobs: [] };
  const secrets = { secrets: [{ ...value, readable: false, staleApps: [] }], missing: [value] };
  for (const kind of ["secret-missing", "secret-unreadable"])
    expect(findingsOfKind(kind, { workloads: { secrets } })).toMatchObject([
      { fix: expect.stringContaining("app deploy FILE") },
    ]);
});

test("a group volume is never reported as over its size, and an orphaned one is reported with its group's name", () => {
  const volume = { id: "v", appId: "/shop", group: "/shop", containerPath: "data", host: "s1", sizeMb: 1 };
  const withState = (state: string) => ({
    workloads: { volumes: [{ ...volume, state, usedBytes: 2 ** 30, hostPath: "/v" }] },
  });
  expect(findingsOfKind("volume-over-size", withState("attached"))).toEqual([]);
  expect(findingsOfKind("volume-orphaned", withState("orphaned"))).toMatchObject([
    { what: "volume data of group /shop on s1 is orphaned: no app uses it" },
  ]);
});

test("doctor reports faults of the monitoring, but does not repeat other alerts", () => {
  const alert = (name: string) => ({
    name,
    summary: `about ${name}`,
    description: "",
    since: "2030-01-01T00:00:00Z",
  });
  const workloads = { alerts: ["ReceiverFailing", "MonitoringDown", "HighErrorRate"].map(alert) };
  expect(causes({ workloads })).toHaveLength(2);
  expect(findingsOfKind("alerts-undelivered", { workloads })).toMatchObject([
    { what: "about ReceiverFailing", fix: expect.stringContaining("alert test") },
  ]);
  expect(
    findingsOfKind("monitoring-down", { workloads: { monitoringError: "no Prometheus" } }),
  ).toMatchObject([{ what: "no Prometheus" }]);
});
