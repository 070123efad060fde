/**
 * A snapshot of a cluster, gathered once by the host probe. It is the only input to `doctor`, `status` and restart
 * planning. Times are milliseconds since the epoch on the controller's clock, regardless of the hosts' clocks.
 */

import type { Databases } from "../../scheduler/databases.ts";
import type { Problem } from "../../scheduler/haproxy-bridge/problem.ts";
import type { MarathonView } from "./daemons/marathon-view.ts";
import type { MesosView } from "./daemons/mesos-view.ts";
import type { AppFeatureStatus } from "./host/app-support.ts";
import type { RegistryStatus } from "./host/registry-status.ts";
import type { RoutedNetworkStatus } from "./host/routed-network.ts";

export interface ClusterReport {
  readonly at: number;
  /** The probed hosts in inventory order, including those that did not respond. */
  readonly hosts: readonly HostReport[];
  /** All ZooKeeper servers in the inventory, including those that were not probed. */
  readonly ensemble: readonly string[];
  /** All agents in the inventory. */
  readonly slaves: readonly string[];
}

export interface HostReport {
  readonly host: string;
  /** Why the probe failed or is incomplete. */
  readonly trouble?: ProbeFailure | undefined;
  readonly services: readonly ServiceReport[];
  /**
   * ZooKeeper's mode on this host. `zooKeeper`, `mesos` and `marathon` may be set even for an unreachable master, if
   * another master queried it.
   */
  readonly zooKeeper?: ZooKeeperMode | undefined;
  /** The cluster as this host's Mesos master and Marathon see it. Undefined if the daemon does not respond. */
  readonly mesos?: MesosView | undefined;
  readonly marathon?: MarathonView | undefined;
  /** Why this host's HAProxy gets no updates about app instances, as last reported by haproxy-bridge. */
  readonly followsNothing?: Problem | undefined;
  /** Undefined if only the services were probed. */
  readonly details?: HostDetails | undefined;
}

export interface ProbeFailure {
  readonly kind: "unreachable" | "silent";
  readonly said: string;
  /** How to fix the problem, if known, such as by supplying a key or a password. */
  readonly advice?: string | undefined;
  /** sshd responds but rejects the login. */
  readonly isTurnedAway?: true | undefined;
  /** The probe timed out. The host might respond with a longer timeout. */
  readonly isLate?: boolean;
}

/** "none" means that the server was queried and is not serving clients. */
export type ZooKeeperMode = "leader" | "follower" | "observer" | "standalone" | "none";

export interface ServiceReport {
  readonly service: string;
  /** The name of the systemd unit, if this host runs the service under its alternate unit name. */
  readonly unit?: string | undefined;
  /**
   * systemd's state, or, for a running service that does not respond, "starting" in its first seconds and "unhealthy"
   * afterwards.
   */
  readonly state: string;
  /** The response of an unhealthy service, or the reason why the service is not running. */
  readonly said?: string | undefined;
  /** The process was stopped with SIGSTOP, which fully explains why it does not respond. */
  readonly isHalted?: boolean;
  /** A port of the service that even its own host cannot connect to. A hung service still accepts connections. */
  readonly shutPort?: Pick<BlockedPort, "port" | "isSilent"> | undefined;
  /** The fix that the service itself suggests. */
  readonly advice?: string | undefined;
  /** A file that the service reports as unusable. */
  readonly badFile?: string | undefined;
  readonly enabled: boolean;
  /** Automatic restarts by systemd since the last manual start. */
  readonly restarts: number;
  /** The service had just exited, and exited again before a second probe. */
  readonly endsAgain?: true;
  /** Times of the latest automatic restarts, oldest first, as far as the journal records them. */
  readonly restartedAt?: readonly number[] | undefined;
  /** Time of the first restart counted in `restarts`. */
  readonly firstRestartAt?: number | undefined;
  /** Time of the last state change. */
  readonly since?: number | undefined;
  readonly startedAt?: number | undefined;
  /** Path of the running program, which may differ from the installed one. */
  readonly program?: string | undefined;
  /** A system program or library that was replaced on disk after the service loaded it. */
  readonly replacedFile?: string | undefined;
  readonly openFiles?: { readonly used: number; readonly limit: number } | undefined;
  /** A configuration file that was modified after the service started. */
  readonly changedConfiguration?: { readonly path: string; readonly at: number } | undefined;
  /** Why the service would fail to start with the modified configuration. */
  readonly refusal?: { readonly said: string; readonly badFile: string | undefined } | undefined;
  /** The unit file changed and systemd has not reloaded it. */
  readonly isUnitStale?: boolean;
  /** A unit that this service requires and that is causing it to fail. */
  readonly waitsFor?: string | undefined;
  /** The process that occupies the port that the service needs. */
  readonly conflictingOwner?: PortOwner | undefined;
  /** Drop-in files that override the unit. */
  readonly dropIns?: readonly string[] | undefined;
}

