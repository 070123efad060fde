/** Summarizes the replicated databases for `provision status`. Pure. */
import { bytes, plural } from "../../console/shared/text.ts";
import type { Databases } from "../../scheduler/databases.ts";

export const areDatabasesHealthy = (databases: Databases | null): boolean =>
  databases?.primary !== undefined && databases.primary.replicas.length >= databases.hosts.length - 1;

export function databaseSummary(databases: Databases | null): string {
  if (databases === null) return "databases: Marathon did not report on them";
  const { hosts, primary } = databases;
  if (hosts.length === 0) return "databases: not set up yet";
  const others = hosts
    .filter(({ name }) => name !== primary?.host)
    .map(({ name, status }) => {
      const replica = primary?.replicas.find(({ host }) => host === name);
      if (replica === undefined)
        return `${name} ${status ? `not connected (${status.state})` : "not responding"}`;
      const lag = replica.lagBytes > 0 ? ` (${bytes(replica.lagBytes)} behind)` : "";
      return `${name} ${replica.isSynchronous ? "synchronous " : ""}replica${lag}`;
    });
  return primary === undefined
    ? `databases: ${["no primary", ...others].join(", ")}`
    : `${plural(primary.databases.length, "database")}: ${[`${primary.host} primary`, ...others].join(", ")}`;
}
