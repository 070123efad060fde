/** Merges alerts, failed jobs and failed backups into one list. */
import type { Alert } from "../../shared/monitoring.ts";
import { setName } from "../../shared/volumes.ts";
import { type Job, latestRun, parseJobTimestamp, runState } from "../resources/jobs.ts";
import type { Volume } from "../resources/volumes-page.tsx";
import { linkTo, linkToApp } from "../route.ts";

export interface Problem {
  readonly key: string;
  readonly status: Alert["severity"] | "failed" | "overdue" | "silenced";
  readonly summary: string;
  readonly description?: string;
  readonly fix?: string;
  /** ISO 8601 or milliseconds since 1970. */
  readonly since?: string | number | undefined;
  readonly silencedUntil?: string | undefined;
  readonly links: readonly { readonly text: string; readonly href: string }[];
}

interface Sources {
  readonly alerts: readonly Alert[];
  readonly jobs: readonly Job[];
  readonly volumes: readonly Volume[];
}

/** Keeps the order of the alerts, but puts silenced ones last. A job that has an alert is not listed again. */
export function problemsOf({ alerts, jobs, volumes }: Sources): readonly Problem[] {
  const alertedJobs = new Set(alerts.map(({ job }) => job));
  // The volumes of a set share one backup.
  const backups = new Map(volumes.flatMap(backupProblems).map((problem) => [problem.key, problem]));
  return [
    ...alerts.map(alertProblem),
    ...jobs.filter(({ id }) => !alertedJobs.has(id)).flatMap(jobProblems),
    ...backups.values(),
  ].sort((a, b) => Number(a.status === "silenced") - Number(b.status === "silenced"));
}

const jobLink = (id: string) => ({ text: `job ${id}`, href: linkTo(["job", id]) });

function alertProblem(alert: Alert): Problem {
  const { name, severity, summary, description, fix, since, app, job, host, silencedUntil } = alert;
  // A database host may be neither a master nor an agent, and then has no page.
  const isOfDatabases = name.startsWith("Database");
  return {
    key: JSON.stringify([name, app, job, host, summary]),
    status: silencedUntil === undefined ? severity : "silenced",
    summary,
    description,
    fix,
    since,
    silencedUntil,
    links: [
      ...(app ? [{ text: `app ${app}`, href: linkToApp(app) }] : []),
      ...(job ? [jobLink(job)] : []),
      ...(isOfDatabases ? [{ text: "databases", href: linkTo(["databases"]) }] : []),
      ...(host && !isOfDatabases ? [{ text: `host ${host}`, href: linkTo(["host", host]) }] : []),
    ],
  };
}

function jobProblems(job: Job): readonly Problem[] {
  const run = latestRun(job);
  if (run === undefined || runState(run).tone !== "bad") return [];
  return [
    {
      key: `job ${job.id}`,
      status: "failed",
      summary: `job ${job.id} failed${run.message ? `: ${run.message}` : ""}`,
      since: parseJobTimestamp(run.completedAt ?? run.createdAt),
      links: [jobLink(job.id)],
    },
  ];
}

function backupProblems({ set, backup }: Volume): readonly Problem[] {
  if (set === undefined || backup === undefined) return [];
  const { failure, overdue } = backup;
  if (failure === undefined && !overdue) return [];
  return [
    {
      key: `backup ${set}`,
      status: failure ? "failed" : "overdue",
      summary: `the backup of ${setName(set)} ${failure ? `failed: ${failure.message}` : "is overdue"}`,
      since: failure?.at,
      links: [{ text: `volume ${setName(set)}`, href: linkTo(["volume", set]) }],
    },
  ];
}
