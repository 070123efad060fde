/** Adds secret archives to a containerizer, which sees them as read-only host paths. */
import { join, posix, resolve } from "node:path";
import { systemErrorDescription } from "../../../../base/errors/system-error.ts";
import { statPath } from "../../../../base/files/stat-path.ts";
import type { UnpackKind } from "../../protocol/secret-archive.ts";
import type { TaskInfo, Volume } from "../../protocol/task.ts";
import { bytesOf, describeSecret } from "../../protocol/task-secrets.ts";
import { persistentVolumesOf } from "../../protocol/task-volumes.ts";
import type { AgentTask } from "../agent-state.ts";
import { hostPathOf } from "../docker/docker-command.ts";
import type { SecretDirectories } from "./secret-directories.ts";
import type { ContainerDriver } from "./supervised-containerizer.ts";
import { sandboxInContainer } from "./task-environment.ts";
import { addMountPoint, type PrivateFile, restrictFile, unpackArchive } from "./unpack-archive.ts";

const volumesOf = ({ container }: TaskInfo): readonly Volume[] => container?.volumes ?? [];
const hasArchives = ({ info }: AgentTask): boolean => volumesOf(info).some(({ source }) => source?.unpack);
const inContainer = (path: string): string => posix.resolve(sandboxInContainer, path);

export const withArchives = (driver: ContainerDriver, directories: SecretDirectories): ContainerDriver => ({
  ...driver,
  async prepare(preparation) {
    const { task } = preparation;
    if (!hasArchives(task)) return await driver.prepare(preparation);
    const directory = directories.create(task.containerId);
    const pathOf = (index: number): string => join(directory, String(index));
    const given = task.infoWithSecrets ?? task.info;
    const privateFiles: PrivateFile[] = [];
    for (const [index, volume] of volumesOf(given).entries())
      privateFiles.push(...(await unpack(volume, pathOf(index))));
    const command = await driver.prepare({
      ...preparation,
      task: { ...task, info: unpacked(task.info, pathOf), infoWithSecrets: unpacked(given, pathOf) },
    });
    for (const file of privateFiles) restrictFile(file, command.image?.user?.uid ?? 0);
    // Only now is it known whether a path in the sandbox is a fetched file.
    const mounts = mountsOf(task);
    for (const [index, { container_path, source }] of volumesOf(task.info).entries()) {
      if (source?.unpack !== "directory") continue;
      for (const [path, kind] of mounts) {
        const below = posix.relative(inContainer(container_path), inContainer(path));
        if (below.split("/")[0] !== "..") addMountPoint(pathOf(index), below, kind);
      }
    }
    return command;
  },
  tidy(task) {
    try {
      driver.tidy(task);
    } finally {
      if (hasArchives(task)) directories.remove(task.containerId);
    }
  },
});

async function unpack({ container_path, source }: Volume, target: string): Promise<readonly PrivateFile[]> {
  if (source?.unpack === undefined || source.secret === undefined) return [];
  try {
    return await unpackArchive(bytesOf(source.secret), source.unpack, target);
  } catch (cause) {
    throw new Error(
      `${describeSecret(source.secret)} cannot be unpacked for ${container_path}: ${systemErrorDescription(cause)}`,
      { cause },
    );
  }
}

function unpacked(info: TaskInfo, pathOf: (index: number) => string): TaskInfo {
  const volumes = volumesOf(info).map(
    (volume, index): Volume =>
      volume.source?.unpack === undefined
        ? volume
        : { container_path: volume.container_path, host_path: pathOf(index), mode: "RO" },
  );
  return { ...info, container: info.container && { ...info.container, volumes } };
}

type Mount = readonly [containerPath: string, kind: UnpackKind];

function mountsOf({ info, directory }: AgentTask): readonly Mount[] {
  const kindOnHost = (path: string | undefined): UnpackKind =>
    path !== undefined && statPath(resolve(directory, path))?.isDirectory() === false ? "file" : "directory";
  const ofVolume = (volume: Volume): Mount => [
    volume.container_path,
    volume.source?.unpack ?? (volume.source?.secret ? "file" : kindOnHost(hostPathOf(volume))),
  ];
  const ofParameter = ({ key, value }: { key: string; value: string }): readonly Mount[] => {
    const [first = "", second] = value.split(":");
    if (key === "tmpfs") return [[first, "directory"]];
    if (key === "volume") return [second === undefined ? [first, "directory"] : [second, kindOnHost(first)]];
    const target = key === "mount" ? /(?:^|,)(?:target|dst|destination)=([^,]+)/.exec(value)?.[1] : undefined;
    return target ? [[target, kindOnHost(/(?:^|,)(?:source|src)=([^,]+)/.exec(value)?.[1])]] : [];
  };
  return [
    [sandboxInContainer, "directory"],
    ...persistentVolumesOf(info).map(({ containerPath }): Mount => [containerPath, "directory"]),
    ...volumesOf(info).map(ofVolume),
    ...(info.container?.docker?.parameters ?? []).flatMap(ofParameter),
  ];
}
