/** Keeps a user who is limited to groups from running or inspecting the built images of other groups. Pure. */
import { canSee, type User } from "../../http/access/users.ts";
import { ownerMark } from "../../image-store.ts";
import type { MarathonState } from "../core/state.ts";
import { apiError } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import { ancestorsOf } from "../model/path-id.ts";

/** Also matches other names of the agent's proxy, such as localhost, and references by digest. */
const builtImage = /:0*505\/provision\/build(?::([\w.-]+))?(@?)/g;

/** A reference without a tag, or with a digest, yields "". */
const tagsIn = (definition: unknown): string[] =>
  [...JSON.stringify(definition ?? null).matchAll(builtImage)].map(([, tag = "", digest]) =>
    digest ? "" : tag,
  );

export interface ImageRequest {
  readonly user: User | undefined;
  /** The apps, groups or jobs that would get the images. */
  readonly ids: readonly AppId[];
  /** Any JSON that may name images. */
  readonly definition: unknown;
  /** The stored definition. Its images stay allowed, even if an admin chose them. */
  readonly current?: unknown;
}

export type ImageRightsCheck = (request: ImageRequest) => void;

/**
 * Throws ApiError 403, unless each built image was uploaded for one of `ids` or for a group above it that the user may
 * see, or is in the history of an app that the user may see. A cluster without uploads does not enforce this.
 */
export function checkImageRights(
  { user, ids, definition, current }: ImageRequest,
  state: MarathonState,
  isEnforced: () => boolean,
): void {
  if (user === undefined || canSee(user, "/")) return;
  const owners = ids.flatMap((id) => [id, ...ancestorsOf(id)]).filter((id) => canSee(user, id));
  const marks = [...new Set(owners)].map(ownerMark);
  const foreign = tagsIn(definition).filter((tag) => !marks.some((mark) => tag.endsWith(mark)));
  if (foreign.length === 0 || !isEnforced()) return;
  const visible = [...state.versions].flatMap(([id, versions]) => (canSee(user, id) ? versions : []));
  const known = new Set([current, ...visible].flatMap(tagsIn).filter(Boolean));
  const denied = foreign.find((tag) => !known.has(tag));
  if (denied !== undefined)
    throw apiError(
      403,
      `User ${user.name} cannot use ${denied === "" ? "a built image without its tag, or with a digest" : `the built image ${denied}`}: ` +
        `it must belong to an app within ${user.groups.join(", ")}. Build it with provision app deploy`,
    );
}
