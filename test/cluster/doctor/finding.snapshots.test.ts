/** Snapshots the text of each finding, with cases on both sides of its threshold, in golden/findings.txt. */

import { expect, test } from "vitest";
import { diagnose } from "../../../src/cluster/doctor/diagnose.ts";
import { type Cause, diagnosisJson, diagnosisText } from "../../../src/cluster/doctor/finding.ts";
import type { HaproxyDetails, HostDetails } from "../../../src/cluster/probe/cluster-report.ts";
import { splitWords } from "../../../src/provisioning/python-compat/split-words.ts";
import type { Problem } from "../../../src/scheduler/haproxy-bridge/problem.ts";
import {
  agent,
  ago,
  app,
  type ClusterOverrides,
  formatCommand,
  type HostOverrides,
  now,
} from "../operations/support/cluster-reports.ts";
import { type DoctorCase, reportOfCase } from "../operations/support/diagnose-case.ts";
import { workloadCases } from "../operations/support/workload-cases.ts";

const minute = 60;
const hour = 60 * minute;
const day = 24 * hour;

const s1 = (changes: HostOverrides): ClusterOverrides => ({ hosts: { s1: changes } });
const m2 = (changes: HostOverrides): ClusterOverrides => ({ hosts: { m2: changes } });
const service = (name: string, changes: NonNullable<HostOverrides["services"]>[string]): ClusterOverrides =>
  s1({ services: { [name]: changes } });
const disk = { mount: "/", usedPercent: 90, freeKb: 20 * 1024 * 1024 - 1, isReadOnly: false };
const fileSystem = (more: Partial<typeof disk> & { readonly [key: string]: unknown }): ClusterOverrides =>
  s1({ details: { fileSystems: [{ ...disk, ...more }] } });
const clock = (least: number, most: number): ClusterOverrides =>
  s1({ details: { clockAheadMs: { least, most } } });
const waiting = { since: ago(31), delayedMs: 0, rejections: [], offers: 0 };
const www = (more: Parameters<typeof app>[1]): ClusterOverrides => ({ apps: [app("/www", more)] });
const failure = { at: ago(10 * minute - 1), host: "s1", state: "TASK_FAILED", message: "" };
const names = (name: string, ...addresses: readonly string[]) => ({ name, addresses, isSlow: false });
const sees = (...looked: readonly ReturnType<typeof names>[]): HostOverrides => ({
  details: { names: looked },
});
const ensemble = (myId: string | undefined, dataKb = 9) => ({
  details: {
    ensemble: {
      myId,
      dataKb,
      servers: new Map([
        ["1", "m1"],
        ["2", "m2"],
      ]),
    },
  },
});
const down = { zooKeeper: "none", services: { zookeeper: { state: "inactive" } } } as const;
const shut = (port: number, of: string, isSilent = true): HostOverrides => ({
  details: { shutPorts: [{ host: "m1", port, service: of, isSilent }] },
});
const proxy = (name: string, seconds: number, isUp = false): ClusterOverrides => ({
  apps: [app("/shop/www")],
  ...m2({
    details: {
      haproxy: { isEdited: false, isStale: false, backends: [{ name, isUp, since: ago(seconds) }] },
    },
  }),
});
const certificate = (inSeconds: number, path = "/a.pem", days = 90): ClusterOverrides => {
  const endsAt = now + inSeconds * 1000;
  return m2({ details: { certificates: [{ path, startsAt: endsAt - days * day * 1000, endsAt }] } });
};
const problem = { app: "/a", what: "no host", isOfThisNode: false };
const routing = (...problems: readonly Problem[]): HostOverrides => ({ details: { routing: problems } });
const withDetails = (details: Partial<HostDetails>): HostOverrides => ({ details });
const onS1 = (details: Partial<HostDetails>): ClusterOverrides => s1({ details });
const onM2 = (details: Partial<HostDetails>): ClusterOverrides => m2({ details });
const all = (hosts: string, changes: HostOverrides) =>
  Object.fromEntries(hosts.split(" ").map((host) => [host, changes]));
const files = (more: object) =>
  withDetails({ ensemble: { ...ensemble("2").details.ensemble, dataDirectory: "/srv/zk", ...more } });
const haproxy = (more: Partial<HaproxyDetails>) =>
  withDetails({ haproxy: { isEdited: false, isStale: false, backends: [], ...more } });
