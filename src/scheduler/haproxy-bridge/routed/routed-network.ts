/**
 * Keeps this host's rules and records for the routed network in sync with Marathon. Both are files, which outlast the
 * bridge and a reboot.
 */
import { join } from "node:path";
import { z } from "zod";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { groupFileName } from "../../group-network.ts";
import { addressAt, isInNetwork } from "../../ipv4.ts";
import { vipOwnerOf } from "../../vip-labels.ts";
import type { AssignedVip } from "../network/assign-vips.ts";
import type { FilePublisher } from "../network/file-publisher.ts";
import { type DnsSettings, readSettingsJson } from "../network/network-settings.ts";
import { nodeProblem, type Problem } from "../problem.ts";
import type { ServedCluster } from "../served-app.ts";
import { type Connection, forgetConnections, listConnections } from "./connections.ts";
import { containersOf, type SubnetOwner, subnetOwnersOf } from "./containers.ts";
import { addressesOf, planServices, type ServicesInput, type ServicesPlan } from "./plan-services.ts";
import { renderIsolation } from "./render-isolation.ts";
import { renderRoutedRecords, renderServiceRules } from "./render-services.ts";
import {
  meshHostOf,
  peersOf,
  type RoutedSettings,
  readRoutedSettings,
  tunnelAddressOf,
} from "./routed-settings.ts";
import { TunnelProbes } from "./tunnel-probes.ts";

/** routed.json: what must survive a restart. */
const stateSchema = z.object({
  /** 2 if the file has `networkSets`. */
  format: z.literal([1, 2]),
  /** The group of each subnet, by its first address. */
  subnets: z.record(z.ipv4(), z.string()),
  /** The networks of the subnets that have any. */
  networkSets: z.record(z.ipv4(), z.string()).optional(),
  kept: z.array(
    z.object({
      app: z.string(),
      address: z.ipv4(),
      former: z.ipv4().optional(),
      isCutOff: z.boolean().optional(),
    }),
  ),
  served: z.array(z.string()),
});
type State = z.infer<typeof stateSchema>;

export interface RoutedUpdate {
  readonly cluster: ServedCluster;
  readonly dns: Pick<DnsSettings, "directory" | "network">;
  readonly vips: readonly AssignedVip[];
  /** IP addresses by host name. */
  readonly hostAddresses: ReadonlyMap<string, string>;
  /** The internal service ports that HAProxy has. */
  readonly closedPorts: readonly number[];
}

export interface GroupRecords {
  /** The files of the groups' DNS servers, by name. */
  readonly files: ReadonlyMap<string, string>;
  /** Whether an existing file that is not among `files` must stay. */
  keeps(name: string): boolean;
}

export class RoutedNetwork {
  readonly tunnels = new TunnelProbes();
  readonly #settingsDirectory: string;
  readonly #files: FilePublisher;
  #settings: RoutedSettings | undefined;
  #problems: readonly Problem[] = [];
  /** The rules whose stale connections have been removed. */
  #cleanedRules = "";
  /** The routed address of each instance. */
  #addresses = new Map<string, string>();

  constructor(settingsDirectory: string, files: FilePublisher) {
    this.#settingsDirectory = settingsDirectory;
    this.#files = files;
  }

  get problems(): readonly Problem[] {
    return this.#problems;
  }

  get isolates(): boolean {
    return this.#settings?.isolate === true;
  }

