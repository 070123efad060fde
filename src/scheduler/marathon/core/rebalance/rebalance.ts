/** Decides which apps to rebalance, and starts their moves whenever the master's agent list arrives. */
import type { AppDefinition, AppId } from "../../model/app.ts";
import { isMeantToRun } from "../../model/instance.ts";
import type { Draft } from "../draft.ts";
import { unresponsiveAgents } from "../placement/unresponsive-agents.ts";
import { instancesOf, type MarathonState } from "../state.ts";
import { updateRebalance } from "./advance-move.ts";
import { reasonToStay, reasonToWait } from "./obstacles.ts";
import { type AppPlan, planMoves } from "./plan-moves.ts";
import type { ListedAgent, RebalanceRequest } from "./rebalance-state.ts";
import { nextHostHealth } from "./steady-hosts.ts";

/** A user's request that is still waiting after this long is dropped, so that it surprises nobody later. */
const requestLifetimeMs = 3_600_000;
/** Limits the image pulls and extra instances in the cluster. */
const maxConcurrentMoves = 10;

export const needsAgentList = ({ settings, rebalances }: MarathonState): boolean =>
  settings.rebalancesAutomatically === true ||
  [...rebalances.values()].some(({ request }) => request !== undefined);

export function requestRebalance(draft: Draft, ids: readonly AppId[], hosts?: readonly string[]): void {
  const request = { until: draft.monotonic + requestLifetimeMs, hosts };
  for (const id of ids) updateRebalance(draft, id, { request, moved: 0, failure: undefined });
}

export interface AppOutlook extends AppPlan {
  /** Why the app never moves. */
  readonly stays?: string | undefined;
  /** Why its next move cannot start yet. */
  readonly waits?: string | undefined;
}

/** Returns what each request would do now. Apps that do not exist are left out. */
export function outlookOf(
  state: MarathonState,
  requests: ReadonlyMap<AppId, RebalanceRequest>,
  { agents, now }: { readonly agents: readonly ListedAgent[]; readonly now: number },
): ReadonlyMap<AppId, AppOutlook> {
  const unresponsive = unresponsiveAgents(state, now);
  const drain = drainInProgress(state, agents);
  const apps = [...requests].flatMap(([id, request]) => {
    const app = state.apps.get(id);
    if (app === undefined) return [];
    const mayUse = (agent: ListedAgent): boolean =>
      agent.acceptsTasks && !unresponsive.has(agent.id) && allowsHost(state, request, agent.host);
    return { app, mayUse, stays: reasonToStay(state, app), waits: drain ?? reasonToWait(state, app) };
  });
  // An app that has to wait must not claim the room that another could use now.
  const movable = apps
    .filter(({ stays }) => stays === undefined)
    .sort((a, b) => Number(a.waits !== undefined) - Number(b.waits !== undefined));
  const plans = planMoves(state, agents, movable);
  return new Map(
    apps.map(({ app, stays, waits }) => [
      app.id,
      { moves: [], lacksRoom: false, ...plans.get(app.id), stays, waits },
    ]),
  );
}

const allowsHost = ({ hostHealth }: MarathonState, request: RebalanceRequest, host: string): boolean =>
  request === "automatic" ? hostHealth.get(host)?.isSteady === true : (request.hosts?.includes(host) ?? true);

/** The replacements of a drain get the free resources first. */
function drainInProgress(state: MarathonState, agents: readonly ListedAgent[]): string | undefined {
  const closed = new Set(agents.flatMap(({ id, acceptsTasks }) => (acceptsTasks ? [] : id)));
  for (const instances of state.instances.values())
    for (const { agentId, host, isToBeReplaced } of instances.values())
      if (isToBeReplaced && closed.has(agentId)) return `${host} is being drained`;
  return undefined;
}

export function handleAgentList(draft: Draft, agents: readonly ListedAgent[]): void {
  const { link, settings } = draft.state;
  if (!link.connected || link.draining) return;
  if (settings.rebalancesAutomatically) requestForSteadyHosts(draft, agents);
  const { state, monotonic: now } = draft;
  const requests = new Map<AppId, RebalanceRequest>();
  let running = 0;
  for (const [id, { request, move }] of state.rebalances) {
    if (move !== undefined) running += 1;
    else if (!state.apps.has(id)) draft.set("rebalances", id, undefined);
    else if (typeof request === "object" && request.until <= now)
      updateRebalance(draft, id, { request: undefined, failure: "the request expired after an hour" });
    else if (request !== undefined) requests.set(id, request);
  }
  if (requests.size === 0 || running >= maxConcurrentMoves) return;
  for (const [id, outlook] of outlookOf(state, requests, { agents, now })) {
    const [move] = outlook.moves;
    if (move === undefined) {
      if (!staysPending(state, id, outlook)) updateRebalance(draft, id, { request: undefined, isDone: true });
    } else if (outlook.waits === undefined && running < maxConcurrentMoves) {
      running += 1;
      updateRebalance(draft, id, { move: { ...move, since: now } });
      draft.dirty.add(id);
    }
  }
}

/** Whether to keep the request of an app that has no move now. */
function staysPending(state: MarathonState, id: AppId, { stays, waits, lacksRoom }: AppOutlook): boolean {
  if (stays !== undefined) return false;
  const { request, moved = 0 } = state.rebalances.get(id) ?? {};
  if (request === "automatic") return lacksRoom || waits !== undefined;
  // The last move is complete once its old instance has exited.
  return moved > 0 && ![...instancesOf(state, id).values()].every(isMeantToRun);
}

/** An app with a single instance gains no safety from a move and loses its memory, so it moves only on request. */
const isReplicated = ({ instances }: AppDefinition): boolean => instances > 1;

function requestForSteadyHosts(draft: Draft, agents: readonly ListedAgent[]): void {
  const { state, monotonic: now } = draft;
  const healthy = agents.filter(({ id, acceptsTasks }) => acceptsTasks && !state.silence?.agentIds.has(id));
  const hostHealth = nextHostHealth(state.hostHealth, healthy, {
    now,
    delayMs: state.settings.rebalanceDelayMs,
  });
  draft.patch({ hostHealth });
  if (![...hostHealth].some(([host, { isSteady }]) => isSteady && !state.hostHealth.get(host)?.isSteady))
    return;
  for (const app of state.apps.values())
    if (isReplicated(app) && state.rebalances.get(app.id)?.request === undefined)
      updateRebalance(draft, app.id, { request: "automatic", moved: 0, failure: undefined });
}
