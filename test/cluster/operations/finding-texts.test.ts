/** Each finding as programs and people read it, and on which side of its limit it begins: golden/findings.txt. */
import { expect, test } from "vitest";
import { diagnosisJson } from "../../../src/cluster/operations/finding.ts";
import { agent, ago, app, type Changes, type Cluster, diagnosed, now } from "./support/cluster.ts";

const minute = 60;
const hour = 60 * minute;
const day = 24 * hour;

const s1 = (changes: Changes): Cluster => ({ hosts: { s1: changes } });
const m2 = (changes: Changes): Cluster => ({ hosts: { m2: changes } });
const service = (name: string, changes: NonNullable<Changes["services"]>[string]): Cluster =>
  s1({ services: { [name]: changes } });
const disk = { mount: "/", usedPercent: 90, freeKb: 20 * 1024 * 1024 - 1, isReadOnly: false };
const fileSystem = (more: Partial<typeof disk> & { readonly [key: string]: unknown }): Cluster =>
  s1({ details: { fileSystems: [{ ...disk, ...more }] } });
const clock = (least: number, most: number): Cluster => s1({ details: { clockAheadMs: { least, most } } });
const waiting = { since: ago(31), delayedMs: 0, rejections: [], offers: 0 };
const www = (more: Parameters<typeof app>[1]): Cluster => ({ apps: [app("/www", more)] });
const failure = { at: ago(10 * minute - 1), host: "s1", state: "TASK_FAILED", message: "" };
const names = (name: string, ...addresses: readonly string[]) => ({ name, addresses, isSlow: false });
const sees = (...looked: readonly ReturnType<typeof names>[]): Changes => ({ details: { names: looked } });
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
const shut = (port: number, of: string, isSilent = true): Changes => ({
  details: { shutPorts: [{ host: "m1", port, service: of, isSilent }] },
});
const proxy = (name: string, seconds: number, isUp = false): Cluster => ({
  apps: [app("/shop/www")],
  ...m2({
    details: {
      haproxy: { isEdited: false, isStale: false, backends: [{ name, isUp, since: ago(seconds) }] },
    },
  }),
});
const certificate = (inSeconds: number, path = "/a.pem", days = 90): Cluster => {
  const endsAt = now + inSeconds * 1000;
  return m2({ details: { certificates: [{ path, startsAt: endsAt - days * day * 1000, endsAt }] } });
};
const problem = { app: "/a", what: "no host", isOfThisNode: false };
const routing = (...problems: readonly (typeof problem)[]): Changes => ({ details: { routing: problems } });

const clusters: Readonly<Record<string, Cluster>> = {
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
  "a run ended too early": s1({ details: { owedSince: ago(10 * minute) } }),
  "a run is at work": {
    hosts: { m1: { details: { isLocked: true } }, s1: { details: { owedSince: ago(10 * minute - 1) } } },
  },
};

test("what is wrong, why it matters and what to type", async () => {
  const told = Object.entries(clusters).map(([name, cluster]) => {
    const found = diagnosed(cluster).map((each) => JSON.stringify(diagnosisJson(each), undefined, 1));
    return `# ${name}\n${found.join("\n") || "nothing"}\n`;
  });
  await expect(told.join("\n")).toMatchFileSnapshot("../../golden/findings.txt");
});
