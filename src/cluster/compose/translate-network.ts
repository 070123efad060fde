/** Describes a service for the routed network. Pure. */
import { compact } from "../../base/data/compact.ts";
import { parentOf } from "../../scheduler/marathon/model/path-id.ts";
import { networkSetParameter } from "../../scheduler/network-set.ts";
import {
  admitLabel,
  endpointModeLabel,
  linkLocalLabel,
  namedNetworksLabel,
  namedNetworksOf,
  serviceNamesLabel,
} from "../../scheduler/service-network.ts";
import { isVipName } from "../../scheduler/vip-labels.ts";
import { databasePorts } from "../../scheduler/well-known-ports.ts";
import type { Model, Port, Service } from "./project.ts";
import { hasBridge, namesOf } from "./translate-ports.ts";
import type { ServiceContext } from "./translation.ts";

export interface ServiceNetwork {
  readonly labels: Readonly<Record<string, string>>;
  readonly parameters: readonly { key: string; value: string }[];
}

const none: ServiceNetwork = { labels: {}, parameters: [] };

/** `keepsAddress` is true if the service has data, and its old instance always stops before the new one starts. */
export function translateNetwork(context: ServiceContext, keepsAddress: boolean): ServiceNetwork {
  const { service, settings, facts, warn, reject } = context;
  const { endpoint_mode: given } = service.deploy ?? {};
  if (given !== undefined && given !== "vip" && given !== "dnsrr") {
    reject("deploy.endpoint_mode", `unknown mode "${given}"; use vip or dnsrr`);
    return none;
  }
  if (!hasBridge(context)) {
    const reason = `the service has network_mode: ${service.network_mode}`;
    if (given === "dnsrr") warn("deploy.endpoint_mode", `dnsrr is ignored: ${reason}`);
    if (settings.admit !== undefined) warn("x-provision.admit", `ignored: ${reason}`);
    return none;
  }
  const { valid = [], invalid = [] } = Object.groupBy(namesOf(context), (name) =>
    isVipName(name) ? "valid" : "invalid",
  );
  for (const name of invalid)
    warn("networks.aliases", `${name} does not resolve, because it is not a valid host name`);
  const mode = given ?? (keepsAddress ? "dnsrr" : "vip");
  const isPreview = facts.previewId !== undefined;
  if (isPreview && settings.linkLocal)
    warn("x-provision.linkLocal", "ignored: a preview must not get the host's credentials");
  return {
    labels: compact<Record<string, string>>({
      [serviceNamesLabel]: valid.join() || undefined,
      [endpointModeLabel]: valid.length > 0 ? mode : undefined,
      [admitLabel]: settings.admit?.join() || undefined,
      [linkLocalLabel]: settings.linkLocal && !isPreview ? "true" : undefined,
      [namedNetworksLabel]: isPreview ? undefined : claimNamedNetworks(context).join() || undefined,
    }),
    // App labels change in place. This container label replaces the instances when they need another address.
    parameters: [{ key: "label", value: `provision.endpoint-mode=${mode}` }, ...networkParameters(context)],
  };
}

function networksOf({ name: project, networks = {} }: Model, service: Service) {
  const keys = Object.keys(service.networks ?? {});
  return (keys.length > 0 ? keys : ["default"]).map((key) => {
    const { name = `${project}_${key}`, internal = false, external = false } = networks[key] ?? {};
    const isNamed = name !== `${project}_${key}`;
    return { key, name: isNamed ? name : key, isNamed, internal, external };
  });
}

const networkNamesOf = (model: Model, service: Service): readonly string[] =>
  [...new Set(networksOf(model, service).map(({ name }) => name))].sort();

const isForOutside = ({ host_ip, target }: Port): boolean =>
  host_ip ? !/^(?:127\.|::1$)/.test(host_ip) : !databasePorts.has(target);

/** Returns nothing if the project's networks separate nothing. */
function networkParameters(context: ServiceContext): ServiceNetwork["parameters"] {
  const {
    project: { model },
    service,
    settings,
    reject,
  } = context;
  const bridged = Object.entries(model.services).filter(([, other]) =>
    hasBridge({ ...context, service: other }),
  );
  const names = networkNamesOf(model, service);
  const apart = bridged.filter(([, other]) => networkNamesOf(model, other).join() !== names.join());
  const own = namesOf(context);
  for (const [name, other] of apart) {
    const shared = namesOf({ ...context, name, service: other }).find((one) => own.includes(one));
    if (shared !== undefined)
      reject(
        "networks",
        `${name} is on other networks and also has the name ${shared}, which would lead to both; rename one`,
      );
  }
  const isInternal = networksOf(model, service).every(({ internal }) => internal);
  if (isInternal && service.ports?.some(isForOutside))
    reject(
      "ports",
      "Compose publishes no port of a service whose networks are all internal; use expose, or add a network that is not internal",
    );
  if (isInternal && settings.linkLocal)
    reject("x-provision.linkLocal", "all of the service's networks are internal; add one that is not");
  return isInternal || apart.length > 0 ? [networkSetParameter(names, isInternal)] : [];
}

/** Returns the service's networks that have a `name`. Rejects those that it would share with another project. */
function claimNamedNetworks({
  project,
  facts,
  appId,
  service,
  settings,
  reject,
}: ServiceContext): readonly string[] {
  const networks = networksOf(project.model, service).filter(({ isNamed, external }) => isNamed || external);
  for (const { key, name, external } of settings.admit === undefined ? networks : []) {
    const other = facts.apps?.find(
      ({ id, labels }) => parentOf(id) !== parentOf(appId) && namedNetworksOf(labels).includes(name),
    );
    if (external || other !== undefined)
      reject(
        `networks.${key}`,
        `${other && !external ? `${parentOf(other.id)} also has the network ${name}` : "the network is external"}, but projects cannot share one; ` +
          "list the projects that may reach this service in x-provision.admit ([] for none), and call others by full name, such as db.shop.vip.mesos",
      );
  }
  return networks.map(({ name }) => name);
}