const backend = (name: string, isUp: boolean) => ({ name, isUp, since: ago(90) });
const instance = (host: string, more: object = {}) => ({
  id: `www.${host}`,
  host,
  state: "TASK_RUNNING",
  stagedAt: ago(hour),
  ...more,
});
const spread = www({ instances: [instance("s1"), instance("s2")] });
/** An HAProxy that cannot reach the instances on these hosts. */
const missing = (isSilent: boolean, ...hosts: string[]) =>
  haproxy({
    backends: [backend("app:www", true)],
    unreachedServers: hosts.map((host) => ({
      instance: `www.${host}`,
      port: 31_000,
      isSilent,
      since: ago(40),
    })),
  });
const ports = { zookeeper: 2181, "mesos-master": 5050, marathon: 8080 };
const blockedPort = (host: string, service: keyof typeof ports, more: object = {}) => ({
  host,
  service,
  port: ports[service],
  isSilent: true,
  ...more,
});
const cutFrom = (host: string) => [
  blockedPort(host, "zookeeper"),
  blockedPort(host, "mesos-master"),
  blockedPort(host, "marathon"),
];
const dropping = (port: number, how = "DROP") => `-A INPUT -p tcp --dport ${port} -j ${how}`;
const marathon = { name: "marathon", hostname: "m1", isConnected: true };
const twoMarathons = { frameworks: [marathon, { ...marathon, id: "F-1", isConnected: false }] };
const thrice = { ended: [1, 20, 40].map((seconds) => ({ app: "/www", host: "s1", at: ago(seconds) })) };
const drifting = (host: string, ...paths: string[]): DoctorCase => ({ drifts: [{ host, paths }] });
const runs = (version: string): HostOverrides => ({
  services: { "haproxy-bridge": { program: `/opt/provision/${version.repeat(16)}/bin/node` } },
});
const conflictingOwner = { port: 80, pid: 7, program: "nginx", unit: undefined };
const refusal = { said: "line 3 is wrong", badFile: "/etc/mesos-slave/ip" };

