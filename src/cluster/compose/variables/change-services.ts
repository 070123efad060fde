/** Computes the apps of a project after a change of its variables, without its files. Pure. */
import type { JsonObject } from "../../../base/data/json.ts";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { composeServiceLabel } from "../../../scheduler/compose-service-label.ts";
import { interpolated, type ProjectVariables } from "../../../scheduler/project-variables.ts";
import { listOf, objectOr } from "../read-sources.ts";
import { secretLabel } from "../translate-project.ts";
import type { StoredValue, Translation } from "../translation.ts";
import { environmentOf, interpolate } from "./interpolate.ts";

interface Step {
  readonly id: string;
  readonly before: ProjectVariables;
  readonly after: ProjectVariables;
}

/** Gives the same secrets as a deploy of the project's files would, so that the next deploy restarts nothing. */
export function changeServices(
  apps: readonly JsonObject[],
  step: Step,
): Pick<Translation, "group" | "values"> {
  const values: StoredValue[] = [];
  const store = (label: string, value: string): JsonObject => {
    const placeholder = `${step.id.slice(1)}/auto/${label}-${values.length + 1}`;
    values.push({ placeholder, label, value: Buffer.from(value) });
    return { source: placeholder };
  };
  return { group: { id: step.id, apps: apps.map((app) => changeApp(app, step, store)) }, values };
}

function changeApp(
  app: JsonObject,
  { id, before, after }: Step,
  store: (label: string, value: string) => JsonObject,
): JsonObject {
  const service = `${objectOr(app["labels"])[composeServiceLabel]}`;
  const templates = after.services[service];
  if (templates === undefined) return app;
  const required = (place: string): ProvisionError =>
    new ProvisionError({
      code: "bad-app",
      action: `change the variables of ${id}`,
      state: `services.${service} requires a value for ${place}`,
      fix: "first deploy a Compose file that does not use the variable",
    });
  const [env, secrets] = [{ ...objectOr(app["env"]) }, { ...objectOr(app["secrets"]) }];
  const [old, next] = [environmentOf(templates, before.values), environmentOf(templates, after.values)];
  for (const key of Object.keys({ ...old, ...next }).filter((one) => old[one] !== next[one])) {
    const [value, label] = [next[key], secretLabel(key)];
    if (value === undefined && key in next) throw required(key);
    const free = label in secrets ? `${label}#${Object.keys(secrets).length}` : label;
    const secret = objectOr(env[key])["secret"]?.toString() ?? free;
    delete secrets[secret];
    if (value) secrets[secret] = store(label, value);
    if (typeof value === "string") env[key] = value && { secret };
    else delete env[key];
  }
  for (const { containerPath, secret } of listOf(objectOr(app["container"])["volumes"]).map(objectOr)) {
    const file = templates.files[`${containerPath}`];
    if (file === undefined) continue;
    const [was, is] = [before, after].map(({ values }) =>
      interpolate(file.template, values[interpolated] ?? {}),
    );
    if (is === was) continue;
    if (!is) throw required(`${containerPath}`);
    secrets[`${secret}`] = store(secretLabel(file.label), is);
  }
  return { ...app, env, secrets };
}
