/**
 * Keeps each role's unused guarantee free on specific agents, whether or not the role's frameworks want offers. The
 * part kept free on one agent is a "slice".
 *
 * On each agent, a role claims its slice or the total of its offers, whichever is larger. After `update`, all claims
 * fit into the unreserved resources that no task uses. Other roles can therefore neither launch tasks in a slice nor
 * hold it in an offer.
 */
import { maxRunningTasks } from "../../protocol/agent-link.ts";
import { type Agent, type ClusterState, isOffering, isUnresponsive, type Offer } from "../cluster-state.ts";
import {
  type Amounts,
  addAmountsForKey,
  addTo,
  covers,
  noAmounts,
  shortfall,
  unreservedAmountsOf,
} from "./amounts.ts";
import { type HeadroomDemand, type Placement, placeHeadroom } from "./place-headroom.ts";

export type Offered = Pick<Offer, "frameworkId" | "role" | "resources">;

export interface QuotaUpdateContext {
  readonly state: ClusterState;
  readonly monotonic: number;
  readonly rescind: (offer: Offer) => void;
}

/**
 * How often all agents are searched for a way to keep a role's unused guarantee free on fewer agents. In between,
 * updates check only the agents that have changed or already keep resources free.
 */
const searchIntervalMs = 1_000;
/**
 * The maximum number of passes over the roles. Several are needed, because resources that one role releases can help a
 * role that was placed earlier.
 */
const maxPasses = 4;
/** The fraction of a role's unused guarantee that may remain without a usable place, to allow for rounding errors. */
const tolerance = 0.01;

const unplaced: Placement = { need: noAmounts, slices: new Map(), missing: noAmounts, unusable: 0 };

const isAsGood = (one: Placement, other: Placement): boolean =>
  covers(other.missing, one.missing) && one.unusable <= other.unusable + tolerance;
const isComplete = (placement: Placement): boolean => isAsGood(placement, unplaced);

const takesTasks = ({ agents }: ClusterState, agent: Agent): boolean =>
  agents.get(agent.id) === agent &&
  isOffering(agent) &&
  !isUnresponsive(agent) &&
  agent.tasks.size < maxRunningTasks;

export class Headroom {
  readonly #byRole = new Map<string, Placement>();
  readonly #byAgent = new Map<Agent, Map<string, Amounts>>();
  readonly #quotaRoleOf: (offer: Offered) => string;
  #searchedAt = Number.NEGATIVE_INFINITY;
  #searches = 0;

  constructor(quotaRoleOf: (offer: Offered) => string) {
    this.#quotaRoleOf = quotaRoleOf;
  }

  /** The part of the role's unused guarantee that is being kept free. */
  heldFor(role: string): Amounts {
    const { need, missing } = this.#byRole.get(role) ?? unplaced;
    return shortfall(need, missing);
  }

