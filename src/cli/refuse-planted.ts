/** Files count by their names alone where a command is typed, and beside an inventory. In /tmp anybody can leave such ones. */
import { lstatSync, readdirSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { ProvisionError } from "../base/errors.ts";
import { isOurs } from "../base/named-place.ts";
import { statPath } from "../base/stat-path.ts";
import { hasCode } from "../base/system-error.ts";

const takenHere =
  /^(inventory(\.ini)?|(site|requirements)\.yml|(group|host)_vars|roles|collections|library|module_utils|\w+_plugins|files|templates|vars)$/;
const takenBesideInventory = /^(site\.yml|(group|host)_vars)$/;

/** Throws where a folder that is open to all holds such a file of somebody who is not the folder's owner. */
export function refusePlanted(cwd: string, inventories: readonly string[] = []): void {
  refuseIn(cwd, takenHere);
  for (const source of inventories) refuseIn(dirname(resolve(cwd, source)), takenBesideInventory);
}

function refuseIn(folder: string, taken: RegExp): void {
  const shared = statPath(folder);
  if (shared?.isDirectory() !== true || (shared.mode & 0o002) === 0) return;
  for (const name of namesIn(folder).filter((name) => taken.test(name))) {
    const path = join(folder, name);
    const uid = lstatSync(path, { throwIfNoEntry: false })?.uid;
    if (uid === undefined || isOurs(uid) || uid === shared.uid) continue;
    throw new ProvisionError({
      code: "bad-usage",
      action: `work in ${folder}`,
      state: `everybody may write there, and ${path} belongs to the user ${uid}`,
      why: "it would count without being named, and can run commands as you, here and on the hosts",
      fix: `work in a folder of your own; or, if you trust it: chmod o-w ${folder}`,
    });
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch (error) {
    if (hasCode(error, "EACCES")) return [];
    throw error;
  }
}
