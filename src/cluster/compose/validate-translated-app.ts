/** Runs Marathon's parser and validator, so that their errors are reported with the others, and without a cluster. Pure. */

import type { JsonObject } from "../../base/data/json.ts";
import { invalidProxyLabels } from "../../scheduler/haproxy-bridge/label-problems.ts";
import { ApiError, type Violation } from "../../scheduler/marathon/model/api-error.ts";
import type { AppSpec } from "../../scheduler/marathon/model/app.ts";
import { applyUpdate } from "../../scheduler/marathon/model/app-update.ts";
import { parseAppUpdate } from "../../scheduler/marathon/model/parse/parse-app.ts";
import { validateApp } from "../../scheduler/marathon/model/validate/validate-app.ts";
import { ineffectiveViolations } from "../../scheduler/marathon/model/validate/validate-effect.ts";
import { previewLabel } from "../../scheduler/preview-label.ts";
import type { ServiceContext } from "./translation.ts";

/** The Compose keys behind the fields that can be invalid. */
const origins: readonly (readonly [path: string, key: string])[] = [
  ["/container/docker/image", "image"],
  ["/container/volumes", "volumes"],
  ["/container/portMappings", "ports"],
  ["/env", "environment"],
  ["/args", "command"],
  ["/healthChecks", "healthcheck"],
  ["/autoscale", "x-provision.autoscale"],
  ["/instances", "deploy.replicas"],
  ["/resourceLimits", "deploy.resources"],
  ["/taskKillGracePeriodSeconds", "stop_grace_period"],
  ["/constraints", "x-provision.constraints"],
  ["/labels", "x-provision.labels"],
  ["/upgradeStrategy", "x-provision"],
];

function labelsKeyOf({ service, settings: { labels } }: ServiceContext, label: string): string {
  const isInDeploy =
    label === ""
      ? service.deploy?.labels && !labels
      : Object.hasOwn(service.deploy?.labels ?? {}, label) && !Object.hasOwn(labels ?? {}, label);
  return isInDeploy ? "deploy.labels" : "x-provision.labels";
}

/** Returns the parsed app, or undefined if it is invalid. */
export function validateTranslatedApp(context: ServiceContext, app: JsonObject): AppSpec | undefined {
  const { appId, facts, reject } = context;
  try {
    const spec = applyUpdate(appId, undefined, parseAppUpdate(app, []));
    const invalid = invalidProxyLabels(spec.labels);
    for (const { label, problem } of invalid) reject(labelsKeyOf(context, label), `${label}: ${problem}`);
    validateApp(spec);
    const labels =
      facts.previewId === undefined ? spec.labels : { ...spec.labels, [previewLabel]: facts.previewId };
    for (const { path, errors } of invalid.length > 0 ? [] : ineffectiveViolations({ ...spec, labels })) {
      const [, field, name = ""] = path.split("/");
      const key = field === "labels" ? labelsKeyOf(context, name) : `x-provision.${field}`;
      reject(name === "" ? key : `${key}.${name}`, errors.join("; "));
    }
    return spec;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    for (const { path, errors } of error.body["details"] as unknown as readonly Violation[]) {
      const key = origins.find(([prefix]) => path.startsWith(prefix))?.[1] ?? "";
      reject(key, `Marathon rejects ${path} of ${appId}: ${errors.join("; ")}`);
    }
    return undefined;
  }
}
