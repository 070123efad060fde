/** Translates a service's planned mounts, secrets and configs into `container.volumes`. Pure. */
import { basename, posix } from "node:path";
import { compact } from "../../base/data/compact.ts";
import type { JsonObject } from "../../base/data/json.ts";
import { isSystemPath, pinLabel } from "../../scheduler/marathon/model/host-paths.ts";
import { requiredPathLabel } from "../../scheduler/mesos/protocol/required-path-label.ts";
import { deployedVolumeOf, isInside, type PlannedMount, shownPath, writtenMountOf } from "./plan-storage.ts";
import { type FileGrant, type Mount, replicasOf } from "./project.ts";
import type { ServiceContext } from "./translation.ts";

export const translateMounts = (context: ServiceContext, mounts: readonly PlannedMount[]): JsonObject[] => [
  ...mounts.flatMap<JsonObject>((one) => volumeOf(context, one) ?? []),
  ...(["secrets", "configs"] as const).flatMap((key) =>
    (context.service[key] ?? []).flatMap<JsonObject>((grant) => grantedFile(context, key, grant) ?? []),
  ),
];

/** Returns the Docker parameters that fail a launch if a path with `create_host_path: false` is missing on the agent. */
export const requiredPaths = (
  context: ServiceContext,
  mounts: readonly PlannedMount[],
): { key: string; value: string }[] =>
  mounts
    .filter(({ mount, source }) => source.kind === "host" && mustExist(context, mount))
    .map(({ mount }) => ({ key: "label", value: requiredPathLabel(posix.resolve(mount.target)) }));

const mustExist = ({ project, name }: ServiceContext, mount: Mount): boolean =>
  mount.bind?.create_host_path === false || writtenMountOf(project, name, mount)?.isRequired === true;

function volumeOf(context: ServiceContext, { mount, source }: PlannedMount): JsonObject | undefined {
  const place = { containerPath: posix.resolve(mount.target), mode: mount.read_only ? "RO" : "RW" };
  const isMissing = context.facts.paths.get(mount.source ?? "")?.kind === "missing";
  if (isMissing && source.kind !== "host" && mustExist(context, mount) && !deployedVolumeOf(context, mount))
    context.reject(
      "volumes.bind.create_host_path",
      `${shownPath(context.project, mount.source ?? "")} does not exist; create it`,
    );
  // A file that Git ignores is missing in another checkout, such as CI's.
  if (isMissing && deployedVolumeOf(context, mount)?.["unpack"] !== undefined)
    context.reject(
      "volumes",
      `${shownPath(context.project, mount.source ?? "")} does not exist, and an empty directory would replace the deployed files at ${place.containerPath}; restore it, or remove the mount`,
    );
  switch (source.kind) {
    case "volume": {
      if (mount.type === "bind") warnOfLocalData(context, mount.source ?? "");
      const { name, subPath } = source;
      return { ...place, groupVolume: compact<JsonObject>({ name, subPath, noCopy: mount.volume?.nocopy }) };
    }
    case "driver": {
      if (mount.volume?.subpath || mount.volume?.nocopy)
        context.reject(
          "volumes.volume",
          "subpath and nocopy are unsupported with a volume driver or its options; mount the whole volume",
        );
      const { driver = "local", driver_opts } = source.definition;
      const options = Object.entries({ ...driver_opts, driver }).map(([key, value]) => [
        `dvdi/${key}`,
        value,
      ]);
      return {
        ...place,
        external: { name: source.name, provider: "dvdi", options: Object.fromEntries(options), shared: true },
      };
    }
    case "host":
      warnOfHostPath(context, source.path, mount);
      return { ...place, hostPath: source.path };
    case "upload":
      return uploadOf(context, source.path, place);
    default:
      return undefined;
  }
}

/** Mounted from the agent on purpose, in addition to its system paths. */
const agentFiles =
  /^\/(?:$|usr\/|lib\/|boot|etc\/(?:ssl|pki|passwd|group|os-release)|var\/(?:log|lib\/docker)(?:\/|$))/;

/** True if the service says where it runs, so that Marathon does not tie it to its first agent. */
function choosesAgents({ service, settings }: ServiceContext): boolean {
  const operators = (settings.constraints ?? []).flatMap(([field = "", operator]) =>
    /^@?hostname$/.test(field) ? [operator] : [],
  );
  const isLimited =
    service.deploy?.placement?.max_replicas_per_node !== undefined ||
    operators.some((one) => one === "UNIQUE" || one === "MAX_PER");
  return (
    { ...service.deploy?.labels, ...settings.labels }[pinLabel] === "false" ||
    operators.some((one) => one === "IS" || one === "CLUSTER") ||
    (isLimited && replicasOf(service) > 1)
  );
}

