/** A planned operation while it runs, and what it may use. */
import type { Clock } from "../../../base/time/clock.ts";
import type { FrameworkInfo } from "../../mesos/protocol/framework.ts";
import type { WorkPhase } from "../../mesos/protocol/volume-work.ts";
import type { Repository } from "../../restic/backup-settings.ts";
import { hostOf, volumeIdsOf } from "../core/volumes/volume-sets.ts";
import type { Engine } from "../engine.ts";
import { isWrittenOff } from "../model/reservation.ts";
import type { AgentClient, StepOptions } from "./agent-client.ts";
import type { History } from "./backup-records.ts";
import type { Plan, PlanningContext } from "./plan.ts";

export interface OperationResult extends Omit<NonNullable<History["last"]>, "at"> {
  /** From stopping the apps until they were ready again. */
  readonly downtimeMs?: number | undefined;
  /** The IDs of the volumes that are now kept as `replaced`, or the new names of the previous host paths. */
  readonly replaced?: readonly string[];
  /** The data is in place, but an app has not started on it. */
  readonly warning?: string | undefined;
}

export interface OperationProgress {
  readonly phase?: WorkPhase | "waiting" | "pulling" | "stopping" | "starting" | undefined;
  readonly percent?: number | undefined;
}

export interface OperationContext extends Pick<PlanningContext, "snapshots" | "resolveSecret">, StepOptions {
  readonly engine: Pick<Engine, "state" | "run">;
  readonly agents: AgentClient;
  readonly clock: Clock;
  /** The role of Marathon's reservations. */
  readonly role: string;
  readonly framework: Omit<FrameworkInfo, "id" | "hostname">;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: OperationProgress) => void;
  repositories(): Promise<Repository[]>;
}

export interface Operation {
  readonly id: string;
  readonly plan: Plan;
  readonly isScheduled: boolean;
  readonly startedAt: number;
  readonly cancel: AbortController;
  /** Never rejects. */
  done: Promise<void>;
  progress: OperationProgress;
  outcome?: {
    readonly at: number;
    readonly result?: OperationResult;
    readonly error?: string;
    readonly output?: string | undefined;
  };
}

export const planJson = ({ action, set, agent, snapshot, kept, emptied, isLost, ...more }: Plan) => ({
  action,
  target: set.key,
  apps: set.apps.map(({ id }) => id),
  host: set.reservations.some(isWrittenOff) ? undefined : hostOf(set),
  hostPaths: set.hostPaths?.paths,
  hostLost: isLost || set.reservations.some(isWrittenOff) || undefined,
  volumes: volumeIdsOf(set),
  to: agent?.host,
  snapshot,
  kept: kept?.flatMap(({ volumes }) => volumes.map(({ id }) => id)),
  emptied: emptied?.length ? emptied : undefined,
  from: more.from,
  copied: more.source && volumeIdsOf(more.source),
  warnings: more.warnings?.length ? more.warnings : undefined,
});

export function operationJson({ id, plan, isScheduled, startedAt, progress, outcome }: Operation): object {
  const { at, ...ending } = outcome ?? {};
  const percent = progress.percent === undefined ? undefined : Math.floor(progress.percent);
  return {
    id,
    ...planJson(plan),
    scheduled: isScheduled,
    state: outcome === undefined ? "running" : outcome.error === undefined ? "succeeded" : "failed",
    startedAt: new Date(startedAt).toISOString(),
    ...(at === undefined ? { phase: progress.phase, percent } : { finishedAt: new Date(at).toISOString() }),
    ...ending,
  };
}
