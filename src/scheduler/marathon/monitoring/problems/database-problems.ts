/** Finds the problems of the replicated databases, for `doctor` and the alerts. Pure. */
import { shellQuote } from "../../../../base/text/shell-quote.ts";
import type { Databases } from "../../../databases.ts";
import type { HintContext, ProblemText } from "./problem.ts";
import { databaseThresholds as limits } from "./thresholds.ts";

export interface DatabaseProblem extends ProblemText {
  readonly kind: string;
  readonly weight: "failure" | "risk" | "warning";
  /** The host whose loss would explain the problem. */
  readonly host?: string;
  readonly app?: string;
  /** An error or a measurement. Only `doctor` shows it, because a changing label would make a new time series. */
  readonly detail?: string | undefined;
}

type Primary = NonNullable<Databases["primary"]>;
type Host = Databases["hosts"][number];

interface Context extends HintContext {
  readonly now: number;
}

export const isLagging = ({ lagBytes, lagSeconds }: Primary["replicas"][number]): boolean =>
  lagBytes >= limits.lagBytes || (lagBytes > 0 && lagSeconds >= limits.lagSeconds);

/** Whether the loss of the primary would lose more than the replication mode allows. */
export const isUnreplicated = ({ replicas, replication }: Primary): boolean =>
  !replicas.some(({ isSynchronous }) => isSynchronous || replication === "asynchronous");

/** `apps` are the IDs of the database apps that should run. A host has at most one problem besides its disk. */
export function databaseProblems(
  { hosts, primary }: Databases,
  apps: readonly string[],
  context: Context,
): readonly DatabaseProblem[] {
  if (hosts.length === 0) return apps.map((app) => missingDatabase(app, hosts, context));
  const disks = hosts.flatMap((host) => diskProblem(host, context) ?? []);
  if (primary === undefined) return [noPrimary(hosts, context), ...disks];
  const unreachable = hosts.flatMap(({ status }) => status?.unreachableVoters ?? []);
  const members = [...new Set([...hosts.map(({ name }) => name), ...unreachable])];
  const ofMembers = members.flatMap((name) => {
    const host = hosts.find((each) => each.name === name);
    return (
      (host && missingReplica(host, primary, context)) ??
      unreachableMember(name, host, unreachable, context) ??
      laggingReplica(name, primary, context) ??
      failover(name, primary, context) ??
      []
    );
  });
  const isExplained = ofMembers.some(({ kind }) => /-unreplicated|-lagging/.test(kind));
  return [
    ...(isUnreplicated(primary) && !isExplained ? [unreplicated(primary, context)] : []),
    ...ofMembers,
    ...disks,
    ...[backupProblem(primary, context) ?? []].flat(),
    ...apps
      .filter((app) => !primary.databases.some(({ id }) => id === app))
      .map((app) => missingDatabase(app, hosts, context)),
  ];
}

const showLog = (hosts: string, units: readonly string[], { type }: HintContext): string =>
  `${type(`exec ${shellQuote(hosts)}`, `-b -- journalctl -n 50 ${units.map((unit) => `-u provision-${unit}`).join(" ")}`)}  # shows the cause`;

const stateOf = ({ status, failure }: Host): string => status?.state ?? failure ?? "no response";

function noPrimary(hosts: readonly Host[], context: Context): DatabaseProblem {
  const silent = hosts.filter(({ status }) => status === undefined).map(({ name }) => name);
  const lost = [...new Set([...silent, ...hosts.flatMap(({ status }) => status?.unreachableVoters ?? [])])];
  const log = showLog(hosts.map(({ name }) => name).join(","), ["patroni", "etcd", "database"], context);
  return {
    kind: "database-no-primary",
    weight: "failure",
    what: `no database host reports a primary${lost.length > 0 ? ` (no response from ${lost.join(", ")})` : ""}`,
    detail: hosts.map((host) => `${host.name}: ${stateOf(host)}`).join("; "),
    why: "without a primary, apps cannot use their databases",
    fix: lost.length > 0 ? `start ${lost.join(", ")}, or run ${log}` : log,
  };
}

const failedOverFrom = (host: string, { change }: Primary, now: number): boolean =>
  change?.from === host && !change.isPlanned && now - change.at < limits.failoverMs;

const unreplicated = ({ host, replicas, replication }: Primary, context: Context): DatabaseProblem => ({
  kind: "database-unreplicated",
  weight: "failure",
  what: "no database replica is synchronous",
  why:
    replication === "strict"
      ? "writes wait until a replica is synchronous"
      : `${replicas.length === 0 ? "no replica is left" : "no replica is synchronous"}: there is no failover, and new rows may exist only on ${host}`,
  fix: showLog(host, ["patroni"], context),
});

function missingReplica(host: Host, primary: Primary, context: Context): DatabaseProblem | undefined {
  const { name } = host;
  if (name === primary.host || primary.replicas.some((replica) => replica.host === name)) return undefined;
  const log = showLog(name, ["patroni"], context);
  return {
    kind: "database-replica-missing",
    weight: "risk",
    why: "the databases have one fewer copy",
    ...(isUnreplicated(primary) && unreplicated(primary, context)),
    host: name,
    what: failedOverFrom(name, primary, context.now)
      ? `the databases failed over from ${name} to ${primary.host}, and ${name} has not rejoined`
      : `the database replica on ${name} is not connected to the primary`,
    detail: stateOf(host),
    fix: host.status === undefined ? `start the host, which then rejoins by itself, or run ${log}` : log,
  };
}

