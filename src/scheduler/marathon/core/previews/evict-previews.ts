/** Stops the instances of previews that hold the resources for which another app or a job waits. */
import { isPreviewApp } from "../../../preview-label.ts";
import { appOfInstance, type Instance, isMeantToRun } from "../../model/instance.ts";
import { type Amounts, amountNames } from "../../model/reservation.ts";
import type { Command } from "../command.ts";
import type { Draft } from "../draft.ts";
import { killInstance } from "../instances/kill.ts";
import type { AgentTraits, Placement } from "../placement/constraints.ts";
import { definitionOf, instanceById, type MarathonState } from "../state.ts";

/** One task that is not part of a preview and has found no agent. */
export interface UnplacedTask {
  /** The ID of its app, or the path of its job. */
  readonly id: string;
  readonly need: Amounts;
  readonly placement: Placement;
}

export interface AgentRoom extends AgentTraits {
  readonly id: string;
  readonly free: { scalar(name: string): number };
}

export interface Eviction {
  readonly task: UnplacedTask;
  readonly agent: AgentRoom;
  readonly victims: readonly Instance[];
}

export interface PreviewInstance {
  readonly instance: Instance;
  readonly holds: Amounts;
}

/** How long previews stay off an agent after an eviction, so that the waiting task gets the resources. */
const banMs = 30_000;

export const previewInstancesOf = (state: MarathonState): readonly PreviewInstance[] =>
  [...state.instances].flatMap(([id, instances]) =>
    isPreviewApp(state.versions.get(id)?.at(-1))
      ? [...instances.values()].flatMap((instance) => {
          const holds = definitionOf(state, id, instance.version);
          return holds === undefined ? [] : { instance, holds };
        })
      : [],
  );

/**
 * Returns at most one eviction for each agent, with the fewest victims. A task that fits somewhere waits for another
 * reason, and one that would not fit without the previews gains nothing.
 */
export function planEvictions(
  state: MarathonState,
  tasks: readonly UnplacedTask[],
  agents: readonly AgentRoom[],
): readonly Eviction[] {
  const byAgent = Map.groupBy(previewInstancesOf(state), ({ instance }) => instance.agentId);
  const planned = new Map<AgentRoom, Eviction>();
  for (const task of tasks) {
    const [best] = agents
      .filter((agent) => !planned.has(agent) && isAllowedOn(task, agent))
      .flatMap((agent) => {
        const victims = victimsFor(task, agent, byAgent.get(agent.id) ?? []);
        return victims === undefined ? [] : { task, agent, victims };
      })
      .sort((a, b) => costOf(a) - costOf(b));
    if (best !== undefined && best.victims.length > 0) planned.set(best.agent, best);
  }
  return [...planned.values()];
}

/** An instance that is already stopping costs nothing more. */
const costOf = ({ victims }: Eviction): number =>
  victims.length === 0 ? -1 : victims.filter(isMeantToRun).length;

function isAllowedOn({ placement }: UnplacedTask, agent: AgentRoom): boolean {
  try {
    return placement.against(agent).length === 0;
  } catch {
    // A constraint that cannot be evaluated keeps the task from launching too.
    return false;
  }
}

/** Undefined if the task does not fit even without these instances. */
function victimsFor(
  { need }: UnplacedTask,
  { free }: AgentRoom,
  candidates: readonly PreviewInstance[],
): readonly Instance[] | undefined {
  const chosen: PreviewInstance[] = [];
  // Mesos counts in thousandths.
  const lacking = (): (keyof Amounts)[] =>
    amountNames.filter(
      (name) => chosen.reduce((sum, { holds }) => sum + holds[name], free.scalar(name)) < need[name] - 0.0005,
    );
  const [scarce = "mem"] = lacking();
  const rank = ({ instance }: PreviewInstance): number => Number(isMeantToRun(instance));
  for (const one of candidates.toSorted((a, b) => rank(a) - rank(b) || b.holds[scarce] - a.holds[scarce]))
    if (lacking().some((name) => one.holds[name] > 0)) chosen.push(one);
  return lacking().length === 0 ? chosen.map(({ instance }) => instance) : undefined;
}

export function evictPreviews(
  draft: Draft,
  { agentId, ids }: Extract<Command, { kind: "evictPreviews" }>,
): void {
  const bans = [...(draft.state.previewBans ?? [])].filter(([, until]) => until > draft.monotonic);
  draft.patch({ previewBans: new Map([...bans, [agentId, draft.monotonic + banMs]]) });
  for (const id of ids) {
    const instance = instanceById(draft.state, appOfInstance(id), id);
    if (instance !== undefined) killInstance(draft, instance);
  }
}
