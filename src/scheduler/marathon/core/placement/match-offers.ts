/**
 * Matches offers to queued apps, producing launches and declines. Apps are served round-robin. Each instance goes to
 * the agent that runs the fewest instances of that app. For a large app, an agent gets its whole share at once. Each
 * agent gets one ACCEPT for all its launches.
 */

import { withDatabaseInit } from "../../../mesos/protocol/database-init.ts";
import type { Offer } from "../../../mesos/protocol/offer.ts";
import { type TaskInfo, taskInfoSchema } from "../../../mesos/protocol/task.ts";
import { parseWire } from "../../../mesos/protocol/wire.ts";
import { isPreviewApp } from "../../../preview-label.ts";
import { type AppDefinition, type AppId, isResident } from "../../model/app.ts";
import { usesGroupVolumes } from "../../model/group-volumes.ts";
import { type Instance, instanceIdOf } from "../../model/instance.ts";
import type { Reservation } from "../../model/reservation.ts";
import { withImagePull } from "../deployments/image-pull.ts";
import type { Draft } from "../draft.ts";
import { failureCountOnAgent, launchableAt } from "../instances/backoff.ts";
import { databaseInitFor } from "../instances/database-init.ts";
import { countsTowardTarget, liveInstancesOf } from "../instances/reconcile-app.ts";
import { isAgentSilent } from "../instances/silent-agents.ts";
import { targetOf } from "../instances/target.ts";
import { isolateAppErrors } from "../isolate-app-errors.ts";
import { dataPathsOf, recordHostPaths, withHostPathPin } from "../projects/host-path-agents.ts";
import { updateRebalance } from "../rebalance/advance-move.ts";
import { definitionOf, type KnownAgent, type MarathonState, type QueueEntry } from "../state.ts";
import { placeOnGroupVolumes, planGroupLaunch, withGroupMounts } from "../volumes/group-launch.ts";
import { createArrivingVolumes } from "../volumes/replace-volumes.ts";
import {
  activeReservations,
  idleReservations,
  reservationsToCreate,
  unreservedResourcesNeeded,
} from "../volumes/reservations.ts";
import { offersVolumes, type PlacementChoice, planResidentLaunch } from "../volumes/resident-launch.ts";
import { releaseUnusedReservations, syncVolumes } from "../volumes/sync-volumes.ts";
import { type AgentTraits, Placement } from "./constraints.ts";
import type { OfferRejection } from "./free-resources.ts";
import { withGroupNames } from "./group-names.ts";
import { compareRanks, LazyPriorityQueue, type Rank } from "./lazy-priority-queue.ts";
import { AgentPool } from "./offer-pool.ts";
import { withRestartLabels } from "./restart-labels.ts";
import { withRollbackImages } from "./rollback-images.ts";
import { taskInfoOf } from "./task-info.ts";
import { unresponsiveAgents } from "./unresponsive-agents.ts";

/** To spread its instances, an app waits this long for offers from known agents that have not been offered yet. */
const spreadWaitMs = 3_000;
/** Like `spreadWaitMs`, but for an app that requests spreading through GROUP_BY without a count. */
const groupByWaitMs = 10_000;
/** An agent without an offer for this long is not waited for. */
const agentMemoryMs = 600_000;
/** A short decline filter, used while a queued app did not fit, so that the agent is offered again soon. */
const declineWhileWaitingMs = 5_000;
const declineWhileSpreadingMs = 500;
const typicalLaunchMs = 1;
/**
 * The delay before a DESTROY or UNRESERVE is retried. Mesos does not report their failure, but offers the same
 * resources again, which must not become a busy loop.
 */
const repeatReleaseMs = 1_000;
/**
 * Limits the launches per decision, because a decision blocks all requests. The remaining instances use the next
 * offers, which arrive immediately. The current round-robin pass is always completed, or the last apps would wait for
 * all the others.
 */
export const maxLaunchesPerDecision = 250;

