/** Validates `groupNetwork`, the labels of a routed service, and the port label that closes a single port. */
import { parseBooleanLabel } from "../../../boolean-label.ts";
import { maxGroupCharacters } from "../../../group-network.ts";
import { internalPortLabel } from "../../../internal-port-label.ts";
import {
  admitLabel,
  admittedGroupsOf,
  endpointModeLabel,
  isAdmittable,
  linkLocalLabel,
  serviceNamesLabel,
  serviceVipNamesOf,
} from "../../../service-network.ts";
import { isVipName, vipOwnerOf } from "../../../vip-labels.ts";
import type { Violation } from "../api-error.ts";
import { type AppSpec, portsOf } from "../app.ts";
import { violations } from "./violation.ts";

const networkParameters: ReadonlySet<string> = new Set(["net", "network", "ip", "ip6", "link", "dns"]);

/** Docker does not forward a query for a bare name once `ndots` is set, whatever its value. */
const breaksNames = ({ key, value }: { key: string; value: string }): boolean =>
  networkParameters.has(key) || (/^dns-opt(ion)?$/.test(key) && value.includes("ndots"));

export function groupNetworkViolations({ id, groupNetwork, networks, container }: AppSpec): Violation[] {
  if (groupNetwork !== true) return [];
  const errors = (container?.docker?.parameters ?? [])
    .filter(breaksNames)
    .map(({ key }) => `cannot be combined with the Docker parameter "${key}": remove one of them`);
  if (container?.docker === undefined || networks[0]?.mode !== "container/bridge")
    errors.push(
      'needs a Docker image and the network mode "container/bridge"; other apps can use NAME.vip.mesos',
    );
  if (vipOwnerOf(id).length > maxGroupCharacters)
    errors.push(`needs a group id of at most ${maxGroupCharacters} characters`);
  return [...violations("/groupNetwork", errors)];
}

const maxServiceNames = 100;

export function serviceLabelViolations(app: AppSpec): Violation[] {
  const names = serviceVipNamesOf(app);
  const mode = app.labels[endpointModeLabel];
  const nameErrors = names
    .filter((name) => !isVipName(name))
    .map((name) => `"${name}" is not a valid host name`);
  if (names.length > 0 && app.groupNetwork !== true) nameErrors.push("needs groupNetwork: true");
  if (names.length > maxServiceNames) nameErrors.push(`can have at most ${maxServiceNames} names`);
  const modeErrors =
    mode === undefined || mode === "vip" || mode === "dnsrr" ? [] : ['must be "vip" or "dnsrr"'];
  if (mode !== undefined && names.length === 0) modeErrors.push(`needs the label ${serviceNamesLabel}`);
  const admitErrors = admittedGroupsOf(app.labels)
    .filter((group) => !isAdmittable(group))
    .map((group) => `"${group}" is neither a group id, such as /shop, nor *`);
  const isBoolean = parseBooleanLabel(app.labels[linkLocalLabel] ?? "false") !== undefined;
  return [
    ...violations(`/labels/${linkLocalLabel}`, isBoolean ? [] : ['must be "true" or "false"']),
    ...violations(`/labels/${serviceNamesLabel}`, nameErrors),
    ...violations(`/labels/${endpointModeLabel}`, modeErrors),
    ...violations(`/labels/${admitLabel}`, admitErrors),
  ];
}

/** `path` is the position of the app's port list. */
export const internalPortViolations = (app: AppSpec, path: string): Violation[] =>
  portsOf(app).flatMap(({ labels }, index) =>
    violations(
      `${path}(${index})/labels/${internalPortLabel}`,
      parseBooleanLabel(labels[internalPortLabel] ?? "false") === undefined
        ? ['must be "true" or "false"']
        : [],
    ),
  );
