/** The choice of data for restores and copies, with fake agents and a fake repository. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { volumesJson } from "../../../../src/scheduler/marathon/api/volumes-routes.ts";
import { instancesOf } from "../../../../src/scheduler/marathon/core/state.ts";
import { hostPathSetsOf } from "../../../../src/scheduler/marathon/core/volumes/host-path-sets.ts";
import { volumeSetsOf } from "../../../../src/scheduler/marathon/core/volumes/volume-sets.ts";
import { volumeOwnerIn } from "../../../../src/scheduler/marathon/model/group-volumes.ts";
import { hostDataMetrics } from "../../../../src/scheduler/marathon/monitoring/host-data-metrics.ts";
import { planJson } from "../../../../src/scheduler/marathon/volumes/operation.ts";
import { operationRequestSchema } from "../../../../src/scheduler/marathon/volumes/plan.ts";
import { VolumeService } from "../../../../src/scheduler/marathon/volumes/volume-service.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { VolumeWorld } from "../support/volume-world.ts";

const service = (id: string, volume: object, more: object = {}) => ({
  id,
  cpus: 0.1,
  mem: 16,
  container: { docker: { image: "app" }, volumes: [volume] },
  ...more,
});
const named = (name: string) => ({ containerPath: "/data", groupVolume: { name } });

/** Two projects, each with two group volumes and an app that has a persistent one. */
function projects() {
  const directory = mkdtempSync(join(tmpdir(), "provision-restores-"));
  const settingsFile = join(directory, "backup.json");
  const schedules = { volumeSchedule: "off", verifySchedule: "off" };
  writeFileSync(
    settingsFile,
    JSON.stringify({ format: 1, location: "/r", password: "p", retention: { last: 1 }, ...schedules }),
  );
  const world = new VolumeWorld();
  for (const name of ["shop", "staging"]) {
    const password = { env: { PW: { secret: "pw" }, MODE: name }, secrets: { pw: { source: `${name}/pw` } } };
    world.create(service(`/${name}/db`, named("db"), password));
    world.create(service(`/${name}/web`, named("uploads")));
    world.create(service(`/${name}/queue`, { containerPath: "data", persistent: { size: 1 } }));
  }
  world.settle();
  const scene = {
    down: [] as string[],
    secrets: { "shop/pw": "one", "staging/pw": "one" },
    onStep: (_step: string): void => undefined,
  };
  const snapshots: { id: string; time: string; tags: string[] }[] = [];
  const agents = {
    list: async () =>
      world.agents.map(({ id, host, free }) => ({ id, host, free, attributes: {}, acceptsTasks: true })),
    volumesOn: async (agent) =>
      scene.down.includes(agent.host) ? undefined : world.volumes.map((id) => ({ id })),
    urlOf: () => "",
    run: async (_agent: unknown, { step, tags, hostPaths }) => {
      scene.onStep(step);
      const id = `0000000${snapshots.length}`;
      const pathTags = hostPaths?.paths.map((path) => `host-path=${path}`) ?? [];
      if (step === "backup") snapshots.push({ id, time: "2027-01-04T12:00Z", tags: [...tags, ...pathTags] });
      return { snapshots, snapshot: id };
    },
  };
  const engine = {
    get state() {
      return world.state;
    },
    run: async (command) => world.run(command),
  };
  const volumes = new VolumeService({
    engine,
    agents,
    settingsFile,
    store: new MemoryStore(),
    holder: "first",
    clock: { now: () => 5_000, monotonic: () => 5_000 },
    resolveSecret: ({ reference }) => ({ value: { data: btoa(scene.secrets[reference.name]) } }),
    log: () => undefined,
    onFailure: expect.fail,
  });
  onTestFinished(() => {
    volumes.stop();
    rmSync(directory, { recursive: true });
  });
  const planned = (request: object, isVisible = (_id: string) => true) =>
    volumes.plan(operationRequestSchema.parse({ action: "restore", ...request }), isVisible);
  const run = async (request: object) => {
    // Without images, the operation does not contact an agent for them.
    const plans = (await planned(request)).plans.map((plan) => ({
      ...plan,
      set: { ...plan.set, apps: plan.set.apps.map((app) => ({ ...app, container: undefined })) },
    }));
    const operations = volumes.start(plans);
    const hasEnded = () => {
      world.settle();
      return operations.every(({ outcome }) => outcome !== undefined);
    };
    await expect.poll(hasEnded, { timeout: 10_000 }).toBe(true);
    return operations[0]?.outcome;
  };
  return {
    world,
    scene,
    volumes,
    run,
    plan: async (...args: Parameters<typeof planned>) => (await planned(...args)).plans.map(planJson),
    backUp: async (target: string) => (await run({ action: "backup", target }))?.result?.snapshot,
    setOf: (key: string) => volumeSetsOf(world.state).find((set) => set.key === key),
  };
}

