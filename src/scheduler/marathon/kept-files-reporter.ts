/** Reports to the agents which stopped containers' files are still wanted, during one leadership term. */
import pLimit from "p-limit";
import type { Clock } from "../../base/time/clock.ts";
import { startInterval, type Timer } from "../../base/time/timers.ts";
import { requestJson } from "../http/client/request-json.ts";
import { keptFilesPath, type WantedFiles } from "../mesos/protocol/kept-files.ts";
import { wantedCountsOn, wantedKeysOf } from "./core/instances/kept-files.ts";
import type { MarathonState } from "./core/state.ts";
import type { Agent, AgentClient } from "./volumes/agent-client.ts";

export interface KeptFilesReporterOptions {
  readonly state: () => MarathonState;
  readonly agents: AgentClient;
  readonly clock: Clock;
}

const intervalMs = 5_000;
/** An unchanged report is repeated this often, for containers that Marathon does not know and agents that failed. */
const repeatMs = 5 * 60_000;
const timeoutMs = 10_000;
const maxConcurrentReports = 16;

export class KeptFilesReporter {
  readonly #options: KeptFilesReporterOptions;
  readonly #timer: Timer;
  #isStopped = false;
  #reported: { readonly snapshot: string; readonly at: number } | undefined;
  #isBusy = false;

  constructor(options: KeptFilesReporterOptions) {
    this.#options = options;
    this.#timer = startInterval(intervalMs, () => void this.#round());
  }

  stop(): void {
    this.#timer.stop();
    this.#isStopped = true;
  }

  /** Never rejects. */
  async #round(): Promise<void> {
    const { agents, clock } = this.#options;
    const state = this.#options.state();
    if (this.#isBusy || state.settings.isUpstreamMesos || !state.link.connected) return;
    const wanted = wantedKeysOf(state);
    if (wanted.length === 0 && state.projects.size === 0 && this.#reported === undefined) return;
    // A destroyed service's container can be removed only after its deployment has stopped it.
    const [snapshot, at] = [JSON.stringify([wanted, state.deployments.size]), clock.monotonic()];
    if (snapshot === this.#reported?.snapshot && at - this.#reported.at < repeatMs) return;
    this.#isBusy = true;
    const listed = await agents.list().catch(() => undefined);
    await pLimit(maxConcurrentReports).map(listed ?? [], (agent) => this.#report(agent));
    if (listed !== undefined) this.#reported = { snapshot, at };
    this.#isBusy = false;
  }

  /** Reads the state again, because an outdated report would discard the files of a newer release. */
  async #report(agent: Agent): Promise<void> {
    const { agents } = this.#options;
    const state = this.#options.state();
    const { frameworkId } = state;
    // The keys of an unreadable app are unknown.
    if (frameworkId === undefined || state.unreadable.size > 0 || this.#isStopped) return;
    const json: WantedFiles = { frameworkId, counts: wantedCountsOn(wantedKeysOf(state), agent.id) };
    const url = agents.urlOf(agent, keptFilesPath);
    await requestJson({ url, method: "POST", json, tls: agents.tls?.hosts, timeoutMs }).catch(
      () => undefined,
    );
  }
}
