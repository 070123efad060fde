import { expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { applyUpdate } from "../../../../../src/scheduler/marathon/model/app-update.ts";
import { parseAppUpdate } from "../../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { rejectUnavailableFeatures } from "../../../../../src/scheduler/marathon/model/validate/unavailable-features.ts";
import { appViolations } from "../../../../../src/scheduler/marathon/model/validate/validate-app.ts";

const base = {
  groupNetwork: true,
  networks: [{ mode: "container/bridge" }],
  container: { docker: { image: "i" } },
};
const appOf = (json: JsonObject, id = "/shop/web") =>
  applyUpdate(id, undefined, parseAppUpdate({ ...base, ...json }, []));
const parameter = (key: string, value: string) => ({
  container: { docker: { image: "i", parameters: [{ key, value }] } },
});
const labelled = (PROVISION_INTERNAL: string) => ({
  container: { docker: { image: "i" }, portMappings: [{ labels: { PROVISION_INTERNAL } }] },
});

test.each<[JsonObject, string]>([
  [
    { networks: [{ mode: "host" }] },
    '/groupNetwork: needs a Docker image and the network mode "container/bridge"',
  ],
  [parameter("dns", "192.0.2.1"), '/groupNetwork: cannot be combined with the Docker parameter "dns"'],
  [parameter("network", "blue"), '/groupNetwork: cannot be combined with the Docker parameter "network"'],
  [
    parameter("dns-option", "ndots:0"),
    '/groupNetwork: cannot be combined with the Docker parameter "dns-option"',
  ],
  [labelled("ture"), '/container/portMappings(0)/labels/PROVISION_INTERNAL: must be "true" or "false"'],
])(
  "groupNetwork with host networking or conflicting Docker parameters is rejected, as is a non-boolean PROVISION_INTERNAL (app: %j)",
  (json, message) => {
    expect(appViolations(appOf(json)).map(({ path, errors }) => `${path}: ${errors}`)).toEqual([
      expect.stringContaining(message),
    ]);
  },
);

test.each<JsonObject>([
  parameter("hostname", "db"),
  parameter("dns-option", "use-vc"),
  labelled("false"),
  { ...parameter("dns", "192.0.2.1"), groupNetwork: false },
])("Docker parameters and labels that do not conflict with groupNetwork are accepted (app: %j)", (json) =>
  expect(appViolations(appOf(json))).toEqual([]),
);

test("groupNetwork: false is the same as leaving it out", () => {
  expect(applyUpdate("/web", appOf({}), { groupNetwork: false })).not.toHaveProperty("groupNetwork");
});

test("groupNetwork is rejected with upstream Mesos", () => {
  expect(() => rejectUnavailableFeatures(appOf({}), (field) => field)).toThrow();
});
