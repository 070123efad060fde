/**
 * Before agents are drained or removed, lists the apps that cannot move, and asks for confirmation if any keep
 * data on the hosts.
 */

import { ProvisionError } from "../../../base/errors/errors.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { appsOfVolume } from "../../../cluster/client/volume-client.ts";
import {
  findImmovableAppsOn,
  type MaintenanceContext,
} from "../../../cluster/operations/maintenance/agent-maintenance.ts";
import { skipDrainAdvice } from "../../../cluster/operations/maintenance/drain-agents.ts";
import type { ImmovableApps } from "../../../cluster/operations/maintenance/immovable-apps.ts";
import { outageReasons } from "../../../cluster/operations/reboot/forecast.ts";
import { volumeTable } from "../../../cluster/operations/volume-text.ts";
import { confirm } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";
import { confirmDecommission, type LeftData } from "./confirm-decommission.ts";

interface PlannedDrain {
  readonly action: "drain" | "decommission";
  /** Hosts that run an agent although the inventory may not list them as agents. */
  readonly running?: readonly string[];
  /** The hosts are drained one at a time. */
  readonly isRolling?: boolean;
  readonly options: ParsedOptions;
  readonly io: CliIo;
  readonly onLeft?: (data: readonly LeftData[]) => void;
}

/** Lists the apps that a drain cannot move, and asks for confirmation if needed. Returns false if the user declines. */
export async function confirmDrain(cluster: MaintenanceContext, drain: PlannedDrain): Promise<boolean> {
  const { options, running = [] } = drain;
  const hosts = [...new Set([...cluster.hosts, ...running])];
  const isPermanent = drain.action === "decommission";
  const movesTasks =
    !options.has("now") && (drain.isRolling === true ? 1 : cluster.hosts.length) < cluster.slaves.length;
  if (hosts.length === 0) return true;
  if (!movesTasks && !isPermanent) {
    if (options.has("check") && !options.has("now"))
      cluster.report(`no app can move: ${outageReasons["no-agent"]}`);
    return true;
  }
  const action = `${drain.action} ${hosts.join(", ")}`;
  const found = await findImmovableAppsOn(cluster, hosts, drain.isRolling).catch((error: unknown) => {
    if (!(error instanceof ProvisionError) || cluster.signal.aborted) throw error;
    const { code, state } = error;
    // A command that moves no tasks must work while Marathon is down.
    if ((movesTasks || options.has("move-volumes")) && !options.has("check"))
      throw new ProvisionError({ code, action, state, fix: skipDrainAdvice, cause: error });
    cluster.report(`warning: could not check for persistent volumes: ${stripControls(state)}`);
  });
  const question = `Continue to ${action}?`;
  if (found === undefined) {
    const unknown = {
      what: "any volume on the hosts",
      remedy: "first repair Marathon, which lists and moves them",
    };
    return !isPermanent || (await confirm(drain, { action, question, losses: [unknown] }));
  }
  for (const outage of found.outages) {
    const isInTable =
      outage.reason === "volume" && found.volumes.some((one) => appsOfVolume(one).includes(outage.app));
    if (!isInTable) cluster.report(stripControls(describeOutage(outage, cluster, isPermanent)));
  }
  if (isPermanent) return await confirmDecommission(cluster, { ...drain, action }, found);
  const volumes = found.volumes.filter(({ state }) => state === "attached" || state === "creating");
  if (volumes.length > 0)
    cluster.report(
      `These apps cannot move, because their persistent volumes stay on the host:\n${volumeTable(volumes)}\nTheir instances will be stopped until the agent accepts tasks again. The data is kept.`,
    );
  const stopped = new Set([
    ...volumes.flatMap(appsOfVolume),
    ...found.outages.flatMap(({ app, reason }) => (reason === "host-path" ? app : [])),
  ]);
  if (volumes.length + stopped.size === 0) return true;
  const effects = [`stop ${joinTruncated([...stopped])} until the agent accepts tasks again`];
  return await confirm(drain, { action, question, effects });
}

function describeOutage(
  { app, host, reason }: ImmovableApps["outages"][number],
  { howToType }: MaintenanceContext,
  isPermanent: boolean,
): string {
  if (reason === "stops-first")
    return `${app} will be down while it moves off ${host}: ${outageReasons[reason]}`;
  const text = `${app} cannot move off ${host}: ${outageReasons[reason]}`;
  if (reason === "volume") return text;
  if (reason === "host-path")
    return isPermanent
      ? `${text}. It stays down until you run ${howToType(`volume restore ${app}`)}`
      : `${text}. It will be stopped until the agent accepts tasks again`;
  const fix = reason === "constraints" ? "Change the constraints" : "Add capacity";
  return `${text}. ${fix}, scale the app down, or run ${howToType(`app stop ${app}`)}`;
}
