/**
 * The replicated PostgreSQL databases, as the database hosts, Marathon and its clients describe them. Times are in
 * milliseconds since the epoch. The hosts' side is roles/cluster-database/files/provision_database.
 */
import { z } from "zod";

/** Marks the app of a Compose service with `database: postgres`. Its names lead to the primary, not to its instance. */
export const databaseLabel = "PROVISION_DATABASE";
export const databaseEngine = "postgres";
/** A new database has this comment until its init scripts have run. */
export const initPendingComment = "provision: init scripts pending";

export const isDatabaseApp = ({ labels }: { readonly labels: Readonly<Record<string, string>> }): boolean =>
  labels[databaseLabel] === databaseEngine;

/** The role writes this file on each master. */
export const databaseSettingsSchema = z.object({
  format: z.literal(1),
  /** Maps each database host's inventory name to its address. */
  hosts: z.record(z.string(), z.string()),
  /** `health` is Patroni's HTTPS port, on which only the primary answers `GET /primary` with 200. */
  ports: z.object({ postgres: z.number(), health: z.number(), control: z.number() }),
  /** Marathon's key and certificate for the control port. The databases have a CA of their own. */
  certificateFile: z.string(),
  caFile: z.string(),
});

const databaseSchema = z.object({
  /** The ID of the service's app, such as /shop/db. */
  id: z.string(),
  name: z.string(),
  owner: z.string(),
  bytes: z.number(),
  /** The databases that a restore or an import has replaced. Their owner can still connect to them. */
  replaced: z.array(z.object({ name: z.string(), bytes: z.number() })),
});

const operationSchema = z.object({
  id: z.string(),
  action: z.enum(["restore", "backup", "verify"]),
  /** The IDs of the databases that it restores. */
  databases: z.array(z.string()),
  state: z.enum(["running", "done", "failed"]),
  /** The current step, the result or the error. */
  message: z.string(),
});

const backupsSchema = z.object({
  /** Why nothing is backed up. The other fields are then empty. */
  disabledBecause: z.string().optional(),
  /** The recovery window. Absent before the first backup, which waits for the first database. */
  window: z.object({ from: z.number(), to: z.number() }).optional(),
  lastBackupAt: z.number().optional(),
  /** Set while WAL does not reach the repository, and until a backup follows WAL that had to be dropped. */
  archiveFailure: z.object({ since: z.number(), message: z.string() }).optional(),
  /** The error of the last backup, if it failed. */
  backupFailure: z.string().optional(),
  verification: z.object({ at: z.number(), failure: z.string().optional() }).optional(),
});

const primarySchema = z.object({
  majorVersion: z.number(),
  replication: z.enum(["synchronous", "strict", "asynchronous"]),
  /** The replicas that are connected. */
  replicas: z.array(
    z.object({ host: z.string(), isSynchronous: z.boolean(), lagBytes: z.number(), lagSeconds: z.number() }),
  ),
  /** The last change of the primary. */
  change: z.object({ from: z.string(), at: z.number(), isPlanned: z.boolean() }).optional(),
  databases: z.array(databaseSchema),
  backups: backupsSchema,
  /** The latest operations since this host's control service started. */
  operations: z.array(operationSchema),
});

export const hostStatusSchema = z.object({
  role: z.enum(["primary", "replica", "stopped"]),
  /** Patroni's own word, such as "running" or "creating replica". */
  state: z.string(),
  disk: z.object({ totalBytes: z.number(), freeBytes: z.number() }),
  /** The etcd members that this host cannot reach. Without a majority of them, there is no failover. */
  unreachableVoters: z.array(z.string()),
  /** Only on the primary. */
  primary: primarySchema.optional(),
});

/** The body of `GET /v2/databases`. A user sees only the databases and operations of their groups. */
export const databasesSchema = z.object({
  /** Empty if the cluster has no database hosts. */
  hosts: z.array(
    z.object({
      name: z.string(),
      /** Absent if the host does not respond. `failure` then says why. */
      status: hostStatusSchema.omit({ primary: true }).optional(),
      failure: z.string().optional(),
    }),
  ),
  primary: primarySchema.extend({ host: z.string() }).optional(),
});

const id = z.string();
const definition = z.object({ id, name: z.string(), owner: z.string(), password: z.string() });

/**
 * The commands of the primary's control service, `POST /COMMAND`, which Marathon offers as
 * `POST /v2/databases/COMMAND`. A host refuses one with status 409 and `{"error": TEXT}`; the text includes the fix.
 * `POST /status` works on every host.
 */
export const databaseCommands = {
  /** Creates the database unless it exists. Refuses a name that is invalid, changed or another service's. */
  create: {
    request: definition.extend({ dryRun: z.boolean() }),
    reply: z.object({ isNew: z.boolean() }),
  },
  /** Does nothing if there is no such database. Only Marathon itself sends it. */
  password: { request: z.object({ id, password: z.string() }), reply: z.object({}) },
  /** Creates an empty database beside the service's, for its owner to fill. Drops an earlier, unused one. */
  stage: { request: definition, reply: z.object({ staged: z.string() }) },
  /** Gives the staged database the service's name, and keeps the one that had it. */
  activate: {
    request: z.object({ id, staged: z.string() }),
    reply: z.object({ replaced: z.string().optional() }),
  },
  /** Without `time`, restores databases that this cluster lacks to the end of an earlier cluster's backups. */
  restore: {
    request: z.object({ ids: z.array(id).min(1), time: z.number().optional() }),
    reply: operationSchema,
  },
  /** Deletes one replaced database or, without `replaced`, all of the service's databases and their owner. */
  delete: { request: z.object({ id, replaced: z.string().optional() }), reply: z.object({}) },
  backup: { request: z.object({}), reply: operationSchema },
  verify: { request: z.object({}), reply: operationSchema },
  /** Replies when the new primary accepts writes. With `from`, does nothing unless that host is the primary. */
  switchover: {
    request: z.object({ from: z.string().optional(), to: z.string().optional() }),
    reply: z.object({ primary: z.string() }),
  },
} as const;

export type DatabaseSettings = z.infer<typeof databaseSettingsSchema>;
export type DatabaseHostStatus = z.infer<typeof hostStatusSchema>;
export type DatabaseOperation = z.infer<typeof operationSchema>;
export type Databases = z.infer<typeof databasesSchema>;
export type DatabaseCommand = keyof typeof databaseCommands;
