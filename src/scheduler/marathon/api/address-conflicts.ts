/**
 * Keeps a team from using the host names and service ports of other teams' apps. Marathon checks this because
 * haproxy-bridge does not know who deployed an app.
 *
 * Without the check, an app could take over part of another team's host name with a longer path, even if that team's
 * app requires a password. And if two apps shared a service port, a newly added host could not tell which app had it
 * first.
 */
import { isComposeService } from "../../compose-service-label.ts";
import { appDnsLabel, requestedVhosts } from "../../ingress-host-names.ts";
import { portsFromHaproxyLabels } from "../core/changes/service-ports.ts";
import type { Command } from "../core/command.ts";
import { rollbackTargetOf } from "../core/deployments/fail-deployment.ts";
import { planRestoration } from "../core/projects/restore-release.ts";
import { definitionAt, definitionOf, type MarathonState } from "../core/state.ts";
import type { AppId } from "../model/app.ts";
import type { AppUpdate } from "../model/app-update.ts";
import type { GroupUpdate } from "../model/group.ts";
import { isWithin } from "../model/path-id.ts";

/**
 * Describes the first host name or service port that the command would take from another team's app. Addresses that one
 * of the user's apps already has are allowed. Undefined if there is no conflict.
 */
export function findAddressConflict(
  command: Command,
  state: MarathonState,
  isOwn: (id: AppId) => boolean,
): string | undefined {
  const requested = requestedDefinitions(command, state).flatMap(addressesOf);
  if (requested.length === 0) return undefined;
  const { own = [], others = [] } = Object.groupBy(state.apps.values(), ({ id }) =>
    isOwn(id) ? "own" : "others",
  );
  const given = new Set(own.flatMap(addressesOf));
  const taken = new Set(others.flatMap(addressesOf));
  const firstLabels = new Set(
    others.filter((app) => !isComposeService(app)).map(({ id }) => appDnsLabel(id)),
  );
  const isTaken = (address: Address): boolean =>
    taken.has(address) || (typeof address === "string" && firstLabels.has(address.split(".")[0] ?? ""));
  const found = requested.find((address) => !given.has(address) && isTaken(address));
  if (found === undefined) return undefined;
  return typeof found === "string" ? `the host ${found}` : `the service port ${found}`;
}

/** A host name or a service port. */
type Address = string | number;

const addressesOf = (app: AppUpdate): readonly Address[] => [...hostsOf(app), ...servicePortsOf(app)];

const hostsOf = ({ labels = {} }: AppUpdate): readonly string[] =>
  requestedVhosts(labels).map(({ host }) => host);

const servicePortsOf = ({
  ports = [],
  portDefinitions = [],
  container,
  labels = {},
}: AppUpdate): readonly number[] =>
  [
    ...ports,
    ...portDefinitions.map(({ port }) => port),
    ...(container?.portMappings ?? []).map(({ servicePort }) => servicePort),
    ...portsFromHaproxyLabels({ labels }),
  ].filter((port) => port !== 0);

/**
 * Returns the definitions that the command would apply. That includes rollbacks, because another team may have taken an
 * old address since.
 */
export function requestedDefinitions(command: Command, state: MarathonState): readonly AppUpdate[] {
  switch (command.kind) {
    case "createApp":
      return [command.update];
    case "updateApps":
      return command.updates.map(({ id, update }) => definitionOf(state, id, update.version) ?? update);
    case "changeGroup": {
      const { version } = command.update;
      if (version === undefined) return appsOf(command.update);
      const ids = [...state.versions.keys()].filter((id) => isWithin(id, command.id));
      return ids.flatMap((id) => definitionAt(state, id, version) ?? []);
    }
    case "restoreRelease":
      return [...planRestoration(state, command).apps.values()].flatMap((app) => app ?? []);
    case "revertDeployment": {
      const found = state.deployments.get(command.id);
      // Canceling a deployment, or reverting one that is itself a rollback, restores no earlier definition.
      const changes = command.cancelOnly || found?.reverts !== undefined ? [] : (found?.changes ?? []);
      return changes.flatMap((change) => rollbackTargetOf(state, change) ?? []);
    }
    default:
      return [];
  }
}

const appsOf = ({ apps = [], groups = [] }: GroupUpdate): readonly AppUpdate[] => [
  ...apps,
  ...groups.flatMap(appsOf),
];
