/** Formats an app's stored failures for the terminal. Pure. */
import { stripControls } from "../../../base/text/strip-controls.ts";
import { duration, plural } from "../../../console/shared/text.ts";
import type { StoredFailure } from "../../client/app-failures.ts";

const shownStderrLines = 5;

export function formatFailures(id: string, failures: readonly StoredFailure[], now: number): string {
  if (failures.length === 0) return `No failures of ${id} are stored.\n`;
  return stripControls(failures.map((failure) => `${failureLines(failure, now).join("\n")}\n`).join("\n"));
}

function failureLines(failure: StoredFailure, now: number): readonly string[] {
  const { timestamp, host, exitCode, state, taskId, version, message, stdout, stderr } = failure;
  const outcome = exitCode === undefined ? state.replace("TASK_", "").toLowerCase() : `exit code ${exitCode}`;
  const details = [
    ...(message === "" ? [] : [message]),
    `instance ${taskId}, version ${version}`,
    ...(stdout ? [`last lines of stdout:\n${indent(stdout)}`] : []),
    ...(stderr ? [`last lines of stderr:\n${indent(stderr)}`] : []),
    ...(stdout || stderr ? [] : ["no log lines were stored"]),
  ];
  return [`${timestamp} (${ageOf(failure, now)} ago) on ${host}: ${outcome}`, ...details.map(indent)];
}

const indent = (text: string): string => stripControls(text).replaceAll(/^(?=.)/gm, "  ");

const ageOf = ({ timestamp }: StoredFailure, now: number): string =>
  duration(Math.max(0, now - Date.parse(timestamp)));

export const failuresHint = (id: string, failures: readonly StoredFailure[]): string =>
  `${plural(failures.length, "failure")} stored, with any last log lines: provision app failures ${id}`;

export interface ShownApp {
  readonly id: string;
  /** The app's `lastConfigChangeAt`. */
  readonly configVersion: string;
  /** The task of the failure that `app show` prints from the leader's memory, if any. */
  readonly failedTaskId: string | undefined;
  /** True if that task's stderr was read from its agent. */
  readonly hasStderr: boolean;
}

/** Returns the lines with which `app show` supplies what the leader or the agent no longer has. */
export function storedFailureLines(
  { id, configVersion, failedTaskId, hasStderr }: ShownApp,
  failures: readonly StoredFailure[],
  now: number,
): readonly string[] {
  const [newest] = failures;
  if (newest === undefined) return [];
  // A failure of an earlier configuration, or of a deleted app with this id, says nothing about the app as it is.
  const fallback = failedTaskId === undefined && newest.version >= configVersion ? newest : undefined;
  const shown = fallback ?? failures.find(({ taskId }) => taskId === failedTaskId);
  const stderr = hasStderr || !shown?.stderr ? [] : shown.stderr.split("\n").slice(-shownStderrLines);
  return [
    ...(fallback === undefined
      ? []
      : [
          `last failure: ${fallback.message || fallback.state} (on ${fallback.host}, ${ageOf(fallback, now)} ago)`,
        ]),
    ...(stderr.length === 0 ? [] : [["last lines of stderr:", ...stderr].join("\n")]),
    failuresHint(id, failures),
  ];
}
