/** Passes the master's agent list to the core while rebalancing needs it, during one leadership term. */
import type { Clock } from "../../base/time/clock.ts";
import { needsAgentList } from "./core/rebalance/rebalance.ts";
import type { Engine } from "./engine.ts";
import type { AgentClient } from "./volumes/agent-client.ts";

const intervalMs = 2_000;
/** The list of a large cluster is costly for the master. */
const intervalMsPerAgent = 20;

/** Returns a function to call on every tick. */
export function agentListPoller(engine: Engine, client: Pick<AgentClient, "list">, clock: Clock): () => void {
  let nextAt = 0;
  const poll = async (): Promise<void> => {
    nextAt = Number.POSITIVE_INFINITY;
    // The scheduler driver already reports a master that is down.
    const agents = await client.list().catch(() => undefined);
    if (agents !== undefined) engine.post({ type: "agentList", agents });
    nextAt = clock.monotonic() + Math.max(intervalMs, (agents?.length ?? 0) * intervalMsPerAgent);
  };
  return () => {
    if (nextAt <= clock.monotonic() && needsAgentList(engine.state)) void poll();
  };
}