interface LaunchDemand {
  readonly definition: AppDefinition;
  /** What an instance without a reservation takes from an offer, including new volumes. */
  readonly need: AppDefinition;
  readonly entry: QueueEntry;
  readonly roles: ReadonlySet<string>;
  placement: Placement;
  readonly onAgent: Map<string, number>;
  /** The reason why each agent was rejected for the latest placement attempt. */
  readonly refusals: Map<AgentPool, OfferRejection>;
  /**
   * How many instances to place on one agent in a row. It is the agent's even share if more than
   * `maxLaunchesPerDecision` are queued, and otherwise 0.
   */
  readonly perAgent: number;
  left: number;
  last?: AgentPool;
  order?: LazyPriorityQueue<AgentPool>;
}

export function handleOffers(draft: Draft, offers: readonly Offer[]): void {
  const pools = poolsOf(offers);
  recordAgents(draft, pools);
  for (const pool of pools) releaseUnusedReservations(draft.state, pool);
  createArrivingVolumes(draft, pools);
  const known = knownAgents(draft.state, draft.monotonic);
  const demands = demandsOf(draft, known);
  let isDone = true;
  if (demands.length > 0) {
    const unresponsive = unresponsiveAgents(draft.state, draft.monotonic);
    const round = { pools, known: known.length, isWhole: pools.length >= known.length, unresponsive };
    const { previews = [], others = [] } = Object.groupBy(demands, ({ definition }) =>
      isPreviewApp(definition) ? "previews" : "others",
    );
    const isOpen = ({ agentId }: AgentPool): boolean =>
      (draft.state.previewBans?.get(agentId) ?? 0) <= draft.monotonic;
    // Previews get only what the other apps leave.
    isDone =
      placeRoundRobin(draft, others, round) &&
      (previews.length === 0 || placeRoundRobin(draft, previews, { ...round, pools: pools.filter(isOpen) }));
  }
  const unused = pools.filter(({ isUsed }) => !isUsed);
  const waiting = demands.filter(({ left }) => left > 0);
  for (const pool of pools)
    if (pool.isUsed) accept(draft, pool, leftoverRefusalMs(draft, pool, { waiting, known: known.length }));
  decline(draft, unused, isDone ? refusalMs(draft, demands) : 0);
  for (const demand of demands) recordOfferStats(draft, demand, pools.length, unused.length);
}

/** Records the agents of these offers without matching them. */
export const rememberAgents = (draft: Draft, offers: readonly Offer[]): void =>
  recordAgents(draft, poolsOf(offers));

function recordAgents(draft: Draft, pools: readonly AgentPool[]): void {
  for (const { agentId, host, address, attributes, free, volumes } of pools)
    draft.set("agents", agentId, {
      host,
      address,
      attributes,
      free,
      seenAt: draft.monotonic,
      supportsVolumes: volumes !== undefined,
      supportsGroupVolumes: volumes?.task_ids !== undefined,
    });
  syncVolumes(draft, pools);
}

function poolsOf(offers: readonly Offer[]): readonly AgentPool[] {
  const pools = new Map<string, AgentPool>();
  for (const offer of offers) {
    const pool = pools.get(offer.agent_id.value) ?? new AgentPool(offer);
    pool.add(offer);
    pools.set(pool.agentId, pool);
  }
  return [...pools.values()];
}

function demandsOf(draft: Draft, agents: readonly AgentTraits[]): readonly LaunchDemand[] {
  const { state } = draft;
  if (state.link.draining) return [];
  return [...state.queue].flatMap(
    ([appId, entry]) => isolateAppErrors(draft, appId, () => demandOf(draft, entry, { appId, agents })) ?? [],
  );
}

