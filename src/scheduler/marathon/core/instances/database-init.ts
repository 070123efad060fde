/** Marathon's side of a database's first start: the wait for it, and the failure if it breaks off. The agent watches the directory. */
import { type DatabaseInit, halfMadeText, initializedLabel } from "../../../mesos/protocol/database-init.ts";
import type { AppSpec } from "../../model/app.ts";
import { composeServiceOf } from "../../model/compose-keys.ts";
import { databaseMountsOf, isServerAmong } from "../../model/database-volumes.ts";
import type { Deployment } from "../../model/deployment.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import { parentOf } from "../../model/path-id.ts";
import type { Draft } from "../draft.ts";
import { instancesOf, type MarathonState } from "../state.ts";
import { deploymentOf } from "./target.ts";

/** Returns what the agent must watch, if the app is the server of a database that has init scripts. */
export function databaseInitFor({ apps }: MarathonState, app: AppSpec): DatabaseInit | undefined {
  const mounts = app.runToCompletion ? [] : databaseMountsOf(app).filter(({ engine }) => engine.init);
  const { init, programs = [], port = 0 } = mounts[0]?.engine ?? {};
  if (init === undefined || !isServerAmong(app, [...apps.values()])) return undefined;
  return {
    engine: init,
    programs: [...programs],
    port,
    paths: mounts.map(({ containerPath }) => containerPath),
  };
}

export const isInitializing = (instance: Instance): boolean =>
  instance.isInitializing === true && instance.condition === "running" && isMeantToRun(instance);

/** True while no deadline of the current step applies. Its other apps may be waiting for the database too. */
export const awaitsDatabaseInit = (state: MarathonState, { steps, currentStep }: Deployment): boolean =>
  steps[currentStep]?.some(({ app }) => [...instancesOf(state, app).values()].some(isInitializing)) === true;

/** Starts the step's deadlines again, once the instance has initialized its database. */
export function restartDeadlines(draft: Draft, { appId }: Instance): void {
  const deployment = deploymentOf(draft.state, appId);
  if (deployment === undefined || deployment.pausedAfterMs !== undefined) return;
  draft.putDeployment({ ...deployment, since: draft.monotonic, stepStartedAt: draft.date });
}

export const isHalfMadeMessage = (message: string | undefined): boolean =>
  message?.includes(halfMadeText) === true;

/** Adds the ways to start over and to go on to the message of a task that met a half-made database. */
export function withStartOverAdvice(app: AppSpec | undefined, { host }: Instance, message: string): string {
  if (app === undefined) return message;
  const removals = databaseMountsOf(app).map(({ kind, source, subPath }) => {
    if (kind === "host") return `empty ${source} on ${host}`;
    if (subPath !== undefined)
      return `empty ${subPath} in the volume ${source} (provision volume list --json has its path)`;
    return `run provision volume rm ${kind === "group" ? `${parentOf(app.id)}:${source}` : app.id} --allow-data-loss`;
  });
  const place = composeServiceOf(app) === undefined ? "labels" : "x-provision.labels";
  const startOver = `To start over, fix the cause, ${[...new Set(removals)].join(", ")}, and deploy again`;
  return `${message}. ${startOver}. To use the data as it is, add ${initializedLabel}: "true" to ${place}`;
}

/** Fails the app's deployment at once, because no further instance can start. */
export function failForHalfMade(
  draft: Draft,
  { appId: app, id, agentId, host }: Instance,
  message: string,
): void {
  const deployment = deploymentOf(draft.state, app);
  if (deployment === undefined || deployment.failure !== undefined) return;
  const failure = { app, reason: `${app} failed on ${host}: ${message}`, instance: { id, agentId, host } };
  draft.putDeployment({ ...deployment, failure });
}
