/** Prepares `status`, `doctor` and `logs`, which connect to hosts without running a playbook. */
import pLimit from "p-limit";
import { ProvisionError } from "../../base/errors/errors.ts";
import { matchPattern } from "../../provisioning/inventory/match-pattern.ts";
import type { OpenSession } from "../../provisioning/transport/session.ts";
import type { CliIo } from "../io.ts";
import type { ParsedOptions } from "../options/parse-options.ts";
import { type PreparedRun, prepareRun } from "../run/prepare-run.ts";
import { databaseHostsIn, existingGroupsPattern } from "./gather-cluster.ts";
import { type HostDeadlines, hostDeadlinesOf } from "./host-deadlines.ts";

export interface PreparedProbe {
  readonly prepared: PreparedRun;
  readonly deadlines: HostDeadlines;
}

/**
 * Loads the inventory and connection settings for probing hosts. The `forks` setting of ansible.cfg does not apply,
 * because `status`, `doctor` and `logs` must answer within seconds by default.
 */
export async function prepareProbe(options: ParsedOptions, io: CliIo): Promise<PreparedProbe> {
  const prepared = await prepareRun({ options, io, playbooks: () => [] });
  rejectIfOnlyDatabaseHosts(prepared);
  const probe = { prepared, deadlines: hostDeadlinesOf(options) };
  return options.has("forks") ? limitConnections(probe) : probe;
}

/** Such a limit would probe no host, and look healthy. */
function rejectIfOnlyDatabaseHosts({ inventory, request }: PreparedRun): void {
  const copies = databaseHostsIn(inventory);
  if (copies.length === 0 || request.limit === undefined) return;
  const limited = matchPattern(request.limit, inventory);
  const probed = matchPattern(existingGroupsPattern("mesos_masters:mesos_slaves", inventory), inventory);
  if (limited.some((host) => probed.includes(host)) || !limited.some((host) => copies.includes(host))) return;
  throw new ProvisionError({
    code: "no-hosts",
    action: "inspect the cluster",
    state: "--limit selects database hosts, but no master or agent",
    why: "the leading Marathon reports on the databases",
    fix: "omit --limit; for a database host's log, run provision exec HOST -b -- journalctl -u provision-patroni",
  });
}

/** Limits concurrent connection attempts. Deadlines grow, so that a queued host is not reported as unreachable. */
export function limitConnections({ prepared, deadlines }: PreparedProbe): PreparedProbe {
  const { request, inventory } = prepared;
  const limit = pLimit(request.forks);
  const openSession: OpenSession = (plan, signal) =>
    limit(() => request.environment.openSession(plan, signal));
  const queuedMs = Math.max(0, Math.ceil(inventory.hosts.size / request.forks) - 1) * deadlines.connectMs;
  return {
    prepared: { ...prepared, request: { ...request, environment: { ...request.environment, openSession } } },
    deadlines: {
      connectMs: deadlines.connectMs,
      connectedMs: deadlines.connectedMs + queuedMs,
      probeMs: deadlines.probeMs + queuedMs,
      doneMs: deadlines.doneMs + queuedMs,
    },
  };
}
