/** Keeps previews and other apps apart, and keeps a preview's services off data that is not prepared. */
import { requestedVhosts } from "../../../ingress-host-names.ts";
import { previewLabel } from "../../../preview-label.ts";
import { apiError } from "../../model/api-error.ts";
import type { AppId, AppSpec } from "../../model/app.ts";
import { enclosingPreviewId, type PreviewRecord } from "../../model/preview.ts";
import type { AppsAndGroupsChange } from "../changes/root-change.ts";
import type { MarathonState } from "../state.ts";
import { previewAround } from "./find-previews.ts";

/** Throws ApiError 409. A deploy's dry run precedes both the preview's creation and the preparation of its data. */
export function checkPreviewApps(
  state: MarathonState,
  apps: AppsAndGroupsChange["apps"],
  isDryRun: boolean,
): void {
  for (const [id, wanted] of apps) {
    if (wanted === undefined) continue;
    const [preview, label] = [previewAround(state, id), wanted.spec.labels[previewLabel]];
    if (preview !== undefined && label !== enclosingPreviewId(id))
      throw apiError(
        409,
        `${enclosingPreviewId(id)} is a preview, which expires with all that is in it. Deploy it with --preview, or give ${id} another ID`,
      );
    if (isDryRun) continue;
    if (preview === undefined && label !== undefined)
      throw apiError(
        409,
        `${id} has the label ${previewLabel}, but is in no preview. Deploy its project with --preview, or remove the label`,
      );
    if (preview !== undefined) checkStage(preview, wanted.spec);
  }
}

function checkStage({ isRemoving, data }: PreviewRecord, { id, instances, labels }: AppSpec): void {
  if (isRemoving) throw beingRemoved(enclosingPreviewId(id));
  if (data === undefined || data.stage === "ready" || instances === 0) return;
  if (data.cleaners?.includes(id) && requestedVhosts(labels).length === 0) return;
  throw apiError(
    409,
    `${id} cannot start, because the data from ${data.from} has not been cleaned. Deploy the preview again with --data-from ${data.from}`,
  );
}

export const beingRemoved = (id: AppId): Error =>
  apiError(
    409,
    `The preview ${id} is being removed. Deploy it again once provision app preview list omits it`,
  );

/** Throws ApiError 409 if a restore would put data into a preview that is not cleaned afterwards. */
export function checkPreviewRestore(state: MarathonState, owner: AppId): void {
  const preview = previewAround(state, owner);
  if (preview !== undefined && (preview.data?.stage !== "restoring" || preview.isRemoving))
    throw apiError(
      409,
      `${enclosingPreviewId(owner)} is a preview, and a restore would skip its cleaning command. Deploy a new preview with --data-from`,
    );
}
