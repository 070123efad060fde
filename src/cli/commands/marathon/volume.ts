/** `provision volume`: the persistent volumes of apps. `volume-data.ts` has the subcommands that work on their data. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { pause } from "../../../base/time/timers.ts";
import type { MarathonClient } from "../../../cluster/client/marathon-client.ts";
import {
  appsOfVolume,
  deleteVolume,
  fetchHostPathSets,
  fetchVolumes,
  type Volume,
  volumeSelector,
} from "../../../cluster/client/volume-client.ts";
import {
  hostPathTable,
  unresponsiveHostLines,
  volumeTable,
} from "../../../cluster/operations/volume-text.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { cacheNamesForCompletion } from "../../completion-cache.ts";
import { confirm } from "../../confirm.ts";
import type { Command } from "../../io.ts";
import { allowDataLoss } from "../../options/data-loss-option.ts";
import type { AppCommandContext } from "./app-command-context.ts";
import { marathonCommand } from "./marathon-command.ts";

const defaultTimeoutSeconds = 60;
const pollMs = 250;

const jsonResult = { long: "json", help: "print the results as JSON" };
const volumeData = () => import("./volume-data.ts");

export const volumeCommand: Command = marathonCommand({
  name: "volume",
  subcommands: {
    list: {
      takes: "",
      summary: "List persistent volumes with their app, host, disk usage and last backup",
      specs: [{ long: "json", help: "print JSON" }],
      load: async () => listVolumes,
    },
    backup: {
      takes: "APP",
      summary: "Back up the volumes of an app or a group now, or a replaced volume by its id",
      specs: [jsonResult],
      load: async () => (await volumeData()).backUpVolumes,
    },
    snapshots: {
      takes: "[APP]",
      summary: "List the snapshots in the backup repository",
      specs: [{ long: "json", help: "print JSON" }],
      load: async () => (await volumeData()).listSnapshots,
    },
    verify: {
      takes: "APP",
      summary: "Start the app on a scratch copy of its newest snapshot, without a network, and check it",
      specs: [jsonResult],
      load: async () => (await volumeData()).verifyVolumes,
    },
    restore: {
      takes: "APP",
      summary: "Switch an app to the data of a snapshot; its current data is kept",
      specs: [
        { long: "snapshot", takes: "ID", help: "the snapshot to restore (default: the newest)" },
        {
          long: "to",
          takes: "HOST",
          help: "the agent to restore on (default: the current one, or any if that is lost)",
        },
        {
          long: "from",
          takes: "APP",
          help: "copy the snapshots of another app or project, or the replaced volume with this id",
        },
        {
          long: "host",
          takes: "HOST",
          help: "restore only the lost volumes of this host",
          yieldsPrefix: true,
        },
        { long: "volume", takes: "ID", help: "switch back to this replaced volume instead" },
        { long: "yes", short: "y", help: "do not ask for confirmation" },
        jsonResult,
      ],
      load: async () => (await volumeData()).restoreVolumes,
    },
    move: {
      takes: "APP",
      summary: "Move an app's volumes to another agent; the app stops only for the last changes",
      specs: [
        {
          long: "to",
          takes: "HOST",
          help: "the agent to move to (default: the one with the most free memory)",
        },
        { long: "yes", short: "y", help: "do not ask for confirmation, which a move never needs" },
        jsonResult,
      ],
      load: async () => (await volumeData()).moveVolumes,
    },
    cancel: {
      takes: "APP",
      summary: "Stop the backup, verification, restore or move of an app's volumes",
      specs: [],
      load: async () => (await volumeData()).cancelVolumeOperations,
    },
    rm: {
      takes: "VOLUME|APP…",
      summary:
        "Permanently delete volumes and their data; an app id selects all its volumes, and GROUP:NAME a group volume",
      specs: [
        { long: "yes", short: "y", help: "do not ask for confirmation" },
        allowDataLoss,
        { long: "force", help: "give up a volume whose host or data is permanently lost" },
        {
          long: "timeout",
          takes: "SECONDS",
          help: `how long to wait for the deletion (default: ${defaultTimeoutSeconds})`,
        },
        { long: "json", help: "print the ids of deleted and pending volumes as JSON" },
      ],
      load: async () => removeVolumes,
    },
  },
  synonyms: {
    ls: "list",
    status: "list",
    mv: "move",
    migrate: "move",
    delete: "rm",
    remove: "rm",
    destroy: "rm",
  },
});

async function listVolumes(call: AppCommandContext): Promise<number> {
  const volumes = await requireVolumes(call.marathon);
  cacheNamesForCompletion(
    call,
    "volumes",
    volumes.map(({ id }) => id),
  );
  if (call.options.has("json")) call.io.stdout(jsonLine(volumes));
  else if (volumes.length === 0) call.io.stdout("No persistent volumes.\n");
  else {
    call.io.stdout(`${volumeTable(volumes)}\n`);
    call.io.stderr(unresponsiveHostLines(volumes));
  }
  const hostPaths = call.options.has("json") ? [] : await fetchHostPathSets(call.marathon);
  if (hostPaths.length > 0) call.io.stdout(`\n${hostPathTable(hostPaths)}\n`);
  return exitCodes.fine;
}

async function requireVolumes(marathon: MarathonClient): Promise<readonly Volume[]> {
  const volumes = await fetchVolumes(marathon);
  if (volumes !== undefined) return volumes;
  throw new ProvisionError({
    code: "marathon-refused",
    action: "list the volumes",
    state: "this server has no volume API",
    fix: "check that the URL is Marathon's, and upgrade the cluster with: provision INVENTORY",
  });
}

async function removeVolumes(call: AppCommandContext): Promise<number> {
  const { marathon, options, words, io } = call;
  const force = options.has("force");
  const all = await requireVolumes(marathon);
  const selected = [...new Set(words.flatMap((word) => select(all, word)))];
  // With --force, let Marathon decide whether a volume is in use, because a volume on a lost host is still listed as
  // attached.
  if (!force) rejectAttached(selected);
  const count = selected.length === 1 ? "1 volume" : `${selected.length} volumes`;
  if (!options.has("yes")) io.stderr(`${volumeTable(selected)}\n`);
  const question = `Permanently delete the data in ${count}?`;
  const losses = await (await import("./volume-copies.ts")).dataLosses(call, selected);
  const effects = ["permanently delete data"];
  if (!(await confirm(call, { action: `delete ${count}`, question, effects, losses })))
    return exitCodes.nothingRun;
  const accepted: Volume[] = [];
  try {
    for (const volume of selected) {
      await deleteVolume(marathon, volume.id, { force });
      accepted.push(volume);
    }
  } catch (error) {
    // Rethrow only if no deletion was accepted yet, because a thrown error exits with the code that means "nothing
    // changed".
    if (accepted.length === 0 || io.signal.aborted) throw error;
    io.stderr(`${formatAnyError(error, io)}\n`);
  }
  const pending = await waitForDeletion(call, accepted);
  const deleted = accepted.filter((volume) => !pending.includes(volume));
  reportDeletion(call, deleted, pending);
  return deleted.length === selected.length ? exitCodes.fine : exitCodes.hostFailed;
}

/** Matches whole ids only: a prefix or a group could select data that the user did not mean. */
function select(volumes: readonly Volume[], word: string): readonly Volume[] {
  const found = volumes.filter((one) => one.id === word || [word, `/${word}`].includes(volumeSelector(one)));
  if (found.length > 1 && found.some(({ group }) => group !== undefined))
    throw new ProvisionError({
      code: "bad-usage",
      action: `delete volume "${word}"`,
      state: `${found.length} volumes have this name`,
      fix: "run provision volume list, and name one by its id",
    });
  if (found.length > 0) return found;
  const shared = volumes.filter(({ apps }) => apps?.some((id) => [word, `/${word}`].includes(id)));
  if (shared.length > 0)
    throw new ProvisionError({
      code: "bad-usage",
      action: `delete volume "${word}"`,
      state: "this app's volumes belong to its group",
      fix: `name the group and the volume: ${shared.map(volumeSelector).join(", ")}`,
    });
  throw new ProvisionError({
    code: "bad-usage",
    action: `delete volume "${word}"`,
    state: "no volume has this id or belongs to an app with this id",
    fix: "run provision volume list to see the ids",
  });
}

