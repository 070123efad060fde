/** Image names of the form `NAME:TAG@DIGEST`, which a deploy pins to one build. */

export const withoutDigest = (image: string): string => image.replace(/@.*/, "");

/** The `NAME:TAG` of `NAME:TAG@DIGEST`. Undefined for `NAME@DIGEST`, which need not be a build of `latest`. */
export const pinnedTagOf = (image: string): string | undefined => /^(.*:[^:/@]+)@/.exec(image)?.[1];

/** Shortens a digest to the twelve digits that Docker prints. */
export const withShortDigest = (image: string): string =>
  image.replace(/(@sha256:[0-9a-f]{12})[0-9a-f]+$/, "$1");
