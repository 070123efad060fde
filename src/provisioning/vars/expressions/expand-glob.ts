/** Files of the controller that a shell pattern names, in order of name. */

import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { statPath } from "../../../base/stat-path.ts";
import { fnmatch } from "../../python/fnmatch.ts";

/**
 * Patterns stand in the last part, as with Ansible's fileglob; folders before it are taken as they are. A name
 * that begins with a dot is meant by such a pattern only.
 */
export const expandGlob = (pattern: string): string[] =>
  matchesIn(dirname(pattern), basename(pattern)).filter(isFile);

/** The same with patterns in any part, as the filter has it. */
export const expandDeepGlob = (pattern: string): string[] => pathsOf(pattern).filter(isFile);

const isFile = (path: string): boolean => statPath(path)?.isFile() === true;

const pathsOf = (pattern: string): string[] =>
  /[*?[]/.test(pattern)
    ? pathsOf(dirname(pattern)).flatMap((folder) => matchesIn(folder, basename(pattern)))
    : [pattern];

function matchesIn(folder: string, wanted: string): string[] {
  const matches = fnmatch(wanted);
  let names: string[];
  try {
    names = readdirSync(folder);
  } catch {
    // A folder that is not there holds no files.
    return [];
  }
  return names
    .filter((name) => matches.test(name) && (wanted.startsWith(".") || !name.startsWith(".")))
    .sort()
    .map((name) => join(folder, name));
}
