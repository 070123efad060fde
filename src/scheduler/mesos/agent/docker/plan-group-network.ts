/** Chooses the name, subnet and addresses of a task's group network. Pure. */
import { hash } from "node:crypto";
import { isDatabaseApp } from "../../../databases.ts";
import { groupFileName, routedFileName } from "../../../group-network.ts";
import { serviceNamesOf, usesRealAddresses } from "../../../service-network.ts";
import { bareNameOf, isVipName, vipsOf } from "../../../vip-labels.ts";
import type { TaskInfo } from "../../protocol/task.ts";
import { labelRecordOf } from "./container-network.ts";

export const networkPrefix = "provision-";

type NetworkTask = Pick<TaskInfo, "name" | "container" | "labels" | "discovery">;

/**
 * Returns a name such as "provision-3f2a9c0d1e4b_shop".
 *
 * Docker answers a query for a container's host name with that container's address. Clients would bypass the VIP, and
 * keep an address that the next deployment removes. So each `hostname` parameter gets a network of its own. The
 * names that Marathon chooses are no service names.
 */
export function groupNetworkName(
  { container }: Pick<TaskInfo, "container">,
  { owner, hasDnsServer }: { readonly owner: string; readonly hasDnsServer: boolean },
): string {
  const { group_network: wanted, parameters = [] } = container?.docker ?? {};
  const hostname = parameters.findLast(({ key }) => key === "hostname")?.value;
  const key = JSON.stringify([owner, wanted?.group, hasDnsServer && (hostname ?? "")]);
  return `${networkPrefix}${hash("sha256", key).slice(0, 12)}${groupFileName(wanted?.group ?? "")}`;
}

/**
 * Like `groupNetworkName`, for the routed network. A service with real addresses needs no network of its own, because
 * Docker's answer for its host name is right.
 */
export function routedNetworkName(task: NetworkTask, block: string): string {
  const { group_network: { group = "" } = {}, parameters = [] } = task.container?.docker ?? {};
  const hostname = parameters.findLast(({ key }) => key === "hostname")?.value;
  const key = JSON.stringify([block, group, (leaseHolderOf(task) === undefined && hostname) || ""]);
  return `${networkPrefix}${hash("sha256", key).slice(0, 12)}${routedFileName(group)}`;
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

/** Returns the first container address in the gateway's /24 that is not in `used`. */
export const freeAddress = (gateway: string, used: ReadonlySet<string>): string | undefined =>
  Array.from({ length: 253 }, (_, at) => gateway.replace(/\d+$/, String(at + 2))).find(
    (one) => !used.has(one),
  );

/** Returns the start and size of the first IPv4 network in `text`. `start` is NaN if there is none. */
function rangeOf(text: string): { readonly start: number; readonly size: number } {
  const [, address = "-", prefix = "32"] = /(\d+\.\d+\.\d+\.\d+)(?:\/(\d+))?/.exec(text) ?? [];
  const start = address.split(".").reduce((sum, byte) => sum * 256 + Number(byte), 0);
  return { start, size: 2 ** (32 - Number(prefix)) };
}

/** VPN clients split the default route into very short prefixes, which leave room for local networks. */
const maxRouteSize = 2 ** 24;

/** Yields the first address of each /24 of `pool` that overlaps none of `routes`, which are the lines of `ip -4 route`. */
export function* freeSubnets(pool: string, routes: readonly string[]): Generator<string> {
  const taken = routes
    .filter((line) => !line.includes("default"))
    .map(rangeOf)
    .filter(({ size }) => size <= maxRouteSize);
  const { start, size } = rangeOf(pool);
  for (let at = start; at + 256 <= start + size; at += 256) {
    if (taken.some((route) => route.start < at + 256 && at < route.start + route.size)) continue;
    yield `${[24, 16, 8].map((shift) => (at >>> shift) & 255).join(".")}.0`;
  }
}
