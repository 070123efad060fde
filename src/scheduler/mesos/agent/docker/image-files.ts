/** Reads an image's users and files through containers that never start, so the image needs no shell. */
import { randomUUID } from "node:crypto";
import type { DockerInfo } from "../../protocol/task.ts";
import { lastLine, runTool, runToolThrottled } from "../process/run-tool.ts";
import { csvLine, helperContainerName, ownerLabel } from "./docker-command.ts";
import type { LocalImage } from "./inspect-image.ts";

export interface UserIds {
  readonly uid: number;
  readonly gid: number;
}

export interface ImageFiles {
  /**
   * The IDs of the container's user. Undefined if the image has no user of that name, an error that `docker run` then
   * reports.
   */
  readonly user: UserIds | undefined;
  /** Resolves `USER[:GROUP]`, by name or number, as `docker run --user` does. */
  findUser(spec: string): Promise<UserIds | undefined>;
  /**
   * Copies the files, owner and mode of the image's directory `path` to the empty host directory `target`. Does nothing
   * if the image lacks `path`.
   */
  copyDirectory(path: string, target: string): Promise<void>;
}

export interface ImageSource {
  readonly docker: string;
  readonly owner: string;
  readonly containerId: string;
  readonly info: DockerInfo;
  /** Overrides the image's USER. A Docker parameter named `user` overrides both. */
  readonly user: string | undefined;
  readonly signal: AbortSignal;
}

interface Image extends ImageSource {
  readonly id: string;
}

const copyTimeoutMs = 1_800_000;
const maxCachedFiles = 64;
/** A cache of /etc/passwd and /etc/group, keyed by image ID and path. The contents of an image ID never change. */
const accountFiles = new Map<string, string>();

export async function openImageFiles(
  { id, user: imageUser }: LocalImage,
  source: ImageSource,
): Promise<ImageFiles> {
  const { info } = source;
  const image = { ...source, id };
  const findUser = (spec: string): Promise<UserIds | undefined> =>
    resolveUser(spec, (path) => readAccountFile(image, path));
  const spec = (parameterOf(info, "user") ?? source.user) || imageUser;
  return {
    user: spec === "" ? { uid: 0, gid: 0 } : await findUser(spec),
    findUser,
    copyDirectory: (path, target) => copyDirectory(image, path, target),
  };
}

const parameterOf = ({ parameters }: DockerInfo, name: string): string | undefined =>
  parameters?.findLast(({ key }) => key === name)?.value;

const idOf = (text: string | undefined): number | undefined =>
  /^\d+$/.test(text ?? "") && Number(text) < 2 ** 31 ? Number(text) : undefined;

/**
 * Resolves `USER[:GROUP]` to numeric IDs. A numeric user needs no entry in /etc/passwd; without an entry, its group
 * defaults to 0.
 */
export async function resolveUser(
  spec: string,
  read: (path: string) => Promise<string>,
): Promise<UserIds | undefined> {
  const find = async (path: string, wanted: string): Promise<readonly string[] | undefined> =>
    (await read(path))
      .split("\n")
      .map((line) => line.trim().split(":"))
      .find(([name, , id]) => (idOf(wanted) === undefined ? name === wanted : idOf(id) === idOf(wanted)));
  const [name, group = ""] = spec.split(":");
  const user = name || "0";
  const entry = idOf(user) !== undefined && group !== "" ? undefined : await find("/etc/passwd", user);
  const uid = idOf(user) ?? idOf(entry?.[2]);
  const gid =
    group === "" ? (idOf(entry?.[3]) ?? 0) : (idOf(group) ?? idOf((await find("/etc/group", group))?.[2]));
  return uid === undefined || gid === undefined ? undefined : { uid, gid };
}

/**
 * A script that prints a file from a container. It extracts to stdout, so nothing from the image reaches the host's
 * file system.
 */
const printFile = 'set -o pipefail; "$0" cp --follow-link "$1" - | tar -xOf -';

/** Returns the content of the image's /etc/passwd or /etc/group. Empty if the image has no such file. */
async function readAccountFile(image: Image, path: string): Promise<string> {
  const key = `${image.id}:${path}`;
  const cached = accountFiles.get(key);
  if (cached !== undefined) return cached;
  const { exitCode, stdout, stderr } = await withContainer(image, undefined, (name) =>
    runToolThrottled("/bin/bash", ["--norc", "-pc", printFile, image.docker, `${name}:${path}`], {
      signal: image.signal,
    }),
  );
  if (exitCode !== 0 && !/could not find the file|no such container:path/i.test(stderr))
    throw new Error(`cannot read ${path} of the image ${image.info.image}: ${stderr.split("\n")[0]}`);
  if (accountFiles.size >= maxCachedFiles) accountFiles.clear();
  accountFiles.set(key, stdout);
  return stdout;
}

/**
 * Copies the image's directory `path` to `target`. It mounts `target` as an empty volume at `path`, which Docker fills
 * when it creates the container.
 */
function copyDirectory(image: Image, path: string, target: string): Promise<void> {
  const options = ["type=none", "o=bind", `device=${target}`].map((option) => `volume-opt=${option}`);
  const mount = csvLine(["type=volume", `target=${path}`, "volume-driver=local", ...options]);
  return withContainer(image, mount, () => Promise.resolve());
}

/**
 * Creates a container from the image without starting it, and calls `use` with its name. With a mount, resolves only
 * after Docker has removed the container and its volumes.
 */
async function withContainer<T>(
  { docker, owner, containerId, info, id, signal }: Image,
  mount: string | undefined,
  use: (name: string) => Promise<T>,
): Promise<T> {
  const name = helperContainerName(containerId, randomUUID());
  const platform = parameterOf(info, "platform");
  const create = [
    ...["create", "--name", name, "--label", `${ownerLabel}=${owner}`, "--network", "none"],
    ...(platform === undefined ? [] : [`--platform=${platform}`]),
    ...(mount === undefined ? [] : ["--mount", mount]),
    ...["--entrypoint", "/never-started", id],
  ];
  const run = async (args: readonly string[], timeoutMs?: number): Promise<void> => {
    const { exitCode, stderr } = await runTool(docker, args, { signal, ...(timeoutMs && { timeoutMs }) });
    if (exitCode !== 0) throw new Error(`cannot read the image ${info.image}: ${lastLine(stderr)}`);
  };
  const remove = ["rm", "-f", "-v", name];
  try {
    await run(create, copyTimeoutMs);
    const result = await use(name);
    if (mount === undefined) void runToolThrottled(docker, remove);
    else await run(remove);
    return result;
  } catch (error) {
    void runToolThrottled(docker, remove);
    throw error;
  }
}