function warnOfHostPath(context: ServiceContext, path: string, { read_only }: Mount): void {
  const { warn } = context;
  if (path.endsWith("docker.sock"))
    warn(
      "volumes",
      `${path} shows only the containers of the service's agent, and gives root access to that agent`,
    );
  else if (isSystemPath(path) || choosesAgents(context) || (read_only && agentFiles.test(path))) return;
  else if (read_only)
    warn(
      "volumes",
      `${path} is read from the agent, not from this machine; to upload it, use a relative path`,
    );
  else
    warn("volumes", `the service stays on the agent where it first runs, because it writes to ${path} there`);
}

function warnOfLocalData({ project, facts, warn }: ServiceContext, path: string): void {
  const [kind, shown] = [facts.paths.get(path)?.kind, shownPath(project, path)];
  if (kind === "missing" && /.\.[a-z]+$/.test(basename(path)))
    warn(
      "volumes",
      `${shown} does not exist, so it becomes a directory in a volume; if it should be a file, create it`,
    );
  else if (kind !== "missing" && kind !== "empty")
    warn("volumes", `${shown} is a volume on the cluster; the files on this machine are not copied to it`);
}

function uploadOf(
  context: ServiceContext,
  path: string,
  { containerPath, mode }: { containerPath: string; mode: string },
): JsonObject | undefined {
  const { kind = "missing", archive, failure } = context.facts.paths.get(path) ?? {};
  const shown = shownPath(context.project, path);
  if (kind === "missing") {
    context.warn("volumes", `${shown} does not exist, so an empty directory is mounted`);
    // Docker creates this directory in the sandbox.
    return { containerPath, hostPath: "empty", mode: "RO" };
  }
  // A volume in place of the source would hide it.
  const { directory, model } = context.project;
  const isSource = [
    directory,
    ...Object.values(model.services).flatMap(({ build }) => build?.["context"] ?? []),
  ].some((root) => isInside(`${root}`, path));
  const forWrites = "mount a named volume on each subdirectory that the service writes to";
  if (mode === "RW" && kind === "untracked")
    context.reject(
      "volumes",
      isSource
        ? `${shown} can only be uploaded read-only; add :ro, and ${forWrites}`
        : `${shown} may be configuration or data; add :ro to upload it, or x-provision: {data: [${shown}]} to make it a volume that starts empty`,
    );
  else if (archive === undefined) context.reject("volumes", `cannot upload ${shown}: ${failure}`);
  else {
    const otherwise =
      kind === "file" ? "or mount a data directory if the service writes to it" : `and ${forWrites}`;
    if (mode === "RW")
      context.warn("volumes", `${shown} is uploaded and mounted read-only; add :ro to confirm, ${otherwise}`);
    return {
      containerPath,
      secret: context.secret(basename(containerPath), archive),
      unpack: kind === "file" ? "file" : "directory",
    };
  }
  return undefined;
}

function grantedFile(
  context: ServiceContext,
  key: "secrets" | "configs",
  grant: FileGrant,
): JsonObject | undefined {
  const { project, facts, appId } = context;
  const { source, target = source, uid, gid } = grant;
  const { file, environment, content, external, name = source } = project.model[key]?.[source] ?? {};
  const containerPath = posix.resolve(key === "secrets" ? "/run/secrets" : "/", target);
  const found = file === undefined ? undefined : facts.paths.get(file);
  // Passwords stay readable, because many images read them after they have switched users.
  const mode = grant.mode ?? found?.keyMode ?? 0o444;
  if (found?.archive !== undefined && found.kind !== "file")
    return { containerPath, secret: context.secret(source, found.archive), unpack: "directory" };
  const text = content ?? (environment === undefined ? undefined : project.variables[environment]);
  // A project's previews share their external secrets, and never get production's.
  const stored = external ? `${posix.dirname(facts.previewId ?? appId).slice(1)}/${name}` : undefined;
  const value = stored ?? found?.content ?? (text === undefined ? undefined : Buffer.from(text));
  if (value === undefined) {
    const obstacle =
      found?.kind === "missing" ? "it does not exist" : (found?.failure ?? "it is larger than 512 KiB");
    const why =
      file === undefined
        ? `the variable ${environment} is not set`
        : `cannot upload ${shownPath(project, file)}: ${obstacle}`;
    context.reject(key, `${source}: ${why}`);
    return undefined;
  }
  return compact<JsonObject>({
    containerPath,
    secret: context.secret(source, value),
    fileMode: mode.toString(8).padStart(4, "0"),
    owner: (uid ?? gid) && `${uid ?? 0}:${gid ?? 0}`,
  });
}
