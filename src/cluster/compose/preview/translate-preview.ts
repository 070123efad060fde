/** Translates a Compose project into a preview: a copy that shares no name, port or file with production. Pure. */
import type { JsonObject } from "../../../base/data/json.ts";
import { previewLabel } from "../../../scheduler/preview-label.ts";
import type { Project } from "../project.ts";
import { parseSettings } from "../settings.ts";
import { idSegment, translateProject } from "../translate-project.ts";
import type { Facts, Problem, Translation } from "../translation.ts";
import { labelsOf } from "./app-fields.ts";
import { type Database, databaseOf, dataVolumeFor, likelyImageOf, unpreparedDatabases } from "./databases.ts";
import { detachServices, mapServices, previewSettingsOf } from "./detach-services.ts";
import { mapTexts } from "./map-texts.ts";
import { hostReplacer, type PreviewRoute, previewRoutes } from "./preview-hosts.ts";
import { replacePassword } from "./replace-password.ts";

export const previewUser = "preview";

export interface PreviewSpec {
  readonly id: string;
  /** The cluster's `haproxy_acme_domain`. The project's own setting takes precedence. */
  readonly domain: string | undefined;
  /** The crypt(3) hash of the password for the host names. Undefined for a public preview. */
  readonly passwordHash: string | undefined;
  /** Undefined if the preview's databases were created with the project's own passwords. */
  readonly databasePassword: string | undefined;
  /** True if the data is a copy of another project's. */
  readonly hasData: boolean;
  readonly ingressPort: number;
}

export interface PreviewTranslation extends Translation {
  /** The project as it was translated. */
  readonly project: Project;
  /** By service name. */
  readonly databases: ReadonlyMap<string, Database>;
  /** The databases' passwords in the project, which the preview does not get. */
  readonly replaced: readonly string[];
  /** The host names that the Compose file gives production. */
  readonly productionHosts: readonly string[];
}

/** The labels that claim production's names and ports, open the app to others, or concern backups. */
const productionLabel =
  /^(?:HAPROXY_\d+_(?:VHOST|PORT|BIND_ADDR|BIND_OPTIONS|SSL_CERT)|PROVISION_(?:ADMIT|LINK_LOCAL|NAMED_NETWORKS)|PROVISION_BACKUP.*)$/;

export function translatePreview(original: Project, given: Facts, spec: PreviewSpec): PreviewTranslation {
  const { id, databasePassword: password, hasData } = spec;
  const facts = { ...given, previewId: id };
  const problems: Problem[] = [];
  const detached = detachServices(original, problems);
  const { domain = spec.domain, shared = [] } = previewSettingsOf(original.model, "project");
  const routes = previewRoutes(translateProject(detached, facts), domain ?? "invalid");
  if (domain === undefined && routes.length > 0) {
    const text =
      "a preview needs a domain for its host names; set x-provision: {preview: {domain: preview.example.com}} at the top level, or haproxy_acme_domain for the cluster";
    problems.push({ severity: "error", key: "x-provision.preview.domain", text });
  }
  const databases = new Map<string, Database>();
  const marked = mapServices(detached, (service, name) => {
    const image = facts.images?.get(`${id}/${idSegment(name)}`)?.config;
    const known = image ?? likelyImageOf(service);
    const database = known && databaseOf(service, known);
    if (database !== undefined) databases.set(name, database);
    else if (service.build !== undefined && image?.volumes.length) {
      const text = `the image declares the volume ${image.volumes.join(", ")}, which later deploys keep and --data-from fills from production. If the code is there, as in WordPress, the preview does not run this build's; keep the code in another path`;
      problems.push({ severity: "warning", service: name, key: "build", text });
    }
    if (database === undefined) return service;
    const isCopy = hasData && parseSettings(service["x-provision"], "service", () => undefined).database;
    return { ...service, ...(isCopy && dataVolumeFor(service, image)), command: database.command };
  });
  const renamed = mapTexts(marked, facts.paths, hostReplacer(original, routes, spec));
  const changed = replacePassword(renamed, { databases, password: password ?? "", paths: facts.paths });
  // An empty database can keep its password. If that is production's, the check for secrets refuses it.
  const isShared = shared.some((name) => /^(?:POSTGRES|MARIADB|MYSQL)_.*PASSWORD/.test(name));
  const isReplaced = hasData || (password !== undefined && changed.problems.length === 0 && !isShared);
  const project = isReplaced ? changed.project : renamed;
  const translation = translateProject(project, facts);
  if (hasData && facts.images !== undefined)
    problems.push(...changed.problems, ...unpreparedDatabases(translation, databases));
  const apps = translation.group.apps.map((app) => previewApp(app, routes, spec));
  return {
    ...translation,
    project,
    databases,
    replaced: isReplaced ? changed.replaced : [],
    productionHosts: routes.flatMap(({ hosts }) => hosts),
    group: { ...translation.group, apps },
    endpoints: routes.map((route) => ({ ...route, hosts: [route.host] })),
    problems: [...translation.problems, ...problems],
  };
}

/** The ingress asks for the password only under a host name, so all ports are closed. */
function previewApp(
  app: JsonObject,
  routes: readonly PreviewRoute[],
  { id, passwordHash }: PreviewSpec,
): JsonObject {
  const auth = passwordHash && `preview:${previewUser}:${passwordHash}`;
  const labels = [
    ...Object.entries(labelsOf(app)).filter(([name]) => !productionLabel.test(name)),
    ...routes
      .filter(({ appId }) => appId === app["id"])
      .flatMap(({ portIndex, host }) => [
        [`HAPROXY_${portIndex}_VHOST`, host],
        ...(auth === undefined ? [] : [[`HAPROXY_${portIndex}_AUTH`, auth]]),
      ]),
    [previewLabel, id],
  ];
  return { ...app, internal: true, labels: Object.fromEntries(labels) };
}
