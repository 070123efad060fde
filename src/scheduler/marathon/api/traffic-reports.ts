/** Combines the bridges' traffic reports. Times are on the leader's monotonic clock. */
import {
  healthCheckFailedPrefix,
  type Ingress,
  type InstanceReport,
  type TrafficReport,
} from "../../traffic-report.ts";
import type { Reachability, ReportSummary, Traffic } from "../core/traffic/traffic.ts";
import { sumResponses } from "../model/canary.ts";
import type { InstanceId } from "../model/instance.ts";

/**
 * A bridge's report is ignored after this long, and its host counts as dead. The time is enough for a bridge to restart
 * or to find another master.
 */
const staleMs = 15_000;
const maxBridges = 20_000;

interface Received extends Omit<TrafficReport, "instances"> {
  readonly at: number;
  readonly instances: ReadonlyMap<InstanceId, InstanceReport>;
}

type Counters = Pick<Traffic, "responses" | "serverErrors">;
const zero: Counters = { responses: 0, serverErrors: 0 };

export class TrafficReports {
  readonly #latest = new Map<string, Received>();
  readonly #totals = new Map<InstanceId, Counters>();

  add(report: TrafficReport, now: number): void {
    const previous = this.#latest.get(report.proxy);
    if (previous === undefined && this.#latest.size >= maxBridges) return;
    const instances = new Map(report.instances.map((one) => [one.id, one]));
    for (const [id, current] of instances) {
      const before = previous?.instances.get(id) ?? current;
      const total = this.#totals.get(id) ?? zero;
      // Ignore a decrease, which means that the bridge restarted and reset its counters.
      const sum = (key: keyof Counters): number => total[key] + Math.max(0, current[key] - before[key]);
      this.#totals.set(id, { responses: sum("responses"), serverErrors: sum("serverErrors") });
    }
    this.#latest.set(report.proxy, { ...report, at: now, instances });
  }

  isFaulty(proxy: string): boolean {
    return this.#latest.get(proxy)?.isFaulty === true;
  }

  /** Undefined if the bridge has not reported the app's requests per second lately. */
  requestRateAt(proxy: string, id: string, now: number): number | undefined {
    const report = this.#latest.get(proxy);
    if (report === undefined || now - report.at >= staleMs) return undefined;
    return report.rates?.find(({ app }) => app === id)?.perSecond;
  }

  ingresses(): readonly Ingress[] {
    return [...this.#latest.values()].flatMap(({ proxy, ingress }) =>
      ingress ? { host: proxy, ...ingress } : [],
    );
  }

  /** Drops the counters of instances that no longer exist. */
  prune(exists: (id: InstanceId) => boolean): void {
    for (const id of this.#totals.keys()) if (!exists(id)) this.#totals.delete(id);
  }

  /**
   * Combines the latest reports of all bridges. `askedAt` returns when a bridge last fetched the apps, or undefined if
   * the bridge is gone. The result is undefined if no remaining bridge reports.
   */
  summary(now: number, askedAt: (proxy: string) => number | undefined): ReportSummary | undefined {
    const all = [...this.#latest.values()];
    const fresh = all.filter(({ at }) => now - at < staleMs);
    if (fresh.length === 0 && all.every(({ proxy }) => askedAt(proxy) === undefined)) return undefined;
    const expected = all
      .filter(({ proxy, at }) => now - at >= staleMs && now - (askedAt(proxy) ?? at) < staleMs)
      .map((report): Received => ({ ...report, instances: new Map() }));
    const live = [...fresh, ...expected];
    const traffic = new Map<InstanceId, Traffic>();
    for (const { at, instances } of fresh)
      for (const [id, { open, oldestRequestMs }] of instances) {
        const sum = traffic.get(id) ?? { open: 0, ...(this.#totals.get(id) ?? zero) };
        const oldestRequestAt =
          oldestRequestMs === undefined
            ? sum.oldestRequestAt
            : Math.min(at - oldestRequestMs, sum.oldestRequestAt ?? at);
        traffic.set(id, { ...sum, open: sum.open + open, oldestRequestAt });
      }
    const reachability = new Map([...traffic.keys()].map((id) => [id, reachabilityOf(id, live)]));
    const reached = new Map<InstanceId, boolean>();
    for (const id of traffic.keys()) {
      const isReached = reachedBy(id, live);
      if (isReached !== undefined) reached.set(id, isReached);
    }
    return { traffic, reachability, reached, recent: recentResponsesIn(fresh) };
  }
}

function recentResponsesIn(reports: readonly Received[]): ReadonlyMap<string, Counters> {
  const byApp = Map.groupBy(
    reports.flatMap(({ recent = [] }) => recent),
    ({ app }) => app,
  );
  return new Map([...byApp].map(([app, counts]) => [app, sumResponses(counts)]));
}

function reachedBy(id: InstanceId, reports: readonly Received[]): boolean | undefined {
  if (reports.some(({ instances }) => instances.get(id)?.status === "up")) return true;
  const routing = reports
    .filter(({ isFaulty }) => !isFaulty)
    .map(({ instances }) => instances.get(id))
    .filter((one) => one?.status !== "unrouted");
  return routing.length > 0 && routing.every((one) => one?.problem?.startsWith(healthCheckFailedPrefix))
    ? false
    : undefined;
}

/**
 * Decides from the bridges' reports whether an instance is reachable. Every working ingress host must reach it. If all
 * ingress hosts are faulty, one of them is enough. If no ingress host routes to the instance, any one other host is
 * enough.
 */
function reachabilityOf(id: InstanceId, reports: readonly Received[]): Reachability {
  const statusAt = ({ instances }: Received) => instances.get(id)?.status ?? "pending";
  const routing = reports.filter((report) => statusAt(report) !== "unrouted");
  const ingresses = routing.filter(({ isIngress }) => isIngress);
  const working = ingresses.filter(({ isFaulty }) => !isFaulty);
  const deciding = [working, ingresses, routing].find(({ length }) => length > 0) ?? [];
  const isUp = (report: Received): boolean => statusAt(report) === "up";
  if (deciding.every(isUp) || (deciding !== working && deciding.some(isUp))) return "ok";
  const failing = deciding.find((report) => statusAt(report) === "down");
  if (failing === undefined) return "pending";
  return {
    problem: `HAProxy on ${failing.proxy} ${failing.instances.get(id)?.problem ?? healthCheckFailedPrefix}`,
  };
}