export interface PortOwner {
  readonly port: number;
  readonly pid: number;
  readonly program: string;
  /** The systemd unit, without ".service". Undefined if the process was started manually. */
  readonly unit: string | undefined;
}

export interface HostDetails extends AppFeatureStatus {
  readonly registry?: RegistryStatus | undefined;
  readonly routed?: RoutedNetworkStatus | undefined;
  /** False if the host was too busy to complete the probe. */
  readonly isWhole: boolean;
  /** Bounds on how far the host's clock is ahead of the controller's. */
  readonly clockAheadMs: { readonly least: number; readonly most: number };
  /** The output of uname -m, such as "x86_64". */
  readonly machine: string;
  /** A run holds the cluster lock. */
  readonly isLocked: boolean;
  /** Boot time. */
  readonly upSince: number;
  /** Versions of the distribution packages that the cluster uses. */
  readonly packages: Readonly<Record<string, string>>;
  readonly memory?: { readonly totalKb: number; readonly availableKb: number } | undefined;
  /**
   * Firewall rules that drop or reject, in iptables-save format, and routes that discard traffic, in `ip route` format.
   * An nft rule appears as the command that deletes it, " # " and the rule's text.
   */
  readonly refusingRules: readonly string[];
  /** Rules that redirect a port's traffic elsewhere, in the same formats. */
  readonly divertingRules?: readonly string[];
  /** Rules not managed by Provision that allow traffic by source address. */
  readonly admittingRules?: readonly string[];
  /** The ingress ports, on which HAProxy routes by the Host header. */
  readonly ingressPorts?: readonly number[];
  /** The firewall allows 0.0.0.0/0 or ::/0. */
  readonly admitsAll?: true | undefined;
  /** The IPv4 addresses of cluster hosts that the firewall's rules file lists. Set only on masters. */
  readonly members?: readonly string[] | undefined;
  /** The firewall rules loaded in the kernel differ from those in the rules file. */
  readonly isFirewallEdited?: true | undefined;
  readonly fileSystems: readonly FileSystem[];
  readonly appVolumes?: readonly VolumeUsage[];
  /** Processes that the kernel's OOM killer killed in the last day. */
  readonly kills: readonly { readonly at: number; readonly what: string }[];
  /** Daemon files and directories that not even root can change (`chattr +i`). */
  readonly immutable?: readonly string[];
  /** The last scheduled backup, if it failed. */
  readonly failedBackup?: { readonly at: number | undefined; readonly said: string | undefined } | undefined;
  /** The work_dir of mesos-slave, if it no longer contains the agent's identity. */
  readonly goneWorkDir?: string | undefined;
  /** Daemon programs that lack an execute permission. */
  readonly notExecutable?: readonly string[];
  /** The mount point of the daemon programs, if it is mounted noexec. */
  readonly noexecMount?: string | undefined;
  /** The mount point of mesos-slave's work_dir, if it is mounted noexec. */
  readonly noexecSandboxes?: string | undefined;
  /** The first missing file of the installed Node runtime and daemon code. Also set on a host that never had them. */
  readonly goneRuntime?: string | undefined;
  /** Missing programs and users that a service needs ("program runc", "user haproxy"). */
  readonly lostParts?: readonly {
    readonly service: string;
    readonly kind: "program" | "user";
    readonly name: string;
    /** The package that provides it. */
    readonly from: string;
  }[];
  /** The one-minute load average, and the number of CPUs. */
  readonly load?: { readonly waiting: number; readonly cpus: number } | undefined;
  readonly isJournaldFrozen?: boolean;
  readonly hasNoJournald?: boolean;
  /** Time of the newest marker file, if an interrupted run left pending handlers. */
  readonly pendingSince?: number | undefined;
  /** The playbooks that own the pending handlers, according to the marker files. */
  readonly pendingFor?: readonly string[];
  /** How the masters' names resolve on this host. */
  readonly names: readonly NameLookup[];
  /** How the agents' names resolve, for as many as the probe had time for. */
  readonly slaveNames?: readonly NameLookup[];
  /** The masters' addresses as configured in /etc/mesos/zk. */
  readonly configuredMasters: readonly string[];
  /**
   * Maps a host's inventory name to the name that the other hosts use for it. Lists only hosts where the two differ, as
   * behind NAT.
   */
  readonly nodeNames?: ReadonlyMap<string, string> | undefined;
  /** The time zone's UTC offset ("+0900") and, if set, its name ("Asia/Tokyo"). */
  readonly zone?: { readonly offset: string; readonly name: string } | undefined;
  /** The source address of the host's outgoing traffic. */
  readonly address?: string | undefined;
  /** The address on which mesos-master listens. */
  readonly masterAddress?: string | undefined;
  /** The port of mesos-slave, according to /etc/default. */
  readonly agentPort?: string | undefined;
  /** The network interface for outgoing traffic, and its MTU in bytes. */
  readonly card?: { readonly name: string; readonly mtu: number } | undefined;
  /** Usage of the kernel's connection tracking table, which the firewall needs. */
  readonly connections?: { readonly used: number; readonly limit: number } | undefined;
  /** Lines of resolv.conf. */
  readonly resolver: readonly string[];
  readonly shutPorts: readonly BlockedPort[];
  readonly ensemble?: EnsembleFiles | undefined;
  readonly haproxy?: HaproxyDetails | undefined;
  readonly containers?: ContainerDetails;
  readonly certificates: readonly {
    readonly path: string;
    readonly startsAt: number;
    readonly endsAt: number;
  }[];
  /** The daemons use TLS, but the host certificate or the CA certificate is missing. */
  readonly hasLostIdentity?: boolean;
  /** On a master that uses TLS, whether it has the CA key. */
  readonly canSign?: boolean | undefined;
  /**
   * A master's CA rotation state. "halfway": two CAs are trusted. "unread": ZooKeeper has not restarted since the old
   * CA was removed.
   */
  readonly renewal?: "halfway" | "unread" | undefined;
  /** ZooKeeper cannot read the trust store for its peers. */
  readonly distrustsMasters?: boolean;
  /** Marathon lacks permission to read the host certificate. */
  readonly isIdentityUnreadable?: boolean;
  /** The path of a cluster certificate that is not signed by any CA that the host trusts. */
  readonly refusedCertificate?: string | undefined;
  /** Routing problems that the bridge reports. Undefined if no bridge runs. */
  readonly routing?: readonly Problem[] | undefined;
  /** The processes that occupy ports that the bridge had to skip. */
  readonly routingPortOwners?: readonly PortOwner[] | undefined;
}

