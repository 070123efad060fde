import { expect, test } from "vitest";
import { translateProject } from "../../../src/cluster/compose/translate-project.ts";
import { problemText } from "../../../src/cluster/compose/translation.ts";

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
