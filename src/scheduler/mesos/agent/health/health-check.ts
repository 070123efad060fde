/** Runs the agent's own health checks: a command in the sandbox or container, or an HTTP or TCP probe of the task. */

import { isResourceExhausted } from "../../../../base/errors/system-error.ts";
import { hasProcessStalled, pause } from "../../../../base/time/timers.ts";
import { type Probe, type ProbeTarget, probe, startupProbeDelayMs } from "../../../http/client/probe.ts";
import type { CommandInfo, HealthCheck, TaskStatus } from "../../protocol/task.ts";
import type { AgentTask } from "../agent-state.ts";
import { listensInside, loopback, probeInside } from "./probe-inside.ts";
import type { CheckLimits } from "./run-check.ts";

export interface CheckTimes {
  readonly delayMs: number;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly graceMs: number;
  readonly maxFailures: number;
}

/** Returns a health check's timings and failure limit. Missing values get upstream Mesos's defaults. */
export const checkTimesOf = (check: HealthCheck): CheckTimes => ({
  delayMs: (check.delay_seconds ?? 15) * 1000,
  intervalMs: Math.max(0.1, check.interval_seconds ?? 10) * 1000,
  timeoutMs: check.timeout_seconds === 0 ? Number.POSITIVE_INFINITY : (check.timeout_seconds ?? 20) * 1000,
  graceMs: (check.grace_period_seconds ?? 10) * 1000,
  maxFailures: check.consecutive_failures ?? 3,
});

/**
 * Returns the task's current health check. A check that was replaced while the task ran starts without delay. If the
 * change has `isTrusted` set, failures are ignored until the new check first passes.
 */
export function healthCheckOf({ info, checkChange, healthy }: AgentTask): HealthCheck | undefined {
  if (checkChange?.check === undefined) return checkChange === undefined ? info.health_check : undefined;
  const { check, isTrusted } = checkChange;
  const grace = isTrusted && healthy === undefined ? Number.POSITIVE_INFINITY : check.grace_period_seconds;
  return { ...check, delay_seconds: 0, grace_period_seconds: grace };
}

export interface HealthVerdict {
  /** Whether the task is healthy. Undefined after a failure in the grace period, which does not count. */
  readonly healthy: boolean | undefined;
  readonly killAsUnhealthy: boolean;
  /** The cause of the failure, if it should be reported. */
  readonly cause?: string | undefined;
}

export interface CheckProgress {
  readonly failures: number;
  readonly hasBeenHealthy: boolean;
}

/**
 * Evaluates one result. Failures in the grace period do not count until the task has been healthy once; they yield no
 * verdict.
 */
export function evaluateCheckResult(
  checkProgress: CheckProgress,
  passed: boolean,
  times: CheckTimes,
  ageMs: number,
): { readonly checkProgress: CheckProgress; readonly verdict: HealthVerdict | undefined } {
  if (passed)
    return {
      checkProgress: { failures: 0, hasBeenHealthy: true },
      verdict: { healthy: true, killAsUnhealthy: false },
    };
  if (!checkProgress.hasBeenHealthy && ageMs < times.graceMs) return { checkProgress, verdict: undefined };
  const failures = checkProgress.failures + 1;
  const killAsUnhealthy = times.maxFailures > 0 && failures >= times.maxFailures;
  return { checkProgress: { ...checkProgress, failures }, verdict: { healthy: false, killAsUnhealthy } };
}

/**
 * Returns the delay before the next check. A starting task is checked more often, because a deployment waits for it and
 * failures do not count yet.
 */
export const nextCheckDelayMs = (
  { hasBeenHealthy }: CheckProgress,
  { intervalMs, graceMs }: CheckTimes,
  ageMs: number,
  minMs = 0,
): number => {
  const isAwaited = !hasBeenHealthy && ageMs < graceMs;
  return Math.max(minMs, isAwaited ? Math.min(intervalMs, startupProbeDelayMs(ageMs)) : intervalMs);
};

/**
 * Each reported failure cause costs a status update. During the first `startingMs`, failures that do not count yet are
 * not reported, since the task may just be slow to listen. `maxReportedCauses` caps the reports for a task whose
 * failure cause keeps changing.
 */
