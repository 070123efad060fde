/** Moves the volumes off hosts that are being decommissioned. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { MarathonRejectedError } from "../../../cluster/client/marathon-client.ts";
import type { Volume } from "../../../cluster/client/volume-client.ts";
import { planVolumeOperations, type VolumeRequest } from "../../../cluster/client/volume-operations.ts";
import type { MaintenanceContext } from "../../../cluster/operations/maintenance/agent-maintenance.ts";
import { volumeTable } from "../../../cluster/operations/volume-text.ts";
import type { VolumeCall } from "../marathon/follow-volume-operations.ts";
import { isReadable } from "../marathon/volume-copies.ts";
import { runVolumeRequest } from "../marathon/volume-data.ts";

export interface VolumeMoves {
  readonly requests: readonly VolumeRequest[];
  /** The user has already agreed to them. */
  readonly isAgreed: boolean;
  /** The keys of the volume sets that should move, but that no agent can take. */
  readonly refused: readonly string[];
}

/** Plans a move for each of these volumes that can be read, unless the user declines. Changes nothing. */
export async function planMoves(
  cluster: MaintenanceContext,
  { marathon, options, io }: VolumeCall,
  volumes: readonly Volume[],
): Promise<VolumeMoves> {
  const isExplicit = options.has("move-volumes");
  const movable = volumes.filter((one) => one.set !== undefined && (isExplicit || isReadable(one)));
  const none = { requests: [], refused: [], isAgreed: false };
  if (movable.length === 0 || (!isExplicit && cluster.hosts.length >= cluster.slaves.length)) return none;
  const asks = io.canAsk && !isExplicit && !options.has("yes") && !options.has("check");
  cluster.report(`These volumes are on ${cluster.hosts.join(", ")}:\n${volumeTable(movable)}`);
  const answer = asks
    ? await io.prompt("Move them to other agents first? Each app stops briefly. [Y/n] ")
    : "";
  if (!/^(?:y(?:es)?)?$/i.test(answer.trim())) return none;
  const avoid = [...new Set([...cluster.hosts, ...volumes.map(({ host }) => host)])];
  const requests: VolumeRequest[] = [];
  const refused: string[] = [];
  for (const target of new Set(movable.flatMap(({ set }) => set ?? []))) {
    const request = { action: "move", target, avoid } as const;
    try {
      await planVolumeOperations(marathon, request);
      requests.push(request);
    } catch (error) {
      if (isExplicit || !(error instanceof MarathonRejectedError)) throw error;
      cluster.report(stripControls(`warning: cannot move ${target}: ${error.state}`));
      refused.push(target);
    }
  }
  return { requests, refused, isAgreed: asks || isExplicit };
}

/** Throws if a move fails, and then no host has been drained. */
export async function runMoves(
  cluster: MaintenanceContext,
  call: VolumeCall,
  { requests }: VolumeMoves,
): Promise<void> {
  for (const request of requests)
    if ((await runVolumeRequest(call, request)) !== exitCodes.fine)
      throw new ProvisionError({
        code: "still-needed",
        action: `decommission ${cluster.hosts.join(", ")}`,
        state: `the move of ${request.target} did not finish`,
        fix: "fix the problem above, and run the command again",
      });
}