export interface FileSystem {
  readonly mount: string;
  readonly usedPercent: number;
  readonly freeKb: number;
  /** Undefined if the file system has no inode limit. */
  readonly usedInodesPercent?: number | undefined;
  readonly isReadOnly: boolean;
  /** Set only if the file system is nearly full. */
  readonly largestFile?: { readonly path: string; readonly kb: number } | undefined;
  /** The largest directories by size and by file count, excluding their subdirectories. */
  readonly fullDirectories?: readonly LargeDirectory[];
  /** Directory trees that hold more than half of the total size or file count, and contain nothing essential. */
  readonly fullTrees?: readonly LargeDirectory[];
}

export type DiskUsage = Pick<FileSystem, "mount" | "usedPercent" | "freeKb" | "usedInodesPercent">;

export interface AppVolume {
  readonly app: string;
  readonly containerPath: string;
  /** An absolute host path or a Docker volume name. */
  readonly source: string;
}

export interface VolumeUsage extends AppVolume, DiskUsage {
  /** The location on the host, with symlinks resolved. */
  readonly path: string;
  readonly isReadOnly?: boolean;
}

export interface LargeDirectory {
  readonly path: string;
  readonly kb: number;
  readonly files: number;
}

interface NameLookup {
  readonly name: string;
  /** Empty if the name does not resolve. */
  readonly addresses: readonly string[];
  readonly isSlow: boolean;
}

