/** Reserves the host name under which the ingress serves the API. haproxy-bridge never routes it to an app. */
import { isComposeService } from "../../compose-service-label.ts";
import { appDnsLabel, requestedVhosts } from "../../ingress-host-names.ts";
import type { Command, CommandResult } from "../core/command.ts";
import type { MarathonState } from "../core/state.ts";
import { apiError } from "../model/api-error.ts";
import { requestedDefinitions } from "./address-conflicts.ts";
import { requestedApps } from "./warnings/requested-apps.ts";

/** Throws ApiError 422 if the command gives the name to an app. A deployment can always be reverted. */
export function rejectApiHost(host: string | undefined, command: Command, state: MarathonState): void {
  if (host === undefined || command.kind === "revertDeployment") return;
  const requested = requestedDefinitions(command, state).flatMap(({ labels = {} }) =>
    requestedVhosts(labels),
  );
  if (requested.some((one) => one.host === host))
    throw apiError(
      422,
      `The host name ${host} is reserved for Marathon's API (marathon_public_api_host). Choose another in x-provision.hosts or HAPROXY_n_VHOST`,
    );
}

/** Adds a warning for each app whose wildcard or default host name would match. `state` is the one after the command. */
export function withApiHostWarnings(
  host: string | undefined,
  { command, result, state }: { command: Command; result: CommandResult; state: MarathonState },
): CommandResult {
  if (host === undefined) return result;
  const warnings = requestedApps(command, state)
    .filter(
      ({ app, update }) =>
        (update.labels !== undefined &&
          requestedVhosts(app.labels).some(
            (one) => one.host.startsWith("*.") && host.endsWith(one.host.slice(1)),
          )) ||
        (update.id !== undefined && !isComposeService(app) && host.startsWith(`${appDnsLabel(app.id)}.`)),
    )
    .map(
      ({ app }) =>
        `${app.id} gets no requests for ${host}, which is reserved for Marathon's API (marathon_public_api_host)`,
    );
  return warnings.length === 0 ? result : { ...result, warnings: [...(result.warnings ?? []), ...warnings] };
}
