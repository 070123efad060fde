/**
 * Moves instances back to rebooted agents. Marathon does that itself. The fallback here serves the upstream package and
 * earlier releases, which lack `/v2/rebalance`.
 */
import { plural } from "../../../console/shared/text.ts";
import { type ClusterAccess, waitUntilNoProblems } from "./cluster-access.ts";
import { PlacementForecast } from "./forecast.ts";
import { servingCounts, workloadProblems } from "./health.ts";
import type { App } from "./workload.ts";

/**
 * Rebalancing is tried up to this many times. Placement depends on the timing of Mesos offers, so a replacement can
 * miss the predicted agent.
 */
const maxRounds = 3;

function reasonToStay(app: App, serving = 0): string | undefined {
  if (app.isDeploying) return "it is being deployed";
  if (serving < app.instances) return "not all of its instances are healthy";
  if (app.isUnchecked) return "it has no health check, so requests could fail";
  if (app.hasHostData) return "it has a writable volume";
  return app.stopsFirst && app.instances === 1 ? "its upgradeStrategy would take it down" : undefined;
}

/** Moves instances back to `agents`, the rebooted agents, given by their names in Mesos. */
export async function rebalance(cluster: ClusterAccess, agents: readonly string[]): Promise<void> {
  if (agents.length > 0 && !(await cluster.leaders.rebalance(agents)))
    await rebalanceByEviction(cluster, agents);
}

async function rebalanceByEviction(cluster: ClusterAccess, agents: readonly string[]): Promise<void> {
  const { leaders } = cluster;
  for (let round = 0; ; round += 1) {
    const workload = await leaders.workload();
    const serving = servingCounts(workload.tasks);
    const reasonOf = (app: App): string | undefined => reasonToStay(app, serving[app.id]);
    const tasks = new PlacementForecast(workload).spread(agents, ({ app }) => reasonOf(app) === undefined);
    if (tasks.length === 0 || round === maxRounds) {
      for (const app of new Set(
        new PlacementForecast(workload).spread(agents, () => true).map((task) => task.app),
      ))
        cluster.report(`${app.id} was not rebalanced: ${reasonOf(app) ?? "Marathon chose other agents"}`);
      return;
    }
    cluster.report(`Rebalancing ${plural(tasks.length, "instance")}`);
    const ids = new Set(tasks.map(({ id }) => id));
    const sources = workload.agents.filter((agent) => tasks.some(({ host }) => host === agent.host));
    try {
      await leaders.evict(
        sources.map(({ host }) => host),
        { isChosen: ({ id }) => ids.has(id) },
      );
    } catch (error) {
      await leaders.keep(sources.map(({ id }) => id));
      throw error;
    }
    await waitUntilNoProblems(cluster, "rebalance the apps", async () =>
      workloadProblems({ activeAgents: [], serving }, await leaders.workload()),
    );
  }
}