const clusters: Readonly<Record<string, DoctorCase>> = {
  "a slave is off": { hosts: { s1: "off" } },
  "a master is off": { hosts: { m3: "off" } },
  "a master of five is off": { hosts: { m4: {}, m5: {}, m3: "off" } },
  "two hosts of five are off": { hosts: { s1: "off", s2: "off" } },
  "all hosts are off": { hosts: { m1: "off", m2: "off", m3: "off", s1: "off", s2: "off" } },
  "a host says nothing": s1({ trouble: { kind: "silent", said: "sh: not found" }, services: {} }),
  "a disk is nearly full": fileSystem({}),
  "a disk is not yet full": fileSystem({ usedPercent: 89 }),
  "a full disk has much room": fileSystem({ freeKb: disk.freeKb + 1 }),
  "a disk is full by one file": fileSystem({
    usedPercent: 98,
    freeKb: 2048,
    largestFile: { path: "/var/a file", kb: 11 * 1024 * 1024 },
  }),
  "a disk has few inodes": fileSystem({ usedPercent: 1, usedInodesPercent: 90 }),
  "a disk has some inodes": fileSystem({ usedPercent: 1, usedInodesPercent: 89 }),
  "a disk is read-only": fileSystem({ isReadOnly: true }),
  "memory is short": s1({ details: { memory: { totalKb: 100_000, availableKb: 4_999 } } }),
  "memory is not short": s1({ details: { memory: { totalKb: 100_000, availableKb: 5_000 } } }),
  "a process was killed": s1({
    details: {
      kills: [
        { at: ago(hour), what: "kernel: long ago" },
        { at: ago(hour - 1), what: "kernel: Killed process 7 (java)" },
      ],
    },
  }),
  "a process was killed long ago": s1({ details: { kills: [{ at: ago(hour), what: "kernel: java" }] } }),
  "a clock is ahead": clock(2_000, 2_500),
  "a clock is behind": clock(-9_000, -3_000),
  "a clock may be right": clock(1_999, 9_000),
  "names are slow": s1({ details: { names: [{ ...names("m1"), isSlow: true }] } }),
  "a name is known to one host alone": {
    hosts: { m1: sees(names("m1", "10.0.0.1")), s1: sees(names("m1")), s2: sees(names("m1", "10.0.0.1")) },
  },
  "a name is known to nobody but its host": {
    hosts: { m1: sees(names("m1", "127.0.1.1")), s1: sees(names("m1")) },
  },
  "a port is shut to one": { hosts: { s1: shut(5050, "mesos-master") } },
  "a port is shut to all": {
    hosts: Object.fromEntries(["m2", "m3", "s1", "s2"].map((host) => [host, shut(2181, "zookeeper", false)])),
  },
  "a service ends again and again": service("haproxy", { restarts: 3, startedAt: ago(minute - 1) }),
  "a service ended twice": service("haproxy", { restarts: 2, startedAt: ago(1) }),
  "a service has recovered": service("haproxy", { restarts: 3, startedAt: ago(minute) }),
  "a service says what to do": service("mesos-slave", {
    restarts: 9,
    startedAt: ago(1),
    said: "the port is taken",
    advice: "ss -ltnp",
  }),
  "services come up": {
    hosts: {
      s1: { services: { haproxy: { state: "activating" }, docker: { state: "reloading" } } },
      s2: { services: { haproxy: { state: "starting" } } },
    },
  },
  "a service hangs": service("haproxy-bridge", { state: "unhealthy", said: "HTTP 500" }),
  "a service failed": service("docker", { state: "failed", said: "exit code 1", since: ago(hour) }),
  "a service is masked": service("haproxy", { state: "masked", enabled: false }),
  "services do not start with their host": {
    hosts: { s1: { services: { haproxy: { enabled: false }, docker: { enabled: false } } } },
  },
  "a unit was changed": service("haproxy", { isUnitStale: true }),
  "a file was changed": service("haproxy", { changedConfiguration: { path: "/etc/a", at: ago(day) } }),
  "a service has many files open": service("haproxy", { openFiles: { used: 80, limit: 100 } }),
  "a service has some files open": service("haproxy", { openFiles: { used: 79, limit: 100 } }),
  "a program was deleted": service("mesos-slave", {
    program: "/opt/provision/0123456789abcdef/bin/node (deleted)",
  }),
  "a server was stopped": m2(down),
  "two servers of three were stopped": { hosts: { m1: { zooKeeper: "follower" }, m2: down, m3: down } },
  "no server serves, and one was stopped": {
    hosts: { m1: { zooKeeper: "none" }, m2: { zooKeeper: "none" }, m3: down },
  },
  "no server serves, though all run": {
    hosts: { m1: { zooKeeper: "none" }, m2: { zooKeeper: "none" }, m3: { zooKeeper: "none" } },
  },
  "one server does not serve, and two hosts are off": {
    hosts: { m1: { zooKeeper: "none" }, m2: "off", m3: "off" },
  },
  "the only server does not serve": {
    ensemble: ["m1"],
    hosts: { m1: { zooKeeper: "none", services: { zookeeper: { startedAt: ago(30) } } } },
  },
  "servers have just begun": {
    hosts: Object.fromEntries(
      ["m1", "m2", "m3"].map((host) => [
        host,
        { zooKeeper: "none", services: { zookeeper: { startedAt: ago(29) } } },
      ]),
    ),
  },
  "a server has no id": m2(ensemble(undefined)),
  "a server has an id that nobody knows": m2(ensemble("7")),
  "a server has its own id": m2(ensemble("2")),
  "data of ZooKeeper grows": m2(ensemble("2", 2 * 1024 * 1024)),
  "data of ZooKeeper is as usual": m2(ensemble("2", 2 * 1024 * 1024 - 1)),
  "a slave is missing, and masters have just changed": {
    mesos: { agents: [agent("s2")], awaited: ["s1"], electedAt: ago(59) },
  },
  "a slave is missing": { mesos: { agents: [agent("s2")], awaited: ["s1"], electedAt: ago(60) } },
  "slaves have other names for Mesos": { mesos: { agents: [agent("ip-10-0-0-1")] } },
  "a slave registered twice": {
    mesos: { agents: [agent("s1"), agent("s1", { registeredAt: ago(9) }), agent("s2")] },
  },
  "a framework is away": {
    mesos: { frameworks: [{ name: "spark", hostname: "", isConnected: false }] },
  },
  "an app has waited for seconds": www({ running: 1, waiting: { ...waiting, since: ago(30) } }),
  "an app waits": www({ running: 1, waiting }),
  "an autoscaled app waits": www({ running: 1, waiting, autoscaleMin: 1 }),
  "an app fits nowhere": www({
    running: 0,
    waiting: {
      ...waiting,
      rejections: [
        { reason: "InsufficientCpus", agents: 1 },
        { reason: "SomethingNew", agents: 2 },
      ],
    },
  }),
  "an app failed lately, and is held back": www({
    running: 1,
    lastFailure: failure,
    waiting: { ...waiting, delayedMs: 1 },
  }),
  "an app failed a while ago": www({
    running: 1,
    lastFailure: { ...failure, at: ago(10 * minute) },
    waiting: { ...waiting, delayedMs: 1, since: ago(1) },
  }),
  "an app ends again and again": {
    ...www({}),
    mesos: { ended: [1, 20, 10 * minute - 1].map((seconds) => ({ app: "/www", at: ago(seconds) })) },
  },
  "an app ended twice of late": {
    ...www({}),
    mesos: { ended: [1, 20, 10 * minute].map((seconds) => ({ app: "/www", at: ago(seconds) })) },
  },
  "an app is unhealthy": www({ unhealthy: 1 }),
  "an app is deployed for long": www({ deployingSince: ago(10 * minute + 1) }),
  "an app is deployed": www({ deployingSince: ago(10 * minute) }),
  "an app is suspended for long": www({ wanted: 0, running: 0, deployingSince: ago(hour) }),
  "no proxy reaches an app": proxy("app:shop_www", 15),
  "no proxy reaches an app by its port": proxy("shop_www-10000", 15),
  "no proxy has reached an app for seconds": proxy("app:shop_www", 14),
  "a proxy reaches an app": proxy("app:shop_www", 15, true),
  "a certificate ends": certificate(21 * day),
  "a certificate is good for weeks": certificate(21 * day + 1),
  "a certificate ended": certificate(-2 * hour),
  "a given certificate ends": certificate(day, "/etc/provision/front/a.pem"),
  "a certificate by ACME is not renewed": certificate(day, "/etc/haproxy/acme/ca/hosts/a.example.com.pem"),
  "a certificate for a week is to be renewed": certificate(2 * day, "/a.pem", 7),
  "a host's certificate ended": certificate(-hour, "/etc/provision/tls/host.pem"),
  "a host's certificate is gone": m2({
    details: { hasLostIdentity: true },
    services: { marathon: { state: "unhealthy", said: "socket hang up" } },
  }),
  "a host's certificate ends": certificate(day, "/etc/provision/tls/host.pem"),
  "the cluster's authority ends": certificate(3 * 365 * day, "/etc/provision/tls/ca.pem", 7300),
  "the cluster's authority is good for years": certificate(
    3 * 365 * day + 1,
    "/etc/provision/tls/ca.pem",
    7300,
  ),
  "an app cannot be routed": { hosts: { m1: routing(problem), m2: routing(problem), s1: routing() } },
  "an address of one node": {
    hosts: { m1: routing({ ...problem, isOfThisNode: true }), m2: routing() },
  },
  "a run ended too early": s1({ details: { pendingSince: ago(10 * minute) } }),
  "a run is at work": {
    hosts: { m1: { details: { isLocked: true } }, s1: { details: { pendingSince: ago(10 * minute - 1) } } },
  },
  "a host says nothing, and what helps is known": s1({
    trouble: { kind: "silent", said: "sudo wants a password", advice: "add -K" },
    services: { docker: { state: "failed" } },
  }),
  "a master serves, and lets nobody in": m2({ trouble: { kind: "unreachable", said: "refused" } }),
  "a slave is off, and Mesos knows it": {
    hosts: { s1: "off" },
    mesos: { agents: [agent("s1", { isActive: false }), agent("s2")] },
  },
  "a host is overloaded": s1({
    ...withDetails({ load: { waiting: 20, cpus: 2 } }),
    services: { "mesos-slave": { state: "unhealthy" } },
  }),
  "a disk is all but full": fileSystem({ usedPercent: 97, freeKb: 10.6 * 1024 * 1024 }),
  "a disk has no inodes": fileSystem({ usedPercent: 1, usedInodesPercent: 98 }),
  "a folder fills a disk": fileSystem({ fullDirectories: [{ path: "/var/log/app", kb: 4096, files: 17 }] }),
  "a cache fills a disk": fileSystem({
    fullDirectories: [{ path: "/var/cache/app/a", kb: 9, files: 1 }],
    fullTrees: [{ path: "/var/cache/app", kb: 4096, files: 17 }],
  }),
  "a folder was made immutable": onS1({
    immutable: ["/var/lib/mesos", "/var/lib/mesos/meta", "/srv/var/lib/mesos/a"],
  }),
  "a backup failed": onM2({ failedBackup: { at: ago(hour), said: "no space left" } }),
  "a clock is nearly three seconds ahead": clock(2_600, 2_700),
  "a host has another time zone": {
    hosts: {
      ...all("m1 m2 m3 s2", withDetails({ zone: { offset: "+0100", name: "Europe/Berlin" } })),
      s1: withDetails({ zone: { offset: "+0900", name: "Asia/Tokyo" } }),
    },
  },
  "a host sends larger packets, which get lost": {
    hosts: {
      ...all("m1 m2 m3 s2", withDetails({ card: { name: "ens3", mtu: 1450 } })),
      s1: withDetails({
        card: { name: "ens4", mtu: 9000 },
        shutPorts: [blockedPort("m1", "marathon", { loses: "large" })],
      }),
    },
  },
  "some packets get lost, beside a rule that is not the reason": onS1({
    refusingRules: [dropping(25)],
    shutPorts: [blockedPort("m1", "marathon", { loses: "some" })],
  }),
  "connections run out": onS1({ connections: { used: 90_000, limit: 100_000 } }),
  "names are slow, and a master's address is known": {
    hosts: {
      m1: withDetails({ address: "10.0.0.1" }),
      s1: withDetails({ names: [{ ...names("m1"), isSlow: true }] }),
    },
  },
  "names are lost, and others have a name server": {
    hosts: {
      m1: withDetails({ resolver: ["nameserver ::1"] }),
      m2: withDetails({ resolver: ["nameserver ::1:53"] }),
      s1: sees(names("m1"), names("m2")),
      s2: sees(names("m1", "10.0.0.1"), names("m2", "10.0.0.2")),
    },
  },
  "a slave's name leads elsewhere on one host": {
    hosts: {
      ...all("m1 m3", withDetails({ slaveNames: [names("s2.a.b", "10.0.1.2")] })),
      m2: withDetails({ slaveNames: [names("s2.a.b", "10.9.9.9")] }),
    },
    mesos: { agents: [agent("s2.a.b")] },
  },
  "a slave is cut off from a master": {
    hosts: { m1: withDetails({ address: "10.0.0.1" }), s1: withDetails({ shutPorts: cutFrom("m1") }) },
  },
  "a slave is shut out of two ports, by nobody knows what": onS1({
    shutPorts: [blockedPort("m1", "mesos-master"), blockedPort("m2", "marathon", { isSilent: false })],
  }),
  "one rule of nft shuts two ports": {
    hosts: {
      m1: withDetails({
        refusingRules: [
          "nft delete rule inet filter input handle 17 # tcp dport { 5050, 8080 } drop # handle 17",
        ],
      }),
      s1: withDetails({ shutPorts: [blockedPort("m1", "mesos-master"), blockedPort("m1", "marathon")] }),
    },
  },
  "each master has a rule against a slave, and one against another": {
    ensemble: ["m1", "m2"],
    hosts: {
      ...all("m1 m2", withDetails({ refusingRules: [dropping(5050)] })),
      s1: withDetails({ shutPorts: [blockedPort("m1", "mesos-master"), blockedPort("m2", "mesos-master")] }),
      s2: withDetails({ shutPorts: [blockedPort("m2", "marathon")] }),
    },
  },
  "a port is shut to its own host too": {
    hosts: {
      m2: {
        ...withDetails({ refusingRules: [dropping(8080, "REJECT")] }),
        services: { marathon: { state: "unhealthy", shutPort: { port: 8080, isSilent: false } } },
      },
      ...all("m1 m3 s1", withDetails({ shutPorts: [blockedPort("m2", "marathon")] })),
    },
  },
  "the leader does not get to an agent": {
    hosts: {
      m1: withDetails({
        shutPorts: [{ host: "10.0.1.1", port: 5051, service: "mesos-slave", isSilent: true }],
      }),
      s1: withDetails({ address: "10.0.1.1" }),
    },
  },
  "two rules shut the front, and one a port that nobody missed": {
    hosts: {
      m1: withDetails({
        ingressPorts: [80, 443, 81],
        refusingRules: [80, 443, 81].map((port) => dropping(port)),
      }),
      ...all(
        "m2 m3 s1 s2",
        withDetails({
          shutPorts: [80, 443].map((port) => ({ host: "m1", port, service: "haproxy", isSilent: true })),
        }),
      ),
    },
  },
  "the firewall lets in everybody": onS1({ admitsAll: true }),
  "the firewall was edited": onS1({ isFirewallEdited: true }),
  "a host has no firewall": { lacks: "s1 firewall" },
  "a host has another address": {
    hosts: {
      m1: withDetails({ members: ["10.0.0.1"] }),
      s1: { ...withDetails({ address: "10.0.9.9" }), services: { "mesos-slave": { state: "failed" } } },
    },
  },
  "a master missed a change of users": { staleUsers: ["m2"] },
  "a file of ZooKeeper's data differs": { ...m2(files({})), ...drifting("m2", "/srv/zk/myid") },
  "a certificate differs": drifting("s1", "/etc/provision/tls/ca.pem"),
  "HAProxy's folder differs": drifting("s1", "/run/haproxy"),
  "the inventory was edited": {
    ...drifting("s1", "/etc/default/mesos"),
    lacks: "s2 docker",
    has: "s1 marathon",
  },
  "daemons of two versions run": { hosts: { ...all("m1 m2", runs("a")), s1: runs("b") } },
  "a slave was a master": { has: "s1 mesos-master" },
  "Marathon ends again and again": m2({
    services: { marathon: { restarts: 3, startedAt: ago(1), said: "no", badFile: "/etc/marathon/conf/ha" } },
  }),
  "a ZooKeeper hangs": m2({ zooKeeper: "none", services: { zookeeper: { state: "unhealthy" } } }),
  "a port is taken": service("haproxy", { startedAt: ago(1), conflictingOwner }),
  "a port is taken by a unit": service("haproxy", {
    state: "inactive",
    conflictingOwner: { ...conflictingOwner, unit: "web" },
  }),
  "the port of an app is taken": onS1({ routingPortOwners: [conflictingOwner] }),
  "units have additions, of which the packaged ones are no fault": s1({
    services: Object.fromEntries(
      ["mesos-slave", "haproxy", "docker"].map((name) => [name, { dropIns: ["/etc/a.conf", "/etc/b.conf"] }]),
    ),
  }),
  "a service would not start again": service("mesos-slave", { refusal, isUnitStale: true }),
  "programs may not be executed": onS1({ notExecutable: ["/opt/provision/a", "/opt/provision/b"] }),
  "a program cannot be started": s1({
    services: {
      "mesos-slave": { state: "failed", said: "/opt/provision/current/bin/node: No such file" },
      "haproxy-bridge": { state: "inactive" },
    },
  }),
  "Marathon is stopped on all masters": {
    hosts: all("m1 m2 m3", { services: { marathon: { state: "inactive" } }, marathon: undefined }),
  },
  "java is gone": onM2({
    lostParts: [{ service: "zookeeper", kind: "program", name: "java", from: "openjdk" }],
  }),
  "java is too old": m2({ ...files({ badJava: "version 7" }), zooKeeper: "none" }),
  "a server runs alone": m2({ zooKeeper: "standalone" }),
  "a server's data is damaged": m2({ ...files({ damage: "bad CRC" }), zooKeeper: "none" }),
  "the only server's data is damaged": {
    ensemble: ["m2"],
    only: ["m2"],
    ...m2({ ...files({ damage: "bad CRC" }), zooKeeper: "none" }),
  },
  "a server's data is root's": m2(files({ wrongOwnerFile: "/srv/zk/version-2/log.1" })),
  "a server's data was removed": m2(files({ isDataGone: true })),
  "the only server's data was removed": {
    ensemble: ["m2"],
    only: ["m2"],
    ...m2(files({ isDataGone: true })),
  },
  "data of ZooKeeper grows in a folder of its own": m2(files({ dataKb: 3000.6 * 1024 })),
  "an agent's data was removed": onS1({ goneWorkDir: "/var/lib/mesos" }),
  "Docker's layers were removed": onS1({ containers: { lacks: [], paused: [], hasLostLayers: true } }),
  "a task is paused": onS1({ containers: { lacks: [], paused: [{ container: "c1", task: "www.1" }] } }),
  "no master leads": { hosts: all("m1 m2 m3", { mesos: { leader: undefined } }) },
  "two Marathons lead": m2({ marathon: { leader: "m2:8080", version: "1.11" } }),
  "a second agent runs": { mesos: { agents: [agent("s1"), agent("s1", { port: 5052 }), agent("s2")] } },
  "an agent is not in the inventory": { mesos: { agents: ["s1", "s2", "m3"].map((name) => agent(name)) } },
  "a slave is drained": { mesos: { agents: [agent("s1", { isDeactivated: true }), agent("s2")] } },
  "a framework is away beside Marathon": {
    mesos: { frameworks: [marathon, { name: "spark", hostname: "s2", isConnected: false }] },
  },
  "Marathon has lost its apps": { mesos: twoMarathons },
  "a former Marathon has tasks": { ...www({}), mesos: twoMarathons },
  "Mesos has not what Marathon counts": {
    ...www({ unhealthy: 1, instances: [instance("s1")] }),
    mesos: { tasksLivedUntil: new Map() },
  },
  "an app ends on one slave, whose sandboxes are noexec": {
    ...www({
      running: 1,
      wanted: 3,
      instances: [instance("s2")],
      lastFailure: { ...failure, at: ago(1), message: "Command exited with status 126" },
    }),
    hosts: all("s1 s2", withDetails({ noexecSandboxes: "/var" })),
    mesos: thrice,
  },
  "one instance of an app complains": www({
    wanted: 4,
    running: 3,
    unhealthy: 1,
    instances: [instance("s2"), instance("s1", { complaint: "HTTP 500" })],
  }),
  "an app is fetched for long": www({ running: 1, instances: [instance("s1", { state: "TASK_STAGING" })] }),
  "an app waits, and Marathon says why": www({
    running: 1,
    waiting: { ...waiting, reasons: ["no slave has 9 CPUs"] },
  }),
  "an app cannot be read": {
    hosts: {
      m1: { marathon: { leader: "m1:8080", version: "1.11", led: { apps: [], unreadable: ["/www"] } } },
    },
  },
  "HAProxy refuses its options": s1(haproxy({ refusesOptions: true })),
  "HAProxy has no folder for its socket": s1(haproxy({ lacksSocketDirectory: true })),
  "haproxy.cfg is not valid": s1(haproxy({ refusal: "line 3" })),
  "haproxy.cfg is another's": s1(haproxy({ isForeign: true })),
  "haproxy.cfg was edited": s1(haproxy({ isEdited: true })),
  "haproxy.cfg was not read on one host, where there are no bridges": {
    only: ["s1"],
    lacks: "s1 haproxy-bridge",
    ...s1(haproxy({ isStale: true })),
  },
  "a frontend was closed": s1(haproxy({ closedFrontends: ["front"] })),
  "one proxy has no server": {
    apps: [app("/a/b/www")],
    hosts: {
      m1: haproxy({ backends: [backend("app:a_b_www", true)] }),
      m2: haproxy({ backends: [backend("app:a_b_www", false)] }),
    },
  },
  "no proxy reaches one of two apps": {
    apps: [app("/www-2", { wanted: 3, instances: [instance("s1")] }), app("/www")],
    ...m2(haproxy({ backends: [backend("www-2-10000", false), backend("app:www", true)] })),
  },
  "an instance refuses connections": { ...spread, hosts: all("m1 m2", missing(false, "s1")) },
  "a rule refuses connections to an instance": {
    ...spread,
    hosts: {
      ...all("m1 m2", missing(false, "s1")),
      s1: withDetails({ refusingRules: [dropping(31_000, "REJECT")] }),
    },
  },
  "packets to an instance are dropped": { ...spread, hosts: all("m1 m2", missing(true, "s1")) },
  "two proxies miss a slave each": { ...spread, hosts: { m1: missing(true, "s1"), m2: missing(true, "s2") } },
  "a bridge has three problems": {
    hosts: {
      m1: routing({ app: "/a", what: "no such host", unknownHost: "db" }),
      s1: routing({ what: "cannot reload", cannotReload: true }),
      s2: routing({ what: "no answer", lacksMarathon: true }),
    },
  },
  "a bridge finds no Marathon, and none leads": {
    hosts: {
      ...all("m1 m2 m3", { marathon: { leader: undefined, version: "1.11" } }),
      s1: routing({ what: "no answer", lacksMarathon: true }),
    },
  },
  "ZooKeeper's certificate ended": certificate(-hour, "/etc/zookeeper/conf/host.pem"),
  "a certificate for eight days has two left": certificate(2 * day, "/a.pem", 8),
  "Marathon may not read the certificate": onM2({ isIdentityUnreadable: true }),
  "ZooKeeper cannot read whom to trust": onM2({ distrustsMasters: true }),
  "a host's certificate is foreign": onM2({ refusedCertificate: "/etc/provision/tls/host.pem" }),
  "ZooKeeper's certificate is foreign": onM2({ refusedCertificate: "/etc/zookeeper/conf/host.pem" }),
  "a master cannot sign, nor can a slave": {
    hosts: all("m2 s1", withDetails({ canSign: false, renewal: "halfway" })),
  },
  "a renewal is halfway, which is no matter of slaves": {
    hosts: all("m2 s1", withDetails({ canSign: true, renewal: "halfway" })),
  },
  ...Object.fromEntries(workloadCases.filter(([, , causes]) => causes.length > 0)),
};

