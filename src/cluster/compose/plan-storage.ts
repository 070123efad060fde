/** Decides where each mount of a project comes from: a volume, an upload or the agent. Pure. */
import { createHash } from "node:crypto";
import { basename, dirname, posix, relative, resolve } from "node:path";
import { isJsonObject, type JsonObject } from "../../base/data/json.ts";
import { engineAt } from "../../scheduler/marathon/model/database-volumes.ts";
import { parentOf } from "../../scheduler/marathon/model/path-id.ts";
import { type Mount, type Project, replicasOf, type VolumeDefinition, type WrittenMount } from "./project.ts";
import type { Facts, ServiceContext } from "./translation.ts";

type Source =
  | { readonly kind: "volume"; readonly name: string; readonly subPath?: string | undefined }
  | { readonly kind: "driver"; readonly name: string; readonly definition: VolumeDefinition }
  | { readonly kind: "upload" | "host"; readonly path: string }
  /** `scratch` is an anonymous Docker volume, which lasts as long as its container. */
  | { readonly kind: "tmpfs" | "scratch" };

export interface PlannedMount {
  readonly mount: Mount;
  readonly source: Source;
}

export const isInside = (path: string, directory: string): boolean =>
  `${path}/`.startsWith(posix.join(directory, "/"));

export const writtenMountOf = (
  { origins }: Project,
  service: string,
  { target }: Mount,
): WrittenMount | undefined => origins[service]?.mounts?.[posix.resolve("/", target)];

/** Returns the volume that the cluster's current version of the service has at the mount's target. */
export function deployedVolumeOf(
  { facts, appId }: ServiceContext,
  { target }: Mount,
): JsonObject | undefined {
  const app: object = facts.apps?.find(({ id }) => id === appId) ?? {};
  const { container } = app as { container?: { volumes?: readonly JsonObject[] } };
  return container?.volumes?.find(({ containerPath }) => containerPath === posix.resolve("/", target));
}

/** Returns the name of the database whose data the service keeps at this path, if any. */
export function databaseAt({ service, image }: ServiceContext, target: string): string | undefined {
  const declared = [...(service.expose ?? []), ...(image?.exposedPorts ?? [])].map((text) =>
    Number.parseInt(text, 10),
  );
  return engineAt(target, {
    image: service.image ?? "",
    ports: [...declared, ...(service.ports ?? []).map((port) => port.target)],
    env: { ...image?.postgresEnv, ...service.environment },
  })?.name;
}

export const isProjectMount = (project: Project, service: string, mount: Mount): boolean =>
  mount.type === "bind" &&
  (isInside(mount.source ?? "", project.directory) ||
    writtenMountOf(project, service, mount)?.isRelative === true);

/** Formats a path as the Compose file would have it. */
export const shownPath = ({ directory }: Project, path: string): string =>
  relative(directory, path).replace(/^(?!\.\.(?:\/|$))/, "./");

/** Returns each service's mounts, by service name. */
export function planStorage(
  contexts: readonly ServiceContext[],
): ReadonlyMap<string, readonly PlannedMount[]> {
  const data = contexts.flatMap(dataDirectoriesOf);
  const planned = new Map<string, readonly PlannedMount[]>();
  // Compose rejects a cycle of volumes_from.
  const plan = (context: ServiceContext): readonly PlannedMount[] => {
    const { name, service } = context;
    const known = planned.get(name);
    if (known !== undefined) return known;
    const inherited = (service.volumes_from ?? []).flatMap((text) => {
      const [from, mode] = text.split(":");
      const other = contexts.find((one) => one.name === from);
      if (other === undefined)
        context.reject("volumes_from", `"${text}" is not a service of this project; share a named volume`);
      return (other === undefined ? [] : plan(other))
        .filter(({ source }) => source.kind !== "tmpfs")
        .map(({ mount, source }) => ({
          source,
          mount: mode === "ro" ? { ...mount, read_only: true } : mount,
        }));
    });
    const own = (service.volumes ?? []).flatMap((mount) => {
      const source = sourceOf(context, mount, data);
      return source === undefined ? [] : [{ mount, source }];
    });
    const byTarget = new Map(
      [...inherited, ...own].map((one) => [posix.resolve("/", one.mount.target), one]),
    );
    const temporary = (service.tmpfs ?? []).map((text) => posix.resolve("/", text.split(":")[0] ?? ""));
    for (const target of context.image?.volumes.map((path) => posix.resolve("/", path)) ?? [])
      if (!byTarget.has(target) && !temporary.includes(target))
        byTarget.set(target, { mount: { type: "volume", target }, source: anonymousVolume(context, target) });
    planned.set(name, [...byTarget.values()]);
    return [...byTarget.values()];
  };
  for (const context of contexts) plan(context);
  return planned;
}

