/** Describes a service for the routed network. Pure. */
import { compact } from "../../base/data/compact.ts";
import { admitLabel, endpointModeLabel, serviceNamesLabel } from "../../scheduler/service-network.ts";
import { isVipName } from "../../scheduler/vip-labels.ts";
import { hasBridge, namesOf } from "./translate-ports.ts";
import type { ServiceContext } from "./translation.ts";

export interface ServiceNetwork {
  readonly labels: Readonly<Record<string, string>>;
  readonly parameters: readonly { key: string; value: string }[];
}

const none: ServiceNetwork = { labels: {}, parameters: [] };

/** `keepsAddress` is true if the service has data, and its old instance always stops before the new one starts. */
export function translateNetwork(context: ServiceContext, keepsAddress: boolean): ServiceNetwork {
  const { service, settings, warn, reject } = context;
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
  return {
    labels: compact<Record<string, string>>({
      [serviceNamesLabel]: valid.join() || undefined,
      [endpointModeLabel]: valid.length > 0 ? mode : undefined,
      [admitLabel]: settings.admit?.join() || undefined,
    }),
    // App labels change in place. This container label replaces the instances when they need another address.
    parameters: [{ key: "label", value: `provision.endpoint-mode=${mode}` }],
  };
}
