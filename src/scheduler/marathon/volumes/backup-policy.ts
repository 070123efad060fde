/** Combines the cluster's backup settings with the labels of a volume set's apps. Pure. */

import { isPreviewApp } from "../../preview-label.ts";
import type { BackupSettings } from "../../restic/backup-settings.ts";
import type { VolumeSet } from "../core/volumes/volume-sets.ts";
import type { AppDefinition } from "../model/app.ts";
import { backupLabels, labelErrors, off } from "../model/backup-labels.ts";
import { writesGroupVolume } from "../model/group-volumes.ts";

export type ScheduledAction = "backup" | "verify";

const defaultMaxPauseSeconds = 30;

/** Skips invalid values, which an app that was stored before these labels had a meaning may have. */
const valuesOf = ({ apps }: VolumeSet, label: string): readonly string[] =>
  apps.flatMap((app) =>
    [app.labels[label] ?? []].flat().filter((value) => labelErrors(app, label, value).length === 0),
  );

/** Returns cron expressions. If apps share volumes, all their schedules apply, and `off` only if none has one. */
export function schedulesOf(
  set: VolumeSet,
  action: ScheduledAction,
  { volumeSchedule, verifySchedule }: BackupSettings,
): readonly string[] {
  if (set.apps.length === 0 || set.apps.some(isPreviewApp)) return [];
  const own = valuesOf(set, action === "backup" ? backupLabels.schedule : backupLabels.verifySchedule);
  const given = own.length > 0 ? own : [action === "backup" ? volumeSchedule : verifySchedule];
  return [...new Set(given)].filter((one) => one !== off);
}

/** Undefined if the volumes are read without a pause. */
export function maxPauseSecondsOf(set: VolumeSet): number | undefined {
  const values = valuesOf(set, backupLabels.pause);
  if (values.length === 0) return defaultMaxPauseSeconds;
  const limits = values.filter((one) => one !== off).map(Number);
  return limits.length === 0 ? undefined : Math.min(...limits);
}

/**
 * Returns the app that a verification starts. Unless it has a verify command, an app with dependencies is left out,
 * because it cannot reach them without a network.
 */
export function appToVerify({ apps, instance, hostPaths }: VolumeSet): AppDefinition | undefined {
  if (hostPaths !== undefined) return undefined;
  const commandOf = ({ labels }: AppDefinition): string | undefined => labels[backupLabels.verifyCommand];
  const candidates = apps.filter((app) => app.container?.docker !== undefined && commandOf(app) !== off);
  const standsAlone = (app: AppDefinition): boolean =>
    app.dependencies.length === 0 &&
    !app.runToCompletion &&
    (instance !== undefined || writesGroupVolume(app));
  return candidates.find((app) => commandOf(app) !== undefined) ?? candidates.find(standsAlone);
}
