/** Decides which volume sets a restore replaces, from which snapshots and on which hosts. */

import { quoteUntrustedName } from "../../../base/text/shell-quote.ts";
import type { MarathonState } from "../core/state.ts";
import { reservationsOf, usersOf } from "../core/volumes/reservations.ts";
import { type VolumeSet, volumesInSet } from "../core/volumes/volume-sets.ts";
import { ApiError, apiError, unknownVolume } from "../model/api-error.ts";
import { persistentVolumesOf } from "../model/app.ts";
import { groupVolumeSizeMb } from "../model/group-volumes.ts";
import { absoluteId, isWithin, parentOf, rootGroupId } from "../model/path-id.ts";
import { isDeleted, type LocalVolume, type Reservation } from "../model/reservation.ts";
import type { Agent } from "./agent-client.ts";
import { HostChooser, homeOf } from "./choose-host.ts";
import type { OperationRequest, Plan, Planned, PlannedCopy, PlanningContext } from "./plan.ts";
import { visibleReplacedSet } from "./replaced-sets.ts";
import { hasOneInstanceAtMost, newVolumeWarnings, secretWarnings } from "./restore-warnings.ts";
import { ambiguousTarget } from "./select-sets.ts";
import { isSnapshotOf, namesInSet, ownerOf, type Snapshot } from "./snapshots.ts";

type Request = Extract<OperationRequest, { action: "restore" }>;

interface Condition {
  readonly set: VolumeSet;
  /** Its agent does not respond. */
  readonly isLost: boolean;
  /** Its agent responds, and has all its data directories. */
  readonly isIntact: boolean;
}

export async function planRestores(
  request: Request,
  sets: readonly VolumeSet[],
  context: PlanningContext,
): Promise<Planned> {
  const { to, avoid, host } = request;
  if (host !== undefined && (request.snapshot ?? request.from ?? request.volume) !== undefined)
    throw apiError(
      422,
      "--host selects all lost volumes of a host, so it excludes --snapshot, --from and --volume",
    );
  const agents = await context.agents.list();
  const conditions = await Promise.all(sets.map((set) => conditionOf(set, agents, context)));
  if (request.volume !== undefined)
    return { plans: [await planSwitch(request, conditions, { ...context, all: agents })] };
  const source = visibleReplacedSet(request.from ?? "", context);
  if (source !== undefined)
    return { plans: [await planCopy(request, conditions, { ...context, all: agents, source })] };
  const snapshots = (await context.snapshots(sets)).filter((one) => context.isVisible(ownerOf(one)));
  const chooser = new HostChooser(context.state, agents, context.agents);
  const planOne = async ({ set, isLost }: Condition): Promise<Plan> => {
    const from = sourceFor(request, set, { snapshots, isOnlySet: sets.length === 1 });
    const snapshot = chooseSnapshot({ ...request, from }, set, { snapshots, state: context.state });
    const copies = copiesOf(set, snapshot, from !== undefined);
    const emptied = lackingIn(copies, set);
    if (emptied.length > 0 && request.snapshot === undefined)
      throw apiError(
        409,
        `The newest snapshot of ${set.key} lacks the volume "${emptied[0]}", which would start empty. To accept that, name the snapshot: --snapshot ${snapshot.id}`,
      );
    const target = to ?? context.hostsOfVolumes?.get(set.key);
    const agent = await chooser.choose({ set, volumes: copies, to: target, avoid, isLost });
    const warnings = [
      ...newVolumeWarnings(snapshot, snapshots, context.state),
      ...(from === undefined ? [] : secretWarnings(set, snapshot.apps, context)),
    ];
    return { action: "restore", set, agent, snapshot, from, copies, emptied, isLost, warnings };
  };
  const chosen = narrow(request, conditions, snapshots);
  const [plans, skipped]: [Plan[], { target: string; message: string }[]] = [[], []];
  for (const condition of chosen)
    try {
      plans.push(await planOne(condition));
    } catch (error) {
      // One set without a snapshot or a host must not keep the others down.
      if (!(error instanceof ApiError) || chosen.length === 1) throw error;
      skipped.push({ target: condition.set.key, message: error.message });
    }
  return { plans, skipped };
}

async function conditionOf(
  set: VolumeSet,
  all: readonly Agent[],
  { agents }: PlanningContext,
): Promise<Condition> {
  const found = await agents.volumesOn(homeOf(set, all));
  const isIntact = volumesInSet(set).every(({ id }) => found?.some((one) => one.id === id && !one.missing));
  return { set, isLost: set.reservations.length > 0 && found === undefined, isIntact };
}

const lackingIn = (copies: readonly PlannedCopy[], { declared }: VolumeSet): readonly string[] =>
  declared.filter((name) => !copies.some(({ containerPath }) => containerPath === name));

