/**
 * Detects dead hosts sooner than Mesos does, by connecting to each agent's port. A refused connection counts as a
 * response, and the kernel accepts one for a stalled agent. So only a host that is off or partitioned is silent.
 */
import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../base/time/clock.ts";
import { type Probe, probe as probeForReal } from "../../http/client/probe.ts";
import type { AgentSilence, KnownAgent, MarathonState } from "../core/state.ts";

/** An agent is silent if probes that began this far apart have failed, and all between them. */
const silenceMs = 12_000;
const timeoutMs = 1_500;
const intervalMs = 2_000;
/** Limits a large cluster to 100 probes per second. A failing agent is still probed as often as possible. */
const intervalMsPerAgent = 10;

interface WatchedAgent {
  /** The start of the next probe. Infinity while one is running. */
  nextAt: number;
  /** The start of the last completed probe. Undefined until the first response, because a firewall may drop all. */
  probedAt?: number;
  failingSince?: number | undefined;
}

export class AgentWatch {
  readonly #clock: Clock;
  readonly #probe: Probe;
  readonly #watched = new Map<string, WatchedAgent>();
  #silence: AgentSilence | undefined;

  constructor(clock: Clock, probe = probeForReal) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** Starts the probes that are due. Returns the same object as long as nothing changes, and undefined if all is well. */
  poll({ agents }: Pick<MarathonState, "agents">): AgentSilence | undefined {
    const now = this.#clock.monotonic();
    const everyMs = Math.max(intervalMs, agents.size * intervalMsPerAgent);
    for (const id of this.#watched.keys()) if (!agents.has(id)) this.#watched.delete(id);
    for (const [id, { address }] of agents) {
      if (address === undefined) continue;
      const agent = this.#watched.get(id) ?? { nextAt: now + this.#watched.size * intervalMsPerAgent };
      this.#watched.set(id, agent);
      if (agent.nextAt <= now) void this.#check(agent, address, everyMs);
    }
    const next = this.#judge(now);
    if (!isDeepStrictEqual(next, this.#silence)) this.#silence = next;
    return this.#silence;
  }

  async #check(
    agent: WatchedAgent,
    address: NonNullable<KnownAgent["address"]>,
    everyMs: number,
  ): Promise<void> {
    const startedAt = this.#clock.monotonic();
    agent.nextAt = Number.POSITIVE_INFINITY;
    const { failure, isRefused, isMissed } = await this.#probe({
      ...address,
      protocol: "TCP",
      path: "",
      timeoutMs,
    });
    const hasResponded = failure === undefined || isRefused === true;
    const counts = hasResponded || (isMissed !== true && agent.probedAt !== undefined);
    agent.nextAt = startedAt + (hasResponded || !counts ? everyMs : 0);
    if (!counts) return;
    agent.probedAt = startedAt;
    agent.failingSince = hasResponded ? undefined : (agent.failingSince ?? startedAt);
  }

  #judge(now: number): AgentSilence | undefined {
    const recent = [...this.#watched].filter(
      ([, { probedAt }]) => probedAt !== undefined && now - probedAt < silenceMs,
    );
    const failing = recent.filter(([, { failingSince }]) => failingSince !== undefined);
    const isCutOff = failing.length > recent.length / 2;
    // Start over, or the agents that respond last after a partition would count as silent.
    if (isCutOff) for (const [, agent] of failing) agent.failingSince = now;
    const silent = failing.filter(
      ([, { probedAt = 0, failingSince = now }]) => probedAt - failingSince >= silenceMs,
    );
    return isCutOff || silent.length > 0
      ? { isCutOff, agentIds: new Set(silent.map(([id]) => id)) }
      : undefined;
  }
}
