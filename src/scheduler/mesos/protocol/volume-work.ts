/**
 * How Marathon has an agent back up, restore or copy volumes. Each POST to `volumeWorkPath` runs one step, and its
 * response is a stream of `WorkRecord`s. The agent stops the step when that stream closes.
 */
import { z } from "zod";
import { repositorySchema, retentionSchema } from "../../restic/backup-settings.ts";
import { snapshotsSchema } from "../../restic/restic.ts";
import { frameworkInfoSchema } from "./framework.ts";
import { taskInfoSchema } from "./task.ts";
import { validIdSchema } from "./wire.ts";

/** An argument of the process that keeps tasks frozen during a backup. `doctor` looks for it. */
export const freezeGuardName = "provision-freeze";

export const volumeWorkPath = "/volumes/work/v1";
/** The agent that sends a volume connects here, with the token of a `receive` step in `transferTokenHeader`. */
export const volumeTransferPath = "/volumes/transfer/v1";
export const transferTokenHeader = "X-Transfer-Token";

/** The role of the volumes that a verification runs on. No reservation can have it, because of its hyphen. */
export const scratchRole = "-verify";

/** Returns the last part of a copy's volume ID. The agent never creates such a volume without its data. */
export const copySuffixOf = (uuid: string): string => `copy-${uuid}`;
export const isCopyId = (id: string): boolean => /#copy-[\da-f-]{36}$/.test(id);

/** `name` is the volume's directory in a snapshot or a copy. */
const volumesSchema = z.array(z.object({ name: z.string().regex(/^\w[\w.-]*$/), id: validIdSchema }));
/** Steps with the same key share a work directory, and a new one stops the one before. */
const keyed = { key: z.string() };
/** The operator's own repository, if any, and then the stores. */
const repositories = z.array(repositorySchema).min(1);
const paths = z.array(z.string().startsWith("/"));
/** In place of volumes. The tasks whose IDs start with one of the prefixes write to them. */
const hostPaths = z.object({ paths, taskIdPrefixes: z.array(z.string()) }).optional();
const existing = { ...keyed, role: validIdSchema, volumes: volumesSchema, hostPaths };

export const sizeSchema = z.object({
  bytes: z.number(),
  /** The total length of the files. Set only if some of them are sparse. */
  sparseBytes: z.number().optional(),
});
export type VolumeSize = z.infer<typeof sizeSchema>;

const fromSnapshot = {
  ...keyed,
  repositories,
  snapshot: z.string().regex(/^[\da-f]+$/),
  size: sizeSchema,
};

export const workRequestSchema = z.discriminatedUnion("step", [
  z.object({ step: z.literal("list"), repositories }),
  z.object({ step: z.literal("prune"), ...keyed, repositories, retention: retentionSchema }),
  z.object({
    step: z.literal("backup"),
    ...existing,
    repositories,
    series: z.string(),
    tags: z.array(z.string()),
    commands: z.array(z.object({ taskId: z.string(), command: z.string() })),
    /** Without it, the files are read while they change. */
    maxPauseSeconds: z.number().optional(),
  }),
  z.object({
    step: z.literal("verify"),
    ...fromSnapshot,
    volumes: volumesSchema,
    /** A Docker task on the volumes, in `scratchRole`. It must pass its health check, or else keep running. */
    trial: z.object({ task: taskInfoSchema, framework: frameworkInfoSchema }).optional(),
  }),
  /** Restores a snapshot into the work directory. */
  z.object({ step: z.literal("fetch"), ...fromSnapshot }),
  z.object({ step: z.literal("measure"), ...existing }),
  /** Lets another agent write to the work directory. */
  z.object({ step: z.literal("receive"), ...keyed, size: sizeSchema }),
  z.object({
    step: z.literal("send"),
    ...existing,
    size: sizeSchema,
    url: z.url(),
    token: z.string(),
    /** The result of the previous `send`. With it, this is the last pass, and no task may use the volumes. */
    changedSince: z.number().optional(),
  }),
  /** Makes the work directory's volumes durable, as the data of the volumes that will be created with these IDs. */
  z.object({ step: z.literal("seal"), ...keyed, volumes: volumesSchema }),
  /** Moves the work directory's host paths into place. */
  z.object({ step: z.literal("place"), ...keyed, paths }),
  /** Deletes the work directory, and the sealed data of volumes that will not be created. */
  z.object({ step: z.literal("discard"), ...keyed, volumes: volumesSchema }),
]);
export type WorkRequest = z.infer<typeof workRequestSchema>;
export type WorkStep = WorkRequest["step"];
export type RequestOf<Step extends WorkStep> = Extract<WorkRequest, { step: Step }>;

const nothing = z.object({});
export const workResultSchemas = {
  list: z.object({ snapshots: snapshotsSchema }),
  prune: nothing,
  backup: z.object({
    snapshot: z.string(),
    pauseMs: z.number().optional(),
    copyProblem: z.string().optional(),
  }),
  verify: nothing,
  fetch: nothing,
  measure: sizeSchema,
  receive: z.object({ token: z.string() }),
  send: z.object({ changedSince: z.number() }),
  seal: nothing,
  place: z.object({ replaced: z.array(z.string()) }),
  discard: nothing,
};
export type ResultOf<Step extends WorkStep> = z.infer<(typeof workResultSchemas)[Step]>;

export const workPhases = ["preparing", "copying", "paused", "uploading", "downloading", "checking"] as const;
export type WorkPhase = (typeof workPhases)[number];

/** The last record has `result` or `error`. */
export const workRecordSchema = z.object({
  phase: z.enum(workPhases).optional(),
  percent: z.number().optional(),
  result: z.unknown().optional(),
  error: z.string().max(2_000).optional(),
  /** The last log lines of a task that failed its verification. */
  output: z.string().max(4_000).optional(),
});
export type WorkRecord = z.infer<typeof workRecordSchema>;

/** The size is stored in a snapshot's tags, because restic needs minutes to compute it. */
export const sizeTags = ({ bytes, sparseBytes }: VolumeSize): readonly string[] => [
  `bytes=${bytes}`,
  ...(sparseBytes === undefined ? [] : [`sparse=${sparseBytes}`]),
];
