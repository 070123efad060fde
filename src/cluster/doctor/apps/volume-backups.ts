/** Backups and verifications that failed or are overdue, and backups with too few copies. */
import {
  backupActions,
  backupProblemOf,
  invalidSettingsProblem,
  needsOperator,
} from "../../../scheduler/marathon/monitoring/problems/backup-text.ts";
import { type CheckContext, workloadsOf } from "../check-context.ts";
import type { Finding } from "../finding.ts";

const asRisk = (
  problem: ReturnType<typeof backupProblemOf>,
  more: Pick<Finding, "subject" | "after"> = {},
): readonly Finding[] => (problem === undefined ? [] : [{ ...problem, ...more, weight: "risk" }]);

export function volumeBackupFindings(context: CheckContext): readonly Finding[] {
  const { volumes = [], hostPaths = [], backups } = workloadsOf(context);
  const sets = new Map(
    [...volumes, ...hostPaths].flatMap((volume) =>
      volume.set === undefined ? [] : [[volume.set, volume] as const],
    ),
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
    ...storeFindings(context),
  ];
}

function storeFindings(context: CheckContext): readonly Finding[] {
  const { stores, isOffSite } = workloadsOf(context).backups ?? {};
  if (stores === undefined) return [];
  const { hosts, copies } = stores;
  const problem = backupProblemOf(backupActions.copies(context), copies);
  const findings: Finding[] = problem
    ? [{ ...problem, weight: needsOperator(copies) ? "risk" : "warning" }]
    : [];
  if (isOffSite !== true)
    findings.push({
      kind: "backups-on-site",
      weight: "warning",
      what: `the backups have no off-site copy: ${hosts.length === 1 ? "their only copy is" : "they are"} on ${hosts.join(" and ")}`,
      why: `they do not survive the loss of ${hosts.length === 1 ? "that host" : "these hosts together"}`,
      fix: `set backup_repository and backup_password in the inventory, then ${context.type("run")}`,
    });
  return findings;
}
