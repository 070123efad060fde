import { systemErrorDescription } from "../../../../base/errors/system-error.ts";
import type { Clock } from "../../../../base/time/clock.ts";
import { waitAtMost } from "../../../../base/time/timers.ts";
import { pinnedTagOf } from "../../../pinned-image.ts";
import { maxRollbackImages } from "../../protocol/rollback-images.ts";
import type { TaskInfo } from "../../protocol/task.ts";
import type { Log } from "../../shared/coordination.ts";
import type { DiskSnapshot } from "../disk/disk-space.ts";
import type { ImageGcSettings } from "./image-gc-settings.ts";
import { normalizeImageName, repositoryOf } from "./image-name.ts";
import { type ImageRecord, readImageRecord, writeImageRecord } from "./image-record.ts";
import type { ImageStore, LocalImage } from "./image-store.ts";
import {
  imageNameMatcher,
  isRemovalDue,
  planRemovals,
  type Removal,
  rollbackImagesOf,
} from "./plan-removals.ts";

export interface ImageCollectorOptions {
  readonly store: ImageStore;
  readonly recordPath: string;
  readonly settings: ImageGcSettings;
  /** Returns the tasks that are starting or running. A task must be in this list before `beforeLaunch` is called for it. */
  readonly tasks: () => readonly TaskInfo[];
  readonly clock: Clock;
  readonly log: Log;
}

/** A snapshot of the local images taken before a pull. Concurrent pulls of the same image name share it. */
interface Pull {
  readonly before: Promise<readonly [ReadonlySet<string>, readonly LocalImage[]] | undefined>;
  count: number;
}

const sweepBeforePullMs = 30_000;
const maxRememberedProblems = 1_000;

/**
 * Records the images that the agent pulls, and later removes the unused ones. Failures in this class are logged and
 * never fail a launch.
 */
export class ImageCollector {
  readonly #options: ImageCollectorOptions;
  readonly #record: ImageRecord;
  readonly #pulls = new Map<string, Pull>();
  readonly #problems = new Set<string>();
  #sweep: Promise<void> | undefined;
  #removal: Promise<unknown> | undefined;
  #disk: Promise<DiskSnapshot | undefined> | undefined;
  #isClosed = false;

  /** Throws if the record is unreadable or from a later release. */
  constructor(options: ImageCollectorOptions) {
    this.#options = options;
    this.#record = readImageRecord(options.recordPath, options.log);
  }

  /**
   * Records that the task uses `image`, and waits for any removal in progress. After that, the image is either already
   * gone or is kept until the task ends.
   */
  async beforeLaunch(task: TaskInfo, image: string): Promise<void> {
    const { apps, images } = this.#record;
    const usedAt = this.#options.clock.now();
    const previous = apps.get(task.name)?.names ?? [];
    const names = [...new Set([image, ...(rollbackImagesOf(task) ?? previous)])].slice(
      0,
      1 + maxRollbackImages,
    );
    apps.set(task.name, { names, usedAt });
    const name = normalizeImageName(image);
    for (const pulled of images.values()) if (pulled.names.includes(name)) pulled.usedAt = usedAt;
    if (images.size > 0 && names.join() !== previous.join()) this.#save();
    await this.#removal;
  }