const diagnosed = (one: DoctorCase) => diagnose(reportOfCase(one), formatCommand, { drifts: [], ...one });

test("each finding's problem, impact and fix match the snapshot", async () => {
  const texts = Object.entries(clusters).map(([name, cluster]) => {
    const found = diagnosed(cluster).map((each) => JSON.stringify(diagnosisJson(each), undefined, 1));
    return `# ${name}\n${found.join("\n") || "nothing"}\n`;
  });
  await expect(texts.join("\n")).toMatchFileSnapshot("../../golden/findings.txt");
});

test("each finding's possible causes, likeliest first, match the snapshot", async () => {
  const named = ({ kind, host, subject, fix }: Cause): string =>
    `${kind}${host ? `@${host}` : ""}${subject ? `(${subject})` : ""}${fix ? " of the same fix" : ""}`;
  const texts = Object.values(clusters)
    .flatMap(diagnosed)
    .flatMap((cause) => [cause, ...cause.follows])
    .flatMap(({ kind, hosts, subject, after = [] }) =>
      after.length === 0
        ? []
        : `${named({ kind, host: hosts.join(), subject })}\n  ${[...new Set(after.map(named))].join(", ")}\n`,
    );
  await expect([...new Set(texts)].sort().join("")).toMatchFileSnapshot("../../golden/finding-causes.txt");
});

