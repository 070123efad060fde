/** The job operations that both APIs share, with the rights of one request's user. Failures are ApiErrors. */

import type { JsonValue } from "../../../../base/data/json.ts";
import { closestMatch } from "../../../../base/text/closest-match.ts";
import type { Clock } from "../../../../base/time/clock.ts";
import { canSee, isAdminUser, mayDeploy, type User } from "../../../http/access/users.ts";
import type { Route } from "../../../http/http-server.ts";
import type { HttpRequest } from "../../../http/request.ts";
import type { HttpResponse } from "../../../http/response.ts";
import { jsonBodyOf, warningHeaders } from "../../api/api-context.ts";
import type { ImageRightsCheck } from "../../images/image-rights.ts";
import { ApiError, apiError, invalidObject } from "../../model/api-error.ts";
import { rejectUnavailableFeatures } from "../../model/validate/unavailable-features.ts";
import { violation, withPathPrefix } from "../../model/validate/violation.ts";
import { checkSecretRights, checkSecretsExist, secretReferencesIn } from "../../secrets/references.ts";
import type { SecretStore } from "../../secrets/secret-store.ts";
import { batchViolations, deleteJob, type PutResult, putJob, resultOfPut } from "../core/definitions.ts";
import { isAwaitedByDeployment } from "../core/pre-deploy.ts";
import { finishRun, runLimitProblem, startRun, stopRun } from "../core/runs.ts";
import type { JobDecisionContext, JobEntry, JobsState } from "../core/state.ts";
import type { JobScheduler } from "../job-scheduler.ts";
import { secretSourcesOf } from "../job-secrets.ts";
import { type Job, jobPath, type RunSpec } from "../model/job.ts";
import type { ParseContext } from "../model/parse-job.ts";
import { neverDueProblem } from "../model/parse-schedule.ts";
import type { ActiveRun } from "../model/run.ts";
import { jobFieldOf, storedTaskSpecOf } from "../model/task-spec.ts";

export interface JobsContext {
  /** `scheduler` and `secrets` throw NothingChanged unless this Marathon leads. */
  scheduler(): JobScheduler;
  secrets(): SecretStore;
  /** The leader's `host:port`. */
  leader(): string | undefined;
  readonly clock: Clock;
  readonly checkImages?: ImageRightsCheck;
  readonly isUpstreamMesos?: boolean | undefined;
}

export interface JobRoute {
  readonly method: Route["method"];
  readonly path: string;
  /** The body is a job definition or part of one, and `?dryRun=true` only validates it. */
  readonly hasBody?: true;
  /** Handles the request in one scheduler decision, so that nothing changes between its checks and its writes. */
  handle(jobs: JobService, request: HttpRequest, body: JsonValue): HttpResponse;
}

export async function serveJobRoute(
  context: JobsContext,
  route: JobRoute,
  request: HttpRequest,
): Promise<HttpResponse> {
  const { user } = request;
  const respond = (jobs: JobService, body: JsonValue): HttpResponse => {
    const response = route.handle(jobs, request, body);
    return { ...response, headers: { ...response.headers, ...warningHeaders(jobs.warnings, {}) } };
  };
  if (route.method === "GET") return respond(new JobService(context, user), null);
  if (user !== undefined && !mayDeploy(user))
    throw apiError(403, `User ${user.name} has read-only access; changing jobs requires the "deploy" right`);
  const isDryRun = wantsDryRun(route, request);
  const body = route.hasBody ? await jsonBodyOf(request) : null;
  return await context
    .scheduler()
    .change((decision) => respond(new JobService(context, user, isDryRun ? undefined : decision), body));
}

/**
 * True if the request asks for a dry run. Throws if the parameter is misspelled or unsupported, so that the real change
 * is never made by mistake.
 */
function wantsDryRun({ hasBody }: JobRoute, { query, noted }: HttpRequest): boolean {
  const names = query.names().filter((name) => /^dry[-_]?run$/i.test(name) && query.flag(name, false));
  if (names.length === 0) return false;
  noted.dryRun = true;
  if (hasBody && names.every((name) => name === "dryRun")) return true;
  throw apiError(
    400,
    "Nothing was changed: a dry run is written dryRun=true, and works only when creating or updating a job or schedule",
  );
}

export class JobService implements ParseContext {
  readonly state: JobsState;
  readonly now: number;
  readonly warnings: string[] = [];
  readonly #context: JobsContext;
  readonly #user: User | undefined;
  /** The scheduler decision that receives this request's changes. Absent in reads and dry runs. */
  readonly #decision: JobDecisionContext | undefined;

  constructor(context: JobsContext, user: User | undefined, decision?: JobDecisionContext) {
    this.state = context.scheduler().state;
    this.now = decision?.date ?? context.clock.now();
    this.#context = context;
    this.#user = user;
    this.#decision = decision;
  }

