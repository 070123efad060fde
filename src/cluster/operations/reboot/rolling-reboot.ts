/** Plans a rolling reboot and runs it host by host, saving its progress before each change. */
import pLimit from "p-limit";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { isDecommissioned } from "../../probe/service-assignment.ts";
import { type ClusterAccess, waitUntilNoProblems } from "./cluster-access.ts";
import { refuseIfDatabasesNeed } from "./database-plan.ts";
import { refuseIfDeploying, refuseIfUnsafe } from "./health.ts";
import { effectsOf, type HostPlan, planReboot } from "./plan.ts";
import { clearProgress, type HostReboot, type RebootProgress, saveProgress } from "./progress.ts";
import { rebalance } from "./rebalance.ts";
import { awaitDatabases, releaseDatabases } from "./reboot-databases.ts";
import { awaitRecovery, beginHostReboot, cancelDrain, prepareHost } from "./reboot-host.ts";
import type { Workload } from "./workload.ts";

const maxConnections = 10;
/** An alert keeps firing for a minute after its cause is gone, and Prometheus needs time to notice that. */
const settleMs = 2 * 60_000;

export class RollingReboot {
  readonly #cluster: ClusterAccess;
  readonly #file: string;
  /** Maps each host's inventory name to its name in Mesos. */
  readonly #names = new Map<string, string>();
  #progress: RebootProgress;

  constructor(cluster: ClusterAccess, file: string, progress: RebootProgress) {
    this.#cluster = cluster;
    this.#file = file;
    this.#progress = progress;
  }

  /** If an interrupted run has already rebooted a host, waits for that host to recover and marks it as done. */
  async recover(): Promise<void> {
    const { current } = this.#progress;
    if (current?.boot === undefined) return;
    let boot = current.boot;
    await waitUntilNoProblems(this.#cluster, `reconnect to ${current.host}`, async () => {
      ({ boot } = await this.#cluster.identify(current.host));
      return [];
    });
    if (boot !== current.boot) await this.#finish(current);
  }