/** Returns the path of the set's app or group below `target`. Undefined unless `target` is a group that has the set. */
function pathInGroup({ owner, instance }: VolumeSet, target: string): string | undefined {
  const [id, place] = [absoluteId(target), instance === undefined ? parentOf(owner) : owner];
  return id !== rootGroupId && id !== owner && isWithin(place, id) ? place.slice(id.length) : undefined;
}

/** In a copy of a group, each set gets the data of the app or group at the same place in the other group. */
function sourceFor(
  { target, from, snapshot }: Request,
  set: VolumeSet,
  { snapshots, isOnlySet }: { readonly snapshots: readonly Snapshot[]; readonly isOnlySet: boolean },
): string | undefined {
  const isNamed = isOnlySet || snapshot !== undefined;
  if (from === undefined || (isNamed && snapshots.some((one) => fits(set, one, absoluteId(from)))))
    return from;
  return absoluteId(`${from}/${pathInGroup(set, target) ?? ""}`);
}

const fits = (set: VolumeSet, snapshot: Snapshot, source: string): boolean =>
  (snapshot.apps.includes(source) || snapshot.group === source) &&
  copiesOf(set, snapshot, snapshot.group !== source).length > 0;

/**
 * Among several sets, a restore takes those of the named snapshot, all that are in use if it copies a group, or else those
 * whose data is unavailable.
 */
function narrow(
  request: Request,
  all: readonly Condition[],
  snapshots: readonly Snapshot[],
): readonly Condition[] {
  const { target, snapshot: id, from, host } = request;
  if (host !== undefined) {
    const lost = all.filter(({ set, isIntact }) => !isIntact && set.reservations[0]?.host === host);
    if (lost.length > 0) return lost;
    throw apiError(409, `No volume on ${host} is lost: provision volume list shows their hosts and states`);
  }
  if (all.length === 1 && absoluteId(target) !== rootGroupId) return all;
  const named = snapshots.find((one) => one.id === id?.slice(0, 8));
  const isFromApp = snapshots.some(({ apps }) => from !== undefined && apps.includes(absoluteId(from)));
  const isCopied = (set: VolumeSet): boolean =>
    !isFromApp && set.apps.length > 0 && pathInGroup(set, target) !== undefined;
  const chosen =
    id === undefined
      ? all.filter(({ set, isIntact }) => (from === undefined ? !isIntact : isCopied(set)))
      : all.filter(({ set }) => named && isSnapshotOf(set, named) && named.instance === set.instance);
  if (chosen.length > 0) return chosen;
  if (absoluteId(target) === rootGroupId && (id ?? from) === undefined)
    throw apiError(409, "No volume is lost. To restore one that is intact, name its app");
  throw ambiguousTarget(
    target,
    all.map(({ set }) => set),
  );
}

function chooseSnapshot(
  { snapshot: id, from }: Request,
  set: VolumeSet,
  { snapshots, state }: { readonly snapshots: readonly Snapshot[]; readonly state: MarathonState },
): Snapshot {
  const source = from === undefined ? undefined : absoluteId(from);
  const candidates = snapshots
    .filter((one) => id !== undefined || !one.isOfReplaced)
    .filter((one) => (source === undefined ? isSnapshotOf(set, one) : fits(set, one, source)));
  // An instance must not get the data of another that still exists, unless the user names that snapshot.
  const isOnlyInstance = hasOneInstanceAtMost(state, set.owner);
  const found =
    id === undefined
      ? (candidates.findLast(({ instance }) => instance === set.instance) ??
        (isOnlyInstance || source !== undefined ? candidates.at(-1) : undefined))
      : candidates.find((one) => one.id === id.slice(0, 8));
  if (found !== undefined) return found;
  const what = id === undefined ? "no snapshot" : `no snapshot '${id}'`;
  const whose = source === undefined ? set.key : `${source} with a volume that ${set.key} declares`;
  throw apiError(404, `The repository has ${what} of ${whose}: provision volume snapshots lists them`);
}

/** Volumes are matched by name. With `mayRename`, a snapshot's only volume also fits an app's only volume. */
function copiesOf(
  set: VolumeSet,
  { volumes }: Pick<Snapshot, "volumes">,
  mayRename: boolean,
): readonly PlannedCopy[] {
  const names = namesInSet(set);
  const only = mayRename && names.length === 1 && volumes.length === 1 ? volumes[0] : undefined;
  return names.flatMap((containerPath) => {
    const source = volumes.includes(containerPath) ? containerPath : only;
    const isSame = (one: { containerPath: string }): boolean => one.containerPath === containerPath;
    const declaredMb = set.apps.flatMap(persistentVolumesOf).find(isSame)?.persistent.size;
    const sizeMb = volumesInSet(set).find(isSame)?.sizeMb ?? declaredMb ?? groupVolumeSizeMb;
    return source === undefined ? [] : { id: "", containerPath, sizeMb, status: "arriving", source };
  });
}

