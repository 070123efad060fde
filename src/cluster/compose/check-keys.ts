/** Reports the keys of a project that are ignored, rejected or unknown. Pure. */
import { isDeepStrictEqual } from "node:util";
import { isJsonObject, type JsonObject, type JsonValue } from "../../base/data/json.ts";
import { closestMatch } from "../../base/text/closest-match.ts";
import { isClusterLabel, isLabelInEnvironment } from "../../scheduler/marathon/model/cluster-labels.ts";
import { type KeyRow, serviceKeys, topLevelKeys } from "./keys.ts";
import type { Model, Service } from "./project.ts";
import { settingNames } from "./settings.ts";
import { valueAt } from "./substitutions.ts";
import type { Problem } from "./translation.ts";

export function keyProblems(model: Model): readonly Problem[] {
  const warning = (key: string, text: string): Problem => ({ severity: "warning", key, text });
  const drivers = Object.entries(model.volumes ?? {}).filter(
    ([, { driver = "local", driver_opts }]) => driver !== "local" || driver_opts,
  );
  const networks = Object.entries(model.networks ?? {}).filter(
    ([, { driver = "bridge" }]) => !["bridge", "overlay"].includes(driver),
  );
  return [
    ...problemsIn(model, topLevelKeys),
    ...drivers.map(([name, { driver_opts }]) =>
      warning(
        `volumes.${name}`,
        /(?:^|,)r?bind(?:,|$)/.test(driver_opts?.["o"] ?? "")
          ? "this is a path on the agent, so a service that writes to it stays where it first runs; to have it backed up and moved, remove driver and driver_opts"
          : "Docker creates this volume on whichever agent runs the service; unless it is network storage, remove driver and driver_opts",
      ),
    ),
    ...networks.map(([name]) =>
      warning(`networks.${name}.driver`, "ignored: containers are on a bridge network"),
    ),
    ...["volumes", "networks", "secrets", "configs"].flatMap((kind) =>
      Object.entries(valueAt(model, kind) ?? {}).flatMap(([name, keys]) =>
        misplacedLabels(`${kind}.${name}.labels`, keys?.labels),
      ),
    ),
    ...Object.entries(model.services).flatMap(([service, keys]) =>
      [...problemsIn(keys, serviceKeys), ...labelProblems(keys, model), ...propagationProblems(keys)].map(
        (problem) => ({ ...problem, service }),
      ),
    ),
  ];
}

const misplacedLabels = (key: string, labels: unknown, isLabel = isClusterLabel): readonly Problem[] =>
  Object.keys(labels ?? {})
    .filter(isLabel)
    .map((name) => ({
      severity: "error",
      key: `${key}.${name}`,
      text: "the cluster does not read it here; move it to the service's deploy.labels",
    }));

/** Finds the cluster's labels in places where the cluster does not read them. */
function labelProblems(service: Service, { services }: Model): readonly Problem[] {
  // A shared env_file may hold the value of any service's label.
  const isUnused = (name: string): boolean =>
    Object.values(services).every((one) =>
      ["deploy.labels", "x-provision.labels"].every((key) => !Object.hasOwn(valueAt(one, key) ?? {}, name)),
    );
  return [
    ...["labels", "annotations", "build.labels"].flatMap((key) =>
      misplacedLabels(key, valueAt(service, key)),
    ),
    ...(service.volumes ?? []).flatMap((mount) =>
      misplacedLabels("volumes.volume.labels", valueAt(mount, "volume.labels")),
    ),
    ...misplacedLabels(
      "environment",
      service.environment,
      (name) => isLabelInEnvironment(name) && isUnused(name),
    ),
  ];
}

function propagationProblems({ volumes = [] }: Service): readonly Problem[] {
  const key = "volumes.bind.propagation";
  return volumes.flatMap((mount): readonly Problem[] => {
    const mode = String(valueAt(mount, "bind.propagation") ?? "rprivate");
    if (mode.endsWith("private")) return [];
    if (mode.endsWith("slave"))
      return [
        {
          severity: "warning",
          key,
          text: "ignored: the container does not see later mounts; remove the option",
        },
      ];
    const text = `${mode} is unsupported: others would not see what the container mounts at ${mount.target}, and would write to the directory below; mount it on the agents, and remove the option`;
    return [{ severity: "error", key, text }];
  });
}

