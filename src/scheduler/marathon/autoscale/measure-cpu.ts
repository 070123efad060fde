/** Turns two readings of the agents' CPU counters into an app's CPU use. Pure. */
import { z } from "zod";
import { isHealthy } from "../core/instances/readiness.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import type { AppId } from "../model/app.ts";
import type { Measurement } from "../model/autoscale.ts";
import { type InstanceId, isMeantToRun } from "../model/instance.ts";

export interface CpuCounter {
  readonly usedSeconds: number;
  /** In seconds, on the agent's clock. */
  readonly at: number;
}

export type CpuCounters = ReadonlyMap<InstanceId, CpuCounter>;

/** An instance's start often takes much CPU. If that counted, each new instance would cause the next. */
const warmUpMs = 20_000;

const containerSchema = z.object({
  source: z.string(),
  statistics: z.object({
    timestamp: z.number(),
    cpus_user_time_secs: z.number(),
    cpus_system_time_secs: z.number(),
  }),
});

/** Reads an agent's `/monitor/statistics`. Omits the containers that it could not measure. */
export const cpuCountersIn = (json: unknown): readonly (readonly [InstanceId, CpuCounter])[] =>
  (Array.isArray(json) ? json : []).flatMap((one) => {
    const { data } = containerSchema.safeParse(one);
    if (data === undefined) return [];
    const { timestamp: at, cpus_user_time_secs: user, cpus_system_time_secs: system } = data.statistics;
    return [[data.source, { usedSeconds: user + system, at }] as const];
  });

export function measureCpu(
  state: MarathonState,
  id: AppId,
  { before, after, now }: { readonly before: CpuCounters; readonly after: CpuCounters; readonly now: number },
): Measurement {
  let total = 0;
  let missing: string | undefined;
  for (const instance of [...instancesOf(state, id).values()].filter(isMeantToRun)) {
    const cores = coresBetween(before.get(instance.id), after.get(instance.id));
    if (!isHealthy(state, instance) || now - instance.since < warmUpMs)
      missing = `an instance on ${instance.host} is starting or unhealthy`;
    else if (cores === undefined) missing = `agent ${instance.host} reports no CPU use`;
    else total += cores;
  }
  return { total, missing };
}

const coresBetween = (first: CpuCounter | undefined, last: CpuCounter | undefined): number | undefined =>
  // A shorter interval means that the agent's clock was set back.
  first === undefined || last === undefined || last.at - first.at < 1 || last.usedSeconds < first.usedSeconds
    ? undefined
    : (last.usedSeconds - first.usedSeconds) / (last.at - first.at);
