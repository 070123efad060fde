import { expect, test } from "vitest";
import { translateProject } from "../../../../src/cluster/compose/translate-project.ts";
import { isSameService } from "../../../../src/scheduler/marathon/core/projects/releases.ts";
import { migrateDefinition } from "../../../../src/scheduler/marathon/storage/migrate-definition.ts";
import { requiredFormat } from "../../../../src/scheduler/marathon/storage/required-format.ts";
import { ProjectWorld } from "../support/project-world.ts";

const volumes = [{ type: "volume", source: "data", target: "/data" }];
const aliases = Array.from({ length: 12 }, (_, at) => `alias${at}`);

function translate(service) {
  const model = { name: "shop", services: { db: { image: "db:1", ...service } }, volumes: { data: {} } };
  const origins = { db: { literals: [], substituted: {}, relativeMounts: [] } };
  const project = { file: "compose.yml", directory: "/shop", model, origins, variables: {}, warnings: [] };
  return translateProject(project, { paths: new Map() }).group.apps[0];
}

/** Removes what 0.4.0 added only for the routed network. */
function proxied({ labels: { PROVISION_SERVICE_NAMES, PROVISION_ENDPOINT_MODE, ...labels }, ...app }) {
  const parameters = app.container.docker.parameters?.filter(({ value }) => !value.includes("endpoint-mode"));
  return { ...app, labels, container: { ...app.container, docker: { ...app.container.docker, parameters } } };
}

async function deployed(...apps): Promise<ProjectWorld> {
  const world = new ProjectWorld();
  for (const app of apps) expect((await world.deploy([app])).status).toBeLessThan(300);
  return world;
}

test.each([
  ["no port", { hostname: "Main" }],
  ["many aliases", { expose: ["80", "81"], container_name: "x", networks: { default: { aliases } } }],
  ["a volume", { volumes, expose: ["5432"] }],
  ["a host path", { volumes: [{ type: "bind", source: "/srv/db", target: "/data" }] }],
  ["a read-only volume", { volumes: [{ ...volumes[0], read_only: true }] }],
  ["a volume and replicas", { volumes, deploy: { replicas: 2 } }],
  ["a volume and start-first updates", { volumes, deploy: { update_config: { order: "start-first" } } }],
  ["stop-first updates", { deploy: { update_config: { order: "stop-first" } } }],
  ["the host's network", { network_mode: "host" }],
])("a proxied service with %s becomes what a deploy gives it today", async (_, service) => {
  const app = translate(service);
  const [old, current] = [await deployed(proxied(app)), await deployed(app)];
  const wanted = current.state.apps.get("/shop/db");
  await old.failOver();
  expect(old.state.apps.get("/shop/db")).toEqual(wanted);
  expect(migrateDefinition(wanted)).toBe(wanted);
});

test("the migration restarts nothing, and a rollback to a proxied release stays on the routed network", async () => {
  const [first, second] = ["db:1", "db:2"].map((image) => translate({ image, expose: ["80"] }));
  const world = await deployed(proxied(first), proxied(second));
  const before = world.living("/shop/db").map(({ id }) => id);
  await world.failOver();
  await world.deploy([second]);
  expect(world.living("/shop/db").map(({ id }) => id)).toEqual(before);
  expect((await world.ask("POST /v2/releases/shop")).status).toBe(200);
  const wanted = (await deployed(first)).state.apps.get("/shop/db");
  expect(isSameService(world.state.apps.get("/shop/db"), wanted)).toBe(true);
});

test("scaling a migrated service leaves a format that 0.4.0 reads, and a restart needs format 8", async () => {
  const world = await deployed(proxied(translate({})));
  await world.failOver();
  const from = world.writes.length;
  await world.ask("PATCH /v2/apps/shop/db", { instances: 2 });
  expect(requiredFormat(world.writes.slice(from))).toBe(4);
  expect(requiredFormat(world.run({ kind: "restartApp", id: "/shop/db", force: true }).writes)).toBe(8);
});