function rejectAttached(volumes: readonly Volume[]): void {
  const used = volumes.find(({ state }) => state === "attached");
  if (used === undefined) return;
  throw new ProvisionError({
    code: "still-needed",
    action: `delete volume ${used.id}`,
    state: `it is in use by ${appsOfVolume(used).join(", ")} on ${used.host}`,
    fix: `run ${appsOfVolume(used)
      .map((id) => `provision app stop ${id}`)
      .join(" and ")} first; if the host is lost, recover the data with provision volume restore`,
  });
}

/** Returns the volumes that still exist at the timeout. */
async function waitForDeletion(
  { marathon, io, seconds = defaultTimeoutSeconds }: AppCommandContext,
  volumes: readonly Volume[],
): Promise<readonly Volume[]> {
  const deadline = performance.now() + seconds * 1000;
  let pending = volumes;
  for (;;) {
    const listed = await fetchVolumes(marathon).catch((error: unknown) => {
      // Keep polling after a failed request. Marathon has stored the deletion, so it continues after a leader failover.
      if (!(error instanceof ProvisionError)) throw error;
    });
    if (listed !== undefined) pending = pending.filter(({ id }) => listed.some((volume) => volume.id === id));
    if (pending.length === 0 || performance.now() >= deadline) return pending;
    await pause(pollMs, io.signal);
    io.signal.throwIfAborted();
  }
}

function reportDeletion(
  { io, options }: AppCommandContext,
  deleted: readonly Volume[],
  pending: readonly Volume[],
): void {
  if (options.has("json"))
    io.stdout(jsonLine({ deleted: deleted.map(({ id }) => id), pending: pending.map(({ id }) => id) }));
  else for (const { id } of deleted) io.stdout(`Volume ${stripControls(id)} deleted.\n`);
  for (const host of new Set(deleted.flatMap((one) => (one.isUnavailable ? one.host : []))))
    io.stderr(
      stripControls(`${host} is unavailable, so the data stays on its disk until it rejoins the cluster.\n`),
    );
  for (const { id, host } of pending)
    io.stderr(
      stripControls(
        `Timed out: volume ${id} will be deleted when ${host} is available. If the host is permanently lost, use --force.\n`,
      ),
    );
}