const startingMs = 5_000;
const maxReportedCauses = 5;

/** A command's output often has a time or a duration, which does not make it another cause. */
const gistOf = (cause = ""): string => cause.replace(/: .*/s, (output) => output.replaceAll(/\d+/g, "0"));

/** True if `cause` should be reported. `reportedCauses` lists the causes reported since the check last passed. */
export const shouldReportCause = (
  reportedCauses: readonly string[],
  cause: string,
  counts: boolean,
  ageMs: number,
): boolean =>
  (counts || ageMs >= startingMs) &&
  gistOf(reportedCauses.at(-1)) !== gistOf(cause) &&
  reportedCauses.length < maxReportedCauses;

export interface HealthCheckOptions {
  readonly task: AgentTask;
  readonly check: HealthCheck;
  readonly containerStatus: TaskStatus["container_status"];
  readonly signal: AbortSignal;
  readonly onVerdict: (verdict: HealthVerdict) => void;
  /** True while the task initializes a database. No result counts then, and the grace period starts afterwards. */
  readonly isHeld?: () => boolean;
  /** The minimum pause between checks, whatever the configured interval. */
  readonly leastPauseMs: () => number;
  /** Runs a command in the task's context. An exception counts as a failure, unless the host is out of resources. */
  readonly run: (command: CommandInfo, limits: CheckLimits) => Promise<number | undefined>;
  readonly onFault: (error: unknown) => void;
}

const heldPauseMs = 250;

/** Repeats the check until the signal aborts. */
export async function checkHealth(options: HealthCheckOptions): Promise<void> {
  const { check, task, signal } = options;
  const times = checkTimesOf(check);
  let startedAt = performance.now();
  let progress: CheckProgress = { failures: 0, hasBeenHealthy: task.healthy === true };
  const mode = { isInside: false };
  let reportedCauses: readonly string[] = [];
  await pause(times.delayMs, signal);
  while (!signal.aborted) {
    if (options.isHeld?.()) {
      await pause(heldPauseMs, signal);
      startedAt = performance.now();
      continue;
    }
    const checkedAt = performance.now();
    const passed = await runOneCheck(options, { timeoutMs: times.timeoutMs, signal }, mode);
    if (signal.aborted) return;
    if (options.isHeld?.()) continue;
    const ageMs = performance.now() - startedAt;
    const wasFrozen = (task.frozenUntil ?? Number.NEGATIVE_INFINITY) >= checkedAt;
    if (passed !== undefined && !wasFrozen) {
      const { checkProgress: next, verdict } = evaluateCheckResult(progress, passed === true, times, ageMs);
      progress = next;
      if (passed === true) reportedCauses = [];
      // The cause of a kill is stored with the failure, so it must be the latest one.
      const isLast =
        verdict?.killAsUnhealthy === true &&
        progress.failures === times.maxFailures &&
        reportedCauses.at(-1) !== passed;
      if (
        passed !== true &&
        (isLast || shouldReportCause(reportedCauses, passed, verdict !== undefined, ageMs))
      ) {
        reportedCauses = [...reportedCauses, passed];
        options.onVerdict({ healthy: undefined, killAsUnhealthy: false, ...verdict, cause: passed });
      } else if (verdict !== undefined) options.onVerdict(verdict);
    }
    await pause(nextCheckDelayMs(progress, times, ageMs, options.leastPauseMs()), signal);
  }
}

/**
 * True for success, or the cause of the failure. Undefined if the host lacked the resources to run the check, which is
 * not the task's fault.
 */
type CheckResult = true | string | undefined;

