/** Decides which images may be removed. Pure. */
import { rollbackImagesLabel } from "../../protocol/rollback-images.ts";
import type { TaskInfo } from "../../protocol/task.ts";
import { type DiskSnapshot, defaultReserveBytes, diskShortageOf } from "../disk/disk-space.ts";
import type { ImageGcSettings } from "./image-gc-settings.ts";
import { imageVersionOf, normalizeImageName, repositoryOf } from "./image-name.ts";
import type { ImageRecord } from "./image-record.ts";
import type { LocalImage } from "./image-store.ts";

/**
 * The reasons to remove an image, in the order of removal. The two `disk-` reasons apply only while the disk is short
 * of space.
 */
const reasons = ["superseded", "expired", "disk-pressure", "disk-nearly-full"] as const;
export type RemovalReason = (typeof reasons)[number];

export interface Removal {
  readonly image: LocalImage;
  readonly reason: RemovalReason;
}

export interface ImageUse {
  readonly record: ImageRecord;
  /** Tasks that are starting or running. */
  readonly tasks: readonly TaskInfo[];
  readonly settings: ImageGcSettings;
  readonly now: number;
}

/**
 * How long an app's images stay protected after their last use. It exceeds Marathon's default launch backoff, so that a
 * crashing app keeps its images between attempts.
 */
const relaunchMs = 600_000;

export const rollbackImagesOf = ({ labels }: TaskInfo): readonly string[] | undefined =>
  labels?.labels.findLast(({ key }) => key === rollbackImagesLabel)?.value?.split(" ");

/** Returns a predicate that matches the images to which `names` refer. A name may be an abbreviated image ID. */
export function imageNameMatcher(names: readonly string[]): (image: LocalImage) => boolean {
  const normalized = new Set(names.map(normalizeImageName));
  const prefixes = names.flatMap((name) => /^(?:sha256:)?([0-9a-f]{4,64})$/.exec(name)?.[1] ?? []);
  return ({ id, tags, digests }) =>
    [...tags, ...digests].some((name) => normalized.has(name)) ||
    prefixes.some((prefix) => id.startsWith(`sha256:${prefix}`));
}

/** Lists the images that may be removed, ordered by reason and then least recently used first. */
export function planRemovals(images: readonly LocalImage[], use: ImageUse): readonly Removal[] {
  const { record, tasks, settings, now } = use;
  const running = new Set(tasks.map(({ name }) => name));
  const ofAppsWithin = (ms: number): string[] =>
    [...record.apps].flatMap(([app, { names, usedAt }]) =>
      running.has(app) || now - usedAt < ms ? names : [],
    );
  const isNeeded = imageNameMatcher([
    ...tasks.flatMap((task) => task.container?.docker?.image ?? []),
    ...tasks.flatMap((task) => rollbackImagesOf(task) ?? []),
    ...ofAppsWithin(Math.min(relaunchMs, settings.delayMs)),
    ...settings.excluded,
  ]);
  const isOfRecentApp = imageNameMatcher(ofAppsWithin(settings.delayMs));
  const excluded = new Set(
    settings.excluded.map((name) => (imageVersionOf(name) ? normalizeImageName(name) : repositoryOf(name))),
  );
  const reasonFor = (image: LocalImage): RemovalReason | undefined => {
    const pulled = record.images.get(image.id);
    if (pulled === undefined || isManual(image, pulled.names) || isNeeded(image)) return undefined;
    if (!imageNameMatcher(pulled.names)(image) && !isOfRecentApp(image)) return "superseded";
    if (pulled.names.some((name) => excluded.has(name) || excluded.has(repositoryOf(name)))) return undefined;
    if (isOfRecentApp(image)) return "disk-nearly-full";
    return now - pulled.usedAt >= settings.delayMs ? "expired" : "disk-pressure";
  };
  const usedAt = ({ image }: Removal): number => record.images.get(image.id)?.usedAt ?? 0;
  return images
    .flatMap((image) => {
      const reason = reasonFor(image);
      return reason === undefined ? [] : [{ image, reason }];
    })
    .sort((a, b) => reasons.indexOf(a.reason) - reasons.indexOf(b.reason) || usedAt(a) - usedAt(b));
}

/**
 * True if someone added a tag to the image, or deleted the image and restored it with `docker load`, which leaves it
 * without a registry digest.
 */
const isManual = ({ tags, digests }: LocalImage, pulledNames: readonly string[]): boolean =>
  tags.some((tag) => !pulledNames.includes(tag) || digests.length === 0);

export function isRemovalDue(
  reason: RemovalReason,
  disk: DiskSnapshot | undefined,
  headroom: number,
): boolean {
  if (reason === "superseded" || reason === "expired") return true;
  if (disk === undefined) return false;
  if (diskShortageOf(disk, defaultReserveBytes) !== undefined) return true;
  const { free, size } = disk;
  return (
    reason === "disk-pressure" && (free.bytes < size.bytes * headroom || free.files < size.files * headroom)
  );
}
