/**
 * Another health check for a task that runs. Mesos has no call for that, so it goes as the data of a MESSAGE to the task's
 * executor, which ours understand and others drop. From then on the task's updates bear the check's mark as a label.
 */
import { z } from "zod";
import { parseJson } from "../../../base/parse-json.ts";
import { healthCheckSchema, type TaskStatus } from "./task.ts";

export const checkChangeSchema = z.object({
  /** The framework's own name for this check. */
  mark: z.string().max(64),
  /** Absent: the task has none any more. */
  check: healthCheckSchema.optional(),
  /** It serves: failures do not count before the first success, however long that takes. */
  isTrusted: z.boolean(),
});
export type CheckChange = z.infer<typeof checkChangeSchema>;

export const encodeCheckChange = (change: CheckChange): string =>
  Buffer.from(JSON.stringify(change)).toString("base64");

/** Undefined: the message is something else. */
export function decodeCheckChange(data: string): CheckChange | undefined {
  try {
    return checkChangeSchema.parse(parseJson(Buffer.from(data, "base64").toString("utf8")));
  } catch {
    return undefined;
  }
}

const key = "health_check_mark";

export const labelsOfMark = (value: string): TaskStatus["labels"] => ({ labels: [{ key, value }] });

export const markIn = ({ labels }: TaskStatus): string | undefined =>
  labels?.labels.find((label) => label.key === key)?.value?.slice(0, 64);
