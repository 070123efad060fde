import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { checkApiHost } from "../../../../src/cluster/operations/inventory/check-api-host.ts";

const valid = { marathon_public_api_host: "deploy.example.com", haproxy_acme: "letsencrypt" };

function check(all: JsonObject, ofAgent: JsonObject = {}, isOwn = false) {
  const errors = checkApiHost(
    {
      masters: ["m1.example.com"],
      slaves: ["a1"],
      defaults: new Map([["marathon_http_port", 8080]]),
      variable: (host, name) => {
        const value = { ...all, ...(host === "a1" && ofAgent) }[name];
        return value === undefined ? undefined : { value };
      },
    },
    () => isOwn,
  );
  return { errors: errors.map(({ state }) => state) };
}

test.each<JsonObject>([
  {},
  { marathon_public_api_host: "" },
  { marathon_public_api_host: "{{ groups.mesos_masters[0] }}" },
  { marathon_public_api_host: [{ mine: [] }] },
  valid,
  { ...valid, haproxy_acme: "", haproxy_certificate_files: ["a.pem"] },
  { ...valid, cluster_access: "open", cluster_tls: true },
])("%j is accepted", (vars) => {
  expect(check(vars)).toEqual({ errors: [] });
});

test.each(["localhost:8080", "https://deploy.example.com", "10.0.0.1", "m1.example.com", "*.example.com"])(
  "%s is an error, unless the project lists the variable as its own",
  (value) => {
    expect(check({ marathon_public_api_host: value }).errors).toEqual([
      expect.stringMatching(/DNS name|inventory host/),
    ]);
    expect(check({ marathon_public_api_host: value }, {}, true).errors).toEqual([]);
  },
);

test.each<[JsonObject, JsonObject, string]>([
  [{ scheduler_source: "package" }, {}, "upstream Marathon has no users"],
  [{ marathon_source: "package" }, {}, "upstream Marathon has no users"],
  [{ cluster_tls: "no" }, {}, "logins need cluster TLS, which is off"],
  [{ cluster_access: "open" }, {}, "logins need cluster TLS, which is off"],
  [{ haproxy_bridge: "none" }, {}, "no host is an ingress that haproxy-bridge manages"],
  [{}, { haproxy_front: true, marathon_public_api_host: "" }, '"a1" does not have the same value'],
  [
    { haproxy_acme: "", haproxy_certificate_files: [] },
    {},
    'the ingress "m1.example.com" has no certificates',
  ],
])("%j with %j on the agent is an error", (vars, ofAgent, state) => {
  expect(check({ ...valid, ...vars }, ofAgent).errors).toEqual([state]);
});
