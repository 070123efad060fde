/** Reproduces a stopped container's writable layer in a container that has not started. Needs a local engine. */

import { randomUUID } from "node:crypto";
import { posix } from "node:path";
import { pack } from "tar-stream";
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { askEngine, type EngineConnection, streamFromEngine } from "../docker/docker-client.ts";
import { helperContainerName, ownerLabel } from "../docker/docker-command.ts";
import { filterTar } from "./filter-tar.ts";
import { isWithin, selectChanges } from "./select-changes.ts";

/** The label of an image of whiteouts. It lists the deleted paths as JSON. */
export const deletedLabel = "provision.deleted-files";

const deletedKind = 2;
const changesSchema = z.array(z.object({ Path: z.string(), Kind: z.number() })).nullable();
const containerSchema = z.object({
  Image: z.string(),
  Config: z.object({ Labels: z.record(z.string(), z.string()) }),
  Mounts: z.array(z.object({ Destination: z.string() })),
});
const commandSchema = z.array(z.string()).nullish();
const imageSchema = z.object({
  Config: z.object({ Cmd: commandSchema, Entrypoint: commandSchema }).nullish(),
});
/** Docker mounts these without listing them. */
const engineMounts = ["/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/dev", "/proc", "/sys"];

export interface Layer {
  /** The container's name. */
  readonly name: string;
  readonly changed: readonly string[];
  readonly deleted: readonly string[];
}

export async function readLayer(engine: EngineConnection, name: string): Promise<Layer> {
  const changes = changesSchema.parse(await askEngine(engine, { path: `/containers/${name}/changes` })) ?? [];
  const paths = (isDeleted: boolean): string[] =>
    changes.filter(({ Kind }) => (Kind === deletedKind) === isDeleted).map(({ Path }) => Path);
  return { name, changed: paths(false), deleted: paths(true) };
}

const inspectContainer = async (
  engine: EngineConnection,
  name: string,
): Promise<z.infer<typeof containerSchema>> =>
  containerSchema.parse(await askEngine(engine, { path: `/containers/${name}/json` }));

const putArchive = (engine: EngineConnection, name: string, body: AsyncIterable<unknown>): Promise<unknown> =>
  askEngine(engine, { method: "PUT", path: `/containers/${name}/archive?path=/`, body });

/**
 * Returns the image for the successor: `base` without the files that its predecessors have deleted. A layer marks a
 * deleted file with an empty one named `.wh.NAME`. The image comes from a container that never ran and has no variables.
 */
export async function imageWithout(
  engine: EngineConnection,
  layer: Layer,
  {
    base,
    owner,
    containerId,
  }: { readonly base: string; readonly owner: string; readonly containerId: string },
): Promise<string> {
  const { Image: image, Config } = await inspectContainer(engine, layer.name);
  if (layer.deleted.length === 0) return image;
  const earlier = z
    .array(z.string())
    .parse(image === base ? [] : parseJson(Config.Labels[deletedLabel] ?? "[]"));
  const deleted = [
    ...earlier.filter((path) => !layer.deleted.some((one) => isWithin(path, one))),
    ...layer.deleted,
  ];
  const own = imageSchema.parse(await askEngine(engine, { path: `/images/${base}/json` })).Config;
  const helper = helperContainerName(containerId, randomUUID());
  const json = {
    Image: base,
    Labels: { [ownerLabel]: owner, [deletedLabel]: JSON.stringify(deleted) },
    // Docker demands a command. If the image has none, the task brings its own.
    ...(own?.Cmd?.length || own?.Entrypoint?.length ? {} : { Cmd: ["/never-started"] }),
  };
  await askEngine(engine, { method: "POST", path: `/containers/create?name=${helper}`, json });
  try {
    const whiteouts = pack();
    for (const path of deleted)
      whiteouts.entry({ name: posix.join(".", posix.dirname(path), `.wh.${posix.basename(path)}`) }, "");
    whiteouts.finalize();
    await putArchive(engine, helper, whiteouts);
    const committed = await askEngine(engine, {
      method: "POST",
      path: `/commit?container=${helper}`,
      json: {},
    });
    return z.object({ Id: z.string() }).parse(committed).Id;
  } finally {
    await askEngine(
      { socketPath: engine.socketPath },
      { method: "DELETE", path: `/containers/${helper}?v=1` },
    );
  }
}

/**
 * Returns the paths of a new container's mounts. A target may lie behind a symlink, as /var/run/x does. Docker creates
 * the mount point at the real path when a file of the container is first read.
 */
async function mountPointsOf(engine: EngineConnection, name: string): Promise<readonly string[]> {
  const [{ Mounts }, before] = await Promise.all([inspectContainer(engine, name), readLayer(engine, name)]);
  await askEngine(engine, { method: "HEAD", path: `/containers/${name}/archive?path=/` });
  const { changed } = await readLayer(engine, name);
  const created = changed.filter(
    (path) => !before.changed.includes(path) && !changed.some((other) => other.startsWith(`${path}/`)),
  );
  return [...engineMounts, ...Mounts.map(({ Destination }) => Destination), ...created];
}

export async function copyLayer(engine: EngineConnection, layer: Layer, successor: string): Promise<void> {
  if (layer.changed.length === 0) return;
  const judge = selectChanges(layer.changed, await mountPointsOf(engine, successor));
  await streamFromEngine(engine, `/containers/${layer.name}/export`, (exported) =>
    putArchive(engine, successor, filterTar(exported, judge)),
  );
}
