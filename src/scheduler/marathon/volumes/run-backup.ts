/** Runs a backup or a verification, on the agent that has the volumes. */
import { randomUUID } from "node:crypto";
import { mapSecrets } from "../../mesos/protocol/task-secrets.ts";
import { instancesOnHostPaths, isHostPathSet } from "../core/volumes/host-path-sets.ts";
import { usersOf } from "../core/volumes/reservations.ts";
import { type VolumeSet, volumesInSet } from "../core/volumes/volume-sets.ts";
import { apiError } from "../model/api-error.ts";
import { backupLabels } from "../model/backup-labels.ts";
import { instanceIdOf, isMeantToRun } from "../model/instance.ts";
import { appToVerify, maxPauseSecondsOf } from "./backup-policy.ts";
import type { OperationContext, OperationResult } from "./operation.ts";
import { requireSource } from "./plan-operations.ts";
import { requireStillReplaced } from "./replaced-sets.ts";
import { isSnapshotOf, tagsOf } from "./snapshots.ts";
import { trialTaskOf } from "./trial-task.ts";

export const existingVolumesOf = (set: VolumeSet, { role }: OperationContext) => ({
  key: set.key,
  role,
  volumes: volumesInSet(set).map(({ id, containerPath: name }) => ({ id, name })),
  hostPaths: set.hostPaths && {
    paths: [...set.hostPaths.paths],
    taskIdPrefixes: set.apps.map(({ id }) => instanceIdOf(id, "")),
  },
});

export async function runBackup(set: VolumeSet, context: OperationContext): Promise<OperationResult> {
  const { agents } = context;
  const agent = await requireSource(set, await agents.list(), agents);
  const result = await agents.run(
    agent,
    {
      step: "backup",
      ...existingVolumesOf(set, context),
      repositories: await context.repositories(),
      series: set.key,
      tags: [...tagsOf(set)],
      commands: commandsOf(set, context),
      maxPauseSeconds: maxPauseSecondsOf(set),
    },
    context,
  );
  if (set.isReplaced) requireStillReplaced(context.engine.state, set);
  const { copyProblem } = result;
  return { ...result, warning: copyProblem && `the snapshot has only one copy: ${copyProblem}` };
}

/** Each app's command runs in one of its instances. An app that has none on the volumes is not writing to them. */
function commandsOf(set: VolumeSet, { engine }: OperationContext): { taskId: string; command: string }[] {
  const users = isHostPathSet(set)
    ? instancesOnHostPaths(engine.state, set).filter(({ host }) => host === set.hostPaths.host)
    : set.reservations.flatMap((one) => usersOf(engine.state, one));
  const instances = users.filter(isMeantToRun);
  return set.apps.flatMap(({ id, labels: { [backupLabels.command]: command } }) => {
    const own = instances.filter(({ appId }) => appId === id);
    const instance = own.find(({ condition }) => condition === "running") ?? own[0];
    return command === undefined || instance === undefined ? [] : { taskId: instance.id, command };
  });
}

export async function runVerification(set: VolumeSet, context: OperationContext): Promise<OperationResult> {
  const { agents, engine } = context;
  const agent = await requireSource(set, await agents.list(), agents);
  const snapshots = await context.snapshots([set]);
  const snapshot = snapshots.findLast(
    (one) =>
      isSnapshotOf(set, one) &&
      one.instance === set.instance &&
      one.host === set.hostPaths?.host &&
      !one.isOfReplaced,
  );
  if (snapshot === undefined)
    throw apiError(
      404,
      `The repository has no snapshot of ${set.key}: take one with provision volume backup`,
    );
  const lacking = volumesInSet(set).find(({ containerPath }) => !snapshot.volumes.includes(containerPath));
  if (lacking !== undefined)
    throw apiError(
      409,
      `The newest snapshot lacks the volume "${lacking.containerPath}": take one with provision volume backup`,
    );
  const volumes = volumesInSet(set).map(({ containerPath: name }) => ({ name, id: randomUUID() }));
  const app = appToVerify(set);
  const task = app && mapSecrets(trialTaskOf(app, agent, volumes), context.resolveSecret);
  const framework = { ...context.framework, id: { value: engine.state.frameworkId ?? "" } };
  await agents.run(
    agent,
    {
      step: "verify",
      key: set.key,
      repositories: await context.repositories(),
      snapshot: snapshot.id,
      size: snapshot,
      volumes,
      trial: task && { task, framework },
    },
    context,
  );
  const check = task === undefined ? "files" : task.health_check === undefined ? "start" : "command";
  return { snapshot: snapshot.id, check };
}
