/** Paths of the host as tasks write them: with ~ and $NAME, as the user who acts means them. */
import { posix } from "node:path";
import { expandHome } from "../../base/expand-home.ts";
import type { ModuleContext } from "./module.ts";

export function hostPath(path: string, { expand, facts }: ModuleContext): string {
  // Where no home is spoken of, it need not be known.
  if (!isExpandable(path)) return path;
  return expand === undefined ? expandHome(path, facts.base.home) : expand(path);
}

const isExpandable = (path: string): boolean => path.startsWith("~") || /\$\{?[A-Za-z_]/.test(path);

/** The folders above a path, outermost first, without the root. */
export function foldersAbove(path: string): readonly string[] {
  const parent = posix.dirname(path);
  if (parent === "/" || parent === "." || parent === path) return [];
  return [...foldersAbove(parent), parent];
}

export const baseName = (path: string): string => posix.basename(path);
export const folderOf = (path: string): string => posix.dirname(path);

/** ".." stays: behind a link (current/../shared) only the host knows where it leads. */
export const joinPath = (...parts: readonly string[]): string =>
  parts
    .filter((part) => part !== "")
    .join("/")
    .replace(/\/(?:\.?\/)+/g, "/")
    .replace(/^\.\/(?=.)|(?<=.)\/\.$|(?<=^\/)\.$/gs, "") || ".";
