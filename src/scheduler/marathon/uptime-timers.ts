/** Wakes a deployment when a new instance reaches its minimum uptime, so that it need not wait for the next tick. */
import { startTimer, type Timer } from "../../base/time/timers.ts";
import type { MarathonEvent } from "./core/draft.ts";
import { needsMinUptime } from "./core/instances/readiness.ts";
import type { MarathonState } from "./core/state.ts";
import type { AppId } from "./model/app.ts";
import { minUptimeMs } from "./model/instance.ts";

/** Each timer causes a decision. Ticks serve the instances that get no timer. */
const maxTimers = 10;
/** Node's timers may fire a millisecond before the monotonic clock has advanced as far. */
const slackMs = 2;

export class UptimeTimers {
  readonly #timers = new Set<Timer>();
  readonly #onDue: (appId: AppId) => void;

  constructor(onDue: (appId: AppId) => void) {
    this.#onDue = onDue;
  }

  observe({ taskStatus, appId }: MarathonEvent, state: MarathonState): void {
    if (taskStatus !== "TASK_RUNNING" || typeof appId !== "string" || this.#timers.size >= maxTimers) return;
    const app = state.apps.get(appId);
    if (!state.deploying.has(appId) || app?.runToCompletion || !needsMinUptime(state, app)) return;
    const timer = startTimer(minUptimeMs + slackMs, () => {
      this.#timers.delete(timer);
      this.#onDue(appId);
    });
    this.#timers.add(timer);
  }

  stop(): void {
    for (const timer of this.#timers) timer.stop();
    this.#timers.clear();
  }
}
