/** Keeps a second instance off a database directory, and warns about other new writers. Every change passes here. */
import { ApiError } from "../../model/api-error.ts";
import { type AppSpec, needsRestart } from "../../model/app.ts";
import { isSidecar } from "../../model/database-volumes.ts";
import {
  conflictText,
  secondWriterOf,
  writerConflictOf,
  writerRefusal,
} from "../../model/writer-conflicts.ts";
import type { Draft } from "../draft.ts";
import type { AppsAndGroupsChange } from "./root-change.ts";
import { secondServerRefusal } from "./second-server.ts";
import { ServicePorts } from "./service-ports.ts";

/**
 * Throws ApiError 422 unless `isAllowed`. Call it before the check for a deployment in progress: clients answer that
 * error by offering `force`, which would override this check unseen.
 */
export function checkWriters(draft: Draft, apps: AppsAndGroupsChange["apps"], isAllowed: boolean): void {
  for (const [id, wanted] of apps) {
    if (wanted === undefined || wanted.spec.instances === 0) continue;
    const [from, to] = [draft.state.apps.get(id), wanted.spec];
    const shared = secondServerRefusal(draft.state, to, () => appsAfter(draft, apps));
    if (shared !== undefined && !isAllowed) throw new ApiError(422, { message: shared, details: [] });
    if (shared !== undefined) draft.warnings.push(shared);
    const conflict = writerConflictOf(to);
    if (conflict?.database === undefined) {
      const added = secondWriterOf(from, to);
      if (added !== undefined) draft.warnings.push(conflictText(to, added));
      continue;
    }
    if (conflict.mayBeSidecar && isSidecar(to, appsAfter(draft, apps))) continue;
    const assigned = new ServicePorts([], draft.state.settings).assign(to, undefined, from);
    const restarts =
      wanted.restart === "always" ||
      (from !== undefined && needsRestart(from, assigned, wanted.restart === "ifChanged"));
    const refusal = isAllowed ? undefined : writerRefusal({ from, to, restarts });
    if (refusal !== undefined) throw new ApiError(422, { message: refusal, details: [] });
    draft.warnings.push(conflictText(to, conflict));
  }
}

function appsAfter({ state }: Draft, changed: AppsAndGroupsChange["apps"]): readonly AppSpec[] {
  const unchanged = [...state.apps.values()].filter(({ id }) => !changed.has(id));
  return [...unchanged, ...[...changed.values()].flatMap((wanted) => wanted?.spec ?? [])];
}
