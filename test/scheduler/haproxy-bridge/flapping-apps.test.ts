import { describe, expect, test } from "vitest";
import { FlappingApps } from "../../../src/scheduler/haproxy-bridge/flapping-apps.ts";
import type { ServedApp, ServedInstance } from "../../../src/scheduler/haproxy-bridge/served-app.ts";

let port = 0;
const instance = (id: string, more: Partial<ServedInstance> = {}): ServedInstance => ({
  id,
  host: "h",
  ports: [++port],
  isHealthy: true,
  ...more,
});
const app = (id: string, instances: readonly ServedInstance[], isChanging = false): ServedApp => ({
  id,
  labels: {},
  ports: [],
  hasHealthChecks: true,
  isChanging,
  instances,
});
const afterReloads = (count: number): FlappingApps => {
  const restless = new FlappingApps();
  for (let left = count; left > 0; left--) restless.reloaded(0);
  return restless;
};
/** Returns the state after many reloads, 9 s after "/a" first lost an instance. "/a" now runs `instances`. */
const afterFirstFailure = (instances: readonly ServedInstance[]): FlappingApps => {
  const restless = afterReloads(15);
  servedAt(restless, 1_000, app("/a", [instance("a0")]));
  servedAt(restless, 11_000, app("/a", instances));
  servedAt(restless, 20_000, app("/a", instances));
  return restless;
};
const servedAt = (restless: FlappingApps, nowMs: number, ...apps: ServedApp[]): readonly string[] =>
  restless
    .steady(apps, nowMs)
    .flatMap(({ instances }) => instances.map(({ id, isHealthy = "?" }) => `${id} ${isHealthy}`));

const [a1, a2, a3] = [instance("a1"), instance("a2"), instance("a3")];

describe("throttling of HAProxy updates for flapping apps", () => {
  test("a flapping app is updated at once while HAProxy has had fewer than fifteen recent reloads", () => {
    const restless = afterReloads(14);
    servedAt(restless, 1_000, app("/a", [a1]));
    expect(servedAt(restless, 2_000, app("/a", []))).toEqual([]);
    expect(servedAt(restless, 3_000, app("/a", [a2]))).toEqual(["a2 true"]);
  });

  test("an app is updated at once after its first instance failure", () => {
    const restless = afterReloads(15);
    servedAt(restless, 1_000, app("/a", [a1, a2]));
    // A lost host takes its instances down one by one.
    servedAt(restless, 2_000, app("/a", [a2]));
    expect(servedAt(restless, 3_000, app("/a", []))).toEqual([]);
    expect(servedAt(restless, 4_000, app("/a", [a3]))).toEqual(["a3 true"]);
  });

  test("an app is updated only twice a minute after its second instance failure, while other apps are updated at once", () => {
    const restless = afterFirstFailure([a1]);
    expect(servedAt(restless, 21_000, app("/a", []), app("/b", []))).toEqual(["a1 true"]);
    expect(servedAt(restless, 29_999, app("/a", [a2]), app("/b", [a3]))).toEqual(["a1 true", "a3 true"]);
    expect(servedAt(restless, 30_000, app("/a", [a2]), app("/b", [a3]))).toEqual(["a2 true", "a3 true"]);
    // The throttling ends fifteen minutes after those reloads.
    servedAt(restless, 900_000, app("/a", [a2]));
    expect(servedAt(restless, 901_000, app("/a", []))).toEqual([]);
  });

  test("a throttled app keeps an intermittently unhealthy instance, and leaves it to HAProxy's health check", () => {
    const restless = afterFirstFailure([a1]);
    const ill = { ...a1, isHealthy: false };
    expect(servedAt(restless, 21_000, app("/a", [ill]))).toEqual(["a1 true"]);
    expect(servedAt(restless, 30_000, app("/a", [ill]))).toEqual(["a1 ?"]);
    expect(servedAt(restless, 31_000, app("/a", [a1]))).toEqual(["a1 ?"]);
  });

  test("a throttled app keeps serving two instances on one host, even if both have no host port for one of the app's ports", () => {
    const both = [a1, a2].map((each) => ({ ...each, ports: [...each.ports, undefined] }));
    expect(servedAt(afterFirstFailure(both), 21_000, app("/a", both))).toEqual(["a1 true", "a2 true"]);
  });

  test("a throttled app keeps a failed instance even if an instance on another host has the same port number", () => {
    const other = { ...a1, id: "b1", host: "far" };
    expect(servedAt(afterFirstFailure([a1]), 21_000, app("/a", []), app("/b", [other]))).toEqual([
      "a1 true",
      "b1 true",
    ]);
  });

  test("a throttled app drops an instance at once if another instance now has its address", () => {
    const restless = afterFirstFailure([a1, a2]);
    const heir = { ...a1, id: "b1" };
    expect(servedAt(restless, 21_000, app("/a", []), app("/b", [heir]))).toEqual(["a2 true", "b1 true"]);
  });

  test("an app is updated at once during a deployment, unless its new instances fail too", () => {
    const restless = afterFirstFailure([a1]);
    servedAt(restless, 21_000, app("/a", []));
    expect(servedAt(restless, 22_000, app("/a", [a2], true))).toEqual(["a2 true"]);
    const leaving = { ...a2, isLeaving: true };
    expect(servedAt(restless, 23_000, app("/a", [leaving, a3], true))).toEqual(["a2 true", "a3 true"]);
    expect(servedAt(restless, 24_000, app("/a", [a3], true))).toEqual(["a3 true"]);
    expect(servedAt(restless, 31_000, app("/a", [], true))).toEqual([]);
    servedAt(restless, 32_000, app("/a", [a1], true));
    expect(servedAt(restless, 42_000, app("/a", [], true))).toEqual(["a1 true"]);
  });

  test("an instance does not count as failed if a new Marathon leader has not checked its health yet", () => {
    const restless = afterReloads(15);
    servedAt(restless, 1_000, app("/a", [a1]));
    servedAt(restless, 2_000, app("/a", [{ ...a1, isHealthy: undefined }]));
    expect(servedAt(restless, 3_000, app("/a", [a1, a2]))).toEqual(["a1 true", "a2 true"]);
  });
});

