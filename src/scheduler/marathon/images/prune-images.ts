/** Removes the built images that nothing needs. The rules equal those of a deploy over SSH, in cluster/images. */
import { builtTagsIn, storeReplies } from "../../image-store.ts";
import { keptImagesOf } from "../core/projects/restore-release.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import type { JobsState } from "../jobs/core/state.ts";
import { affectedApps } from "../model/deployment.ts";
import { parentOf } from "../model/path-id.ts";
import { type RegistryClient, StoreFailure } from "./registry-client.ts";

export interface ImageUsers {
  /** Returns the whole state, including apps that the caller may not see. */
  state(): MarathonState;
  jobs(): JobsState;
}

/** Returns the tags of jobs, instances and releases, and those of each app's last `keptImages` builds. Pure. */
export function neededTags(state: MarathonState, jobs: JobsState, keptImages: number): ReadonlySet<string> {
  const tags = [...jobs.jobs.values()].flatMap(({ job }) => builtTagsIn(job.run));
  tags.push(...[...jobs.runs.values()].flatMap(({ spec }) => builtTagsIn(spec)));
  const deploying = new Set([...state.deployments.values()].flatMap(affectedApps));
  const groups = new Set([...state.apps.keys()].map(parentOf));
  for (const [id, versions] of state.versions) {
    // A project's rollback also brings back the services that a release removed.
    if (groups.has(parentOf(id)) && state.projects.has(parentOf(id)))
      tags.push(...builtTagsIn(keptImagesOf(state, id)));
    if (!state.apps.has(id) && !deploying.has(id)) continue;
    const running = new Set([...instancesOf(state, id).values()].map(({ version }) => version));
    const givenUp = new Set(versions.flatMap((one) => one.givenUp ?? []));
    const builds = new Set<string>();
    for (const definition of versions.toReversed()) {
      const isRecent = builds.size < keptImages && !givenUp.has(definition.version);
      if (!isRecent && !running.has(definition.version)) continue;
      const own = builtTagsIn(definition);
      tags.push(...own);
      if (isRecent && own.length > 0) builds.add(own.join());
    }
  }
  return new Set([...tags, ...[...state.apps.values()].flatMap(builtTagsIn)]);
}

export interface PruneResult {
  readonly removed: number;
  /** The hosts that failed, each with the reason. */
  readonly failures: readonly string[];
  /** An upload kept a host from pruning. */
  readonly isBusy: boolean;
}

/**
 * Releases the lease, and prunes if forced or if a host says that it is time. The state is read after the hosts' clocks:
 * a concurrent deploy is then either in the state, or still had its lease at that time.
 */
export async function pruneImages(
  registry: RegistryClient,
  users: ImageUsers,
  { lease, isForced }: { readonly lease?: string | undefined; readonly isForced: boolean },
): Promise<PruneResult> {
  const failures: string[] = [];
  const onAll = async <T>(hosts: readonly string[], work: (host: string) => Promise<T>) => {
    const attempts = hosts.map((host) =>
      work(host).then(
        (result) => [[host, result] as const],
        (error: unknown) => {
          if (!(error instanceof StoreFailure)) throw error;
          failures.push(`${host}: ${error.message}`);
          return [];
        },
      ),
    );
    return new Map((await Promise.all(attempts)).flat());
  };
  const argv = lease === undefined ? ["status"] : ["status", lease];
  const states = await onAll(registry.hosts, (host) => registry.run(host, argv, storeReplies.status));
  const isDue = isForced || [...states.values()].some(({ isPruneDue }) => isPruneDue);
  // An unreadable app may use any image.
  if (!isDue || users.state().unreadable.size > 0) return { removed: 0, failures, isBusy: false };
  const needed = neededTags(users.state(), users.jobs(), registry.settings.keptImages);
  const pruned = await onAll([...states.keys()], (host) =>
    registry.run(host, ["prune", `${states.get(host)?.now}`, ...needed], storeReplies.prune),
  );
  const replies = [...pruned.values()];
  return {
    removed: new Set(replies.flatMap(({ removed }) => removed)).size,
    failures,
    isBusy: replies.some(({ isBusy }) => isBusy === true),
  };
}
