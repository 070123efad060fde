/** Asks Marathon to spread instances, and follows the moves. */
import { stripControls } from "../../../base/text/strip-controls.ts";
import { pause } from "../../../base/time/timers.ts";
import { plural } from "../../../console/shared/text.ts";
import {
  type AppRebalanceReport,
  rebalanceReportSchema,
  stoppingReason,
} from "../../../scheduler/rebalance-report.ts";
import type { MarathonClient } from "../../client/marathon-client.ts";

export interface RebalanceTarget {
  readonly marathon: Pick<MarathonClient, "ask">;
  /** An app or a group. */
  readonly id: string;
  /** The hosts that may receive instances. Default: all. */
  readonly hosts?: readonly string[];
}

export async function askRebalance(
  { marathon, id, hosts = [] }: RebalanceTarget,
  method: "GET" | "POST",
): Promise<readonly AppRebalanceReport[]> {
  const path = ["/v2/rebalance", ...id.split("/").filter(Boolean).map(encodeURIComponent)].join("/");
  const query = hosts.length === 0 ? "" : `?${hosts.map((host) => new URLSearchParams({ host })).join("&")}`;
  const action = `rebalance ${id === "/" ? "the apps" : id}`;
  return (
    await marathon.ask(path + query, rebalanceReportSchema, { action, method, isChange: method === "POST" })
  ).apps;
}

export interface FollowOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly report: (line: string) => void;
  /** Do not wait for apps that are unhealthy or being deployed. Marathon still moves them later. */
  readonly skipsBlocked?: boolean;
  readonly pollMs?: number;
}

export const isRebalancing = ({ status }: AppRebalanceReport): boolean =>
  status === "moving" || status === "waiting";

const isBlocked = ({ reason }: AppRebalanceReport): boolean =>
  reason !== undefined && reason !== stoppingReason;

/** Starts the moves, and returns the apps once all have finished or the time is up. */
export async function rebalanceApps(
  target: RebalanceTarget,
  { timeoutMs, signal, report, skipsBlocked, pollMs = 1_000 }: FollowOptions,
): Promise<readonly AppRebalanceReport[]> {
  const deadline = performance.now() + timeoutMs;
  const reported = new Set<string>();
  const isAwaited = (app: AppRebalanceReport): boolean =>
    isRebalancing(app) && !(skipsBlocked && isBlocked(app));
  let apps = await askRebalance(target, "POST");
  for (;;) {
    for (const {
      id,
      status,
      moves: [move],
      reason,
    } of apps.filter(isRebalancing)) {
      const text =
        status === "moving"
          ? `moving an instance from ${move?.from} to ${move?.to}`
          : reason && `waiting: ${reason}`;
      const key = `${move?.instanceId} ${text}`;
      if (text && move && !reported.has(key)) report(stripControls(`${id}: ${text}`));
      reported.add(key);
    }
    // A new leader completes the moves in progress, but does not know the request.
    const forgotten = apps.filter(({ status, moves }) => status === "idle" && moves.length > 0);
    for (const { id } of forgotten) await askRebalance({ ...target, id }, "POST");
    if (forgotten.length === 0 && !apps.some(isAwaited)) return apps;
    await pause(pollMs, signal);
    signal.throwIfAborted();
    apps = await askRebalance(target, "GET");
    if (performance.now() >= deadline) return apps;
  }
}

/** Describes what happened to an app. Undefined if there is nothing to report. */
export function outcomeOf(app: AppRebalanceReport, explainsAll: boolean): string | undefined {
  const text = describeOutcome(app, explainsAll);
  return text && stripControls(text);
}

function describeOutcome(app: AppRebalanceReport, explainsAll: boolean): string | undefined {
  const { id, hosts, moved, reason, failure } = app;
  const now = hosts.map(({ host, instances }) => `${instances} on ${host}`).join(", ");
  if (isRebalancing(app)) return `${id} is not rebalanced yet: ${reason ?? "a move is in progress"}`;
  if (failure !== undefined) return `${id} was not rebalanced: ${failure}. It keeps running: ${now}`;
  if (moved > 0) return `${id}: moved ${plural(moved, "instance")}; now ${now}`;
  const isCrowded = hosts.some(({ instances }) => instances > 1);
  return reason !== undefined && (explainsAll || isCrowded) ? `${id} stays in place: ${reason}` : undefined;
}
