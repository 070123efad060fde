/** The steps that a reboot adds for a database host or an etcd member. They do nothing in a cluster without databases. */
import { type ClusterAccess, waitUntilNoProblems } from "./cluster-access.ts";
import { databasePlanOf, refuseIfDatabasesNeed, rejoinProblems } from "./database-plan.ts";

/** Throws if the databases cannot do without the host. Otherwise moves the primary off it. */
export async function releaseDatabases(cluster: ClusterAccess, host: string): Promise<void> {
  const members = (await cluster.databases?.members()) ?? [];
  refuseIfDatabasesNeed([host], members, cluster.howToType);
  if (databasePlanOf(host, members)?.role !== "primary") return;
  cluster.report(`moving the database primary off ${host}`);
  await cluster.databases?.switchOver(host);
}

export async function awaitDatabases(cluster: ClusterAccess, host: string): Promise<void> {
  await waitUntilNoProblems(cluster, `return ${host} to service`, async () =>
    rejoinProblems(host, (await cluster.databases?.members()) ?? []),
  );
}
