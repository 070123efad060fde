/** Moves canary releases through their phases: counts hold time and responses, then promotes or fails them. */

import { apiError } from "../../model/api-error.ts";
import type { AppDefinition, AppId } from "../../model/app.ts";
import {
  type CanaryProgress,
  type CanarySample,
  noResponses,
  type ResponseCounts,
} from "../../model/canary.ts";
import type { Deployment, DeploymentFailure } from "../../model/deployment.ts";
import { type Instance, isMeantToRun, isRoutable } from "../../model/instance.ts";
import type { CommandResult } from "../command.ts";
import type { Draft } from "../draft.ts";
import { isPendingOnProxies } from "../instances/kill.ts";
import { checksOf, effectiveDefinitionOf, isReady } from "../instances/readiness.ts";
import { hasConfigOf } from "../instances/reconcile-app.ts";
import { confirmRunning } from "../instances/uptime.ts";
import { isolateAppErrors } from "../isolate-app-errors.ts";
import { instancesOf, type MarathonState } from "../state.ts";
import { trafficOf } from "../traffic/traffic.ts";
import { type CanaryRelease, canariesIn, isUnpromoted, remainingHoldMs } from "./canary.ts";
import { deploymentInfoJson, stepJson } from "./deployment-json.ts";
import { initialStepTiming } from "./deployments.ts";
import { errorRateText, hasHigherErrorRate, tooManyErrors } from "./error-rate.ts";
import { entryInstancesOf, observeProject, projectFailure } from "./project-errors.ts";

type Sampled = CanaryRelease & { readonly sample: CanarySample };

/** Advances the unpromoted canaries of every deployment. Called at every tick. */
export function advanceCanaries(draft: Draft): void {
  for (const deployment of draft.state.deployments.values()) {
    const active = canariesIn(draft.state, deployment).filter((one) => one.isDue && isUnpromoted(one));
    const [first] = active;
    if (first !== undefined && deployment.failure === undefined)
      isolateAppErrors(draft, first.definition.id, () => advance(draft, deployment, active));
  }
}

function advance(draft: Draft, before: Deployment, active: readonly CanaryRelease[]): void {
  const pairs = active.map((last) => ({ last, next: observe(draft, last) }));
  const releases = pairs.map(({ next }) => next);
  const deployment: Deployment = {
    ...withProgress(before, releases),
    canarySamples: new Map(releases.map(({ definition, sample }) => [definition.id, sample])),
  };
  for (const { definition } of releases) draft.dirty.add(definition.id);
  const [failure] = releases.flatMap(
    (one) =>
      healthFailure(draft.state, one) ??
      trafficFailure(draft.state, one) ??
      projectFailure(draft.state, one) ??
      [],
  );
  const held = releases.filter((one) => hasPassedHold(draft, one));
  if (failure !== undefined) draft.putDeployment({ ...deployment, failure });
  else if (held.length > 0) promote(draft, deployment, held);
  else if (pairs.some(({ last, next }) => hasChanged(last, next))) announce(draft, deployment);
  else if (pairs.some(({ last, next }) => checkpointOf(last) !== checkpointOf(next)))
    draft.putDeployment(deployment);
  else draft.set("deployments", deployment.id, deployment);
}

/** True if the hold time is over, and the agents have seen the canaries run since then. */
function hasPassedHold(draft: Draft, release: CanaryRelease): boolean {
  const { definition, strategy, sample } = release;
  if ((remainingHoldMs(release) ?? Number.POSITIVE_INFINITY) > 0) return false;
  const canaries = instancesRunning(draft.state, definition).filter(
    ({ condition }) => condition === "running",
  );
  // Marks 0 and 1 belong to the start.
  return (
    sample?.readySince !== undefined &&
    confirmRunning(draft, canaries, 2 + Math.ceil(strategy.holdSeconds ?? 0))
  );
}

const hasChanged = (last: CanaryRelease, next: CanaryRelease): boolean =>
  last.progress.phase !== next.progress.phase || last.sample?.readySince !== next.sample?.readySince;

const minCheckpointMs = 5_000;
const maxCheckpointMs = 60_000;

/**
 * Returns a number that changes at each tenth of the hold time. The progress is stored whenever it changes, and the
 * next leader continues from there.
 */
function checkpointOf({ strategy, progress }: CanaryRelease): number {
  const tenthMs = (strategy.holdSeconds ?? Number.POSITIVE_INFINITY) * 100;
  return Math.floor(progress.heldMs / Math.min(maxCheckpointMs, Math.max(minCheckpointMs, tenthMs)));
}

const instancesRunning = (state: MarathonState, definition: AppDefinition): readonly Instance[] =>
  [...instancesOf(state, definition.id).values()].filter(
    (one) => isMeantToRun(one) && hasConfigOf(one, definition),
  );

function observe({ state, monotonic, date }: Draft, release: CanaryRelease): Sampled {
  const { progress, sample: last } = release;
  const [canaries, stable] = [
    instancesRunning(state, release.definition),
    instancesRunning(state, release.stable),
  ];
  const ready = canaries.filter((one) => isReady(state, one, monotonic)).length;
  const isUp = ready >= release.strategy.instances && state.link.connected;
  const readySince = isUp ? (last?.readySince ?? monotonic) : undefined;
  const counters = new Map<string, ResponseCounts>();
  const entries = entryInstancesOf(state, release.definition);
  for (const { id } of [...canaries, ...stable, ...entries]) {
    const counts = trafficOf(state, id) ?? last?.counters.get(id);
    if (counts !== undefined) counters.set(id, counts);
  }
  const observed: CanarySample = { monotonic, date, ready, readySince, counters };
  const isHolding = progress.phase === "holding";
  const hasBegun = isHolding || ready > 0;
  const added = addResponses(noResponses, hasBegun ? entries : [], [last, observed]);
  const sample = {
    ...observed,
    project: observeProject(state, release, { canaries, added, now: monotonic }),
  };
  if (!hasBegun) return { ...release, sample };
  const isRouted = isUp && !(canaries.some(isRoutable) && isPendingOnProxies(state, readySince, monotonic));
  const elapsedMs = isHolding && isUp && last?.readySince !== undefined ? monotonic - last.monotonic : 0;
  const next: CanaryProgress = {
    ...progress,
    phase: isRouted ? "holding" : progress.phase,
    heldMs: progress.heldMs + elapsedMs,
    canary: addResponses(progress.canary, canaries, [last, sample]),
    stable: addResponses(progress.stable, stable, [last, sample]),
  };
  return { ...release, sample, progress: next };
}

