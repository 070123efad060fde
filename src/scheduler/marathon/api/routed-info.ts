/** The fields of the routing view that haproxy-bridge needs for the routed network and for isolation. */
import { networkSetOf } from "../../network-set.ts";
import {
  admittedGroupsOf,
  serviceVipNamesOf,
  usesLinkLocal,
  usesRealAddresses,
} from "../../service-network.ts";
import { checksOf, effectiveDefinitionOf } from "../core/instances/readiness.ts";
import { stableHostNameOf } from "../core/placement/host-name.ts";
import type { MarathonState } from "../core/state.ts";
import type { AppDefinition } from "../model/app.ts";
import { type Instance, isMeantToRun } from "../model/instance.ts";

export function routedInfo(state: MarathonState, app: AppDefinition, instances: readonly Instance[]): object {
  const names = serviceVipNamesOf(app).filter((name) => !app.ignoredVips?.includes(name));
  const admitted = admittedGroupsOf(app.labels);
  const networkSet = networkSetOf(app.container);
  const former = instances
    .map((one) => [one.id, networkSetOf(effectiveDefinitionOf(state, one)?.container)])
    .filter(([, own]) => own !== networkSet);
  return {
    groupNetwork: app.groupNetwork || undefined,
    networkSet: networkSet || undefined,
    formerNetworkSets: former.length === 0 ? undefined : Object.fromEntries(former),
    linkLocal: usesLinkLocal(app.labels) || undefined,
    admittedGroups: admitted.length === 0 ? undefined : admitted,
    service:
      names.length === 0
        ? undefined
        : {
            names,
            usesRealAddresses: usesRealAddresses(app.labels),
            hostName: stableHostNameOf(app),
            openingTasks: stillOpening(state, instances),
          },
  };
}

/**
 * Returns the instances that have not yet opened a port on which another one serves. No proxy checks a connection to a
 * routed service, so they would refuse it.
 */
function stillOpening(state: MarathonState, instances: readonly Instance[]): readonly string[] {
  const portsOf = (one: Instance) => checksOf(state, one)?.ports;
  const served = new Set(instances.filter(isMeantToRun).flatMap((one) => portsOf(one)?.open ?? []));
  return instances.filter((one) => portsOf(one)?.closed.some((port) => served.has(port))).map(({ id }) => id);
}
