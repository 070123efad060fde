/** How a framework has an agent keep a Docker task's files for the task that replaces it. */
import { z } from "zod";
import type { TaskInfo } from "./task.ts";

/** A task with this label starts with the files of an ended task that had the same value. */
export const filesKeyLabel = "provision.files-key";

export const filesKeyOf = ({ labels }: Pick<TaskInfo, "labels">): string | undefined =>
  labels?.labels?.findLast(({ key }) => key === filesKeyLabel)?.value;

/** A POST of `WantedFiles` makes the agent discard the framework's other kept files. */
export const keptFilesPath = "/kept-files";

export const wantedFilesSchema = z.object({
  frameworkId: z.string(),
  /** For each key, how many tasks may need files on this agent, including the running ones. */
  counts: z.record(z.string(), z.int().min(0)),
});
export type WantedFiles = z.infer<typeof wantedFilesSchema>;
