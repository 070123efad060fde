/**
 * The thresholds that Marathon's problems share with `doctor`. Those for disks and certificates are in
 * roles/monitoring/files/alerts.yml. Only Marathon decides when a backup is overdue (volumes/backup-status.ts).
 */

/**
 * This many failures make a crash loop. The time windows differ on purpose: Marathon follows an app's launch backoff
 * continuously, while `doctor` sees the recent task exits once.
 */
export const crashLoopFailures = 3;
/** An app may lack instances for this long during a deployment, as in a first start or a stop-first update. */
export const longDeploymentMs = 10 * 60_000;
/** An app change this soon after a failed deployment is its failure action, such as the automatic rollback. */
export const failureActionMs = 5_000;
/** A run that has not started after this long is overdue. */
export const maxWaitMs = 10 * 60_000;
/**
 * A run is suspected of hanging only after this long, even if it blocks scheduled runs. Skipping overlapping runs is
 * normal under the FORBID concurrency policy.
 */
export const longRunMs = 60 * 60_000;

const hourMs = 60 * 60_000;
export const databaseThresholds = {
  /** An unplanned failover is reported for this long. */
  failoverMs: hourMs,
  lagBytes: 256 * 2 ** 20,
  lagSeconds: 60,
  /** The same as for any other disk. */
  diskFreeRatio: 0.1,
  diskFreeBytes: 20 * 2 ** 30,
  /** The nightly backup and the weekly verification are overdue after six more hours, like those of volumes. */
  backupMs: (24 + 6) * hourMs,
  verificationMs: (7 * 24 + 6) * hourMs,
} as const;
