/** Decides which changes are released through canaries, and which version serves beside them. */
import { isDeepStrictEqual } from "node:util";
import { type AppDefinition, type AppId, needsRestart, portsOf, proxyLabelsOf } from "../../model/app.ts";
import { type CanaryProgress, noResponses } from "../../model/canary.ts";
import type { Deployment } from "../../model/deployment.ts";
import { isMeantToRun } from "../../model/instance.ts";
import { reasonVersionsCannotOverlap } from "../../model/validate/validate-canary.ts";
import type { AppsAndGroupsChange, WantedApp } from "../changes/root-change.ts";
import type { Draft } from "../draft.ts";
import { effectiveDefinitionOf } from "../instances/readiness.ts";
import { hasConfigOf } from "../instances/reconcile-app.ts";
import { deploymentOf } from "../instances/target.ts";
import { definitionOf, instancesOf, type MarathonState } from "../state.ts";
import { type CanaryRelease, canaryIn, isUnpromoted } from "./canary.ts";
import type { AppChange } from "./deployments.ts";

export type ReplacedCanaries = ReadonlyMap<AppId, CanaryRelease | undefined>;

/**
 * Returns the apps' current canary releases, which the change will supersede. Call it before the change cancels their
 * deployments.
 */
export const replacedCanaries = (state: MarathonState, apps: AppsAndGroupsChange["apps"]): ReplacedCanaries =>
  new Map([...apps.keys()].map((id) => [id, canaryIn(state, deploymentOf(state, id), id)]));

interface Request {
  readonly wanted: WantedApp | undefined;
  readonly replaced: CanaryRelease | undefined;
}

/** If the change should start with canaries, returns it with `stable` set to the version that serves beside them. */
export function withCanary(draft: Draft, change: AppChange, { wanted, replaced }: Request): AppChange {
  const { id, from, to } = change;
  const isRollback = wanted?.configVersion !== undefined;
  if (to?.upgradeStrategy.canary === undefined || to.instances === 0 || isRollback) return change;
  const isSameRelease = from?.lastConfigChangeAt === to.lastConfigChangeAt;
  const inherited = replaced && isUnpromoted(replaced) ? replaced.stable : undefined;
  // No canaries for a scale, an in-place change, or the remaining rollout of an already promoted release.
  if (inherited === undefined && isSameRelease && (change.hasLeftovers !== true || replaced !== undefined))
    return change;
  const stable = inherited ?? runningVersion(draft.state, change);
  if (stable === undefined || !(needsRestart(stable, to) || wanted?.pullsImage)) return change;
  const obstacle = reasonVersionsCannotOverlap(stable);
  if (obstacle !== undefined) {
    draft.warnings.push(`${id} is deployed without a canary, because the running version has ${obstacle}`);
    return change;
  }
  if (changesRouting(stable, to))
    draft.warnings.push(
      `${id}: changes to HAProxy labels and service ports apply to all traffic, not only to the canary's share`,
    );
  return { ...change, stable, ...(isSameRelease && { hasLeftovers: true }) };
}

/**
 * Returns the version to compare the canaries with: the last one that worked, the current one, or else an earlier
 * one that an interrupted deployment left running. Undefined if no other version has a running instance.
 */
function runningVersion(
  state: MarathonState,
  { id, from, to, unfinished }: AppChange,
): AppDefinition | undefined {
  const living = [...instancesOf(state, id).values()].filter(isMeantToRun);
  const runs = (app: AppDefinition | undefined): boolean =>
    app !== undefined && app.instances > 0 && living.some((one) => hasConfigOf(one, app));
  if (from === undefined || to === undefined) return undefined;
  // If the new version already has more instances than its canary count, it is past the canary stage.
  const started = living.filter((one) => hasConfigOf(one, to) && one.isToBeReplaced !== true).length;
  if (started > (to.upgradeStrategy.canary?.instances ?? 0)) return undefined;
  const worked = definitionOf(state, id, unfinished?.worked);
  const known = worked?.lastConfigChangeAt === from.lastConfigChangeAt ? [from] : [worked, from];
  const earlier = living
    .filter((one) => !hasConfigOf(one, to))
    .map((one) => effectiveDefinitionOf(state, one));
  return [...known, ...earlier].find(runs);
}

function changesRouting(stable: AppDefinition, next: AppDefinition): boolean {
  const routing = (app: AppDefinition): unknown => [
    proxyLabelsOf(app.labels),
    portsOf(app).map(({ servicePort }) => servicePort),
  ];
  return !isDeepStrictEqual(routing(stable), routing(next));
}

export function initialCanaries(changes: readonly AppChange[]): Pick<Deployment, "canaries"> {
  const initial = { phase: "starting", heldMs: 0, canary: noResponses, stable: noResponses } as const;
  const entries = changes.flatMap(({ id, stable }): [AppId, CanaryProgress][] =>
    stable === undefined ? [] : [[id, { ...initial, stableVersion: stable.version }]],
  );
  return entries.length === 0 ? {} : { canaries: Object.fromEntries(entries) };
}
