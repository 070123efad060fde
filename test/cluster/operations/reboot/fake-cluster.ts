/** An in-memory cluster of three masters and two agents that records what a reboot does to it. */
import type { ClusterAccess } from "../../../../src/cluster/operations/reboot/cluster-access.ts";
import type { Agent, App, Task, Workload } from "../../../../src/cluster/operations/reboot/workload.ts";
import { formatCommand, type HostOverrides, reportOf } from "../support/cluster-reports.ts";

export const agent = (host: string, more: Partial<Agent> = {}): Agent => ({
  id: host,
  host,
  attributes: {},
  free: { cpus: 10, mem: 1000, disk: 0 },
  isActive: true,
  isDrained: false,
  registeredAt: 0,
  ...more,
});

/** One instance on each of the space-separated hosts. */
export function instances(id: string, hosts: string, more: Partial<App> = {}): Task[] {
  const names = hosts.split(" ");
  const app: App = {
    id,
    instances: names.length,
    needs: { cpus: 1, mem: 100, disk: 0 },
    fixedPorts: [],
    constraints: [],
    hasPersistentVolume: false,
    hasHostData: false,
    stopsFirst: false,
    isUnchecked: false,
    isDeploying: false,
    ...more,
  };
  return names.map((host, index) => ({ id: `${id}.${index}`, app, host, isServing: true }));
}

export const workloadOf = (tasks: readonly Task[], agents = [agent("s1"), agent("s2")]): Workload => ({
  agents,
  tasks,
  apps: [...new Set(tasks.map(({ app }) => app))],
  jobs: [],
  otherFrameworks: [],
});

export class FakeCluster {
  readonly steps: string[] = [];
  readonly silences: { ms: number; rebooted: number }[] = [];
  readonly drained: Set<string> = new Set();
  readonly hosts: Record<string, HostOverrides | "off"> = Object.fromEntries(
    ["m1", "m2", "m3", "s1", "s2"].map((host) => [host, { details: { routing: [] } }]),
  );
  /** Callbacks keyed by step name. Each runs once, when that step is recorded. */
  readonly hooks: Map<string, () => void> = new Map();
  readonly rebooted: string[] = [];
  tasks: Task[] = instances("/web", "s1 s2");
  jobs: Workload["jobs"] = [];
  otherFrameworks: Workload["otherFrameworks"] = [];
  controller = "";
  databases: ClusterAccess["databases"];
  #now = 0;

  access(signal: AbortSignal, report: ClusterAccess["report"]): ClusterAccess {
    const boots = (host: string): number => this.rebooted.filter((each) => each === host).length;
    const agentOf = (host: string): Agent =>
      agent(host, {
        isDrained: this.drained.has(host),
        isActive: !this.drained.has(host),
        registeredAt: boots(host),
      });
    return {
      databases: this.databases,
      signal,
      report,
      howToType: formatCommand,
      hostTimeoutMs: 60_000,
      drainTimeoutMs: 10_000,
      now: () => this.#now,
      pause: async (ms) => {
        this.#now += ms;
      },
      probe: async () => reportOf({ hosts: this.hosts }),
      identify: async (host) => ({
        boot: `${boots(host)}`,
        agentName: host,
        runsController: host === this.controller,
      }),
      play: async (playbook, host) => {
        this.#step(`${playbook} ${host}`);
        if (playbook === "reboot") this.rebooted.push(host);
      },
      leaders: {
        workload: async () => ({
          ...workloadOf(this.tasks, ["s1", "s2"].map(agentOf)),
          jobs: this.jobs,
          otherFrameworks: this.otherFrameworks,
        }),
        setDrained: async (id, isDrained) => {
          this.drained[isDrained ? "add" : "delete"](id);
          this.#step(`${isDrained ? "drain" : "reactivate"} ${id}`);
        },
        rebalance: async () => false,
        evict: async (_hosts, { isChosen, stops }) => {
          this.tasks = this.tasks.map((task) => {
            if (!isChosen({ id: task.id, slaveId: task.host })) return task;
            this.#step(`${stops ? "stop" : "move"} ${task.id}`);
            signal.throwIfAborted();
            return stops ? task : { ...task, host: task.host === "s1" ? "s2" : "s1" };
          });
        },
        killTasks: async (id) => {
          this.#step(`kill tasks ${id}`);
          this.otherFrameworks = this.otherFrameworks.filter(({ agentId }) => agentId !== id);
        },
        keep: async (ids) => this.#step(`keep ${ids}`),
        silence: async (ms) => void this.silences.push({ ms, rebooted: this.rebooted.length }),
        disconnect: async () => undefined,
      },
    };
  }

  #step(name: string): void {
    this.steps.push(name);
    const hook = this.hooks.get(name);
    this.hooks.delete(name);
    hook?.();
  }
}
