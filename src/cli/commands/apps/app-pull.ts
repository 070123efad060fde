/** `provision app restart APP --pull`: releases the build that the app's tag names now. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { type App, MarathonRejectedError, marathonSchemas } from "../../../cluster/client/marathon-client.ts";
import { parseAppDetails } from "../../../cluster/operations/apps/app-details.ts";
import { keptBuildWarning } from "../../../cluster/operations/apps/builds.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { defaultDeploymentTimeoutSeconds, exitCodeOf, followDeployment } from "./app-follow.ts";
import { reportImagePullResult } from "./app-stale.ts";
import { forceQuery } from "./app-warnings.ts";
import { pullPinnedTag } from "./pin-images.ts";

export async function restartWithPull(call: AppCommandContext, app: App): Promise<number> {
  const details = parseAppDetails(app);
  // Marathon's own pull rejects a stopped app.
  const image = app.instances === 0 ? undefined : await pullPinnedTag(call, app);
  const isMoved = image !== undefined && image !== details?.container?.docker?.image;
  const route = image === undefined ? "/pull" : isMoved ? "" : "/restart";
  const { container } = app as { container?: { docker?: object } };
  const body = { container: { ...container, docker: { ...container?.docker, image } } };
  const action = `pull the image of ${app.id}`;
  const started = await call.marathon
    .ask(`/v2/apps${encodeURI(app.id)}${route}?${forceQuery(call)}`, marathonSchemas.started, {
      action,
      isChange: true,
      ...(isMoved ? { method: "PUT", body } : { method: "POST" }),
    })
    .catch((error: unknown) => {
      if (!(error instanceof MarathonRejectedError && [404, 405].includes(error.status))) throw error;
      const fix = "upgrade the cluster with provision INVENTORY, or deploy the app with forcePullImage: true";
      const state = "this Marathon version does not support --pull";
      throw new ProvisionError({ code: "marathon-refused", action, state, fix });
    });
  const defaultSeconds = defaultDeploymentTimeoutSeconds + (details?.preDeploy?.timeoutSeconds ?? 0);
  const result = await followDeployment({ ...call, defaultSeconds }, { started, ids: [app.id] });
  if (result === exitCodes.fine) await reportImagePullResult(call, app);
  else if (!details?.container?.docker?.image.includes("@"))
    call.io.stderr(stripControls(`warning: ${keptBuildWarning(app.id)}\n`));
  return exitCodeOf(result);
}
