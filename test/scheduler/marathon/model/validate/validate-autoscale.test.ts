import { expect, test } from "vitest";
import { databaseEngine, databaseLabel } from "../../../../../src/scheduler/databases.ts";
import { applyUpdate } from "../../../../../src/scheduler/marathon/model/app-update.ts";
import { parseAppUpdate } from "../../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { appViolations } from "../../../../../src/scheduler/marathon/model/validate/validate-app.ts";

const autoscale = { max: 4, cpus: 0.5 };
const appOf = (json) =>
  applyUpdate("/shop/web", undefined, parseAppUpdate({ cmd: "serve", autoscale, ...json }, []));
const errorsOf = (json) => appViolations(appOf(json)).map(({ path, errors }) => `${path}: ${errors}`);
const mounting = (volume, image = "app") => ({
  container: { docker: { image }, volumes: [{ mode: "RW", ...volume }] },
});
const files = mounting({ containerPath: "/files", groupVolume: { name: "files" } });

test("min and the delay have defaults, and max is required", () => {
  expect(appOf({}).autoscale).toEqual({ min: 1, max: 4, cpus: 0.5, shrinkAfterSeconds: 300 });
  expect(() => appOf({ autoscale: { cpus: 1 } })).toThrow("Invalid JSON");
});

test.each([
  [{ autoscale: { ...autoscale, min: 0 } }, "/autoscale/min: got 0, expected 1 or more"],
  [{ autoscale: { ...autoscale, min: 5 } }, "/autoscale/max: got 4, expected 5 or more"],
  [{ autoscale: { max: 4 } }, "set cpus, requests or both"],
  [{ autoscale: { max: 4, cpus: 0 } }, "/autoscale/cpus: got 0"],
  [{ autoscale: { ...autoscale, shrinkAfterSeconds: 5 } }, "expected 30 or more"],
  [{ autoscale: { max: 4, requests: 5 }, portDefinitions: [] }, "the app has no port"],
  [{ cpus: 0.1, resourceLimits: { cpus: 0.5 } }, "would never grow"],
  [{ runToCompletion: true }, "runs to completion"],
  [{ labels: { MARATHON_SINGLE_INSTANCE_APP: "true" } }, "MARATHON_SINGLE_INSTANCE_APP"],
  [{ labels: { PROVISION_PREVIEW: "/shop" } }, "a preview does not autoscale"],
  [mounting({ containerPath: "data", persistent: { size: 10 } }), "its own persistent volume"],
  [{ labels: { [databaseLabel]: databaseEngine } }, "a managed database"],
  [files, "the only writer of its volume"],
  [
    { ...files, instances: 3, upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } },
    "only writer",
  ],
  [
    { ...mounting({ containerPath: "/data", groupVolume: { name: "db" } }, "redis"), instances: 2 },
    "would corrupt the Redis or Valkey data in db",
  ],
])("%j is rejected", (json, text) => {
  expect(errorsOf(json)).toEqual([expect.stringContaining(text)]);
});

test("instances that share a volume on purpose can autoscale", () => {
  expect(errorsOf({ ...files, instances: 2 })).toEqual([]);
  expect(errorsOf({ ...files, labels: { PROVISION_SHARED_VOLUMES: "true" } })).toEqual([]);
});
