/** Gives a preview its own variables in place of this machine's, which may be production's. */
import { interpolated, type ProjectVariables } from "../../../scheduler/project-variables.ts";
import { evaluate, type Scope, type Sources } from "../read-sources.ts";
import type { Compose } from "../run-compose.ts";
import type { Values } from "./interpolate.ts";
import { isMachineVariable, type Merged, withOverrides } from "./overrides.ts";

/** Returns the variables of `/previews/PROJECT`, and over them those of `--env-file`. */
export async function previewValues(
  compose: Compose,
  { scope, sources }: { readonly scope: Scope; readonly sources: Sources },
  stored: ProjectVariables,
): Promise<Values> {
  const files = sources.dotEnvs.filter(({ path }) => scope.envFiles.includes(path));
  const names = files.flatMap(({ values }) => Object.keys(values)).filter((name) => !isMachineVariable(name));
  const given = await evaluate(compose, scope, { names });
  return { ...stored.values[interpolated], ...("variables" in given && given.variables) };
}

/** An `env_file` that this machine lacks gets all of the preview's variables. */
export function withPreviewValues(
  local: Merged["values"],
  own: Values,
  isPresent: (file: string) => boolean,
): Merged {
  const sources = Object.entries(local).map(([file, values]) => [file, isPresent(file) ? values : own]);
  const overrides = Object.fromEntries(
    Object.entries(own).map(([name, value]) => [name, { value, replaced: [] }]),
  );
  return {
    values: withOverrides(Object.fromEntries(sources), overrides),
    overrides,
    stale: [],
    conflicts: [],
  };
}
