/** Runs a move or a restore. The apps keep running until the copy is nearly or entirely complete. */
import { randomUUID } from "node:crypto";
import { pause } from "../../../base/time/timers.ts";
import { copySuffixOf, volumeTransferPath } from "../../mesos/protocol/volume-work.ts";
import { isReady } from "../core/instances/readiness.ts";
import { targetOf } from "../core/instances/target.ts";
import type { MarathonState } from "../core/state.ts";
import { activeReservations, nextOrdinal, reservationsOf, usersOf } from "../core/volumes/reservations.ts";
import { type VolumeSet, volumeIdsOf } from "../core/volumes/volume-sets.ts";
import { ensureImageOn } from "../driver/inspect-on-agents.ts";
import { ApiError, apiError } from "../model/api-error.ts";
import { instanceIdOf, isMeantToRun } from "../model/instance.ts";
import {
  isWrittenOff,
  type LocalVolume,
  noAmounts,
  type Reservation,
  volumeIdOf,
} from "../model/reservation.ts";
import type { Agent } from "./agent-client.ts";
import { homeOf } from "./choose-host.ts";
import type { OperationContext, OperationResult } from "./operation.ts";
import type { Plan, PlannedCopy } from "./plan.ts";
import { requireSource } from "./plan-operations.ts";
import { requireStillReplaced } from "./replaced-sets.ts";
import { existingVolumesOf } from "./run-backup.ts";

const pollMs = 100;
/** Added to the apps' grace periods. It covers draining, and Mesos's timeout for an agent that dies meanwhile. */
export const stopTimeoutMs = 180_000;
export const startTimeoutMs = 120_000;

export async function runReplacement(plan: Plan, context: OperationContext): Promise<OperationResult> {
  const { action, set, agent, snapshot, source } = plan;
  const { agents, engine, clock, signal } = context;
  if (agent === undefined || (plan.copies ?? plan.kept) === undefined) return {};
  const imageProblem = await pullImages(set, agent, context);
  // A restore goes on, because the image may come back only with the next deployment.
  if (imageProblem !== undefined && action === "move") throw apiError(409, imageProblem);
  const copies = (plan.copies ?? []).map((copy) => ({
    ...copy,
    id: volumeIdOf(set.owner, copy.containerPath, copySuffixOf(randomUUID())),
  }));
  const sealed = { key: set.key, volumes: copies.map(({ id, source }) => ({ id, name: source })) };
  const seal = async (): Promise<void> =>
    void (await agents.run(agent, { step: "seal", ...sealed }, context));
  let mayBeStored = false;
  let stoppedAt: number;
  try {
    const finishMove =
      action === "move" ? await startTransfer(set, { agent, key: set.key }, context) : undefined;
    if (source !== undefined) {
      await awaitUnused(source, context);
      // Its own key, so that the copy does not displace other work on the replaced volumes.
      const sending = { ...source, key: `${source.key} to ${set.key}` };
      const finish = await startTransfer(sending, { agent, key: set.key }, context);
      await finish();
      requireStillReplaced(engine.state, source);
      await seal();
    }
    if (snapshot !== undefined) {
      const from = { repositories: await context.repositories(), snapshot: snapshot.id, size: snapshot };
      await agents.run(agent, { step: "fetch", key: set.key, ...from }, context);
      await seal();
    }
    stoppedAt = clock.monotonic();
    const abandonsTasks = await stopApps(plan, context);
    await finishMove?.().then(seal);
    signal.throwIfAborted();
    const next = nextReservations({ ...plan, agent, copies }, engine.state);
    const isRestore = action === "restore";
    mayBeStored = true;
    await engine.run({ kind: "replaceVolumes", id: set.owner, set, next, abandonsTasks, isRestore });
  } catch (error) {
    // After a store failure, the next leader may find the commit, and would need the copy.
    if (mayBeStored && !(error instanceof ApiError && error.status < 500)) throw error;
    await engine.run({ kind: "holdVolumes", id: set.owner, set }).catch(() => undefined);
    await agents.run(agent, { step: "discard", ...sealed }).catch(() => undefined);
    throw error;
  }
  const warning = imageProblem ?? (await awaitApps(set, context));
  const downtimeMs = warning === undefined ? Math.round(clock.monotonic() - stoppedAt) : undefined;
  return {
    snapshot: snapshot?.id,
    replaced: set.reservations.some(isWrittenOff) ? [] : volumeIdsOf(set),
    downtimeMs,
    warning,
  };
}

/** Returns the problem with the first image that the agent cannot get. */
export async function pullImages(
  set: VolumeSet,
  agent: Agent,
  context: OperationContext,
): Promise<string | undefined> {
  for (const { id, container, secrets, instances } of set.apps) {
    if (container?.docker === undefined || instances === 0) continue;
    context.onProgress({ phase: "pulling" });
    const { image, pullConfig, parameters } = container.docker;
    const platform = parameters.findLast(({ key }) => key === "platform")?.value;
    const name = pullConfig && secrets?.[pullConfig.secret]?.source;
    const { value } = name ? context.resolveSecret({ reference: { name } }) : {};
    const config = name && value ? { reference: { name }, value } : undefined;
    const problem = await ensureImageOn(
      agent,
      { image, platform, config, tls: context.agents.tls },
      context.signal,
    );
    context.signal.throwIfAborted();
    if (problem !== undefined) return `${agent.host} cannot get the image of ${id}: ${problem}`;
  }
  return undefined;
}

