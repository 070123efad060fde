/** Decides when a database host or an etcd member may go down, and whether it is back. Pure. */
import type { CommandFormatter } from "../../../base/errors/command-formatter.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import type { DatabaseHostStatus } from "../../../scheduler/databases.ts";
import {
  isLagging,
  isUnreplicated,
} from "../../../scheduler/marathon/monitoring/problems/database-problems.ts";
import { majorityOf } from "../../probe/quorum.ts";

/** A host that has a copy of the databases, is an etcd member, or both. */
export interface DatabaseMember {
  readonly host: string;
  readonly hasCopy: boolean;
  readonly status?: DatabaseHostStatus | undefined;
}

type Members = readonly DatabaseMember[];

function viewOf(members: Members) {
  const [primary] = members.flatMap(({ host, status }) =>
    status?.primary ? { ...status.primary, host } : [],
  );
  const lostVoters = members.flatMap(({ status }) => status?.unreachableVoters ?? []);
  return {
    primary,
    lostVoters,
    copies: primary === undefined ? [] : [primary.host, ...primary.replicas.map(({ host }) => host)],
    voters: [...new Set([...members.map(({ host }) => host), ...lostVoters])],
  };
}

/** The members that do not work. Their reboot may repair them, so they come first. */
function brokenOf(members: Members): readonly string[] {
  const { copies, lostVoters } = viewOf(members);
  return members
    .filter(({ host, hasCopy }) => lostVoters.includes(host) || (hasCopy && !copies.includes(host)))
    .map(({ host }) => host);
}

/** Moves the broken members to the front and the primary behind the last replica. `first` stays where it is. */
export function inDatabaseOrder<T extends { readonly host: string }>(
  hosts: readonly T[],
  members: Members,
  first: string | undefined,
): readonly T[] {
  const broken = brokenOf(members);
  const { primary, copies } = viewOf(members);
  const lastCopy = hosts.findLastIndex(({ host }) => copies.includes(host));
  const rankOf = (each: T): number => {
    if (each.host === first) return -2;
    if (broken.includes(each.host)) return -1;
    return each.host === primary?.host ? lastCopy + 0.5 : hosts.indexOf(each);
  };
  return hosts.toSorted((a, b) => rankOf(a) - rankOf(b));
}

/**
 * Throws if taking the hosts down in this order would leave no running copy or no etcd majority. A rebooted host is back
 * before the next one goes. A decommissioned host counts as a lost etcd member until the next provisioning run.
 */
export function refuseIfDatabasesNeed(
  ordered: readonly string[],
  members: Members,
  type: CommandFormatter,
  verb: "reboot" | "decommission" = "reboot",
): void {
  const { copies, voters, lostVoters } = viewOf(members);
  const isKnown = members.some(({ status }) => status !== undefined);
  for (const [index, host] of ordered.entries()) {
    const member = members.find((each) => each.host === host);
    if (member === undefined) continue;
    const othersThat = (work: (name: string) => boolean): Members =>
      members.filter(({ host: name }) =>
        ordered.slice(0, index).includes(name) ? verb === "reboot" : name !== host && work(name),
      );
    const votersLeft = othersThat((name) => isKnown && !lostVoters.includes(name)).length;
    const hasOtherCopy = othersThat((name) => copies.includes(name)).some(({ hasCopy }) => hasCopy);
    // A reboot may repair a stopped copy. A host whose control service does not respond may well be the primary.
    const isHarmless = !member.hasCopy || (verb === "reboot" && member.status?.role === "stopped");
    const state =
      !isHarmless && !hasOtherCopy
        ? "no other host is known to have a running copy of the databases"
        : !lostVoters.includes(host) && votersLeft < majorityOf(voters.length)
          ? `only ${votersLeft} of the databases' ${voters.length} etcd members would be known to run`
          : undefined;
    if (state !== undefined)
      throw new ProvisionError({
        code: "still-needed",
        action: `${verb} ${host}`,
        state,
        why: "the databases need a running copy and a majority of their etcd members",
        fix: `repair the hosts that ${type("doctor")} names${verb === "reboot" ? "" : "; replace one host at a time, and run provision on all hosts after each"}`,
      });
  }
}

export interface DatabasePlan {
  readonly role: "primary" | "replica" | "witness";
  /** What happens to writes while the host is down, if it leaves only one copy. */
  readonly writes?: "paused" | "unreplicated";
}

export function databasePlanOf(host: string, members: Members): DatabasePlan | undefined {
  const member = members.find((each) => each.host === host);
  if (member === undefined) return undefined;
  if (!member.hasCopy) return { role: "witness" };
  const { primary, copies } = viewOf(members);
  const role = primary?.host === host ? "primary" : "replica";
  if (!copies.includes(host) || copies.length > 2) return { role };
  return { role, writes: primary?.replication === "strict" ? "paused" : "unreplicated" };
}

const effects = {
  primary: "the database primary will move to a replica first: open connections are closed",
  replica: "its database replica must stream again before the next host",
  witness: "its etcd member for the databases must rejoin before the next host",
  paused: "database writes will pause: replication is strict, and no other replica is left",
  unreplicated: "the databases will have no replica while it is down",
} as const;

export const databaseEffectsOf = (plan: DatabasePlan | undefined): readonly string[] =>
  [plan?.role, plan?.writes].flatMap((name) => (name === undefined ? [] : effects[name]));

/** Lists what the databases still lack after the host's reboot. */
export function rejoinProblems(host: string, members: Members): readonly string[] {
  const member = members.find((each) => each.host === host);
  if (member === undefined) return [];
  const { primary, lostVoters } = viewOf(members);
  if (primary === undefined) return ["the databases have no primary"];
  if (lostVoters.includes(host)) return [`the etcd member on ${host} has not rejoined`];
  if (!member.hasCopy || primary.host === host) return [];
  // The primary may still list the connection from before the reboot.
  const replica = primary.replicas.find((each) => each.host === host);
  if (replica === undefined || member.status?.role !== "replica")
    return [`the database replica on ${host} is not streaming`];
  if (isLagging(replica)) return [`the database replica on ${host} is catching up`];
  return isUnreplicated(primary) ? ["no database replica is synchronous yet"] : [];
}
