/** Decides the instance count of an autoscaled app in a client's request. */
import { invalidObject } from "../../model/api-error.ts";
import { clampCount } from "../../model/autoscale.ts";
import { composeServiceOf } from "../../model/compose-keys.ts";
import { violation } from "../../model/validate/violation.ts";
import type { AppsAndGroupsChange, WantedApp } from "../changes/root-change.ts";
import { baseDefinitionOf } from "../deployments/preserved-apps.ts";
import type { Draft } from "../draft.ts";
import { dropWaitingInstances } from "./handle-load.ts";

type Apps = AppsAndGroupsChange["apps"];

/**
 * A deploy or a rollback keeps the current count, within the new range. A request that only scales sets the count, and
 * throws ApiError 422 outside the range. A count of 0 always stops the app.
 */
export const withAutoscaledCounts = (draft: Draft, apps: Apps): Apps =>
  new Map([...apps].map(([id, wanted]) => [id, wanted && withCount(draft, wanted)]));

/** Like `withAutoscaledCounts`, but first drops the instances that wait for room. Not for a dry run. */
export function withPlacedCounts(draft: Draft, apps: Apps): Apps {
  for (const [id, wanted] of apps)
    if (wanted !== undefined && keepsCount(wanted)) dropWaitingInstances(draft, id);
  return withAutoscaledCounts(draft, apps);
}

const keepsCount = ({ isDescribed, restart }: WantedApp): boolean =>
  isDescribed === true || restart === "always";

function withCount({ state, warnings }: Draft, wanted: WantedApp): WantedApp {
  const { spec, configVersion } = wanted;
  const { id, autoscale, instances: requested } = spec;
  if (autoscale === undefined || requested === 0 || wanted.isAtRest) return wanted;
  const current = baseDefinitionOf(state, id)?.instances ?? 0;
  const instances = clampCount(autoscale, keepsCount(wanted) && current > 0 ? current : requested);
  const range = `${id} autoscales from ${autoscale.min} to ${autoscale.max} instances`;
  const isRestored = configVersion !== undefined;
  const isScaledByHand = !keepsCount(wanted) && !isRestored && current > 0 && requested !== current;
  if (isScaledByHand && instances !== requested) {
    const error = `got ${requested}, but ${range}: change min or max in autoscale and deploy, or scale to 0 to stop the app`;
    throw invalidObject([violation("/instances", error)]);
  }
  // 1 is the default count. A Compose file needs `deploy.replicas` for other purposes, and an old version has its own.
  const isStated = requested > 1 && composeServiceOf(spec) === undefined && !isRestored;
  if (isScaledByHand) warnings.push(`${range}, so the count follows the load again after this change`);
  else if (isStated && instances !== requested)
    warnings.push(`${range}, so it runs ${instances} instead of ${requested}`);
  return { ...wanted, spec: { ...spec, instances } };
}
