/**
 * A daemon that has just come up after several ends, as after a boot or a run that mended it, looks like one that is about
 * to end again. Only some seconds tell them apart.
 */
import type { ClusterReport, HostReport, ServiceReport } from "../cluster-report.ts";
import { isInLoop, outOfLoopAt } from "../findings/crash-loop.ts";

export interface SecondLook {
  /** The latest time for it. */
  readonly until: number;
  /** At the services of these hosts, at that time. */
  readonly look: (hosts: readonly string[], at: number) => Promise<ClusterReport>;
}

/** The same report, in which the ends of those that stayed count no more. */
export async function withoutPastLoops(
  report: ClusterReport,
  { until, look }: SecondLook,
): Promise<ClusterReport> {
  const doubted = report.hosts.flatMap(({ host, services }) =>
    services
      .filter((service) => isInLoop(service, report.at) && /^(?:active|starting)$/.test(service.state))
      .map((service) => ({ host, service, at: outOfLoopAt({ ...service, state: "active" }) }))
      .filter(({ at }) => at <= until),
  );
  if (doubted.length === 0) return report;
  const later = await look(
    [...new Set(doubted.map(({ host }) => host))],
    Math.max(...doubted.map(({ at }) => at)),
  );
  const hasStayed = (host: string, before: ServiceReport): boolean => {
    const now = later.hosts
      .find((each) => each.host === host)
      ?.services.find(({ service }) => service === before.service);
    return (
      doubted.some(({ service }) => service === before) &&
      now?.state === "active" &&
      now.restarts === before.restarts
    );
  };
  return {
    ...report,
    hosts: report.hosts.map((each) => ({
      ...each,
      services: each.services.map((service) =>
        hasStayed(each.host, service)
          ? { ...service, restarts: 0, said: undefined, rival: undefined }
          : service,
      ),
    })),
  };
}

/** Two looks reckon a host's clock a little differently. */
const sameStartMs = 5_000;

/** Daemons are asked seconds after their units were read: one whose restart began in between only seems to hang. */
export async function withRestartsMeanwhile(
  report: HostReport,
  look: () => Promise<readonly ServiceReport[] | undefined>,
): Promise<HostReport> {
  const mute = report.services.filter(
    ({ service, state }) =>
      state === "unhealthy" || (service === "zookeeper" && state === "active" && report.zooKeeper === "none"),
  );
  if (mute.length === 0) return report;
  const later = await look();
  const services = report.services.map((before) => {
    const now = later?.find(({ service }) => service === before.service);
    if (now === undefined || !mute.includes(before)) return before;
    const isAnother = (now.startedAt ?? 0) - (before.startedAt ?? 0) > sameStartMs;
    return isAnother || /^(?:de)?activating$/.test(now.state) ? now : before;
  });
  return { ...report, services };
}