/** A port of another host that this one cannot connect to. */
export interface BlockedPort {
  /** A master's name, or the address that Mesos has for an agent. */
  readonly host: string;
  readonly port: number;
  readonly service: string;
  /** Packets are dropped instead of rejected. For the ZooKeeper leader's port, also true if a firewall rejects them. */
  readonly isSilent: boolean;
  /** The port is open, but loses large packets, or some packets of any size. */
  readonly loses?: "large" | "some";
}

/** The contents of ZooKeeper's files on a host. */
interface EnsembleFiles {
  readonly myId: string | undefined;
  /** The server names or addresses in zoo.cfg, by id. */
  readonly servers: ReadonlyMap<string, string>;
  readonly dataKb: number;
  readonly dataDirectory?: string;
  /** The ZooKeeper epoch, which increases with each new leader. */
  readonly epoch?: number | undefined;
  /** The output of `java`, if the server exits and `java` is not a working JVM. */
  readonly badJava?: string | undefined;
  /** The server's error message about unreadable data. */
  readonly damage?: string | undefined;
  /** The server has no snapshot, or writes to a deleted log. */
  readonly isDataGone?: true | undefined;
  /** A data file owned by another user. */
  readonly wrongOwnerFile?: string | undefined;
  /** A data file whose mode prevents its owner from reading or writing it. */
  readonly shutFile?: string | undefined;
}

export interface HaproxyDetails {
  /** Why the configuration file is invalid. */
  readonly refusal?: string | undefined;
  /** The configuration is valid, but not with the `EXTRAOPTS` of /etc/default/haproxy. */
  readonly refusesOptions?: boolean;
  /** The configuration has a socket in /run/haproxy, which does not exist. `haproxy -c` does not detect this. */
  readonly lacksSocketDirectory?: boolean;
  /** The configuration file was edited, so its embedded hash no longer matches. */
  readonly isEdited: boolean;
  /** The configuration file was not written by the bridge. */
  readonly isForeign?: boolean;
  /** HAProxy is running with an earlier version of the configuration file. */
  readonly isStale: boolean;
  readonly backends: readonly { readonly name: string; readonly isUp: boolean; readonly since: number }[];
  /** Frontends that were disabled or shut down through the admin socket. */
  readonly closedFrontends?: readonly string[];
  readonly unreachedServers?: readonly UnreachableServer[];
}

/** An instance that this HAProxy cannot connect to. */
export interface UnreachableServer {
  readonly backend?: string;
  readonly instance: string;
  readonly port: number;
  /** Connections time out instead of being refused. */
  readonly isSilent: boolean;
  readonly since: number;
}

/** A connection attempt from a bridged container to a service that responds on the host itself. */
export interface ContainerToHostCheck {
  readonly service: "dns" | "haproxy";
  readonly port: number;
  /** The container's address. */
  readonly source: string;
  readonly isBlocked: boolean;
}

export interface ContainerDetails {
  readonly hostAccess?: readonly ContainerToHostCheck[];
  /** Missing parts of the container network that Docker had set up. */
  readonly lacks: readonly ("forwarding" | "bridge" | "device" | "rules")[];
  /** Files are missing from images that Docker lists as present. */
  readonly hasLostLayers?: boolean;
  /** Set if Docker uses the containerd image store. */
  readonly snapshots?: { readonly directory: string; readonly areMissing: boolean };
  /** Task containers paused with `docker pause`. */
  readonly paused: readonly { readonly container: string; readonly task: string }[];
  /** Task processes stopped with SIGSTOP, in or outside a container. */
  readonly halted?: readonly { readonly pid: number; readonly task: string }[];
}

export type DetailedHost = HostReport & { readonly details: HostDetails };

/** Newly started daemons may need this long to find each other. */
const settleMs = 30_000;
export const isRecentlyStarted = ({ startedAt }: Pick<ServiceReport, "startedAt">, now: number): boolean =>
  startedAt !== undefined && now - startedAt < settleMs;

/** Extracts the version, a content hash, from "/opt/provision/4f2c…/bin/node". */
export const daemonVersionOf = ({ program = "" }: ServiceReport): string | undefined =>
  /\/([0-9a-f]{16})\/bin\/node/.exec(program)?.[1];

/** Undefined without database hosts or a leading Marathon, and null if the leader did not report on them. */
export const databasesOf = ({ hosts }: ClusterReport): Databases | null | undefined =>
  hosts.find(({ marathon }) => marathon?.led !== undefined)?.marathon?.led?.databases;
