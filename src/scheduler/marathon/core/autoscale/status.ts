/** Describes an autoscaled app for `app show`, the console and the alert. */
import type { AppDefinition } from "../../model/app.ts";
import type { ScalingDecision } from "../../model/autoscale.ts";
import { composeServiceOf } from "../../model/compose-keys.ts";
import { launchableAt } from "../instances/backoff.ts";
import type { MarathonState } from "../state.ts";
import { holdReasonOf } from "./handle-load.ts";
import { measureIntervalMs } from "./policy.ts";

export interface AutoscaleLimit {
  readonly cause: "max" | "capacity";
  readonly what: string;
  readonly fix: string;
}

export interface AutoscaleStatus {
  readonly status: string;
  readonly limit: AutoscaleLimit | undefined;
  /** Newest first. */
  readonly decisions: readonly ScalingDecision[];
}

export function autoscaleStatusOf(state: MarathonState, app: AppDefinition, date: number): AutoscaleStatus {
  const hold = holdReasonOf(state, app);
  return {
    status:
      hold === undefined ? (state.loads.get(app.id)?.status ?? "measuring the load") : `holding: ${hold}`,
    limit: autoscaleLimitOf(state, app, date),
    decisions: (state.scalings.get(app.id) ?? []).toReversed(),
  };
}

/** Returns what keeps the app from the size that its load needs. Capacity comes first, because a higher `max` needs it too. */
export function autoscaleLimitOf(
  state: MarathonState,
  app: AppDefinition,
  date: number,
): AutoscaleLimit | undefined {
  const { id, autoscale, instances } = app;
  if (autoscale === undefined || holdReasonOf(state, app) !== undefined) return undefined;
  const { count = 0, since = date } = state.queue.get(id) ?? {};
  if (count > 0 && date - since >= measureIntervalMs && launchableAt(state, app) === 0) {
    const room = `${Number((count * app.cpus).toFixed(3))} CPUs and ${count * app.mem} MiB`;
    return {
      cause: "capacity",
      what: `the cluster has no room for ${count} of the ${instances} instances that ${id} needs`,
      fix: `add ${room} of agent capacity that its constraints, volumes and quota allow`,
    };
  }
  const needed = state.loads.get(id)?.needed;
  if (needed === undefined) return undefined;
  const key = composeServiceOf(app) === undefined ? "autoscale.max" : "x-provision.autoscale.max";
  return {
    cause: "max",
    what: `${id} is at its maximum of ${autoscale.max} instances, but its load needs ${needed}`,
    fix: `raise ${key} to ${needed} or more, and deploy`,
  };
}