describe("a copy of a project", () => {
  test("gives each volume the snapshot of the one at the same place, and each plan can be requested alone", async () => {
    const { plan, backUp } = projects();
    await backUp("/shop");
    const plans = await plan({ target: "/staging", from: "/shop" });
    expect(plans.map(({ target, snapshot, warnings }) => [target, snapshot?.apps, warnings]).sort()).toEqual([
      ["/staging/queue#0", ["/shop/queue"], undefined],
      ["/staging:db", ["/shop/db"], undefined],
      ["/staging:uploads", ["/shop/web"], undefined],
    ]);
    for (const one of plans)
      expect(await plan({ target: one.target, from: one.from, snapshot: one.snapshot?.id })).toEqual([one]);
  });

  test.each([
    ["/staging", "/shop/db"],
    ["/", "/shop"],
  ])("never restores all of %s from %s", async (target, from) => {
    const { plan, backUp } = projects();
    await backUp("/shop");
    await expect(plan({ target, from })).rejects.toThrow("separate sets");
  });

  test("names the secrets that differ, unless the user may not use one of them", async () => {
    const { plan, backUp, scene } = projects();
    await backUp("/shop");
    scene.secrets["staging/pw"] = "two";
    const request = { target: "/staging/db", from: "/shop/db" };
    expect((await plan(request))[0]?.warnings).toEqual([
      expect.stringContaining("the secrets of /staging/db differ from those of /shop/db: PW. "),
    ]);
    expect((await plan(request, (id) => id !== "/shop"))[0]?.warnings).toBeUndefined();
  });
});

test("a restore of a host takes its lost volumes, and none of another lost host", async () => {
  const { world, scene, plan, backUp, volumes } = projects();
  await backUp("/");
  const [{ host }] = volumesJson(world.state);
  await expect(plan({ target: "/", host })).rejects.toThrow(`No volume on ${host} is lost`);
  scene.down = [host];
  const listed = hostDataMetrics(world.state, volumes)[0].samples.filter(
    ([{ data_host }]) => data_host === host,
  );
  expect(listed).not.toEqual([]);
  expect(
    (await plan({ target: "/", host })).map(({ target }) => [{ data_host: host, volumes: target }, 5]),
  ).toEqual(listed);
  await expect(plan({ target: "/", host: "another" })).rejects.toThrow("No volume on another is lost");
});

describe("a replaced volume", () => {
  async function afterRestore() {
    const all = projects();
    const snapshot = await all.backUp("/shop/db");
    const [old] = (await all.run({ target: "/shop/db" })).result.replaced;
    return { ...all, snapshot, old };
  }

  test("has snapshots that are restored only by name", async () => {
    const { plan, backUp, snapshot, old } = await afterRestore();
    const ofOld = await backUp(old);
    expect(ofOld).not.toBe(snapshot);
    for (const request of [{ target: "/shop/db" }, { target: "/staging/db", from: "/shop/db" }]) {
      expect(await plan(request)).toMatchObject([{ snapshot: { id: snapshot } }]);
      expect(await plan({ ...request, snapshot: ofOld })).toMatchObject([{ snapshot: { id: ofOld } }]);
    }
  });

  test("is copied into the volume of its name, and other requests lead to that command", async () => {
    const { plan, old } = await afterRestore();
    expect(await plan({ target: "/staging", from: old })).toMatchObject([
      { target: "/staging:db", copied: [old] },
    ]);
    await expect(plan({ target: "/staging/db", volume: old })).rejects.toThrow(
      "volume restore /staging/db --from",
    );
    await expect(plan({ action: "verify", target: old })).rejects.toThrow("volume restore APP --from");
  });

  test("cannot be read by a user of another group", async () => {
    const { plan, old } = await afterRestore();
    const isVisible = (id: string) => id.startsWith("/staging");
    await expect(plan({ action: "backup", target: old }, isVisible)).rejects.toThrow("has no volumes");
    await expect(plan({ target: "/staging/db", from: old }, isVisible)).rejects.toThrow("no snapshot");
    await expect(plan({ target: "/staging/db", volume: old }, isVisible)).rejects.toThrow("does not exist");
  });

  test("never becomes a partial copy if it is deleted meanwhile", async () => {
    const { world, scene, run, old } = await afterRestore();
    scene.onStep = (step) => {
      if (step === "receive")
        world.run({ kind: "deleteVolume", id: volumeOwnerIn("/shop"), volumeId: old, force: false });
    };
    expect((await run({ target: "/staging/db", from: old }))?.error).toContain(
      "was deleted or put back into use",
    );
  });

  test("leaves its backup status to the restored volume", async () => {
    const { volumes, setOf } = await afterRestore();
    expect(volumes.hasBackup(setOf("/shop:db"))).toBe(true);
  });
});