/** Injects a shell command substitution into every string below `key`. */
function injectShellCode(value: unknown, key: string, isBelow = false): unknown {
  if (typeof value === "string")
    return isBelow ? value.replace(/(?=\/version-2)|$/, () => "$(evil)'$(evil)") : value;
  if (Array.isArray(value)) return value.map((each) => injectShellCode(each, key, isBelow));
  if (typeof value !== "object" || value === null || value instanceof Map) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [name, injectShellCode(each, key, name === key)]),
  );
}

/** Whether the injected command would run in the controller's shell, or in a shell that it starts on a host. */
function runsInjectedCode(line: string): boolean {
  const command = /^(?:'[^']*'|\\.|[^#])*/.exec(line)?.[0] ?? "";
  const split = splitWords(command);
  if ("refused" in split || command.replace(/'[^']*'|\\./g, "").includes("evil")) return true;
  return split.words.some(
    (word, at) => split.words[at - 1] === "-c" && word.includes("evil") && runsInjectedCode(word),
  );
}

test.each([
  ..."dataDirectory wrongOwnerFile mount path immutable name address addresses refusingRules".split(" "),
  ..."id unit dropIns container notExecutable noexecSandboxes hostPath".split(" "),
])("a suggested fix never runs shell code injected through the reported field %s", (key) => {
  const fixes = Object.values(clusters)
    .flatMap((cluster) => diagnosed(injectShellCode(cluster, key) as DoctorCase))
    .flatMap((cause) => [cause, ...cause.follows])
    .map(({ fix }) => fix)
    // A time zone name is validated when it is parsed.
    .filter((fix) => fix.startsWith("provision ") && fix.includes("evil") && !fix.includes("set-timezone"));
  // Doctor never suggests a command that writes invalid addresses to /etc/hosts.
  expect(fixes.length > 0).toBe(key !== "addresses");
  expect(fixes.filter(runsInjectedCode)).toEqual([]);
});

test("an untrusted value in a fix cannot become an option or a template, or hide its closing quote", () => {
  const fixOf = (cluster: DoctorCase): string =>
    diagnosed(cluster)
      .map((each) => /fix: (.*)/.exec(diagnosisText(each, now))?.[1])
      .join();
  const ill = (id: string): string => fixOf({ apps: [app(id, { unhealthy: 1 })] });
  expect(ill("-ex=1")).toMatch(/^provision app restart ex=1 /);
  expect(ill("/a;\x1b[")).toMatch(/^provision app restart '\/a;\?\[' /);
  const frameworks = [marathon, { ...marathon, id: "{{lookup('pipe','evil')}}", isConnected: false }];
  expect(fixOf({ ...www({}), mesos: { frameworks } })).toContain("frameworkId=ID ");
});
