import { dirname, join, sep } from "node:path";
import { importedRolesOf } from "../provisioning/engine/state/imported-role-vars.ts";
import type { Play, Role } from "../provisioning/playbook/model.ts";

/** One of the toolkit's, and not somebody's of the same name. */
export const isOwnRole = (role: Role | undefined, packageRoot: string): boolean =>
  role !== undefined && dirname(role.dir) === join(packageRoot, "roles");

/** A playbook that stands for a command: `restart`, `restore`. */
export const isOfCommand = (file: string, packageRoot: string): boolean =>
  file.startsWith(join(packageRoot, "src") + sep);

/** Tells plays that count on the toolkit's roles, also in a copy of its site.yml. It is asked for every scope. */
export function ownPlays(packageRoot: string): (play: Play) => boolean {
  const known = new WeakMap<Play, boolean>();
  return (play) => {
    const isOwn =
      known.get(play) ??
      (isOfCommand(play.span.file, packageRoot) ||
        [...play.roles, ...importedRolesOf(play)].some(({ role }) => isOwnRole(role, packageRoot)));
    known.set(play, isOwn);
    return isOwn;
  };
}
