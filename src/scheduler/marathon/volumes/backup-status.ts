/** Decides when backups and verifications are due or overdue, and formats their status. Pure. */
import { labeledMetricsText } from "../../http/prometheus-text.ts";
import type { BackupSettings } from "../../restic/backup-settings.ts";
import type { VolumeSet } from "../core/volumes/volume-sets.ts";
import { backupTimes } from "../model/backup-labels.ts";
import { type ScheduledAction, schedulesOf } from "./backup-policy.ts";
import type { BackupRecord, History } from "./backup-records.ts";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
/** A new volume gets its first backup after this long, whatever its schedule. */
const firstBackupMs = 10 * minuteMs;
const retryMs: Readonly<Record<ScheduledAction, number>> = { backup: 15 * minuteMs, verify: 6 * hourMs };
/** Leaves time for the operation itself, and for those ahead of it on its host. */
const overdueAfterMs = 6 * hourMs;

export interface ScheduleContext {
  readonly set: VolumeSet;
  readonly record: BackupRecord | undefined;
  readonly settings: BackupSettings;
}

/** Returns the date at which the action is or was due. The first verification follows the first backup. */
function dueAt(action: ScheduledAction, { set, record, settings }: ScheduleContext): number | undefined {
  const schedules = schedulesOf(set, action, settings);
  if (record === undefined || schedules.length === 0) return undefined;
  const { last } = record[action];
  if (action === "verify" && (last === undefined || schedulesOf(set, "backup", settings).length === 0))
    return last === undefined ? record.backup.last?.at : undefined;
  const times = schedules.flatMap((cron) => backupTimes(cron)(last?.at ?? record.since) ?? []);
  if (last === undefined) times.push(record.since + firstBackupMs);
  return times.length === 0 ? undefined : Math.min(...times);
}

/** Returns the date of the next attempt. A failure is retried even if the action is not due. */
export function nextAttemptAt(action: ScheduledAction, context: ScheduleContext): number | undefined {
  const [due, failure] = [dueAt(action, context), context.record?.[action].failure];
  if (due === undefined || failure === undefined) return due;
  const schedules = schedulesOf(context.set, action, context.settings);
  const times = schedules.flatMap((cron) => backupTimes(cron)(failure.at) ?? []);
  return Math.min(failure.at + retryMs[action], ...times);
}

export interface StatusJson {
  readonly schedules?: readonly string[];
  readonly last?: (Omit<NonNullable<History["last"]>, "at"> & { readonly at: string }) | undefined;
  readonly failure?: { readonly at: string; readonly message: string } | undefined;
  readonly nextAt?: string | undefined;
  readonly overdue: boolean;
}

const iso = (date: number): string => new Date(date).toISOString();

const historyJson = ({ last, failure }: History = {}): Pick<StatusJson, "last" | "failure"> => ({
  last: last && { ...last, at: iso(last.at) },
  failure: failure && { ...failure, at: iso(failure.at) },
});

export function statusJson(action: ScheduledAction, context: ScheduleContext, now: number): StatusJson {
  const nextAt = nextAttemptAt(action, context);
  return {
    schedules: schedulesOf(context.set, action, context.settings),
    ...historyJson(context.record?.[action]),
    nextAt: nextAt === undefined ? undefined : iso(nextAt),
    overdue: now > (dueAt(action, context) ?? now) + overdueAfterMs,
  };
}

/** The masters upload the cluster state every hour. Old snapshots are removed once a day. */
export const clusterIntervalMs = hourMs;
export const retentionIntervalMs = 24 * hourMs;

export const periodicStatusJson = (record: BackupRecord, intervalMs: number, now: number): StatusJson => ({
  ...historyJson(record.backup),
  overdue: now > (record.backup.last?.at ?? record.since) + intervalMs + overdueAfterMs,
});

export interface SetStatus {
  readonly backup: StatusJson;
  readonly verification: StatusJson;
}

/** Formats gauges for Prometheus. The label `volumes` is a set's key, `cluster` or `retention`. */
export function backupMetricsText(statuses: ReadonlyMap<string, Partial<SetStatus>>): string {
  const gauges = [
    [
      "last_success_seconds",
      "Unix time of the last successful",
      ({ last }) => (last ? Date.parse(last.at) / 1000 : 0),
    ],
    ["failed", "1 if the latest attempt failed at a", ({ failure }) => Number(failure !== undefined)],
    [
      "overdue",
      "1 if more than 6 hours have passed since the due time of a",
      ({ overdue }) => Number(overdue),
    ],
  ] as const satisfies readonly (readonly [string, string, (status: StatusJson) => number])[];
  return labeledMetricsText(
    (["backup", "verification"] as const).flatMap((kind) =>
      gauges.map(([suffix, help, valueIn]) => ({
        name: `marathon_volume_${kind}_${suffix}`,
        help: `${help} ${kind}`,
        samples: [...statuses].flatMap(([volumes, { [kind]: status }]) =>
          status === undefined ? [] : [[{ volumes }, valueIn(status)] as const],
        ),
      })),
    ),
  );
}
