import { expect, test } from "vitest";
import type { JsonObject } from "../../../../src/base/data/json.ts";
import { type AppSpec, isInternal, restartCauses } from "../../../../src/scheduler/marathon/model/app.ts";
import { specJson } from "../../../../src/scheduler/marathon/model/app-json.ts";
import { applyUpdate } from "../../../../src/scheduler/marathon/model/app-update.ts";
import { parseAppUpdate } from "../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { apiOf } from "../support/call-routes.ts";
import { VolumeWorld } from "../support/volume-world.ts";

const spec = (json: JsonObject, base?: AppSpec): AppSpec => applyUpdate("/a", base, parseAppUpdate(json, []));
const data = { containerPath: "data", persistent: { size: 10 } };
const named = { containerPath: "/cache", external: { name: "cache", options: { "dvdi/type": "tmpfs" } } };
const secrets = { pw: { source: "shop/pw" } };
const withVolumes = (...volumes: JsonObject[]): JsonObject => ({
  container: { docker: { image: "i" }, volumes },
});
const full = {
  id: "/a",
  secrets,
  env: { PW: { secret: "pw" } },
  internal: false,
  container: {
    docker: { image: "i", pullConfig: { secret: "pw" } },
    volumes: [
      data,
      { containerPath: "/db", hostPath: "data" },
      named,
      { containerPath: "/run/pw", secret: "pw" },
      { containerPath: "/run/key", secret: "pw", fileMode: "640", owner: 70 },
    ],
  },
};

test("a definition with volumes and secrets survives a round trip through the API's JSON and through the store", async () => {
  const json = { ...full, preDeploy: { args: ["migrate"], mem: 64 } };
  expect(spec(specJson(spec(json)))).toEqual(spec(json));
  const world = new VolumeWorld();
  world.create(json);
  const { apps } = world.state;
  await world.failOver();
  expect(world.state.apps).toEqual(apps);
});

test("a task carries secret references and volume sources", () => {
  const world = new VolumeWorld();
  world.create(full);
  world.offerAll();
  const [task] = world.launches();
  const secret = { type: "REFERENCE", reference: { name: "shop/pw" } };
  expect(task?.command?.environment?.variables).toContainEqual({ name: "PW", type: "SECRET", secret });
  expect(task?.container).toMatchObject({
    docker: { config: secret },
    volumes: [
      { container_path: "/db", host_path: "data" },
      {
        source: {
          docker_volume: {
            name: "cache",
            driver: "local",
            driver_options: { parameter: [{ key: "type", value: "tmpfs" }] },
          },
        },
      },
      { container_path: "/run/pw", mode: "RO", source: { type: "SECRET", secret } },
      { container_path: "/run/key", source: { secret, secret_file: { mode: 0o640, owner: "70" } } },
    ],
  });
});

test.each([{ secrets }, withVolumes(named)])(
  "an agent that runs an outdated version gets no instance of an app with %j",
  (json) => {
    const world = new VolumeWorld();
    world.create({ id: "a", cmd: "x", instances: 1, ...json });
    world.offer({ old: { cpus: 64, attributes: { "provision.agent": "outdated" } }, current: {} });
    expect(world.instances("/a")).toMatchObject([{ agentId: "current" }]);
  },
);

test("adding a persistent volume changes the default upgradeStrategy and unreachableStrategy, even if the client resends the old ones", () => {
  const before = spec({ cmd: "x" });
  const after = spec({ ...specJson(before), ...withVolumes(data) }, before);
  expect(after).toMatchObject({
    upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 },
    unreachableStrategy: "disabled",
  });
  expect([before, after, spec(full)].map(isInternal)).toEqual([false, true, false]);
});

test("an app with an unshared Docker volume defaults to a stop-first upgrade strategy", () => {
  expect(spec(withVolumes(named)).upgradeStrategy).toEqual({
    minimumHealthCapacity: 0,
    maximumOverCapacity: 0,
  });
});

test("a new local Docker volume is refused unless the app is pinned to a host, or each host may have its own", () => {
  const app = (shared: boolean) => ({
    id: "a",
    ...withVolumes({ containerPath: "/data", external: { name: "data", shared } }),
  });
  expect(() => new VolumeWorld().create(app(false))).toThrow("Object is not valid");
  expect(new VolumeWorld().create(app(true)).reply).toMatchObject({
    result: { warnings: [expect.stringMatching(/^.container.volumes /)] },
  });
  const world = new VolumeWorld();
  expect(world.create({ ...app(false), constraints: [["hostname", "IS", "a1"]] }).reply).toMatchObject({
    result: { warnings: [] },
  });
  // An app that already has the volume can still be deployed.
  expect(world.update("/a", { ...app(false), constraints: [] }, { force: true }).reply).toMatchObject({
    result: { warnings: [expect.stringContaining("starts empty")] },
  });
});

