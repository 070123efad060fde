import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { ImageCollector } from "../../../../../src/scheduler/mesos/agent/cleanup/image-collector.ts";
import {
  defaultImageGc,
  type ImageGcSettings,
} from "../../../../../src/scheduler/mesos/agent/cleanup/image-gc-settings.ts";
import { normalizeImageName } from "../../../../../src/scheduler/mesos/agent/cleanup/image-name.ts";
import type { ImageStore } from "../../../../../src/scheduler/mesos/agent/cleanup/image-store.ts";
import { rollbackImagesLabel } from "../../../../../src/scheduler/mesos/protocol/rollback-images.ts";
import type { TaskInfo } from "../../../../../src/scheduler/mesos/protocol/task.ts";

const [hourMs, weekMs, gb] = [3_600_000, defaultImageGc.delayMs, 2 ** 30];

/** A 100 GB disk on which removing an image frees 1 GB. */
class FakeStore implements ImageStore {
  readonly tags = new Map<string, string[]>();
  freeGb = 50;
  ids = async () => new Set(this.tags.keys());
  hasContainers = async () => false;
  inspect = async (names: readonly string[]) =>
    [...this.tags]
      .filter(([id, tags]) => names.some((name) => name === id || tags.includes(normalizeImageName(name))))
      .map(([id, tags]) => ({ id, tags, digests: [`web@${id}`] }));
  disk = async () => ({ size: { bytes: 100 * gb, files: gb }, free: { bytes: this.freeGb * gb, files: gb } });
  remove = async (names: readonly string[]) => {
    for (const { id } of await this.inspect(names)) {
      this.tags.delete(id);
      this.freeGb += 1;
    }
  };
  tag(id: string, name: string) {
    for (const [other, tags] of this.tags)
      this.tags.set(
        other,
        tags.filter((tag) => tag !== name),
      );
    this.tags.set(id, [...(this.tags.get(id) ?? []), name]);
  }
}