const settingsKey = "x-provision";

/** An extension with a similar name, such as `x-revision`, is taken for a typo only if it holds a setting. */
function isMeantAsSettings(name: string, value: JsonValue | undefined, isTopLevel: boolean): boolean {
  if (closestMatch(name, [settingsKey], 1) || name.startsWith(`${settingsKey}.`)) return true;
  if (!isTopLevel && /^x-provision[_-]/.test(name)) return true;
  const keys = Object.keys(isJsonObject(value) ? value : {});
  return closestMatch(name, [settingsKey], 3) !== undefined && keys.some((key) => settingNames.includes(key));
}

/** Returns an error for each `x-provision` that has no effect. Only Compose's YAML output has the nested ones. */
export function misplacedSettings(project: JsonObject): readonly Problem[] {
  const used = [project, ...Object.values(project["services"] ?? {})].map(
    (one) => valueAt(one, settingsKey) ?? {},
  );
  // Compose has resolved the aliases, so an anchor shows only in its content.
  const isAnchor = (block: JsonValue | undefined): boolean =>
    Object.entries(block ?? {}).some(([key, value]) =>
      used.some((one) => isDeepStrictEqual(valueAt(one, key), value)),
    );
  const visit = (value: JsonValue | undefined, path: readonly string[]): readonly Problem[] => {
    if (Array.isArray(value)) return value.flatMap((item) => visit(item, path));
    const isTopLevel = path.length === 0;
    const isRead = isTopLevel || (path.length === 2 && path[0] === "services");
    return Object.entries(isJsonObject(value) ? value : {}).flatMap(([name, inner]) => {
      const at = [...path, name];
      // The names of services, volumes and networks are the user's.
      if (!name.startsWith("x-") || path.length === 1) return visit(inner, at);
      const isFine = (isRead && name === settingsKey) || (isTopLevel && isAnchor(inner));
      if (isFine || !isMeantAsSettings(name, inner, isTopLevel)) return [];
      const fix = isRead ? "did you mean x-provision?" : "put x-provision directly under a service";
      return { severity: "error", key: at.join("."), text: `has no effect; ${fix}` } as const;
    });
  };
  return visit(project, []);
}

const isSet = (value: unknown): boolean =>
  value !== undefined && value !== null && (typeof value !== "object" || Object.keys(value).length > 0);

function problemsIn(root: object, rows: readonly KeyRow[]): readonly Problem[] {
  const table = new Map(rows.flatMap((row) => row[0].split(" ").map((key) => [key, row] as const)));
  const patterns = [...table.keys()];
  const visit = (value: unknown, pattern: string, key: string): readonly Problem[] => {
    const [, verdict, text = ""] = table.get(pattern) ?? [];
    // `false` asks for what happens anyway.
    if (verdict === "warning" || verdict === "rejected")
      return isSet(value) && value !== false
        ? [{ severity: verdict === "warning" ? "warning" : "error", key, text }]
        : [];
    if (verdict !== undefined) return [];
    if (Array.isArray(value)) return value.flatMap((item) => visit(item, pattern, key));
    const [prefix, path] = pattern === "" ? ["", ""] : [`${pattern}.`, `${key}.`];
    if (!patterns.some((one) => one.startsWith(prefix)))
      return [{ severity: "error", key, text: "this version of Provision does not know the key; remove it" }];
    const hasNames = patterns.some((one) => one.startsWith(`${prefix}*`));
    return Object.entries(value ?? {}).flatMap(([name, inner]) =>
      hasNames || !name.startsWith("x-") ? visit(inner, prefix + (hasNames ? "*" : name), path + name) : [],
    );
  };
  return visit(root, "", "");
}
