/** Reads a project's name and variables on this machine. */
import type { JsonObject } from "../../../base/data/json.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import type { ProjectClaim } from "../../../scheduler/marathon/model/compose-project.ts";
import { variablesIn } from "../../../scheduler/project-variables.ts";
import { type ProjectRequest, readProject } from "../read-project.ts";
import { evaluate, type Scope, type Sources } from "../read-sources.ts";
import type { Compose } from "../run-compose.ts";
import { referencedNames } from "./find-uses.ts";
import type { Values } from "./interpolate.ts";
import { isMachineVariable } from "./overrides.ts";

export type ProjectName = Pick<ProjectClaim, "name" | "namedBy">;

export interface LocalValues extends ProjectName {
  /** The variables that the project refers to, and that the cluster may supply. */
  readonly names: ReadonlySet<string>;
  readonly values: Values;
  /** The values that are never stored, such as `PWD`. */
  readonly machine: Values;
  readonly scoped: string[];
}

export const namesInEnvFiles = ({ dotEnvs, serviceEnvs }: Sources): readonly string[] =>
  variablesIn([...dotEnvs, ...serviceEnvs].map(({ values }) => values));

/** Asks Compose for the project's name and its variables on this machine. This works although some are missing. */
export async function readLocalValues(
  compose: Compose,
  { request, scope, sources }: { request: ProjectRequest; scope: Scope; sources: Sources },
): Promise<LocalValues> {
  const written = sources.roots.findLast(({ keys }) => keys["name"] !== undefined)?.keys["name"];
  const scopes = [...new Set([scope, ...sources.documents.map((one) => one.scope)])];
  const results = await Promise.all(
    scopes.map(async (each) => {
      const isIn = (one: { scope: Scope }): boolean => one.scope === each;
      const used = referencedNames({
        layers: sources.layers.filter(isIn),
        documents: sources.documents.filter(isIn),
      });
      const isMain = each === scope;
      const names = isMain ? [...used, ...namesInEnvFiles(sources), "COMPOSE_PROJECT_NAME"] : used;
      const inherited = {
        ...each.inherited,
        COMPOSE_PROJECT_NAME: request.projectName ?? request.env["COMPOSE_PROJECT_NAME"],
      };
      const root: JsonObject = written === undefined ? {} : { name: written };
      const result = await evaluate(compose, { ...each, inherited }, { names, ...(isMain && { root }) });
      if (!("error" in result)) return { ...result, names };
      // Reading the whole project gives the same error, without the values in it.
      await readProject(request, compose);
      throw new ProvisionError({
        code: "bad-app",
        action: `read "${request.files[0]}"`,
        state: "Docker Compose cannot read its variables",
      });
    }),
  );
  const all = Object.entries<string>(Object.assign({}, ...results.toReversed().map((one) => one.variables)));
  const names = new Set(results.flatMap((one) => one.names).filter((name) => !isMachineVariable(name)));
  const valuesOf = (name: string) =>
    new Set(results.flatMap((one) => (one.names.includes(name) ? [one.variables[name]] : [])));
  const scoped = [...names].filter((name) => valuesOf(name).size > 1);
  const isNamed =
    written !== undefined || "COMPOSE_PROJECT_NAME" in { ...request.env, ...sources.dotEnvs[0]?.values };
  return {
    name: request.projectName ?? results[0]?.name ?? "",
    namedBy: request.projectName !== undefined ? "option" : isNamed ? "file" : "directory",
    names,
    values: Object.fromEntries(all.filter(([name]) => names.has(name))),
    machine: Object.fromEntries(all.filter(([name]) => isMachineVariable(name))),
    scoped,
  };
}
