import type { Translation } from "../../../cluster/compose/translation.ts";
import { defaultDeploymentTimeoutSeconds } from "./app-follow.ts";

/** Waits until Marathon's own deadlines have decided the deployment, even if the apps start one after another. */
export function releaseTimeoutOf({ group }: Pick<Translation, "group">): number {
  const strategies = group.apps.map(
    (app) => app["upgradeStrategy"] as { deadlineSeconds?: number } | undefined,
  );
  return strategies.reduce((sum, one) => sum + (one?.deadlineSeconds ?? 0), defaultDeploymentTimeoutSeconds);
}
