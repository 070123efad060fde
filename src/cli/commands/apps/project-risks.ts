/** Finds the effects of a Compose deployment that need confirmation. */
import { joinTruncated } from "../../../base/text/join-truncated.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import type { App } from "../../../cluster/client/marathon-client.ts";
import { mountedVolumes } from "../../../cluster/compose/plan-storage.ts";
import { cleanerSuffix } from "../../../cluster/compose/preview/preparation-apps.ts";
import type { Translation } from "../../../cluster/compose/translation.ts";
import { composeServiceLabel } from "../../../scheduler/compose-service-label.ts";
import { parentOf } from "../../../scheduler/marathon/model/path-id.ts";
import { isPreviewApp } from "../../../scheduler/preview-label.ts";
import type { DatabasePlan } from "../databases/deploy-databases.ts";
import type { AppCommandContext } from "../marathon/app-command-context.ts";

interface ProjectChange {
  readonly translation: Translation;
  readonly databases: DatabasePlan;
  /** All apps of the cluster, before the deployment. */
  readonly apps: readonly App[];
}

/** Prints a warning for each risk, and returns the risks. */
export function warnOfProjectRisks({ io }: AppCommandContext, change: ProjectChange): readonly string[] {
  const warnings = [
    replacementWarning(change) ?? [],
    unusedVolumesWarning(change) ?? [],
    change.databases.warnings,
  ].flat();
  for (const warning of warnings) io.stderr(`warning: ${stripControls(warning)}\n`);
  return warnings;
}

/** The group may hold a removed service, a disabled profile, or unrelated apps that happen to have the project's name. */
function replacementWarning({ translation: { id, group }, apps }: ProjectChange): string | undefined {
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
    ...(destroyed.length > 0 ? [`destroys ${names(destroyed)}, which the project does not list`] : []),
    ...(overwritten.length > 0
      ? [`replaces ${names(overwritten)}, which did not come from a Compose file`]
      : []),
  ];
  return effects.length === 0
    ? undefined
    : `this deployment ${effects.join(", and ")}. Volumes are kept. To deploy beside ${id}, use --project-name.`;
}

/** After a volume, its path or the service of an anonymous volume is renamed, the service no longer sees its data. */
function unusedVolumesWarning({ translation, apps }: ProjectChange): string | undefined {
  const { id, group, databaseServices } = translation;
  // The data of a container that becomes a database has been imported.
  const isMoved = (app: App): boolean => databaseServices.some((one) => one.id === app.id);
  const before = mountedVolumes(apps.filter((app) => parentOf(app.id) === id && !isMoved(app)));
  const after = mountedVolumes(group.apps);
  const unused = [...before].filter((name) => !after.has(name));
  if (unused.length === 0) return undefined;
  const added = [...after].filter((name) => !before.has(name));
  const notCopied = added.length === 0 ? "" : `, but not copied to ${joinTruncated(added, 10)}`;
  return `no service will mount these volumes any more: ${joinTruncated(unused, 10)}. Their data is kept${notCopied}. To use it again, mount it under its old name.`;
}
