/** Finds the effects of a Compose deployment that need confirmation. */
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import type { App } from "../../../cluster/client/marathon-client.ts";
import { mountedVolumes } from "../../../cluster/compose/plan-storage.ts";
import { cleanerSuffix } from "../../../cluster/compose/preview/preparation-apps.ts";
import type { Translation } from "../../../cluster/compose/translation.ts";
import { composeServiceLabel } from "../../../scheduler/compose-service-label.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { isPreviewApp } from "../../../scheduler/preview-label.ts";
import type { DatabasePlan } from "../databases/deploy-databases.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";
import { warn, warnOfDetachedData } from "./app-warnings.ts";

interface ProjectChange {
  readonly translation: Translation;
  readonly databases: DatabasePlan;
  /** All apps of the cluster, before the deployment. */
  readonly apps: readonly App[];
}

/** Prints a warning for each risk, and returns the risks. */
export function warnOfProjectRisks(call: AppCommandContext, change: ProjectChange): readonly string[] {
  return [
    warnOfReplacedApps(call, change),
    warnOfUnusedVolumes(call, change),
    change.databases.warnings.flatMap((text) =>
      warn(call, text, "start a database service without its data"),
    ),
  ].flat();
}

/** The group may hold a removed service, a disabled profile, or unrelated apps that happen to have the project's name. */
function warnOfReplacedApps(
  call: AppCommandContext,
  { translation: { id, group }, apps }: ProjectChange,
): readonly string[] {
  const listed = new Set(group.apps.map((app) => app["id"]));
  const members = apps.filter((app) => parentOf(app.id) === id);
  // An interrupted deploy of a preview may have left its one-shot apps.
  const destroyed = members.filter(
    (app) => !listed.has(app.id) && !(isPreviewApp(app) && app.id.endsWith(cleanerSuffix)),
  );
  const overwritten = members.filter((app) => listed.has(app.id) && !(composeServiceLabel in app.labels));
  const names = (some: readonly App[]): string =>
    joinTruncated(
      some.map((app) => app.id),
      10,
    );
  const effects = [
    { verb: "destroy", apps: destroyed, reason: "the project does not list" },
    { verb: "replace", apps: overwritten, reason: "did not come from a Compose file" },
  ].filter(({ apps }) => apps.length > 0);
  if (effects.length === 0) return [];
  const text = effects
    .map(({ verb, apps, reason }) => `${verb}s ${names(apps)}, which ${reason}`)
    .join(", and ");
  warn(call, `this deployment ${text}. Volumes are kept. To deploy beside ${id}, use --project-name.`);
  return effects.map(({ verb, apps }) => `${verb} ${names(apps)}`);
}

/** After a volume, its path or the service of an anonymous volume is renamed, the service no longer sees its data. */
function warnOfUnusedVolumes(
  call: AppCommandContext,
  { translation, apps }: ProjectChange,
): readonly string[] {
  const { id, group, databaseServices } = translation;
  // The data of a container that becomes a database has been imported.
  const isMoved = (app: App): boolean => databaseServices.some((one) => one.id === app.id);
  const before = mountedVolumes(apps.filter((app) => parentOf(app.id) === id && !isMoved(app)));
  const after = mountedVolumes(group.apps);
  const unused = [...before].filter((name) => !after.has(name));
  const detached = apps.flatMap((app) => {
    const next = group.apps.find((one) => one["id"] === app.id);
    return next === undefined || isMoved(app) ? [] : warnOfDetachedData(call, app, next, unused);
  });
  if (unused.length === 0) return detached;
  const added = [...after].filter((name) => !before.has(name));
  const notCopied = added.length === 0 ? "" : `, but not copied to ${joinTruncated(added, 10)}`;
  const text = `no service will mount these volumes any more: ${joinTruncated(unused, 10)}. Their data is kept${notCopied}. To use it again, mount it under its old name.`;
  return [
    ...detached,
    ...warn(
      call,
      text,
      `take ${unused.length === 1 ? "this volume" : "these volumes"} out of use: ${joinTruncated(unused, 10)}`,
    ),
  ];
}
