/**
 * Tracks which app list each host's bridge has applied. A draining instance is killed, and a deployment completes, only
 * after every bridge has applied a list with that change. A reload may be slow, and a bridge may be connected to an
 * unresponsive master.
 */
import type { Ingress, TrafficReport } from "../../traffic-report.ts";
import type { ReportSummary } from "../core/traffic/traffic.ts";
import type { Measurement } from "../model/autoscale.ts";
import { TrafficReports } from "./traffic-reports.ts";

/** A bridge fetches the apps at least twice a minute. One that is silent for this long is assumed to be down. */
const rememberedMs = 45_000;
/** Time for the bridges to find a new leader. Each retries after two seconds, and may try a dead host first. */
const findLeaderMs = 5_000;
/** A bridge that has not applied a change after this long counts as behind. Even a slow reload takes less time. */
const overdueMs = 15_000;
const maxProxies = 20_000;
const maxNameLength = 253;

interface BridgeStatus {
  readonly askedAt: number;
  /** When the bridge fetched the latest list that it has applied. */
  readonly servedAt: number;
  /** True if the bridge's HAProxy rejected the app list that the bridge last reported on. */
  readonly isRefused: boolean;
}

/** The state of all bridges. Times are on the leader's monotonic clock. */
export class BridgeTracker {
  readonly reports = new TrafficReports();
  readonly #onProgress: () => void;
  readonly #known = new Map<string, BridgeStatus>();
  #expectedUntil = Number.NEGATIVE_INFINITY;
  /** A bridge counts as behind if it has not applied all changes made up to this time. */
  #dueUntil = Number.NEGATIVE_INFINITY;

  /** `onProgress` is called for each traffic report, and when a bridge has applied a list. */
  constructor(onProgress: () => void = () => undefined) {
    this.#onProgress = onProgress;
  }

  addReport(report: TrafficReport, now: number): void {
    this.reports.add(report, now);
    this.#onProgress();
  }

  /**
   * Starts a grace period after a failover, in which no change counts as applied. The previous leader may have been
   * waiting for bridges that have not reconnected yet.
   */
  expect(now: number): void {
    this.#expectedUntil = now + findLeaderMs;
  }

  asks(name: string, now: number): void {
    const before = this.#known.get(name);
    if (name.length > maxNameLength || (before === undefined && this.#known.size >= maxProxies)) return;
    this.#known.set(name, { servedAt: Number.NEGATIVE_INFINITY, isRefused: false, ...before, askedAt: now });
  }

  /** Records that a bridge has applied the list that it fetched last. */
  serves(name: string, isRefused = false): void {
    const askedAt = this.#known.get(name)?.askedAt;
    if (askedAt !== undefined) this.#known.set(name, { askedAt, servedAt: askedAt, isRefused });
    this.#onProgress();
  }

  /**
   * Marks changes as overdue once a deployment has waited `overdueMs` for the bridges. `times` are the completion times
   * of the deployments that still wait.
   */
  awaitedBy(times: Iterable<number>, now: number): void {
    for (const at of times) if (now - at > overdueMs) this.#dueUntil = Math.max(this.#dueUntil, at);
  }

  /** True if the bridge's HAProxy rejected its latest app list, or has not applied an overdue change. */
  isBehind(name: string): boolean {
    const proxy = this.#known.get(name);
    return proxy !== undefined && (proxy.isRefused || proxy.servedAt < this.#dueUntil);
  }

  behind(): readonly string[] {
    return [...this.#known.keys()]
      .filter((name) => this.isBehind(name) || this.reports.isFaulty(name))
      .sort();
  }

  /** The ingress hosts whose bridges are running, sorted by name. */
  ingresses(now: number): readonly Ingress[] {
    return this.reports
      .ingresses()
      .filter(
        ({ host }) => now - (this.#known.get(host)?.askedAt ?? Number.NEGATIVE_INFINITY) <= rememberedMs,
      )
      .toSorted((a, b) => (a.host < b.host ? -1 : 1));
  }

  /**
   * Combines the bridges' traffic reports. Undefined if no bridge reports. After a failover, the summary stays empty
   * until all bridges have had time to reconnect.
   */
  summary(now: number): ReportSummary | undefined {
    if (now < this.#expectedUntil) return { traffic: new Map(), reachability: new Map() };
    return this.reports.summary(now, (name) => this.#known.get(name)?.askedAt);
  }

  /** Sums an app's requests per second over all hosts. */
  requestRateOf(id: string, now: number): Measurement {
    let total = 0;
    let missing = this.#known.size === 0 ? "no HAProxy reports requests" : undefined;
    for (const name of this.#known.keys()) {
      const rate = this.reports.requestRateAt(name, id, now);
      if (rate === undefined) missing = `HAProxy on ${name} does not report its requests`;
      else total += rate;
    }
    return { total, missing };
  }

  /** Returns the time up to which every bridge has applied all changes. Infinity if there are no bridges. */
  servedUntil(now: number): number {
    if (now < this.#expectedUntil) return Number.NEGATIVE_INFINITY;
    let until = Number.POSITIVE_INFINITY;
    for (const [name, { askedAt, servedAt }] of this.#known)
      if (now - askedAt > rememberedMs) this.#known.delete(name);
      else until = Math.min(until, servedAt);
    return until;
  }
}
