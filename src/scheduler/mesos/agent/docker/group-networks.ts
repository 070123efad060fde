/**
 * Gives each Marathon group a Docker network on this host, in which the group's services resolve by bare name. Its
 * subnet is part of the host's block, so other hosts reach its containers.
 *
 * Only a user-defined network has Docker's resolver at 127.0.0.11. It forwards to a dnsmasq instance on the network's
 * gateway, which serves the group's names from a file that haproxy-bridge writes. Neither depends on the agent process.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import pLimit from "p-limit";
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { hasCode } from "../../../../base/errors/system-error.ts";
import { pause } from "../../../../base/time/timers.ts";
import { pendingMarker, routedFileName, subnetMarker } from "../../../group-network.ts";
import { addressAt, subnetOf } from "../../../ipv4.ts";
import { networkSetOf } from "../../../network-set.ts";
import { usesLinkLocal } from "../../../service-network.ts";
import type { TaskInfo } from "../../protocol/task.ts";
import type { Log } from "../../shared/coordination.ts";
import { runTool } from "../process/run-tool.ts";
import { AddressLeases } from "./address-leases.ts";
import { type ContainerNetwork, type GroupEndpoint, labelRecordOf } from "./container-network.ts";
import { DockerNetworks } from "./docker-networks.ts";
import {
  leaseHolderOf,
  networkPrefix,
  ownNamesOf,
  routedNetworkName,
  routedOwnNamesOf,
  standaloneNetworkName,
} from "./plan-group-network.ts";

export interface GroupNetworksOptions {
  readonly docker: string;
  readonly owner: string;
  readonly agentIp: string;
  /** The tasks that have not ended, including those that are being prepared. */
  readonly tasks: () => readonly TaskInfo[];
  readonly log: Log;
  readonly leasesFile: string;
  readonly settingsDirectory?: string;
  readonly routedSettingsFile?: string;
  readonly recordsDirectory?: string;
  readonly namesTimeoutMs?: number;
  readonly run?: typeof runTool;
}

export type RoutedEndpoint = Required<GroupEndpoint> & { readonly gateway: string };

/** Written by the cluster-network role. */
const routedSettingsSchema = z.object({ format: z.literal(1), block: z.cidrv4(), mtu: z.int() });
type RoutedSettings = z.infer<typeof routedSettingsSchema>;

const pollMs = 100;
/** How long Docker may take to release the address of a container that has exited. */
const releaseTimeoutMs = 5_000;
/** Together they hold 976 containers. */
const maxSubnetsPerNetwork = 16;

export class GroupNetworks {
  readonly #options: Required<GroupNetworksOptions>;
  readonly #docker: DockerNetworks;
  /** Keeps two launches from creating the same network, and a sweep from removing one that a launch has just found. */
  readonly #oneAtATime = pLimit(1);
  /** The addresses given to tasks, by task ID. Docker learns of one only when its container starts. */
  readonly #assigned = new Map<string, RoutedEndpoint>();
  #leases: AddressLeases | undefined;

