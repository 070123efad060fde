/** Keeps each app's responses of the last two minutes. Times come from a monotonic clock. */
import type { TrafficReport } from "../../traffic-report.ts";
import type { ResponseCounts } from "./count-responses.ts";
import type { BackendStats } from "./haproxy-stats.ts";
import { ResponseTotals } from "./response-totals.ts";

/** Long enough to measure a quiet site's error rate, and short enough to reflect an outage that has just begun. */
const windowMs = 120_000;
const intervalMs = 5_000;

export class RecentResponses {
  readonly #totals = new ResponseTotals();
  /** Copies of the totals, oldest first. */
  #history: readonly { readonly at: number; readonly byApp: ReadonlyMap<string, ResponseCounts> }[] = [];

  isDue(now: number): boolean {
    return now - (this.#history.at(-1)?.at ?? Number.NEGATIVE_INFINITY) >= intervalMs;
  }

  add(backends: readonly BackendStats[], now: number): void {
    this.#totals.add(backends);
    if (!this.isDue(now)) return;
    const byApp = structuredClone(this.#totals.byApp);
    this.#history = [...this.#history.filter(({ at }) => now - at <= windowMs), { at: now, byApp }];
  }

  /** The apps' responses per second between the last two copies. Undefined if those are missing or outdated. */
  ratesOf(apps: readonly string[], now: number): TrafficReport["rates"] {
    const [first, last] = [this.#history.at(-2), this.#history.at(-1)];
    if (first === undefined || last === undefined || now - last.at >= 2 * intervalMs) return undefined;
    return apps.map((app) => {
      const added = (last.byApp.get(app)?.responses ?? 0) - (first.byApp.get(app)?.responses ?? 0);
      return { app, perSecond: (Math.max(0, added) * 1000) / (last.at - first.at) };
    });
  }

  /** Undefined if this host has not served the app. */
  of(app: string): NonNullable<TrafficReport["recent"]>[number] | undefined {
    const [first, last] = [this.#history[0]?.byApp.get(app), this.#totals.byApp.get(app)];
    if (last === undefined) return undefined;
    const increase = (key: keyof ResponseCounts): number => Math.max(0, last[key] - (first?.[key] ?? 0));
    return { app, responses: increase("responses"), serverErrors: increase("serverErrors") };
  }
}
