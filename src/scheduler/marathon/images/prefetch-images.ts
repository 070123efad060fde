/**
 * Has agents pull the images of a deployment's later steps while its first steps, such as a migration, run. Only built
 * images qualify, because their tags never change and they need no credentials. A launch still pulls what is missing.
 */
import { isBuiltImage } from "../../image-store.ts";
import type { MarathonEvent } from "../core/draft.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import { ensureImageOn } from "../driver/inspect-on-agents.ts";
import type { Deployment } from "../model/deployment.ts";
import type { AgentClient } from "../volumes/agent-client.ts";

/** More pulls would compete for the registry with those that the current step needs. */
const maxPulls = 10;

export interface Prefetch {
  readonly agentId: string;
  readonly image: string;
}

/** Chooses the agents that run the old instances: volumes keep an app there, and they have its other layers. Pure. */
export function plannedPrefetches(state: MarathonState, { steps, currentStep }: Deployment): Prefetch[] {
  const planned = new Map<string, Prefetch>();
  for (const { action, app } of steps.slice(currentStep + 1).flat()) {
    const image = state.apps.get(app)?.container?.docker?.image;
    if (action !== "RestartApplication" || image === undefined || !isBuiltImage(image)) continue;
    for (const { agentId, condition } of instancesOf(state, app).values()) {
      if (condition === "running") planned.set(`${agentId} ${image}`, { agentId, image });
      if (planned.size >= maxPulls) return [...planned.values()];
    }
  }
  return [...planned.values()];
}

export class ImagePrefetcher {
  readonly #agents: Pick<AgentClient, "list" | "tls">;
  readonly #log: (line: string) => void;
  readonly #stopped = new AbortController();
  /** Identifies deployments by their steps, which stay the same object while they advance. */
  readonly #seen = new WeakSet<Deployment["steps"]>();

  constructor(agents: Pick<AgentClient, "list" | "tls">, log: (line: string) => void) {
    this.#agents = agents;
    this.#log = log;
  }

  /** Never rejects. */
  async observe({ eventType, id }: MarathonEvent, state: MarathonState): Promise<void> {
    const deployment = eventType === "deployment_info" ? state.deployments.get(String(id)) : undefined;
    if (deployment === undefined || this.#seen.has(deployment.steps)) return;
    this.#seen.add(deployment.steps);
    try {
      await this.#pull(plannedPrefetches(state, deployment));
    } catch (error) {
      this.#log(`cannot prefetch the images of deployment ${id}: ${String(error)}`);
    }
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #pull(planned: readonly Prefetch[]): Promise<void> {
    if (planned.length === 0) return;
    const agents = await this.#agents.list();
    const pull = async ({ agentId, image }: Prefetch): Promise<void> => {
      const agent = agents.find(({ id, acceptsTasks }) => id === agentId && acceptsTasks);
      const problem =
        agent && (await ensureImageOn(agent, { image, tls: this.#agents.tls }, this.#stopped.signal));
      if (problem !== undefined) this.#log(`cannot prefetch ${image} on ${agent?.host}: ${problem}`);
    };
    await Promise.all(planned.map(pull));
  }
}