test.each([
  [0, ["a2 true"]],
  [900_000, ["a3 true"]],
])(
  "throttling ends fifteen minutes after the last reload (app starts flapping after %i ms; served instance and health: %j)",
  (laterMs, served) => {
    const restless = afterReloads(15);
    servedAt(restless, laterMs + 1_000, app("/a", [a1]));
    servedAt(restless, laterMs + 2_000, app("/a", [a2]));
    expect(servedAt(restless, laterMs + 12_000, app("/a", [a3]))).toEqual(served);
  },
);

test("an instance that is being drained does not count as failed", () => {
  const restless = afterFirstFailure([a1]);
  expect(servedAt(restless, 25_000, app("/a", [{ ...a1, isLeaving: true }, a2]))).toEqual([
    "a1 true",
    "a2 true",
  ]);
  expect(servedAt(restless, 26_000, app("/a", [a2]))).toEqual(["a2 true"]);
});

test.each([
  [3_600_000, 12_000, "a2 true"],
  [3_600_000, 899_999, "a2 true"],
  [3_600_000, 900_000, "a3 true"],
])(
  "throttling lasts fifteen minutes after the reloads (reloads at %i ms; second failure %i ms later; served: %s)",
  (atMs, laterMs, served) => {
    const restless = new FlappingApps();
    for (let left = 15; left > 0; left--) restless.reloaded(atMs);
    const nowMs = atMs + laterMs;
    const stays = instance("stays");
    servedAt(restless, nowMs - 11_000, app("/a", [a1, stays]));
    servedAt(restless, nowMs - 10_000, app("/a", [a2, stays]));
    expect(servedAt(restless, nowMs, app("/a", [a3, stays]))).toEqual([served, "stays true"]);
  },
);

test("an app that failed twice is no longer throttled five minutes after the first failure", () => {
  const restless = afterFirstFailure([a1]);
  servedAt(restless, 21_000, app("/a", [a2]));
  servedAt(restless, 300_000, app("/a", [a2]));
  expect([310_999, 311_000].map((nowMs) => servedAt(restless, nowMs, app("/a", [a2, a3])).length)).toEqual([
    1, 2,
  ]);
});

test.each([false, undefined])(
  "an instance that was never healthy (isHealthy: %s) does not count as failed when it disappears",
  (isHealthy) => {
    const restless = afterFirstFailure([a1, { ...a2, isHealthy }]);
    expect(servedAt(restless, 21_000, app("/a", [a1, a3]))).toEqual(["a1 true", "a3 true"]);
  },
);

test("a failed instance is dropped if another instance now has any of its ports", () => {
  const restless = afterFirstFailure([{ ...a1, ports: [1_001, 1_002] }]);
  expect(servedAt(restless, 21_000, app("/a", []), app("/b", [instance("b1", { ports: [1_002] })]))).toEqual([
    "b1 true",
  ]);
});
