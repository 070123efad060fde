/**
 * How Marathon and an agent coordinate a database's first start. The images of these engines run their init scripts
 * only on an empty directory, so a restart after an interrupted initialization would serve a partial database.
 */
import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import type { TaskInfo, TaskStatus } from "./task.ts";

const initSchema = z.object({
  engine: z.enum(["postgres", "mysql", "mongo"]),
  /** The names of the server's program. */
  programs: z.array(z.string()),
  port: z.int(),
  /** The container paths of the mounts that may hold the data. */
  paths: z.array(z.string()),
});
export type DatabaseInit = z.infer<typeof initSchema>;

type Labels = NonNullable<TaskStatus["labels"]>;
const valueIn = (labels: Labels | undefined, key: string): string | undefined =>
  labels?.labels.findLast((label) => label.key === key)?.value;

const taskKey = "provision.database-init";

export const withDatabaseInit = (task: TaskInfo, init: DatabaseInit | undefined): TaskInfo =>
  init === undefined
    ? task
    : {
        ...task,
        labels: { labels: [...(task.labels?.labels ?? []), { key: taskKey, value: JSON.stringify(init) }] },
      };

/** Throws if the label is invalid. */
export function databaseInitOf({ labels }: TaskInfo): DatabaseInit | undefined {
  const value = valueIn(labels, taskKey);
  return value === undefined ? undefined : initSchema.parse(parseJson(value));
}

/** The app label with which "true" accepts the data directory as it is. */
export const initializedLabel = "PROVISION_DATABASE_INITIALIZED";
export const declaresInitialized = ({ labels }: TaskInfo): boolean =>
  valueIn(labels, initializedLabel) === "true";

const statusKey = "initializing";

/** Reconciliation repeats the status label, so a new leader learns it. */
export const initializingLabels = (isInitializing: boolean): Labels => ({
  labels: [{ key: statusKey, value: String(isInitializing) }],
});

export const reportsInitializing = (status: Pick<TaskStatus, "labels"> | undefined): boolean =>
  valueIn(status?.labels, statusKey) === "true";

/** Part of the final status message of a task that left a half-made database, or was not started on one. */
export const halfMadeText = "the database's initialization did not finish";
