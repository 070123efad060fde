/** Extends the plans for volumes to the host paths that a request also names. Changes nothing. */
import type { MarathonState } from "../core/state.ts";
import { type HostPathSet, hostPathSetsOf } from "../core/volumes/host-path-sets.ts";
import { type VolumeSet, volumeSetsOf } from "../core/volumes/volume-sets.ts";
import { ApiError, apiError } from "../model/api-error.ts";
import { pathsOverlap } from "../model/host-paths.ts";
import { absoluteId, isWithin, rootGroupId } from "../model/path-id.ts";
import { HostChooser, homeOf } from "./choose-host.ts";
import type { OperationRequest, Plan, Planned, PlanningContext } from "./plan.ts";
import { planOperations } from "./plan-operations.ts";
import { ambiguousTarget, findSets } from "./select-sets.ts";
import { isSnapshotOf, ownerOf, type Snapshot } from "./snapshots.ts";

type Restore = Extract<OperationRequest, { action: "restore" }>;

export function findHostPathSets(
  target: string,
  { state, isVisible }: Pick<PlanningContext, "state" | "isVisible">,
): readonly HostPathSet[] {
  const id = absoluteId(target);
  return hostPathSetsOf(state).filter(
    ({ key, apps }) =>
      apps.every((app) => isVisible(app.id)) && (key === id || apps.some((app) => isWithin(app.id, id))),
  );
}

export async function planWithHostPaths(
  request: OperationRequest,
  context: PlanningContext,
): Promise<Planned> {
  const sets = findHostPathSets(request.target, context);
  const isForVolumes =
    request.action === "move" ||
    (request.action === "restore" && (request.from ?? request.volume) !== undefined);
  if (sets.length === 0 || isForVolumes) return await planOperations(request, context);
  if (request.action === "restore") return await planRestores(request, sets, context);
  context.requireRepository();
  // The target may have no volumes, or none that exist yet.
  const { plans } = await planOperations(request, context).catch((error: unknown): Planned => {
    if (error instanceof ApiError) return { plans: [] };
    throw error;
  });
  return { plans: [...plans, ...sets.map((set) => ({ action: request.action, set }))] };
}

