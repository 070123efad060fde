/** Builds the groups that a preview goes through before its services may run on restored data. Pure. */
import { posix } from "node:path";
import type { JsonObject, JsonValue } from "../../../base/data/json.ts";
import { composeServiceLabel } from "../../../scheduler/compose-service-label.ts";
import { previewLabel } from "../../../scheduler/preview-label.ts";
import { mountedVolumes } from "../plan-storage.ts";
import { listOf, objectOr } from "../read-sources.ts";
import type { Problem, StoredValue } from "../translation.ts";
import { idOf, labelsOf, serviceOf } from "./app-fields.ts";
import { previewSettingsOf } from "./detach-services.ts";
import { cleanScript, databaseScripts } from "./preparation-scripts.ts";
import type { PreviewTranslation } from "./translate-preview.ts";

export interface Preparation {
  /** The group with the one-shot apps. Only they run, and the databases if another service has a cleaning command. */
  readonly apps: readonly JsonObject[];
  /** The translation's values, and those of the one-shot apps. */
  readonly values: readonly StoredValue[];
}

/** Added to a service's ID, which never has a dot. */
export const cleanerSuffix = ".clean";
/** Cleaning a large table takes long. */
const deadlineSeconds = 3_600;

/** Returns the app without instances and without the host names under which it would be served. */
export const stoppedApp = (app: JsonObject): JsonObject => ({
  ...app,
  instances: 0,
  labels: Object.fromEntries(Object.entries(labelsOf(app)).filter(([name]) => !name.startsWith("HAPROXY_"))),
});

/** `restored` has the names of the volumes that hold another project's data. */
export function planPreparation(
  { id, group, values, project, databases }: PreviewTranslation,
  restored: ReadonlySet<string>,
  password: string,
): Preparation {
  const added: StoredValue[] = [];
  const cleanOf = (app: JsonObject): string | undefined =>
    previewSettingsOf(project.model.services[serviceOf(app)] ?? {}, "service").clean || undefined;
  const oneShotOf = (app: JsonObject, command: readonly string[]): JsonObject => {
    const variables = { PROVISION_DB_PASSWORD: password, PROVISION_CLEAN: cleanOf(app) ?? ":" };
    const sources = Object.entries(variables).map(([label, text]) => {
      const placeholder = `${id.slice(1)}/auto/${label}-prepare-${added.length}`;
      added.push({ placeholder, label, value: Buffer.from(text) });
      return [label, placeholder] as const;
    });
    return oneShot(app, command, sources);
  };
  const servers = group.apps.filter((app) => databases.has(serviceOf(app)));
  const offline = servers.flatMap<JsonObject>((app) => {
    const database = databases.get(serviceOf(app));
    if (database === undefined || ![...mountedVolumes([app])].some((name) => restored.has(name))) return [];
    // The app's own arguments have placeholders in place of secrets.
    const args = listOf(app["args"]).map(String);
    const words = [...[...database.entrypoint, ...database.command].slice(0, -args.length), ...args];
    // MariaDB's entrypoint may start a server of its own, which would be taken for the real one.
    const server = words.slice(database.engine === "postgres" ? 0 : database.entrypoint.length);
    return withoutNetwork(
      oneShotOf(app, [databaseScripts[database.engine], "prepare", ...server.filter(Boolean)]),
    );
  });
  const online = group.apps
    .filter((app) => !servers.includes(app) && cleanOf(app) !== undefined)
    .map((app) => ({ ...oneShotOf(app, [cleanScript]), dependencies: [...offline, ...servers].map(idOf) }));
  const services = group.apps.map((app) =>
    online.length > 0 && servers.includes(app)
      ? { ...stoppedApp(app), instances: 1, dependencies: offline.map(idOf) }
      : stoppedApp(app),
  );
  return { apps: [...services, ...offline, ...online], values: [...values, ...added] };
}