test("an empty object removes secrets or preDeploy, and changing the field internal needs no restart", () => {
  const before = spec({ cmd: "x", secrets, preDeploy: { cmd: "y" } });
  expect(spec({ secrets: {}, preDeploy: {} }, before)).toEqual(spec({ cmd: "x" }));
  expect(restartCauses(before, spec({ internal: true }, before))).toEqual([]);
});

test("launches of an app with secret archives are split over several calls, so that the master accepts each call", () => {
  const world = new VolumeWorld();
  const mounts = ["/a", "/b"].map((containerPath) => ({ containerPath, secret: "pw", unpack: "directory" }));
  world.create({ id: "a", instances: 20, cpus: 0.01, mem: 1, secrets, ...withVolumes(...mounts) });
  for (const launched of [16, 20]) {
    world.offer({ a1: {} });
    expect(world.launches()).toHaveLength(launched);
  }
});

const first = "/container/volumes(0)";
const key = { containerPath: "key", secret: "pw" };

test("an owner on a volume that is not a secret file causes a warning", () => {
  const warnings: string[] = [];
  parseAppUpdate(withVolumes({ ...data, owner: "app" }), warnings);
  expect(warnings).toEqual([`${first}/owner has no effect: it applies only to secret files`]);
});

test.each<[string, JsonObject]>([
  [first, withVolumes({ ...data, hostPath: "/srv" })],
  [`${first}/containerPath`, withVolumes({ ...data, containerPath: "/var/lib/db" })],
  [`${first}/containerPath`, withVolumes({ ...data, containerPath: "stdout" })],
  [`${first}/containerPath`, withVolumes(data, { containerPath: "data/", hostPath: "/srv" })],
  [`${first}/containerPath`, { secrets, ...withVolumes({ containerPath: "../pw", secret: "pw" }) }],
  [`${first}/containerPath`, { secrets, container: { volumes: [{ containerPath: "/pw", secret: "pw" }] } }],
  [`${first}/mode`, { container: { volumes: [{ ...data, mode: "RO" }] } }],
  [`${first}/mode`, { secrets, ...withVolumes({ ...key, mode: "0400" }) }],
  [`${first}/fileMode`, { secrets, ...withVolumes({ ...key, fileMode: 256 }) }],
  [`${first}/fileMode`, { secrets, ...withVolumes({ ...key, fileMode: "4755" }) }],
  [`${first}/fileMode`, { secrets, container: { volumes: [{ ...key, fileMode: "0440" }] } }],
  [`${first}/unpack`, { secrets, ...withVolumes({ ...key, unpack: "file", fileMode: "0400" }) }],
  [`${first}/unpack`, { secrets, container: { volumes: [{ ...key, unpack: "file" }] } }],
  [`${first}/owner`, { secrets, ...withVolumes({ ...key, owner: -1 }) }],
  [`${first}/owner`, { secrets, container: { volumes: [{ ...key, owner: "app" }] } }],
  [`${first}/persistent/size`, withVolumes({ ...data, persistent: { size: 0 } })],
  [`${first}/secret`, withVolumes({ containerPath: "pw", secret: "constructor" })],
  [`${first}/external/name`, withVolumes({ ...named, external: { name: "/srv" } })],
  [`${first}/external/provider`, withVolumes({ ...named, external: { name: "v1", provider: "csi" } })],
  ["/container/volumes(1)/hostPath", withVolumes(data, { containerPath: "/db", hostPath: "dtaa" })],
  ["/container/volumes", { container: { volumes: [named] } }],
  ["/container/docker/pullConfig/secret", { container: { docker: full.container.docker } }],
  ["/instances", { ...withVolumes(named), instances: 2 }],
  [
    "/upgradeStrategy/maximumOverCapacity",
    { ...withVolumes(data), upgradeStrategy: { maximumOverCapacity: 1 } },
  ],
  ["/unreachableStrategy", { ...withVolumes(data), unreachableStrategy: { expungeAfterSeconds: 5 } }],
  ["/acceptedResourceRoles", { ...withVolumes(data), acceptedResourceRoles: ["db"] }],
  ["/preDeploy", { preDeploy: { cmd: "a", args: ["b"] } }],
  ["/preDeploy/timeoutSeconds", { preDeploy: { cmd: "a", timeoutSeconds: 0 } }],
])("an app with an invalid value at the path %s is rejected (case %#)", async (path, json) => {
  const response = await apiOf(new VolumeWorld()).ask("POST /v2/apps", { id: "a", cmd: "x", ...json });
  expect(response).toMatchObject({ status: 422, body: { details: [{ path }] } });
});
