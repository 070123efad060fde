/** The settings of the routed network, which the cluster-network role writes to `bridge.d`. */
import { join } from "node:path";
import { z } from "zod";
import { addressAt } from "../../ipv4.ts";
import { readSettingsJson } from "../network/network-settings.ts";

const port = z.coerce.number().int().min(1).max(65_535);
/** `name` is the host's name in the inventory, and `host` its name in Mesos. `address` may be empty. */
const hostSchema = z.object({ name: z.string(), host: z.string(), address: z.string(), block: z.cidrv4() });

const settingsSchema = z.object({
  format: z.literal(1),
  pool: z.cidrv4(),
  /** This host's part of the pool. */
  block: z.cidrv4(),
  hosts: z.array(hostSchema),
  isolate: z.boolean(),
  /** Every address under which a container can reach a cluster host. */
  hostAddresses: z.array(z.ipv4()),
  taskPorts: z.array(z.tuple([port, port])),
  /** Interfaces named br-* that are not Docker's. */
  externalBridges: z.array(z.string().regex(/^[^\s"]+$/)),
  /** The file to which the rules are written, and the command that loads it. */
  file: z.string().min(1),
  reload: z.array(z.string().min(1)).min(1),
});

export type RoutedSettings = z.infer<typeof settingsSchema>;
export type MeshHost = z.infer<typeof hostSchema>;

export const readRoutedSettings = (directory: string): Promise<RoutedSettings | undefined> =>
  readSettingsJson(join(directory, "network.json"), settingsSchema, "run provision again");

export const tunnelAddressOf = ({ block }: Pick<MeshHost, "block">): string => addressAt(block, 1);

export const peersOf = ({ hosts, block }: RoutedSettings): readonly MeshHost[] =>
  hosts.filter((host) => host.block !== block);

/** Finds a host by the name or the address under which Marathon lists its tasks. */
export const meshHostOf = ({ hosts }: RoutedSettings, name: string, address?: string): MeshHost | undefined =>
  hosts.find(({ host }) => host === name) ?? hosts.find((one) => one.address === (address ?? name));