  /** Reads the settings again. If they are invalid, the previous ones stay. Never rejects. */
  async loadSettings(): Promise<void> {
    this.#problems = [];
    await this.#attempt("cannot read the settings of the routed network", async () => {
      this.#settings = await readRoutedSettings(this.#settingsDirectory);
    });
  }

  /** Whether the latest update failed or the settings have changed since. */
  async isStale(): Promise<boolean> {
    const settings = await readRoutedSettings(this.#settingsDirectory).catch(() => undefined);
    return this.#problems.length > 0 || JSON.stringify(settings) !== JSON.stringify(this.#settings);
  }

  /** Probes the tunnels once. If the result is true, the caller must run an update. Never rejects. */
  probeTunnels(): Promise<boolean> {
    return this.tunnels.probe(this.#settings === undefined ? [] : peersOf(this.#settings));
  }

  /** Replaces the address of each other host with its tunnel address, so that HAProxy's traffic is encrypted. */
  throughTunnels(addresses: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
    const settings = this.#settings;
    if (settings === undefined) return addresses;
    return new Map(
      [...addresses].map(([name, address]) => {
        const host = meshHostOf(settings, name, address);
        return [name, host === undefined || host.block === settings.block ? address : tunnelAddressOf(host)];
      }),
    );
  }

  /** Counts the TCP connections that this host's containers have to each of these instances. Never rejects. */
  async openConnections(instanceIds: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const routed = instanceIds.filter((id) => this.#addresses.has(id));
    const all = routed.length === 0 ? [] : await this.#connections().catch(() => []);
    const open = Map.groupBy(
      all.filter(({ state }) => state === "ESTABLISHED"),
      ({ server }) => server,
    );
    return new Map(routed.map((id) => [id, open.get(this.#addresses.get(id) ?? "")?.length ?? 0]));
  }

  /** Loads the rules, and returns the files of the groups' DNS servers. */
  async update(update: RoutedUpdate): Promise<GroupRecords> {
    const settings = this.#settings;
    if (settings === undefined) return { files: new Map(), keeps: () => true };
    const { cluster, dns, hostAddresses, closedPorts } = update;
    const stateFile = join(dns.directory, "routed.json");
    const before = await readSettingsJson(stateFile, stateSchema, "delete it");
    const containers = containersOf(cluster, settings, hostAddresses);
    const stored = Object.entries(before?.subnets ?? {}).map(
      ([subnet, group]) => [subnet, { group, networkSet: before?.networkSets?.[subnet] ?? "" }] as const,
    );
    const subnets = subnetOwnersOf({ apps: cluster.apps, containers, pool: settings.pool }, stored);
    let loaded: ReadonlyMap<string, SubnetOwner> = new Map(stored);
    const input: ServicesInput = {
      apps: cluster.apps,
      vips: new Map(
        update.vips.map(({ name, group, offset }) => [
          name,
          { group, address: addressAt(dns.network, offset) },
        ]),
      ),
      pool: settings.pool,
      silentBlocks: this.tunnels.silentBlocks,
      addressesInUse: new Set([
        ...cluster.apps.flatMap(addressesOf),
        ...(cluster.jobAddresses ?? []).map(({ address }) => address),
      ]),
      served: new Set(before?.served),
      kept: before?.kept ?? [],
    };
    const plan = planServices(input);
    const rules = renderServiceRules(plan, settings);
    const isolation = renderIsolation({
      ...input,
      settings,
      vipNetwork: dns.network,
      subnets,
      containers,
      hostAddresses,
      closedPorts,
    });
    this.#addresses = new Map(
      cluster.apps.flatMap(({ instances }) =>
        instances.flatMap(({ id, ipAddress }) =>
          isInNetwork(ipAddress, settings.pool) ? [[id, ipAddress] as const] : [],
        ),
      ),
    );
    await this.#attempt("cannot load the rules of the routed network", async () => {
      const header = "# Written by provision (haproxy-bridge); changes here are overwritten.\n";
      await this.#files.publish(settings.file, `${header}${rules}${isolation}`, settings.reload);
      loaded = subnets;
      const sets = [...subnets].flatMap(([subnet, { networkSet }]) =>
        networkSet ? [[subnet, networkSet]] : [],
      );
      const state: State = {
        ...(sets.length === 0 ? { format: 1 } : { format: 2, networkSets: Object.fromEntries(sets) }),
        subnets: Object.fromEntries([...subnets].map(([subnet, { group }]) => [subnet, group])),
        kept: [...plan.kept],
        served: [...plan.served],
      };
      await this.#files.publish(stateFile, `${JSON.stringify(state)}\n`);
      const key = JSON.stringify([rules, input.silentBlocks, input.addressesInUse.size]);
      if (key === this.#cleanedRules) return;
      await forgetConnections((await this.#connections()).filter((one) => isStale(one, plan, input)));
      this.#cleanedRules = key;
    });
    // A launch takes a subnet in the records as proof that the rules know it.
    const local = new Map([...loaded].filter(([one]) => isInNetwork(one, settings.block)));
    const files = renderRoutedRecords(plan, input, { subnets: local, containers });
    const unrouted = unroutedFilesOf(cluster, settings.pool);
    return { files, keeps: (name) => unrouted.has(name.replace(/\.(?:hosts|servers)$/, "")) };
  }

  async #connections(): Promise<readonly Connection[]> {
    const settings = this.#settings;
    return settings === undefined ? [] : await listConnections(settings.block, tunnelAddressOf(settings));
  }

  async #attempt(matter: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#problems = [{ ...nodeProblem(matter, systemErrorDescription(error)), isOfNames: true }];
    }
  }
}

/** Names the records of the groups that still have a container from before the routed network. VIPs do not change. */
const unroutedFilesOf = ({ apps }: ServedCluster, pool: string): ReadonlySet<string> =>
  new Set(
    apps
      .filter((app) => app.hasGroupNetwork && app.instances.some((one) => !isInNetwork(one.ipAddress, pool)))
      .map(({ id }) => groupFileName(vipOwnerOf(id))),
  );

/**
 * True for a connection to a VIP that is stuck with a server that the VIP no longer has. An established one may finish,
 * unless its server is gone together with its host.
 */
function isStale(
  { state, dialed, server }: Connection,
  { backends }: ServicesPlan,
  input: ServicesInput,
): boolean {
  const current = backends.get(dialed);
  if (current === undefined || current.includes(server)) return false;
  if (state === undefined || state === "SYN_SENT") return true;
  const isSilent = input.silentBlocks.some((block) => isInNetwork(server, block));
  return state === "ESTABLISHED" && isSilent && !input.addressesInUse.has(server);
}
