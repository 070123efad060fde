/** The stored form of one instance failure. Pure. */
import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import { SecretMask } from "../../../base/secrets/secret-mask.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { exitCodeIn } from "../../mesos/protocol/exit-messages.ts";
import type { TaskFailure } from "../core/state.ts";
import type { LogTail } from "../driver/stderr-tail.ts";

const format = 1;
export const maxRecordBytes = 8_192;
/** These leave 1 KiB of a record for its other fields. */
const maxTextBytes = { message: 1_024, stdout: 2_048, stderr: 4_096 } as const;
const maxLogLines = 40;

const recordSchema = z.object({
  format: z.literal(format),
  appId: z.string(),
  taskId: z.string(),
  host: z.string(),
  timestamp: z.int().min(0).max(8.64e15),
  state: z.string(),
  message: z.string(),
  version: z.string(),
  /** The app's `lastConfigChangeAt`. Unlike `version`, scaling does not change it. */
  configVersion: z.string(),
  /** True if this crash began a series of crashes. */
  isFirst: z.boolean(),
  exitCode: z.number().optional(),
  stdout: z.string().optional(),
  stderr: z.string().optional(),
});
export type FailureRecord = z.infer<typeof recordSchema>;

/** An entry of `GET /v2/failures/ID`. */
export type FailureJson = Omit<
  FailureRecord,
  "format" | "appId" | "timestamp" | "configVersion" | "isFirst"
> & {
  readonly timestamp: string;
};

export interface FailureDetails {
  readonly configVersion: string;
  readonly isFirst: boolean;
  /** The secret values to mask. */
  readonly secrets: readonly string[];
  readonly stdout?: LogTail | undefined;
  readonly stderr?: LogTail | undefined;
}

/** True if the instance itself failed. Otherwise it was lost, usually with its host. */
export const isCrash = ({ state }: { readonly state: string }): boolean =>
  state === "TASK_FAILED" || state === "TASK_ERROR" || state === "TASK_KILLED";

export function failureRecordOf(failure: TaskFailure, details: FailureDetails): FailureRecord {
  const { appId, taskId, host, timestamp, state, message, version } = failure;
  const { configVersion, isFirst, secrets } = details;
  const { hide } = new SecretMask(new Set(secrets));
  const lastLines = (stream: "stdout" | "stderr"): string | undefined => {
    const tail = details[stream];
    if (tail === undefined) return undefined;
    // A partial first line may begin inside a secret, which the mask would not recognize.
    const whole = tail.isCut && secrets.length > 0 ? tail.data.replace(/^[^\n]*\n?/, "") : tail.data;
    const lines = hide(stripControls(whole)).trimEnd().split("\n").slice(-maxLogLines);
    return shorten(lines.join("\n"), maxTextBytes[stream], "end");
  };
  return {
    format,
    appId,
    taskId,
    host,
    timestamp: Math.round(timestamp),
    state,
    message: shorten(hide(stripControls(message)), maxTextBytes.message, "start"),
    version,
    configVersion,
    isFirst,
    // In the message of a killed task, an exit code would be that of its health check.
    exitCode: state === "TASK_FAILED" ? exitCodeIn(message) : undefined,
    stdout: lastLines("stdout"),
    stderr: lastLines("stderr"),
  };
}

/** Returns as much of the start or end of `text` as takes `maxBytes` in JSON. */
function shorten(text: string, maxBytes: number, kept: "start" | "end"): string {
  if (jsonBytesOf(text) <= maxBytes) return text;
  const characters = kept === "start" ? [...text] : [...text].reverse();
  let leftBytes = maxBytes;
  const count = characters.findIndex((character) => {
    leftBytes -= jsonBytesOf(character);
    return leftBytes < 0;
  });
  const fitting = characters.slice(0, count);
  return (kept === "start" ? fitting : fitting.reverse()).join("");
}

const jsonBytesOf = (text: string): number => Buffer.byteLength(JSON.stringify(text)) - '""'.length;

export const encodeFailure = (record: FailureRecord): Uint8Array => Buffer.from(JSON.stringify(record));

export function decodeFailure(bytes: Uint8Array): FailureRecord | "later-format" | "corrupt" {
  try {
    const json = parseJson(new TextDecoder().decode(bytes));
    const isLater = z.object({ format: z.number().gt(format) }).safeParse(json).success;
    return isLater ? "later-format" : recordSchema.parse(json);
  } catch {
    return "corrupt";
  }
}

export function failureJson(record: FailureRecord): FailureJson {
  const { taskId, host, state, message, version, exitCode, stdout, stderr } = record;
  const timestamp = new Date(record.timestamp).toISOString();
  return { taskId, host, timestamp, state, message, version, exitCode, stdout, stderr };
}
