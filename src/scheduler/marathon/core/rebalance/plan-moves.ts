/**
 * Plans the moves that spread instances more evenly. Pure. Each move must improve, in this order, the app's GROUP_BY
 * groups, its instances per agent, or the agents' totals, without worsening an earlier one. So the moves come to an end.
 */
import type { AppDefinition, AppId } from "../../model/app.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import { Placement } from "../placement/constraints.ts";
import { FreeResources } from "../placement/free-resources.ts";
import { compareRanks, type Rank } from "../placement/lazy-priority-queue.ts";
import { acceptedRolesOfApp } from "../placement/match-offers.ts";
import { instancesOf, type MarathonState } from "../state.ts";
import type { ListedAgent, Move } from "./rebalance-state.ts";

export interface Candidate {
  readonly app: AppDefinition;
  /** Whether the agent may receive the app's instances. */
  readonly mayUse: (agent: ListedAgent) => boolean;
}

export interface AppPlan {
  /** Without the move in progress. */
  readonly moves: readonly Move[];
  /** True if another move would help, but no suitable agent has the resources or ports. */
  readonly lacksRoom: boolean;
}

/** Limits the work per app. The remaining moves are planned as these complete. */
const maxMovesPerApp = 100;

interface Slot {
  readonly agent: ListedAgent;
  readonly free: FreeResources;
  /** The number of instances of all apps. */
  total: number;
}

export function planMoves(
  state: MarathonState,
  agents: readonly ListedAgent[],
  candidates: readonly Candidate[],
): ReadonlyMap<AppId, AppPlan> {
  const slots = new Map(agents.map((agent) => [agent.id, slotOf(agent)]));
  for (const appId of state.instances.keys())
    for (const { slot } of placesOf(state, appId, slots)) slot.total += 1;
  const planners = candidates.map((candidate) => new AppPlanner(state, candidate, slots));
  // Spread every app before evening out the totals, because an app's spread decides how much a host failure hurts it.
  for (const countsTotals of [false, true]) for (const planner of planners) planner.plan(countsTotals);
  return new Map(planners.map(({ id, moves, lacksRoom }) => [id, { moves, lacksRoom }]));
}

function slotOf(agent: ListedAgent): Slot {
  const free = new FreeResources();
  for (const resource of agent.free.toWire()) free.add(resource);
  return { agent, free, total: 0 };
}

interface Place {
  readonly instance: Instance;
  slot: Slot;
}

/** Returns where the app's instances will be once its move in progress completes, youngest first. */
function placesOf(state: MarathonState, appId: AppId, slots: ReadonlyMap<string, Slot>): readonly Place[] {
  const move = state.rebalances.get(appId)?.move;
  return [...instancesOf(state, appId).values()]
    .filter((one) => isMeantToRun(one) && one.replaces === undefined)
    .sort((a, b) => b.stagedAt - a.stagedAt)
    .flatMap((instance) => {
      const slot = slots.get(instance.id === move?.instanceId ? move.agentId : instance.agentId);
      return slot === undefined ? [] : { instance, slot };
    });
}

class AppPlanner {
  readonly id: AppId;
  readonly moves: Move[] = [];
  lacksRoom = false;
  readonly #app: AppDefinition;
  readonly #roles: ReadonlySet<string>;
  readonly #places: readonly Place[];
  readonly #targets: readonly Slot[];

  constructor(state: MarathonState, { app, mayUse }: Candidate, slots: ReadonlyMap<string, Slot>) {
    this.id = app.id;
    this.#app = app;
    this.#roles = acceptedRolesOfApp(state, app);
    this.#places = placesOf(state, app.id, slots);
    this.#targets = [...slots.values()].filter(({ agent }) => mayUse(agent));
  }

  plan(countsTotals: boolean): void {
    this.lacksRoom = false;
    while (this.moves.length < maxMovesPerApp && this.#planMove(countsTotals));
  }

  #planMove(countsTotals: boolean): boolean {
    const bySlot = Map.groupBy(this.#places, ({ slot }) => slot);
    const rankOf = (slot: Slot, placement: Placement, leaving = 0): Rank => [
      placement.groupSize(slot.agent),
      (bySlot.get(slot)?.length ?? 0) - leaving,
      countsTotals ? slot.total - leaving : 0,
    ];
    const fullestFirst = [...bySlot].sort(
      ([a, onA], [b, onB]) => onB.length - onA.length || b.total - a.total,
    );
    for (const [source, places] of fullestFirst) {
      // An instance moves at most once.
      const place = places.find(({ instance }) => instance.agentId === source.agent.id);
      if (place === undefined) continue;
      const placement = this.#placementWithout(place);
      const current = rankOf(source, placement, 1);
      const better = this.#targets
        .map((slot) => ({ slot, rank: rankOf(slot, placement) }))
        .filter(
          ({ slot, rank }) => compareRanks(rank, current) < 0 && placement.against(slot.agent).length === 0,
        )
        .sort((a, b) => compareRanks(a.rank, b.rank) || a.slot.total - b.slot.total);
      const target = better.find(({ slot }) => this.#takeRoom(slot))?.slot;
      if (target === undefined) {
        this.lacksRoom ||= better.length > 0;
        continue;
      }
      const { id: agentId, host: to } = target.agent;
      this.moves.push({ instanceId: place.instance.id, from: place.instance.host, to, agentId });
      source.total -= 1;
      target.total += 1;
      place.slot = target;
      return true;
    }
    return false;
  }

  #placementWithout(place: Place): Placement {
    const placed = this.#places.filter((one) => one !== place).map(({ slot }) => slot.agent);
    // The known agents matter only for GROUP_BY's preference, which the ranks replace.
    return new Placement({ ...this.#app, placed, agents: [] });
  }

  #takeRoom({ free }: Slot): boolean {
    return typeof free.take(this.#app, this.#roles, () => 0) !== "string";
  }
}
