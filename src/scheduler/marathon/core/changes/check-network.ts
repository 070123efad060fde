/** Deploy-time checks of an app's virtual IP (VIP) labels, and its `internal` and `groupNetwork` fields. */
import { hasInternalLabel } from "../../../internal-port-label.ts";
import { networkSetOf } from "../../../network-set.ts";
import { vipsOf } from "../../../vip-labels.ts";
import { invalidObject } from "../../model/api-error.ts";
import { type AppSpec, isInternal, portsOf, usesHostNetwork } from "../../model/app.ts";
import type { AppUpdate } from "../../model/app-update.ts";
import { violation } from "../../model/validate/violation.ts";
import type { MarathonState } from "../state.ts";

interface Change {
  readonly app: AppSpec;
  readonly update: AppUpdate;
  /** The app's position in the request. */
  readonly path: string;
}

/** Throws ApiError 422 if the app needs the routed network and the cluster has none. */
export function requireRoutedNetwork({ settings }: MarathonState, { app, path }: Change): void {
  if (!app.groupNetwork || !settings.networkObstacle) return;
  const problem = `Compose projects and groupNetwork need the routed network, which this cluster lacks: ${settings.networkObstacle}. Fix that and run provision again, or use a Marathon app with service ports`;
  throw invalidObject([violation(`${path}/groupNetwork`, problem)]);
}

/**
 * Returns warnings about an app's VIP labels and internal ports. An invalid label is only a warning, because earlier
 * Provision releases accepted any label.
 */
export function networkSettingWarnings(
  state: MarathonState,
  { app, update, path }: Change,
): readonly string[] {
  const field = `${path}/${usesHostNetwork(app) ? "portDefinitions" : "container/portMappings"}`;
  if ((update.portDefinitions ?? update.container ?? update.internal) === undefined) return [];
  const warnings: string[] = [];
  const ports = portsOf(app);
  const vips = ports.flatMap((port, index) =>
    vipsOf(port, (problem) => warnings.push(`${field}(${index})/labels of ${app.id}: ${problem}`)),
  );
  const hasBridges = state.servedUntil !== Number.POSITIVE_INFINITY;
  if (hasBridges) return warnings;
  const reason = "no haproxy-bridge daemon is connected (standalone has none)";
  // With `groupNetwork`, a standalone agent provides the bare names itself.
  if (vips.length > 0 && app.groupNetwork !== true)
    warnings.push(`${field} of ${app.id}: VIP names do not resolve, because ${reason}`);
  if (networkSetOf(app.container) !== "")
    warnings.push(`${app.id}: its networks are not enforced, because ${reason}`);
  if (usesHostNetwork(app) && ports.some((port) => isInternal(app) || hasInternalLabel(port)))
    warnings.push(
      `${path}/internal of ${app.id}: its ports may stay open, because ${reason}; listen on 127.0.0.1`,
    );
  return warnings;
}
