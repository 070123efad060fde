/** Recovers the variables of a release that stored none, from the values that its services run with. Pure. */
import { hasPlaceholder } from "../../../scheduler/mesos/protocol/secret-placeholders.ts";
import {
  type DeployedService,
  interpolated,
  type ProjectVariables,
  type ServiceTemplates,
  variablesIn,
} from "../../../scheduler/project-variables.ts";
import { listOf, type Sources } from "../read-sources.ts";
import { layersByService, type ShapingUse, shapingUses } from "./find-uses.ts";
import { interpolate, type Values } from "./interpolate.ts";

interface Evidence {
  readonly template: string;
  /** Null if it cannot be decrypted. */
  readonly value: string | null;
  /** False if the value may differ from the template's for another reason, such as quoting. */
  readonly isExact: boolean;
}

export interface Recovery {
  readonly sources: Sources;
  readonly templates: Readonly<Record<string, ServiceTemplates>>;
  readonly deployed: Readonly<Record<string, DeployedService>>;
  readonly local: Values;
  isPresent(envFile: string): boolean;
}

/** `lost` has the variables that this machine lacks, and that may have had a value. */
export function recoverValues(recovery: Recovery): {
  values: ProjectVariables["values"];
  lost: readonly string[];
} {
  const { sources, deployed, local } = recovery;
  const found: Record<string, string> = {};
  const missingIn = (template: string) =>
    variablesIn(template).filter((name) => !local[name] && !found[name]);
  const matches = ({ template, value }: Evidence) => interpolate(template, { ...local, ...found }) === value;
  // A variable that is a whole value comes first, and then leaves one unknown in a URL.
  const evidence = evidenceOf(recovery).toSorted(
    (a, b) =>
      variablesIn(a.template).length - variablesIn(b.template).length ||
      a.template.length - b.template.length,
  );
  for (const one of evidence)
    for (const name of missingIn(one.template)) {
      const value = matches(one) ? undefined : solve(one, name, { ...local, ...found });
      if (value) found[name] = value;
    }
  const explained = new Set(evidence.filter(matches).flatMap(({ template }) => variablesIn(template)));
  const unsolved = evidence
    .filter((one) => one.isExact && !matches(one))
    .flatMap((one) => missingIn(one.template));
  const hadMore = unsolved.length + Object.keys(found).length > 0;
  const doubtful = shapingUses(sources)
    .filter(
      ({ name, service }) => !local[name] && !found[name] && (service === undefined || service in deployed),
    )
    .filter((use) => !(use.name in local) && mayHaveBeenSet(use, deployed, hadMore))
    .map(({ name }) => name);
  const lost = new Set([...unsolved, ...doubtful].filter((name) => !explained.has(name)));
  return { values: { ...envFileValues(recovery), [interpolated]: found }, lost: [...lost] };
}

function evidenceOf({ sources, templates, deployed }: Recovery): readonly Evidence[] {
  return [...layersByService(sources)].flatMap(([name, layers]) => {
    const [own, service] = [templates[name], deployed[name]];
    if (own === undefined || service === undefined) return [];
    const last = (key: string) => layers.findLast(({ keys }) => keys[key] !== undefined)?.keys[key];
    const pair = (template: string, value: string | null | undefined, isExact: boolean): Evidence[] =>
      value === undefined || variablesIn(template).length === 0 ? [] : [{ template, value, isExact }];
    return [
      ...Object.entries(own.environment).flatMap(([key, template]) =>
        pair(template ?? `\${${key}}`, service.environment[key], true),
      ),
      ...Object.entries(own.files).flatMap(([path, { template }]) =>
        pair(template, service.files[path], true),
      ),
      ...(hasPlaceholder(service.command)
        ? []
        : pair(listOf(last("command")).join(" "), service.command, false)),
      ...(last("build") === undefined ? pair(`${last("image")}`, service.image, false) : []),
    ];
  });
}

/** Returns the value of `name` that gives the deployed text, if the rest of the template matches. */
function solve({ template, value }: Evidence, name: string, others: Values): string | undefined {
  const [before = "", after, surplus] = interpolate(template, { ...others, [name]: "\0" })?.split("\0") ?? [];
  if (value === null || after === undefined || surplus !== undefined) return undefined;
  return value.startsWith(before) && value.endsWith(after)
    ? value.slice(before.length, value.length - after.length)
    : undefined;
}

/** A fallback that the deployed app shows was in use. Others are trusted unless the last deploy had more variables. */
function mayHaveBeenSet(use: ShapingUse, deployed: Recovery["deployed"], hadMore: boolean): boolean {
  const [, fallback] = new RegExp(`\\$\\{${use.name}:?[-+]([^}]*)`).exec(JSON.stringify(use.written)) ?? [];
  if (fallback === undefined) return true;
  const isShown = fallback !== "" && deployed[use.service ?? ""]?.definition.includes(fallback) === true;
  return !isShown && (hadMore || /\.(?:command|entrypoint)$/.test(use.key));
}

/** A value that `environment` does not name came from an `env_file`, most likely from one that is missing. */
function envFileValues({ templates, deployed, isPresent }: Recovery): ProjectVariables["values"] {
  const values: ProjectVariables["values"] = {};
  for (const [name, { environment, envFiles }] of Object.entries(templates)) {
    const own = Object.entries(deployed[name]?.environment ?? {}).filter(([key]) => !(key in environment));
    const file = envFiles.findLast((one) => !isPresent(one)) ?? envFiles.at(-1);
    if (file === undefined || !(name in deployed) || own.some(([, value]) => value === null)) continue;
    for (const one of envFiles) values[one] ??= {};
    Object.assign(values[file] ?? {}, Object.fromEntries(own));
  }
  return values;
}
