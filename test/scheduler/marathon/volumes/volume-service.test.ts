/** The schedule and repeated requests, with a fake agent and a fake clock. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { VolumeService } from "../../../../src/scheduler/marathon/volumes/volume-service.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { VolumeWorld } from "../support/volume-world.ts";

const minuteMs = 60_000;

function scheduled() {
  const directory = mkdtempSync(join(tmpdir(), "provision-volume-service-"));
  const settingsFile = join(directory, "backup.json");
  const schedules = { volumeSchedule: "0 3 * * *", verifySchedule: "0 5 * * 0" };
  writeFileSync(
    settingsFile,
    JSON.stringify({ format: 1, location: "/r", password: "p", retention: { last: 1 }, ...schedules }),
  );
  const world = new VolumeWorld();
  world.create({
    id: "/db",
    cmd: "db",
    container: { volumes: [{ containerPath: "data", persistent: { size: 1 } }] },
  });
  world.settle();
  const scene = { now: Date.parse("2027-01-04T12:00Z"), isFailing: false, steps: [] as string[] };
  const snapshots = [
    { id: "abcdef12", time: "2027-01-04T12:10Z", tags: ["app=/db", "instance=0", "volume=data"] },
  ];
  const agents = {
    list: async () => world.agents.map(({ id, host, free }) => ({ id, host, free, acceptsTasks: true })),
    volumesOn: async () => [],
    run: async (_agent: unknown, { step }: { step: string }) => {
      if (step !== "list") scene.steps.push(step);
      if (scene.isFailing) throw new Error("the repository is full");
      return step === "list" ? { snapshots } : { snapshot: "abcdef12" };
    },
  };
  const store = new MemoryStore();
  const clock = { now: () => scene.now, monotonic: () => scene.now };
  const options = {
    engine: {
      get state() {
        return world.state;
      },
      run: async (command) => world.run(command),
    },
    agents,
    store,
    clock,
    settingsFile,
    log: () => undefined,
    onFailure: expect.fail,
  };
  let service = new VolumeService({ ...options, holder: "first" });
  onTestFinished(() => {
    service.stop();
    rmSync(directory, { recursive: true });
  });
  return {
    scene,
    world,
    service: () => service,
    overview: () => service.overview(),
    failOver: () => {
      service.stop();
      service = new VolumeService({ ...options, holder: "second" });
    },
    /** Returns the steps that one tick starts after this time. */
    after: async (minutes: number) => {
      scene.now += minutes * minuteMs;
      await service.tick();
      await service.idle();
      return scene.steps.splice(0);
    },
  };
}

test("a new volume is backed up and verified, later backups run daily, and a leader change repeats neither", async () => {
  const { after, failOver } = scheduled();
  expect([await after(0), await after(10), await after(1), await after(1)]).toEqual([
    [],
    ["backup"],
    ["verify"],
    [],
  ]);
  failOver();
  expect([await after(1), await after(15 * 60), await after(9 * 60), await after(1)]).toEqual([
    [],
    ["backup"],
    ["prune"],
    [],
  ]);
});

test("a failed volume backup is retried after 15 minutes, and the cluster state's backup becomes overdue if it is never uploaded", async () => {
  const { scene, after, overview } = scheduled();
  await after(0);
  scene.isFailing = true;
  expect([await after(10), await after(14), await after(1)]).toEqual([["backup"], [], ["backup"]]);
  expect(overview().cluster).toMatchObject({ overdue: false });
  await after(7 * 60);
  expect(overview().cluster).toMatchObject({ overdue: true });
});

test("a restore joins an identical one that finished while it was being planned, but a later one runs again", async () => {
  const { scene, world, service, after } = scheduled();
  await after(0);
  const plan = async () =>
    (await service().plan({ action: "restore", target: "/db", avoid: [] }, () => true)).plans;
  const finish = async ([operation]) => {
    await expect
      .poll(() => {
        world.settle();
        return operation.outcome;
      })
      .toBeDefined();
    return operation.outcome.error;
  };
  const [first, overlapping] = [await plan(), await plan()];
  for (const plans of [first, overlapping]) expect(await finish(service().start(plans))).toBeUndefined();
  expect(scene.steps.splice(0)).toEqual(["fetch", "seal"]);
  expect(await finish(service().start(await plan()))).toBeUndefined();
  expect(scene.steps).toEqual(["fetch", "seal"]);
});