  constructor(options: GroupNetworksOptions) {
    this.#options = {
      settingsDirectory: "/etc/provision/dns",
      routedSettingsFile: "/etc/provision/network/agent.json",
      recordsDirectory: "/etc/haproxy/dns/groups",
      namesTimeoutMs: 20_000,
      run: runTool,
      ...options,
    };
    this.#docker = new DockerNetworks(this.#options);
  }

  /**
   * Chooses the task's address on the routed network. Undefined if it gets none. Calls `announce` if the bridges must
   * know the address before the container starts.
   */
  async reserve(task: TaskInfo, announce?: (address: string) => void): Promise<RoutedEndpoint | undefined> {
    const group = task.container?.docker?.group_network?.group;
    const settings = group === undefined ? undefined : await this.#routedSettings();
    if (group === undefined || settings === undefined) return undefined;
    const endpoint = await this.#oneAtATime(() => this.#reserve(task, settings));
    const marker = subnetMarker(endpoint.address, networkSetOf(task.container));
    const isKnown = (await this.#records(routedFileName(group))).has(marker);
    if (!isKnown || isKnownByAddress(task)) announce?.(endpoint.address);
    return endpoint;
  }

  /** Prepares the task's group network, if it has one, and returns the settings with which its container joins it. */
  async join(task: TaskInfo, signal: AbortSignal, routed?: RoutedEndpoint): Promise<ContainerNetwork> {
    const wanted = task.container?.docker?.group_network;
    if (wanted === undefined) return {};
    if (routed === undefined) return await this.#joinStandalone(task);
    const networks = networkSetOf(task.container);
    const marker = subnetMarker(routed.address, networks);
    const awaited = [...wanted.names, marker, ...(isKnownByAddress(task) ? [routed.address] : [])];
    const missing = await this.#awaitRecords(routedFileName(wanted.group), awaited, signal);
    // The rules may still grant the subnet what its former containers could reach.
    if (networks !== "" && missing.includes(marker))
      throw new Error(
        "haproxy-bridge has not loaded the rules for the service's networks; run provision doctor",
      );
    // The task may not need these names, so a bridge that is down must not keep it from starting.
    if (missing.length > 0)
      this.#options.log(
        `starting a task of ${wanted.group} before haproxy-bridge has published ${missing.join(", ")}`,
      );
    await this.#oneAtATime(() => this.#reloadNames(routed.name));
    return { groupNetwork: routed, nameServer: routed.gateway };
  }

  /** A standalone agent is its whole cluster, so Docker's own records are enough. */
  async #joinStandalone(task: TaskInfo): Promise<ContainerNetwork> {
    const { agentIp, owner } = this.#options;
    if (!agentIp.startsWith("127.")) {
      const needed = (await this.#hasDns()) ? "the routed network" : "cluster DNS";
      throw new Error(`groupNetwork needs ${needed}, which this host lacks; run provision doctor`);
    }
    const name = standaloneNetworkName(task, owner);
    await this.#oneAtATime(async () => (await this.#docker.addressesIn(name)) ?? this.#docker.create(name));
    return { groupNetwork: { name, ownNames: ownNamesOf(task) }, nameServer: undefined };
  }

  /** Removes the networks that no task needs, and starts the DNS servers of the others if they were stopped. */
  sweep(): Promise<void> {
    return this.#oneAtATime(async () => {
      const { tasks, log, run, owner } = this.#options;
      const names = await this.#docker.list();
      const [hasDns, routed] = [await this.#hasDns(), await this.#routedSettings()];
      // A task that this process has not given an address either has none yet, or runs and thereby holds its network.
      const needed = new Set(
        tasks().map(
          (task) =>
            this.#assigned.get(task.task_id.value)?.name ??
            (routed ? routedNetworkName(task, routed.block) : standaloneNetworkName(task, owner)),
        ),
      );
      const kept: string[] = [];
      for (const name of names) {
        if (needed.has(name) || !(await this.#docker.remove(name))) kept.push(unitOf(name));
        else {
          if (hasDns) await run("systemctl", ["stop", unitOf(name)]);
          log(`removed the unused network ${name}`);
        }
      }
      if (hasDns && kept.length > 0) await run("systemctl", ["start", ...kept]);
    });
  }

  /** Tries the network in which the service has a lease, then each one in turn. */
  async #reserve(task: TaskInfo, settings: RoutedSettings): Promise<RoutedEndpoint> {
    this.#leases ??= new AddressLeases(this.#options.leasesFile, this.#options.log);
    const [leases, holder] = [this.#leases, leaseHolderOf(task)];
    const names = Array.from({ length: maxSubnetsPerNetwork }, (_, at) =>
      routedNetworkName(task, settings.block, at),
    );
    for (const name of new Set([...names.filter((one) => leases.hasLease(one, holder)), ...names])) {
      const addresses = (await this.#docker.addressesIn(name)) ?? [
        await this.#create(name, settings, leases),
      ];
      const [gateway = ""] = addresses;
      const subnet = subnetOf(gateway);
      leases.assignSubnet(name, subnet);
      const isAlone = this.#options
        .tasks()
        .every((one) => one.name !== holder || one.task_id.value === task.task_id.value);
      const [kept] = holder !== undefined && isAlone ? leases.leasesOf(subnet, holder) : [];
      const used = await this.#awaitRelease(name, addresses, kept);
      const address = leases.take(subnet, this.#withAssigned(used), holder);
      if (address === undefined) continue;
      const endpoint = { name, ownNames: routedOwnNamesOf(task), address, gateway };
      this.#assigned.set(task.task_id.value, endpoint);
      return endpoint;
    }
    throw new Error("the group's networks on this host are full; spread its instances over more agents");
  }

  /** Returns the addresses that are used in `network` once Docker has released `address`, or after the timeout. */
  async #awaitRelease(
    network: string,
    addresses: readonly string[],
    address: string | undefined,
  ): Promise<readonly string[]> {
    let used = addresses;
    for (
      let waitedMs = 0;
      used.some((one) => one === address) && waitedMs < releaseTimeoutMs;
      waitedMs += pollMs
    ) {
      await pause(pollMs);
      used = (await this.#docker.addressesIn(network)) ?? [];
    }
    return used;
  }

  /** Returns the new network's gateway. */
  async #create(name: string, { block, mtu }: RoutedSettings, leases: AddressLeases): Promise<string> {
    const driver = {
      "com.docker.network.driver.mtu": String(mtu),
      // The role masquerades only what leaves the cluster, so that peers see real addresses.
      "com.docker.network.bridge.enable_ip_masquerade": "false",
    };
    const subnet =
      (await this.#docker.createIn(leases.subnetsFor(name, block), name, driver)) ??
      (await this.#docker.createIn(leases.reusableSubnets(await this.#docker.list(), block), name, driver));
    if (subnet === undefined)
      throw new Error(`this host's block ${block} has no subnet left for another project; add an agent`);
    leases.assignSubnet(name, addressAt(subnet, 0), Number(subnet.split("/")[1]));
    return addressAt(subnet, 1);
  }

  /** Whether bridged containers on this host can use cluster DNS. */
  async #hasDns(): Promise<boolean> {
    return (await readIfPresent(join(this.#options.settingsDirectory, "docker-bridge"))) !== undefined;
  }

  async #routedSettings(): Promise<RoutedSettings | undefined> {
    const file = this.#options.routedSettingsFile;
    const text = await readIfPresent(file);
    if (text === undefined || !(await this.#hasDns())) return undefined;
    try {
      return routedSettingsSchema.parse(parseJson(text));
    } catch (cause) {
      throw new Error(`${file} is invalid or was written by a newer version; run provision again`, { cause });
    }
  }

  /** Returns the words of a group's hosts file. */
  async #records(fileName: string): Promise<ReadonlySet<string>> {
    return new Set(
      (await readIfPresent(join(this.#options.recordsDirectory, `${fileName}.hosts`)))?.split(/\s/),
    );
  }

  /**
   * Waits for haproxy-bridge to learn of the deployment, because nginx exits if a name does not resolve at startup.
   * Returns what is still missing after the timeout.
   */
  async #awaitRecords(
    fileName: string,
    words: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    for (let waitedMs = 0; ; waitedMs += pollMs) {
      signal.throwIfAborted();
      const known = await this.#records(fileName);
      const missing = words.filter((word) => !known.has(word));
      if (known.has(pendingMarker)) missing.push("the addresses of the other starting services");
      if (missing.length === 0 || waitedMs >= this.#options.namesTimeoutMs) return missing;
      await pause(pollMs, signal);
    }
  }

  /** The bridge may have written the names without having reloaded the server yet. */
  async #reloadNames(network: string): Promise<void> {
    await this.#docker.output("systemctl", ["reload-or-restart", unitOf(network)]);
  }

  /** Adds the addresses of the tasks that have not ended. */
  #withAssigned(used: readonly string[]): ReadonlySet<string> {
    const live = new Set(this.#options.tasks().map((task) => task.task_id.value));
    for (const id of this.#assigned.keys()) if (!live.has(id)) this.#assigned.delete(id);
    return new Set([...used, ...[...this.#assigned.values()].map(({ address }) => address)]);
  }
}

/** Whether a name or a rule refers to the address of the task's container. */
const isKnownByAddress = (task: TaskInfo): boolean =>
  leaseHolderOf(task) !== undefined || usesLinkLocal(labelRecordOf(task.labels));

const unitOf = (network: string): string =>
  `provision-dns-group@${network.slice(networkPrefix.length)}.service`;

const readIfPresent = (path: string): Promise<string | undefined> =>
  readFile(path, "utf8").catch((error: unknown) => {
    if (hasCode(error, "ENOENT", "EACCES")) return undefined;
    throw error;
  });
