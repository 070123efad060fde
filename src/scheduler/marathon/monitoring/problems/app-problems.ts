/**
 * Finds what is wrong with an app. Each app has at most one problem, so that one fault raises one alert. The alert rules
 * apply the delays.
 */

import { quoteUntrustedName } from "../../../../base/text/shell-quote.ts";
import type { Moment } from "../../../../base/time/clock.ts";
import { autoscaleLimitOf } from "../../core/autoscale/status.ts";
import { launchableAt } from "../../core/instances/backoff.ts";
import { exitsOf } from "../../core/instances/exits.ts";
import {
  checksOf,
  deploymentLimitsOf,
  isHealthy,
  isUncheckedSinceFailover,
} from "../../core/instances/readiness.ts";
import { deploymentOf, targetOf } from "../../core/instances/target.ts";
import { instancesOf, type MarathonState, type TaskFailure } from "../../core/state.ts";
import { launchReasons } from "../../core/wait-reasons/waits-for.ts";
import type { AppDefinition, FailureAction } from "../../model/app.ts";
import { composeServiceOf } from "../../model/compose-keys.ts";
import { usesGroupVolumes, volumeOwnerOf } from "../../model/group-volumes.ts";
import { appText } from "./app-text.ts";
import { publicCauseOf, suggestFixForFailure } from "./failure-fixes.ts";
import { detailOf, type Problem, type ProblemText, plainHints } from "./problem.ts";
import { crashLoopFailures, failureActionMs, longDeploymentMs } from "./thresholds.ts";

export interface AppStatus {
  readonly app: AppDefinition;
  readonly wanted: number;
  readonly available: number;
}

/** The failures of a crash loop must span this long, because a Docker restart fails many instances at once. */
const minCrashLoopMs = 20_000;
/** A crash loop is over after twice its mean interval without a failure, within these bounds. */
const calmMs = { min: 20_000, max: 10 * 60_000 };
const failedDeploymentShownMs = 10 * 60_000;
/** Explaining why an app waits compares it with every agent. */
const maxExplainedApps = 50;

export function appStatusOf(state: MarathonState, app: AppDefinition): AppStatus {
  const instances = [...instancesOf(state, app.id).values()];
  return {
    app,
    wanted: Math.max(0, targetOf(state, app.id).instances - exitsOf(state, app).length),
    available: instances.filter((one) => isHealthy(state, one) || isUncheckedSinceFailover(state, one))
      .length,
  };
}

export const appProblems = (
  state: MarathonState,
  statuses: readonly AppStatus[],
  now: Moment,
): readonly Problem[] =>
  statuses.flatMap((status) => {
    const found = problemOf(state, status, now);
    return found === undefined ? [] : { ...found, subject: { app: status.app.id } };
  });

function problemOf(
  state: MarathonState,
  status: AppStatus,
  now: Moment,
): Omit<Problem, "subject"> | undefined {
  const { app, wanted, available } = status;
  const deployment = deploymentOf(state, app.id);
  const why = appText.availability(available, wanted);
  const { deadlineSeconds, maxFailures } = deploymentLimitsOf(state, app);
  // Such a deployment is reported when it fails, as long as the old instances serve.
  const failsByItself = deployment !== undefined && available > 0 && deadlineSeconds + maxFailures > 0;
  if (wanted > 0 && !failsByItself && isInCrashLoop(state, app, now))
    return {
      kind: "app-failing",
      why: "its instances fail again after each restart",
      ...crashText(state, app),
    };
  const exit = exitsOf(state, app).findLast(({ isCompleted }) => !isCompleted);
  if (exit !== undefined && deployment === undefined)
    return { kind: "app-exited", ...appText.exited(app.id, publicCauseOf(exit.message), plainHints) };
  const isPlanned =
    app.runToCompletion === true ||
    isHeld(state, app) ||
    (deployment !== undefined && now.date - Date.parse(deployment.version) < longDeploymentMs);
  const isShort = available < wanted;
  const shortage = (kind: string) => ({ kind, why, ...shortageText(state, status, now) });
  if (isShort && !isPlanned && available === 0) return shortage("app-down");
  const failed = failedDeploymentText(state, app, now);
  if (failed !== undefined)
    return { kind: "deployment-failed", why: app.runToCompletion ? appText.failedRun : why, ...failed };
  const limited = autoscaleProblemOf(state, status, now);
  if (limited !== undefined || !isShort) return limited;
  // "app-starting" raises no alert, but keeps one firing until the deployment that should fix the app has done so.
  return shortage(isPlanned ? "app-starting" : "app-degraded");
}

/** An app that has fewer healthy instances than its minimum, or than it could place, is degraded instead. */
function autoscaleProblemOf(
  state: MarathonState,
  { app, wanted, available }: AppStatus,
  { date }: Moment,
): Omit<Problem, "subject"> | undefined {
  const limit = autoscaleLimitOf(state, app, date);
  const placed = wanted - (limit?.cause === "capacity" ? (state.queue.get(app.id)?.count ?? 0) : 0);
  if (limit === undefined || available < Math.max(placed, app.autoscale?.min ?? 0)) return undefined;
  return {
    kind: "autoscale-limit",
    what: limit.what,
    why: "its instances carry more load than their target",
    fix: `${plainHints.type(`app show ${quoteUntrustedName(app.id)}`)}  # ${limit.fix}`,
  };
}

