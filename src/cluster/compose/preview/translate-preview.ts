/** Translates a Compose project into a preview: a copy that shares no name, port or file with production. Pure. */
import type { JsonObject } from "../../../base/data/json.ts";
import { previewLabel } from "../../../scheduler/preview-label.ts";
import { groupSuffixOf, vipDomains } from "../../../scheduler/vip-labels.ts";
import type { Project } from "../project.ts";
import { parseSettings } from "../settings.ts";
import { idSegment, translateProject } from "../translate-project.ts";
import type { Facts, Problem, Translation } from "../translation.ts";
import { labelsOf } from "./app-fields.ts";
import { type Database, databaseOf, dataVolumeFor, unpreparedDatabases } from "./databases.ts";
import { detachServices, mapServices, previewSettingsOf } from "./detach-services.ts";
import { type PreviewRoute, previewRoutes, withPreviewHosts } from "./preview-hosts.ts";
import { mapEnvironment, replacePassword } from "./replace-password.ts";

export const previewUser = "preview";

export interface PreviewSpec {
  readonly id: string;
  /** The cluster's `haproxy_acme_domain`. The project's own setting takes precedence. */
  readonly domain: string | undefined;
  /** The crypt(3) hash of the password for the host names. Undefined for a public preview. */
  readonly passwordHash: string | undefined;
  /** Set if the data is a copy of another project's. */
  readonly databasePassword: string | undefined;
}

export interface PreviewTranslation extends Translation {
  /** The project as it was translated. */
  readonly project: Project;
  /** By service name. */
  readonly databases: ReadonlyMap<string, Database>;
}

/** The labels that claim production's names and ports, open the app to others, or concern backups. */
const productionLabel =
  /^(?:HAPROXY_\d+_(?:VHOST|PORT|BIND_ADDR|BIND_OPTIONS|SSL_CERT)|PROVISION_ADMIT|PROVISION_BACKUP.*)$/;

export function translatePreview(original: Project, given: Facts, spec: PreviewSpec): PreviewTranslation {
  const { id, databasePassword: password } = spec;
  const facts = { ...given, previewId: id };
  const problems: Problem[] = [];
  const detached = detachServices(original, problems);
  const domain = previewSettingsOf(original.model, "project").domain ?? spec.domain;
  const routes = previewRoutes(translateProject(detached, facts), domain ?? "invalid");
  if (domain === undefined && routes.length > 0) {
    const text =
      "a preview needs a domain for its host names; set x-provision: {preview: {domain: preview.example.com}} at the top level, or haproxy_acme_domain for the cluster";
    problems.push({ severity: "error", key: "x-provision.preview.domain", text });
  }
  const databases = new Map<string, Database>();
  const marked = mapServices(detached, (service, name) => {
    const image = facts.images?.get(`${id}/${idSegment(name)}`)?.config;
    const database = image && databaseOf(service, image);
    if (database !== undefined) databases.set(name, database);
    else if (service.build !== undefined && image?.volumes.length) {
      const text = `the image declares the volume ${image.volumes.join(", ")}, which later deploys keep and --data-from fills from production. If the code is there, as in WordPress, the preview does not run this build's; keep the code in another path`;
      problems.push({ severity: "warning", service: name, key: "build", text });
    }
    if (database === undefined) return service;
    const isCopy =
      password !== undefined && parseSettings(service["x-provision"], "service", () => undefined).database;
    return { ...service, ...(isCopy && dataVolumeFor(service, image)), command: database.command };
  });
  const [from, to] = [`/${idSegment(original.model.name)}`, id].map(
    (group) => `${groupSuffixOf(group)}.${vipDomains[0]}`,
  );
  const renamed = mapEnvironment(marked, (value) =>
    withPreviewHosts(value, routes).replaceAll(`${from}`, `${to}`),
  );
  const project =
    password === undefined
      ? renamed
      : replacePassword(renamed, { databases, password, paths: facts.paths }, problems);
  const translation = translateProject(project, facts);
  if (password !== undefined && facts.images !== undefined)
    problems.push(...unpreparedDatabases(translation, databases));
  const apps = translation.group.apps.map((app) => previewApp(app, routes, spec));
  return {
    ...translation,
    project,
    databases,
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
