/** Describes the backups of volumes and the operations on them. */
import { duration } from "./text.ts";

export interface BackupStatus {
  /** Empty if nothing is scheduled. */
  readonly schedules?: readonly string[] | undefined;
  readonly last?: { readonly at: string; readonly check?: string | undefined } | undefined;
  readonly failure?: { readonly at: string; readonly message: string } | undefined;
  readonly overdue: boolean;
}

/** Shortens a volume set's key: most apps have only instance 0. */
export const setName = (key: string): string => key.replace(/#0$/, "");

/** Such as "3 h ago", or "failed; last 2 days ago". */
export function backupStatusText(status: BackupStatus | undefined, now: number): string {
  if (status === undefined) return "-";
  const { schedules, last, failure, overdue } = status;
  const age = last && `${duration(now - Date.parse(last.at))} ago${last.check === "files" ? " (files)" : ""}`;
  const problem = failure ? "failed" : overdue ? "overdue" : schedules?.length === 0 ? "off" : undefined;
  if (problem === undefined) return age ?? "not yet";
  return age === undefined ? problem : `${problem}; last ${age}`;
}

export const volumeStateText = (
  { state, replacedAt }: { readonly state: string; readonly replacedAt?: string | undefined },
  now: number,
): string => (replacedAt === undefined ? state : `${state} ${duration(now - Date.parse(replacedAt))} ago`);

export const checkTexts: Readonly<Record<string, string>> = {
  files: "its files were restored, but no app was started on them",
  start: "the app started on it, but has no command to check it",
  command: "the app started on it and passed its check",
};

const phaseTexts: Readonly<Record<string, string>> = {
  waiting: "waiting for another operation",
  pulling: "checking the image on the target host",
  paused: "pausing the app for the last changes",
  checking: "starting the app on the restored data",
  stopping: "stopping the app",
  starting: "starting the app",
};

export const phaseText = ({
  phase = "",
  percent,
}: {
  phase?: string | undefined;
  percent?: number | undefined;
}): string => `${phaseTexts[phase] ?? phase}${percent === undefined ? "" : ` (${percent} %)`}`;

export interface ReplacementPlan {
  readonly action: string;
  readonly target: string;
  readonly apps: readonly string[];
  readonly host?: string | undefined;
  readonly hostLost?: boolean | undefined;
  readonly hostPaths?: readonly string[] | undefined;
  readonly to?: string | undefined;
  readonly snapshot?: { readonly id: string; readonly time: string } | undefined;
  readonly emptied?: readonly string[] | undefined;
  /** The IDs of the replaced volumes that are copied, in place of a snapshot. */
  readonly copied?: readonly string[] | undefined;
  readonly warnings?: readonly string[] | undefined;
}

/** Returns the sentences that a user reads before confirming a restore or a move. */
export function describePlan(plan: ReplacementPlan, now: number): readonly string[] {
  const { action, target, apps, host, hostLost, to, snapshot, copied, emptied = [], warnings = [] } = plan;
  const stops = apps.length === 0 || hostLost ? [] : [`${apps.join(", ")} will be stopped for the switch.`];
  if (action === "move") return [`Move ${setName(target)} from ${host} to ${to}.`, ...stops];
  const source = snapshot
    ? `from snapshot ${snapshot.id}, which is ${duration(now - Date.parse(snapshot.time))} old (${snapshot.time.slice(0, 16).replace("T", " ")} UTC)`
    : copied
      ? `from the replaced volume ${copied.join(", ")}`
      : "to its kept volume";
  const current = plan.hostPaths
    ? `This replaces ${plan.hostPaths.join(", ")}. Files that ${to} has there are kept, as PATH.replaced-TIME.`
    : hostLost
      ? `${host} is not responding. If it returns, its copy is kept, and listed as replaced.`
      : `The current data on ${host} is kept, and listed as replaced.`;
  return [
    `${snapshot || copied ? "Restore" : "Switch"} ${setName(target)} on ${to} ${source}.`,
    ...emptied.map((name) => `The snapshot lacks the volume "${name}", so that starts empty.`),
    ...stops,
    ...(host === undefined ? [] : [current]),
    ...warnings.map((text) => `Warning: ${text}`),
  ];
}
