/** Runs a restore of host paths. The apps keep running until the snapshot is on the target host. */
import { isReady } from "../core/instances/readiness.ts";
import { targetOf } from "../core/instances/target.ts";
import { instancesOf } from "../core/state.ts";
import { appsOnHostPaths, type HostPathSet, instancesOnHostPaths } from "../core/volumes/host-path-sets.ts";
import { apiError } from "../model/api-error.ts";
import { isMeantToRun } from "../model/instance.ts";
import { homeOf } from "./choose-host.ts";
import type { OperationContext, OperationResult } from "./operation.ts";
import type { Plan } from "./plan.ts";
import { pullImages, startTimeoutMs, stopTimeoutMs, waitFor } from "./run-replacement.ts";

export async function restoreHostPaths(
  set: HostPathSet,
  { agent, snapshot, isLost }: Plan,
  context: OperationContext,
): Promise<OperationResult> {
  const { agents, engine, clock } = context;
  if (agent === undefined || snapshot === undefined) return {};
  const { key, owner: id, hostPaths } = set;
  const imageProblem = await pullImages(set, agent, context);
  const from = { repositories: await context.repositories(), snapshot: snapshot.id, size: snapshot };
  await agents.run(agent, { step: "fetch", key, ...from }, context);
  const [stoppedAt, apps] = [clock.monotonic(), appsOnHostPaths(engine.state, set)];
  const hold = { kind: "holdHostPaths", id, set, apps: apps.map((app) => app.id) } as const;
  let replaced: readonly string[];
  try {
    context.onProgress({ phase: "stopping" });
    await engine.run({ ...hold, reason: "the app's host paths are being restored" });
    const isStillLost = isLost && (await agents.volumesOn(homeOf(set, await agents.list()))) === undefined;
    const graceMs = 1000 * Math.max(0, ...apps.map((app) => app.taskKillGracePeriodSeconds ?? 0));
    const haveExited = (): boolean =>
      instancesOnHostPaths(engine.state, set).every(({ host }) => isStillLost && host === hostPaths.host);
    const hasStopped = await waitFor(haveExited, graceMs + stopTimeoutMs, context);
    context.signal.throwIfAborted();
    if (!hasStopped)
      throw apiError(
        409,
        `The instances on ${hostPaths.host} did not stop: check them with provision app show`,
      );
    const paths = hostPaths.paths.filter((path) => snapshot.hostPaths?.includes(path));
    // Without the signal: the apps must not start while their files are exchanged.
    ({ replaced } = await agents.run(agent, { step: "place", key, paths }));
  } catch (error) {
    await engine.run(hold).catch(() => undefined);
    await agents.run(agent, { step: "discard", key, volumes: [] }).catch(() => undefined);
    throw error;
  }
  await engine.run({ ...hold, restoredOn: agent.host });
  context.onProgress({ phase: "starting" });
  const lateApp = () =>
    apps.find(({ id, runToCompletion }) => {
      const { state } = engine;
      if (runToCompletion || !state.apps.has(id) || state.exits.has(id)) return false;
      const ready = [...instancesOf(state, id).values()].filter(
        (one) => isMeantToRun(one) && isReady(state, one, clock.monotonic()),
      );
      return ready.length < targetOf(state, id).instances;
    })?.id;
  if (imageProblem === undefined) await waitFor(() => lateApp() === undefined, startTimeoutMs, context);
  const late = lateApp();
  const warning =
    imageProblem ?? (late && `${late} is not ready yet; provision app show ${late} gives the reason`);
  const downtimeMs = warning === undefined ? Math.round(clock.monotonic() - stoppedAt) : undefined;
  return { snapshot: snapshot.id, replaced, downtimeMs, warning };
}
