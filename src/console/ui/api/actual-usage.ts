/** Polls agents for the actual resource usage of tasks, as opposed to their reservations. */
import { useEffect, useMemo, useState } from "preact/hooks";
import { callApi } from "./call-api.ts";
import { startPolling } from "./poll.ts";
import { type ExecutorSample, type Usage, usageBetween } from "./usage-rates.ts";

const everyMs = 5_000;
/** Further agents are not polled. */
export const maxMeasuredAgents = 20;

type Usages = ReadonlyMap<string, Usage>;
const none: ReadonlyMap<string, Usages> = new Map();

/** Usage by task id. Tasks are missing if their agent reports no statistics or is unreachable. */
export function useActualUsage(agents: readonly string[]): Usages {
  const byAgent = useActualUsageByAgent(agents);
  return useMemo(() => new Map([...byAgent.values()].flatMap((found) => [...found])), [byAgent]);
}

/** Usage by agent id, then by executor id. */
export function useActualUsageByAgent(agents: readonly string[]): ReadonlyMap<string, Usages> {
  const [usages, setUsages] = useState(none);
  const agentIds = [...new Set(agents)].slice(0, maxMeasuredAgents).sort().join(" ");
  useEffect(() => {
    if (agentIds === "") return;
    const byAgent = new Map<string, Usages>();
    // Poll each agent separately, so that an unresponsive one does not delay the others.
    const readers = agentIds.split(" ").map((agent) => {
      let before: readonly ExecutorSample[] = [];
      return startPolling(
        () => readAgent(agent),
        { everyMs, isHidden: () => document.hidden },
        ({ value: now = [] }) => {
          byAgent.set(agent, usageBetween(before, now));
          before = now;
          setUsages(new Map(byAgent));
        },
      );
    });
    for (const { read } of readers) read();
    return () => {
      for (const { stop } of readers) stop();
    };
  }, [agentIds]);
  return usages;
}

const readAgent = (id: string): Promise<readonly ExecutorSample[]> =>
  callApi<readonly ExecutorSample[]>(`/ui/mesos/agents/${encodeURIComponent(id)}/monitor/statistics`).catch(
    () => [],
  );
