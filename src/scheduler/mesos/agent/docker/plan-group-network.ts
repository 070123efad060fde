/** Chooses the name of a task's group network, and the names that lead to its container. Pure. */
import { hash } from "node:crypto";
import { isDatabaseApp } from "../../../databases.ts";
import { groupFileName, internalIdPrefix, routedFileName } from "../../../group-network.ts";
import { isInternalSet, networkSetOf } from "../../../network-set.ts";
import { serviceNamesOf, usesRealAddresses } from "../../../service-network.ts";
import { bareNameOf, isVipName, vipsOf } from "../../../vip-labels.ts";
import type { TaskInfo } from "../../protocol/task.ts";
import { labelRecordOf } from "./container-network.ts";

export const networkPrefix = "provision-";

type NetworkTask = Pick<TaskInfo, "name" | "container" | "labels" | "discovery">;

const idOf = (key: readonly unknown[]): string => hash("sha256", JSON.stringify(key)).slice(0, 12);

/** Returns a name such as "provision-3f2a9c0d1e4b_shop". The constant in the key keeps existing networks' names. */
export function standaloneNetworkName({ container }: Pick<TaskInfo, "container">, owner: string): string {
  const group = container?.docker?.group_network?.group ?? "";
  return `${networkPrefix}${idOf([owner, group, false])}${groupFileName(group)}`;
}

/**
 * Returns a name such as "provision-3f2a9c0d1e4b_shop_". Each set of Compose networks has its own, so that the rules can
 * tell containers apart by subnet. `index` counts the further ones that a group gets when its subnets are full.
 *
 * Docker answers a query for a container's host name with that container's address. Clients would bypass the VIP, and
 * keep an address that the next deployment removes. So each `hostname` parameter gets a network of its own, unless the
 * service has real addresses. The names that Marathon chooses are no service names.
 */
export function routedNetworkName(task: NetworkTask, block: string, index = 0): string {
  const { group_network: { group = "" } = {}, parameters = [] } = task.container?.docker ?? {};
  const hostname = parameters.findLast(({ key }) => key === "hostname")?.value;
  const networks = networkSetOf(task.container);
  const key = [block, group, (leaseHolderOf(task) === undefined && hostname) || ""];
  const id = idOf(networks === "" && index === 0 ? key : [...key, networks, index]);
  const marked = isInternalSet(networks)
    ? `${internalIdPrefix}${id.slice(internalIdPrefix.length)}`
    : id.replace(new RegExp(`^${internalIdPrefix}`), "0".repeat(internalIdPrefix.length));
  return `${networkPrefix}${marked}${routedFileName(group)}`;
}

/** A pre-deploy job has its app's labels, but no discovery information. */
const serviceLabelsOf = ({ labels, discovery }: NetworkTask): Record<string, string> =>
  discovery === undefined ? {} : labelRecordOf(labels);

/** Returns the name under which the task's service keeps its addresses. Undefined if it keeps none. */
export function leaseHolderOf(task: NetworkTask): string | undefined {
  const labels = serviceLabelsOf(task);
  return usesRealAddresses(labels) && !isDatabaseApp({ labels }) ? task.name : undefined;
}

/**
 * Returns the names that lead straight to the task's container. Replicas with real addresses have none, because they
 * find each other by their service's name. Only a single instance has a fixed host name.
 */
export function routedOwnNamesOf(task: NetworkTask): readonly string[] {
  const { hostname, docker } = task.container ?? {};
  const isSingle = hostname !== undefined || docker?.parameters?.some(({ key }) => key === "hostname");
  if (leaseHolderOf(task) !== undefined && !isSingle) return [];
  return [...new Set([...ownNamesOf(task), ...serviceNamesOf(serviceLabelsOf(task)).filter(isVipName)])];
}

/**
 * Returns the bare names that can lead straight to the task's container. A name is left out if its VIP translates a
 * port number.
 */
export function ownNamesOf({ container, discovery }: Pick<TaskInfo, "container" | "discovery">): string[] {
  const { group_network: wanted, port_mappings: mappings = [] } = container?.docker ?? {};
  const vips = (discovery?.ports?.ports ?? []).flatMap(({ number, protocol = "tcp", labels }) => {
    const inside = mappings.find(({ host_port }) => host_port === number)?.container_port;
    return vipsOf({ protocol, labels: labelRecordOf(labels) }).map((vip) => ({ ...vip, inside }));
  });
  return [...Map.groupBy(vips, ({ name }) => name)]
    .filter(([, same]) => same.every(({ port, inside }) => port === inside))
    .flatMap(([name]) => bareNameOf(name, wanted?.group ?? "/") ?? []);
}
