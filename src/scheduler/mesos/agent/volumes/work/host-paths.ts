/** Finds the host paths of a backup, and puts restored ones in place. */
import { createHash } from "node:crypto";
import { lstatSync, mkdirSync, realpathSync, renameSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { systemClock } from "../../../../../base/time/clock.ts";
import { isDataPath } from "../../../../data-path.ts";
import type { RequestOf, ResultOf } from "../../../protocol/volume-work.ts";
import { withDiskReserve } from "../../disk/disk-space.ts";
import { runTool } from "../../process/run-tool.ts";
import { runStep, type Source, type WorkContext } from "./work-context.ts";

/** Returns a path's name in a snapshot, such as `srv_uploads-1a2b3c4d`. */
const nameOf = (path: string): string =>
  `${path.slice(1, 200).replaceAll(/\W/g, "_")}-${createHash("sha256").update(path).digest("hex").slice(0, 8)}`;

const exists = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false }) !== undefined;

/** Follows symlinks, as Docker does for a mount. Throws if they lead to the host's own files. */
function resolved(path: string, { store }: WorkContext): string {
  const follow = (each: string): string =>
    exists(each) ? realpathSync(each) : join(follow(dirname(each)), basename(each));
  const [real, own] = [follow(path), follow(store.root)];
  if (isDataPath(real) && !`${own}/`.startsWith(`${real}/`) && !real.startsWith(`${own}/`)) return real;
  throw new Error(
    `${path} leads to the host's own files in ${real}; mount it read-only, or set the label PROVISION_BACKUP_SCHEDULE: off`,
  );
}

/** Leaves out sockets, devices and missing paths. Throws if none is left. */
export function hostPathSources(paths: readonly string[], context: WorkContext): readonly Source[] {
  const sources = paths.flatMap((hostPath) => {
    const found = statSync(hostPath, { throwIfNoEntry: false });
    if (!found?.isDirectory() && !found?.isFile()) return [];
    return { name: nameOf(hostPath), path: resolved(hostPath, context), hostPath, isFile: found.isFile() };
  });
  if (sources.length > 0) return sources;
  throw new Error(
    `there is no file or directory at ${paths.join(", ")}; if the app keeps no data there, set the label PROVISION_BACKUP_SCHEDULE: off`,
  );
}

/** The `place` step. The previous files stay beside the restored ones. */
export async function placeHostPaths(
  { paths }: RequestOf<"place">,
  context: WorkContext,
): Promise<ResultOf<"place">> {
  const time = new Date(systemClock.now()).toISOString().slice(0, 19).replaceAll(":", "");
  const places = paths.map((hostPath) => {
    const path = resolved(hostPath, context);
    const [staged, kept] = [`${path}.provision-restoring`, `${path}.replaced-${time}`];
    return { path, staged, kept, fetched: join(context.directory, nameOf(hostPath)) };
  });
  // Once the first path is replaced, the others must follow.
  const toTheEnd = { ...context, signal: new AbortController().signal };
  const removeStaged = () =>
    runStep(["rm", "-rf", "--", ...places.flatMap(({ staged }) => [staged, `${staged}-old`])], toTheEnd);
  await removeStaged();
  try {
    for (const { fetched, staged } of places) {
      mkdirSync(dirname(staged), { recursive: true });
      await copyBeside(staged, ["mv", "-T", fetched, staged], context);
      await runStep(["sync", "-f", staged], context);
    }
    for (const place of places) await replace(place, toTheEnd);
  } finally {
    await removeStaged();
  }
  return { replaced: places.map(({ kept }) => kept).filter(exists) };
}

/** Runs a program that writes beside `path`, and stops it before that disk is full. */
const copyBeside = (path: string, argv: readonly string[], context: WorkContext): Promise<void> =>
  withDiskReserve(
    { path: dirname(path), reserveBytes: context.diskReserveBytes, signal: context.signal },
    (signal) => runStep(argv, { ...context, signal }),
  );

async function replace(
  { path, staged, kept }: Readonly<Record<"path" | "staged" | "kept", string>>,
  context: WorkContext,
): Promise<void> {
  // A mount point cannot be renamed, so its content is exchanged.
  if ((await runTool("mountpoint", ["-q", path])).exitCode === 0) {
    const exact = ["--archive", "--hard-links", "--acls", "--xattrs", "--numeric-ids", "--sparse"];
    await copyBeside(kept, ["rsync", ...exact, `${path}/`, `${staged}-old/`], context);
    renameSync(`${staged}-old`, kept);
    await runStep(["sync", "-f", kept], context);
    await runStep(
      ["rsync", ...exact, "--ignore-times", "--delete-before", `${staged}/`, `${path}/`],
      context,
    );
  } else {
    if (exists(path)) renameSync(path, kept);
    renameSync(staged, path);
  }
  await runStep(["sync", "-f", path], context);
}
