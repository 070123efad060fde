/**
 * Under which address a browser reaches the cluster's other hosts. Who opened a page by the very address that this host
 * has is on its network and need not know the hosts' names; who came by a name, by the door, or by an address that somebody
 * translated, gets names. But not those without a dot, as a rehearsal's containers have: only the cluster knows them.
 */
import { type HostAddresses, hostAddresses } from "../host-addresses.ts";
import type { Route } from "./http-server.ts";
import type { HttpRequest } from "./request.ts";
import { jsonResponse } from "./response.ts";

const hostPattern = /^[\w.-]{1,253}$/;
const maxHosts = 100;

function isOpenedByAddress(request: HttpRequest): boolean {
  const host = request
    .header("host")
    ?.replace(/:\d+$/, "")
    .replace(/^\[(.*)\]$/, "$1");
  return host !== undefined && host === request.incoming.socket.localAddress?.replace(/^::ffff:/, "");
}

export async function reachableAs(
  host: string,
  isNear: boolean,
  addresses: Pick<HostAddresses, "find"> = hostAddresses,
): Promise<string> {
  if (!isNear && host.includes(".")) return host;
  const address = (await addresses.find(host)) ?? host;
  // Debian has a host's own name lead to loopback.
  return isNear || !/^(127\.|::1$)/.test(address) ? address : host;
}

/** `?host=slave1&host=slave2` → `{"slave1": "10.0.0.5", "slave2": "slave2"}` */
export const reachableHosts = (path: string): Route => ({
  method: "GET",
  path,
  handle: async (request) => {
    const hosts = request.query
      .all("host")
      .filter((host) => hostPattern.test(host))
      .slice(0, maxHosts);
    const isNear = isOpenedByAddress(request);
    const found = hosts.map(async (host) => [host, await reachableAs(host, isNear)]);
    return jsonResponse(200, Object.fromEntries(await Promise.all(found)));
  },
});