function demandOf(
  draft: Draft,
  entry: QueueEntry,
  { appId, agents }: { readonly appId: AppId; readonly agents: readonly AgentTraits[] },
): LaunchDemand | undefined {
  const { state } = draft;
  const definition = definitionOf(state, appId, entry.version);
  if (definition === undefined || launchableAt(state, definition) > draft.monotonic) return undefined;
  if (state.holds.has(appId)) return undefined;
  const staying = placedInstancesOf(state, definition, draft.monotonic);
  return {
    definition,
    need: unreservedResourcesNeeded(definition),
    entry,
    roles: acceptedRolesOfApp(state, definition),
    placement: new Placement({ ...definition, placed: staying, agents }),
    onAgent: countByAgent(staying),
    refusals: new Map(),
    perAgent:
      entry.count > maxLaunchesPerDecision ? Math.floor((staying.length + entry.count) / agents.length) : 0,
    left: entry.count,
  };
}

/** Returns the roles whose resources the app may use. */
export const acceptedRolesOfApp = ({ settings }: MarathonState, app: AppDefinition): ReadonlySet<string> =>
  new Set(
    isResident(app)
      ? ["*"]
      : (app.acceptedResourceRoles ?? settings.acceptedResourceRoles ?? [settings.role, "*"]),
  );

/**
 * Returns the instances that count for placement. Those being replaced are excluded, because they stop once the new
 * ones are up.
 */
export function placedInstancesOf(
  state: MarathonState,
  definition: AppDefinition,
  now: number,
): readonly (Instance | Reservation)[] {
  if (isResident(definition)) return activeReservations(state, definition.id);
  const target = { ...targetOf(state, definition.id), definition };
  const moving = state.rebalances.get(definition.id)?.move?.instanceId;
  return liveInstancesOf(state, definition.id, definition, now).filter(
    (instance) => countsTowardTarget(instance, target) && instance.id !== moving,
  );
}

function countByAgent(instances: readonly Pick<Instance, "agentId">[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { agentId } of instances) counts.set(agentId, (counts.get(agentId) ?? 0) + 1);
  return counts;
}

/** The agents available to this decision. */
interface OfferRound {
  readonly pools: readonly AgentPool[];
  /** The number of known agents, whether or not they are offered now. */
  readonly known: number;
  readonly isWhole: boolean;
  readonly unresponsive: ReadonlySet<string>;
}

/** Places instances round-robin. Returns false if it stopped at the launch limit. */
function placeRoundRobin(draft: Draft, demands: readonly LaunchDemand[], round: OfferRound): boolean {
  let open = demands;
  let launched = 0;
  while (open.length > 0 && launched < maxLaunchesPerDecision) {
    open = open.filter((demand) =>
      isolateAppErrors(draft, demand.definition.id, () => {
        const found = placeAny(draft, demand, round);
        if (found === undefined) return false;
        launch(draft, demand, found);
        launched += 1;
        return demand.left > 0;
      }),
    );
  }
  return open.length === 0;
}

function placeAny(draft: Draft, demand: LaunchDemand, round: OfferRound): PlacementChoice | undefined {
  const { definition, entry } = demand;
  const move = draft.state.rebalances.get(definition.id)?.move;
  if (move !== undefined) {
    const pools = round.pools.filter(({ agentId }) => agentId === move.agentId);
    return place(draft, demand, { ...round, pools, isWhole: true });
  }
  // An earlier launch of this decision may have chosen the agent for the host paths.
  if (dataPathsOf(draft.state, definition).length > 0)
    demand.placement = new Placement({
      ...withHostPathPin(draft.state, definition),
      placed: placedInstancesOf(draft.state, definition, draft.monotonic),
      agents: round.pools,
    });
  if (isResident(definition)) return placeResident(draft, demand, round);
  if (!usesGroupVolumes(definition)) return place(draft, demand, round);
  const waitedMs = draft.monotonic - Math.max(entry.raisedAt, launchableAt(draft.state, definition));
  return placeOnGroupVolumes(draft, demand, {
    ...round,
    awaitsOffers: !round.isWhole && waitedMs < spreadWaitMs,
  });
}

export const knownAgents = (state: MarathonState, now: number): readonly KnownAgent[] =>
  [...state.agents.values()].filter(({ seenAt }) => now - seenAt <= agentMemoryMs);

