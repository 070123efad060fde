/** Decides whether a host may go down, and whether it has recovered. Pure. */

import type { CommandFormatter } from "../../../base/errors/command-formatter.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import type { ClusterReport } from "../../probe/cluster-report.ts";
import { quorumOf } from "../../probe/quorum.ts";
import { services } from "../../services/services.ts";
import {
  planStopOrRestart,
  rejectIfBridgeDown,
  rejectIfConfigInvalid,
} from "../maintenance/restart-order.ts";
import type { HostReboot } from "./progress.ts";
import type { Workload } from "./workload.ts";

/** Throws if rebooting the hosts, one at a time, would break the quorum or routing. */
export function refuseIfUnsafe(
  chosen: readonly string[],
  report: ClusterReport,
  type: CommandFormatter,
): void {
  const among = (names: readonly string[]) => ({
    hosts: report.hosts.filter(({ host }) => names.includes(host)),
  });
  const masters = chosen.filter((host) => report.ensemble.includes(host));
  for (const service of services) {
    rejectIfConfigInvalid(service, among(chosen), type);
    if (service.carriedBy !== undefined)
      planStopOrRestart({ verb: "restart", service, report: among(report.ensemble), chosen: masters, type });
  }
  const agents = chosen.filter((host) => report.slaves.includes(host));
  if (agents.length > 0) rejectIfBridgeDown(agents, report, type, "or stop haproxy there");
}

/**
 * Throws if an app on these agents is being deployed. Stopping its instances could make the deployment fail and roll
 * back.
 */
export function refuseIfDeploying(agents: readonly string[], { tasks }: Workload): void {
  const task = tasks.find(({ host, app }) => app.isDeploying && agents.includes(host));
  if (task === undefined) return;
  throw new ProvisionError({
    code: "still-needed",
    action: `drain ${task.host}`,
    state: `a deployment of ${task.app.id} is in progress`,
    fix: "wait for the deployment to finish, or end it with provision app promote or provision app abort",
  });
}

/** Lists what is still wrong with the host's services. Empty once they all work. */
export function hostProblems(name: string, report: ClusterReport): readonly string[] {
  const host = report.hosts.find((each) => each.host === name);
  if (host === undefined || host.trouble !== undefined) return [host?.trouble?.said ?? "no response"];
  const enabled = host.services.filter((service) => service.enabled);
  const down = enabled.filter(({ state }) => state !== "active");
  if (down.length > 0) return down.map(({ service, state }) => `${service} is ${state}`);
  const isMaster = report.ensemble.includes(name);
  if (isMaster && !quorumOf(report).serving.includes(name)) return ["ZooKeeper has not joined the quorum"];
  if (isMaster && host.mesos?.leader === undefined) return ["Mesos has no leader"];
  if (isMaster && host.marathon?.leader === undefined) return ["Marathon has no leader"];
  return report.hosts
    .filter((each) =>
      each.services.some(({ service, state }) => service === "haproxy-bridge" && state === "active"),
    )
    .filter((each) =>
      each === host
        ? each.details?.routing === undefined || each.followsNothing !== undefined
        : isMaster && each.followsNothing?.lacksMarathon,
    )
    .map((each) => `HAProxy on ${each.host} is not in sync with Marathon`);
}

export function servingCounts(tasks: Workload["tasks"]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { app, isServing } of tasks) if (isServing) counts[app.id] = (counts[app.id] ?? 0) + 1;
  return counts;
}

/**
 * Lists the agents and app instances that are missing compared with `before`. Empty once the cluster has recovered.
 * Allows for apps that were scaled down or removed meanwhile. Previews do not count, because they give way to other apps.
 */
export function workloadProblems(
  before: Pick<HostReboot, "activeAgents" | "serving">,
  now: Workload,
): readonly string[] {
  const serving = servingCounts(now.tasks);
  return [
    ...before.activeAgents
      .filter(
        (name) =>
          !now.agents.some(({ host, isActive, isDrained }) => host === name && (isActive || isDrained)),
      )
      .map((name) => `agent ${name} is not connected`),
    ...now.apps.flatMap(({ id, instances, isPreview }) => {
      const [found, wanted] = [serving[id] ?? 0, Math.min(instances, before.serving[id] ?? 0)];
      return found < wanted && !isPreview ? [`${id} has ${found} of ${wanted} healthy instances`] : [];
    }),
  ];
}
