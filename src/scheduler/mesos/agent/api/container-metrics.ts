/**
 * Builds an agent's `/metrics/workloads`. Containers are summed by app, job or framework, because a series for each task
 * would grow with every deployment.
 */
import { labeledMetricsText, type MetricLabels } from "../../../http/prometheus-text.ts";
import type { FrameworkInfo } from "../../protocol/framework.ts";
import { reservationRoleLabel } from "../../protocol/framework.ts";
import { Resources } from "../../protocol/resources.ts";
import type { TaskInfo } from "../../protocol/task.ts";
import { hasUnlimitedMemory, taskLimits } from "../../protocol/task-limits.ts";
import type { ResourceUsage } from "../containers/resource-usage.ts";

export interface MeasuredContainer {
  readonly id: string;
  readonly task: TaskInfo;
  readonly framework: FrameworkInfo | undefined;
  readonly usage: ResourceUsage;
}

/** Uses the task's ID and name, which an app cannot choose, unlike its environment. */
function ownerOf({ task, framework }: MeasuredContainer): MetricLabels {
  const id = task.task_id.value;
  if (framework?.name === "metronome") return { job_id: task.name };
  if (framework?.labels?.labels?.some(({ key }) => key === reservationRoleLabel) !== true)
    return { framework: framework?.name ?? "" };
  return { app: `/${id.slice(0, id.lastIndexOf(".")).replaceAll("_", "/")}` };
}

const cpuSecondsOf = ({ usage }: MeasuredContainer): number =>
  (usage["cpus_user_time_secs"] ?? 0) + (usage["cpus_system_time_secs"] ?? 0);
const memoryOf = ({ usage }: MeasuredContainer): number => usage["mem_rss_bytes"] ?? 0;
const limitsOf = ({ task }: MeasuredContainer) => taskLimits(Resources.fromWire(task.resources), task.limits);
const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);

export class ContainerMetrics {
  /** Each container's CPU time at the last scrape. Undefined before the first. */
  #previous: ReadonlyMap<string, number> | undefined;
  /** Each owner's CPU time. It includes containers that have exited, so that it never decreases. */
  #totals: ReadonlyMap<string, number> = new Map();

  text(containers: readonly MeasuredContainer[]): string {
    const groups = [...Map.groupBy(containers, (one) => JSON.stringify(ownerOf(one)))];
    const previous = this.#previous;
    // CPU time from before an agent restart would show as a spike.
    const added = (one: MeasuredContainer): number =>
      previous === undefined ? 0 : Math.max(0, cpuSecondsOf(one) - (previous.get(one.id) ?? 0));
    this.#totals = new Map(
      groups.map(([key, own]) => [key, (this.#totals.get(key) ?? 0) + sum(own.map(added))]),
    );
    this.#previous = new Map(containers.map((one) => [one.id, cpuSecondsOf(one)]));
    const metric = (
      name: string,
      help: string,
      measure: (own: MeasuredContainer[], key: string) => number | undefined,
    ) => ({
      name: `mesos_containers_${name}`,
      help,
      samples: groups.flatMap(([key, own]) => {
        const value = measure(own, key);
        return value === undefined || own[0] === undefined ? [] : [[ownerOf(own[0]), value] as const];
      }),
    });
    return labeledMetricsText([
      metric("running", "Number of containers", (own) => own.length),
      metric("cpu_seconds_total", "CPU time used", (_, key) => this.#totals.get(key)),
      metric("cpus_reserved", "CPUs reserved", (own) => sum(own.map((one) => limitsOf(one).cpus))),
      metric("memory_bytes", "Memory used, without the page cache", (own) => sum(own.map(memoryOf))),
      metric("memory_max_bytes", "Memory used by the largest container", (own) =>
        Math.max(...own.map(memoryOf)),
      ),
      metric("memory_limit_bytes", "Memory limit of one container; absent if it is unlimited", (own) =>
        own.map(limitsOf).some(hasUnlimitedMemory)
          ? undefined
          : Math.max(...own.map((one) => limitsOf(one).memMb)) * 2 ** 20,
      ),
    ]);
  }
}
