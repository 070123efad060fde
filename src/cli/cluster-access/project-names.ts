/** Finds the names that a project's files use, to tell its own groups and variables from mistakes. */
import { globSync, readFileSync } from "node:fs";
import { basename, dirname, extname, join, resolve } from "node:path";
import { statPath } from "../../base/files/stat-path.ts";
import { isBundledRole } from "../../cluster/operations/bundled-role.ts";
import type { RunRequest } from "../../provisioning/engine/api/run-request.ts";
import { varsDirectoriesOf } from "../../provisioning/inventory/host-layers.ts";
import type { CliIo } from "../io.ts";
import { playsOf } from "./cluster-plays.ts";

/** Returns the words in the project's own playbooks and roles of this run. */
export function wordsInOwnPlays({ playbooks }: RunRequest, io: CliIo): ReadonlySet<string> {
  const plays = playsOf(playbooks);
  const roleFiles = plays
    .flatMap(({ roles }) => roles.filter(({ role }) => !isBundledRole(role, io.packageRoot)))
    .flatMap(({ role }) =>
      globSync("{defaults,handlers,tasks,templates,vars}/**", { cwd: role.dir }).map((file) =>
        join(role.dir, file),
      ),
    );
  const files = new Set([...plays.map(({ span }) => resolve(io.cwd, span.file)), ...roleFiles]);
  files.delete(join(io.packageRoot, "site.yml"));
  return new Set(
    [...files].flatMap((file) => (statPath(file)?.isFile() ? readFileSync(file, "utf8").split(/\W+/) : [])),
  );
}

/** Returns the files and directories in group_vars/, by the group that each names. */
export function groupVarsFiles({ inventory, playbooks }: RunRequest): ReadonlyMap<string, string> {
  const directories = [...varsDirectoriesOf(inventory), ...playbooks.map(({ file }) => dirname(file))];
  return new Map(
    directories
      .flatMap((cwd) => globSync("group_vars/*", { cwd }).map((path) => join(cwd, path)))
      .filter((path) => /^(?:\.ya?ml|\.json)?$/.test(extname(path)))
      .map((path) => [basename(path, extname(path)), path]),
  );
}
