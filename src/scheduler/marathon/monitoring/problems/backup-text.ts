/** The wording of backup problems, for `doctor` and the alerts. */
import { quoteUntrustedName } from "../../../../base/text/shell-quote.ts";
import { outOfSpace } from "../../../restic/restic-error.ts";
import { detailOf, type HintContext, type ProblemText } from "./problem.ts";

export interface BackupAction extends Omit<ProblemText, "what"> {
  readonly kinds: { readonly failed: string; readonly overdue: string };
  readonly name: string;
}

export const backupActions = {
  backup: (key: string, { type }: HintContext): BackupAction => ({
    kinds: { failed: "volume-backup-failed", overdue: "volume-backup-overdue" },
    name: `the backup of ${key}`,
    why: "changes since the last backup exist on one host only",
    fix: `${type(`volume backup ${quoteUntrustedName(key)}`)}  # tries again; fix the cause first`,
  }),
  verification: (key: string, { type }: HintContext): BackupAction => ({
    kinds: { failed: "volume-verification-failed", overdue: "volume-verification-overdue" },
    name: `the verification of the backup of ${key}`,
    why: "the backup may not be usable",
    fix: `${type(`volume verify ${quoteUntrustedName(key)}`)}  # tries again, and shows the app's log if it fails`,
  }),
  cluster: ({ type }: HintContext): BackupAction => ({
    kinds: { failed: "cluster-upload-failed", overdue: "cluster-upload-overdue" },
    name: "the upload of the cluster state to the backup repository",
    why: "if all masters are lost, so are the apps, jobs and secrets that changed since",
    fix: `${type("backup --repository")}  # tries again; the masters' provision-backup-upload.timer does it hourly`,
  }),
  copies: ({ type }: HintContext): BackupAction => ({
    kinds: { failed: "backup-single-copy", overdue: "backup-copies-overdue" },
    name: "the copying of backups between the hosts that store them",
    why: "the newest snapshots may have only one copy",
    fix: `${type("backup --repository")}  # tries again, as the masters do hourly; fix the cause first`,
  }),
  retention: ({ type }: HintContext): BackupAction => ({
    kinds: { failed: "backup-retention-failed", overdue: "backup-retention-overdue" },
    name: "the removal of old snapshots",
    why: "the backup repository keeps growing",
    fix: `${type("logs marathon")}  # it is retried hourly while no other volume operation runs; fix the cause`,
  }),
};

export interface BackupResult {
  readonly last?: { readonly at: string } | undefined;
  readonly failure?: { readonly message: string | undefined } | undefined;
  readonly overdue?: boolean | undefined;
}

type BackupProblem = ProblemText & { readonly kind: string };

/** Undefined if the action has neither failed nor is overdue. */
export function backupProblemOf(
  { kinds, name, why, fix }: BackupAction,
  { failure, last, overdue = false }: BackupResult = {},
): BackupProblem | undefined {
  const success =
    last === undefined ? "none has succeeded" : `the last success was at ${last.at.slice(0, 16)}Z`;
  if (failure !== undefined)
    return {
      kind: kinds.failed,
      what: `${name} failed${detailOf(failure.message)}`,
      why: `${why}; ${success}`,
      fix,
    };
  return overdue ? { kind: kinds.overdue, what: `${name} is overdue: ${success}`, why, fix } : undefined;
}

/** A store that was down catches up by itself, but a full one does not. */
export const needsOperator = ({ failure, overdue }: BackupResult = {}): boolean =>
  overdue === true || outOfSpace.test(failure?.message ?? "");

export const invalidSettingsProblem = (what: string, { type }: HintContext): BackupProblem => ({
  kind: "backup-settings-invalid",
  what,
  why: "no volume is being backed up",
  fix: type("run --tags backup"),
});
