/**
 * Decides which host name the ingress orders a certificate for next. Pure. No single app may exhaust the cluster's
 * quota at the CA or keep other apps waiting.
 */
import { nodeProblem, type Problem } from "../problem.ts";

/** A host name that routes to an app. */
export interface AppHost {
  readonly host: string;
  /** An app ID, or the name of the setting that requests the host name. */
  readonly app: string;
  readonly isPreview?: boolean;
}

/** The result of the last order for a host. Without `askedAtMs`, no order has reached the CA. */
export interface OrderAttempt extends AppHost {
  readonly askedAtMs?: number | undefined;
  readonly atMs: number;
  readonly retryAtMs: number;
  readonly failures: number;
  /** The number of consecutive orders that another ingress host completed first. They do not count as failures. */
  readonly conflicts?: number | undefined;
  readonly why: string;
}

export interface Validity {
  readonly startsAtMs: number;
  readonly endsAtMs: number;
}

export interface OrderPlanInput {
  readonly wanted: readonly AppHost[];
  /** The existing certificates, by host. */
  readonly held: ReadonlyMap<string, Validity>;
  readonly attempts: readonly OrderAttempt[];
  readonly nowMs: number;
}

export interface OrderPlan {
  readonly next: AppHost | undefined;
  /** Hosts whose certificate is no longer needed. */
  readonly over: readonly string[];
  readonly problems: readonly Problem[];
}

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;
const weekMs = 7 * dayMs;

/**
 * The limit on new host names per app per week. It keeps one app from using up Let's Encrypt's quota of 50 new
 * certificates per domain per week.
 */
const maxNewHostsOfApp = 10;
const maxNewHosts = 300;

export function planCertificateOrders({ wanted, held, attempts, nowMs }: OrderPlanInput): OrderPlan {
  const isDue = (host: string): boolean => {
    const own = held.get(host);
    return own === undefined || own.endsAtMs - nowMs < (own.endsAtMs - own.startsAtMs) / 3;
  };
  const tried = new Map(attempts.map((attempt) => [attempt.host, attempt]));
  const recent = attempts.filter(({ askedAtMs = 0 }) => nowMs - askedAtMs < weekMs);
  const recentByApp = Map.groupBy(recent, ({ app }) => app);
  const ready: AppHost[] = [];
  const problems: Problem[] = [];
  for (const { host, app, isPreview } of wanted.filter((each) => isDue(each.host))) {
    const isHeld = held.has(host);
    const attempt = tried.get(host);
    const why =
      whyWaiting(attempt, nowMs) ??
      (isHeld || attempt?.askedAtMs !== undefined
        ? undefined
        : whyTooMany(recentByApp.get(app)?.length ?? 0, recent.length));
    if (why === undefined) ready.push({ host, app });
    const state = isHeld ? "has a certificate that is due for renewal" : "has no certificate yet";
    // Not reported as a problem of the app, because the app needs no change.
    problems.push({
      ...nodeProblem(`${host} (${app.startsWith("/") ? `app "${app}"` : app}) ${state}`, why),
      ...(isPreview && { isOfPreview: true }),
    });
  }
  const names = new Set(wanted.map(({ host }) => host));
  const over = [...held.keys()].filter((host) => !names.has(host) && isDue(host));
  return { next: nextFairly(ready, attempts), over, problems };
}

function whyWaiting(attempt: OrderAttempt | undefined, nowMs: number): string | undefined {
  // If the clock was set back, do not wait.
  const isWaiting = attempt !== undefined && nowMs >= attempt.atMs && nowMs < attempt.retryAtMs;
  return isWaiting ? attempt.why : undefined;
}

function whyTooMany(appOrders: number, totalOrders: number): string | undefined {
  if (appOrders >= maxNewHostsOfApp)
    return `the limit of ${maxNewHostsOfApp} new host names per app per week is reached`;
  return totalOrders >= maxNewHosts
    ? `the limit of ${maxNewHosts} new host names per week is reached`
    : undefined;
}

/** Picks the app whose last attempt is oldest, so that an app with many unreachable hosts does not delay the others. */
function nextFairly(ready: readonly AppHost[], attempts: readonly OrderAttempt[]): AppHost | undefined {
  const lastTurns = new Map<string, number>();
  for (const { app, atMs } of attempts) lastTurns.set(app, Math.max(atMs, lastTurns.get(app) ?? 0));
  const turnOf = ({ app }: AppHost): number => lastTurns.get(app) ?? 0;
  return ready.toSorted((a, b) => turnOf(a) - turnOf(b))[0];
}

/**
 * - `unreachable`: the name does not resolve to the ingress, or the CA does not answer.
 * - `cut-off`: the client was killed during the order.
 * - `conflict`: the CA gave several ingress hosts the same order, and another host completed it.
 * - `refused`: any other error.
 */
export type OrderFailureKind = "unreachable" | "cut-off" | "conflict" | "refused";

/**
 * The delay before retrying after a conflict. It needs no jitter: each time, one of the competing ingress hosts
 * completes the order, so N hosts need at most N - 1 retries.
 */
const conflictRetryMs = 5_000;
const maxConflicts = 10;

const waits = {
  unreachable: { firstMs: minuteMs, longestMs: 10 * minuteMs },
  "cut-off": { firstMs: 5 * minuteMs, longestMs: dayMs },
  refused: { firstMs: hourMs, longestMs: dayMs },
} as const;

export function failedAttempt(
  { host, app }: AppHost,
  {
    before,
    failure,
    why,
    nowMs,
  }: { before: OrderAttempt | undefined; failure: OrderFailureKind; why: string; nowMs: number },
): OrderAttempt {
  const askedAtMs = before?.askedAtMs ?? (failure === "unreachable" ? undefined : nowMs);
  const attempt = { host, app, askedAtMs, atMs: nowMs, why };
  const conflicts = (before?.conflicts ?? 0) + 1;
  if (failure === "conflict" && conflicts <= maxConflicts)
    return { ...attempt, retryAtMs: nowMs + conflictRetryMs, failures: before?.failures ?? 0, conflicts };
  const failures = (before?.failures ?? 0) + 1;
  const { firstMs, longestMs } = waits[failure === "conflict" ? "refused" : failure];
  const waitMs = Math.min(firstMs * 2 ** Math.min(failures - 1, 20), longestMs);
  return { ...attempt, retryAtMs: nowMs + waitMs, failures };
}

/**
 * Minimum time between orders for one host name. If the clock is wrong, each new certificate may look due for renewal
 * at once, and each renewal reloads HAProxy.
 */
const shortestGapMs = 10 * minuteMs;

/** Returns the record to keep after a successful order. */
export const successfulAttempt = (attempt: OrderAttempt): OrderAttempt => ({
  ...attempt,
  retryAtMs: attempt.atMs + shortestGapMs,
  failures: 0,
  why: "the certificate was just issued but already expires soon; check this host's clock",
});

/** Returns the attempts that must be kept: those of wanted hosts, and those that count toward the weekly limits. */
export function attemptsToKeep(
  attempts: readonly OrderAttempt[],
  wanted: readonly AppHost[],
  nowMs: number,
): OrderAttempt[] {
  const names = new Set(wanted.map(({ host }) => host));
  return attempts.filter(({ host, askedAtMs = 0 }) => names.has(host) || nowMs - askedAtMs < weekMs);
}
