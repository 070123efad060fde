/** Before agents are removed, moves their volumes, and asks for confirmation of the data that stays behind. */
import type { CommandFormatter } from "../../../base/errors/command-formatter.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import type { Volume } from "../../../cluster/client/volume-client.ts";
import type { MaintenanceContext } from "../../../cluster/operations/maintenance/agent-maintenance.ts";
import type { ImmovableApps } from "../../../cluster/operations/maintenance/immovable-apps.ts";
import { volumeTable } from "../../../cluster/operations/volume-text.ts";
import { confirm, type DataLoss } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import type { ParsedOptions } from "../../options/parse-options.ts";
import { dataLosses, isReadable } from "../marathon/volume-copies.ts";
import { runVolumeRequest } from "../marathon/volume-data.ts";
import { planMoves, runMoves } from "./move-volumes.ts";

interface Leaving {
  readonly action: string;
  readonly options: ParsedOptions;
  readonly io: CliIo;
  /** Receives the data that stays on the hosts, and that apps may have written since its last snapshot. */
  readonly onLeft?: ((data: readonly LeftData[]) => void) | undefined;
}

export interface LeftData {
  /** For `volume backup`. */
  readonly target: string;
  readonly host: string;
}

/** Returns false if the user declines. Nothing moves until every question is answered. */
export async function confirmDecommission(
  cluster: MaintenanceContext,
  { action, options, io, onLeft }: Leaving,
  { volumes, hostPaths }: ImmovableApps,
): Promise<boolean> {
  if (volumes.length + hostPaths.length === 0) return true;
  const { marathon, close } = await cluster.openLeaders();
  try {
    const call = { marathon, options, io };
    const moves = await planMoves(cluster, call, volumes);
    const moved = moves.requests.map(({ target }) => target);
    const left = volumes.filter(({ set = "" }) => !moved.includes(set));
    if (left.length > 0) cluster.report(describeLeft(left, cluster.howToType));
    const others = left.filter(({ set = "" }) => !moves.refused.includes(set));
    const losses = [...moves.refused.map(unmovedLoss), ...(await dataLosses(call, others, hostPaths))];
    const effects = [
      moved.length > 0 ? `move ${joinTruncated(moved)} to other agents` : [],
      left.length > 0 ? `leave ${left.length === 1 ? "1 volume" : `${left.length} volumes`} behind` : [],
      hostPaths.length > 0
        ? `leave the host paths of ${joinTruncated(hostPaths.map(({ app }) => app))} behind`
        : [],
    ].flat();
    const asks = left.length + hostPaths.length > 0 || !moves.isAgreed;
    if (asks && !(await confirm(call, { action, effects, losses, question: `Continue to ${action}?` })))
      return false;
    if (!options.has("check")) await runMoves(cluster, call, moves);
    const live = left.filter(
      (one) => isReadable(one) && one.state !== "replaced" && one.state !== "deleting",
    );
    onLeft?.([
      ...live.map(({ id, set = id, state, host }) => ({ target: state === "attached" ? set : id, host })),
      ...hostPaths.map(({ app, host }) => ({ target: app, host })),
    ]);
    return true;
  } finally {
    await close();
  }
}

/** Takes a last snapshot, once the drain has stopped the writers. Throws if one fails, unless the data may be lost. */
export async function backUpLeftData(
  cluster: MaintenanceContext,
  { options, io }: Pick<Leaving, "options" | "io">,
  data: readonly LeftData[],
): Promise<void> {
  if (data.length === 0) return;
  const { marathon, close } = await cluster.openLeaders();
  try {
    for (const target of new Set(data.map((one) => one.target))) {
      const code = await runVolumeRequest({ marathon, options, io }, { action: "backup", target }).catch(
        (error: unknown) => {
          if (!(error instanceof ProvisionError) || io.signal.aborted) throw error;
          cluster.report(stripControls(`warning: cannot back up ${target}: ${error.state}`));
        },
      );
      if (code !== exitCodes.fine && !options.has("allow-data-loss"))
        throw new ProvisionError({
          code: "still-needed",
          action: `decommission ${cluster.hosts.join(", ")}`,
          state: `the last backup of ${target} failed, so its newest data has no copy`,
          fix: "fix the problem above, and run the command again; to give up the data, add --allow-data-loss",
        });
    }
  } finally {
    await close();
  }
}

const describeLeft = (volumes: readonly Volume[], howToType: CommandFormatter): string =>
  `The cluster loses access to these volumes:\n${volumeTable(volumes)}\nAn instance that uses one stays down until you run ${howToType("volume restore APP")}`;

/** A backup does not excuse a move that is refused: the host is up, so the newer data can still be saved. */
const unmovedLoss = (set: string): DataLoss => ({
  what: `the newest data in ${set}`,
  remedy: "first correct what prevents the move",
});
