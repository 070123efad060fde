/** Orders the hosts of a rolling reboot and describes its effects. Pure. */
import { plural } from "../../../console/shared/text.ts";
import type { ClusterReport, HostReport } from "../../probe/cluster-report.ts";
import { majorityOf } from "../../probe/quorum.ts";
import { services } from "../../services/services.ts";
import { describeTasks, type FrameworkTasks } from "../maintenance/other-frameworks.ts";
import { isServiceLeader, isServing } from "../maintenance/restart-order.ts";
import {
  type DatabaseMember,
  type DatabasePlan,
  databaseEffectsOf,
  databasePlanOf,
  inDatabaseOrder,
} from "./database-plan.ts";
import { forecastDrains, type Outage, outageReasons } from "./forecast.ts";
import type { Workload } from "./workload.ts";

export interface HostPlan {
  readonly host: string;
  /** The services for which this host is the leader. */
  readonly leads: readonly string[];
  readonly staysDrained: boolean;
  readonly losesQuorum: boolean;
  readonly isOnlyIngress: boolean;
  readonly outages: readonly Outage[];
  readonly uncheckedApps: readonly string[];
  readonly jobs: readonly string[];
  readonly otherFrameworks: readonly FrameworkTasks[];
  readonly database?: DatabasePlan | undefined;
}

export interface RebootPlanInput {
  readonly report: ClusterReport;
  readonly workload: Workload;
  /** The hosts to reboot, with their names in Mesos. */
  readonly hosts: ReadonlyMap<string, string>;
  /** The host that an interrupted run was working on. */
  readonly first?: string | undefined;
  readonly members?: readonly DatabaseMember[];
}

const masterServices = services.filter(({ carriedBy }) => carriedBy !== undefined);
const ledBy = (host: HostReport): readonly string[] =>
  masterServices.filter((service) => isServiceLeader(service, host)).map(({ name }) => name);
const isIngress = ({ details, services }: HostReport): boolean =>
  (details?.ingressPorts ?? []).length > 0 &&
  services.some(({ service, state }) => service === "haproxy" && state === "active");

/**
 * Returns a plan for each host, in reboot order: agents first, then masters with a failed service, then followers, then
 * leaders. The database primary comes after its replicas.
 */
export function planReboot({
  report,
  workload,
  hosts,
  first,
  members = [],
}: RebootPlanInput): readonly HostPlan[] {
  const { ensemble } = report;
  const rankOf = (host: HostReport): number => {
    if (host.host === first) return 0;
    if (!ensemble.includes(host.host)) return 1;
    return masterServices.every((service) => isServing(service, host)) ? 3 + ledBy(host).length : 2;
  };
  const nameOf = ({ host }: HostReport): string => hosts.get(host) ?? host;
  const ranked = report.hosts.filter(({ host }) => hosts.has(host)).sort((a, b) => rankOf(a) - rankOf(b));
  const ordered = inDatabaseOrder(ranked, members, first);
  const forecast = forecastDrains(workload, ordered.map(nameOf), true);
  return ordered.map((each) => {
    const name = nameOf(each);
    const isHere = ({ host }: { readonly host: string }): boolean => host === name;
    const agent = workload.agents.find(isHere);
    const outages = forecast.get(name) ?? [];
    const unchecked = workload.tasks
      .filter((task) => isHere(task) && task.app.isUnchecked)
      .map(({ app }) => app.id);
    return {
      host: each.host,
      leads: ledBy(each),
      staysDrained: agent?.isDrained ?? false,
      losesQuorum: ensemble.includes(each.host) && ensemble.length - 1 < majorityOf(ensemble.length),
      isOnlyIngress: isIngress(each) && report.hosts.filter(isIngress).length === 1,
      outages,
      uncheckedApps: [...new Set(unchecked)].filter((id) => !outages.some(({ app }) => app === id)),
      jobs: [...new Set(workload.jobs.filter(isHere).map(({ id }) => id))],
      otherFrameworks: workload.otherFrameworks.filter(({ agentId }) => agentId === agent?.id),
      database: databasePlanOf(each.host, members),
    };
  });
}

export const effectsOf = (plan: HostPlan): readonly string[] => [
  ...(plan.isOnlyIngress ? ["all apps will be unreachable by host name: this is the only ingress host"] : []),
  ...(plan.losesQuorum ? ["deployments and task replacement will pause: no quorum without this master"] : []),
  ...databaseEffectsOf(plan.database),
  ...plan.outages.map(
    ({ app, isDown, tasks, reason }) =>
      `${app} will be ${isDown ? "down" : `short of ${plural(tasks.length, "instance")}`}: ${outageReasons[reason]}`,
  ),
  ...plan.uncheckedApps.map((app) => `${app} may fail requests while it moves: it has no health check`),
  ...plan.jobs.map(
    (job) => `job ${job} is running: it will be killed unless it finishes within --drain-timeout`,
  ),
  ...plan.otherFrameworks.map(
    (tasks) => `${describeTasks(tasks)}: any left after --drain-timeout will be killed`,
  ),
  ...(plan.staysDrained ? ["the agent is already drained and will stay drained"] : []),
];

export function planLines(plans: readonly HostPlan[], upgrade: boolean): readonly string[] {
  if (plans.length === 0) return ["All hosts are rebooted. Only rebalancing remains."];
  const hasDowntime = plans.some(
    (plan) =>
      plan.isOnlyIngress || plan.database?.writes === "paused" || plan.outages.some(({ isDown }) => isDown),
  );
  return [
    `${upgrade ? "Patch and reboot" : "Reboot"} ${plural(plans.length, "host")}:`,
    ...plans.flatMap((plan, index) => [
      `  ${index + 1}. ${plan.host}${plan.leads.length > 0 ? ` (leader of ${plan.leads.join(", ")})` : ""}`,
      ...effectsOf(plan).map((effect) => `       ${effect}`),
    ]),
    ...(hasDowntime ? [] : ["No app is expected to be down."]),
  ];
}