test.each([
  ["/shop/db", volumeOwnerIn("/shop")],
  ["/shop/queue", "/shop/queue"],
])(
  "an empty new volume of %s has no backup, and a restore of its snapshot names the earlier one",
  async (app, id) => {
    const { world, volumes, plan, backUp } = projects();
    const current = () => volumeSetsOf(world.state).find(({ apps }) => apps[0]?.id === app);
    await backUp(app);
    const last = await backUp(app);
    expect(await plan({ target: app })).toMatchObject([{ snapshot: { id: last }, warnings: undefined }]);
    const volumeId = current().reservations[0].volumes[0].id;
    for (const instance of world.instances(app)) world.exit(instance, "TASK_FAILED");
    world.run({ kind: "deleteVolume", id, volumeId, force: true });
    world.settle(8);
    expect(current().reservations[0].volumes[0].id).not.toBe(volumeId);
    expect(volumes.hasBackup(current())).toBe(false);
    await backUp(app);
    expect(volumes.hasBackup(current())).toBe(true);
    expect((await plan({ target: app }))[0]?.warnings).toEqual([
      expect.stringContaining(`--snapshot ${last}`),
    ]);
  },
);

describe("host paths", () => {
  const bind = (hostPath: string, mode = "RW") => ({ containerPath: hostPath, hostPath, mode });
  const inSite = (name: string, ...volumes: object[]) =>
    service(
      `/site/${name}`,
      {},
      {
        labels: { PROVISION_COMPOSE_SERVICE: name },
        container: { docker: { image: "app" }, volumes },
      },
    );

  function site() {
    const made = projects();
    made.world.create(
      inSite("app", named("db"), bind("/srv/files"), bind("/var/run/docker.sock"), bind("/srv/ro", "RO")),
    );
    made.world.settle();
    made.world.create(inSite("worker", bind("/srv/files/thumbnails"), bind("/var/log")));
    made.world.settle();
    const [set, ...others] = hostPathSetsOf(made.world.state);
    return { ...made, set, others, host: set.hostPaths.host };
  }

  test("of apps that write the same files form one set, without system paths and read-only ones", () => {
    const { set, others, host } = site();
    expect([set.key, set.apps.map(({ id }) => id), set.hostPaths.paths, others]).toEqual([
      `/site/app@${host}`,
      ["/site/app", "/site/worker"],
      ["/srv/files"],
      [],
    ]);
  });

  test("stay as they are when an app's intact volumes are restored, and the plan says so", async () => {
    const { backUp, plan, set } = site();
    await backUp("/site");
    expect(await plan({ target: "/site/app" })).toMatchObject([
      { target: "/site:db", warnings: [expect.stringContaining(set.key)] },
    ]);
    expect(await plan({ target: set.key })).toMatchObject([{ hostPaths: ["/srv/files"] }]);
  });

  test("of a lost host are restored on the same agent as the app's volumes, and the apps follow them", async () => {
    const { backUp, plan, run, scene, world, set, host } = site();
    await backUp("/site");
    scene.down.push(host);
    const plans = await plan({ target: "/site", host });
    const [{ to }] = plans;
    expect(to).not.toBe(host);
    expect(plans).toMatchObject([
      { target: set.key, hostLost: true },
      { target: "/site:db", to },
    ]);
    expect(await plan({ target: "/site:db", to })).toMatchObject([{ to }]);
    expect((await run({ target: "/site", host }))?.error).toBeUndefined();
    expect(hostPathSetsOf(world.state).map(({ key }) => key)).toEqual([`/site/app@${to}`]);
    for (const { id } of set.apps)
      expect([...instancesOf(world.state, id).values()].map((one) => one.host)).toEqual([to]);
  });

  test("never replace the files that another app has on the target host", async () => {
    const { backUp, plan, scene, world, set, host } = site();
    await backUp("/site");
    const [to] = world.agents.map((one) => one.host).filter((one) => one !== host);
    world.create(service("/blog/app", bind("/srv/files"), { constraints: [["hostname", "CLUSTER", to]] }));
    world.settle();
    scene.down.push(host);
    await expect(plan({ target: set.key, to })).rejects.toThrow("Another app or instance writes to");
  });

  test("of an instance never come from another instance's snapshot, unless it is named", async () => {
    const { backUp, plan, world } = projects();
    world.create(
      service("/edge", bind("/srv/edge"), { instances: 2, constraints: [["hostname", "UNIQUE"]] }),
    );
    world.settle();
    const [first, second] = hostPathSetsOf(world.state).map(({ key }) => key);
    const snapshot = await backUp(first);
    await expect(plan({ target: second })).rejects.toThrow("has no snapshot of");
    expect(await plan({ target: second, snapshot })).toMatchObject([{ snapshot: { id: snapshot } }]);
  });

  test("on a network file system are not rolled back when a host is lost", async () => {
    const { backUp, plan, scene, world } = projects();
    world.create(service("/nfs/app", bind("/mnt/nfs"), { labels: { PROVISION_PIN_HOST_PATHS: "false" } }));
    world.settle();
    await backUp("/nfs");
    const [{ host }] = hostPathSetsOf(world.state).map(({ hostPaths }) => hostPaths);
    scene.down.push(host);
    await expect(plan({ target: "/nfs", host })).rejects.toThrow();
  });
});