/** A host that has just returned is still stopping the old task. If that does not exit, the copy's last pass says so. */
async function awaitUnused(set: VolumeSet, context: OperationContext): Promise<void> {
  const { agents } = context;
  const [home, ids] = [homeOf(set, await agents.list()), volumeIdsOf(set)];
  const isUnused = async (): Promise<boolean> =>
    !(await agents.volumesOn(home))?.some(({ id, taskId }) => ids.includes(id) && taskId !== undefined);
  await waitFor(isUnused, stopTimeoutMs, context);
}

/** Copies the volumes while their apps run. Returns the last pass, for when they have stopped. */
async function startTransfer(
  set: VolumeSet,
  { agent: target, key }: { readonly agent: Agent; readonly key: string },
  context: OperationContext,
): Promise<() => Promise<unknown>> {
  const { agents } = context;
  const source = await requireSource(set, await agents.list(), agents);
  const existing = existingVolumesOf(set, context);
  context.onProgress({ phase: "preparing" });
  const size = await agents.run(source, { step: "measure", ...existing }, context);
  const { token } = await agents.run(target, { step: "receive", key, size }, context);
  const send = {
    step: "send",
    ...existing,
    size,
    token,
    url: agents.urlOf(target, volumeTransferPath),
  } as const;
  const { changedSince } = await agents.run(source, send, context);
  return () => agents.run(source, { ...send, changedSince }, context);
}

/** Stops the instances on the volumes. Returns true if their host is lost, so that there is no waiting for them. */
async function stopApps({ action, set, isLost }: Plan, context: OperationContext): Promise<boolean> {
  const { engine, agents } = context;
  const isStillLost =
    isLost === true && (await agents.volumesOn(homeOf(set, await agents.list()))) === undefined;
  context.onProgress({ phase: "stopping" });
  const reason = `the app's volume is being ${action === "move" ? "moved" : "restored"}`;
  await engine.run({ kind: "holdVolumes", id: set.owner, set, reason });
  if (isStillLost) return true;
  const graceMs = 1000 * Math.max(0, ...set.apps.map((app) => app.taskKillGracePeriodSeconds ?? 0));
  const haveExited = (): boolean => set.reservations.every((one) => usersOf(engine.state, one).length === 0);
  if (await waitFor(haveExited, graceMs + stopTimeoutMs, context)) return false;
  context.signal.throwIfAborted();
  throw apiError(
    409,
    `The instances on ${set.reservations[0]?.host} did not stop: check them with provision app show`,
  );
}

function nextReservations(
  { set, agent, copies, kept }: Plan & { readonly agent: Agent; readonly copies: readonly PlannedCopy[] },
  state: MarathonState,
): readonly Reservation[] {
  const { owner, instance } = set;
  // Of several group volumes with one name, the one with the lowest ordinal is used.
  const ordinalOf = (volumes: readonly LocalVolume[], index: number): number =>
    instance ??
    set.reservations.find((one) => one.volumes[0]?.containerPath === volumes[0]?.containerPath)?.ordinal ??
    nextOrdinal(state, owner) + index;
  if (kept !== undefined)
    return kept.map((planned, index) => {
      const reservation = reservationsOf(state, owner).find(({ id }) => id === planned.id) ?? planned;
      const volumes = planned.volumes.map((one): LocalVolume => ({ ...one, status: "ready" }));
      return { ...reservation, volumes, ordinal: ordinalOf(volumes, index) };
    });
  const arriving = copies.map(({ source: _, ...volume }): LocalVolume => ({ ...volume, status: "arriving" }));
  return (instance === undefined ? arriving.map((one) => [one]) : [arriving]).map((volumes, index) => ({
    id: instanceIdOf(owner, randomUUID()),
    appId: owner,
    ordinal: ordinalOf(volumes, index),
    agentId: agent.id,
    host: agent.host,
    attributes: agent.attributes,
    volumes,
    reserved: noAmounts,
  }));
}

/** Waits until the volumes exist and each app that should run on them has a ready instance. Returns the problem, if any. */
async function awaitApps(
  { owner, instance, apps }: VolumeSet,
  context: OperationContext,
): Promise<string | undefined> {
  const { engine, clock } = context;
  context.onProgress({ phase: "starting" });
  const problem = (): string | undefined => {
    const { state } = engine;
    const own = reservationsOf(state, owner).filter(
      ({ ordinal }) => instance === undefined || ordinal === instance,
    );
    const arriving = own.find(({ volumes }) => volumes.some(({ status }) => status === "arriving"));
    if (arriving !== undefined) return `${arriving.host} has not offered room for the volume yet`;
    if (instance !== undefined && !activeReservations(state, owner).some((one) => own.includes(one)))
      return undefined;
    const ready = own
      .flatMap((one) => usersOf(state, one))
      .filter((one) => isMeantToRun(one) && isReady(state, one, clock.monotonic()));
    const late = apps.find(
      ({ id, runToCompletion }) =>
        !runToCompletion &&
        !state.exits.has(id) &&
        targetOf(state, id).instances > 0 &&
        !ready.some(({ appId }) => appId === id),
    );
    return late && `${late.id} is not ready yet; provision app show ${late.id} gives the reason`;
  };
  await waitFor(() => problem() === undefined, startTimeoutMs, context);
  return problem();
}

/** Returns false at the timeout, or when the operation is canceled. */
export async function waitFor(
  isDone: () => boolean | Promise<boolean>,
  timeoutMs: number,
  { clock, signal }: OperationContext,
): Promise<boolean> {
  const deadline = clock.monotonic() + timeoutMs;
  while (!(await isDone())) {
    if (signal.aborted || clock.monotonic() >= deadline) return false;
    await pause(pollMs, signal);
  }
  return true;
}
