/** Finds instances that run different builds of one image name. Pure. */

import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { hasCurrentConfig } from "../../../console/shared/app-state.ts";
import type { App } from "../../../console/shared/marathon.ts";
import { pinnedTagOf } from "../../../scheduler/pinned-image.ts";
import { parseAppDetails } from "./app-details.ts";

export interface Build {
  /** "sha256:" and the first 12 digits, as Docker prints them. */
  readonly name: string;
  readonly hosts: readonly string[];
}

/**
 * The image builds that the app's instances run, ignoring instances that a deployment is replacing. Agents from earlier
 * Provision releases do not report builds.
 */
export function buildsOf(app: App): readonly Build[] {
  const running = (app.tasks ?? []).flatMap((task) =>
    task.image !== undefined &&
    task.state === "TASK_RUNNING" &&
    (app.deployments.length === 0 || hasCurrentConfig(app, task))
      ? { ...task.image, host: task.host }
      : [],
  );
  // Group by digest, because Docker's two image stores give one build different IDs. Fall back to the ID, because an
  // image that was loaded rather than pulled has no digest.
  const digests = new Map(running.flatMap(({ id, digest }) => (digest === undefined ? [] : [[id, digest]])));
  return [...Map.groupBy(running, ({ id }) => digests.get(id) ?? id)].map(([name, instances]) => ({
    name: name.slice(0, "sha256:".length + 12),
    hosts: [...new Set(instances.map(({ host }) => host))].sort(),
  }));
}

export const pullCommand = (id: string): string => `provision app restart ${id} --pull`;

export function mixedBuildsWarning(app: App): string | undefined {
  const builds = buildsOf(app);
  if (builds.length < 2) return undefined;
  const where = builds.map(({ name, hosts }) => `${name} on ${joinTruncated(hosts)}`).join("; ");
  return `instances run different builds (${where}). To run the build that the tag names now: ${pullCommand(app.id)}`;
}

export function describeBuildChange(before: App, after: App): string | undefined {
  const [was, now] = [before, after].map((app) =>
    buildsOf(app)
      .map(({ name }) => name)
      .join(", "),
  );
  if (!now) return undefined;
  const image = parseAppDetails(after)?.container?.docker?.image ?? "";
  if (image.includes("@") && pinnedTagOf(image) === undefined)
    return `a digest pins the image to build ${now}; to release another, deploy again`;
  if (was === now) return `the tag has not moved: still on build ${now}`;
  return `now on build ${now}${was ? ` (was ${was})` : ""}`;
}

/**
 * Warns that agents keep a newly pulled image after a rollback, which restores the configuration but not the image
 * behind a tag.
 */
export const keptBuildWarning = (id: string): string =>
  `agents that have pulled keep the new build after an abort or a rollback, and the next instance there runs it. To undo the release, move the tag back and run ${pullCommand(id)}, or deploy the old digest`;

/** Whether a rollback kept the image name, but replaced the build that was being released. */
export function didRollbackReplaceBuild(before: App, after: App): boolean {
  const [was, now] = [before, after].map((app) => parseAppDetails(app)?.container?.docker?.image);
  const running = new Set(buildsOf(after).map(({ name }) => name));
  return was === now && running.size > 0 && buildsOf(before).some(({ name }) => !running.has(name));
}
