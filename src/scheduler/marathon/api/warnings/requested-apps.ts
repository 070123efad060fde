import type { Command } from "../../core/command.ts";
import { definitionAt, definitionOf, type MarathonState } from "../../core/state.ts";
import type { AppId, AppSpec } from "../../model/app.ts";
import { type AppUpdate, applyUpdate } from "../../model/app-update.ts";
import type { GroupUpdate } from "../../model/group.ts";
import { absoluteId, isWithin } from "../../model/path-id.ts";

export interface RequestedApp {
  /** The definition that results from the request. */
  readonly app: AppSpec;
  /** The fields that the request sets. */
  readonly update: AppUpdate;
  /** The app's position in the request. */
  readonly path: string;
}

interface Entry extends Omit<RequestedApp, "app"> {
  readonly id: AppId;
  /** Computes the definition for a dry run, which stores none. */
  readonly preview?: (current: AppSpec | undefined) => AppSpec | undefined;
}

/** Returns the apps that a command creates or updates. `state` is the state after the command was accepted. */
export function requestedApps(command: Command, state: MarathonState): readonly RequestedApp[] {
  const isDryRun = "dryRun" in command && command.dryRun === true;
  return entriesOf(command, state).flatMap(({ id, update, path, preview }) => {
    const app = isDryRun ? preview?.(state.apps.get(id)) : state.apps.get(id);
    return app === undefined ? [] : [{ app, update, path }];
  });
}

export function entriesOf(command: Command, state: MarathonState): readonly Entry[] {
  if (command.kind === "createApp")
    return [{ id: absoluteId(command.update.id ?? ""), update: command.update, path: "" }];
  if (command.kind === "updateApps")
    return command.updates.map(({ id, update, path = "" }) => ({
      id,
      update,
      path,
      preview: (current) =>
        update.version === undefined
          ? applyUpdate(id, command.partial ? current : undefined, update)
          : definitionOf(state, id, update.version),
    }));
  if (command.kind !== "changeGroup") return [];
  const { scaleBy, version } = command.update;
  if (scaleBy === undefined && version === undefined) return groupEntries(command.id, command.update, "");
  return [...state.versions.keys()]
    .filter((id) => isWithin(id, command.id))
    .map((id) => ({
      id,
      update: {},
      path: "",
      preview: (current) =>
        scaleBy === undefined
          ? definitionAt(state, id, version ?? "")
          : current && { ...current, instances: Math.ceil(current.instances * scaleBy) },
    }));
}

const groupEntries = (
  group: AppId,
  { apps = [], groups = [] }: GroupUpdate,
  path: string,
): readonly Entry[] => [
  ...apps.map((update, index): Entry => {
    const id = absoluteId(update.id ?? "", group);
    return {
      id,
      update,
      path: `${path}/apps(${index})`,
      preview: (current) =>
        applyUpdate(id, undefined, { ...update, instances: update.instances ?? current?.instances }),
    };
  }),
  ...groups.flatMap((child, index) =>
    groupEntries(absoluteId(child.id ?? "", group), child, `${path}/groups(${index})`),
  ),
];
