/** A Docker task's request to resolve its Marathon group's services by bare name. Not in upstream Mesos. */
import { z } from "zod";
import { subnetOf, subnetPrefix } from "./ipv4.ts";
import type { NetworkSet } from "./network-set.ts";

/** Leaves room for a group's id in the name of a file or a systemd unit. */
export const maxGroupCharacters = 190;

export const groupNetworkSchema = z.object({
  group: z
    .string()
    .max(maxGroupCharacters)
    .regex(/^\/[a-z0-9./-]*$/),
  /** The bare names that should resolve before the container starts. */
  names: z.array(z.string()).default([]),
});
export type GroupNetwork = z.infer<typeof groupNetworkSchema>;

/** Returns "_shop_prod" for /shop/prod. The result is unique, because ids contain no underscore. */
export const groupFileName = (group: string): string => group.replaceAll("/", "_");

/** Names the records of the group's routed networks. No other file has this name, because ids do not end in a slash. */
export const routedFileName = (group: string): string => `${groupFileName(group)}_`;

/**
 * A word in the comments of a routed hosts file. It tells the agent that this host's rules know the subnet of `address`,
 * and the networks of its containers.
 */
export const subnetMarker = (address: string, networks: NetworkSet): string =>
  `${subnetOf(address)}/${subnetPrefix}${networks && `@${encodeURIComponent(networks)}`}`;

/**
 * Starts the ID of a Docker network whose containers are only on internal networks. The rules and the dns role's group.sh
 * know it by its bridge's name, which needs no update and which a container cannot forge.
 */
export const internalIdPrefix = "fffff";

/** A word in the comments of a routed hosts file, while a service is about to get its first real address. */
export const pendingMarker = "(pending)";
