/** Finds an agent with room for a volume set and its apps. */

import { isPreviewApp } from "../../preview-label.ts";
import { Placement } from "../core/placement/constraints.ts";
import { previewInstancesOf } from "../core/previews/evict-previews.ts";
import { dataPathsOf, hostPathAgentsOf } from "../core/projects/host-path-agents.ts";
import type { MarathonState } from "../core/state.ts";
import { activeReservations, amountsToReserve } from "../core/volumes/reservations.ts";
import { hostOf, type VolumeSet } from "../core/volumes/volume-sets.ts";
import { summarizeReasons } from "../core/wait-reasons/summarize-reasons.ts";
import { apiError } from "../model/api-error.ts";
import { type Amounts, amountNames, type LocalVolume, noAmounts } from "../model/reservation.ts";
import type { Agent, AgentClient } from "./agent-client.ts";

export interface HostRequest {
  readonly set: VolumeSet;
  /** The volumes to create. */
  readonly volumes: readonly LocalVolume[];
  /** The only acceptable host. */
  readonly to: string | undefined;
  readonly avoid: readonly string[];
  /** The set's own host does not respond. */
  readonly isLost?: boolean;
}

const units: Readonly<Record<keyof Amounts, string>> = {
  cpus: "CPUs",
  mem: "MiB of memory",
  disk: "MiB of disk",
  gpus: "GPUs",
};

/** Chooses hosts for the sets of one request, and remembers what it has promised to the earlier ones. */
export class HostChooser {
  readonly #state: MarathonState;
  readonly #agents: readonly Agent[];
  readonly #client: Pick<AgentClient, "volumesOn">;
  readonly #chosen: { readonly agent: Agent; readonly owner: string; readonly need: Amounts }[] = [];

  constructor(state: MarathonState, agents: readonly Agent[], client: Pick<AgentClient, "volumesOn">) {
    this.#state = state;
    this.#agents = agents;
    this.#client = client;
  }

  /** Prefers the set's own host, and then the one with the most free memory. Throws ApiError 409. */
  async choose(request: HostRequest): Promise<Agent> {
    const { set, to, avoid } = request;
    const candidates = this.#agents
      .filter(({ host }) => (to === undefined ? !avoid.includes(host) : host === to))
      .toSorted(
        (a, b) =>
          Number(isHome(set, b)) - Number(isHome(set, a)) || this.#free(b, "mem") - this.#free(a, "mem"),
      );
    const reasons = [];
    for (const agent of candidates) {
      const need = needOn(agent, request);
      const problem =
        this.#problemOn(agent, request, need) ??
        ((await this.#client.volumesOn(agent)) === undefined ? "the agent is not responding" : undefined);
      if (problem === undefined) {
        this.#chosen.push({ agent, owner: set.owner, need });
        return agent;
      }
      reasons.push({ host: agent.host, kind: problem, words: () => problem });
    }
    const names = this.#agents.slice(0, 20).map(({ host }) => host);
    const none =
      to === undefined
        ? "there is no other agent"
        : `${to} is not a registered agent; they are ${names.join(", ")}`;
    throw apiError(409, `No host can take ${set.key}: ${summarizeReasons(reasons).join("; ") || none}`);
  }

  #free(agent: Agent, name: keyof Amounts): number {
    const promised = this.#chosen.filter((one) => one.agent === agent);
    return promised.reduce((left, { need }) => left - need[name], agent.free.scalar(name));
  }

  #problemOn(agent: Agent, { set, to, isLost }: HostRequest, need: Amounts): string | undefined {
    if (!agent.acceptsTasks) return "the agent is drained or disconnected";
    const placed =
      set.instance === undefined
        ? []
        : [
            ...activeReservations(this.#state, set.owner).filter((one) => one.ordinal !== set.instance),
            ...this.#chosen.flatMap((one) => (one.owner === set.owner ? one.agent : [])),
          ];
    const excluded = set.apps.find(
      (app) => new Placement({ ...app, placed, agents: [] }).against(agent).length > 0,
    );
    if (excluded !== undefined && !isHome(set, agent))
      return `the constraints of ${excluded.id} exclude it; change them first`;
    // The host paths of a lost host are restored beside the volumes.
    const follows = (host: string): boolean => isLost === true && to !== undefined && host === hostOf(set);
    const tied = set.apps.find((app) =>
      hostPathAgentsOf(this.#state, app).some((host) => host !== agent.host && !follows(host)),
    );
    if (tied !== undefined && !isHome(set, agent) && set.hostPaths === undefined)
      return `${tied.id} also has files in ${dataPathsOf(this.#state, tied).join(", ")}, which do not move; stop it, copy them, and name the host in x-provision.constraints`;
    // Previews are stopped once the apps wait for their resources. A volume's own reservation cannot wait for that.
    const yielding =
      set.instance === undefined && !set.apps.some(isPreviewApp)
        ? previewInstancesOf(this.#state).filter(({ instance }) => instance.agentId === agent.id)
        : [];
    const lacks = amountNames.flatMap((name) => {
      const room = yielding.reduce((sum, { holds }) => sum + holds[name], this.#free(agent, name));
      const missing = Math.round((need[name] - room) * 1000) / 1000;
      return need[name] > 0 && missing > 0 ? `${missing} ${units[name]}` : [];
    });
    return lacks.length === 0 ? undefined : `needs another ${lacks.join(" and ")}`;
  }
}

const isHome = ({ reservations, hostPaths }: VolumeSet, { id, host }: Agent): boolean =>
  reservations[0]?.agentId === id || hostPaths?.host === host;

/** On the set's own host, the apps take over the resources that they have now. */
function needOn(agent: Agent, { set, volumes }: HostRequest): Amounts {
  const total = { ...noAmounts, disk: volumes.reduce((sum, { sizeMb }) => sum + sizeMb, 0) };
  for (const app of isHome(set, agent) ? [] : set.apps) {
    const count = set.instance === undefined ? app.instances : Math.min(1, app.instances);
    for (const name of amountNames) total[name] += count * amountsToReserve(app, volumes)[name];
  }
  return total;
}

/** Marathon learns of a host's new agent ID only from an offer, so the host's name counts too. */
export const homeOf = (set: VolumeSet, all: readonly Agent[]): Agent | undefined =>
  all.find(({ id }) => id === set.reservations[0]?.agentId) ?? all.find(({ host }) => host === hostOf(set));