async function runOneCheck(
  options: HealthCheckOptions,
  limits: CheckLimits,
  mode: ProbeMode,
): Promise<CheckResult> {
  const { check } = options;
  const host = addressOf(options);
  if (check.http !== undefined) return await runHttpCheck(options, check.http, limits.timeoutMs, mode);
  if (check.tcp !== undefined) {
    const target = {
      protocol: "TCP",
      host,
      port: check.tcp.port,
      path: "",
      timeoutMs: limits.timeoutMs,
    } as const;
    const { failure, isMissed, isRefused = false } = await probe(target);
    if (isMissed === true) return undefined;
    // Pass if the connection was refused but the port is listening inside the container. A listener with a full backlog
    // still fails, because connecting to it times out instead.
    return (
      failure === undefined || (isRefused && pidListening(options, check.tcp.port) !== undefined) || failure
    );
  }
  const since = performance.now();
  try {
    if (check.command === undefined) return true;
    let output = "";
    const onFailureOutput = (line: string): void => {
      output = line;
    };
    const code = await options.run(check.command, { ...limits, onFailureOutput });
    const isUnfair = code === undefined && hasProcessStalled(since, limits.timeoutMs);
    const last = isUnfair ? await options.run(check.command, { ...limits, onFailureOutput }) : code;
    const outcome = last === undefined ? "timed out or was killed" : `exited with status ${last}`;
    return last === 0 || `${outcome}${output && `: ${output}`}`;
  } catch (error) {
    if (isResourceExhausted(error)) return undefined;
    options.onFault(error);
    return "could not be run; see the agent's log";
  }
}

/**
 * Whether HTTP checks probe from inside the container. That spawns processes, so it is used only if the check fails
 * from outside but passes from inside.
 */
interface ProbeMode {
  isInside: boolean;
}

type HttpCheck = NonNullable<HealthCheck["http"]>;

async function runHttpCheck(
  options: HealthCheckOptions,
  http: HttpCheck,
  timeoutMs: number,
  mode: ProbeMode,
): Promise<CheckResult> {
  const deadline = performance.now() + timeoutMs;
  let outside: CheckResult = `nothing listens on port ${http.port}`;
  if (!mode.isInside) {
    outside = await probeHttp(probe, addressOf(options), http, deadline);
    if (typeof outside !== "string" || performance.now() >= deadline) return outside;
  }
  const pid = pidListening(options, http.port);
  if (pid === undefined) return outside;
  const passed = await probeHttp(probeInside(pid), loopback, http, deadline);
  mode.isInside ||= passed === true;
  return passed;
}

/**
 * Returns the PID of the container's first process, if the container has its own network and something listens on
 * `port` there.
 */
function pidListening({ task, containerStatus }: HealthCheckOptions, port: number): number | undefined {
  const pid = containerStatus?.executor_pid;
  return task.kind === "docker" && pid !== undefined && listensInside(pid, port) ? pid : undefined;
}

const maxRedirects = 10;

/** Follows redirects and does not verify certificates, like the curl command of upstream Mesos. */
async function probeHttp(
  sendProbe: Probe,
  host: string,
  { scheme = "http", port, path = "/", statuses = [] }: HttpCheck,
  deadline: number,
): Promise<CheckResult> {
  let url = URL.parse(`${scheme}://${host}:${port}${path.startsWith("/") ? path : `/${path}`}`);
  for (let redirects = 0; url !== null && redirects <= maxRedirects; redirects++) {
    const {
      status = 0,
      location,
      failure,
      isMissed,
      isTimedOut,
    } = await sendProbe({ ...targetOf(url), timeoutMs: deadline - performance.now() });
    if (isMissed === true) return undefined;
    // Use a fixed text for timeouts, because the remaining time differs on each probe.
    const cause = isTimedOut === true ? "timed out" : (failure ?? `returned HTTP ${status}`);
    if (statuses.length > 0) return statuses.includes(status) || cause;
    if (location === undefined || status < 300) return (status >= 200 && status < 400) || cause;
    url = URL.parse(location, url.href);
  }
  return "too many redirects, or an invalid redirect";
}

const targetOf = ({ protocol, hostname, port, pathname, search }: URL): Omit<ProbeTarget, "timeoutMs"> => ({
  protocol: protocol === "https:" ? "HTTPS" : "HTTP",
  host: hostname.replace(/^\[|\]$/g, ""),
  port: Number(port || (protocol === "https:" ? 443 : 80)),
  path: pathname + search,
});

/** Returns the address to probe. A container with its own network is probed at its own address. */
function addressOf({ task, containerStatus }: HealthCheckOptions): string {
  const network = task.info.container?.docker?.network ?? "HOST";
  const own = containerStatus?.network_infos?.[0]?.ip_addresses?.[0]?.ip_address;
  return task.kind === "docker" && network !== "HOST" && own !== undefined ? own : loopback;
}
