/** Writes a services plan as nftables rules and as records for the groups' DNS servers. Pure. */
import { maxGroupCharacters, pendingMarker, routedFileName, subnetMarker } from "../../group-network.ts";
import { bareNameOf, isVipName, vipOwnerOf } from "../../vip-labels.ts";
import { groupFiles } from "../network/group-records.ts";
import type { Container, SubnetOwner } from "./containers.ts";
import { routedAddressesOf, type ServicesInput, type ServicesPlan } from "./plan-services.ts";
import type { RoutedSettings } from "./routed-settings.ts";

export const elementsLine = (elements: Iterable<string>): string => {
  const all = [...new Set(elements)].sort();
  return all.length === 0 ? "" : ` elements = { ${all.join(", ")} };`;
};

/**
 * Each VIP has a chain of plain rules, because the time to load anonymous maps grows with the square of their number.
 * Priority -120 precedes the dns role's redirect to HAProxy, which takes whatever these rules leave. `doctor` reads
 * `stale_clients`, the containers that have recently dialed a former address.
 */
export function renderServiceRules({ backends, fenced }: ServicesPlan, settings: RoutedSettings): string {
  const chainOf = (vip: string): string => `vip_${vip.replaceAll(".", "_")}`;
  const chains = [...backends].map(([vip, addresses]) => {
    // A bridge port does not send a packet back, so a container is never its own backend.
    const rules = addresses.map((address, at) => {
      const left = addresses.length - at;
      return `ip saddr != ${address} ${left > 1 ? `numgen inc mod ${left} == 0 ` : ""}dnat ip to ${address}`;
    });
    // An empty VIP maps to itself, which only keeps it from HAProxy. A reset from any other address would be lost.
    return `  chain ${chainOf(vip)} { ${rules.join("; ") || `dnat ip to ${vip}`}; }\n`;
  });
  const refused = [...fenced];
  for (const [vip, addresses] of backends) if (addresses.length === 0) refused.push(vip);
  const services = [...backends.keys()].map((vip) => `${vip} : jump ${chainOf(vip)}`);
  return `table inet provision_services
delete table inet provision_services
table inet provision_services {
${chains.sort().join("")}  map services { type ipv4_addr : verdict;${elementsLine(services)} }
  set refused { type ipv4_addr;${elementsLine(refused)} }
  set stale_clients { type ipv4_addr . ipv4_addr; flags dynamic, timeout; timeout 10m; size 1024; }
  chain balance {
    type nat hook prerouting priority -120; policy accept;
    ip saddr ${settings.pool} ip daddr vmap @services
  }
  chain refuse {
    type filter hook forward priority -20; policy accept;
    ct direction reply accept
    ip daddr @refused ip daddr ${settings.pool} update @stale_clients { ip saddr . ip daddr }
    ip daddr @refused meta l4proto tcp reject with tcp reset
    ip daddr @refused reject
  }
}
`;
}

/** Returns the content of each file by its name. `subnets` are those of this host. */
export function renderRoutedRecords(
  { realAddresses, pendingGroups }: ServicesPlan,
  { apps, vips, pool }: ServicesInput,
  { subnets, containers }: { subnets: ReadonlyMap<string, SubnetOwner>; containers: readonly Container[] },
): ReadonlyMap<string, string> {
  const names = [...vips].flatMap(([name, { group, address }]) => {
    const bare = bareNameOf(name, group);
    return bare === undefined
      ? []
      : (realAddresses.get(name) ?? [address]).map((one) => ({ group, bare, address: one }));
  });
  const hostNames = apps.flatMap((app) => {
    const bare = app.service?.hostName;
    if (bare === undefined || !isVipName(bare)) return [];
    return routedAddressesOf(app, pool).map((address) => ({ group: vipOwnerOf(app.id), bare, address }));
  });
  const records = Map.groupBy([...names, ...hostNames], ({ group }) => group);
  // Only a group with a subnet here has a DNS server. The agent waits until a new subnet is listed.
  const groups = Map.groupBy(subnets, ([, { group }]) => group);
  const linkLocal = containers.filter(({ usesLinkLocal, isLocal }) => usesLinkLocal && isLocal);
  return new Map(
    [...groups]
      .filter(([group]) => group.length <= maxGroupCharacters)
      .flatMap(([group, own]) => {
        const markers = [
          ...own.map(([subnet, { networkSet }]) => subnetMarker(subnet, networkSet)),
          ...linkLocal.flatMap((one) => (one.group === group ? one.address : [])),
          ...(pendingGroups.has(group) ? [pendingMarker] : []),
        ];
        return groupFiles(routedFileName(group), records.get(group) ?? [], [`# ${markers.join(" ")}`]);
      }),
  );
}
