/** The routes that Prometheus reads. They name every app, so they need a master's certificate or an administrator. */

import { type Clock, momentOf } from "../../../base/time/clock.ts";
import { isComposeService } from "../../compose-service-label.ts";
import { requireAdmin } from "../../console-routes/mesos-for-users.ts";
import type { Databases } from "../../databases.ts";
import type { Route } from "../../http/http-server.ts";
import { labeledMetricsText } from "../../http/prometheus-text.ts";
import { jsonResponse, textResponse } from "../../http/response.ts";
import { isPreviewApp } from "../../preview-label.ts";
import { previewAround } from "../core/previews/find-previews.ts";
import type { MarathonState } from "../core/state.ts";
import type { JobsState } from "../jobs/core/state.ts";
import { jobPath } from "../jobs/model/job.ts";
import { isSuccess } from "../jobs/model/run.ts";
import { ApiError } from "../model/api-error.ts";
import { parentOf } from "../model/path-id.ts";
import type { VolumeService } from "../volumes/volume-service.ts";
import { databaseMetrics } from "./database-metrics.ts";
import { hostDataMetrics } from "./host-data-metrics.ts";
import { appProblems, appStatusOf } from "./problems/app-problems.ts";
import { backupProblems } from "./problems/backup-problems.ts";
import { jobProblems } from "./problems/job-problems.ts";
import type { Problem } from "./problems/problem.ts";
import { ScrapeTargets } from "./scrape-targets.ts";

/** The functions throw ApiError unless this Marathon leads and has loaded that state. */
export interface ScrapeContext {
  state(): MarathonState;
  jobs(): JobsState;
  volumes(): VolumeService;
  /** Undefined before the first poll. */
  databases(): Databases | undefined;
  readonly clock: Clock;
}

export function scrapeRoutes(context: ScrapeContext): readonly Route[] {
  const targets = new ScrapeTargets();
  const route = (path: string, respond: () => ReturnType<Route["handle"]>): Route => ({
    method: "GET",
    path,
    handle: ({ user }) => {
      requireAdmin(user);
      return respond();
    },
  });
  return [
    route("/metrics/workloads", () => textResponse(200, metricsIfLeading(context))),
    route("/v2/metrics/targets", () => jsonResponse(200, targets.list(context.state()))),
  ];
}

function metricsIfLeading(context: ScrapeContext): string {
  try {
    return workloadMetrics(context);
  } catch (error) {
    if (error instanceof ApiError) return "";
    throw error;
  }
}

function workloadMetrics(context: ScrapeContext): string {
  const [state, jobs, now] = [context.state(), context.jobs(), momentOf(context.clock)];
  // Every alert about an app, including the one for HTTP errors, needs these metrics. So previews raise none.
  const apps = [...state.apps.values()]
    .filter((app) => !isPreviewApp(app))
    .map((app) => appStatusOf(state, app));
  const isOfPreview = ({ subject }: Problem): boolean =>
    previewAround(
      state,
      "job_id" in subject ? jobPath({ id: subject.job_id }) : "app" in subject ? subject.app : "/",
    ) !== undefined;
  const problems = [
    ...appProblems(state, apps, now),
    ...jobProblems(jobs, now.date),
    ...backupProblems(state, context.volumes()),
  ].filter((problem) => !isOfPreview(problem));
  return labeledMetricsText([
    {
      name: "marathon_problems",
      help: "Number of problems; absent on a standby",
      samples: [[{}, problems.length]],
    },
    {
      name: "marathon_problem",
      help: "1 for each app, job or backup that has a problem",
      samples: problems.map(({ subject, ...labels }) => [{ ...subject, ...labels }, 1]),
    },
    {
      name: "marathon_app_instances_wanted",
      help: "Instances that should be running",
      samples: apps.map(({ app, wanted }) => [{ app: app.id }, wanted]),
    },
    {
      name: "marathon_app_instances_available",
      help: "Instances that are running and healthy",
      samples: apps.map(({ app, available }) => [{ app: app.id }, available]),
    },
    ...hostDataMetrics(state, context.volumes()),
    ...databaseMetrics(
      context.databases(),
      apps.map(({ app }) => app),
      now.date,
    ),
    {
      name: "marathon_app_project",
      help: "1 for each service of a Compose project",
      samples: apps.flatMap(({ app }) =>
        isComposeService(app) ? [[{ app: app.id, project: parentOf(app.id) }, 1] as const] : [],
      ),
    },
    {
      name: "marathon_job_last_success_seconds",
      help: "Unix time at which the last successful run finished, or 0",
      samples: [...jobs.jobs.values()].map(({ job, history }) => [
        { job_id: job.id },
        (history.finished.find(isSuccess)?.finishedAt ?? 0) / 1000,
      ]),
    },
  ]);
}
