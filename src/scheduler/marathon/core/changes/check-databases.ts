/** Keeps the app of a managed database a single client without data of its own. Every change passes here. */
import { parseBooleanLabel } from "../../../boolean-label.ts";
import { isDatabaseApp } from "../../../databases.ts";
import { ApiError } from "../../model/api-error.ts";
import { type AppSpec, proxyLabelsOf } from "../../model/app.ts";
import type { Draft } from "../draft.ts";
import type { AppsAndGroupsChange } from "./root-change.ts";

/** Throws ApiError 422, except for the revert of a deployment, which must always be possible. */
export function checkDatabaseApps(draft: Draft, apps: AppsAndGroupsChange["apps"], isRevert: boolean): void {
  for (const [id, wanted] of apps) {
    if (wanted === undefined) continue;
    const before = draft.state.apps.get(id);
    if (isDatabaseApp(wanted.spec)) {
      const obstacle = isRevert ? undefined : obstacleIn(wanted.spec);
      if (obstacle === undefined) continue;
      const message = `${id} is a managed database, which runs on the database hosts, so it cannot have ${obstacle}. Remove that setting`;
      throw new ApiError(422, { message, details: [] });
    }
    if (before === undefined || !isDatabaseApp(before)) continue;
    if (wanted.configVersion !== undefined && !isRevert) {
      const message = `${id} was a container in that version, so its clients would return to its data from before the import. Deploy that version's code with x-provision.database instead`;
      throw new ApiError(422, { message, details: [] });
    }
    draft.warnings.push(
      `${id} is no longer a managed database: the service now uses the data in its old volume, if it has one, without the changes since the import. The managed database is kept`,
    );
  }
}

function obstacleIn(app: AppSpec): string | undefined {
  if (app.instances > 1) return "more than one instance";
  if (app.autoscale !== undefined) return "autoscale";
  if (app.upgradeStrategy.canary !== undefined) return "a canary";
  // Init scripts arrive as secret files or read-only host paths.
  const volume = app.container?.volumes.find(
    (one) => !("secret" in one || ("hostPath" in one && one.mode === "RO")),
  );
  if (volume !== undefined) return `a volume (${volume.containerPath})`;
  // All databases share one HAProxy backend, and have no service port.
  const label = Object.entries(proxyLabelsOf(app.labels)).find(
    ([name, value]) => !name.endsWith("_ENABLED") || parseBooleanLabel(value) !== false,
  );
  return label && `the label ${label[0]}`;
}
