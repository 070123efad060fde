/**
 * Runs the checks that Marathon performs itself: HTTP, HTTPS and TCP health checks, and readiness checks. On each tick
 * it reads the state, starts the checks that are due, and reports the results. The core interprets them.
 */

import type { Clock } from "../../../base/time/clock.ts";
import { startInterval, startTimer, type Timer } from "../../../base/time/timers.ts";
import { type Probe, probe as probeForReal, startupProbeDelayMs } from "../../http/client/probe.ts";
import type { HealthResult, ReadinessResult } from "../core/instances/handle-checks.ts";
import { checksOf, effectiveDefinitionOf } from "../core/instances/readiness.ts";
import type { MarathonState } from "../core/state.ts";
import {
  type AppDefinition,
  type AppId,
  type HealthCheck,
  isRunByAgent,
  portsOf,
  usesHostNetwork,
} from "../model/app.ts";
import { type Instance, isMeantToRun } from "../model/instance.ts";

export interface ProberOptions {
  readonly state: () => MarathonState | undefined;
  readonly onHealth: (result: HealthResult) => void;
  readonly onReadiness: (result: ReadinessResult) => void;
  /** Called on an internal error while checking one of the app's instances. */
  readonly onFault: (appId: AppId, error: unknown) => void;
  readonly clock: Clock;
  readonly probe?: Probe;
}

const probeTickMs = 250;
/** While an instance is starting, extra turns run at this interval, unless there are many instances to visit. */
const quickTurnMs = 50;
const maxInstancesForQuickTurns = 1_000;
const newInstanceMs = 2_000;
/** Further new instances get no probe before their delay has passed. */
const maxEarlyChecks = 50;
const maxRunningProbes = 1_024;
const maxRunningProbesOfApp = 256;
const shortestIntervalMs = 100;
/**
 * Checks that have not passed yet are probed faster, but share a budget of 400 probes per second: each adds this much
 * to their interval.
 */
const awaitedIntervalMsEach = 2.5;

interface TimedCheck {
  readonly key: string;
  readonly instance: Instance;
  /** The time after the instance starts running in which only a success counts. */
  readonly delayMs: number;
  readonly intervalMs: number;
  /** True if the check has not passed yet and is within its grace period. A deployment may be waiting for it. */
  readonly isAwaited: boolean;
}

export class Prober {
  readonly #options: ProberOptions;
  readonly #probe: Probe;
  /** The next due time of each check. */
  #due = new Map<string, number>();
  #awaited = 0;
  readonly #running = new Set<string>();
  readonly #runningOfApp = new Map<AppId, number>();
  #timer: Timer | undefined;
  #quickTurn: Timer | undefined;

  constructor(options: ProberOptions) {
    this.#options = options;
    this.#probe = options.probe ?? probeForReal;
  }

  start(): void {
    this.#timer = startInterval(probeTickMs, () => this.turn());
  }

  stop(): void {
    this.#timer?.stop();
    this.#timer = undefined;
    this.#quickTurn?.stop();
  }

