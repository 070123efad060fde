/** Builds reports of clusters that are healthy except for what a test overrides. */

import { diagnose } from "../../../../src/cluster/doctor/diagnose.ts";
import type { Diagnosis } from "../../../../src/cluster/doctor/finding.ts";
import type { Drift } from "../../../../src/cluster/doctor/hosts/drift.ts";
import type {
  ClusterReport,
  HostDetails,
  HostReport,
  ServiceReport,
} from "../../../../src/cluster/probe/cluster-report.ts";
import type { AppView } from "../../../../src/cluster/probe/daemons/marathon-view.ts";
import type { AgentView, MesosLeaderView } from "../../../../src/cluster/probe/daemons/mesos-view.ts";
import type { Workloads } from "../../../../src/cluster/probe/daemons/workloads.ts";
import type { Databases } from "../../../../src/scheduler/databases.ts";

export const now: number = Date.parse("2026-01-02T03:04:05Z");
export const ago = (seconds: number): number => now - seconds * 1000;
const longAgo = ago(86_400);

const details = (more: Partial<HostDetails> = {}): HostDetails => ({
  clockAheadMs: { least: -300, most: 300 },
  isWhole: true,
  machine: "x86_64",
  isLocked: false,
  upSince: longAgo,
  packages: {},
  memory: { totalKb: 8_000_000, availableKb: 4_000_000 },
  refusingRules: [],
  fileSystems: [{ mount: "/", usedPercent: 40, freeKb: 9_000_000, usedInodesPercent: 3, isReadOnly: false }],
  kills: [],
  names: [],
  configuredMasters: [],
  resolver: [],
  shutPorts: [],
  certificates: [],
  ...more,
});

type Services = Readonly<Record<string, Partial<ServiceReport>>>;

const servicesOf = (names: readonly string[], changed: Services): readonly ServiceReport[] =>
  names.map((service) => ({
    service,
    state: "active",
    enabled: true,
    restarts: 0,
    startedAt: longAgo,
    ...changed[service],
  }));

export interface HostOverrides extends Partial<Omit<HostReport, "services" | "details">> {
  readonly services?: Services;
  readonly details?: Partial<HostDetails>;
}

const masterServices = ["zookeeper", "mesos-master", "marathon", "haproxy", "haproxy-bridge", "firewall"];
const slaveServices = ["mesos-slave", "docker", "haproxy", "haproxy-bridge", "firewall"];

/** Hosts whose names start with "m" are masters, and d1 to d9 are only database hosts. m1 is the leader of every service. */
function hostOf(host: string, { services = {}, details: more, ...changes }: HostOverrides): HostReport {
  const isMaster = host.startsWith("m");
  return {
    host,
    services: servicesOf(isMaster ? masterServices : /^d\d$/.test(host) ? [] : slaveServices, services),
    details: details(more),
    ...(isMaster
      ? {
          zooKeeper: host === "m1" ? "leader" : "follower",
          mesos: { leader: "m1:5050" },
          marathon: { leader: "m1:8080", version: "1.11" },
        }
      : {}),
    ...changes,
  };
}

export const agent = (hostname: string, more: Partial<AgentView> = {}): AgentView => ({
  hostname,
  ip: undefined,
  port: 5051,
  isActive: true,
  isDeactivated: false,
  registeredAt: longAgo,
  total: { cpus: 2, memMb: 2000 },
  used: { cpus: 1, memMb: 500 },
  ...more,
});

export const app = (id: string, more: Partial<AppView> = {}): AppView => ({
  id,
  wanted: 2,
  running: 2,
  unhealthy: 0,
  instances: [],
  ...more,
});

export interface ClusterOverrides {
  readonly hosts?: Readonly<Record<string, HostOverrides | "off">>;
  readonly ensemble?: readonly string[];
  readonly mesos?: Partial<MesosLeaderView>;
  readonly apps?: readonly AppView[];
  readonly workloads?: Workloads;
  readonly databases?: Databases | null;
}

const off: HostReport["trouble"] = { kind: "unreachable", said: "there was no answer within 6 s" };

const defaultHosts = { m1: {}, m2: {}, m3: {}, s1: {}, s2: {} };

export function reportOf(
  { hosts = {}, ensemble, mesos, apps = [], workloads, databases }: ClusterOverrides,
  asked = defaultHosts,
): ClusterReport {
  const all = Object.entries({ ...asked, ...hosts });
  const slaves = Object.keys(defaultHosts).filter((name) => name.startsWith("s"));
  const led: MesosLeaderView = {
    electedAt: longAgo,
    agents: slaves.map((name) => agent(name)),
    awaited: [],
    ended: [],
    frameworks: [{ name: "marathon", hostname: "m1", isConnected: true }],
    ...mesos,
  };
  return {
    at: now,
    ensemble: ensemble ?? all.map(([name]) => name).filter((name) => name.startsWith("m")),
    slaves,
    hosts: all.map(([name, changes]) => {
      if (changes === "off") return { host: name, services: [], trouble: off };
      const host = hostOf(name, changes);
      const isLeading = name === "m1" && host.zooKeeper === "leader";
      return isLeading
        ? {
            ...host,
            mesos: "mesos" in changes ? host.mesos : { leader: "m1:5050", led },
            marathon:
              "marathon" in changes
                ? host.marathon
                : { leader: "m1:8080", version: "1.11", led: { apps, workloads, databases } },
          }
        : host;
    }),
  };
}

export const formatCommand = (command: string, after = ""): string => `provision ${command} ${after}`.trim();

export const diagnoseCluster = (
  cluster: ClusterOverrides,
  drifts: readonly Drift[] = [],
): readonly Diagnosis[] => diagnose(reportOf(cluster), formatCommand, { drifts });
