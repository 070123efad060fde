/** The operations that a rolling reboot performs on a cluster. */

import type { CommandFormatter } from "../../../base/errors/command-formatter.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { formatDuration } from "../../../base/time/format-time.ts";
import type { ClusterReport } from "../../probe/cluster-report.ts";
import type { DatabaseHosts } from "./database-hosts.ts";
import type { LeaderOperations } from "./leaders.ts";
import type { Machine } from "./machine.ts";

export interface ClusterAccess {
  readonly leaders: LeaderOperations;
  /** Undefined if the inventory has no database hosts. */
  readonly databases?: DatabaseHosts | undefined;
  readonly howToType: CommandFormatter;
  readonly signal: AbortSignal;
  /** The limit for each wait. */
  readonly hostTimeoutMs: number;
  readonly drainTimeoutMs: number;
  /** Monotonic milliseconds. */
  now(): number;
  pause(ms: number): Promise<void>;
  report(line: string): void;
  /** Probes every host, ignoring --limit. */
  probe(): Promise<ClusterReport>;
  identify(host: string): Promise<Machine>;
  /** Runs a playbook on the host. Throws `PlayFailed` if it fails. */
  play(
    playbook: "reboot" | "reboot-upgrade" | "reboot-abort",
    host: string,
    isOnlyIngress?: boolean,
  ): Promise<void>;
}

/** Thrown when a playbook fails. The engine has already reported the cause. */
export class PlayFailed extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`the playbook exited with code ${exitCode}`);
    this.exitCode = exitCode;
  }
}

type Check = () => Promise<readonly string[]>;
const pollMs = 2_000;

/**
 * Repeats `check` until it finds no problems or the time is up. Returns the remaining problems as text, or "" if there
 * are none. Errors count as problems.
 */
export async function poll(cluster: ClusterAccess, timeoutMs: number, check: Check): Promise<string> {
  const deadline = cluster.now() + timeoutMs;
  for (let reported = ""; ; await cluster.pause(pollMs)) {
    const problems = await check().catch((error: unknown) => {
      if (error instanceof ProvisionError) return [error.state];
      throw error;
    });
    cluster.signal.throwIfAborted();
    const text = problems.join("; ");
    if (problems.length === 0 || cluster.now() >= deadline) return text;
    if (text !== reported) cluster.report(`waiting: ${text}`);
    reported = text;
  }
}

export async function waitUntilNoProblems(
  cluster: ClusterAccess,
  action: string,
  check: Check,
): Promise<void> {
  const state = await poll(cluster, cluster.hostTimeoutMs, check);
  if (state === "") return;
  throw new ProvisionError({
    code: "host-timeout",
    action,
    state,
    why: `the wait timed out after ${formatDuration(cluster.hostTimeoutMs)} (--host-timeout)`,
    fix: cluster.howToType("doctor"),
  });
}
