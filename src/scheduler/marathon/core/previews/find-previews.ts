import type { AppId } from "../../model/app.ts";
import { enclosingPreviewId, type PreviewRecord } from "../../model/preview.ts";
import type { MarathonState } from "../state.ts";

type Projects = Pick<MarathonState, "projects">;

/** Returns the preview that is or contains `id`. */
export const previewAround = ({ projects }: Projects, id: AppId): PreviewRecord | undefined =>
  projects.get(enclosingPreviewId(id))?.preview;

export const previewsOf = ({ projects }: Projects): readonly (readonly [AppId, PreviewRecord])[] =>
  [...projects].flatMap(([id, { preview }]) => (preview === undefined ? [] : [[id, preview] as const]));
