import { expect, test } from "vitest";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import { problemText } from "../../../src/cluster/compose/translation.ts";
import { networkSetOf } from "../../../src/scheduler/network-set.ts";

const volumes = [{ type: "volume", source: "data", target: "/data" }];

function translate(service) {
  const model = { name: "shop", services: { db: { image: "db:1", ...service } }, volumes: { data: {} } };
  const origins = { db: { literals: [], substituted: {}, relativeMounts: [] } };
  const project = { file: "compose.yml", directory: "/shop", model, origins, variables: {}, warnings: [] };
  const { group, problems } = translateProject(project, { paths: new Map() });
  return { app: group.apps[0], problems: problems.map(problemText) };
}

test("a service without ports gets all of its names, and admits the listed projects", () => {
  const { app, problems } = translate({ hostname: "Main", "x-provision": { admit: ["/blog", "/a/b"] } });
  expect(problems).toEqual([]);
  expect(app.labels).toMatchObject({ PROVISION_SERVICE_NAMES: "db,main", PROVISION_ADMIT: "/blog,/a/b" });
});

test.each([
  ["no volume", {}, "vip"],
  ["a volume", { volumes }, "dnsrr"],
  ["a volume and replicas", { volumes, deploy: { replicas: 2 } }, "vip"],
  [
    "a volume and start-first updates",
    { volumes, deploy: { update_config: { order: "start-first" } } },
    "vip",
  ],
  ["a volume and endpoint_mode vip", { volumes, deploy: { endpoint_mode: "vip" } }, "vip"],
  ["endpoint_mode dnsrr", { deploy: { endpoint_mode: "dnsrr", replicas: 3 } }, "dnsrr"],
])("the endpoint mode of a service with %s", (_, service, mode) => {
  const { app } = translate(service);
  expect(app.labels.PROVISION_ENDPOINT_MODE).toBe(mode);
  expect(app.container.docker.parameters).toContainEqual({
    key: "label",
    value: `provision.endpoint-mode=${mode}`,
  });
});

function translateAll(services, networks, facts = {}) {
  const names = Object.keys(services);
  const model = {
    name: "shop",
    networks,
    services: Object.fromEntries(names.map((name) => [name, { image: "i:1", ...services[name] }])),
  };
  const origins = Object.fromEntries(names.map((name) => [name, { literals: [] }]));
  const project = { file: "compose.yml", directory: "/shop", model, origins, variables: {}, warnings: [] };
  const { group, problems } = translateProject(project, { paths: new Map(), ...facts });
  const sets = group.apps.map(({ container }) => networkSetOf(container));
  return { apps: group.apps, sets, problems: problems.map(problemText) };
}
const on = (...names) => ({ networks: Object.fromEntries(names.map((name) => [name, null])) });

test.each([
  ["only the default network", { a: {}, b: on("default") }, ["", ""]],
  [
    "the same networks",
    { a: on("front", "back"), b: on("back", "front"), c: { network_mode: "none" } },
    ["", "", ""],
  ],
  [
    "different networks",
    { a: on("front", "back"), b: on("back"), c: {} },
    ["back,front", "internal:back", "default"],
  ],
  ["one internal network", { a: on("back"), b: on("back") }, ["internal:back", "internal:back"]],
])("the network sets of services with %s", (_, services, sets) => {
  const networks = { front: { name: "shop_front" }, back: { name: "shop_back", internal: true } };
  expect(translateAll(services, networks)).toMatchObject({ sets, problems: [] });
});

test.each([
  [
    { a: { ...on("back"), ports: [{ target: 80, published: "80" }] } },
    "services.a.ports: Compose publishes no port",
  ],
  [{ a: { ...on("back"), "x-provision": { linkLocal: true } } }, "services.a.x-provision.linkLocal: all of"],
  [
    { a: { networks: { back: { aliases: ["b"] } } }, b: {} },
    "services.a.networks: b is on other networks and also has the name b",
  ],
  [{ a: on("proxy") }, "services.a.networks.proxy: the network is external, but projects cannot share one"],
  [{ a: on("named") }, "services.a.networks.named: /blog also has the network edge"],
])("the networks of %j are an error", (services, text) => {
  const networks = {
    back: { internal: true },
    proxy: { name: "proxy", external: true },
    named: { name: "edge" },
  };
  const apps = [{ id: "/blog/web", ports: [], labels: { PROVISION_NAMED_NETWORKS: "edge" } }];
  expect(translateAll(services, networks, { apps }).problems).toContainEqual(expect.stringContaining(text));
});

test("a service on an internal network may list a port that stays internal anyway", () => {
  const ports = [
    { target: 5432, published: "5432" },
    { target: 80, published: "8000", host_ip: "127.0.0.1" },
  ];
  const { problems } = translateAll({ a: { ...on("back"), ports } }, { back: { internal: true } });
  expect(problems.join()).not.toContain("Compose publishes no port");
});

test("a service may be on an external network once it says whom it admits, and on a named one of its own", () => {
  const networks = { proxy: { name: "proxy", external: true }, named: { name: "edge" } };
  const apps = [{ id: "/shop/b", ports: [], labels: { PROVISION_NAMED_NETWORKS: "edge" } }];
  const result = translateAll(
    { a: { ...on("proxy"), "x-provision": { admit: [] } }, b: on("named") },
    networks,
    { apps },
  );
  expect(result).toMatchObject({ sets: ["proxy", "edge"], problems: [] });
  expect(result.apps[1].labels.PROVISION_NAMED_NETWORKS).toBe("edge");
});

test("a service can ask for link-local addresses, except in a preview", () => {
  const labelOf = (facts) =>
    translateAll({ a: { "x-provision": { linkLocal: true } } }, {}, facts).apps[0].labels
      .PROVISION_LINK_LOCAL;
  expect([labelOf({}), labelOf({ previewId: "/previews/shop/x" })]).toEqual(["true", undefined]);
});

test("UDP and large port ranges need no warning", () => {
  const { app, problems } = translate({ expose: ["53/udp", "10000-20000"] });
  expect([problems, app.container.portMappings.length]).toEqual([[], 100]);
});

test.each([
  [{ deploy: { endpoint_mode: "dns" } }, 'deploy.endpoint_mode: unknown mode "dns"; use vip or dnsrr'],
  [{ "x-provision": { admit: ["blog"] } }, "x-provision.admit.0: must be the ID of a project, such as /shop"],
])("%j is an error", (service, text) => {
  expect(translate(service).problems).toEqual([expect.stringContaining(text)]);
});