/** Returns an error for each of the source's `volumes` and `databases` that the preview would get without a decision. */
export function uncleanedData(
  { id, group, project }: PreviewTranslation,
  volumes: readonly string[],
  databases: readonly string[],
): readonly Problem[] {
  const mounts = group.apps.flatMap((app) => {
    const service = serviceOf(app);
    const { clean } = previewSettingsOf(project.model.services[service] ?? {}, "service");
    if (databases.some((one) => `${id}/${posix.basename(one)}` === idOf(app)))
      return { service, what: `the database ${service}`, isDecided: clean !== undefined };
    return listOf(objectAt(app, "container")["volumes"])
      .map(objectOr)
      .flatMap(({ groupVolume, mode }) => {
        const name = `${objectOr(groupVolume)["name"]}`;
        const isDecided = clean === false || (clean !== undefined && mode !== "RO");
        return groupVolume && volumes.includes(name)
          ? { service, what: `the volume ${name}`, isDecided }
          : [];
      });
  });
  return [...Map.groupBy(mounts, ({ what }) => what)]
    .filter(([, users]) => !users.some(({ isDecided }) => isDecided))
    .map(([what, [first]]) => ({
      severity: "error",
      service: first?.service,
      key: "x-provision.preview.clean",
      text: `--data-from copies real data into ${what}; give a service that writes to it a command that cleans it, or set clean: false if it needs none`,
    }));
}

export const loaderIdOf = (id: string): string => `${id}.load${cleanerSuffix}`;

/** Returns an app that runs a PostgreSQL service's server without a network, so that a dump can be loaded into it. */
export function loaderOf(app: JsonObject): JsonObject {
  const { dependencies: _dependencies, ...rest } = app;
  const command = { value: "pg_isready -h 127.0.0.1" };
  return withoutNetwork({
    ...rest,
    id: loaderIdOf(idOf(app)),
    instances: 1,
    labels: {
      [composeServiceLabel]: loaderIdOf(serviceOf(app)),
      [previewLabel]: labelsOf(app)[previewLabel] ?? "",
    },
    // The server listens on TCP only after the init scripts.
    healthChecks: [
      {
        protocol: "COMMAND",
        command,
        delaySeconds: 0,
        intervalSeconds: 5,
        gracePeriodSeconds: deadlineSeconds,
        maxConsecutiveFailures: 0,
      },
    ],
    upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0, deadlineSeconds, maxFailures: 1 },
  });
}

const objectAt = (object: JsonObject, key: string): JsonObject => (object[key] ?? {}) as JsonObject;

/** Returns an app that runs `sh -c COMMAND…` once, with the image, variables and mounts of `app`. */
function oneShot(
  app: JsonObject,
  command: readonly string[],
  secrets: readonly (readonly [variable: string, source: string])[],
): JsonObject {
  const { healthChecks: _checks, dependencies: _dependencies, ...rest } = app;
  const container = objectAt(app, "container");
  const docker = objectAt(container, "docker");
  const parameters = ((docker["parameters"] ?? []) as readonly JsonObject[]).filter(
    ({ key }) => key !== "entrypoint" && key !== "read-only",
  );
  const entries = (value: (name: string, source: string) => JsonValue): JsonObject =>
    Object.fromEntries(secrets.map(([name, source]) => [name, value(name, source)]));
  return {
    ...rest,
    id: idOf(app) + cleanerSuffix,
    instances: 1,
    args: ["-c", ...command],
    env: { ...objectAt(app, "env"), ...entries((secret) => ({ secret })) },
    secrets: { ...objectAt(app, "secrets"), ...entries((_, source) => ({ source })) },
    container: {
      ...container,
      ...(container["portMappings"] !== undefined && { portMappings: [] }),
      docker: { ...docker, parameters: [...parameters, { key: "entrypoint", value: "sh" }] },
    },
    labels: {
      [composeServiceLabel]: serviceOf(app) + cleanerSuffix,
      [previewLabel]: labelsOf(app)[previewLabel] ?? "",
    },
    runToCompletion: true,
    restartPolicy: "never",
    upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0, deadlineSeconds },
  };
}

function withoutNetwork({ groupNetwork: _joined, ...app }: JsonObject): JsonObject {
  const { portMappings: _ports, ...container } = objectAt(app, "container");
  return { ...app, container, networks: [{ mode: "container", name: "none" }] };
}
