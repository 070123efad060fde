/** Measures the load of autoscaled apps during one leadership term, and passes it to the core. */
import pLimit from "p-limit";
import type { Clock } from "../../../base/time/clock.ts";
import { startInterval, type Timer } from "../../../base/time/timers.ts";
import { requestJson } from "../../http/client/request-json.ts";
import type { BridgeTracker } from "../api/bridge-tracker.ts";
import { measureIntervalMs } from "../core/autoscale/policy.ts";
import { instancesOf } from "../core/state.ts";
import type { Engine } from "../engine.ts";
import type { AppId } from "../model/app.ts";
import type { Load } from "../model/autoscale.ts";
import type { Agent, AgentClient } from "../volumes/agent-client.ts";
import { type CpuCounters, cpuCountersIn, measureCpu } from "./measure-cpu.ts";

export interface LoadWatchOptions {
  readonly engine: Pick<Engine, "state" | "post">;
  readonly agents: Pick<AgentClient, "list" | "urlOf" | "tls">;
  readonly proxies: Pick<BridgeTracker, "requestRateOf">;
  readonly clock: Clock;
  readonly log: (line: string) => void;
}

const agentTimeoutMs = 3_000;
const maxRequestsAtOnce = 100;

export class LoadWatch {
  readonly #options: LoadWatchOptions;
  readonly #timer: Timer;
  /** Listing the agents is slow in a large cluster, so it is repeated only for an unknown or unresponsive one. */
  #agents = new Map<string, Agent>();
  #counters: CpuCounters = new Map();
  #isBusy = false;

  constructor(options: LoadWatchOptions) {
    this.#options = options;
    this.#timer = startInterval(measureIntervalMs, () => void this.round());
  }

  stop(): void {
    this.#timer.stop();
  }

  /** Never rejects. */
  async round(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    await this.#measure().catch((error) => this.#options.log(`cannot measure the load: ${String(error)}`));
    this.#isBusy = false;
  }

  async #measure(): Promise<void> {
    const { engine, proxies, clock } = this.#options;
    const apps = [...engine.state.apps.values()].filter(({ autoscale }) => autoscale !== undefined);
    if (apps.length === 0) return;
    const agentIds = apps
      .filter(({ autoscale }) => autoscale?.cpus !== undefined)
      .flatMap(({ id }) => [...instancesOf(engine.state, id).values()].map(({ agentId }) => agentId));
    const [before, after] = [this.#counters, await this.#readCounters([...new Set(agentIds)])];
    this.#counters = after;
    const now = clock.monotonic();
    const loads = apps.map(({ id, autoscale }): [AppId, Load] => [
      id,
      {
        cpus: autoscale?.cpus ? measureCpu(engine.state, id, { before, after, now }) : undefined,
        requests: autoscale?.requests ? proxies.requestRateOf(id, now) : undefined,
      },
    ]);
    engine.post({ type: "load", loads: new Map(loads) });
  }

  async #readCounters(agentIds: readonly string[]): Promise<CpuCounters> {
    const { agents } = this.#options;
    if (agentIds.some((id) => !this.#agents.has(id)))
      for (const agent of await agents.list().catch(() => [])) this.#agents.set(agent.id, agent);
    const found = await pLimit(maxRequestsAtOnce).map(agentIds, async (id) => {
      const agent = this.#agents.get(id);
      if (agent === undefined) return [];
      const url = agents.urlOf(agent, "/monitor/statistics");
      const request = requestJson({ url, tls: agents.tls?.hosts, timeoutMs: agentTimeoutMs });
      const response = await request.catch(() => undefined);
      if (response === undefined) this.#agents.delete(id);
      return cpuCountersIn(response?.json);
    });
    return new Map(found.flat());
  }
}
