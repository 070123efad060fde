/** Explains why an app's instances must not move: permanently, or for now. Pure. */
import { isComposeService } from "../../../compose-service-label.ts";
import { isPreviewApp } from "../../../preview-label.ts";
import { stoppingReason } from "../../../rebalance-report.ts";
import { type AppDefinition, externalVolumesOf, isResident, portsOf } from "../../model/app.ts";
import { usesGroupVolumes } from "../../model/group-volumes.ts";
import { writableVolumes } from "../../model/host-volumes.ts";
import { type Instance, isMeantToRun } from "../../model/instance.ts";
import { parentOf } from "../../model/path-id.ts";
import { isHealthy } from "../instances/readiness.ts";
import { isAgentSilent } from "../instances/silent-agents.ts";
import { dataPathsOf } from "../projects/host-path-agents.ts";
import { instancesOf, type MarathonState } from "../state.ts";

export function reasonToStay(state: MarathonState, app: AppDefinition): string | undefined {
  const { minimumHealthCapacity, maximumOverCapacity } = app.upgradeStrategy;
  if (app.runToCompletion) return "it runs to completion";
  if (isResident(app) || usesGroupVolumes(app) || externalVolumesOf(app).length > 0) return "it has a volume";
  if (writableVolumes(app).length > 0) return "it has a writable volume";
  if (dataPathsOf(state, app).length > 0) return "it reads files that its project writes on the host";
  if (minimumHealthCapacity === 0 || (minimumHealthCapacity < 1 && maximumOverCapacity === 0))
    return "it stops an instance before it starts the next";
  if (isPreviewApp(app)) return "it belongs to a preview";
  // The agent reports whether a Compose service listens on its ports.
  const isChecked = app.healthChecks.length + app.readinessChecks.length > 0 || isComposeService(app);
  return isChecked || portsOf(app).length === 0
    ? undefined
    : "it has no health check, so requests could fail";
}

/** Returns why a move of the app cannot go on. The move's own new instance is ignored. */
export function disturbanceOf(state: MarathonState, app: AppDefinition): string | undefined {
  if (state.deploying.has(app.id)) return "it is being deployed";
  const staying = [...instancesOf(state, app.id).values()].filter(
    (one) => isMeantToRun(one) && one.replaces === undefined,
  );
  if (staying.some(({ isToBeReplaced }) => isToBeReplaced)) return "an instance is being replaced";
  const isLost = ({ condition, agentId }: Instance): boolean =>
    condition !== "running" || isAgentSilent(state, agentId);
  return staying.length !== app.instances || staying.some(isLost)
    ? "not all of its instances are running"
    : undefined;
}

/** Returns why the app's next move cannot start yet. */
export function reasonToWait(state: MarathonState, app: AppDefinition): string | undefined {
  const disturbance = disturbanceOf(state, app);
  if (disturbance !== undefined) return disturbance;
  if (isComposeService(app) && [...state.deploying.keys()].some((id) => parentOf(id) === parentOf(app.id)))
    return "its project is being deployed";
  const all = [...instancesOf(state, app.id).values()];
  if (!all.every(isMeantToRun)) return stoppingReason;
  return all.every((one) => isHealthy(state, one)) ? undefined : "not all of its instances are healthy";
}
