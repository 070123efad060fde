import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { mastersAsInstances } from "../../../../src/scheduler/haproxy-bridge/config/api-backend.ts";
import type { HaproxyOptions } from "../../../../src/scheduler/haproxy-bridge/config/haproxy-view.ts";
import { renderHaproxy } from "../../../../src/scheduler/haproxy-bridge/config/render-haproxy.ts";
import { problemLine } from "../../../../src/scheduler/haproxy-bridge/problem.ts";
import { readServedCluster } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";

const api = {
  host: "deploy.example.com",
  masters: mastersAsInstances(["https://m1:8080", "https://[fd00::2]:8080"]),
  addresses: new Map([
    ["m1", "10.0.0.1"],
    ["fd00::2", "fd00::2"],
  ]),
  mastersCaFile: "/tls/masters.pem",
  proof: "a.b",
};

function render(options: HaproxyOptions, apps: readonly JsonObject[] = []) {
  const tasks = [{ id: "t", host: "10.0.0.9", ports: [31_000] }];
  const served = readServedCluster({ apps: apps.map((app) => ({ ports: [0], tasks, ...app })) })?.apps ?? [];
  const base = { api, frontPort: 80, certificates: "/front", certifiedHosts: ["*.example.com"] };
  const { text, problems, hosts } = renderHaproxy(served, { ...base, ...options });
  return { text, hosts, problems: problems.map(problemLine) };
}

test("the API's route precedes those of apps, and an app that had the name loses it", () => {
  const labels = { HAPROXY_0_VHOST: api.host, HAPROXY_0_PATH: "/v2", HAPROXY_0_BACKEND_WEIGHT: "100" };
  const { text, problems, hosts } = render({ acmeDomain: "example.com" }, [
    { id: "/old", labels },
    { id: "/wide", labels: { HAPROXY_0_VHOST: "*.example.com" } },
    { id: "/deploy" },
  ]);
  expect(/use_backend .*/.exec(text)?.[0]).toBe(
    "use_backend marathon:api if { var(txn.host) -m str deploy.example.com }",
  );
  expect(text).not.toContain("path_beg /v2");
  expect(problems).toEqual([expect.stringContaining('app "/old": deploy.example.com is reserved')]);
  expect(hosts.filter(({ host }) => host === api.host)).toEqual([
    { host: api.host, app: "marathon_public_api_host" },
  ]);
});

test("HAProxy verifies the masters and presents no certificate", () => {
  const backend = render({}).text.split("\nbackend marathon:api\n")[1];
  expect(backend).toContain("ssl verify required ca-file /tls/masters.pem\n");
  expect(backend).toContain("server marathon-1:8080 [fd00::2]:8080\n");
  expect(backend).not.toContain(" crt ");
});

test.each<[HaproxyOptions, string]>([
  [{ certifiedHosts: ["www.example.com"] }, "has no valid certificate"],
  [{ haproxyVersion: "2.0" }, "needs HAProxy 2.2"],
  [{ api: { ...api, addresses: new Map([["m1", "10.0.0.1"]]) } }, "does not use the master fd00::2"],
])("%j is reported", (options, problem) => {
  expect(render(options).problems).toEqual([expect.stringContaining(problem)]);
});

test.each<HaproxyOptions>([{ api: undefined }, { frontPort: undefined }])(
  "%j has no API backend",
  (options) => {
    expect(render(options).text).not.toContain("marathon:api");
  },
);
