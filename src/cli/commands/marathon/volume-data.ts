/** `provision volume backup | verify | snapshots | restore | move | cancel`. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import {
  cancelVolumeOperation,
  fetchSnapshots,
  fetchVolumeOperations,
  type PlannedOperation,
  planVolumeOperations,
  startVolumeOperations,
  type VolumeOperation,
  type VolumeRequest,
} from "../../../cluster/client/volume-operations.ts";
import { describePlan, setName, snapshotTable } from "../../../cluster/operations/volume-operation-text.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { jsonLine } from "../../../provisioning/reporting/mask-secrets.ts";
import { absoluteId, isWithin } from "../../../scheduler/marathon/model/path-id.ts";
import { confirm } from "../../confirm.ts";
import type { AppCommandContext } from "./app-command-context.ts";
import { followVolumeOperations, type VolumeCall } from "./follow-volume-operations.ts";

export const runVolumeRequest = async (call: VolumeCall, request: VolumeRequest): Promise<number> =>
  await followVolumeOperations(call, await startVolumeOperations(call.marathon, request));

export const backUpVolumes = (call: AppCommandContext): Promise<number> =>
  runVolumeRequest(call, { action: "backup", target: call.words[0] ?? "" });

export const verifyVolumes = (call: AppCommandContext): Promise<number> =>
  runVolumeRequest(call, { action: "verify", target: call.words[0] ?? "" });

export const moveVolumes = (call: AppCommandContext): Promise<number> =>
  runVolumeRequest(call, { action: "move", target: call.words[0] ?? "", to: call.options.value("to") });

export async function listSnapshots({
  marathon,
  options,
  words: [target = "/"],
  io,
}: AppCommandContext): Promise<number> {
  const snapshots = await fetchSnapshots(marathon, target);
  if (options.has("json")) io.stdout(jsonLine(snapshots));
  else io.stdout(`${snapshots.length === 0 ? "No snapshots." : snapshotTable(snapshots, Date.now())}\n`);
  return exitCodes.fine;
}

export function restoreVolumes(call: AppCommandContext): Promise<number> {
  const { options, words, io } = call;
  const [to, snapshot, from, volume, host] = ["to", "snapshot", "from", "volume", "host"].map((name) =>
    options.value(name),
  );
  return restoreAsPlanned(
    call,
    { action: "restore", target: words[0] ?? "", to, snapshot, from, volume, host },
    (plans) =>
      confirm(
        { io, options },
        {
          action: `restore ${plans.map(({ target }) => setName(target)).join(", ")}`,
          effects: ["switch to other data, and keep the current data as replaced"],
          question: "Restore?",
        },
      ),
  );
}

/** Prints the plan, and runs exactly that if `isConfirmed` agrees. Returns the exit code. */
export async function restoreAsPlanned(
  call: VolumeCall,
  request: Extract<VolumeRequest, { action: "restore" }>,
  isConfirmed: (plans: readonly PlannedOperation[]) => Promise<boolean>,
): Promise<number> {
  const { marathon, io } = call;
  const { operations: plans, skipped } = await planVolumeOperations(marathon, request);
  for (const { message } of skipped) io.stderr(`warning: not restored: ${stripControls(message)}\n`);
  for (const plan of plans) io.stderr(`${stripControls(describePlan(plan, Date.now()).join("\n  "))}\n`);
  if (plans.length === 0 || !(await isConfirmed(plans))) return exitCodes.nothingRun;
  const started: VolumeOperation[] = [];
  try {
    for (const { target, snapshot, copied, to, from = request.from } of plans) {
      const chosen = (snapshot ?? copied) && { snapshot: snapshot?.id, to, from, host: undefined };
      started.push(...(await startVolumeOperations(marathon, { ...request, target, ...chosen })));
    }
  } catch (error) {
    // A thrown error exits with the code that means "nothing changed".
    if (started.length === 0 || io.signal.aborted) throw error;
    io.stderr(`${formatAnyError(error, io)}\n`);
  }
  const code = await followVolumeOperations(call, started);
  return skipped.length > 0 || started.length < plans.length ? exitCodes.hostFailed : code;
}

export async function cancelVolumeOperations({
  marathon,
  words: [word = ""],
  io,
}: AppCommandContext): Promise<number> {
  const id = absoluteId(word);
  const isSelected = ({ target, apps, volumes }: VolumeOperation): boolean =>
    target === id ||
    volumes.includes(word) ||
    [target.replace(/[#:@].*/, ""), ...apps].some((one) => isWithin(one, id));
  const running = (await fetchVolumeOperations(marathon)).filter(
    (one) => one.state === "running" && isSelected(one),
  );
  if (running.length === 0)
    throw new ProvisionError({
      code: "bad-usage",
      action: `cancel the work on "${word}"`,
      state: "no operation is running on its volumes",
    });
  for (const operation of running) {
    await cancelVolumeOperation(marathon, operation);
    const text = operation.phase === "starting" ? "has already switched to the new copy" : "is canceled";
    io.stdout(
      `${stripControls(`The ${operation.action === "verify" ? "verification" : operation.action} of ${setName(operation.target)} ${text}.`)}\n`,
    );
  }
  return exitCodes.fine;
}