  /** Frees space if necessary, calls `pull`, and records the image unless it was on the host before. */
  async recordPull(image: string, pull: () => Promise<void>): Promise<void> {
    const { store, settings } = this.#options;
    if (
      this.#record.images.size > 0 &&
      isRemovalDue("disk-pressure", await this.#readDisk(), settings.headroom)
    )
      await waitAtMost(sweepBeforePullMs, this.sweep());
    const action = `record the pull of ${image}`;
    const shared = this.#pulls.get(image) ?? {
      count: 0,
      before: this.#attempt(action, async () => {
        await this.#removal;
        return await Promise.all([store.ids(), store.inspect([image])]);
      }),
    };
    shared.count += 1;
    this.#pulls.set(image, shared);
    try {
      const before = await shared.before;
      await pull();
      if (before !== undefined) await this.#attempt(action, () => this.#adopt(image, ...before));
    } finally {
      shared.count -= 1;
      if (shared.count === 0) this.#pulls.delete(image);
    }
  }

  hasPulled(id: string): boolean {
    return this.#record.images.has(id);
  }

  /** Removes unused images, or waits for the sweep that is already running. Never rejects. */
  sweep(): Promise<void> {
    this.#sweep ??= this.#attempt("remove unused images", () => this.#collect()).finally(() => {
      this.#sweep = undefined;
    });
    return this.#sweep;
  }

  close(): void {
    this.#isClosed = true;
  }

  async #adopt(name: string, idsBefore: ReadonlySet<string>, [before]: readonly LocalImage[]): Promise<void> {
    const [image] = await this.#options.store.inspect([name]);
    if (image === undefined || image.id === before?.id) return;
    const pulled = this.#record.images.get(image.id);
    if (pulled === undefined && idsBefore.has(image.id)) return;
    // A pull by digest sets no tag, but an exclusion names the tag.
    const own = [name, pinnedTagOf(name) ?? name].map(normalizeImageName);
    const names = [...new Set([...(pulled?.names ?? []), ...own])];
    this.#record.images.set(image.id, { names, usedAt: this.#options.clock.now() });
    this.#save();
  }

  async #collect(): Promise<void> {
    const { store, settings } = this.#options;
    const { images } = this.#record;
    const recorded = [...images];
    const present = await store.ids();
    // Forget images that no longer exist. Keep an entry that changed while Docker was listing images, because a newer
    // pull wrote it.
    for (const [id, pulled] of recorded) if (!present.has(id) && images.get(id) === pulled) images.delete(id);
    const local = await store.inspect([...images.keys()]);
    this.#refreshUse(local);
    for (const removal of settings.isEnabled ? this.#plan(local) : []) {
      if (this.#isClosed || !isRemovalDue(removal.reason, await this.#readDisk(), settings.headroom)) break;
      await this.#remove(removal);
    }
    if (recorded.length > 0) this.#save();
  }

  #refreshUse(local: readonly LocalImage[]): void {
    const { apps, images } = this.#record;
    const [tasks, now] = [this.#options.tasks(), this.#options.clock.now()];
    const inUse = local.filter(
      imageNameMatcher(tasks.flatMap((task) => task.container?.docker?.image ?? [])),
    );
    for (const usage of [
      ...inUse.map(({ id }) => images.get(id)),
      ...tasks.map(({ name }) => apps.get(name)),
    ])
      if (usage !== undefined) usage.usedAt = now;
    for (const [app, { usedAt }] of apps) if (now - usedAt > this.#options.settings.delayMs) apps.delete(app);
  }

  #plan(images: readonly LocalImage[]): readonly Removal[] {
    const { tasks, settings, clock } = this.#options;
    return planRemovals(images, { record: this.#record, tasks: tasks(), settings, now: clock.now() });
  }

  async #remove({ image: { id }, reason }: Removal): Promise<void> {
    const { store, log } = this.#options;
    if (await store.hasContainers(id)) return;
    const names = this.#record.images.get(id)?.names ?? [];
    // Keep the image while its repository is being pulled, because that pull may be about to tag this very image.
    const repositories = new Set(names.map(repositoryOf));
    if ([...this.#pulls.keys()].some((name) => repositories.has(repositoryOf(name)))) return;
    // Launches and pulls now wait for this removal. Plan again, to account for launches that began since the first
    // plan.
    this.#removal = this.#attempt(`remove image ${names.join(", ")}`, async () => {
      const [current] = this.#plan(await store.inspect([id]));
      if (this.#isClosed || current?.reason !== reason || !(await this.#delete(current.image))) return;
      this.#record.images.delete(id);
      log(`removed image ${names.join(", ")} (${id.slice(0, 19)}): ${reason}`);
    });
    await this.#removal;
  }

  /**
   * Deletes an image and returns whether it is gone. Deletes by name where possible, so that the image survives if
   * someone has just given it another tag.
   */
  async #delete({ id, tags, digests }: LocalImage): Promise<boolean> {
    const { store } = this.#options;
    for (const names of [tags, digests, [id]].filter(({ length }) => length > 0)) {
      await store.remove(names);
      const [left] = await store.inspect([id]);
      if (left === undefined) return true;
      if (left.tags.length > 0) break;
    }
    return false;
  }

  #readDisk(): Promise<DiskSnapshot | undefined> {
    this.#disk ??= this.#attempt("measure Docker's disk, so images are removed by age only", () =>
      this.#options.store.disk(),
    ).finally(() => {
      this.#disk = undefined;
    });
    return this.#disk;
  }

  #save(): void {
    if (!this.#isClosed) writeImageRecord(this.#options.recordPath, this.#record, this.#options.log);
  }

  /** Runs `work`, and returns undefined if it fails. Logs each distinct failure once. */
  async #attempt<T>(action: string, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      const problem = `cannot ${action}: ${systemErrorDescription(error)}`;
      if (!this.#problems.has(problem)) this.#options.log(problem);
      if (this.#problems.size >= maxRememberedProblems) this.#problems.clear();
      this.#problems.add(problem);
      return undefined;
    }
  }
}
