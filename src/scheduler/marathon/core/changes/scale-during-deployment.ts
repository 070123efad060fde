/**
 * Handles a forced scale request during a deployment that can fail or that starts or stops canaries. The deployment
 * continues with the new instance count, and keeps its elapsed time and failure count. If scaling canceled the
 * deployment instead, an autoscaler could leave a broken definition in place with no failure reported.
 */
import { compact } from "../../../../base/data/compact.ts";
import { type AppDefinition, type AppId, isSameSpec, metadataFields, type Version } from "../../model/app.ts";
import { appStepsOf, type Deployment, type DeploymentAction } from "../../model/deployment.ts";
import { deploymentLimitsOf } from "../instances/readiness.ts";
import { deploymentOf } from "../instances/target.ts";
import { definitionOf, type MarathonState } from "../state.ts";
import type { AppsAndGroupsChange, WantedApp } from "./root-change.ts";

type InstanceCounts = ReadonlyMap<AppId, number>;

/**
 * Returns the running deployments that continue despite this forced scale request, each with its apps' new instance
 * counts. Empty if the request does more than scale.
 */
export function deploymentsContinuedByScale(
  state: MarathonState,
  change: AppsAndGroupsChange,
): ReadonlyMap<Deployment, InstanceCounts> {
  const found = new Map<Deployment, Map<AppId, number>>();
  if (!change.force || change.reverts !== undefined) return found;
  for (const [id, wanted] of change.apps) {
    if (wanted === undefined || !isScale(state.apps.get(id), wanted)) return new Map();
    const deployment = deploymentOf(state, id);
    if (deployment === undefined) continue;
    // Do not continue a deployment whose app is scaled to zero: the app's step would complete at once, and its
    // dependents would proceed.
    if (wanted.spec.instances === 0 && hasPendingAction(deployment, id)) return new Map();
    found.getOrInsert(deployment, new Map()).set(id, wanted.spec.instances);
  }
  const continues = (one: Deployment): boolean => hasCanaries(one) || isReleaseThatCanFail(state, one);
  return [...found.keys()].every(continues) ? found : new Map();
}

/** True if the deployment starts or stops canaries. If it were canceled, they would keep serving. */
const hasCanaries = ({ canaries, changes }: Deployment): boolean =>
  canaries !== undefined || changes.some(({ dropsCanaries }) => dropsCanaries === true);

export const isScalingField = (key: string): boolean => key === "instances" || metadataFields.includes(key);

const isScale = (
  app: AppDefinition | undefined,
  { spec, restart, isDescribed, isAtRest }: WantedApp,
): boolean =>
  app !== undefined &&
  restart !== "always" &&
  isDescribed !== true &&
  isAtRest !== true &&
  isSameSpec(app, { ...app, ...spec }, isScalingField);

const hasPendingAction = (deployment: Deployment, id: AppId): boolean =>
  appStepsOf(deployment, id)?.actions.some(({ step }) => step >= deployment.currentStep) === true;

function isReleaseThatCanFail(state: MarathonState, { changes, steps }: Deployment): boolean {
  const pairs = changes.flatMap(({ app, from, worked = from, to }) => {
    const after = definitionOf(state, app, to);
    return after === undefined ? [] : [{ before: definitionOf(state, app, worked), after }];
  });
  const isRelease =
    steps.flat().some(({ action }) => action === "RestartApplication") ||
    pairs.some(({ before, after }) => before === undefined || !isSameSpec(before, after, isScalingField));
  return (
    isRelease &&
    pairs.some(({ after }) => Object.values(deploymentLimitsOf(state, after)).some((one) => one > 0))
  );
}

/**
 * Applies new instance counts to a running deployment. All of its apps get the new version, because failures are
 * recorded by version.
 */
export function rescaleRunningDeployment(
  state: MarathonState,
  deployment: Deployment,
  counts: InstanceCounts,
  version: Version,
): { readonly deployment: Deployment; readonly apps: readonly AppDefinition[] } {
  const apps = deployment.changes.flatMap(({ app: id, to }) => {
    const app = definitionOf(state, id, to);
    if (app === undefined) return [];
    const instances = counts.get(id) ?? app.instances;
    const lastScalingAt = instances === app.instances ? app.lastScalingAt : version;
    return [{ ...app, instances, version, lastScalingAt, givenUp: app.version }];
  });
  const changes = deployment.changes.map((change) => {
    const scaledTo = counts.get(change.app);
    if (change.to === undefined) return change;
    return { ...change, to: version, ...compact({ scaledTo }) };
  });
  // Apps whose step is already over are scaled at once too, and a final step waits for them.
  const again = [...counts.keys()]
    .filter((app) => !hasPendingAction(deployment, app))
    .map((app): DeploymentAction => ({ action: "ScaleApplication", app }));
  const steps = again.length === 0 ? deployment.steps : [...deployment.steps, again];
  return { deployment: { ...deployment, version, changes, steps }, apps };
}
