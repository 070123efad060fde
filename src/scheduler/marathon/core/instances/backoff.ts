/**
 * Delays the launches of a failing app exponentially. A period without failures, or a new configuration, resets the
 * delay.
 */
import { isComposeService } from "../../../compose-service-label.ts";
import type { AppDefinition, AppId } from "../../model/app.ts";
import type { Draft } from "../draft.ts";
import { type Backoff, instancesOf, type MarathonState } from "../state.ts";
import { hasMinUptime } from "./uptime.ts";

/**
 * Each failure delays the app's launches by at least this much, whatever its backoff settings. Hundreds of instances
 * that exit and restart immediately would otherwise overload an agent.
 */
const minDelayPerFailureMs = 50;

/** An app avoids a host only after failing there this many times. A single failure is not blamed on the host. */
const minHostFailures = 2;

/**
 * The settings that a backoff was computed from. They can change in place, and lowering them must cancel the current
 * delay.
 */
const backoffSettingsOf = (app: AppDefinition): string =>
  `${app.lastConfigChangeAt} ${app.backoffSeconds} ${app.backoffFactor} ${app.maxLaunchDelaySeconds}`;

/** As in Docker, a Compose service that ran this long restarts after the shortest delay. */
const composeResetMs = 10_000;
/** A Compose service's failures are remembered this long, although its delays are short, so that a slow crash loop is noticed. */
const composeMemorySeconds = 300;

export function increaseBackoff(draft: Draft, definition: AppDefinition, agentId: string, ranMs = 0): void {
  const isReset = isComposeService(definition) && ranMs >= composeResetMs;
  const before = draft.state.backoffs.get(definition.id);
  const known = activeBackoff(draft, definition);
  const delayMs =
    known === undefined || known.delayMs === 0 || isReset
      ? definition.backoffSeconds * 1000
      : Math.min(definition.maxLaunchDelaySeconds * 1000, known.delayMs * definition.backoffFactor);
  const pacedUntil = Math.max(before?.pacedUntil ?? 0, draft.monotonic) + minDelayPerFailureMs;
  draft.set("backoffs", definition.id, {
    terms: backoffSettingsOf(definition),
    delayMs,
    pacedUntil,
    beganAt: known?.beganAt ?? draft.date,
    until: Math.max(draft.monotonic + delayMs, pacedUntil),
    failedOn: addHostFailures(agentId, 1, known),
  });
}

/**
 * Records a kill for failed health checks. The instance is replaced immediately, but on another host: this one may be
 * partitioned, and detecting that again takes minutes.
 */
export function recordHealthKill(draft: Draft, definition: AppDefinition, agentId: string): void {
  // A failure of an older configuration says nothing about the current one.
  if (draft.state.apps.get(definition.id)?.lastConfigChangeAt !== definition.lastConfigChangeAt) return;
  const known = activeBackoff(draft, definition);
  draft.set("backoffs", definition.id, {
    terms: backoffSettingsOf(definition),
    delayMs: 0,
    pacedUntil: 0,
    beganAt: draft.date,
    until: draft.monotonic,
    ...known,
    failedOn: addHostFailures(agentId, minHostFailures, known),
    cleanExitAt: undefined,
  });
}

/** Records that an instance ended after its work. It is replaced without a delay of its own. */
export function recordCleanExit(draft: Draft, definition: AppDefinition): void {
  if (draft.state.apps.get(definition.id)?.lastConfigChangeAt !== definition.lastConfigChangeAt) return;
  draft.set("backoffs", definition.id, {
    terms: backoffSettingsOf(definition),
    delayMs: 0,
    pacedUntil: 0,
    beganAt: draft.date,
    until: 0,
    failedOn: new Map(),
    ...activeBackoff(draft, definition),
    cleanExitAt: draft.monotonic,
  });
}

/** True if the app lacks an instance only because one has just ended after its work. */
export function isRestartingCleanly(state: MarathonState, app: AppDefinition, now: number): boolean {
  const { terms, cleanExitAt, until = 0 } = state.backoffs.get(app.id) ?? {};
  if (cleanExitAt === undefined || terms !== backoffSettingsOf(app) || until > now) return false;
  const running = [...instancesOf(state, app.id).values()].filter(({ condition }) => condition === "running");
  return running.length < app.instances && now - cleanExitAt < state.settings.launchTimeoutMs;
}

function activeBackoff({ state, monotonic }: Draft, definition: AppDefinition): Backoff | undefined {
  const backoff = state.backoffs.get(definition.id);
  const isCurrent = backoff?.terms === backoffSettingsOf(definition);
  return isCurrent && backoff.failedOn.size > 0 && !isExpired(backoff, definition, monotonic)
    ? backoff
    : undefined;
}

const addHostFailures = (agentId: string, times: number, known: Backoff | undefined): Backoff["failedOn"] =>
  new Map(known?.failedOn).set(agentId, (known?.failedOn.get(agentId) ?? 0) + times);

/** True if `maxLaunchDelaySeconds` have passed without a failure since the delay ended. */
const isExpired = (backoff: Backoff, definition: AppDefinition, now: number): boolean =>
  now >
  backoff.until +
    Math.max(definition.maxLaunchDelaySeconds, isComposeService(definition) ? composeMemorySeconds : 0) *
      1000;

export function launchableAt(state: MarathonState, definition: AppDefinition): number {
  const backoff = state.backoffs.get(definition.id);
  return backoff?.terms === backoffSettingsOf(definition) ? backoff.until : 0;
}

/** Returns the number of the app's failures on an agent, or 0 if they are too few to avoid that agent. */
export function failureCountOnAgent(draft: Draft, definition: AppDefinition, agentId: string): number {
  const failures = activeBackoff(draft, definition)?.failedOn.get(agentId) ?? 0;
  return failures < minHostFailures ? 0 : failures;
}

/**
 * An app whose first failure comes within this time of its release counts as never having worked. The time allows for
 * an image pull. An app that first fails later has worked, and may be failing for another reason, such as its database.
 */
const earlyFailureWindowMs = 5 * 60_000;

/**
 * True if the app's instances have failed repeatedly ever since its release. A successful deployment does not rule that
 * out, because without health checks it succeeds anyway.
 */
export function neverWorked(draft: Draft, definition: AppDefinition): boolean {
  const { id, version, givenUp, lastConfigChangeAt: release } = definition;
  // An in-place change to a failing app restarts the early-failure window.
  const triedFrom = Date.parse(givenUp === undefined ? release : version);
  const known = activeBackoff(draft, definition);
  if (known === undefined || known.beganAt - triedFrom > earlyFailureWindowMs) return false;
  const failures = [...known.failedOn.values()].reduce((sum, count) => sum + count, 0);
  const hasStableInstance = [...instancesOf(draft.state, id).values()].some(
    (one) => one.configVersion === release && hasMinUptime(one, draft.monotonic),
  );
  // The failure count includes health check kills and exits with status 0. Such instances may have served, so also
  // require a real task failure.
  const last = draft.state.failures.get(id);
  const hasFailed = last !== undefined && last.state !== "TASK_KILLED" && last.version >= release;
  return hasFailed && failures >= minHostFailures && !hasStableInstance;
}

export const resetBackoff = (draft: Draft, appId: AppId): void => draft.set("backoffs", appId, undefined);
