import { expect, test } from "vitest";
import { apiOf } from "../../support/call-routes.ts";
import { World } from "../../support/world.ts";

async function warningsFor(app: object): Promise<readonly string[]> {
  const response = await apiOf(new World()).ask("PUT /v2/apps/a", { cmd: "x", ...app });
  expect(response.status, JSON.stringify(response.body)).toBe(201);
  return [response.headers?.["Warning"] ?? []].flat();
}

const image = (name: string, more = {}) => ({ container: { docker: { image: name, ...more } } });
const migrating = (...volumes: object[]) => ({
  preDeploy: { cmd: "migrate" },
  internal: false,
  constraints: [["hostname", "CLUSTER", "node1"]],
  container: { docker: { image: "web:1" }, volumes },
});
const mount = { containerPath: "/data", mode: "RW" };
const persistent = { containerPath: "data", mode: "RW", persistent: { size: 16 } };
const external = { name: "files", provider: "dvdi", options: { "dvdi/driver": "local" } };

test.each([
  [image("web"), /no tag.*provision app restart \/a --pull"$/],
  [image("registry.example.com:5000/web"), /no tag/],
  [image("web:latest"), /the tag latest.*--pull/],
  [image("web:latest", { forcePullImage: true }), /any new instance may run another build/],
  [
    migrating(persistent, { ...mount, hostPath: "data" }),
    /does not get the single-writer volume at \/data,.*server"$/,
  ],
  [migrating(persistent), /does not get the single-writer volume at data,/],
  [migrating({ ...mount, external }), /does not get the single-writer volume at \/data,/],
  [migrating({ ...mount, hostPath: "/srv/a" }), /can write to the volume \/srv\/a while the old instance/],
])(
  "deploying an app with an unpinned image, or a preDeploy command with an unshareable volume, returns a warning (app: %j)",
  async (app, warning) => {
    expect(await warningsFor(app)).toEqual([expect.stringMatching(warning)]);
  },
);

test.each([
  image("registry.example.com:5000/web:1"),
  image(`web:latest@sha256:${"a".repeat(64)}`),
  migrating({ ...mount, external: { ...external, shared: true } }),
  migrating({ ...mount, mode: "RO", external }),
  migrating({ ...mount, mode: "RO", hostPath: "/srv/a" }),
  { ...migrating({ ...mount, hostPath: "/srv/a" }), labels: { PROVISION_SHARED_VOLUMES: "true" } },
])("deploying an app with %j returns no warning", async (app) => {
  expect(await warningsFor(app)).toEqual([]);
});
