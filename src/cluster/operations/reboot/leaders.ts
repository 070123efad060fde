/** The calls that a rolling reboot makes to Mesos and Marathon. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { silenceAlerts } from "../../client/alert-client.ts";
import { MarathonClient, MarathonRejectedError } from "../../client/marathon-client.ts";
import { outcomeOf, rebalanceApps } from "../apps/rebalance-apps.ts";
import type { MaintenanceContext } from "../maintenance/agent-maintenance.ts";
import {
  cancelReplacements,
  type DrainContext,
  type Eviction,
  evictTasks,
  sendAgentCall,
} from "../maintenance/drain-agents.ts";
import { readWorkload, type Workload } from "./workload.ts";

export interface LeaderOperations {
  workload(): Promise<Workload>;
  setDrained(agentId: string, isDrained: boolean): Promise<void>;
  /** Moves or stops the tasks that `eviction` selects. `hosts` is used only in messages. */
  evict(hosts: readonly string[], eviction: Eviction): Promise<void>;
  /** Has Marathon move instances onto the hosts. Returns false if it is too old for that. */
  rebalance(hosts: readonly string[]): Promise<boolean>;
  /** Tells Mesos to kill every task on the agent. Does not wait. */
  killTasks(agentId: string): Promise<void>;
  /** Cancels pending replacements. Works after Ctrl-C. */
  keep(agentIds: readonly string[]): Promise<void>;
  /**
   * Silences the alerts that a reboot causes, for this long from now. 0 ends the silence. Works after Ctrl-C, and only
   * warns if it fails.
   */
  silence(ms: number): Promise<void>;
  /** Closes the tunnel to the leaders. The next call reconnects. */
  disconnect(): Promise<void>;
}

const silenceTimeoutMs = 10_000;
const advice = "run provision doctor to find the cause; stop or scale down an app that cannot move";

export function leadersOf(
  { openLeaders, report, signal }: Pick<MaintenanceContext, "openLeaders" | "report" | "signal">,
  waitTimeoutMs: number,
): LeaderOperations {
  let tunnel: Awaited<ReturnType<typeof openLeaders>> | undefined;
  let hasNoMonitoring = false;
  const connect = async (hosts: readonly string[] = ["agents"]): Promise<DrainContext> => {
    tunnel ??= await openLeaders();
    return { ...tunnel, hosts, waitTimeoutMs, advice, signal, say: report };
  };
  return {
    workload: async () => await readWorkload(await connect()),
    setDrained: async (id, isDrained) =>
      await sendAgentCall(await connect(), isDrained ? "DEACTIVATE_AGENT" : "REACTIVATE_AGENT", id),
    evict: async (hosts, eviction) => await evictTasks(await connect(hosts), eviction),
    killTasks: async (id) => await sendAgentCall(await connect(), "DRAIN_AGENT", id),
    keep: async (ids) => await cancelReplacements(await connect(), ids),
    async rebalance(hosts) {
      const { marathon } = await connect();
      try {
        const apps = await rebalanceApps(
          { marathon, id: "/", hosts },
          { timeoutMs: waitTimeoutMs, signal, report, skipsBlocked: true },
        );
        for (const line of apps.flatMap((app) => outcomeOf(app, false) ?? [])) report(line);
        return true;
      } catch (error) {
        if (error instanceof MarathonRejectedError && [404, 405].includes(error.status)) return false;
        throw error;
      }
    },
    async silence(ms) {
      if (hasNoMonitoring) return;
      const timeout = AbortSignal.timeout(silenceTimeoutMs);
      try {
        const { url, credentials } = (await connect()).marathon;
        await silenceAlerts(new MarathonClient(url, timeout, credentials), {
          match: { scope: "availability" },
          seconds: Math.ceil(ms / 1000),
          comment: "provision reboot",
        });
      } catch (error) {
        if (!(error instanceof ProvisionError || timeout.aborted || signal.aborted)) throw error;
        hasNoMonitoring = error instanceof MarathonRejectedError && [404, 405, 409].includes(error.status);
        const reason = error instanceof ProvisionError ? error.state : "no response";
        if (!hasNoMonitoring) report(`warning: cannot update the silence of the reboot's alerts: ${reason}`);
      }
    },
    async disconnect() {
      await tunnel?.close();
      tunnel = undefined;
    },
  };
}
