import type { HostAddresses } from "../../host-addresses.ts";
import type { ServedApp } from "../served-app.ts";

type Server = Pick<ServedApp["instances"][number], "id" | "host" | "ports">;

/**
 * Resolves each host that runs an instance. HAProxy gets addresses instead of names, because it would resolve every
 * server's name at each start, and not start while DNS is down. A host that no longer resolves keeps the address that
 * the current configuration has for its instances.
 */
export async function findServerAddresses(
  apps: readonly { readonly instances: readonly Server[] }[],
  hosts: Pick<HostAddresses, "find">,
  current: string,
): Promise<ReadonlyMap<string, string>> {
  const instances = apps.flatMap((app) => app.instances);
  const names = [...new Set(instances.map(({ host }) => host))].filter((host) => host !== "");
  const found = new Map<string, string>();
  await Promise.all(
    names.map(async (host) => {
      const address = await hosts.find(host);
      if (address !== undefined) found.set(host, address);
    }),
  );
  if (found.size === names.length) return found;
  const before = new Map(
    [...current.matchAll(/^\s+server (\S+) (\[\S+\]|[^\s:]+):\d+/gm)].map(([, name, address]) => [
      name,
      address?.replace(/^\[(.*)\]$/, "$1"),
    ]),
  );
  for (const { id, host, ports } of instances) {
    const address = found.get(host) ?? ports.map((port) => before.get(`${id}:${port}`)).find(Boolean);
    if (address !== undefined) found.set(host, address);
  }
  return found;
}
