/** Validates `autoscale`. */
import { isDatabaseApp } from "../../../databases.ts";
import { isPreviewApp } from "../../../preview-label.ts";
import type { Violation } from "../api-error.ts";
import { type AppSpec, isResident, isSingleInstance, portsOf } from "../app.ts";
import { growthThreshold, loadKinds, shrinkAfterRange } from "../autoscale.ts";
import { composeServiceOf } from "../compose-keys.ts";
import { dataMountsOf, declaresSharing, needsExclusiveVolumeAccess } from "../host-volumes.ts";
import { writerConflictOf } from "../writer-conflicts.ts";
import { rangeErrors } from "./bounds.ts";
import { violation, violations } from "./violation.ts";

const path = "/autoscale";
const maxInstances = 10_000;

export function autoscaleViolations(app: AppSpec): readonly Violation[] {
  const { autoscale } = app;
  if (autoscale === undefined) return [];
  const obstacle = reasonCountIsFixed(app);
  if (obstacle !== undefined) return [violation(path, `must be removed: ${obstacle}`)];
  const { min, max, cpus, requests, shrinkAfterSeconds } = autoscale;
  const found = [
    ...violations(`${path}/min`, rangeErrors(min, 1, maxInstances)),
    ...violations(`${path}/max`, rangeErrors(max, min, maxInstances)),
    ...violations(`${path}/shrinkAfterSeconds`, rangeErrors(shrinkAfterSeconds, ...shrinkAfterRange)),
    ...loadKinds.flatMap((kind) =>
      violations(`${path}/${kind}`, rangeErrors(autoscale[kind] ?? 1, 0.01, Number.MAX_SAFE_INTEGER)),
    ),
  ];
  if ((cpus ?? requests) === undefined)
    found.push(violation(path, "needs a target for each instance: set cpus, requests or both"));
  const limit = app.resourceLimits?.cpus;
  if (cpus !== undefined && typeof limit === "number" && cpus * growthThreshold >= limit) {
    const error = `got ${cpus}, but the CPU limit of ${limit} keeps an instance from exceeding that by 10%, so the app would never grow: lower the target or raise the limit`;
    found.push(violation(`${path}/cpus`, error));
  }
  if (requests !== undefined && portsOf(app).length === 0)
    found.push(violation(`${path}/requests`, "counts HTTP requests, but the app has no port: use cpus"));
  return found;
}

function reasonCountIsFixed(app: AppSpec): string | undefined {
  if (app.runToCompletion) return "the app runs to completion";
  if (isDatabaseApp(app)) return "the app is a managed database";
  if (isPreviewApp(app)) return "a preview does not autoscale";
  if (isSingleInstance(app)) return "the app has the label MARATHON_SINGLE_INSTANCE_APP";
  if (isResident(app)) return "each instance has its own persistent volume";
  const conflict = writerConflictOf({ ...app, instances: 2 });
  if (conflict?.database !== undefined)
    return `a second instance would corrupt the ${conflict.database} data in ${conflict.volumes.join(", ")}`;
  const isSole = !declaresSharing(app) && needsExclusiveVolumeAccess({ ...app, instances: 1 });
  if (conflict === undefined && !isSole) return undefined;
  const fix =
    composeServiceOf(app) === undefined
      ? 'add the label PROVISION_SHARED_VOLUMES: "true"'
      : "set deploy.replicas to 2 or more, without update_config.order: stop-first";
  const paths = dataMountsOf(app).map(({ containerPath }) => containerPath);
  return `the app is the only writer of its volume at ${paths.join(" and ")}; if several instances can share it, ${fix}`;
}
