/** Labels the task of an app's instance. Job runs and backup trials start from the same definition, and get none of these. */

import { isComposeService } from "../../../compose-service-label.ts";
import { filesKeyLabel } from "../../../mesos/protocol/kept-files.ts";
import { confirmRunningLabel } from "../../../mesos/protocol/running-mark.ts";
import type { TaskInfo } from "../../../mesos/protocol/task.ts";
import type { AppDefinition } from "../../model/app.ts";
import { filesKeyOf } from "../instances/kept-files.ts";
import type { MarathonState } from "../state.ts";

/** A health check is evidence enough, except at the end of a canary's hold and for a service's clean exit. */
const needsConfirmation = (app: AppDefinition): boolean =>
  !app.runToCompletion &&
  (app.healthChecks.length === 0 || app.upgradeStrategy.canary !== undefined || isComposeService(app));

export function withRestartLabels(task: TaskInfo, state: MarathonState, app: AppDefinition): TaskInfo {
  if (state.settings.isUpstreamMesos) return task;
  const labels = [...(task.labels?.labels ?? [])];
  if (needsConfirmation(app)) labels.push({ key: confirmRunningLabel, value: "true" });
  const filesKey = filesKeyOf(state, app);
  if (filesKey !== undefined) labels.push({ key: filesKeyLabel, value: filesKey });
  return labels.length === 0 ? task : { ...task, labels: { labels } };
}
