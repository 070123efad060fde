/** Checks a request for volume operations, and chooses their snapshots and hosts. Changes nothing. */

import { checkPreviewRestore } from "../core/previews/check-previews.ts";
import { previewAround } from "../core/previews/find-previews.ts";
import { hostOf, type VolumeSet, volumesInSet } from "../core/volumes/volume-sets.ts";
import { apiError } from "../model/api-error.ts";
import type { Agent, AgentClient } from "./agent-client.ts";
import { HostChooser, homeOf } from "./choose-host.ts";
import type { OperationRequest, Plan, Planned, PlanningContext } from "./plan.ts";
import { planRestores } from "./plan-restores.ts";
import { replacedVolumeError, visibleReplacedSet } from "./replaced-sets.ts";
import { ambiguousTarget, requireSets } from "./select-sets.ts";

export async function planOperations(request: OperationRequest, context: PlanningContext): Promise<Planned> {
  const { action, target } = request;
  const replaced = visibleReplacedSet(target, context);
  if (replaced !== undefined && action !== "backup") throw replacedVolumeError(replaced);
  const named = replaced ? [replaced] : requireSets(context.state, target, context.isVisible);
  const sets = action === "move" ? named : withoutPreviews(request, named, context);
  if (request.action === "restore") return await planRestores(request, sets, context);
  const existing = sets.filter(hasData);
  if (existing.length === 0) throw apiError(409, `The volumes of '${target}' have not been created yet`);
  if (request.action === "move") return { plans: [await planMove(request, existing, context)] };
  context.requireRepository();
  return { plans: existing.map((set) => ({ action, set })) };
}

/** A target such as `/` leaves previews out. Throws ApiError 409 if it names only previews and cannot apply to them. */
function withoutPreviews(
  { action, target }: OperationRequest,
  sets: readonly VolumeSet[],
  { state }: PlanningContext,
): readonly VolumeSet[] {
  const others = sets.filter(({ owner }) => previewAround(state, owner) === undefined);
  if (others.length > 0) return others;
  if (action !== "restore")
    throw apiError(409, `'${target}' has only volumes of previews, which are never backed up`);
  for (const { owner } of sets) checkPreviewRestore(state, owner);
  return sets;
}

export const hasData = (set: VolumeSet): boolean =>
  (volumesInSet(set).length > 0 || set.hostPaths !== undefined) &&
  volumesInSet(set).every(({ status }) => status !== "creating" && status !== "arriving");

async function planMove(
  { target, to, avoid }: Extract<OperationRequest, { action: "move" }>,
  sets: readonly VolumeSet[],
  { state, agents }: PlanningContext,
): Promise<Plan> {
  const [set] = sets;
  if (set === undefined || sets.length > 1) throw ambiguousTarget(target, sets);
  const all = await agents.list();
  const source = await requireSource(set, all, agents);
  if (source.host === to) return { action: "move", set, agent: source };
  const deploying = set.apps.find(({ id }) => state.deploying.has(id));
  if (deploying !== undefined)
    throw apiError(409, `${deploying.id} is being deployed: wait for that, and then move its volumes`);
  const copies = volumesInSet(set).map((volume) => ({ ...volume, source: volume.containerPath }));
  const chooser = new HostChooser(state, all, agents);
  const agent = await chooser.choose({ set, volumes: copies, to, avoid: [source.host, ...avoid] });
  return { action: "move", set, agent, copies };
}

/** Returns the agent that has the set's volumes. Throws ApiError 409 if it does not respond. */
export async function requireSource(
  set: VolumeSet,
  all: readonly Agent[],
  client: AgentClient,
): Promise<Agent> {
  const hosts = [...new Set(set.reservations.map(({ host }) => host))];
  if (hosts.length > 1)
    throw apiError(409, `The volumes of ${set.key} are on different hosts: ${hosts.join(", ")}`);
  const agent = homeOf(set, all);
  if (agent !== undefined && (await client.volumesOn(agent)) !== undefined) return agent;
  const orRestore = set.isReplaced ? "" : ", or restore a backup with provision volume restore";
  throw apiError(409, `The agent on ${hostOf(set)} is not responding: bring it back${orRestore}`);
}
