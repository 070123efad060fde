import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { needsRestart } from "../../../../src/scheduler/marathon/model/app.ts";
import { specJson } from "../../../../src/scheduler/marathon/model/app-json.ts";
import { applyUpdate } from "../../../../src/scheduler/marathon/model/app-update.ts";
import { parseAppUpdate } from "../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { validateApp } from "../../../../src/scheduler/marathon/model/validate/validate-app.ts";

const base = applyUpdate("/a", undefined, { cmd: "x", cpus: 1, mem: 64 });

function updated(json: JsonObject, from = base) {
  const app = applyUpdate("/a", from, parseAppUpdate(json, []));
  validateApp(app);
  return app;
}

test("resourceLimits survive unrelated updates, restart the instances when changed, and are removed by sending {}", () => {
  const resourceLimits = { cpus: "unlimited", mem: 512 };
  const limited = updated({ resourceLimits });
  expect(specJson(updated({ instances: 2 }, limited)).resourceLimits).toEqual(resourceLimits);
  expect(needsRestart(base, limited)).toBe(true);
  expect(updated({ resourceLimits: {} }, limited)).toStrictEqual(base);
});

test.each<[JsonObject, string, string]>([
  [{ resourceLimits: { mem: 32 } }, "/resourceLimits/mem", "expected 64 or more"],
  [{ cpus: 0, resourceLimits: { cpus: 0 } }, "/resourceLimits/cpus", "expected more than 0"],
  [{ resourceLimits: { mem: 1e300 } }, "/resourceLimits/mem", "or less"],
  [{ resourceLimits: { mem: "none" } }, "/resourceLimits/mem", '"unlimited"'],
  [{ preDeploy: { cmd: "x", resourceLimits: { mem: 32 } } }, "/preDeploy/resourceLimits/mem", "64 or more"],
])("an app with the invalid resource limits in %j is rejected", (json, path, error) => {
  const body = expect.objectContaining({ details: [{ path, errors: [expect.stringContaining(error)] }] });
  expect(() => updated(json)).toThrow(expect.objectContaining({ body }));
});
