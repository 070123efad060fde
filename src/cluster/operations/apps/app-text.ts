/** Formats the app list, and one app with its instances. Pure. */

import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  appStateOf,
  expectedInstances,
  isCompleted,
  type StatusTone,
  waitReasonText,
} from "../../../console/shared/app-state.ts";
import { autoscaleLines, decisionText } from "../../../console/shared/autoscale.ts";
import { canaryText, isCanaryReadyAndHolding } from "../../../console/shared/canary.ts";
import { instanceSizeText } from "../../../console/shared/instance-size.ts";
import type { App, Canary, QueueEntry } from "../../../console/shared/marathon.ts";
import { duration, megabytes, number, plural } from "../../../console/shared/text.ts";
import { type Palette, palette } from "../../../provisioning/reporting/colour.ts";
import type { StoredFailure } from "../../client/app-failures.ts";
import { canaryDetails } from "../../client/canaries.ts";
import { alignColumns, fittedTable } from "../status-text.ts";
import { detailLines, parseAppDetails } from "./app-details.ts";
import { buildsOf, mixedBuildsWarning } from "./builds.ts";
import { failureOf } from "./deployment-progress-text.ts";
import { storedFailureLines } from "./failure-text.ts";
import { type SecretStaleness, staleSecretsNotice } from "./stale-apps.ts";

export interface AppsView {
  readonly queue: readonly QueueEntry[];
  /** Canaries that are not promoted yet. */
  readonly canaries?: readonly Canary[];
  readonly secrets?: readonly SecretStaleness[];
  /** The stored failures of the one app that is shown, newest first. */
  readonly failures?: readonly StoredFailure[];
  readonly colour: boolean;
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** The terminal's width. If undefined, each app stays on one line, for grep. */
  readonly columns?: number | undefined;
}

const paints = { good: "green", bad: "red", wait: "yellow", off: "grey" } as const satisfies Record<
  string,
  keyof Palette
>;

export function formatAppList(apps: readonly App[], view: AppsView): string {
  if (apps.length === 0) return "No apps. Deploy one with provision app deploy FILE.\n";
  const paint = palette(view.colour);
  const rows = apps.toSorted((a, b) => (a.id < b.id ? -1 : 1)).map((app) => rowOf(app, view, paint));
  const [title = "", ...lines] = alignColumns([
    ["app", "state", "running", "CPUs", "memory", "reason"],
    ...rows,
  ]);
  return fittedTable(
    `${[paint.bold(title), ...lines].join("\n")}\n`,
    view.columns ?? Number.POSITIVE_INFINITY,
  );
}

function summaryOf(
  app: App,
  { queue, canaries, now }: AppsView,
): { tone: StatusTone; word: string; why?: string } {
  const state = appStateOf(
    app,
    queue.find((entry) => entry.app.id === app.id),
  );
  const canary = canaries?.find((one) => one.app === app.id);
  if (canary === undefined || state.word !== "deploying") return state;
  return {
    ...state,
    word: "canary",
    why: (!isCanaryReadyAndHolding(canary) && state.why) || canaryText(canary, now),
  };
}

function rowOf(app: App, view: AppsView, paint: Palette): readonly string[] {
  const { tone, word, why = "" } = summaryOf(app, view);
  const running = `${app.tasksRunning}/${app.instances}`;
  const size = [number(app.cpus * expectedInstances(app)), megabytes(app.mem * expectedInstances(app))];
  return [stripControls(app.id), paint[paints[tone]](word), running, ...size, stripControls(why)];
}

function memoryAdvice({ resourceLimits }: App): string {
  if (resourceLimits?.mem === undefined) return "raise mem";
  return resourceLimits.mem === "unlimited" ? "the host ran out of memory" : "raise resourceLimits.mem";
}

function imageLines(app: App): readonly string[] {
  const image = parseAppDetails(app)?.container?.docker?.image;
  if (image === undefined) return [];
  const builds = buildsOf(app).map(({ name }) => name);
  return [
    `image: ${image}${builds.every((name) => image.includes(`@${name}`)) ? "" : ` (${builds.join(", ")})`}`,
  ];
}

/** Formats one app with its instances. `stderr` holds the last log lines of the instance that failed last. */
export function formatApp(app: App, view: AppsView, stderr: readonly string[] = []): string {
  const paint = palette(view.colour);
  const { tasks = [] } = app;
  const failure = failureOf(app);
  const entry = view.queue.find((each) => each.app.id === app.id);
  const { tone, word } = summaryOf(app, view);
  const canary = view.canaries?.find((one) => one.app === app.id);
  const waits = app.waitsFor?.join("; ") || (entry && waitReasonText(entry));
  const head = `${paint.bold(stripControls(app.id))} ${paint[paints[tone]](word)}: ${app.tasksRunning} of ${plural(app.instances, "instance")}, each ${instanceSizeText(app)}`;
  const rows = tasks.map(
    ({ id, host, ports, state, startedAt, stagedAt, canary: isCanary, healthCheckResults: results = [] }) => [
      id,
      state !== "TASK_RUNNING" || results.length === 0
        ? state.replace("TASK_", "").toLowerCase()
        : results.every(({ alive }) => alive)
          ? results.some(({ lastSuccess }) => lastSuccess === null)
            ? "not healthy yet"
            : "healthy"
          : "unhealthy",
      [host, ...ports].join(":"),
      duration(view.now - Date.parse(startedAt ?? stagedAt)),
      isCanary === true ? "canary" : "",
    ],
  );
  const lines = [
    `version ${app.version}`,
    ...imageLines(app),
    ...detailLines(app),
    ...autoscaleLines(app).map((line) => `autoscale: ${line}`),
    ...(app.autoscaleStatus?.decisions ?? []).map(
      (one) => `autoscaled ${duration(view.now - Date.parse(one.at))} ago ${decisionText(one)}`,
    ),
    ...[mixedBuildsWarning(app), staleSecretsNotice(app, view.secrets ?? [])].flatMap((line) =>
      line ? `outdated: ${line}` : [],
    ),
    ...(canary === undefined ? [] : [canaryDetails(canary, view.now)]),
    ...tasks.flatMap(({ id, oomKills }) =>
      oomKills === undefined
        ? []
        : `out of memory: ${plural(oomKills.count, "OOM kill")} in ${id}, the last ${duration(view.now - Date.parse(oomKills.lastAt))} ago; ${memoryAdvice(app)}`,
    ),
    ...(app.exitedTasks ?? []).map(
      (one) =>
        `${isCompleted(one) ? "completed" : "exited"}: ${one.id} on ${one.host}, ${duration(view.now - Date.parse(one.exitedAt))} ago: ${one.message}`,
    ),
    ...(waits ? [`waiting: ${waits}`] : []),
    ...(failure === undefined ? [] : [`last failure: ${failure}`]),
    ...(stderr.length === 0 ? [] : [["last lines of stderr:", ...stderr].join("\n")]),
    ...storedFailureLines(
      {
        id: app.id,
        configVersion: app.versionInfo.lastConfigChangeAt,
        failedTaskId: failure === undefined ? undefined : app.lastTaskFailure?.taskId,
        hasStderr: stderr.length > 0,
      },
      view.failures ?? [],
      view.now,
    ),
    ...(rows.length === 0
      ? []
      : ["", ...alignColumns([["instance", "state", "address", "age", ""], ...rows])]),
  ];
  return `${[head, ...lines.map((line) => stripControls(line).replaceAll("\n", "\n  "))].join("\n")}\n`;
}
