import { expect, test } from "vitest";
import type { Port, Project } from "../../../src/cluster/compose/project.ts";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import { problemText } from "../../../src/cluster/compose/translation.ts";

function translate(ports: readonly (number | Port)[], settings: object) {
  const git = {
    image: "git:1",
    ports: ports.map((port) => (typeof port === "number" ? { target: port } : port)),
    "x-provision": settings,
  };
  const project: Project = {
    file: "compose.yml",
    directory: "/shop",
    model: { name: "shop", services: { git } },
    origins: { git: { literals: [], substitutions: [], mounts: {}, hasShortPorts: false } },
    variables: {},
    warnings: [],
  };
  const { group, problems } = translateProject(project, { paths: new Map() });
  const { labels = {} } = group.apps[0] ?? {};
  const hosts = Object.entries(labels ?? {}).filter(([name]) => name.endsWith("_VHOST"));
  return {
    hosts: Object.fromEntries(hosts),
    texts: problems.filter(({ severity }) => severity !== "note").map(problemText),
  };
}

test.each([
  [[3000, 22], ["a.test"], { HAPROXY_0_VHOST: "a.test" }],
  [[22, 443, 3000], ["a.test", "b.test"], { HAPROXY_2_VHOST: "a.test,b.test" }],
  [[{ target: 7022, app_protocol: "ssh" }, 3000], ["a.test"], { HAPROXY_1_VHOST: "a.test" }],
  [[7000, { target: 3000, app_protocol: "http" }], ["a.test"], { HAPROXY_1_VHOST: "a.test" }],
  [[9000, 9001], ["a.test", "b.test:9001"], { HAPROXY_0_VHOST: "a.test", HAPROXY_1_VHOST: "b.test" }],
  [[8443], ["a.test:8443"], { HAPROXY_0_VHOST: "a.test" }],
])("the ports %j with the hosts %j get %j", (ports, hosts, labels) => {
  expect(translate(ports, { hosts })).toEqual({ hosts: labels, texts: [] });
});

test.each([
  [["a.test:80"], "a.test:80 names no published container port; use one of 22, 3000"],
  [["a.test", "A.test:22"], "A.test leads to two ports"],
  [["a.test:http"], "must be a host name"],
])("the hosts %j are rejected", (hosts, text) => {
  expect(translate([22, 3000], { hosts }).texts).toEqual([expect.stringContaining(text)]);
});

test("a service without a likely HTTP port keeps its first, with a warning", () => {
  expect(translate([22], { hosts: ["a.test"] })).toMatchObject({
    hosts: { HAPROXY_0_VHOST: "a.test" },
    texts: [expect.stringContaining("does not usually speak plain HTTP")],
  });
});

test("a host name never moves away from the port that restricts access", () => {
  const labels = { HAPROXY_0_BACKEND_NETWORK_ALLOWED_ACL: "10.0.0.0/8" };
  expect(translate([8443, 3000], { hosts: ["a.test"], labels })).toMatchObject({
    hosts: { HAPROXY_0_VHOST: "a.test" },
    texts: [expect.stringContaining("write a.test:3000 and rename")],
  });
});