function fakeAgent(settings: Partial<ImageGcSettings> = {}) {
  const directory = mkdtempSync(join(tmpdir(), "provision-images-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [store, log, recordPath] = [new FakeStore(), vi.fn(), join(directory, "images.json")];
  const tasks = new Map<string, TaskInfo>();
  let now = 0;
  const clock = { now: () => now, monotonic: () => now };
  const open = () =>
    new ImageCollector({
      store,
      recordPath,
      clock,
      log,
      settings: { ...defaultImageGc, ...settings },
      tasks: () => [...tasks.values()],
    });
  let collector = open();
  function launch(image: string, rollback?: string) {
    const labels = { labels: rollback ? [{ key: rollbackImagesLabel, value: rollback }] : [] };
    const task = { name: "web", labels, container: { type: "DOCKER", docker: { image } } } as TaskInfo;
    tasks.set(task.name, task);
    now += 1;
    return collector.beforeLaunch(task, image);
  }
  const pull = (image: string, id: string, gate?: Promise<void>) =>
    collector.recordPull(image, async () => {
      await gate;
      store.tag(id, normalizeImageName(image));
    });
  return {
    store,
    log,
    recordPath,
    tasks,
    launch,
    pull,
    restart() {
      collector = open();
    },
    async release(...versions: string[]) {
      for (const version of versions) {
        await launch(`web:${version}`);
        await pull(`web:${version}`, version);
      }
    },
    async sweepAfter(ms: number) {
      now += ms;
      await collector.sweep();
      return [...store.tags.keys()].join(" ");
    },
  };
}

test("old images expire even across an agent restart, and rollback images expire a week after their app stops", async () => {
  const agent = fakeAgent();
  await agent.release("v1", "v2", "v3", "v4");
  agent.restart();
  expect(await agent.sweepAfter(weekMs - hourMs)).toBe("v1 v2 v3 v4");
  expect(await agent.sweepAfter(2 * hourMs)).toBe("v2 v3 v4");
  agent.tasks.clear();
  expect(await agent.sweepAfter(weekMs - hourMs)).toBe("v2 v3 v4");
  expect(await agent.sweepAfter(2 * hourMs)).toBe("");
});

test("disk pressure removes the least recently used images, and only as many as necessary", async () => {
  const agent = fakeAgent();
  await agent.release("v1", "v2", "v3", "v1", "v4", "v5", "v6");
  agent.store.freeGb = 13.5;
  expect(await agent.sweepAfter(0)).toBe("v1 v4 v5 v6");
});

test("a nearly full disk removes a stopped app's images, but never a running app's rollback image", async () => {
  const agent = fakeAgent();
  await agent.release("v1", "v2", "v3", "v4");
  await agent.launch("web:v4", "docker.io/library/web:v1");
  agent.store.freeGb = 5;
  expect(await agent.sweepAfter(0)).toBe("v1 v4");
  agent.store.freeGb = 0.5;
  expect(await agent.sweepAfter(hourMs)).toBe("v1 v4");
  agent.tasks.clear();
  expect(await agent.sweepAfter(60_000)).toBe("v1 v4");
  expect(await agent.sweepAfter(hourMs)).toBe("v4");
});

test("an image pull onto a full disk frees space first, even if the image record file cannot be written", async () => {
  const agent = fakeAgent();
  await agent.pull("web:v1", "v1");
  agent.store.freeGb = 0;
  mkdirSync(`${agent.recordPath}.new`);
  await agent.release("v2");
  expect([...agent.store.tags.keys()]).toEqual(["v2"]);
});

test.each([
  [{ excluded: ["web:v1"] }, "v1"],
  [{ excluded: ["docker.io/library/web"] }, "v1 v2"],
  [{ isEnabled: false }, "v1 v2"],
])(
  "with the image GC settings %j, the unused images tagged %s are still kept after two weeks",
  async (settings, left) => {
    const agent = fakeAgent(settings);
    await agent.release("v1", "v2");
    agent.tasks.clear();
    expect(await agent.sweepAfter(2 * weekMs)).toBe(left);
  },
);

test("an excluded tag is kept even if it was pulled by digest", async () => {
  const agent = fakeAgent({ excluded: ["web:v1"] });
  await agent.release("v1@sha256:a", "v2@sha256:b");
  agent.tasks.clear();
  expect(await agent.sweepAfter(2 * weekMs)).toBe("v1@sha256:a");
});

test("an image or tag that existed before the agent pulled it is never removed", async () => {
  const agent = fakeAgent();
  agent.store.tags.set("loaded", []);
  await agent.pull("web:v1", "loaded");
  await agent.pull("web:v2", "tagged");
  agent.store.tag("tagged", "web:keep");
  await agent.pull("web:keep", "tagged");
  expect(await agent.sweepAfter(2 * weekMs)).toBe("loaded tagged");
});

test.each(["web", "abcdef012345"])(
  "an image is kept if a task is launched with it, under the name %s, after garbage collection has planned its removal",
  async (name) => {
    const agent = fakeAgent();
    await agent.pull("web", "sha256:abcdef0123456789");
    agent.store.hasContainers = () => agent.launch(name).then(() => false);
    expect(await agent.sweepAfter(2 * weekMs)).toBe("sha256:abcdef0123456789");
  },
);

test("a launch waits for a removal that has begun", async () => {
  const agent = fakeAgent();
  await agent.pull("web", "v1");
  const { remove } = agent.store;
  let imagesAtLaunch: Promise<number> | undefined;
  agent.store.remove = async (names) => {
    imagesAtLaunch = agent.launch("web").then(() => agent.store.tags.size);
    await setImmediate();
    await remove(names);
  };
  await agent.sweepAfter(2 * weekMs);
  expect(await imagesAtLaunch).toBe(0);
});

test("a superseded image is removed immediately, but not during a pull from its repository", async () => {
  const [agent, gate] = [fakeAgent(), Promise.withResolvers<void>()];
  await agent.pull("web", "v1");
  await agent.pull("web", "v2");
  const pulling = agent.pull("web", "v3", gate.promise);
  await setImmediate();
  expect(await agent.sweepAfter(0)).toBe("v1 v2");
  gate.resolve();
  await pulling;
  expect(await agent.sweepAfter(0)).toBe("v3");
});

test("a Docker outage is logged once and loses no record, and images expire even if disk usage is unknown", async () => {
  const agent = fakeAgent();
  await agent.pull("web", "v1");
  const ids = vi.spyOn(agent.store, "ids").mockRejectedValue(new Error("down"));
  await agent.sweepAfter(weekMs);
  await agent.sweepAfter(weekMs);
  expect(agent.log.mock.calls).toEqual([["cannot remove unused images: down"]]);
  ids.mockRestore();
  vi.spyOn(agent.store, "disk").mockRejectedValue(new Error("remote"));
  expect(await agent.sweepAfter(0)).toBe("");
});

test("an image record file in format 1 is read, a newer format is left untouched, and a corrupt file is renamed", async () => {
  const { recordPath, restart, store, sweepAfter } = fakeAgent();
  store.tag("v1", "web:v1");
  store.tag("v2", "web:v2");
  writeFileSync(recordPath, '{"format":1,"images":[["v1",{"names":["web:v1"],"usedAt":0}]],"apps":[]}');
  restart();
  expect(await sweepAfter(weekMs)).toBe("v2");
  writeFileSync(recordPath, '{"format":2}');
  expect(restart).toThrow("later version");
  expect(readFileSync(recordPath, "utf8")).toBe('{"format":2}');
  writeFileSync(recordPath, "{");
  restart();
  expect(readFileSync(`${recordPath}.corrupt`, "utf8")).toBe("{");
});

test.each([
  ["index.docker.io/library/nginx", "nginx:latest"],
  ["docker.io/team/web:1", "team/web:1"],
  ["host:5000/library/web", "host:5000/library/web:latest"],
  ["host:5000/web:1@sha256:ab", "host:5000/web@sha256:ab"],
])("the image name %s is normalized to %s, as Docker lists it", (name, listed) => {
  expect(normalizeImageName(name)).toBe(listed);
});
