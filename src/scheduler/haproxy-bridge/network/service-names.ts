/** Keeps this host's DNS records in sync with Marathon. dnsmasq serves them from disk, even while the bridge is down. */
import { hash } from "node:crypto";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { hostAddresses } from "../../host-addresses.ts";
import { validApps } from "../config/app-ports.ts";
import type { VipOptions } from "../config/haproxy-view.ts";
import { nodeProblem, type Problem } from "../problem.ts";
import type { GroupRecords, RoutedUpdate } from "../routed/routed-network.ts";
import type { ServedCluster } from "../served-app.ts";
import { assignVips } from "./assign-vips.ts";
import { assignNames, renderZone } from "./dns-records.ts";
import type { FilePublisher } from "./file-publisher.ts";
import { type DnsSettings, readDnsSettings, readSettingsJson } from "./network-settings.ts";

/** state.json: assignments that must survive a restart. */
const stateSchema = z.object({
  format: z.literal(1),
  names: z.array(z.object({ name: z.string(), app: z.string() })),
  vips: z.array(z.object({ name: z.string(), group: z.string(), offset: z.int().min(2) })),
  /** The last known address of each host name, used while the name does not resolve. */
  addresses: z.array(z.tuple([z.string(), z.string()])),
});
type State = z.infer<typeof stateSchema>;

/** Applies the VIPs to the routed network, and returns the files for the groups' DNS servers. */
export type RouteVips = (update: Omit<RoutedUpdate, "closedPorts">) => Promise<GroupRecords>;

export class ServiceNames {
  readonly #settingsDirectory: string;
  readonly #files: FilePublisher;
  readonly #route: RouteVips;
  #settings: DnsSettings | undefined;
  #hasFailed = false;
  #vips: VipOptions | undefined;

  constructor(settingsDirectory: string, files: FilePublisher, route: RouteVips) {
    this.#settingsDirectory = settingsDirectory;
    this.#files = files;
    this.#route = route;
  }

  /** The VIP assignments of the latest update. Undefined on a host without the dns role. */
  get vips(): VipOptions | undefined {
    return this.#vips;
  }

  /** Whether the latest update failed or the settings have changed since. */
  async isStale(): Promise<boolean> {
    const settings = await readDnsSettings(this.#settingsDirectory).catch(() => undefined);
    return this.#hasFailed || JSON.stringify(settings) !== JSON.stringify(this.#settings);
  }

  /** Updates the DNS records from Marathon's state. Never rejects: a DNS failure must not block HAProxy updates. */
  async update(cluster: ServedCluster, { isDryRun = false } = {}): Promise<Problem[]> {
    const problems: Problem[] = [];
    this.#hasFailed = false;
    try {
      const settings = await readDnsSettings(this.#settingsDirectory);
      this.#settings = settings;
      if (settings === undefined) {
        this.#vips = undefined;
        return [];
      }
      const valid = { ...cluster, apps: validApps(cluster.apps, []) };
      const state = await nextState(valid, settings, problems);
      this.#vips = { network: settings.network, listenPort: settings.vipPort, assigned: state.vips };
      if (!isDryRun) await this.#publish(valid, settings, state);
    } catch (error) {
      this.#hasFailed = true;
      problems.push(
        nodeProblem("cannot update the DNS records of service names", systemErrorDescription(error)),
      );
    }
    return problems.map((problem) => ({ ...problem, isOfNames: true }));
  }

  async #publish(cluster: ServedCluster, settings: DnsSettings, state: State): Promise<void> {
    const addresses = new Map(state.addresses);
    const { hosts, srv } = renderZone({ ...cluster, ...state, settings, addresses });
    await this.#files.publish(join(settings.directory, "state.json"), `${JSON.stringify(state)}\n`);
    // A name must lead somewhere as soon as it resolves.
    const routed = await this.#route({ cluster, dns: settings, vips: state.vips, hostAddresses: addresses });
    await this.#files.publish(join(settings.directory, "hosts"), hosts, settings.reloadA);
    await this.#files.publish(join(settings.directory, "srv.conf"), srv, settings.reloadSrv);
    if (settings.reloadGroups !== undefined) await this.#publishGroups(settings, routed);
  }

  async #publishGroups(
    { directory, reloadGroups }: DnsSettings,
    { files, keeps }: GroupRecords,
  ): Promise<void> {
    const groups = join(directory, "groups");
    for (const [name, text] of files) await this.#files.publish(join(groups, name), text);
    for (const name of await readdir(groups))
      if (!files.has(name) && !keeps(name)) await rm(join(groups, name));
    // One reload covers all groups. The checksum records whether it is due.
    const checksum = hash("sha256", JSON.stringify([...files]));
    await this.#files.publish(join(directory, "groups.sum"), `${checksum}\n`, reloadGroups);
  }
}

async function nextState(
  { apps, leaders }: ServedCluster,
  settings: DnsSettings,
  problems: Problem[],
): Promise<State> {
  const before = await readSettingsJson(join(settings.directory, "state.json"), stateSchema, "delete it");
  const known = new Map(before?.addresses);
  const nodes = [...settings.masters, ...settings.agents];
  // The inventory's address comes first: a host often resolves its own name to 127.0.1.1.
  const configured = new Map(nodes.map(({ host, address }) => [host, address]));
  const hosts = new Set([
    ...configured.keys(),
    ...Object.values(leaders).flatMap((host) => host ?? []),
    ...apps.flatMap(({ instances }) => instances.flatMap(({ agent }) => agent?.host || [])),
  ]);
  const addresses = await Promise.all(
    [...hosts].sort().map(async (host): Promise<State["addresses"]> => {
      const address = configured.get(host) || ((await hostAddresses.find(host)) ?? known.get(host));
      return address === undefined ? [] : [[host, address]];
    }),
  );
  return {
    format: 1,
    names: assignNames(apps, before?.names ?? [], problems),
    vips: assignVips({ apps, network: settings.network, previous: before?.vips ?? [] }, problems),
    addresses: addresses.flat(),
  };
}
