/**
 * Runs the checks that Marathon itself makes: HTTP, HTTPS and TCP health checks, and readiness checks. Looks at the
 * state once a turn, starts what is due, reports results as events. Decides nothing about what they mean.
 */

import type { Clock } from "../../../base/clock.ts";
import { every, type Timer } from "../../../base/timers.ts";
import { type Probe, probe as probeForReal, soonMs } from "../../http/probe.ts";
import type { HealthResult, ReadinessResult } from "../core/handle-checks.ts";
import { checksOf, rulesFor } from "../core/readiness.ts";
import type { MarathonState } from "../core/state.ts";
import {
  type AppDefinition,
  type AppId,
  type HealthCheck,
  isRunByAgent,
  portsOf,
  usesHostNetwork,
} from "../model/app.ts";
import { type Instance, isToLive } from "../model/instance.ts";

export interface ProberOptions {
  readonly state: () => MarathonState | undefined;
  readonly onHealth: (result: HealthResult) => void;
  readonly onReadiness: (result: ReadinessResult) => void;
  /** An app's instance could not be looked at, by a defect of ours. */
  readonly onFault: (appId: AppId, error: unknown) => void;
  readonly clock: Clock;
  readonly probe?: Probe;
}

const turnMs = 250;
const maxRunningProbes = 1_024;
const maxRunningProbesOfApp = 256;
const shortestIntervalMs = 100;
/** Many that are awaited share what may be looked at: 400 a second. */
const awaitedIntervalMsEach = 2.5;

interface TimedCheck {
  readonly key: string;
  readonly instance: Instance;
  /** After the instance began to run. */
  readonly firstMs: number;
  readonly intervalMs: number;
  /** It has not served yet and may still take its time: deployments wait for the moment when it does. */
  readonly isAwaited: boolean;
}

export class Prober {
  readonly #options: ProberOptions;
  readonly #probe: Probe;
  /** When each check is due next. */
  #due = new Map<string, number>();
  #awaited = 0;
  readonly #running = new Set<string>();
  readonly #runningOfApp = new Map<AppId, number>();
  #timer: Timer | undefined;

  constructor(options: ProberOptions) {
    this.#options = options;
    this.#probe = options.probe ?? probeForReal;
  }

  start(): void {
    this.#timer = every(turnMs, () => this.turn());
  }

  stop(): void {
    this.#timer?.stop();
  }

  turn(): void {
    const state = this.#options.state();
    if (state === undefined) return;
    const due = new Map<string, number>();
    let awaited = 0;
    const visit = (timed: TimedCheck, work: () => Promise<void>): void => {
      if (timed.isAwaited) awaited += 1;
      due.set(timed.key, this.#startIfDue(timed, work));
    };
    for (const [appId, instances] of state.instances) {
      try {
        for (const instance of instances.values()) {
          if (instance.condition === "running" && isToLive(instance)) this.#visit(state, instance, visit);
        }
      } catch (error) {
        this.#options.onFault(appId, error);
      }
    }
    this.#due = due;
    this.#awaited = awaited;
  }

  #visit(
    state: MarathonState,
    instance: Instance,
    visit: (timed: TimedCheck, work: () => Promise<void>) => void,
  ): void {
    const app = rulesFor(state, instance);
    if (app === undefined || app.healthChecks.length + app.readinessChecks.length === 0) return;
    const results = checksOf(state, instance);
    const ageMs = this.#options.clock.monotonic() - instance.since;
    for (const [index, check] of app.healthChecks.entries()) {
      if (isRunByAgent(check)) continue;
      const timed: TimedCheck = {
        key: `${instance.id} ${index}`,
        instance,
        firstMs: Math.min(check.delaySeconds, 1) * 1000,
        intervalMs: check.intervalSeconds * 1000,
        isAwaited:
          results?.health[index]?.firstSuccess === undefined && ageMs < check.gracePeriodSeconds * 1000,
      };
      visit(timed, () => this.#health(app, instance, index));
    }
    const [readiness] = app.readinessChecks;
    if (readiness === undefined || results?.readiness?.ready === true) return;
    const intervalMs = readiness.intervalSeconds * 1000;
    const timed = { key: `${instance.id} readiness`, instance, firstMs: 0, intervalMs, isAwaited: true };
    visit(timed, () => this.#readiness(app, instance));
  }

  /** When it is due after this turn. */
  #startIfDue(timed: TimedCheck, work: () => Promise<void>): number {
    const { key, instance, firstMs } = timed;
    const now = this.#options.clock.monotonic();
    const due = this.#due.get(key) ?? instance.since + firstMs;
    const ofApp = this.#runningOfApp.get(instance.appId) ?? 0;
    // No app has more than what is free: however many have instances that do not answer, some is left for others.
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

  #waitMs({ intervalMs, isAwaited }: TimedCheck, ageMs: number): number {
    const usual = Math.max(shortestIntervalMs, intervalMs);
    if (!isAwaited) return usual;
    return Math.min(usual, Math.max(soonMs(ageMs), this.#awaited * awaitedIntervalMsEach));
  }

  async #health(app: AppDefinition, instance: Instance, index: number): Promise<void> {
    const check = app.healthChecks[index];
    if (check === undefined) return;
    const base = { appId: app.id, instanceId: instance.id, check: index, version: app.version };
    const target = targetOf(app, instance, check);
    if (target === undefined) {
      this.#options.onHealth({ ...base, alive: false, cause: "the instance has no such port" });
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
    this.#options.onHealth({ ...base, alive, ...(alive ? {} : { cause }) });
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

/** TCP has no status. */
const isGood = (status: number | undefined): boolean =>
  status === undefined || (status >= 200 && status < 400);

/** Through the host's port where there is one, otherwise at the container's own address. */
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