/**
 * Places an instance of an app with persistent volumes. It returns to its existing volumes; constraints decide only
 * where new volumes are created.
 */
function placeResident(draft: Draft, demand: LaunchDemand, round: OfferRound): PlacementChoice | undefined {
  const { definition, roles, refusals } = demand;
  refusals.clear();
  for (const reservation of idleReservations(draft.state, definition.id)) {
    const pool = round.pools.find((one) => !one.isFull && offersVolumes(one, reservation));
    if (pool === undefined || draft.state.holds.has(reservation.id)) continue;
    const taken = pool.free.take(unreservedResourcesNeeded(definition, reservation), roles, draft.random);
    if (typeof taken !== "string") return { pool, taken, reservation };
    refusals.set(pool, taken);
  }
  if (reservationsToCreate(draft.state, definition.id) > 0)
    return place(draft, demand, {
      ...round,
      pools: round.pools.filter(({ volumes }) => volumes !== undefined),
    });
  for (const pool of round.pools)
    if (!refusals.has(pool)) refusals.set(pool, "NoCorrespondingReservationFound");
  return undefined;
}

/**
 * Chooses an agent, preferring those that keep the app spread out. Other agents are used only if no better offer is
 * expected. Unresponsive agents, and agents where the app has only failed, come last. A broken host has the most free
 * resources, so it would otherwise get every instance again. A silent agent gets none, or it could get the replacement
 * for its own instance.
 */
function place(draft: Draft, demand: LaunchDemand, round: OfferRound): PlacementChoice | undefined {
  const { placement, onAgent, definition, need, roles, refusals } = demand;
  refusals.clear();
  const here = (pool: AgentPool): number => onAgent.get(pool.agentId) ?? 0;
  const rankOf = (pool: AgentPool): Rank => [placement.groupSize(pool), here(pool), -pool.free.cpus];
  demand.order ??= new LazyPriorityQueue(round.pools, rankOf);
  const share = Math.ceil(definition.instances / round.known);
  const crowded: AgentPool[] = [];
  const failuresAt = (pool: AgentPool): number =>
    here(pool) > 0 ? 0 : failureCountOnAgent(draft, definition, pool.agentId);
  const hasRoom = (pool: AgentPool): boolean => {
    const isExcluded = (placement.refusal(pool) ?? "SpreadingOut") !== "SpreadingOut";
    const lack = isExcluded ? undefined : pool.free.lack(need, roles);
    if (lack !== undefined && !pool.isFull) refusals.set(pool, lack);
    return lack === undefined;
  };
  const best = stillToFill(demand) ?? demand.order.best();
  for (const pool of inOrder({ best, pools: round.pools, rankOf, hasRoom })) {
    if (pool.isFull) continue;
    const isSecondBest = here(pool) >= share || failuresAt(pool) > 0 || round.unresponsive.has(pool.agentId);
    const refusal = placement.refusal(pool) ?? (isSecondBest ? "SpreadingOut" : undefined);
    if (refusal === "SpreadingOut") {
      crowded.push(pool);
      continue;
    }
    const taken = refusal ?? pool.free.take(need, roles, draft.random);
    if (typeof taken !== "string") return { pool, taken };
    refusals.set(pool, taken);
  }
  const isUnresponsive = (pool: AgentPool): number => (round.unresponsive.has(pool.agentId) ? 1 : 0);
  crowded.sort((a, b) => isUnresponsive(a) - isUnresponsive(b) || failuresAt(a) - failuresAt(b));
  const since = Math.max(demand.entry.raisedAt, launchableAt(draft.state, definition));
  const waitsForBetterOffer = !round.isWhole && draft.monotonic - since < spreadWaitOf(demand);
  for (const pool of crowded) {
    const isSkipped = waitsForBetterOffer || isAgentSilent(draft.state, pool.agentId);
    const taken = isSkipped ? "SpreadingOut" : pool.free.take(need, roles, draft.random);
    if (typeof taken !== "string") return { pool, taken };
    refusals.set(pool, taken);
  }
  return undefined;
}