  /** Returns the plan for the remaining hosts, without changing anything. Throws if a host must not be rebooted. */
  async plan(): Promise<readonly HostPlan[]> {
    const { hosts, done } = this.#progress;
    await pLimit(maxConnections).map(hosts, async (host) =>
      this.#names.set(host, (await this.#identify(host)).agentName),
    );
    return (await this.#survey(hosts.filter((host) => !done.includes(host)))).plans;
  }

  /**
   * Reboots the hosts in order. Calls `confirm` if a host's reboot would cause downtime that `plans` did not announce.
   * Returns false if the user declines.
   */
  async run(plans: readonly HostPlan[], confirm: (host: string) => Promise<boolean>): Promise<boolean> {
    const { leaders } = this.#cluster;
    try {
      const isComplete = await this.#rebootAll(plans, confirm);
      await leaders.silence(settleMs);
      return isComplete;
    } catch (error) {
      // A host that did not return is a real fault.
      await leaders.silence(0);
      throw error;
    }
  }

  async #rebootAll(
    plans: readonly HostPlan[],
    confirm: (host: string) => Promise<boolean>,
  ): Promise<boolean> {
    const cluster = this.#cluster;
    for (const [index, announced] of plans.entries()) {
      const { host } = announced;
      cluster.signal.throwIfAborted();
      cluster.report(`[${index + 1}/${plans.length}] ${host}`);
      const {
        plans: [plan = announced],
        workload,
      } = await this.#survey([host]);
      for (const effect of effectsOf(plan)) cluster.report(effect);
      if (addsDowntime(plan, announced) && !(await confirm(host))) return false;
      await this.#reboot(plan, workload);
    }
    await rebalance(cluster, [...this.#names.values()]);
    clearProgress(this.#file);
    return true;
  }

  async #identify(host: string) {
    const machine = await this.#cluster.identify(host);
    if (!machine.runsController) return machine;
    throw new ProvisionError({
      code: "still-needed",
      action: `reboot ${host}`,
      state: "this command is running on that machine",
      why: "the reboot would kill the command and leave the host drained",
      fix: `run it from another machine, or exclude the host with -l '!${host}'`,
    });
  }

  async #survey(selected: readonly string[]): Promise<{ plans: readonly HostPlan[]; workload: Workload }> {
    const cluster = this.#cluster;
    const { current } = this.#progress;
    const report = await cluster.probe();
    const left = report.hosts.filter(isDecommissioned).map(({ host }) => host);
    for (const host of selected)
      if (left.includes(host)) cluster.report(`${host} is decommissioned: skipping`);
    const chosen = selected.filter((host) => !left.includes(host));
    refuseIfUnsafe(chosen, report, cluster.howToType);
    const workload = withoutOwnDrain(await cluster.leaders.workload(), current);
    const hosts = new Map(chosen.map((host) => [host, this.#names.get(host) ?? host]));
    refuseIfDeploying([...hosts.values()], workload);
    const members = (await cluster.databases?.members()) ?? [];
    const plans = planReboot({ report, workload, hosts, first: current?.host, members });
    refuseIfDatabasesNeed(
      plans.map(({ host }) => host),
      members,
      cluster.howToType,
    );
    return { plans, workload };
  }

  async #reboot({ host, outages, isOnlyIngress }: HostPlan, workload: Workload): Promise<void> {
    const cluster = this.#cluster;
    const { upgrade, current } = this.#progress;
    const fresh = beginHostReboot(host, this.#names.get(host) ?? host, workload);
    const hostReboot = current?.host === host ? { ...current, agent: fresh.agent ?? current.agent } : fresh;
    this.#save({ current: hostReboot });
    try {
      await cluster.leaders.silence(cluster.hostTimeoutMs + settleMs);
      if (upgrade) await releaseDatabases(cluster, host);
      await prepareHost(cluster, hostReboot, { outages, upgrade });
      await releaseDatabases(cluster, host);
      await cluster.leaders.silence(cluster.hostTimeoutMs + settleMs);
      const { boot } = await this.#identify(host);
      cluster.signal.throwIfAborted();
      this.#save({ current: { ...hostReboot, boot } });
    } catch (error) {
      if (hostReboot.boot === undefined) await this.#rollBack(hostReboot);
      throw error;
    }
    // Close the SSH tunnel to the leaders, because it may go through the host that is about to reboot.
    await cluster.leaders.disconnect();
    await cluster.play("reboot", host, isOnlyIngress);
    await this.#finish(hostReboot);
  }

  async #rollBack(hostReboot: HostReboot): Promise<void> {
    try {
      await cancelDrain(this.#cluster, hostReboot);
    } catch (error) {
      if (!(error instanceof ProvisionError)) throw error;
      this.#cluster.report(`could not cancel the drain of ${hostReboot.host}: ${error.state}`);
      return;
    }
    if (this.#progress.done.length === 0) clearProgress(this.#file);
    else this.#save({ current: undefined });
  }

  async #finish(hostReboot: HostReboot): Promise<void> {
    await awaitRecovery(this.#cluster, hostReboot);
    await awaitDatabases(this.#cluster, hostReboot.host);
    this.#save({ current: undefined, done: [...this.#progress.done, hostReboot.host] });
    this.#cluster.report(`${hostReboot.host} is back and healthy`);
  }

  #save(change: Partial<RebootProgress>): void {
    this.#progress = { ...this.#progress, ...change };
    saveProgress(this.#file, this.#progress);
  }
}

const addsDowntime = (plan: HostPlan, announced: HostPlan): boolean =>
  (plan.isOnlyIngress && !announced.isOnlyIngress) ||
  (plan.database?.writes === "paused" && announced.database?.writes !== "paused") ||
  plan.outages.some(
    ({ app, isDown }) => isDown && !announced.outages.some((each) => each.isDown && each.app === app),
  );

/** Treats an agent that the interrupted run drained as active, because it will accept tasks again after its reboot. */
const withoutOwnDrain = (workload: Workload, hostReboot: HostReboot | undefined): Workload => ({
  ...workload,
  agents: workload.agents.map((agent) =>
    agent.host === hostReboot?.agent?.name && !hostReboot.agent.wasDrained
      ? { ...agent, isDrained: false, isActive: true }
      : agent,
  ),
});
