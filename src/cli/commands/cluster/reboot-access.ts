/** Builds the `ClusterAccess` through which a rolling reboot probes hosts, runs playbooks and talks to the user. */
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { pause } from "../../../base/time/timers.ts";
import { databaseGroup } from "../../../cluster/operations/inventory/check-groups.ts";
import { type ClusterAccess, PlayFailed } from "../../../cluster/operations/reboot/cluster-access.ts";
import { leadersOf } from "../../../cluster/operations/reboot/leaders.ts";
import { identifyMachine } from "../../../cluster/operations/reboot/machine.ts";
import { services } from "../../../cluster/services/services.ts";
import { databaseAccess } from "../../cluster-access/database-access.ts";
import { clusterPlaybook, gatherCluster, withExtraVars } from "../../cluster-access/gather-cluster.ts";
import { hostDeadlinesOf } from "../../cluster-access/host-deadlines.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";
import type { PreparedRun } from "../../run/prepare-run.ts";
import { reportRun } from "../../run/report-run.ts";
import { createAgentMaintenance } from "./maintenance.ts";

export const clusterHostsPattern = `mesos_masters:mesos_slaves:${databaseGroup}`;
/** A host that has just booted is busy, so probes get more time than those of `status`. */
const probeTimeFactor = 10;

interface Settings {
  readonly options: ParsedOptions;
  readonly io: CliIo;
  readonly drainSeconds: number;
  readonly hostSeconds: number;
}

export function clusterAccess(
  limited: PreparedRun,
  { options, io, drainSeconds, hostSeconds }: Settings,
): ClusterAccess {
  const prepared = { ...limited, request: { ...limited.request, limit: undefined } };
  const { openLeaders, reachAsRoot, howToType, signal } = createAgentMaintenance(prepared, options, io);
  const report = (line: string): void => io.stderr(`${stripControls(line)}\n`);
  const deadlines = hostDeadlinesOf(options, probeTimeFactor);
  return {
    databases: databaseAccess(prepared.inventory, { reachAsRoot, signal }),
    leaders: leadersOf({ openLeaders, report, signal }, hostSeconds * 1000),
    howToType,
    signal,
    report,
    hostTimeoutMs: hostSeconds * 1000,
    drainTimeoutMs: drainSeconds * 1000,
    now: () => performance.now(),
    pause: (ms) => pause(ms, signal),
    probe: () =>
      gatherCluster(prepared, { hosts: clusterHostsPattern, services, depth: "election", deadlines, io }),
    async identify(name) {
      const host = reachAsRoot([name]).find((each) => each.name === name);
      if (host === undefined) throw new Error(`${name} is not in the inventory`);
      return await identifyMachine(host, signal);
    },
    async play(playbook, host, isOnlyIngress = false) {
      const request = withExtraVars(
        { ...prepared.request, limit: [host], playbooks: [prepared.load(clusterPlaybook(io, playbook))] },
        {
          reboot_host: host,
          reboot_is_only_ingress: isOnlyIngress,
          reboot_drain_timeout: drainSeconds,
          reboot_host_timeout: hostSeconds,
        },
      );
      const code = await reportRun({ ...prepared, request }, options, io);
      if (code !== exitCodes.fine) throw new PlayFailed(code);
    },
  };
}