/**
 * Returns the agent of the previous launch until it has its share of instances. The spread is as even as with
 * round-robin, but needs fewer messages for launches, updates and acknowledgments, which are most of a launch's cost.
 */
function stillToFill({ last, perAgent, onAgent, placement }: LaunchDemand): AgentPool | undefined {
  if (last === undefined || placement.groupSize(last) > 0) return undefined;
  return (onAgent.get(last.agentId) ?? 0) < perAgent ? last : undefined;
}

const spreadWaitOf = ({ placement }: LaunchDemand): number =>
  placement.isGrouped ? groupByWaitMs : spreadWaitMs;

interface Order {
  readonly best: AgentPool | undefined;
  readonly pools: readonly AgentPool[];
  readonly rankOf: (pool: AgentPool) => Rank;
  readonly hasRoom: (pool: AgentPool) => boolean;
}

/**
 * Yields the best agent, and sorts the others only if it is unsuitable. Agents without room are filtered out first,
 * because a thousand oversized apps may be tried on every offer.
 */
function* inOrder({ best, pools, rankOf, hasRoom }: Order): Generator<AgentPool> {
  if (best === undefined) return;
  yield best;
  const rest = pools.filter((pool) => pool !== best && hasRoom(pool));
  const ranked = rest.map((pool) => ({ pool, rank: rankOf(pool) }));
  for (const { pool } of ranked.sort((a, b) => compareRanks(a.rank, b.rank))) yield pool;
}

function launch(draft: Draft, demand: LaunchDemand, placed: PlacementChoice): void {
  const { definition } = demand;
  const { pool, taken } = placed;
  const resident = isResident(definition) ? planResidentLaunch(draft, definition, placed) : undefined;
  const shared = usesGroupVolumes(definition) ? planGroupLaunch(draft, definition, pool) : undefined;
  const move = draft.state.rebalances.get(definition.id)?.move;
  const instance: Instance = {
    id: instanceIdOf(definition.id, draft.uuid()),
    appId: definition.id,
    version: definition.version,
    configVersion: definition.lastConfigChangeAt,
    agentId: pool.agentId,
    host: pool.host,
    attributes: pool.attributes,
    hostPorts: taken.hostPorts,
    role: taken.role,
    frameworkId: draft.state.frameworkId,
    ...(resident && { reservationId: resident.reservation.id }),
    ...(shared && { volumeIds: shared.volumeIds }),
    ...(move && { replaces: move.instanceId }),
    condition: "launching",
    goal: "running",
    since: draft.monotonic,
    stagedAt: draft.date,
  };
  // Do everything that can throw first, because a stored instance must be launched.
  const plain = taskInfoOf(
    withImagePull(draft.state, definition),
    instance,
    resident?.resources ?? taken.resources,
  );
  const labelled = withRollbackImages(
    withGroupNames(
      withGroupMounts(withDatabaseInit(plain, databaseInitFor(draft.state, definition)), shared),
      draft.state.apps.values(),
    ),
    draft.state.versions.get(definition.id),
  );
  const task = withRestartLabels(labelled, draft.state, definition);
  const bytes = checkedBytes(definition, task);
  if (resident !== undefined) {
    draft.putReservation(resident.reservation);
    pool.operations.push(...resident.operations);
  }
  for (const { reservation } of shared?.created ?? []) draft.putReservation(reservation);
  pool.operations.push(...(shared?.operations ?? []));
  draft.putInstance(instance);
  if (move !== undefined) updateRebalance(draft, definition.id, { move: { ...move, hasLaunched: true } });
  recordHostPaths(draft, definition.id);
  draft.tell("instance_changed_event", {
    instanceId: instance.id,
    condition: "Provisioned",
    goal: "Running",
    runSpecId: definition.id,
    agentId: pool.agentId,
    host: pool.host,
    runSpecVersion: definition.version,
  });
  if (placed.reservation === undefined) {
    demand.placement.add(instance);
    demand.onAgent.set(pool.agentId, (demand.onAgent.get(pool.agentId) ?? 0) + 1);
  }
  demand.left -= 1;
  demand.last = pool;
  pool.launch(task, bytes);
}

