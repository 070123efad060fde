/** Computes resource usage from two samples of an agent's counters. */
import { bytes, number } from "../../shared/text.ts";

export interface ExecutorSample {
  readonly executor_id: string;
  readonly framework_id?: string;
  readonly statistics: {
    /** Seconds since 1970. */
    readonly timestamp: number;
    readonly cpus_user_time_secs?: number;
    readonly cpus_system_time_secs?: number;
    readonly mem_rss_bytes?: number;
  };
}

export interface Usage {
  /** Undefined until the second sample. */
  readonly cpus?: number | undefined;
  /** In MB, like all memory values in Mesos. */
  readonly mem: number;
}

/**
 * Returns the usage between two samples, keyed by executor ID. Executors of different frameworks can have the same ID,
 * as in two Spark jobs. Their usage is added up.
 */
export function usageBetween(
  before: readonly ExecutorSample[],
  now: readonly ExecutorSample[],
): ReadonlyMap<string, Usage> {
  const earlier = new Map(before.map((one) => [`${one.framework_id}/${one.executor_id}`, one.statistics]));
  const usages = new Map<string, Usage>();
  for (const { framework_id, executor_id, statistics } of now) {
    const { mem_rss_bytes: held } = statistics;
    if (held === undefined) continue;
    const then = earlier.get(`${framework_id}/${executor_id}`);
    const seconds = statistics.timestamp - (then?.timestamp ?? 0);
    const cpus = then && seconds > 0 ? (cpuTime(statistics) - cpuTime(then)) / seconds : undefined;
    const usage = { cpus: cpus && Math.max(0, cpus), mem: held / 1024 / 1024 };
    const other = usages.get(executor_id);
    usages.set(executor_id, other === undefined ? usage : sumOfUsages([other, usage]));
  }
  return usages;
}

const cpuTime = (one: ExecutorSample["statistics"]): number =>
  (one.cpus_user_time_secs ?? 0) + (one.cpus_system_time_secs ?? 0);

export const sumOfUsages = (usages: Iterable<Usage>): Usage =>
  [...usages].reduce((sum, { cpus = 0, mem }) => ({ cpus: (sum.cpus ?? 0) + cpus, mem: sum.mem + mem }), {
    cpus: 0,
    mem: 0,
  });

/** Like `sumOfUsages`, but leaves the CPUs out until every task has a second sample. */
export function totalUsage(usages: readonly Usage[]): Usage {
  const total = sumOfUsages(usages);
  return usages.some(({ cpus }) => cpus === undefined) ? { mem: total.mem } : total;
}

export const usageText = ({ cpus, mem }: Usage): string =>
  `${cpus === undefined ? "" : `${number(cpus)} CPUs, `}${bytes(Math.round(mem * 1024 * 1024))}`;