  /**
   * Returns the maximum that `role` may still be offered on the agent, in addition to the offers in `pending`.
   * Undefined if nothing is kept free for any role on the agent.
   */
  availableTo(role: string, agent: Agent, pending: readonly Offered[]): Amounts | undefined {
    if (!this.#byAgent.has(agent)) return undefined;
    const offered = this.#offeredByRole([...agent.offers, ...pending]);
    return addTo(this.#availableFor(role, agent, offered), offered.get(role) ?? noAmounts, -1);
  }

  update(turn: QuotaUpdateContext, demands: readonly HeadroomDemand[]): void {
    const searched = this.#nextToSearch(turn);
    // Start with the roles whose unused guarantee changed. The resources kept free for them are out of date, and they
    // have first claim on the resources that their ended tasks freed.
    const ordered = demands.toSorted((a, b) => Number(this.#hasChanged(b)) - Number(this.#hasChanged(a)));
    for (let pass = 0, isSettled = false; pass < maxPasses && !isSettled; pass++) {
      let isAnyShort = false;
      isSettled = true;
      for (const demand of ordered) {
        const placement = this.#place(turn.state, demand, pass === 0 && demand.role === searched);
        if (this.#hold(turn, demand.role, placement) && isAnyShort) isSettled = false;
        isAnyShort ||= !isComplete(placement);
      }
    }
  }

  /**
   * Returns the role for which all agents are searched now, if any. Roles are searched round-robin, so that the cost of
   * an allocation does not grow with the number of roles.
   */
  #nextToSearch({ state, monotonic }: QuotaUpdateContext): string | undefined {
    if (state.dirty.size === 0 || monotonic - this.#searchedAt < searchIntervalMs) return undefined;
    this.#searchedAt = monotonic;
    const improvable = [...this.#byRole].filter(([, one]) => one.slices.size > 1 || !isComplete(one));
    return improvable[this.#searches++ % improvable.length]?.[0];
  }

  #hasChanged({ role, need }: HeadroomDemand): boolean {
    const before = (this.#byRole.get(role) ?? unplaced).need;
    return !covers(before, need) || !covers(need, before);
  }

  #place(state: ClusterState, demand: HeadroomDemand, isSearchDue: boolean): Placement {
    if (demand.need.size === 0) return unplaced;
    const { role } = demand;
    const before = this.#byRole.get(role) ?? unplaced;
    const mustSearch = before === unplaced || isSearchDue;
    const mayImprove = mustSearch || (!isComplete(before) && state.dirty.size > 0);
    if (!mayImprove && !this.#hasChanged(demand) && this.#isIntact(state, role, before)) return before;
    const placeOn = (agents: Iterable<Agent>, roomOn: (agent: Agent) => Amounts): Placement =>
      placeHeadroom(
        demand,
        [...agents]
          .filter((agent) => takesTasks(state, agent))
          .map((agent) => ({ agent, room: roomOn(agent), isHeld: before.slices.has(agent) })),
      );
    const besideOffers = (agent: Agent): Amounts => this.#availableFor(role, agent);
    const nearby = new Set([...before.slices.keys(), ...state.dirty]);
    const local = mustSearch ? undefined : placeOn(nearby, besideOffers);
    const isLocal = local !== undefined && isAsGood(local, before);
    const agents = isLocal ? nearby : [...state.agents.values()];
    const unoffered = isLocal ? local : placeOn(agents, besideOffers);
    if (isComplete(unoffered)) return unoffered;
    // Rescind offers only as a last resort, because that fails any launch already sent for them.
    const rescinding = placeOn(agents, (agent) => this.#availableFor(role, agent, new Map()));
    return isAsGood(unoffered, rescinding) ? unoffered : rescinding;
  }

  #isIntact(state: ClusterState, role: string, { slices }: Placement): boolean {
    for (const [agent, slice] of slices)
      if (
        !takesTasks(state, agent) ||
        (state.dirty.has(agent) && !covers(this.#availableFor(role, agent), slice))
      )
        return false;
    return true;
  }

  /**
   * Records the resources now kept free for a role on each agent, and rescinds other roles' offers that overlap them.
   * Returns whether the role released any resources.
   */
  #hold(turn: QuotaUpdateContext, role: string, placement: Placement): boolean {
    const before = this.#byRole.get(role) ?? unplaced;
    if (placement === before) return false;
    this.#byRole.set(role, placement);
    let hasReleased = false;
    for (const [agent, slice] of before.slices) {
      this.#byAgent.get(agent)?.delete(role);
      if (this.#byAgent.get(agent)?.size === 0) this.#byAgent.delete(agent);
      if (covers(placement.slices.get(agent), slice) || !takesTasks(turn.state, agent)) continue;
      turn.state.dirty.add(agent);
      hasReleased = true;
    }
    for (const [agent, slice] of placement.slices) {
      this.#byAgent.getOrInsert(agent, new Map()).set(role, slice);
      for (const offer of [...agent.offers])
        if (this.#quotaRoleOf(offer) !== role && !covers(this.#availableFor(role, agent), slice))
          turn.rescind(offer);
    }
    return hasReleased;
  }

  #offeredByRole(offers: Iterable<Offered>): ReadonlyMap<string, Amounts> {
    const offered = new Map<string, Map<string, number>>();
    for (const offer of offers)
      addAmountsForKey(offered, this.#quotaRoleOf(offer), unreservedAmountsOf(offer.resources));
    return offered;
  }

  /** The unreserved amounts that no task uses and no other role claims. */
  #availableFor(
    role: string,
    agent: Agent,
    offered = this.#offeredByRole(agent.offers),
  ): Map<string, number> {
    const room = addTo(new Map(unreservedAmountsOf(agent.total)), unreservedAmountsOf(agent.used), -1);
    for (const [other, amounts] of offered) if (other !== role) addTo(room, amounts, -1);
    for (const [other, slice] of this.#byAgent.get(agent) ?? [])
      if (other !== role) addTo(room, shortfall(slice, offered.get(other)), -1);
    return room;
  }
}
