/** Backups and verifications that failed or are overdue. */
import {
  backupActions,
  backupProblemOf,
  invalidSettingsProblem,
} from "../../../scheduler/marathon/monitoring/problems/backup-text.ts";
import { type CheckContext, workloadsOf } from "../check-context.ts";
import type { Finding } from "../finding.ts";

const asRisk = (
  problem: ReturnType<typeof backupProblemOf>,
  more: Pick<Finding, "subject" | "after"> = {},
): readonly Finding[] => (problem === undefined ? [] : [{ ...problem, ...more, weight: "risk" }]);

export function volumeBackupFindings(context: CheckContext): readonly Finding[] {
  const { volumes = [], backups } = workloadsOf(context);
  const sets = new Map(
    volumes.flatMap((volume) => (volume.set === undefined ? [] : [[volume.set, volume] as const])),
  );
  return [
    ...[...sets].flatMap(([key, { appId: subject, backup, verification }]) => {
      const after = ["volume-unavailable", "volume-missing"].map((kind) => ({ kind, subject }));
      return [
        ...asRisk(backupProblemOf(backupActions.backup(key, context), backup), { subject, after }),
        ...asRisk(backupProblemOf(backupActions.verification(key, context), verification), {
          subject,
          after: [...after, { kind: "volume-backup-failed", subject }],
        }),
      ];
    }),
    ...asRisk(backupProblemOf(backupActions.cluster(context), backups?.cluster)),
    ...asRisk(backupProblemOf(backupActions.retention(context), backups?.retention)),
    ...asRisk(backups?.error === undefined ? undefined : invalidSettingsProblem(backups.error, context)),
  ];
}
