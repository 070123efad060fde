/** Asks the hosts of a cluster once how they and their services fare: what status, doctor and restarts look at. */

import { join } from "node:path";
import { isErrorOf, ProvisionError } from "../base/errors.ts";
import type { JsonValue } from "../base/json.ts";
import type { ClusterReport } from "../cluster/operations/cluster-report.ts";
import { lookAtHosts } from "../cluster/operations/doctor/probe/look-at-hosts.ts";
import type { Depth } from "../cluster/operations/doctor/probe/look-script.ts";
import type { Service } from "../cluster/services/services.ts";
import type { RunRequest } from "../provisioning/engine/api/run-request.ts";
import { type ReachableHost, reachableHosts } from "../provisioning/engine/hosts-for-commands.ts";
import type { Inventory } from "../provisioning/inventory/inventory.ts";
import { matchPattern } from "../provisioning/inventory/match-pattern.ts";
import { dataVariable } from "../provisioning/vars/variable.ts";
import { asRoot } from "./as-root.ts";
import { connectingQuickly } from "./connecting-quickly.ts";
import type { CliIo } from "./io.ts";
import type { Patience } from "./patience.ts";
import type { Prepared } from "./prepare-run.ts";

export { asRoot, mastersAsRoot } from "./as-root.ts";

export const clusterPlaybook = (io: CliIo, name: string): string =>
  join(io.packageRoot, "src", "cluster", "operations", "playbooks", `${name}.yml`);

/** What a playbook of ours is told wins over everything, as -e does. */
export const withVars = (request: RunRequest, vars: Readonly<Record<string, JsonValue>>): RunRequest => ({
  ...request,
  extraVars: new Map([
    ...request.extraVars,
    ...Object.entries(vars).map(([name, value]) => [name, dataVariable(value, "the command")] as const),
  ]),
});

/** A small cluster may have no slaves. Without any of the groups the pattern stays; what is not there is an error. */
export function groupsThere(pattern: string, inventory: Inventory): string {
  const found = pattern.split(":").filter((name) => inventory.groups.has(name));
  if (found.length > 0) return found.join(":");
  matchPattern(pattern, inventory, { isOurs: true });
  return pattern;
}

/** The place of such a pattern is a file of ours: it is of no use to anybody. */
export function withoutPlace(error: unknown, action: string, why: string): unknown {
  if (!isErrorOf(error, "no-hosts")) return error;
  const { state, fix, cause } = error;
  return new ProvisionError({ code: "no-hosts", action, state, why, fix, cause });
}

export interface GatherRequest {
  /** A host pattern. */
  readonly hosts: string;
  readonly services: readonly Service[];
  readonly depth: Depth;
  readonly patience: Patience;
  readonly io: CliIo;
}

/** Within the limit of the run that was prepared, and with its way to the hosts. */
export async function gatherCluster(
  prepared: Prepared,
  { hosts, services, depth, patience, io }: GatherRequest,
): Promise<ClusterReport> {
  const { request, inventory } = prepared;
  const membersOf = (group: string): readonly string[] =>
    inventory.groups.has(group) ? matchPattern(group, inventory) : [];
  const masters = membersOf("mesos_masters");
  const slaves = membersOf("mesos_slaves");
  const now = (): number => request.environment.clock.now();
  const reachable = reachAsRoot(prepared, hosts, { patience, io });
  const reports = await lookAtHosts({
    ...reachable,
    services,
    masters,
    slaves,
    depth,
    now,
    toldMs: patience.toldMs,
  });
  return { at: now(), hosts: reports, ensemble: masters, slaves };
}

export interface Reachable {
  readonly hosts: readonly ReachableHost[];
  /** For connecting to them: they have seconds. */
  readonly signal: AbortSignal;
}

export function reachAsRoot(
  { request, inventory }: Prepared,
  pattern: string,
  { patience, io }: Pick<GatherRequest, "patience" | "io">,
): Reachable {
  const quick = connectingQuickly(request, io.signal, patience);
  const playbooks = [asRoot(groupsThere(pattern, inventory), request, io)];
  return { hosts: reachableHosts({ ...quick.request, playbooks }, io.signal), signal: quick.signal };
}
