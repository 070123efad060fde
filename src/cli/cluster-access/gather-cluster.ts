/** Probes the hosts of a cluster and their services once, for `status`, `doctor` and restarts. */

import { join } from "node:path";
import type { JsonValue } from "../../base/data/json.ts";
import { isErrorOf, ProvisionError } from "../../base/errors/errors.ts";
import { databaseGroup } from "../../cluster/operations/inventory/check-groups.ts";
import type { ClusterReport } from "../../cluster/probe/cluster-report.ts";
import type { ProbeDepth } from "../../cluster/probe/host/probe-script.ts";
import { probeHosts } from "../../cluster/probe/probe-hosts.ts";
import type { Service } from "../../cluster/services/services.ts";
import type { RunRequest } from "../../provisioning/engine/api/run-request.ts";
import { type ReachableHost, reachableHosts } from "../../provisioning/engine/hosts-for-commands.ts";
import type { Inventory } from "../../provisioning/inventory/inventory.ts";
import { matchPattern } from "../../provisioning/inventory/match-pattern.ts";
import { dataVariable } from "../../provisioning/vars/variable.ts";
import type { CliIo } from "../io.ts";
import type { PreparedRun } from "../run/prepare-run.ts";
import { withConnectDeadline } from "./fast-connect.ts";
import type { HostDeadlines } from "./host-deadlines.ts";
import { rootAccessPlaybook } from "./root-access.ts";

export { mastersAsRoot, rootAccessPlaybook } from "./root-access.ts";

export const clusterPlaybook = (io: CliIo, name: string): string =>
  join(io.packageRoot, "src", "cluster", "operations", "playbooks", `${name}.yml`);

/** Adds variables for a bundled playbook. They have the highest precedence, like `-e`. */
export const withExtraVars = (
  request: RunRequest,
  vars: Readonly<Record<string, JsonValue>>,
): RunRequest => ({
  ...request,
  extraVars: new Map([
    ...request.extraVars,
    ...Object.entries(vars).map(([name, value]) => [name, dataVariable(value, "the command")] as const),
  ]),
});

/**
 * Removes the groups that the inventory lacks from a `:`-separated pattern, because a small cluster may have no agents.
 * If none of the groups exists, the pattern itself must match, or this throws.
 */
export function existingGroupsPattern(pattern: string, inventory: Inventory): string {
  const found = pattern.split(":").filter((name) => inventory.groups.has(name));
  if (found.length > 0) return found.join(":");
  matchPattern(pattern, inventory, { isOurs: true });
  return pattern;
}

export const databaseHostsIn = (inventory: Inventory): readonly string[] =>
  inventory.groups.has(databaseGroup) ? matchPattern(databaseGroup, inventory) : [];

/** Removes the source location from a `no-hosts` error. It points into a bundled playbook, which does not help the user. */
export function withoutSourceLocation(error: unknown, action: string, why: string): unknown {
  if (!isErrorOf(error, "no-hosts")) return error;
  const { state, fix, cause } = error;
  return new ProvisionError({ code: "no-hosts", action, state, why, fix, cause });
}

export interface GatherRequest {
  /** A host pattern. */
  readonly hosts: string;
  readonly services: readonly Service[];
  readonly depth: ProbeDepth;
  readonly deadlines: HostDeadlines;
  readonly io: CliIo;
}

/** Probes the matching hosts and their services, with the `--limit` and connection settings of the prepared run. */
export async function gatherCluster(
  prepared: PreparedRun,
  { hosts, services, depth, deadlines, io }: GatherRequest,
): Promise<ClusterReport> {
  const { request, inventory } = prepared;
  const membersOf = (group: string): readonly string[] =>
    inventory.groups.has(group) ? matchPattern(group, inventory) : [];
  const masters = membersOf("mesos_masters");
  const slaves = membersOf("mesos_slaves");
  const now = (): number => request.environment.clock.now();
  const reachable = rootHostsWithDeadline(prepared, hosts, { deadlines, io });
  const reports = await probeHosts({
    ...reachable,
    services,
    masters,
    slaves,
    depth,
    withDatabases: (depth === "status" || depth === "doctor") && databaseHostsIn(inventory).length > 0,
    now,
    probeMs: deadlines.probeMs,
  });
  return { at: now(), hosts: reports, ensemble: masters, slaves };
}

export interface HostsWithDeadline {
  readonly hosts: readonly ReachableHost[];
  /** Aborts connection attempts at the deadline, which is a few seconds away. */
  readonly signal: AbortSignal;
}

export function rootHostsWithDeadline(
  { request, inventory }: PreparedRun,
  pattern: string,
  { deadlines, io }: Pick<GatherRequest, "deadlines" | "io">,
): HostsWithDeadline {
  const quick = withConnectDeadline(request, io.signal, deadlines);
  const playbooks = [rootAccessPlaybook(existingGroupsPattern(pattern, inventory), request, io)];
  return { hosts: reachableHosts({ ...quick.request, playbooks }, io.signal), signal: quick.signal };
}
