/** Describes for the user what a change would do to each app, and why. */

import type { JsonObject } from "../../../../base/data/json.ts";
import {
  type AppDefinition,
  type AppId,
  isResident,
  isSameSpec,
  metadataFields,
  restartCauses,
} from "../../model/app.ts";
import { specJson } from "../../model/app-json.ts";
import { applyUpdate } from "../../model/app-update.ts";
import { dataRisks } from "../../model/data-risks.ts";
import { usesGroupVolumes } from "../../model/group-volumes.ts";
import type { AppChange } from "../deployments/deployments.ts";
import { describeCanaryStrategy } from "../deployments/describe-canary.ts";
import type { ValueChange } from "./changed-values.ts";
import { redactedChanges } from "./redact-plan.ts";

export interface PlannedApp {
  readonly app: AppId;
  /** A readable description of the change. */
  readonly effect: string;
  /** The changed values, with secrets redacted. For a new app, the values that differ from the defaults. */
  readonly values: readonly ValueChange[];
  /** The effects on the app's data that a user should confirm. Absent if there are none. */
  readonly risks?: string[];
}

interface PlannedChange extends AppChange {
  readonly runsPreDeploy?: boolean;
  /** The new definition runs to completion, and has already done so. */
  readonly hasCompleted?: boolean;
}

/**
 * `named` lists all apps in the request, including unchanged ones. `awaited` maps each app to the dependencies that it
 * waits for.
 */
export function planApps(
  changes: readonly PlannedChange[],
  named: Iterable<AppId>,
  awaited: ReadonlyMap<AppId, readonly AppId[]>,
): readonly PlannedApp[] {
  const byId = new Map(changes.map((change) => [change.id, change]));
  return [...named].map((app) => {
    const change = byId.get(app);
    const first = awaited.get(app) ?? [];
    const order = first.length === 0 ? "" : `; waits for ${first.join(", ")}`;
    const job = change?.runsPreDeploy ? "; the pre-deploy job runs first" : "";
    const strategy = change?.stable && change.to?.upgradeStrategy.canary;
    const canary = strategy === undefined ? "" : `; ${describeCanaryStrategy(strategy)}`;
    const risks = change?.from && change.to ? [...dataRisks(change.from, change.to)] : [];
    return {
      app,
      effect: `${effectOf(change)}${job}${canary}${order}`,
      values: valuesOf(change),
      ...(risks.length > 0 && { risks }),
    };
  });
}

export const planJson = (plan: readonly PlannedApp[]): JsonObject => ({
  plan: plan.map(({ app, effect }) => `${app}: ${effect}`),
  changes: plan.map(({ values, ...one }) => ({ ...one, values: values.map((value) => ({ ...value })) })),
});

function valuesOf(change: AppChange | undefined): readonly ValueChange[] {
  if (change?.to === undefined) return [];
  const { id, from, to } = change;
  if (from !== undefined) return redactedChanges(comparableJson(from), comparableJson(to));
  const defaults = comparableJson(applyUpdate(id, undefined, {}));
  return redactedChanges(defaults, comparableJson(to)).map(({ field, after }) => ({ field, after }));
}

/** Omits the legacy fields `uris` and `ports`, which duplicate newer ones. */
const comparableJson = (app: Parameters<typeof specJson>[0]): JsonObject => {
  const { uris: _uris, ports: _ports, ...json } = specJson(app);
  return json;
};

function effectOf(change: PlannedChange | undefined): string {
  if (change === undefined) return "unchanged";
  const { from, to, hasLeftovers } = change;
  if (to === undefined && from !== undefined && (isResident(from) || usesGroupVolumes(from)))
    return `deleted, ${count(from.instances)} will stop; its persistent volumes are kept`;
  if (to === undefined) return `deleted, ${count(from?.instances ?? 0)} will stop`;
  if (from === undefined) return `new, ${count(to.instances)} will start`;
  const scaled = from.instances === to.instances ? [] : [`${from.instances} → ${count(to.instances)}`];
  const isNewConfig = from.lastConfigChangeAt !== to.lastConfigChangeAt;
  if (isNewConfig && change.hasCompleted)
    return "restored; this version has completed and does not run again";
  // Only this many are replaced. The others are stopped or started by scaling.
  const replaced = Math.min(from.instances, to.instances);
  if (hasLeftovers === true && to.instances > 0 && !(isNewConfig && replaced > 0))
    return [...scaled, "instances left from an older version will restart"].join(", ");
  if (isNewConfig && replaced > 0) {
    const isOlderConfig = to.lastConfigChangeAt < from.lastConfigChangeAt;
    const which = isOlderConfig ? "instances on this version keep running, others" : count(replaced);
    const restarts = `${which} will restart ${causeText(restartCauses(from, to))}`;
    return [...scaled, restarts.trimEnd()].join(", ");
  }
  const names = changedFields(from, to);
  if (scaled.length + names.length === 0) return "unchanged, the unfinished deployment will be retried";
  return [...scaled, ...(names.length === 0 ? [] : [`updated without a restart: ${names.join(", ")}`])].join(
    ", ",
  );
}

const shownElsewhere: ReadonlySet<string> = new Set(["instances", ...metadataFields]);

const changedFields = (from: AppDefinition, to: AppDefinition): readonly string[] =>
  [...new Set([...Object.keys(from), ...Object.keys(to)])].filter(
    (name) => !shownElsewhere.has(name) && !isSameSpec(from, to, (key) => key !== name),
  );

/** Returns a phrase such as "because of cmd and env". */
const causeText = (fields: readonly string[]): string =>
  fields.length === 0 ? "" : `because of ${fields.join(" and ")}`;

const count = (instances: number): string => `${instances} ${instances === 1 ? "instance" : "instances"}`;
