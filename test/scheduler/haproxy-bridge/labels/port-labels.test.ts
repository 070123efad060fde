import { expect, test } from "vitest";
import { labelProblems } from "../../../../src/scheduler/haproxy-bridge/label-problems.ts";
import { readPortSettings } from "../../../../src/scheduler/haproxy-bridge/labels/port-labels.ts";
import type { ServedApp } from "../../../../src/scheduler/haproxy-bridge/served-app.ts";
import { requestedVhosts } from "../../../../src/scheduler/ingress-host-names.ts";

function readLabels(labels: Readonly<Record<string, string>>) {
  const told: string[] = [];
  return { ...readPortSettings({ labels } as ServedApp, 1, 10, (problem) => told.push(problem)), told };
}

test.each([
  ["AUTH", true],
  ["BACKEND_NETWORK_ALLOWED_ACL", true],
  ["BIND_ADDR", true],
  ["SSL_CERT", true],
  ["BALANCE", false],
])(
  "an invalid %s label is reported, and blocks the port only if the label restricts access (blocked: %s)",
  (name, isTooOpen) => {
    const label = `HAPROXY_1_${name}`;
    expect(readLabels({ [label]: "no good" })).toMatchObject({
      isTooOpen,
      told: [expect.stringContaining(label)],
    });
  },
);

test("the value of an invalid AUTH label is never reported, because it may be a password", () => {
  expect(readLabels({ HAPROXY_1_AUTH: "s3cret" }).told.join()).not.toContain("s3cret");
});

test("a host name is not served if its PATH label is invalid", () => {
  expect(readLabels({ HAPROXY_1_VHOST: "h.org", HAPROXY_1_PATH: "api" })).toMatchObject({
    hosts: [],
    told: [
      'label HAPROXY_1_PATH is not valid: "api"',
      "label HAPROXY_1_VHOST: ignored because the PATH label is invalid",
    ],
  });
});

test("the lowest port, the first index and the maximum number of host names are accepted", () => {
  const hosts = [..."abcdefghij"];
  const labels = {
    HAPROXY_1_PORT: "1",
    HAPROXY_1_BACKEND_HEALTHCHECK_PORT_INDEX: "0",
    HAPROXY_1_VHOST: hosts.join(),
  };
  expect(readLabels(labels)).toMatchObject({ port: 1, healthPortIndex: 0, hosts, told: [] });
});

test.each<[Record<string, string>, string[]]>([
  [{ HAPROXY_GROUP: "external", HAPROXY_0_VHOST: "h.org" }, []],
  [{ HAPROXY_0_SSL_CERT: "only hosts know" }, []],
  [{ HAPROXY_1_MODE: "udp" }, ['label HAPROXY_1_MODE is not valid: "udp"']],
  [{ HAPROXY_1_MODE: "udp", HAPROXY_1_STICKY: "true" }, ['label HAPROXY_1_MODE is not valid: "udp"']],
  [{ HAPROXY_0_VHOST: `,${"h.org, ".repeat(200)}`, HAPROXY_0_PATH: "/a" }, []],
  [{ "haproxy_some thing else": "x" }, ['label "haproxy_some thing else" has no effect: unknown label']],
  [{ HAPROXY_2_MODE: "udp" }, ["label HAPROXY_2_MODE has no effect: the app has 2 ports"]],
  [
    { HAPROXY_0_MODE: "tcp", HAPROXY_1_AUTH: "x" },
    [
      "label HAPROXY_1_AUTH is not valid",
      "HAProxy will not serve the app because a label that restricts access is invalid",
    ],
  ],
])("an app with two ports and the labels %j gets the warnings %j", (labels, told) => {
  expect(labelProblems({ labels, ports: [1, 2] })).toEqual(told);
});

test("an app requests all paths of a host name unless it sets a path", () => {
  expect(
    requestedVhosts({ HAPROXY_0_VHOST: "a.org", HAPROXY_1_VHOST: "B.org", HAPROXY_1_PATH: " /x " }),
  ).toEqual([
    { host: "a.org", path: "/" },
    { host: "b.org", path: "/x" },
  ]);
});

test.each([
  ["BACKEND_WEIGHT", ["-999999", " 999999 ", " "], ["-1000000", "1000000"]],
  ["BACKEND_HEALTHCHECK_PORT_INDEX", ["65535"], ["-1", "65536"]],
])("the label %s accepts %j and rejects %j", (name, good, bad) => {
  expect(
    [...good, ...bad].filter((value) => readLabels({ [`HAPROXY_1_${name}`]: value }).told.length > 0),
  ).toEqual(bad);
});

const rawLinesMessage = "labels with raw haproxy.cfg lines are unsupported; use haproxy_template";
test.each([
  ["HAPROXY_GRUOP", "did you mean HAPROXY_GROUP?"],
  ["HAPROXY_11_VHOTS", "did you mean HAPROXY_11_VHOST?"],
  ["HAPROXY_12_MODE", "the app has 12 ports"],
  ["HAPROXY_DEPLOYMENT_GROUP", "marathon-lb's blue-green labels are unsupported; use a rolling deployment"],
  ...[
    "BACKEND_HEAD",
    "BACKEND_GLUE",
    "BACKEND_HTTP_OPTIONS",
    "X_ALLOWED_ACL",
    "MAP_HTTPS_FRONTEND_ACL",
    "HTTP_FRONTEND_ACL",
    "BACKEND_REDIRECT_X",
  ].map((name) => [`HAPROXY_0_${name}`, rawLinesMessage]),
  ...["SOME_HEADER_OF_MINE", "MY_OWN_HTTP_FRONTEND_NOTE", "MY_OWN_BACKEND_REDIRECT_NOTE"].map((name) => [
    `HAPROXY_0_${name}`,
    "unknown label",
  ]),
])(
  "an unknown or unsupported HAPROXY_ label is reported as having no effect (label: %s; reason: %s)",
  (label, why) => {
    expect(labelProblems({ labels: { [label]: "x" }, ports: Array(12).fill(0) })).toEqual([
      `label ${label} has no effect: ${why}`,
    ]);
  },
);

test.each<[Record<string, string>, string[]]>([
  [{ MY_HAPROXY_0_MODE: "udp", HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL: "::1" }, []],
  [{ HAPROXY_11_MODE: "udp" }, ['label HAPROXY_11_MODE is not valid: "udp"']],
  [
    { HAPROXY_0_PATH: "/a", HAPROXY_0_VHOST: " " },
    ["label HAPROXY_0_PATH has no effect: it needs HAPROXY_0_VHOST"],
  ],
])("an app with twelve ports and the labels %j gets the warnings %j", (labels, told) => {
  expect(labelProblems({ labels, ports: Array(12).fill(0) })).toEqual(told);
});
