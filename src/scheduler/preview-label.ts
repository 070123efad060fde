/**
 * The label that marks an app, and its tasks, as part of a preview. Its value is the preview's ID. Marathon requires it
 * of every app in a preview, and rejects it anywhere else.
 */
export const previewLabel = "PROVISION_PREVIEW";

/** Never throws, even for a damaged definition, because it is called for all apps at once. */
export const isPreviewApp = (
  app: { readonly labels: Readonly<Record<string, string>> } | undefined,
): boolean => app?.labels?.[previewLabel] !== undefined;
