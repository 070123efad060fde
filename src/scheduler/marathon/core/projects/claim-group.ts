/**
 * Keeps different Compose projects from sharing a group and its data: `shop_eu` and `shop-eu`, whose names give the
 * same ID, and two repositories whose projects have the same name.
 */
import { apiError } from "../../model/api-error.ts";
import type { AppId } from "../../model/app.ts";
import { emptyProjectRecord, type ProjectClaim, type ProjectRecord } from "../../model/compose-project.ts";
import { volumeOwnerIn } from "../../model/group-volumes.ts";
import { parentOf } from "../../model/path-id.ts";
import type { Draft } from "../draft.ts";
import type { MarathonState } from "../state.ts";

const maxMarks = 32;

/** Records the group's project. Throws like `isOwner`. */
export function claimGroup(draft: Draft, group: AppId, claim: ProjectClaim, isDryRun: boolean): void {
  const record = draft.state.projects.get(group) ?? emptyProjectRecord;
  const kept = isOwner(draft.state, group, claim) ? record : { ...record, marks: [], variables: "" };
  const added = claim.marks.filter((mark) => !kept.marks?.includes(mark));
  if (isDryRun || (kept === record && record.name === claim.name && added.length === 0)) return;
  const marks = [...(kept.marks ?? []), ...added].slice(-maxMarks);
  draft.putProject(group, { ...kept, format: 2, name: claim.name, marks });
}

/** False if another project has left the group. Throws ApiError 409 if it still has apps or volumes there. */
export function isOwner(state: MarathonState, group: AppId, claim: ProjectClaim): boolean {
  const { projects, apps, reservations } = state;
  const conflict = conflictOf(projects.get(group) ?? emptyProjectRecord, group, claim);
  if (conflict === undefined) return true;
  if (reservations.has(volumeOwnerIn(group)) || [...apps.keys()].some((id) => parentOf(id) === group))
    throw apiError(409, conflict);
  return false;
}

function conflictOf(record: ProjectRecord, group: AppId, claim: ProjectClaim): string | undefined {
  const { name } = claim;
  if (record.name !== undefined && record.name !== name)
    return (
      `The project ${name} would share ${group} and its volumes with the project ${record.name}. ` +
      `For a separate copy, choose another --project-name. To update ${record.name}, use --project-name ${record.name}`
    );
  const other = otherOriginOf(record.marks ?? [], claim);
  return (
    other &&
    `${group} was deployed from another ${other}, and this project would replace its services and take its volumes. ` +
      `If it is another project, add "name: NAME" with a new name to the Compose file. If it is the same, deploy once with --project-name ${name}`
  );
}

/** A shallow clone has no root commit and a new repository no remote, so the strongest mark that both have decides. */
function otherOriginOf(known: readonly string[], { marks, namedBy }: ProjectClaim): string | undefined {
  if (namedBy === "option" || known.length === 0 || marks.length === 0) return undefined;
  const ofKind = (some: readonly string[], kind: string) => some.filter((one) => one.startsWith(`${kind}:`));
  const matches = (kind: string): boolean => ofKind(marks, kind).some((one) => known.includes(one));
  const decisive = ["remote", "root"].find((kind) => ofKind(known, kind)[0] && ofKind(marks, kind)[0]);
  if (decisive !== undefined && !matches(decisive)) return "Git repository";
  if (namedBy === "file") return undefined;
  return matches(decisive === undefined ? "directory" : "subdirectory") ? undefined : "directory";
}