  turn(): void {
    const state = this.#options.state();
    if (state === undefined) return;
    const due = new Map<string, number>();
    let [awaited, early, count, isAnyNew] = [0, 0, 0, false];
    const now = this.#options.clock.monotonic();
    const visit = (timed: TimedCheck, work: () => Promise<void>): void => {
      if (timed.isAwaited) awaited += 1;
      if (now - timed.instance.since < timed.delayMs && ++early > maxEarlyChecks) return;
      due.set(timed.key, this.#startIfDue(timed, work));
    };
    for (const [appId, instances] of state.instances) {
      try {
        count += instances.size;
        for (const instance of instances.values()) {
          isAnyNew ||= now - instance.since < newInstanceMs;
          if (instance.condition === "running" && isMeantToRun(instance)) this.#visit(state, instance, visit);
        }
      } catch (error) {
        this.#options.onFault(appId, error);
      }
    }
    this.#due = due;
    this.#awaited = awaited;
    this.#quickTurn?.stop();
    if (isAnyNew && count <= maxInstancesForQuickTurns && this.#timer !== undefined)
      this.#quickTurn = startTimer(quickTurnMs, () => this.turn());
  }

  #visit(
    state: MarathonState,
    instance: Instance,
    visit: (timed: TimedCheck, work: () => Promise<void>) => void,
  ): void {
    const app = effectiveDefinitionOf(state, instance);
    if (app === undefined || app.healthChecks.length + app.readinessChecks.length === 0) return;
    const results = checksOf(state, instance);
    const ageMs = this.#options.clock.monotonic() - instance.since;
    for (const [index, check] of app.healthChecks.entries()) {
      if (isRunByAgent(check)) continue;
      const hasPassed = results?.health[index]?.firstSuccess !== undefined;
      const delayMs = hasPassed ? 0 : Math.min(check.delaySeconds, 1) * 1000;
      const timed: TimedCheck = {
        key: `${instance.id} ${index}`,
        instance,
        delayMs,
        intervalMs: check.intervalSeconds * 1000,
        isAwaited: !hasPassed && ageMs < check.gracePeriodSeconds * 1000,
      };
      visit(timed, () => this.#health(app, instance, index, ageMs < delayMs));
    }
    const [readiness] = app.readinessChecks;
    if (readiness === undefined || results?.readiness?.ready === true) return;
    const intervalMs = readiness.intervalSeconds * 1000;
    const timed = { key: `${instance.id} readiness`, instance, delayMs: 0, intervalMs, isAwaited: true };
    visit(timed, () => this.#readiness(app, instance));
  }

  /** Starts the check if it is due, and returns its next due time. */
  #startIfDue(timed: TimedCheck, work: () => Promise<void>): number {
    const { key, instance } = timed;
    const now = this.#options.clock.monotonic();
    const due = this.#due.get(key) ?? instance.since;
    const ofApp = this.#runningOfApp.get(instance.appId) ?? 0;
    // An app may start a probe only while it has fewer running than there are free slots. So apps with unresponsive
    // instances always leave slots for other apps.
    const isFull = ofApp >= Math.min(maxRunningProbesOfApp, maxRunningProbes - this.#running.size);
    if (due > now || isFull || this.#running.has(key)) return due;
    this.#running.add(key);
    this.#runningOfApp.set(instance.appId, ofApp + 1);
    void work()
      .catch((error: unknown) => this.#options.onFault(instance.appId, error))
      .finally(() => this.#ended(key, instance.appId));
    return now + this.#waitMs(timed, now - instance.since);
  }

  #ended(key: string, appId: AppId): void {
    this.#running.delete(key);
    const left = (this.#runningOfApp.get(appId) ?? 1) - 1;
    if (left === 0) this.#runningOfApp.delete(appId);
    else this.#runningOfApp.set(appId, left);
  }

  #waitMs({ intervalMs, isAwaited, delayMs }: TimedCheck, ageMs: number): number {
    const sharedMs = this.#awaited * awaitedIntervalMsEach;
    if (ageMs < delayMs) return Math.min(delayMs - ageMs, Math.max(shortestIntervalMs, ageMs / 2, sharedMs));
    const normalMs = Math.max(shortestIntervalMs, intervalMs);
    if (!isAwaited) return normalMs;
    return Math.min(normalMs, Math.max(startupProbeDelayMs(ageMs), sharedMs));
  }

  async #health(app: AppDefinition, instance: Instance, index: number, isEarly: boolean): Promise<void> {
    const check = app.healthChecks[index];
    if (check === undefined) return;
    const base = { appId: app.id, instanceId: instance.id, check: index, version: app.version };
    const target = targetOf(app, instance, check);
    if (target === undefined) {
      if (!isEarly) this.#options.onHealth({ ...base, alive: false, cause: "the instance has no such port" });
      return;
    }
    const outcome = await this.#probe({
      protocol: check.protocol === "TCP" ? "TCP" : check.protocol === "HTTPS" ? "HTTPS" : "HTTP",
      ...target,
      path: check.path ?? "/",
      timeoutMs: check.timeoutSeconds * 1000,
    });
    if (outcome.isMissed === true) return;
    if (outcome.status !== undefined && check.ignoreHttp1xx && outcome.status < 200) return;
    const alive = outcome.failure === undefined && isGood(outcome.status);
    const cause = outcome.failure ?? `returned HTTP ${outcome.status ?? ""}`.trim();
    if (alive || !isEarly) this.#options.onHealth({ ...base, alive, ...(alive ? {} : { cause }) });
  }

  async #readiness(app: AppDefinition, instance: Instance): Promise<void> {
    const check = app.readinessChecks[0];
    if (check === undefined) return;
    const portIndex = portsOf(app).findIndex(({ name }) => name === check.portName);
    const target = targetOf(app, instance, { portIndex });
    if (target === undefined) return;
    const timeoutMs = check.timeoutSeconds * 1000;
    const {
      status,
      failure,
      body = "",
      contentType = "",
    } = await this.#probe({
      protocol: check.protocol,
      ...target,
      path: check.path,
      timeoutMs,
      keepsBody: check.preserveLastResponse,
    });
    this.#options.onReadiness({
      appId: app.id,
      instanceId: instance.id,
      ready: status !== undefined && check.httpStatusCodesForReady.includes(status),
      cause: failure ?? `returned HTTP ${status}`,
      lastResponse:
        status === undefined || !check.preserveLastResponse ? undefined : { status, body, contentType },
    });
  }
}

/** True for an HTTP status from 200 to 399, and for a TCP check, which has no status. */
const isGood = (status: number | undefined): boolean =>
  status === undefined || (status >= 200 && status < 400);

/** Returns the address to probe: the host port if there is one, otherwise the container's own address. */
function targetOf(
  app: AppDefinition,
  instance: Instance,
  { port, portIndex }: Pick<HealthCheck, "port" | "portIndex">,
): { readonly host: string; readonly port: number } | undefined {
  const index = portIndex ?? 0;
  const hostPort = port ?? instance.hostPorts[index];
  if (hostPort !== undefined && hostPort !== null && (port === undefined || usesHostNetwork(app))) {
    return { host: instance.host, port: hostPort };
  }
  const [address] = instance.ipAddresses ?? [];
  const inside = port ?? portsOf(app)[index]?.containerPort;
  if (address !== undefined && inside !== undefined) return { host: address, port: inside };
  return port === undefined ? undefined : { host: instance.host, port };
}
