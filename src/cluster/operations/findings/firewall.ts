import { type Finding, there } from "../finding.ts";
import { type Around, detailed, isRunAtWork } from "./around.ts";

export const firewallFindings = (around: Around, unlocked: readonly string[]): readonly Finding[] => [
  ...withoutWall(around),
  ...admittingAll(around),
  ...(isRunAtWork(around.report) === true ? [] : withoutLocks(around, unlocked)),
];

/** By the masters: a slave that is asked alone cannot tell whether their ZooKeeper knows TLS. */
const withoutLocks = (around: Around, unlocked: readonly string[]): readonly Finding[] =>
  detailed(around)
    .filter(({ host }) => unlocked.includes(host) && around.report.ensemble.includes(host))
    .filter(({ services }) => services.some(({ service }) => service === "firewall"))
    .map(({ host }) => ({
      kind: "cluster-open",
      weight: "risk",
      host,
      subject: "cluster_tls",
      what: `ZooKeeper, Mesos and Marathon on ${there} speak plain text, behind the firewall`,
      why: "every user of the cluster's hosts, and every task in their network, runs commands as root on all of them",
      fix: `${around.type("run")}  # for all hosts and roles; or say cluster_tls: false, if it is meant so`,
    }));

const admittingAll = (around: Around): readonly Finding[] =>
  detailed(around)
    .filter(
      ({ details, services }) => details.admitsAll && services.some(({ service }) => service === "firewall"),
    )
    .map(({ host }) => ({
      kind: "cluster-open",
      weight: "risk",
      host,
      subject: "cluster_allow",
      what: `the firewall on ${there} lets in everybody`,
      why: "it keeps no stranger from ZooKeeper, Mesos and Marathon",
      fix: `take 0.0.0.0/0 and ::/0 out of cluster_allow, then ${around.type("run", "--tags firewall")}`,
    }));

/** Hosts whose daemons answer everybody: the role firewall was told so, or never ran there. */
const withoutWall = (around: Around): readonly Finding[] =>
  detailed(around)
    .filter(({ services }) => services.length > 0)
    .filter(({ services }) => !services.some(({ service }) => service === "firewall"))
    .map(({ host }) => ({
      kind: "cluster-open",
      weight: "risk",
      host,
      what: `ZooKeeper, Mesos and Marathon on ${there} answer everybody`,
      why: "whoever reaches their ports runs commands as root on every host",
      // Only a run of all roles locks the links again: the firewall alone would leave them in plain text.
      fix: around.type("run", "-e cluster_access=closed"),
      after: [{ kind: "service-missing", host }],
    }));
