/** Decides between the values of this machine, those of the last release, and those of `env set`. Pure. */
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { ownEntry } from "../../../base/data/own-entry.ts";
import { interpolated, type ProjectVariables } from "../../../scheduler/project-variables.ts";

type Sourced = ProjectVariables["values"];
type Overrides = ProjectVariables["overrides"];

/** The new value of each name. Undefined unsets it. */
export type Changes = ReadonlyMap<string, string | undefined>;

const maxReplaced = 20;
const hashOf = (value: string): string => createHash("sha256").update(value).digest("base64").slice(0, 22);

/** These describe the machine that deploys, or would choose the programs that it runs. They are never stored. */
export const isMachineVariable = (name: string): boolean =>
  /^(?:PATH|HOME|PWD|(?:LD|DYLD|COMPOSE)_.*|DOCKER_(?:HOST|CONFIG|CONTEXT|CERT_PATH|TLS.*|API_VERSION))$/.test(
    name,
  );

export const valuesNamed = (values: Sourced, name: string): readonly string[] => [
  ...new Set(Object.values(values).flatMap((source) => ownEntry(source, name) ?? [])),
];

/** Records the changes. The values that they replace are those of `variables` and `others`. */
export function withChanges(variables: ProjectVariables, changes: Changes, ...others: Sourced[]): Overrides {
  const changed = [...changes].map(([name, value]) => {
    const old = [variables.values, ...others].flatMap((values) => valuesNamed(values, name));
    const earlier = ownEntry(variables.overrides, name)?.replaced ?? [];
    const replaced = new Set([...earlier, ...old.filter((one) => one !== value).map(hashOf)]);
    return [name, { value, replaced: [...replaced].slice(-maxReplaced) }];
  });
  return { ...variables.overrides, ...Object.fromEntries(changed) };
}

/** Applies each override as an edit of `.env` would, and in every other `env_file` that has the name. */
export function withOverrides(values: Sourced, overrides: Overrides): Sourced {
  const dotEnvs = Object.keys(values).filter((source) => posix.basename(source).startsWith(".env"));
  const takesAll = (source: string): boolean =>
    source === interpolated || source === (dotEnvs.length === 1 ? dotEnvs[0] : ".env");
  const sources = Object.entries<Record<string, string>>({ [interpolated]: {}, ...values }).map(
    ([source, own]) => {
      const all = new Map(Object.entries(own));
      for (const [name, { value }] of Object.entries(overrides))
        if (value === undefined) all.delete(name);
        else if (all.has(name) || takesAll(source)) all.set(name, value);
      return [source, Object.fromEntries([...all].sort(([a], [b]) => (a < b ? -1 : 1)))];
    },
  );
  return Object.fromEntries(sources);
}

export interface Merged extends Pick<ProjectVariables, "values" | "overrides"> {
  /** The overrides for which this machine has an earlier value. */
  readonly stale: readonly string[];
  /** The overrides for which this machine has an unknown value. It may be older or newer. */
  readonly conflicts: readonly string[];
}

/** A local value replaces the stored one, unless it is empty, as CI leaves a secret that it lacks, or is overridden. */
export function mergeValues(stored: Pick<ProjectVariables, "values" | "overrides">, local: Sourced): Merged {
  const values = { ...stored.values };
  for (const [source, own] of Object.entries(local)) {
    const given = Object.entries(own).filter(([, value]) => value !== "");
    values[source] = { ...own, ...stored.values[source], ...Object.fromEntries(given) };
  }
  const overrides = { ...stored.overrides };
  const [stale, conflicts]: [string[], string[]] = [[], []];
  for (const [name, { value, replaced }] of Object.entries(overrides)) {
    const others = valuesNamed(local, name).filter((one) => one !== "" && one !== value);
    if (others.length === 0) continue;
    if (others.every((one) => replaced.includes(hashOf(one)))) stale.push(name);
    else if (value === undefined) delete overrides[name];
    else conflicts.push(name);
  }
  return { values: withOverrides(values, overrides), overrides, stale, conflicts };
}

export const looksSecret = (name: string): boolean => /pass|pw(?!d)|secret|token|key/i.test(name);

export interface Replacements extends Pick<ProjectVariables, "suppliers"> {
  /** The variables whose stored value changes. */
  readonly replaced: readonly string[];
  /** The secrets among them that another checkout supplied. This one's files may be for development, or stale. */
  readonly contested: readonly string[];
}

/** `checkout` identifies this machine and directory. */
export function findReplacements(before: ProjectVariables, values: Sourced, checkout: string): Replacements {
  const changed = Object.entries(values).flatMap(([source, own]) =>
    Object.entries(own)
      .map(([name, value]) => ({ name, value, old: ownEntry(before.values[source] ?? {}, name) }))
      .filter(
        ({ name, value, old }) => value !== old && (old || !valuesNamed(before.values, name).includes(value)),
      ),
  );
  const replaced = [...new Set(changed.flatMap(({ name, old }) => (old ? name : [])))];
  const supplier = hashOf(checkout);
  const supplied = changed.filter(({ name }) => looksSecret(name)).map(({ name }) => [name, supplier]);
  return {
    replaced,
    contested: replaced.filter((name) => (ownEntry(before.suppliers, name) ?? supplier) !== supplier),
    suppliers: { ...before.suppliers, ...Object.fromEntries(supplied) },
  };
}