function unreachableMember(
  name: string,
  host: Host | undefined,
  voters: readonly string[],
  context: Context,
): DatabaseProblem | undefined {
  const common = { kind: "database-member-unreachable", weight: "risk", host: name } as const;
  if (voters.includes(name))
    return {
      ...common,
      what: `the databases' etcd member on ${name} is unreachable`,
      why: "if another member fails, there is no failover",
      fix: showLog(name, ["etcd"], context),
    };
  if (host === undefined || host.status !== undefined) return undefined;
  return {
    ...common,
    what: `the database control service on ${name} does not respond`,
    detail: host.failure,
    why: "if this host becomes the primary, backups and database commands may not work",
    fix: showLog(name, ["database"], context),
  };
}

function laggingReplica(host: string, primary: Primary, { type }: Context): DatabaseProblem | undefined {
  const replica = primary.replicas.find((each) => each.host === host);
  if (replica === undefined || !isLagging(replica)) return undefined;
  return {
    kind: "database-replica-lagging",
    weight: "risk",
    host,
    what: `the database replica on ${host} is lagging`,
    detail: `${Math.round(replica.lagBytes / 2 ** 20)} MB and ${Math.round(replica.lagSeconds)} s behind`,
    why: "a failover to it is slow or impossible",
    fix: `${type(`exec ${shellQuote(host)}`, "-- vmstat 1 5")}  # shows whether its disk or CPU is saturated`,
  };
}

function failover(host: string, primary: Primary, context: Context): DatabaseProblem | undefined {
  if (!failedOverFrom(host, primary, context.now)) return undefined;
  return {
    kind: "database-failover",
    weight: "risk",
    host,
    what: `the databases failed over from ${host} to ${primary.host} within the last hour`,
    why: `${host} has rejoined, but the cause may recur`,
    fix: showLog(host, ["patroni"], context),
  };
}

function diskProblem({ name, status }: Host, { type }: Context): DatabaseProblem | undefined {
  if (status === undefined) return undefined;
  const { totalBytes, freeBytes } = status.disk;
  if (freeBytes > limits.diskFreeRatio * totalBytes || freeBytes >= limits.diskFreeBytes) return undefined;
  return {
    kind: "database-disk-full",
    weight: "risk",
    host: name,
    what: `the database disk on ${name} is almost full`,
    detail: `${Math.round(freeBytes / 2 ** 20)} MB free`,
    why: "PostgreSQL stops when it cannot write",
    fix: `enlarge the file system of /var/lib/provision-database, and remove no file there; ${type("db list")} shows the sizes`,
  };
}

function backupProblem({ host, backups, databases }: Primary, context: Context): DatabaseProblem | undefined {
  const { disabledBecause, archiveFailure, backupFailure, lastBackupAt, verification, window } = backups;
  const { now, type } = context;
  const risk = (kind: string, what: string, why: string, detail: string | undefined): DatabaseProblem => {
    const fix = showLog(host, ["patroni", "database"], context);
    return { kind, weight: "risk", what, why, detail, fix };
  };
  if (databases.length === 0) return undefined;
  if (disabledBecause !== undefined)
    return {
      kind: "database-no-backups",
      weight: "warning",
      what: "the databases have no backups",
      detail: disabledBecause,
      why: "replicas do not bring back a dropped table, or survive the loss of all hosts",
      fix: `set backup_repository or cluster_database_repository to a directory, S3, Azure or GCS in the inventory, then ${type("run")}`,
    };
  if (archiveFailure !== undefined)
    return risk(
      "database-archiving-failed",
      "the databases' WAL does not reach the backup repository",
      "recent changes cannot be restored from the backups",
      archiveFailure.message,
    );
  if (backupFailure !== undefined || now - (lastBackupAt ?? now) > limits.backupMs)
    return risk(
      "database-backup-failed",
      `the backup of the databases ${backupFailure === undefined ? "is overdue" : "failed"}`,
      "a restore depends on an older backup, if there is one, and takes longer",
      backupFailure,
    );
  const failure = verification?.failure;
  if (failure === undefined && now - (verification?.at ?? window?.from ?? now) <= limits.verificationMs)
    return undefined;
  return risk(
    "database-verification-failed",
    `the verification of the databases' backup ${failure === undefined ? "is overdue" : "failed"}`,
    "the backup may not be restorable",
    failure,
  );
}

const missingDatabase = (app: string, hosts: readonly Host[], { type }: Context): DatabaseProblem => ({
  kind: "database-missing",
  weight: "failure",
  app,
  what: `${hosts.length === 0 ? "the cluster has no database hosts for" : "the database hosts lack the database of"} ${app}`,
  why: "its project cannot work, and Marathon never replaces a database with an empty one",
  fix:
    hosts.length === 0
      ? `list the hosts under [cluster_databases] in the inventory, then ${type("run")}`
      : `${type(`db restore ${app} --latest`)}  # restores it from the backups`,
});
