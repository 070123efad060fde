/** A project lists its own groups and variables in `cluster_own_names`, so that they are not taken for mistakes. */
import type { JsonValue } from "../../../base/data/json.ts";

export const ownNamesSetting = "cluster_own_names";

/** Accepts a list, or names separated by commas as in INI files and -e. */
export const readOwnNames = (value: JsonValue | undefined): readonly string[] =>
  String(value ?? "").match(/[^\s,[\]'"]+/g) ?? [];

/** Extends the fix for a name that may be the project's own. */
export const orListAsOwn = (fix: string, name: string): string =>
  `${fix}; if ${name} is your own, list it in the variable ${ownNamesSetting}`;