/** True during a move or a restore of the app's volumes. */
const isHeld = ({ holds, reservations }: MarathonState, app: AppDefinition): boolean =>
  [app.id, ...(usesGroupVolumes(app) ? [volumeOwnerOf(app.id)] : [])].some((owner) =>
    reservations.get(owner)?.some(({ id }) => holds.has(id)),
  );

function isInCrashLoop(state: MarathonState, app: AppDefinition, { date, monotonic }: Moment): boolean {
  const backoff = state.backoffs.get(app.id);
  if (backoff === undefined || launchableAt(state, app) === 0) return false;
  const failures = [...backoff.failedOn.values()].reduce((sum, count) => sum + count, 0);
  const retryAt = date + backoff.until - monotonic;
  // An exit with status 0 is not recorded as a failure, and a health check's kill does not move the backoff.
  const lastAt = Math.max(retryAt - backoff.delayMs, currentFailure(state, app)?.timestamp ?? 0);
  const spanMs = lastAt - backoff.beganAt;
  if (failures < crashLoopFailures || spanMs < minCrashLoopMs) return false;
  const neededMs = Math.min(calmMs.max, Math.max(calmMs.min, (2 * spanMs) / (failures - 1)));
  return date < Math.max(lastAt, retryAt) + neededMs;
}

function currentFailure({ failures }: MarathonState, app: AppDefinition): TaskFailure | undefined {
  const failure = failures.get(app.id);
  return failure !== undefined && failure.version >= app.lastConfigChangeAt ? failure : undefined;
}

const causeOf = ({ state, message }: TaskFailure): string | undefined =>
  state === "TASK_KILLED" ? "it fails its health check" : publicCauseOf(message);

type Advice = Omit<ProblemText, "why">;

function fixFor(state: MarathonState, app: AppDefinition, lastFailure: TaskFailure | undefined): string {
  const deployment = deploymentOf(state, app.id);
  const failing = {
    id: app.id,
    lastFailure,
    deployingSince: deployment && Date.parse(deployment.version),
    memMb: app.mem,
    memLimitMb: app.resourceLimits?.mem,
    pullSecret: app.secrets?.[app.container?.docker?.pullConfig?.secret ?? ""]?.source,
    composeService: composeServiceOf(app),
  };
  return suggestFixForFailure(failing, plainHints) ?? appText.readLogs(app.id, plainHints);
}

function crashText(state: MarathonState, app: AppDefinition): Advice {
  const failure = currentFailure(state, app);
  const cause = failure === undefined ? "its command exits with status 0" : causeOf(failure);
  return { what: `${appText.crashLoop(app.id)}${detailOf(cause)}`, fix: fixFor(state, app, failure) };
}

const showFix = (id: string): string =>
  `${plainHints.type(`app show ${quoteUntrustedName(id)}`)}  # shows what its instances are waiting for`;

/** The parts of a health check's result that are safe to pass on. The rest may be a command's output. */
const checkResult = /\bHTTP \d{3}\b|connection refused|timed out|exited with status \d{1,3}\b/;

function shortageText(state: MarathonState, { app, available }: AppStatus, { monotonic }: Moment): Advice {
  const { id } = app;
  const instances = [...instancesOf(state, id).values()];
  const [complaint] = instances.flatMap((one) => checksOf(state, one)?.complaint?.cause ?? []);
  const headline = `app ${id} ${available === 0 ? "has no healthy instance" : "is short of instances"}`;
  const lost = instances.find(({ condition }) => condition === "unreachable");
  if (lost !== undefined)
    return { what: `${headline}: agent ${lost.host} is unreachable`, fix: plainHints.type("doctor") };
  if (complaint !== undefined)
    return {
      what: `${appText.unhealthy(id)}${detailOf(checkResult.exec(complaint)?.[0])}`,
      fix: appText.readLogs(id, plainHints),
    };
  const backoffUntil = state.backoffs.get(id)?.until ?? 0;
  if (state.queue.has(id) && backoffUntil <= monotonic) {
    const context = { now: monotonic, lasting: () => "a while" };
    const reasons = state.queue.size > maxExplainedApps ? [] : launchReasons(state, id, context);
    return { what: `${appText.waiting(id)}${detailOf(reasons.join("; "))}`, fix: showFix(id) };
  }
  const failure = currentFailure(state, app);
  const cause = failure && causeOf(failure);
  return {
    what: `${headline}${detailOf(cause)}`,
    fix: cause === undefined ? showFix(id) : fixFor(state, app, failure),
  };
}

const outcomes: Readonly<Record<FailureAction, string>> = {
  rollback: "was rolled back",
  suspend: "failed, and the app was suspended",
  hold: "failed",
};

function failedDeploymentText(
  state: MarathonState,
  app: AppDefinition,
  { date }: Moment,
): Advice | undefined {
  const failed = [...state.failedDeployments.values()].findLast(
    (one) => one.app === app.id && one.isStopped !== true,
  );
  if (failed === undefined || date - failed.at > failedDeploymentShownMs) return undefined;
  if (Date.parse(app.version) > failed.at + failureActionMs) return undefined;
  const what = `the deployment of app ${app.id} ${outcomes[failed.remedy]}`;
  const { type } = plainHints;
  const id = quoteUntrustedName(app.id);
  if (failed.isPreDeploy === true)
    return {
      what: `${what}: its pre-deploy command failed`,
      fix: `${type(`job logs ${id}`)}  # fix the cause and deploy again`,
    };
  return {
    what: `${what}: ${publicCauseOf(failed.reason) ?? "the new version failed its checks or missed the deadline"}`,
    fix: `${type(`logs ${id}`)}  # shows the error; fix the cause and deploy again`,
  };
}