function sourceOf(context: ServiceContext, mount: Mount, data: readonly string[]): Source | undefined {
  const { type, source, target } = mount;
  if (!target.startsWith("/") || target.includes(":")) {
    context.reject("volumes", `the target "${target}" must be an absolute path without a colon`);
    return undefined;
  }
  if (type === "tmpfs") return { kind: "tmpfs" };
  if (type === "volume")
    return source ? namedVolume(context, source, mount) : anonymousVolume(context, target);
  if (type !== "bind" || source === undefined) {
    context.reject(
      "volumes.type",
      `${type} mounts are unsupported; use a volume, or copy the files into the image`,
    );
    return undefined;
  }
  if (!isProjectMount(context.project, context.name, mount)) return { kind: "host", path: source };
  // Provision 0.3.0 took some relative paths for paths on the agent. The service's data may be there.
  const deployed = deployedVolumeOf(context, mount);
  if (deployed?.["hostPath"] === source && deployed["mode"] === "RW" && !mount.read_only)
    return { kind: "host", path: source };
  const isDirectory = context.facts.paths.get(source)?.kind !== "file";
  // Files that Git tracks are part of the release, even below a data directory.
  const mayBeInside = context.facts.paths.get(source)?.kind !== "tracked" && isDirectory;
  return (
    dataVolume(
      context,
      source,
      data.filter((path) => mayBeInside || path === source),
    ) ?? { kind: "upload", path: source }
  );
}

function namedVolume(context: ServiceContext, key: string, mount: Mount): Source {
  const {
    project: { model },
    facts,
    appId,
  } = context;
  const definition = model.volumes?.[key] ?? {};
  const { name = key, driver = "local", driver_opts = {} } = definition;
  if (driver !== "local" || Object.keys(driver_opts).length > 0) return { kind: "driver", name, definition };
  const own = name === `${model.name}_${key}` ? key : name;
  const valid = /^\w[\w.-]{0,99}$/.test(own) ? own : volumeName("volume", own);
  // A preview has only volumes of its own.
  const mustExist = definition.external && facts.volumes !== undefined && facts.previewId === undefined;
  if (mustExist && !existingVolumes(facts, parentOf(appId)).has(valid))
    context.reject(
      "volumes",
      `the external volume ${valid} does not exist in ${parentOf(appId)}, which cannot use Docker's volumes or another project's; remove "external" to create it empty, or mount the data's absolute path on its agent`,
    );
  return { kind: "volume", name: valid, subPath: mount.volume?.subpath };
}

function anonymousVolume(context: ServiceContext, target: string): Source {
  const name = volumeName("anonymous", posix.join(basename(context.appId), target, "."));
  if (replicasOf(context.service) <= 1) return { kind: "volume", name };
  const database = databaseAt(context, target);
  if (database !== undefined)
    context.reject(
      "deploy.replicas",
      `each replica would be a separate ${database} database in ${target}, which is lost when the replica is replaced; run one replica, or list ${target} under tmpfs if the data is disposable`,
    );
  else
    context.warn(
      "volumes",
      `each replica gets its own empty ${target}, which is lost when the replica is replaced; to keep and share it, use a named volume`,
    );
  return { kind: "scratch" };
}

/** Returns a name that depends only on the path, so that no other edit of the project moves the data. */
function volumeName(prefix: string, path: string): string {
  const name = `${prefix}.${path.replaceAll(/[^\w-]+/g, ".")}`;
  if (/^[\w/-]{1,80}$/.test(path)) return name;
  return `${name.slice(0, 90).replaceAll(/\.+/g, ".")}.${createHash("sha256").update(path).digest("hex").slice(0, 8)}`;
}

const dataVolumeName = ({ directory }: Project, path: string): string =>
  volumeName("dir", relative(directory, path));

function dataDirectoriesOf(context: ServiceContext): readonly string[] {
  const { project, facts, name, service, settings } = context;
  const declared = (settings.data ?? []).map((path) => resolve(project.directory, path));
  const found = (service.volumes ?? []).flatMap((mount) => {
    const { source = "", read_only } = mount;
    const kind = facts.paths.get(source)?.kind ?? "missing";
    const isData = !read_only && ["missing", "empty", "ignored"].includes(kind);
    return isProjectMount(project, name, mount) && isData ? [source] : [];
  });
  return [...declared, ...found];
}

/** Returns the volume that holds a directory: the nearest one that exists already, or else the outermost data directory. */
function dataVolume(
  { project, facts, appId }: ServiceContext,
  path: string,
  data: readonly string[],
): Source | undefined {
  const existing = existingVolumes(facts, parentOf(appId));
  const ancestors = [path];
  for (let at = path; dirname(at) !== at; at = dirname(at)) ancestors.push(dirname(at));
  const isCandidate = (one: string): boolean =>
    one === path ||
    data.includes(one) ||
    ["missing", "empty", "ignored"].includes(facts.paths.get(path)?.kind ?? "");
  const root =
    ancestors.filter(isCandidate).find((one) => existing.has(dataVolumeName(project, one))) ??
    ancestors.findLast((one) => data.includes(one));
  if (root === undefined) return undefined;
  return { kind: "volume", name: dataVolumeName(project, root), subPath: relative(root, path) || undefined };
}

const existingVolumes = ({ apps = [], volumes = [] }: Facts, group: string): ReadonlySet<string> =>
  new Set([...volumes, ...mountedVolumes(apps.filter(({ id }) => parentOf(id) === group))]);

/** Returns the names of the group volumes in these app definitions. */
export const mountedVolumes = (apps: readonly object[]): ReadonlySet<string> =>
  new Set(
    apps.flatMap((app) => {
      const { container } = app as { container?: { volumes?: { groupVolume?: unknown }[] } };
      return (container?.volumes ?? []).flatMap(({ groupVolume }) =>
        isJsonObject(groupVolume) ? [String(groupVolume["name"])] : [],
      );
    }),
  );
