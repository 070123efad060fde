/** `provision status`: shows each host's services, the leaders, agents and apps, once or repeatedly. */

import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { pause } from "../../../base/time/timers.ts";
import { areDatabasesHealthy } from "../../../cluster/operations/database-status.ts";
import { statusText } from "../../../cluster/operations/status-text.ts";
import { type ClusterReport, databasesOf } from "../../../cluster/probe/cluster-report.ts";
import { withoutRetiredServices } from "../../../cluster/probe/service-assignment.ts";
import { services as allServices, type Service } from "../../../cluster/services/services.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { gatherCluster, withoutSourceLocation } from "../../cluster-access/gather-cluster.ts";
import { prepareProbe } from "../../cluster-access/prepare-probe.ts";
import { cacheAppsForCompletion } from "../../completion-cache.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";

export interface StatusRequest {
  readonly services: readonly Service[];
  readonly options: ParsedOptions;
  readonly io: CliIo;
}

const watchMs = 5_000;
const clearScreen = "\u001b[H\u001b[2J";

export async function statusCommand({ services, options, io }: StatusRequest): Promise<number> {
  const { prepared, deadlines } = await prepareProbe(options, io);
  const isWatching = options.has("watch");
  const isWhole = services.length === allServices.length;
  if (isWatching) io.endWithReader?.();
  for (;;) {
    const hosts = "mesos_masters:mesos_slaves";
    const report = await gatherCluster(prepared, { hosts, services, depth: "status", deadlines, io }).then(
      withoutRetiredServices,
      (error) => {
        const why = "cluster services run on the hosts in the groups mesos_masters and mesos_slaves";
        throw withoutSourceLocation(error, "get the cluster status", why);
      },
    );
    const apps = report.hosts.find(({ marathon }) => marathon?.led !== undefined)?.marathon?.led?.apps;
    if (apps !== undefined) cacheAppsForCompletion(io, { inventory: options.value("inventory") }, apps);
    if (options.has("json")) io.stdout(jsonLine(statusJson(report)));
    else {
      const text = statusText(report, {
        services,
        isWhole,
        columns: io.columns,
        colour: io.colour && !options.has("no-color"),
        isTTY: io.isTTY,
        rows: isWatching ? io.rows : undefined,
      });
      // With --watch, a terminal is cleared before each report. Redirected reports are read later, so each gets a
      // timestamp.
      const head = io.isTTY ? clearScreen : `\n${new Date(report.at).toISOString()}\n`;
      io.stdout(isWatching ? head + text : text);
    }
    if (!isWatching) return exitCodeOf(report, isWhole);
    await pause(watchMs, io.signal);
    if (io.signal.aborted) return exitCodes.fine;
  }
}

function exitCodeOf(report: ClusterReport, isWhole: boolean): number {
  const { hosts } = report;
  const databases = isWhole ? databasesOf(report) : undefined;
  if (hosts.some(({ trouble }) => trouble?.kind === "unreachable")) return exitCodes.hostUnreachable;
  const isHealthy = hosts.every(
    ({ trouble, services, zooKeeper }) =>
      trouble === undefined &&
      zooKeeper !== "none" &&
      services.every(({ state }) => state === "active" || state === "reloading"),
  );
  return isHealthy && (databases === undefined || areDatabasesHealthy(databases))
    ? exitCodes.fine
    : exitCodes.hostFailed;
}

/** The stable JSON format. It lists its fields explicitly, so that new probe data does not change it. */
const statusJson = ({ hosts }: ClusterReport): object => ({
  hosts: hosts.map(({ host, trouble, services, zooKeeper, details }) => ({
    host,
    trouble,
    upSince: details && new Date(details.upSince).toISOString(),
    packages: details?.packages,
    zooKeeper,
    services: services.map(({ service, state, said, enabled, restarts, startedAt }) => ({
      service,
      state,
      said,
      enabled,
      restarts,
      startedAt: startedAt && new Date(startedAt).toISOString(),
    })),
  })),
  mesos: hosts.find(({ mesos }) => mesos?.led !== undefined)?.mesos ?? null,
  marathon: hosts.find(({ marathon }) => marathon?.led !== undefined)?.marathon ?? null,
});
