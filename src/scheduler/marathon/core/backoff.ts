/** Launches of an app that keeps failing wait longer and longer; a quiet while or a new configuration forgets it. */
import type { AppDefinition, AppId } from "../model/app.ts";
import { provenMs } from "../model/instance.ts";
import type { Draft } from "./draft.ts";
import { type Backoff, instancesOf, type MarathonState } from "./state.ts";

/**
 * So long each failure keeps an app from its next launches, however little it asks to wait: hundreds of instances that
 * end at once, and are started at once, would leave an agent no time for anything else.
 */
const msEachFailure = 50;

/** One failure is nothing that a host must answer for. */
const fewestFailures = 2;

/** The numbers change in place: who lowers them does not want to wait out what the former ones gave. */
const termsOf = (app: AppDefinition): string =>
  `${app.lastConfigChangeAt} ${app.backoffSeconds} ${app.backoffFactor} ${app.maxLaunchDelaySeconds}`;

export function increaseBackoff(draft: Draft, definition: AppDefinition, agentId: string): void {
  const before = draft.state.backoffs.get(definition.id);
  const known = knownBackoff(draft, definition);
  const delayMs =
    known === undefined || known.delayMs === 0
      ? definition.backoffSeconds * 1000
      : Math.min(definition.maxLaunchDelaySeconds * 1000, known.delayMs * definition.backoffFactor);
  const pacedUntil = Math.max(before?.pacedUntil ?? 0, draft.monotonic) + msEachFailure;
  draft.set("backoffs", definition.id, {
    terms: termsOf(definition),
    delayMs,
    pacedUntil,
    beganAt: known?.beganAt ?? draft.date,
    until: Math.max(draft.monotonic + delayMs, pacedUntil),
    failedOn: failedMore(agentId, 1, known),
  });
}

/**
 * An instance that was killed for its health is replaced at once, and not on the same host: that may be cut off, and to find it
 * out again takes minutes.
 */
export function noteIllness(draft: Draft, definition: AppDefinition, agentId: string): void {
  // One of before an update tells nothing of those to come.
  if (draft.state.apps.get(definition.id)?.lastConfigChangeAt !== definition.lastConfigChangeAt) return;
  const known = knownBackoff(draft, definition);
  draft.set("backoffs", definition.id, {
    terms: termsOf(definition),
    delayMs: 0,
    pacedUntil: 0,
    beganAt: draft.date,
    until: draft.monotonic,
    ...known,
    failedOn: failedMore(agentId, fewestFailures, known),
  });
}

function knownBackoff({ state, monotonic }: Draft, definition: AppDefinition): Backoff | undefined {
  const backoff = state.backoffs.get(definition.id);
  const isOfNow = backoff?.terms === termsOf(definition);
  return isOfNow && !isForgotten(backoff, definition, monotonic) ? backoff : undefined;
}

const failedMore = (agentId: string, times: number, known: Backoff | undefined): Backoff["failedOn"] =>
  new Map(known?.failedOn).set(agentId, (known?.failedOn.get(agentId) ?? 0) + times);

/** A backoff that saw no failure for maxLaunchDelay after its end. */
const isForgotten = (backoff: Backoff, definition: AppDefinition, now: number): boolean =>
  now > backoff.until + definition.maxLaunchDelaySeconds * 1000;

export function launchableAt(state: MarathonState, definition: AppDefinition): number {
  const backoff = state.backoffs.get(definition.id);
  return backoff?.terms === termsOf(definition) ? backoff.until : 0;
}

/** How often the app failed there, where it did so again and again; 0: the host is as good as any. */
export function failuresOn(draft: Draft, definition: AppDefinition, agentId: string): number {
  const failures = knownBackoff(draft, definition)?.failedOn.get(agentId) ?? 0;
  return failures < fewestFailures ? 0 : failures;
}

/** Time enough to pull an image. What fails only later has worked, and may fail of something else, as of its database. */
const firstTriesMs = 5 * 60_000;

/** Its instances have ended again and again from its release on. Without checks its deployment succeeds all the same. */
export function neverWorked(draft: Draft, definition: AppDefinition): boolean {
  const { id, version, givenUp, lastConfigChangeAt: release } = definition;
  // One that was changed in place while it failed begins anew.
  const triedFrom = Date.parse(givenUp === undefined ? release : version);
  const known = knownBackoff(draft, definition);
  if (known === undefined || known.beganAt - triedFrom > firstTriesMs) return false;
  const failures = [...known.failedOn.values()].reduce((sum, count) => sum + count, 0);
  const stays = [...instancesOf(draft.state, id).values()].some(
    ({ configVersion, condition, since }) =>
      configVersion === release && condition === "running" && draft.monotonic - since >= provenMs,
  );
  // Kills for health count too, and ends with status 0: such instances may have served.
  const last = draft.state.failures.get(id);
  const hasFailed = last !== undefined && last.state !== "TASK_KILLED" && last.version >= release;
  return hasFailed && failures >= fewestFailures && !stays;
}

export const resetBackoff = (draft: Draft, appId: AppId): void => draft.set("backoffs", appId, undefined);
