/** Reaches the registry over SSH, and installs or repairs it if necessary. */

import { randomUUID } from "node:crypto";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import type { LocalImage } from "../../../cluster/images/build-image.ts";
import { StoreError } from "../../../cluster/images/image-store.ts";
import { agentMachines, readRegistryRecord } from "../../../cluster/images/inspect-registry.ts";
import { neededImages } from "../../../cluster/images/needed-images.ts";
import { pushImage } from "../../../cluster/images/push-image.ts";
import { pruneStores, type RegistryHost, RegistryStore } from "../../../cluster/images/registry-store.ts";
import { leaseImages, storeImages } from "../../../cluster/images/store-images.ts";
import type { RegistryRecord } from "../../../cluster/services/registry.ts";
import { groupAsRoot, runRegistryRole } from "../../cluster-access/registry-access.ts";
import { withClusterLock } from "../../cluster-access/with-cluster-lock.ts";
import type { PreparedRun } from "../../run/prepare-run.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import type { DeployRegistry, ImagesToPush } from "./deploy-registry.ts";

/** After a longer build or deployment, the connections may have been dropped, and are opened again. */
const reuseMs = 60_000;

interface Connections {
  readonly stores: readonly RegistryStore[];
  readonly failures: readonly unknown[];
}

interface Found {
  readonly cluster: PreparedRun;
  readonly masters: readonly RegistryHost[];
  readonly hosts: ReadonlyMap<string, RegistryHost>;
  readonly machines: ReadonlyMap<string, string>;
  readonly record: RegistryRecord | undefined;
}

export async function openSshRegistry(
  call: AppCommandContext,
  cluster: PreparedRun,
): Promise<DeployRegistry> {
  const { io } = call;
  const [masters, agents] = [
    groupAsRoot(cluster, "mesos_masters", io),
    groupAsRoot(cluster, "mesos_slaves", io),
  ];
  const record = await readRegistryRecord(masters, io.signal);
  const machines = await agentMachines(agents, record, io.signal);
  const hosts = new Map([...masters, ...agents].map((host) => [host.name, host]));
  return new SshRegistry(call, { cluster, masters, hosts, machines, record });
}

class SshRegistry implements DeployRegistry {
  readonly machines: ReadonlyMap<string, string>;
  readonly #call: AppCommandContext;
  readonly #found: Found;
  #record: RegistryRecord | undefined;
  #isComplete: boolean;
  /** A name for each push. Its images are not pruned until `prune` releases it, or for six hours. */
  readonly #leases: string[] = [];
  /** The hosts that hold the leases. */
  readonly #leased = new Set<string>();
  #connections: Promise<Connections> | undefined;
  #usedAt = 0;

  constructor(call: AppCommandContext, found: Found) {
    const { record, hosts, machines } = found;
    this.#call = call;
    this.#found = found;
    this.#record = record;
    this.machines = machines;
    this.#isComplete =
      record?.stores.every((name) => hosts.has(name)) === true &&
      [...machines.keys()].every((name) => name in record.agents);
  }

  get keptImages(): number | undefined {
    return this.#record?.keptImages;
  }

  tagFor(tag: string): string {
    return tag;
  }

