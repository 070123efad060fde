/** One machine by its host name. Unlike an agent's page, it also exists for a master and for a dead host. */
import { usePolledApi } from "../api/live.ts";
import type { MasterState } from "../api/mesos.ts";
import { HostGraphPanel } from "../monitoring/graphs.tsx";
import { linkTo, type Route } from "../route.ts";
import { Empty } from "../widgets/components.tsx";

type AgentLists = Pick<MasterState, "slaves" | "recovered_slaves" | "lost_slaves">;

/** `marathon` is undefined if an agent served this page, because agents do not proxy Marathon's API. */
export function HostPage({ route, marathon }: { route: Route; marathon: string | undefined }) {
  const host = route.parts[1] ?? "";
  const { value } = usePolledApi<AgentLists>("/ui/mesos/slaves", 30_000);
  const { slaves = [], recovered_slaves = [], lost_slaves = [] } = value ?? {};
  const agent = [...slaves, ...recovered_slaves, ...lost_slaves].find(({ hostname }) => hostname === host);
  return (
    <main>
      <nav class="crumbs" aria-label="Breadcrumb">
        <a href={linkTo(["cluster"])}>Cluster</a>
      </nav>
      <div class="bar">
        <h1>{host}</h1>
        {agent === undefined ? null : <a href={linkTo(["agent", agent.id])}>View agent</a>}
      </div>
      {marathon === undefined ? (
        <Empty>An agent's console has no graphs. Open the console of Marathon or of a master.</Empty>
      ) : (
        <HostGraphPanel host={host} route={route} marathon={marathon} />
      )}
    </main>
  );
}
