/** Finds the changes to an app that cut it off from its data. Clients ask before they send one. Pure. */
import { isDatabaseApp } from "../../databases.ts";
import { type AppSpec, persistentVolumesOf } from "./app.ts";
import { composeServiceOf } from "./compose-keys.ts";
import { ignoredPasswordChanges } from "./database-volumes.ts";
import { type DataMount, dataMountsOf } from "./host-volumes.ts";

export const dataRisks = (from: AppSpec, to: AppSpec): readonly string[] =>
  [detachedDataWarning(to.id, detachedData(from, to)) ?? [], passwordWarning(from, to) ?? []].flat();

export function passwordWarning(from: AppSpec, to: AppSpec): string | undefined {
  const names = ignoredPasswordChanges(from, to);
  if (names.length === 0) return undefined;
  const service = composeServiceOf(to);
  const place = service === undefined ? to.id : `services.${service}.environment`;
  return `${place}: ${names.join(", ")} changed, but an existing database keeps its stored password, so clients with the new one cannot log in. Unless you already have, first change it in the database with provision app exec ${to.id}; see "Rotate the password" in docs/apps/databases.md`;
}

export const detachedDataWarning = (id: string, names: readonly string[]): string | undefined =>
  names.length === 0
    ? undefined
    : `${id} will no longer see its data in ${names.join(", ")}. The data is kept, but not copied. To use it again, mount it as before.`;

/**
 * Returns the volumes and host paths that the app has written to, and that the change takes from it. With `mayUnshare`,
 * a group volume that it just stops mounting does not count.
 */
export function detachedData(from: AppSpec, to: AppSpec, mayUnshare = false): readonly string[] {
  // The data of a container that becomes a database has been imported.
  if (isDatabaseApp(to)) return [];
  // A mount that becomes read-only still shows the data.
  const volumes = to.container?.volumes.map((one) => ({ ...one, mode: "RW" }) as const) ?? [];
  const after = mountsOf({ ...to, container: to.container && { ...to.container, volumes } });
  const detached = mountsOf(from).filter(({ kind, source, containerPath }) => {
    const isSame = (one: DataMount): boolean => one.kind === kind && one.source === source;
    const successor = after.find((one) => one.containerPath === containerPath);
    if (successor !== undefined) return !isSame(successor);
    return !(mayUnshare && kind === "group") && !after.some(isSame);
  });
  return [...new Set(detached.map(({ source }) => source))];
}

/** Includes the persistent volumes that a command uses in its sandbox. */
const mountsOf = (app: AppSpec): readonly DataMount[] => [
  ...dataMountsOf(app),
  ...persistentVolumesOf(app).map(
    ({ containerPath }): DataMount => ({ kind: "persistent", source: containerPath, containerPath }),
  ),
];