  async check(): Promise<void> {
    if (!this.#isComplete) return;
    const { stores, failures } = await this.#connect();
    if (stores.length === 0) throw failures[0] ?? notInstalled();
  }

  async push(wanted: ImagesToPush): Promise<() => Promise<readonly unknown[]>> {
    const lease = randomUUID();
    this.#leases.push(lease);
    const isInstalled = this.#isComplete;
    if (!isInstalled) await this.#install();
    const connections = await this.#connect();
    const { present, ...leased } = await leaseImages(connections.stores, lease, wanted.images);
    const failures = [...connections.failures, ...leased.failures];
    // The role repairs a host that answers but does not serve, updates an old one, and finds the registry if this
    // record is outdated.
    if (isInstalled && failures.some((error) => error instanceof StoreError)) {
      this.#isComplete = false;
      return await this.push(wanted);
    }
    if (present.size === 0) throw failures[0] ?? notInstalled();
    for (const { name } of present.keys()) this.#leased.add(name);
    const copy = await storeImages(present, {
      images: wanted.images,
      signal: this.#call.io.signal,
      send: async (image, store) =>
        wanted.onPushed(image, store.name, await this.#send(image, store, wanted, lease)),
      makeRoom: async (store) => void (await store.prune((await store.status()).now, await this.#needed())),
    });
    return async () => [...failures, ...(await copy())];
  }

  /** A daemon that can push by itself reads only the missing layers, while `docker save` reads all of them. */
  async #send(image: LocalImage, store: RegistryStore, wanted: ImagesToPush, lease: string): Promise<number> {
    const { env, signal } = this.#call.io;
    const tags = wanted.images.map(({ tag }) => tag);
    const upload = wanted.isDaemonNear ? await store.accept(lease, tags) : undefined;
    const pushed = upload && (await pushImage(image, upload, { env, signal }).finally(() => upload.close()));
    const bytes = pushed ?? (await wanted.upload(image, store));
    this.#usedAt = performance.now();
    return bytes;
  }

  async prune(): Promise<{ removed: number; failure?: unknown }> {
    const { stores, failures } = await this.#connect();
    const leased = stores.filter(({ name }) => this.#leased.has(name));
    const removed = await pruneStores(leased, this.#leases, () => this.#needed());
    return { removed, failure: leased.length < this.#leased.size ? failures[0] : undefined };
  }

  async close(): Promise<void> {
    const connections = this.#connections;
    this.#connections = undefined;
    await Promise.all((await connections)?.stores.map((store) => store.close()) ?? []);
  }

  #needed(): Promise<ReadonlySet<string>> {
    return neededImages(this.#call.marathon, this.#record?.keptImages ?? Number.POSITIVE_INFINITY);
  }

  async #connect(): Promise<Connections> {
    if (performance.now() - this.#usedAt > reuseMs) await this.close();
    this.#usedAt = performance.now();
    const { signal } = this.#call.io;
    const hosts = (this.#record?.stores ?? []).flatMap((name) => this.#found.hosts.get(name) ?? []);
    this.#connections ??= Promise.allSettled(
      hosts.map(async (host) => new RegistryStore(host, await host.connect(signal), signal)),
    ).then((results) => ({
      stores: results.flatMap((result) => (result.status === "fulfilled" ? result.value : [])),
      failures: results.flatMap((result) => (result.status === "rejected" ? [result.reason] : [])),
    }));
    return await this.#connections;
  }

  async #install(): Promise<void> {
    const { options, io } = this.#call;
    const { cluster, masters } = this.#found;
    await this.close();
    io.stdout(`${this.#record === undefined ? "Installing" : "Updating"} the cluster's image registry\n`);
    const code = await withClusterLock(cluster, { what: "app deploy", options, io }, async (locked) => {
      await locked.taken;
      return await runRegistryRole(cluster, { registry_install: true }, { options, io: locked.io });
    });
    io.signal.throwIfAborted();
    // A host that is down or broken must not block a deploy, as long as one host can store the images.
    this.#record = await readRegistryRecord(masters, io.signal);
    if (Object.keys(this.#record?.agents ?? {}).length === 0) throw notInstalled();
    this.#isComplete = true;
    if (code !== exitCodes.fine)
      io.stderr(
        "warning: the registry is not set up on every host. Repair those above, then run provision INVENTORY --tags registry\n",
      );
  }
}

const notInstalled = (): ProvisionError =>
  new ProvisionError({
    code: "transfer-failed",
    action: "push the images",
    state: "the registry could not be installed",
    fix: "fix the failure above, and deploy again",
  });
