/** Decides which entries of a container's export are copied to its successor. Pure. */
import type { TarEntry } from "./filter-tar.ts";

export const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);

/** Docker's JSON and Node.js replace the invalid bytes of a name with different numbers of U+FFFD. */
const comparable = (path: string): string => path.replaceAll(/\uFFFD+/g, "\uFFFD");

/**
 * Returns a judge for `filterTar`. The successor's volumes are mounted during the copy, so it never lets an entry reach
 * a mount, or replace a directory above one.
 */
export function selectChanges(
  changed: readonly string[],
  mountPoints: readonly string[],
): (entry: TarEntry) => "keep" | "skip" | "stop" {
  const outside = changed.filter((path) => !mountPoints.some((mount) => isWithin(path, mount)));
  const pending = new Set(outside.map(comparable));
  return (entry) => {
    const path = comparable(entry.path);
    // Most of an export is the image, which need not be read to its end.
    if (pending.size === 0) return "stop";
    if (!pending.has(path)) return "skip";
    // Several names can share one replacement.
    if (!path.includes("\uFFFD")) pending.delete(path);
    return entry.isDirectory || !mountPoints.some((mount) => isWithin(mount, path)) ? "keep" : "skip";
  };
}
