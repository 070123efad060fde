/** Applies Marathon's rules on concurrent writers to definitions from a file or from its API. Pure. */
import type { JsonObject } from "../../base/data/json.ts";
import { ApiError } from "../../scheduler/marathon/model/api-error.ts";
import type { AppSpec } from "../../scheduler/marathon/model/app.ts";
import { applyUpdate } from "../../scheduler/marathon/model/app-update.ts";
import { composeServiceOf } from "../../scheduler/marathon/model/compose-keys.ts";
import { isSidecar } from "../../scheduler/marathon/model/database-volumes.ts";
import {
  allowsOverlap,
  dataMountsOf,
  declaresSharing,
  isPinned,
} from "../../scheduler/marathon/model/host-volumes.ts";
import { parseAppUpdate } from "../../scheduler/marathon/model/parse/parse-app.ts";
import {
  sharingHint,
  type WriterConflict,
  writerConflictOf,
} from "../../scheduler/marathon/model/writer-conflicts.ts";

const fields = [
  "args",
  "cmd",
  "container",
  "constraints",
  "env",
  "instances",
  "labels",
  "networks",
  "runToCompletion",
  "secrets",
  "upgradeStrategy",
];

/** Parses the fields that those rules read. Undefined if the definition is invalid, which Marathon reports. */
export function storageSpecOf(id: string, definition: object): AppSpec | undefined {
  const json: JsonObject = Object.fromEntries(
    Object.entries(definition).filter(([key]) => fields.includes(key)),
  );
  try {
    return applyUpdate(id, undefined, parseAppUpdate(json, []));
  } catch (error) {
    if (error instanceof ApiError) return undefined;
    throw error;
  }
}

/** Returns, by app id, how several instances can write to one volume. */
export function writerConflictsIn(
  definitions: readonly { readonly id: string }[],
): ReadonlyMap<string, WriterConflict> {
  const apps = definitions.flatMap((one) => storageSpecOf(one.id, one) ?? []);
  return new Map(
    apps.flatMap((app) => {
      const conflict = writerConflictOf(app);
      return conflict === undefined || (conflict.mayBeSidecar && isSidecar(app, apps))
        ? []
        : [[app.id, conflict]];
    }),
  );
}

/** Warns about a single instance that keeps data on a host to which nothing ties it. */
export function unpinnedWarning(app: AppSpec): string | undefined {
  const paths = dataMountsOf(app).flatMap(({ kind, source }) => (kind === "host" ? [source] : []));
  if (paths.length === 0 || app.instances > 1 || !allowsOverlap(app)) return undefined;
  if (isPinned(app) || declaresSharing(app) || composeServiceOf(app) !== undefined) return undefined;
  return `${app.id} writes to ${paths.join(", ")} but is not pinned, so a new instance can start beside the old one or on a host without the data: add constraints: [[hostname, CLUSTER, HOST]]; ${sharingHint(false)}`;
}
