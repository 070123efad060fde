/** What a deployment waits for, and how it ended, in words. Pure. */
import { failureOfNow, isOfNow, waitsFor } from "../../../console/ui/app-state.ts";
import type { App, QueueEntry, WaitingApp } from "../../../console/ui/marathon.ts";
import { plural } from "../../../console/ui/text.ts";
import type { Deployment, Started } from "./marathon.ts";

const mostShown = 5;

/** A line for each app that it works on right now. */
export function waitingLines(
  deployment: Deployment,
  apps: readonly App[],
  queue: readonly QueueEntry[],
): readonly string[] {
  const ids = [...new Set(deployment.currentActions.map(({ app }) => app))];
  const lines = ids.slice(0, mostShown).map((id) => {
    const app = apps.find((each) => each.id === id);
    const isStopping = deployment.currentActions.some(
      ({ app: other, action }) => other === id && action === "StopApplication",
    );
    if (app === undefined || isStopping) return `${id}: its instances are ending`;
    const waiting = deployment.waitsFor?.find((one) => one.app === id);
    if (waiting !== undefined)
      return [`${id}: ${howFar(app, false)}`, ...failureBeside(app, waiting), ...waiting.reasons].join("; ");
    return `${id}: ${howFar(app, true)}${why(
      app,
      queue.find((entry) => entry.app.id === id),
    )}`;
  });
  return ids.length > mostShown ? [...lines, `and ${ids.length - mostShown} more apps`] : lines;
}

/** Those of the former version serve while it is replaced, and do not count. */
function howFar(app: App, complains: boolean): string {
  const tasks = app.tasks ?? [];
  const fresh = tasks.filter((task) => isOfNow(app, task));
  const running = fresh.filter(({ state }) => state === "TASK_RUNNING");
  // After a rollback those that give way are of a newer version, and seem fresh.
  const count = Math.min(running.length, app.instances);
  const old = tasks.length - fresh.length + running.length - count;
  const kind = fresh.length < tasks.length ? "new instance" : "instance";
  const parts = [`${count} of ${plural(app.instances, kind)} ${runs(count)}`];
  if (app.healthChecks.length > 0 && running.length > 0) {
    const healthy = running.filter(
      ({ healthCheckResults: results = [] }) => results.length > 0 && results.every(({ alive }) => alive),
    );
    parts.push(`${Math.min(healthy.length, count)} healthy${complains ? complaint(running) : ""}`);
  }
  if (old > 0) parts.push(`${old} of before still there`);
  return parts.join(", ");
}

const runs = (count: number): string => (count === 1 ? "runs" : "run");

function complaint(tasks: NonNullable<App["tasks"]>): string {
  const said = tasks
    .flatMap(({ healthCheckResults = [] }) => healthCheckResults)
    .find(({ alive, lastFailureCause }) => !alive && lastFailureCause !== null);
  return said === undefined ? "" : ` (${said.lastFailureCause})`;
}

/** Unless one of the reasons tells it already. */
function failureBeside(app: App, { tellsFailure }: WaitingApp): readonly string[] {
  const failure = failureOf(app);
  return failure === undefined || tellsFailure === true ? [] : [`the last failure: ${failure}`];
}

function why(app: App, entry: QueueEntry | undefined): string {
  const failure = failureOf(app);
  return `${failure === undefined ? "" : `; the last failure: ${failure}`}${entry === undefined ? "" : `; ${waitsFor(entry)}`}`;
}

export function failureOf(app: App): string | undefined {
  const failure = failureOfNow(app);
  return failure && `${failure.message || failure.state} (on ${failure.host})`;
}

/** The same but for a time that passes is no news. */
export const withoutCountdown = (text: string): string =>
  text.replaceAll(/\b(in|since) \d+ (?:s|min)\b/g, "$1");

/** Why the apps are not what a deployment was to make of them, now that it is over. Undefined: they are. */
export function shortfall(
  started: Started,
  { ids, apps, isRemoval }: { ids: readonly string[]; apps: readonly App[]; isRemoval: boolean },
): string | undefined {
  for (const id of ids) {
    const app = apps.find((each) => each.id === id);
    if (isRemoval) {
      if (app !== undefined) return `${id} is still there: its end was called off`;
      continue;
    }
    if (app === undefined) return `${id} is gone: somebody destroyed it meanwhile`;
    if (app.version > started.version)
      return `${id} was changed again meanwhile: another deployment took over`;
    if (app.tasksRunning < app.instances) {
      const failure = failureOf(app);
      const reason = failure === undefined ? "" : `; the last failure: ${failure}`;
      return `${id}: ${app.tasksRunning} of ${plural(app.instances, "instance")} ${runs(app.tasksRunning)}${reason}`;
    }
  }
  return undefined;
}
