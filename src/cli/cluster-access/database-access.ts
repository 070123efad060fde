import type { MaintenanceContext } from "../../cluster/operations/maintenance/agent-maintenance.ts";
import { type DatabaseHosts, databaseHostsOf } from "../../cluster/operations/reboot/database-hosts.ts";
import type { Inventory } from "../../provisioning/inventory/inventory.ts";
import { matchPattern } from "../../provisioning/inventory/match-pattern.ts";
import { databaseHostsIn, existingGroupsPattern } from "./gather-cluster.ts";

/** Returns undefined if the inventory has no database hosts. */
export function databaseAccess(
  inventory: Inventory,
  { reachAsRoot, signal }: Pick<MaintenanceContext, "reachAsRoot" | "signal">,
): DatabaseHosts | undefined {
  const group = databaseHostsIn(inventory);
  if (group.length === 0) return undefined;
  // Only a pair of database hosts has a witness, and any other cluster host may be it.
  const others =
    group.length > 2
      ? []
      : matchPattern(existingGroupsPattern("mesos_masters:mesos_slaves", inventory), inventory);
  return databaseHostsOf(reachAsRoot([...new Set([...group, ...others])]), group, signal);
}
