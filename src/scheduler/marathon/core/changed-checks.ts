/**
 * Health checks that change while instances run. An instance that served under the former ones serves on: a new check
 * counts for it from its first success on, so that a mistake in a path does not end all that works.
 */
import { isDeepStrictEqual } from "node:util";
import { type AppDefinition, type HealthCheck, isRunByAgent } from "../model/app.ts";
import { type Instance, isToLive } from "../model/instance.ts";
import type { Draft } from "./draft.ts";
import { checksOf, healthOf, isUnjudged, rulesFor } from "./readiness.ts";
import { type CheckResult, definitionOf, instancesOf, type MarathonState } from "./state.ts";

/** Whether what passed `a` will pass `b`. How often it looks does not matter; less time for the answer does. */
const looksAlike = (a: HealthCheck, b: HealthCheck): boolean =>
  a.protocol === b.protocol &&
  a.path === b.path &&
  a.port === b.port &&
  a.portIndex === b.portIndex &&
  a.command === b.command &&
  a.timeoutSeconds <= b.timeoutSeconds;

/** Of a check that an instance has not passed yet, and needs not to. */
export const trusted: CheckResult = { alive: true, consecutiveFailures: 0 };

export const isTrusted = (result: CheckResult | undefined): boolean =>
  result?.alive === true && result.firstSuccess === undefined;

/** Whether the app got the check when the instance was running already. */
function cameLater(state: MarathonState, instance: Instance, check: HealthCheck): boolean {
  const { startedAt = Number.POSITIVE_INFINITY, appId, version } = instance;
  const then = definitionOf(state, appId, version);
  return (
    startedAt < Date.parse(state.apps.get(appId)?.version ?? "") &&
    then !== undefined &&
    !then.healthChecks.some((one) => looksAlike(one, check))
  );
}

/** Of the check at that place. Results are not stored, so a new leader has to trust anew. */
export function resultOf(state: MarathonState, instance: Instance, index: number): CheckResult | undefined {
  const check = rulesFor(state, instance)?.healthChecks[index];
  if (check === undefined) return undefined;
  return (
    checksOf(state, instance)?.health[index] ?? (cameLater(state, instance, check) ? trusted : undefined)
  );
}

/** Instances that are to stay run by another check, or have not passed this one yet. A proxy that put it to them would serve none. */
export const isUnproven = (state: MarathonState, { id }: AppDefinition, check: HealthCheck): boolean =>
  [...instancesOf(state, id).values()].some((instance) => {
    if (instance.condition !== "running" || !isToLive(instance)) return false;
    const index = rulesFor(state, instance)?.healthChecks.findIndex((one) => looksAlike(one, check)) ?? -1;
    return index === -1 || isTrusted(resultOf(state, instance, index));
  });

const questionOf = ({ readinessChecks }: AppDefinition): unknown =>
  readinessChecks.map((one) => [
    one.protocol,
    one.path,
    one.portName,
    one.timeoutSeconds,
    one.httpStatusCodesForReady,
  ]);

/** Whether what was ready for `a` is so for `b`. */
const asksAlike = (a: AppDefinition, b: AppDefinition): boolean =>
  isDeepStrictEqual(questionOf(a), questionOf(b));

/** It says no to a readiness check that is not the one that it was started with. */
export function failsNewReadiness(state: MarathonState, instance: Instance): boolean {
  if (checksOf(state, instance)?.readiness?.ready !== false) return false;
  const [then, now] = [definitionOf(state, instance.appId, instance.version), rulesFor(state, instance)];
  return then !== undefined && now !== undefined && !asksAlike(then, now);
}

/** A no to the readiness check that it was started with says more than no answer yet, or a no to one that came later. */
export const saysUnready = (state: MarathonState, instance: Instance): boolean =>
  checksOf(state, instance)?.readiness?.ready === false && !failsNewReadiness(state, instance);

/** What is ready is not asked again: a mistake in the check would show only with the next instance, and in every way back. */
function forgetReadiness(draft: Draft, to: AppDefinition): void {
  for (const instance of instancesOf(draft.state, to.id).values()) {
    const checks = checksOf(draft.state, instance);
    if (checks?.readiness !== undefined && instance.configVersion === to.lastConfigChangeAt)
      draft.putChecks(instance, { ...checks, readiness: undefined });
  }
}

/** Before the app changes: results go to the places that their checks will have. */
export function moveResults(draft: Draft, to: AppDefinition): void {
  // Not always the app as it is now: it may go back to a configuration of which instances are left.
  const from = draft.state.versions
    .get(to.id)
    ?.findLast((one) => one.lastConfigChangeAt === to.lastConfigChangeAt);
  if (from === undefined) return;
  if (!asksAlike(from, to)) forgetReadiness(draft, to);
  const isSame =
    from.healthChecks.length === to.healthChecks.length &&
    from.healthChecks.every((check, index) => looksAlike(check, to.healthChecks[index] as HealthCheck));
  if (isSame) return;
  // Also where the agent has it still, from before a change that never reached it: it tells only of verdicts that change.
  const isNewToAgent = to.healthChecks.some(
    (check) => isRunByAgent(check) && !from.healthChecks.some((one) => looksAlike(one, check)),
  );
  for (const instance of instancesOf(draft.state, to.id).values()) {
    if (instance.configVersion !== to.lastConfigChangeAt || instance.condition !== "running") continue;
    const checks = checksOf(draft.state, instance);
    const isHealthy = healthOf(draft.state, instance) === true;
    // A request that waited for this leader comes before the first results.
    const isServing = isHealthy || isUnjudged(draft.state, instance);
    const launched = definitionOf(draft.state, to.id, instance.version);
    const health = to.healthChecks.map((check) => {
      const before = from.healthChecks.findIndex((one) => looksAlike(one, check));
      if (before !== -1) return checks?.health[before];
      // It came to serve by this one, before another took its place: that is no mistake either.
      const hasPassed = isHealthy && launched?.healthChecks.some((one) => looksAlike(one, check)) === true;
      return { ...trusted, alive: isServing, ...(hasPassed && { firstSuccess: draft.date }) };
    });
    const telling = isNewToAgent && { telling: { ...checks?.telling, attempts: 0, nextAt: draft.monotonic } };
    draft.putChecks(instance, { ...checks, ...telling, health, complaint: undefined });
  }
}