/**
 * Adds the instances' new responses to `total`. An instance's first sample is only a baseline, because it may include
 * responses from before this release or this leader.
 */
function addResponses(
  total: ResponseCounts,
  instances: readonly Instance[],
  samples: readonly [CanarySample | undefined, CanarySample],
): ResponseCounts {
  let { responses, serverErrors } = total;
  for (const { id } of instances) {
    const [before, after] = samples.map((sample) => sample?.counters.get(id));
    if (before === undefined || after === undefined || after.responses < before.responses) continue;
    responses += after.responses - before.responses;
    serverErrors += after.serverErrors - before.serverErrors;
  }
  return { responses, serverErrors };
}

/**
 * A canary fails after this many consecutive failures of a check with `maxConsecutiveFailures: 0`. Other checks kill
 * the canary, which also fails the release.
 */
const maxHealthFailures = 3;

function healthFailure(state: MarathonState, { definition }: CanaryRelease): DeploymentFailure | undefined {
  for (const instance of instancesRunning(state, definition)) {
    const checks = effectiveDefinitionOf(state, instance)?.healthChecks ?? [];
    const failed = checksOf(state, instance)?.health.find(
      (result, index) =>
        checks[index]?.maxConsecutiveFailures === 0 &&
        (result?.consecutiveFailures ?? 0) >= maxHealthFailures,
    );
    if (failed === undefined) continue;
    const cause = failed.lastFailureCause ? `: ${failed.lastFailureCause}` : "";
    return canaryFailure(instance, `${failed.consecutiveFailures} health checks failed in a row${cause}`);
  }
  return undefined;
}

export const canaryFailure = (
  { appId: app, id, agentId, host }: Instance,
  cause: string,
): DeploymentFailure => ({
  app,
  reason: `a canary of ${app} failed on ${host}: ${cause}`,
  instance: { id, agentId, host },
});

function trafficFailure(
  state: MarathonState,
  { definition, progress }: CanaryRelease,
): DeploymentFailure | undefined {
  if (!hasHigherErrorRate(progress.canary, progress.stable)) return undefined;
  const errorsOf = ({ id }: Instance): number => trafficOf(state, id)?.serverErrors ?? 0;
  const [worst] = instancesRunning(state, definition).toSorted((a, b) => errorsOf(b) - errorsOf(a));
  return {
    app: definition.id,
    reason: `the canary of ${definition.id} ${tooManyErrors}: ${errorRateText(progress.canary)}, against ${errorRateText(progress.stable)} for the old version`,
    instance: worst && { id: worst.id, agentId: worst.agentId, host: worst.host },
  };
}

/** Promotes the canaries of one app, or of all apps whose deployment step has started. Idempotent. */
export function promoteDeployment(draft: Draft, id: string, app: AppId | undefined): CommandResult {
  const deployment = draft.state.deployments.get(id);
  if (deployment === undefined) throw apiError(404, `Deployment ${id} does not exist`);
  const named = canariesIn(draft.state, deployment).filter(
    (one) => app === undefined || one.definition.id === app,
  );
  if (named.length === 0)
    throw apiError(409, `Deployment ${id} has no canary${app === undefined ? "" : ` of ${app}`} to promote`);
  const due = named.filter(({ isDue }) => isDue);
  const early = (due.length > 0 ? due : named).find(({ progress }) => progress.phase === "starting");
  if (early !== undefined)
    throw apiError(
      409,
      `The canary of ${early.definition.id} is not serving yet. Wait for it, or force a deployment without upgradeStrategy.canary`,
    );
  if (due.some(isUnpromoted)) promote(draft, deployment, due.filter(isUnpromoted));
  return { deploymentId: id, version: deployment.version };
}

/** Promotes the canaries and restarts the step's timer, so that the rolling upgrade that follows gets the full deadline. */
function promote(draft: Draft, deployment: Deployment, releases: readonly CanaryRelease[]): void {
  const promoted = releases.map(
    (one): CanaryRelease => ({
      ...one,
      progress: { ...one.progress, phase: "promoted", promotedAt: draft.date },
    }),
  );
  announce(draft, { ...withProgress(deployment, promoted), ...initialStepTiming(draft) });
}

function withProgress(deployment: Deployment, releases: readonly CanaryRelease[]): Deployment {
  const changed = Object.fromEntries(releases.map(({ definition, progress }) => [definition.id, progress]));
  return { ...deployment, canaries: { ...deployment.canaries, ...changed } };
}

/**
 * Stores the deployment and publishes `deployment_info`. The event also prompts the bridges to confirm that they route
 * to the canaries.
 */
function announce(draft: Draft, deployment: Deployment): void {
  draft.putDeployment(deployment);
  draft.tell("deployment_info", {
    ...deploymentInfoJson(draft.state, deployment),
    currentStep: stepJson(deployment.steps[deployment.currentStep] ?? []),
  });
}