/** Caches the serialized size of each definition's task. */
const taskSizes = new WeakMap<AppDefinition, number>();

/**
 * Validates a task and returns its size. The master rejects a whole call if one task is malformed. Checking one task
 * per definition is enough.
 */
function checkedBytes(definition: AppDefinition, task: TaskInfo): number {
  const known = taskSizes.get(definition);
  if (known !== undefined) return known;
  parseWire(taskInfoSchema, task);
  const bytes = JSON.stringify(task).length;
  taskSizes.set(definition, bytes);
  return bytes;
}

const ids = (pool: AgentPool) => pool.offers.map(({ id }) => id);

/**
 * Returns how long to refuse the unused part of an accepted offer. Normally 0, so that it is offered again at once. In
 * a large cluster, an agent that already has its share of every waiting app would just be declined again, so it is
 * refused for about as long as the remaining launches take. New demand clears the filter.
 */
function leftoverRefusalMs(
  draft: Draft,
  pool: AgentPool,
  { waiting, known }: { readonly waiting: readonly LaunchDemand[]; readonly known: number },
): number {
  if (pool.tasks.length === 0) return repeatReleaseMs;
  if (known <= maxLaunchesPerDecision || waiting.length === 0 || draft.state.volumeDemand.size > 0) return 0;
  const hasShare = ({ onAgent, definition }: LaunchDemand): boolean =>
    onAgent.get(pool.agentId) === Math.ceil(definition.instances / known) &&
    !isResident(definition) &&
    !usesGroupVolumes(definition);
  if (!waiting.every(hasShare)) return 0;
  return Math.min(
    declineWhileWaitingMs,
    waiting.reduce((sum, { left }) => sum + left * typicalLaunchMs, 0),
  );
}

function accept(draft: Draft, pool: AgentPool, refuseMs: number): void {
  draft.call({
    type: "ACCEPT",
    accept: {
      offer_ids: ids(pool),
      operations:
        pool.tasks.length === 0
          ? pool.operations
          : [...pool.operations, { type: "LAUNCH", launch: { task_infos: pool.tasks } }],
      filters: { refuse_seconds: refuseMs / 1000 },
    },
  });
}

function decline(draft: Draft, pools: readonly AgentPool[], refuseMs: number): void {
  if (pools.length === 0) return;
  draft.call({
    type: "DECLINE",
    decline: { offer_ids: pools.flatMap(ids), filters: { refuse_seconds: refuseMs / 1000 } },
  });
}

function refusalMs(draft: Draft, demands: readonly LaunchDemand[]): number {
  const waiting = demands.filter(({ left }) => left > 0);
  if (waiting.length === 0) return draft.state.settings.declineMs;
  const isSpreading = waiting.some(({ refusals }) => [...refusals.values()].includes("SpreadingOut"));
  return isSpreading ? declineWhileSpreadingMs : declineWhileWaitingMs;
}

function recordOfferStats(draft: Draft, demand: LaunchDemand, processed: number, unused: number): void {
  const entry = draft.state.queue.get(demand.definition.id);
  if (entry === undefined) return;
  const last: Record<string, number> = {};
  const all: Record<string, number> = { ...entry.rejections };
  for (const reason of demand.refusals.values()) {
    last[reason] = (last[reason] ?? 0) + 1;
    all[reason] = (all[reason] ?? 0) + 1;
  }
  draft.set("queue", demand.definition.id, {
    ...entry,
    processedOffers: entry.processedOffers + processed,
    unusedOffers: entry.unusedOffers + unused,
    rejections: all,
    lastOffers: {
      processed,
      rejections: last,
      refused: [...demand.refusals].map(([{ offers }, reason]) => ({ offers, reason })),
      at: draft.date,
    },
  });
}
