/** Names the volumes of a deployed app that have no backup. */

import { isPreviewApp } from "../../../preview-label.ts";
import type { MarathonState } from "../../core/state.ts";
import { backedUpPathsOf } from "../../core/volumes/host-path-sets.ts";
import { volumeSetsOf } from "../../core/volumes/volume-sets.ts";
import { type AppId, persistentVolumesOf } from "../../model/app.ts";
import { backupLabels, hasVolumes, off } from "../../model/backup-labels.ts";
import { composeServiceOf } from "../../model/compose-keys.ts";
import { groupVolumeNamesOf } from "../../model/group-volumes.ts";
import { parentOf } from "../../model/path-id.ts";
import { schedulesOf } from "../../volumes/backup-policy.ts";
import type { ApiContext } from "../api-context.ts";
import type { DefinitionProblem } from "./problem.ts";
import type { RequestedApp } from "./requested-apps.ts";

type Backups = ReturnType<NonNullable<ApiContext["backups"]>>;

export interface BackupCheck {
  /** A Compose service's volumes are left to `projectWarnings`. */
  problemsOf(requested: RequestedApp): readonly DefinitionProblem[];
  /** Returns one line for each Compose project among the apps checked so far. */
  projectWarnings(): readonly string[];
}

interface Unsaved {
  readonly names: readonly string[];
  readonly isScheduled: boolean;
}

/** Returns a check for the apps of one request. It names each volume once. */
export function backupCheck(state: MarathonState, backups: Backups): BackupCheck {
  const named = new Set<string>();
  const projects = new Map<AppId, Unsaved>();
  const unsavedOf = ({ app, update }: RequestedApp): Unsaved | undefined => {
    if (!backups?.access.isConfigurable || isPreviewApp(app)) return undefined;
    if (update.container === undefined || app.labels[backupLabels.schedule] === off) return undefined;
    const sets = volumeSetsOf(state).filter(({ apps }) => apps.some(({ id }) => id === app.id));
    const [first] = sets;
    if (first !== undefined && (named.has(first.key) || sets.every((set) => backups.hasBackup(set))))
      return undefined;
    if (first?.apps.some(({ labels }) => labels[backupLabels.schedule] === off)) return undefined;
    named.add(first?.key ?? app.id);
    const names = first?.declared ?? [
      ...persistentVolumesOf(app).map((one) => one.containerPath),
      ...groupVolumeNamesOf(app),
    ];
    const { settings } = backups.access.read();
    const isScheduled =
      settings !== undefined && (first === undefined || schedulesOf(first, "backup", settings).length > 0);
    return { names, isScheduled };
  };
  const fixFor = (id: AppId, { isScheduled }: Unsaved, optOut: string): string =>
    backups?.access.read().settings
      ? `${isScheduled ? " yet; the first starts within 10 minutes" : ""}; to take one now, run provision volume backup ${id}`
      : `; the cluster has no repository, so run provision INVENTORY, or ${optOut}`;
  const label = `${backupLabels.schedule}: ${off}`;
  return {
    problemsOf(requested) {
      const { app } = requested;
      if (!hasVolumes(app)) return backedUpPathsOf(app).length > 0 ? [] : ineffectiveLabel(requested);
      const unsaved = unsavedOf(requested);
      if (unsaved === undefined) return [];
      const { names, isScheduled } = unsaved;
      if (composeServiceOf(app) !== undefined) {
        const others = projects.get(parentOf(app.id)) ?? { names: [], isScheduled };
        projects.set(parentOf(app.id), {
          names: [...new Set([...others.names, ...names])],
          isScheduled: isScheduled && others.isScheduled,
        });
        return [];
      }
      const subject =
        names.length === 1 ? `the volume "${names[0]}" has` : `the volumes "${names.join('", "')}" have`;
      const fix = fixFor(app.id, unsaved, `opt out with the label ${label}`);
      return [{ field: "/container/volumes", text: `${subject} no backup${fix}` }];
    },
    projectWarnings: () =>
      [...projects].map(([id, unsaved]) => {
        const { length } = unsaved.names;
        const subject = length === 1 ? `1 volume of ${id} has` : `${length} volumes of ${id} have`;
        return `${subject} no backup${fixFor(id, unsaved, `add ${label} to x-provision.labels`)}`;
      }),
  };
}

function ineffectiveLabel({ app, update }: RequestedApp): readonly DefinitionProblem[] {
  const label = Object.values(backupLabels).find((name) => update.labels?.[name] !== undefined);
  const volume = composeServiceOf(app) === undefined ? "a persistent or group volume" : "a named volume";
  return label
    ? [{ field: `/labels/${label}`, text: `has no effect without ${volume} or a writable host path` }]
    : [];
}