  readonly isVisible = (job: Job): boolean =>
    this.#user === undefined || isAdminUser(this.#user) || canSee(this.#user, jobPath(job));

  readonly acceptsId = (id: string): boolean => this.find(id) !== undefined;

  list(): readonly JobEntry[] {
    return [...this.state.jobs.values()]
      .filter(({ job }) => this.isVisible(job))
      .sort((a, b) => (a.job.id < b.job.id ? -1 : 1));
  }

  find(id: string): JobEntry | undefined {
    const entry = this.state.jobs.get(id);
    return entry && this.isVisible(entry.job) ? entry : undefined;
  }

  get(id = ""): JobEntry {
    const entry = this.find(id);
    if (entry !== undefined) return entry;
    const similar = this.list()
      .map(({ job }) => job.id)
      .filter((other) => Math.abs(other.length - id.length) < 3);
    const near = closestMatch(id, similar.slice(0, 200));
    throw new ApiError(404, {
      id,
      message: `Job '${id}' does not exist${near ? `; did you mean '${near}'?` : ""}`,
    });
  }

  /** Stores all of the jobs or none. `pathOf` gives each job's place in the request. */
  put(batch: readonly Job[], pathOf: (index: number) => string = () => ""): readonly PutResult[] {
    for (const job of batch) this.#checkEditable(job);
    const references = batch.flatMap(({ id, run }, index) =>
      secretReferencesIn(
        secretSourcesOf(run),
        `${pathOf(index)}/run`,
        secretSourcesOf(this.find(id)?.job.run),
      ),
    );
    checkSecretRights(references, this.#user);
    for (const job of batch) {
      const current = this.find(job.id)?.job.run;
      this.#context.checkImages?.({ user: this.#user, ids: [jobPath(job)], definition: job.run, current });
    }
    checkSecretsExist(references, this.#context.secrets());
    if (this.#context.isUpstreamMesos)
      for (const [index, { run }] of batch.entries())
        rejectUnavailableFeatures(
          storedTaskSpecOf(run),
          (field) => `${pathOf(index)}${jobFieldOf(run, field)}`,
        );
    const violations = batchViolations(this.state, batch, this.isVisible).flatMap((found, index) =>
      found.map((each) => withPathPrefix(pathOf(index), each)),
    );
    if (violations.length > 0) throw invalidObject(violations);
    // Evaluating a schedule can be slow, so do it after all other checks and stop at the first problem.
    for (const [index, { id, schedule }] of batch.entries()) {
      if (schedule === undefined || schedule === this.find(id)?.job.schedule) continue;
      const problem = neverDueProblem(schedule, this.now);
      if (problem !== undefined)
        throw invalidObject([withPathPrefix(pathOf(index), violation("/schedules(0)/cron", problem))]);
    }
    return batch.map((job) => {
      const result = resultOfPut(this.state, job);
      if (result !== "unchanged" && this.#decision !== undefined) putJob(this.#decision, job);
      return result;
    });
  }

  /** Deletes a job. `orphans` are the jobs that depended on it, already rewritten so that they no longer do. */
  delete(entry: JobEntry, orphans: readonly Job[] = []): void {
    const { job } = entry;
    if (isAwaitedByDeployment(this.state, job))
      throw apiError(
        409,
        `A deployment of ${job.preDeployOf} is waiting for job '${job.id}'; stop the run first`,
      );
    if (!orphans.every(this.isVisible))
      throw apiError(409, `A job in another group depends on job '${job.id}'`);
    this.put(orphans);
    deleteJob(this.#writing, entry);
  }

  start(entry: JobEntry, spec?: RunSpec): ActiveRun {
    this.#checkEditable(entry.job);
    const problem = runLimitProblem(this.state, entry);
    if (problem !== undefined)
      throw apiError(409, `Cannot start job '${entry.job.id}': ${problem}; stop some runs first`);
    return startRun(this.#writing, entry, { trigger: "manual", spec });
  }

  /** Records a successful run without launching a task. */
  markSuccessful(entry: JobEntry): void {
    finishRun(this.#writing, this.start(entry));
  }

  stop(run: ActiveRun): void {
    const by = this.#user === undefined ? "on request" : `by ${this.#user.name}`;
    stopRun(this.#writing, run, { reason: "stopped", message: `stopped ${by}` });
  }

  get #writing(): JobDecisionContext {
    if (this.#decision === undefined) throw new TypeError("a read-only request tried to change a job");
    return this.#decision;
  }

  #checkEditable(job: Job): void {
    if (!this.isVisible(job))
      throw apiError(
        403,
        `User ${this.#user?.name} can only change jobs within ${this.#user?.groups.join(", ")}, and job '${job.id}' has the path ${jobPath(job)}`,
      );
    if (job.preDeployOf !== undefined)
      throw apiError(
        409,
        `Job '${job.id}' belongs to the app ${job.preDeployOf}; deploy the app to change or run it`,
      );
    this.#context.scheduler().checkWritable(job.id);
  }
}
