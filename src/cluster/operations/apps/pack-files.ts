/**
 * Packs a project's file or directory into a secret archive. Only names, contents and the executable bit affect the result,
 * and the mode and owner of a file that other users cannot read.
 */
import type { Stats } from "node:fs";
import { lstat, readdir, readFile, readlink, stat } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { pack } from "tar-stream";
import { ProvisionError } from "../../../base/errors/errors.ts";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import {
  maxArchiveBytes,
  maxArchiveEntries,
  maxUnpackedBytes,
  privateFileHeader,
  type UnpackKind,
} from "../../../scheduler/mesos/protocol/secret-archive.ts";

export interface PackedFiles {
  readonly unpack: UnpackKind;
  readonly archive: Buffer;
}

interface Entry {
  /** The path in the archive. */
  readonly name: string;
  readonly path: string;
  readonly stats: Stats;
}

/**
 * Follows `path` itself if it is a symlink, and keeps the symlinks below it, as a bind mount does. Omits every `.git`
 * below it, which differs between clones and may hold credentials.
 */
export async function packFiles(path: string): Promise<PackedFiles> {
  try {
    const stats = await stat(path);
    const unpack = stats.isDirectory() ? "directory" : "file";
    const found = unpack === "directory" ? entriesBelow(path) : [{ name: "file", path, stats }];
    const archive = await archiveOf(await withinLimits(path, found));
    if (archive.length <= maxArchiveBytes) return { unpack, archive };
    throw tooLarge(path, `it compresses to ${Math.ceil(archive.length / 1024)} KiB`);
  } catch (cause) {
    if (!(cause instanceof Error && "syscall" in cause)) throw cause;
    const state = `${"path" in cause ? cause.path : path}: ${systemErrorDescription(cause)}`;
    throw new ProvisionError({ code: "system-error", action: `upload ${path}`, state, cause });
  }
}

export const packEmptyDirectory = async (): Promise<PackedFiles> => ({
  unpack: "directory",
  archive: await archiveOf([]),
});

/** Yields what `packFiles` packs of a directory. */
export async function* entriesBelow(directory: string, prefix = ""): AsyncGenerator<Entry> {
  for (const name of (await readdir(directory)).filter((one) => one !== ".git").sort()) {
    const path = join(directory, name);
    const stats = await lstat(path);
    yield { name: prefix + name, path, stats };
    if (stats.isDirectory()) yield* entriesBelow(path, `${prefix}${name}/`);
  }
}

/** Stops at the first entry beyond a limit, before any file is read. */
async function withinLimits(root: string, found: AsyncIterable<Entry> | Iterable<Entry>): Promise<Entry[]> {
  const entries: Entry[] = [];
  let bytes = 0;
  for await (const entry of found) {
    const { path, stats } = entry;
    if (stats.isFile()) bytes += stats.size;
    else if (!stats.isDirectory() && !stats.isSymbolicLink())
      throw new ProvisionError({
        code: "bad-app",
        action: `upload ${root}`,
        state: `${path} is a socket, pipe or device`,
        fix: "mount only files, directories and symlinks, or use an absolute path on the agents",
      });
    if (bytes > maxUnpackedBytes) throw tooLarge(root, `it has more than ${maxUnpackedBytes / 2 ** 20} MiB`);
    if (entries.push(entry) > maxArchiveEntries)
      throw tooLarge(root, `it has more than ${maxArchiveEntries} entries`);
  }
  return entries;
}

const privateFieldsOf = ({ mode, uid, gid }: Stats): object =>
  mode & 0o004 ? {} : { mode: mode & 0o777, uid, gid, pax: { [privateFileHeader]: "true" } };

async function archiveOf(entries: readonly Entry[]): Promise<Buffer> {
  const tar = pack();
  for (const { name, path, stats } of entries) {
    const header = {
      name,
      mtime: new Date(0),
      mode: stats.isFile() && !(stats.mode & 0o100) ? 0o644 : 0o755,
    };
    if (stats.isFile()) tar.entry({ ...header, ...privateFieldsOf(stats) }, await readFile(path));
    else if (stats.isDirectory()) tar.entry({ ...header, type: "directory" });
    else tar.entry({ ...header, type: "symlink", linkname: await readlink(path) });
  }
  tar.finalize();
  return gzipSync(await buffer(tar as AsyncIterable<Buffer>), { level: 9 });
}

const tooLarge = (path: string, state: string): ProvisionError =>
  new ProvisionError({
    code: "bad-app",
    action: `upload ${path}`,
    state,
    why: `a mount is limited to ${maxArchiveBytes / 1024} KiB compressed, ${maxUnpackedBytes / 2 ** 20} MiB unpacked and ${maxArchiveEntries} entries`,
    fix: "copy the files into the image with a Dockerfile, or mount only the files that the app needs",
  });