/** Takes the paths of the named snapshot, or else those of lost hosts. Intact ones only if the target has nothing else. */
async function planRestores(
  request: Restore,
  sets: readonly HostPathSet[],
  context: PlanningContext,
): Promise<Planned> {
  const { target, snapshot: id, host, avoid } = request;
  const { state, agents, isVisible } = context;
  const [all, volumeSets] = [await agents.list(), findSets(state, target, isVisible)];
  const listed = await context.snapshots(sets);
  const snapshots = listed.filter((one) => isVisible(ownerOf(one)) && one.id === (id?.slice(0, 8) ?? one.id));
  const liveHostOf = async (set: VolumeSet): Promise<string | undefined> =>
    (await agents.volumesOn(homeOf(set, all))) && homeOf(set, all)?.host;
  const homes = await Promise.all(sets.map(liveHostOf));
  const lost = sets.filter(
    ({ hostPaths }, index) =>
      !homes[index] && !hostPaths.isShared && (host ?? hostPaths.host) === hostPaths.host,
  );
  const isOnlyChoice = volumeSets.length === 0 && host === undefined && absoluteId(target) !== rootGroupId;
  const named = sets.filter((set) => snapshots.some((one) => isSnapshotOf(set, one)));
  const chosen =
    id !== undefined && named.length > 0 ? named : id === undefined && lost.length > 0 ? lost : [];
  const forVolumes = { ...context, snapshots: async () => listed };
  if (chosen.length === 0 && !isOnlyChoice) return withNote(await planOperations(request, forVolumes), sets);
  const restored = chosen.length > 0 ? chosen : sets;
  if (restored.length > 1 && restored !== lost) throw ambiguousTarget(target, restored);

  const chooser = new HostChooser(state, all, agents);
  /** An app's volumes and host paths must end up on one host. */
  const hostsOfVolumes = new Map<string, string>();
  const [plans, skipped]: [Plan[], { target: string; message: string }[]] = [[], []];
  for (const set of restored)
    try {
      const snapshot = newestOf(set, snapshots, { id, state });
      const partner = volumeSetsOf(state).find(({ apps }) => apps.some((app) => set.apps.includes(app)));
      const needed = partner && (hostsOfVolumes.get(partner.key) ?? (await liveHostOf(partner)));
      const [home, to] = [homes[sets.indexOf(set)], request.to ?? needed];
      if (needed !== undefined && to !== needed)
        throw apiError(409, `The volumes of ${partner?.key} are on ${needed}, so its host paths must be too`);
      const taken = hostsUsingPathsOf(set, state, plans);
      if (taken.includes(to ?? home ?? ""))
        throw apiError(
          409,
          `Another app or instance writes to the paths of ${set.key} on ${to ?? home}: remove it, or choose another host with --to`,
        );
      const agent = await chooser.choose({ set, volumes: [], to: to ?? home, avoid: [...avoid, ...taken] });
      if (partner !== undefined) hostsOfVolumes.set(partner.key, agent.host);
      const warnings = set.hostPaths.paths.flatMap((path) =>
        snapshot.hostPaths?.includes(path) ? [] : `The snapshot lacks ${path}, so that is not restored.`,
      );
      plans.push({ action: "restore", set, agent, snapshot, isLost: home === undefined, warnings });
    } catch (error) {
      if (!(error instanceof ApiError) || (restored.length === 1 && (id !== undefined || isOnlyChoice)))
        throw error;
      skipped.push({ target: set.key, message: error.message });
    }
  if (restored !== lost) return { plans, skipped };
  const volumes = await planOperations(request, { ...forVolumes, hostsOfVolumes }).catch((error: unknown) => {
    if (!(error instanceof ApiError)) throw error;
    const isLost = volumeSets.some(({ reservations }) =>
      reservations.some((one) => lost.some((set) => set.hostPaths.host === one.host)),
    );
    return { plans: [], skipped: isLost ? [{ target, message: error.message }] : [] };
  });
  const isWanted = (plan: Plan): boolean => plan.isLost === true || volumeSets.length > 1;
  return {
    plans: [...plans, ...volumes.plans.filter(isWanted)],
    skipped: [...skipped, ...(volumes.skipped ?? [])],
  };
}

/** Returns the hosts on which a restore of the set would replace the files of another. */
const hostsUsingPathsOf = (
  set: HostPathSet,
  state: MarathonState,
  plans: readonly Plan[],
): readonly string[] =>
  hostPathSetsOf(state)
    .filter(({ key, hostPaths }) => key !== set.key && pathsOverlap(hostPaths.paths, set.hostPaths.paths))
    .map(({ key, hostPaths }) => plans.find((plan) => plan.set.key === key)?.agent?.host ?? hostPaths.host);

/** An instance must not get the files of another that still exists, unless the user names that snapshot. */
function newestOf(
  set: HostPathSet,
  snapshots: readonly Snapshot[],
  { id, state }: { readonly id: string | undefined; readonly state: MarathonState },
): Snapshot {
  const hasSiblings = hostPathSetsOf(state).some(({ owner, key }) => owner === set.owner && key !== set.key);
  const takesAnyHost = id !== undefined || !hasSiblings;
  const found = snapshots.findLast(
    (one) => isSnapshotOf(set, one) && (takesAnyHost || one.host === set.hostPaths.host),
  );
  if (found !== undefined) return found;
  const what = id === undefined ? "no snapshot" : `no snapshot '${id}'`;
  throw apiError(404, `The repository has ${what} of ${set.key}: provision volume snapshots lists them`);
}

function withNote({ plans, ...rest }: Planned, sets: readonly HostPathSet[]): Planned {
  const noteFor = ({ set }: Plan): readonly string[] =>
    sets
      .filter(({ apps }) => apps.some((app) => set.apps.includes(app)))
      .map(
        ({ key, hostPaths }) =>
          `${hostPaths.paths.join(", ")} stays as it is. To restore it too, name ${key}.`,
      );
  return {
    ...rest,
    plans: plans.map((plan) => ({ ...plan, warnings: [...(plan.warnings ?? []), ...noteFor(plan)] })),
  };
}
