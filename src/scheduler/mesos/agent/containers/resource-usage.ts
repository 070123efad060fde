/** A container's resource usage, read from its cgroups or processes. The keys are those of upstream Mesos's statistics. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { allPids, readProc, statFields } from "../process/process-table.ts";

export type ResourceUsage = Readonly<Record<string, number>>;

const ticksPerSecond = 100;
const statField = (text: string, name: string): number =>
  Number(new RegExp(`^${name} (\\d+)`, "m").exec(text)?.[1] ?? 0);

export function cgroupV2Usage(path: string): ResourceUsage | undefined {
  const [memory, total, cpu] = ["memory.stat", "memory.current", "cpu.stat"].map((name) =>
    readProc(join(path, name)),
  );
  if (memory === undefined || cpu === undefined) return undefined;
  return {
    mem_rss_bytes: statField(memory, "anon"),
    mem_file_bytes: statField(memory, "file"),
    mem_total_bytes: Number(total ?? 0),
    cpus_user_time_secs: statField(cpu, "user_usec") / 1e6,
    cpus_system_time_secs: statField(cpu, "system_usec") / 1e6,
    cpus_nr_periods: statField(cpu, "nr_periods"),
    cpus_nr_throttled: statField(cpu, "nr_throttled"),
    cpus_throttled_time_secs: statField(cpu, "throttled_usec") / 1e6,
  };
}

/**
 * Reads a container's usage from cgroup v1, where memory and CPU have separate directories. So does the CPU time on
 * some hosts. It is omitted if it is unknown, because zero would make the container look idle.
 */
export function cgroupV1Usage(
  memoryPath: string,
  cpuPath: string,
  cpuTimePath: string = cpuPath,
): ResourceUsage | undefined {
  const memory = readProc(join(memoryPath, "memory.stat"));
  if (memory === undefined) return undefined;
  const cpu = readProc(join(cpuPath, "cpu.stat")) ?? "";
  return {
    mem_rss_bytes: statField(memory, "rss"),
    mem_file_bytes: statField(memory, "cache"),
    mem_total_bytes: Number(readProc(join(memoryPath, "memory.usage_in_bytes")) ?? 0),
    ...cpuTimeIn(readProc(join(cpuTimePath, "cpuacct.stat"))),
    cpus_nr_periods: statField(cpu, "nr_periods"),
    cpus_nr_throttled: statField(cpu, "nr_throttled"),
    cpus_throttled_time_secs: statField(cpu, "throttled_time") / 1e9,
  };
}

function cpuTimeIn(stat: string | undefined): ResourceUsage {
  if (stat === undefined) return {};
  return {
    cpus_user_time_secs: statField(stat, "user") / ticksPerSecond,
    cpus_system_time_secs: statField(stat, "system") / ticksPerSecond,
  };
}

/** Reads the usage of a process's cgroup, including one that Docker created. */
export function usageOfProcess(pid: number, hierarchy = "/sys/fs/cgroup"): ResourceUsage | undefined {
  const { memory, cpu, cpuTime } = cgroupsOf(pid, hierarchy);
  if (memory === undefined) return undefined;
  return cpu === undefined ? cgroupV2Usage(memory) : cgroupV1Usage(memory, cpu, cpuTime);
}

/** Returns the OOM kill count of a v2 or v1 cgroup. */
export const oomKillsOfCgroup = (path: string): number =>
  statField(
    readProc(join(path, "memory.events")) ?? readProc(join(path, "memory.oom_control")) ?? "",
    "oom_kill",
  );

export function oomKillsOfProcess(pid: number, hierarchy = "/sys/fs/cgroup"): number {
  const { memory } = cgroupsOf(pid, hierarchy);
  return memory === undefined ? 0 : oomKillsOfCgroup(memory);
}

/** A process's cgroup directories. Only v1 has separate ones for `cpu` and `cpuTime`. */
function cgroupsOf(pid: number, hierarchy: string): Partial<Record<"memory" | "cpu" | "cpuTime", string>> {
  const groups = readProc(`/proc/${pid}/cgroup`) ?? "";
  const pathOf = (controller: string): string | undefined =>
    new RegExp(`^\\d+:(?:[^:]*,)?${controller}(?:,[^:]*)?:(.*)$`, "m").exec(groups)?.[1];
  const [memory, cpu] = [pathOf("memory"), pathOf("cpu")];
  const ownCpuacct = /^\d+:cpuacct:(.*)$/m.exec(groups)?.[1];
  const cpuTime = ownCpuacct && join(hierarchy, "cpuacct", ownCpuacct);
  if (memory !== undefined && cpu !== undefined)
    return { memory: join(hierarchy, "memory", memory), cpu: join(hierarchy, "cpu", cpu), cpuTime };
  const unified = /^0::(.*)$/m.exec(groups)?.[1];
  if (unified === undefined || !existsSync(join(hierarchy, "cgroup.controllers"))) return {};
  return { memory: join(hierarchy, unified) };
}

/**
 * Without cgroups, sums the usage of each session's processes, keyed by session leader. Shared memory counts once for
 * each process.
 */
export function usageBySession(leaders: ReadonlySet<number>): ReadonlyMap<number, ResourceUsage> {
  const found = new Map<number, ResourceUsage>();
  for (const pid of leaders.size === 0 ? [] : allPids()) {
    const fields = (statFields(Number(pid)) ?? []).map(Number);
    const session = fields[3] ?? 0;
    if (!leaders.has(session)) continue;
    const [user = 0, system = 0, childrensUser = 0, childrensSystem = 0] = fields.slice(11, 15);
    const kilobytes = /^RssAnon:\s+(\d+)/m.exec(readProc(`/proc/${pid}/status`) ?? "")?.[1];
    const plus = (name: string, more: number): number => (found.get(session)?.[name] ?? 0) + more;
    found.set(session, {
      mem_rss_bytes: plus("mem_rss_bytes", Number(kilobytes ?? 0) * 1024),
      cpus_user_time_secs: plus("cpus_user_time_secs", (user + childrensUser) / ticksPerSecond),
      cpus_system_time_secs: plus("cpus_system_time_secs", (system + childrensSystem) / ticksPerSecond),
    });
  }
  return found;
}
