import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { renderHaproxy } from "../../../../src/scheduler/haproxy-bridge/config/render-haproxy.ts";
import { readServedApps } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";

/** Instances `a` and `b` were served before. */
function render(
  check: JsonObject,
  failures: Record<string, number> = { a: 0 },
  more: JsonObject = {},
): string {
  const tasks = Object.entries(failures).map(([id, consecutiveFailures]) => ({
    id,
    host: "agent1",
    ports: [31_000],
    ipAddresses: [{ ipAddress: "172.17.0.2" }],
    healthCheckResults: [{ alive: consecutiveFailures === 0, consecutiveFailures }],
  }));
  const app = {
    id: "/shop",
    ports: [10_000],
    healthChecks: [{ protocol: "HTTP", ...check }],
    tasks,
    ...more,
  };
  const before = new Set(["server a:31000", "server b:31000"]);
  return renderHaproxy(readServedApps({ apps: [app] }) ?? [], { before }).text;
}

test.each([
  ["HTTP", 30, 3, "inter 30s fastinter 1s fall 91"],
  ["MESOS_TCP", 5, 2, "inter 5s fastinter 1s fall 11"],
  ["HTTP", 0, 0, "inter 1s fastinter 1s fall 2"],
  ["HTTP", 2 ** 31, 2 ** 31, "inter 86400s fastinter 1s fall 86401"],
])(
  "a Marathon %s check every %i s that allows %i failures becomes the HAProxy options %s",
  (protocol, intervalSeconds, maxConsecutiveFailures, options) => {
    expect(render({ protocol, intervalSeconds, maxConsecutiveFailures })).toContain(
      `default-server ${options}\n`,
    );
  },
);

const bridged = { container: { portMappings: [{ containerPort: 80, servicePort: 10_000 }] } };

test.each([
  ["HTTP", "agent1:31000", bridged],
  ["MESOS_HTTP", "127.0.0.1:31000", {}],
  ["MESOS_HTTP", "172.17.0.2:80", bridged],
])("a %s check sends the Host header %s", (protocol, host, app) => {
  expect(render({ protocol }, undefined, app)).toContain(`# check-host a:31000 ${host}\n`);
});

test.each<[string, number, Record<string, number>, string[]]>([
  ["is removed while another is healthy", 3, { a: 1, b: 0 }, ["b"]],
  ["stays while below the failure threshold if none is healthy", 3, { a: 2, b: 3 }, ["a"]],
  ["is never added", 3, { c: 1 }, []],
  ["is removed if the check has no threshold", 0, { a: 1 }, []],
])(
  "HAProxy keeps an unhealthy instance only if none is healthy and it is below the failure threshold (case: it %s)",
  (_, maxConsecutiveFailures, failures, served) => {
    expect(render({ maxConsecutiveFailures }, failures).match(/(?<= server )\w(?=:)/g) ?? []).toEqual(served);
  },
);