/** Plans a copy of replaced volumes, directly from their agent. It needs no repository. */
async function planCopy(
  { target, snapshot, from, to, avoid }: Request,
  conditions: readonly Condition[],
  {
    source,
    all,
    ...context
  }: PlanningContext & { readonly all: readonly Agent[]; readonly source: VolumeSet },
): Promise<Plan> {
  if (snapshot !== undefined)
    throw apiError(
      422,
      "A replaced volume is copied as it is now. For a snapshot, name its app or group with --from",
    );
  const volumes = namesInSet(source);
  const [first, second] = conditions.filter(
    ({ set }) => copiesOf(set, { volumes }, conditions.length === 1).length > 0,
  );
  if (first === undefined) throw apiError(409, `'${target}' has no volume named "${volumes.join('" or "')}"`);
  if (second !== undefined)
    throw ambiguousTarget(
      target,
      conditions.map(({ set }) => set),
    );
  const { set, isLost } = first;
  const { state, agents } = context;
  if ((await agents.volumesOn(homeOf(source, all))) === undefined)
    throw apiError(
      409,
      `The agent on ${source.reservations[0]?.host} is not responding: bring it back to read '${from}'`,
    );
  const copies = copiesOf(set, { volumes }, true);
  const [lacking] = lackingIn(copies, set);
  if (lacking !== undefined)
    throw apiError(
      409,
      `${set.key} also needs the volume "${lacking}", which was not replaced together with '${from}'`,
    );
  const agent = await new HostChooser(state, all, agents).choose({ set, volumes: copies, to, avoid });
  const warnings = secretWarnings(
    set,
    source.apps.map(({ id }) => id),
    context,
  );
  return { action: "restore", set, agent, source, from, copies, isLost, warnings };
}

/** Plans the return to volumes that a move or a restore has replaced, or that are unused for another reason. */
async function planSwitch(
  { target, volume = "", snapshot, from, to }: Request,
  conditions: readonly Condition[],
  { state, all, agents, isVisible }: PlanningContext & { readonly all: readonly Agent[] },
): Promise<Plan> {
  if ((snapshot ?? from ?? to) !== undefined)
    throw apiError(
      422,
      "A kept volume is used where it is, so --volume excludes --snapshot, --from and --to",
    );
  const hasIt = ({ volumes }: Reservation): boolean =>
    volumes.some((one) => one.id === volume && !isDeleted(one));
  const named = conditions.flatMap(({ set }) => reservationsOf(state, set.owner)).find(hasIt);
  if (named === undefined) {
    const ofAnother = visibleReplacedSet(volume, { state, isVisible });
    if (ofAnother === undefined) throw unknownVolume(volume);
    throw apiError(
      409,
      `Volume '${volume}' belongs to another app. To copy it, run provision volume restore ${quoteUntrustedName(target)} --from ${quoteUntrustedName(volume)}`,
    );
  }
  if (usersOf(state, named).length > 0) throw apiError(409, `Volume '${volume}' is in use`);
  const fitting = conditions.filter(
    ({ set }) =>
      set.owner === named.appId &&
      !set.reservations.includes(named) &&
      named.volumes.some(({ containerPath }) => namesInSet(set).includes(containerPath)),
  );
  const own = fitting.filter(({ set }) => set.instance === named.ordinal);
  const [first, second] = own.length > 0 ? own : fitting;
  if (first === undefined) throw apiError(409, `Volume '${volume}' is already the one that ${target} uses`);
  if (second !== undefined)
    throw ambiguousTarget(
      target,
      fitting.map(({ set }) => set),
    );
  const { set, isLost } = first;
  // The group volumes of one set were replaced together, so the other names have a kept volume on that host too.
  const others =
    set.instance === undefined
      ? namesInSet(set).filter((name) => name !== named.volumes[0]?.containerPath)
      : [];
  const kept = [named, ...others.map((name) => keptBeside(named, name, state))];
  const agent = homeOf({ ...set, reservations: kept }, all);
  const found = await agents.volumesOn(agent);
  const isThere = ({ id }: LocalVolume): boolean =>
    found?.some((one) => one.id === id && !one.missing) === true;
  if (agent === undefined || !kept.every(({ volumes }) => volumes.every(isThere)))
    throw apiError(409, `The agent on ${named.host} is not responding, or no longer has volume '${volume}'`);
  return { action: "restore", set, agent, kept, isLost };
}

/** Throws ApiError 409 unless exactly one replaced group volume of this name is on the same host. */
function keptBeside({ appId, host }: Reservation, name: string, state: MarathonState): Reservation {
  const [found, another] = reservationsOf(state, appId).filter(
    (one) =>
      one.host === host &&
      one.volumes.some(({ containerPath, status }) => containerPath === name && status === "replaced"),
  );
  if (found !== undefined && another === undefined) return found;
  throw apiError(
    409,
    `The apps also need the volume "${name}", of which ${host} has ${found ? "several kept copies" : "no kept copy"}: restore a snapshot instead`,
  );
}
