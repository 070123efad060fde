/** Finds backups that failed or are overdue. Each volume set has at most one problem. */
import { repositoryProblemIn } from "../../../restic/restic-error.ts";
import type { MarathonState } from "../../core/state.ts";
import { backupSetsOf } from "../../core/volumes/host-path-sets.ts";
import { hostOf } from "../../core/volumes/volume-sets.ts";
import { backupLabels } from "../../model/backup-labels.ts";
import type { StatusJson } from "../../volumes/backup-status.ts";
import type { VolumeService } from "../../volumes/volume-service.ts";
import {
  type BackupAction,
  backupActions,
  backupProblemOf,
  invalidSettingsProblem,
  needsOperator,
} from "./backup-text.ts";
import { type Problem, plainHints } from "./problem.ts";

function causeIn(error: string): string {
  const ofRepository = repositoryProblemIn(error);
  if (ofRepository !== undefined) return `the repository ${ofRepository}`;
  return error.includes(backupLabels.command)
    ? `${backupLabels.command} did not succeed`
    : "provision doctor shows the error";
}

function problemOf(
  volumes: string,
  action: BackupAction,
  status: StatusJson | undefined,
): Problem | undefined {
  const failure = status?.failure && { message: causeIn(status.failure.message) };
  const found = backupProblemOf(action, { ...status, failure });
  return found && { ...found, subject: { volumes } };
}

export function backupProblems(
  state: MarathonState,
  backups: Pick<VolumeService, "access" | "overview" | "statusOf">,
): readonly Problem[] {
  const { settings, error } = backups.access.read();
  if (error !== undefined)
    return [
      {
        ...invalidSettingsProblem("Marathon cannot read its backup settings", plainHints),
        subject: { volumes: "cluster" },
      },
    ];
  if (settings === undefined) return [];
  const { cluster, retention, stores } = backups.overview();
  const ofSets = backupSetsOf(state).map((set) => {
    const { key } = set;
    const { backup, verification } = backups.statusOf(set, settings);
    const found =
      problemOf(key, backupActions.backup(key, plainHints), backup) ??
      problemOf(key, backupActions.verification(key, plainHints), verification);
    return found && { ...found, hostname: hostOf(set) };
  });
  return [
    ...ofSets,
    problemOf("cluster", backupActions.cluster(plainHints), cluster),
    needsOperator(stores?.copies)
      ? problemOf("copies", backupActions.copies(plainHints), stores?.copies)
      : undefined,
    problemOf("retention", backupActions.retention(plainHints), retention),
  ].filter((problem) => problem !== undefined);
}
