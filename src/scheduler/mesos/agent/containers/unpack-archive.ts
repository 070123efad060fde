/** Unpacks a secret archive. The archive is untrusted: it cannot write outside its directory, or beyond the limits. */
import { chmodSync, chownSync, lstatSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import { extract, type Header } from "tar-stream";
import { hasCode } from "../../../../base/errors/system-error.ts";
import {
  maxArchiveEntries,
  maxUnpackedBytes,
  privateFileHeader,
  type UnpackKind,
} from "../../protocol/secret-archive.ts";

interface Entry extends Pick<Header, "name" | "type" | "mode" | "linkname" | "uid" | "gid" | "pax"> {
  readonly content: Buffer;
}

/** Leaves room for each entry's headers, long name and padding. */
const maxTarBytes = maxUnpackedBytes + maxArchiveEntries * 4_096;
const tooLarge = `it has more than ${maxUnpackedBytes / 2 ** 20} MiB or ${maxArchiveEntries} entries`;

export interface PrivateFile extends Pick<Header, "mode" | "uid" | "gid"> {
  readonly path: string;
}

/**
 * Creates `target` as a file or a directory that every user can read. Its parent must be private. Returns the files for
 * `restrictFile`.
 */
export async function unpackArchive(
  archive: Buffer,
  kind: UnpackKind,
  target: string,
): Promise<readonly PrivateFile[]> {
  const entries = await entriesIn(archive);
  const [only] = entries;
  if (kind === "directory") writeTree(entries, target);
  else if (only?.type === "file" && entries.length === 1) writeFile(target, only);
  else throw new Error("it must contain exactly one file");
  return entries
    .filter(({ type, pax }) => type === "file" && Object.hasOwn(pax ?? {}, privateFileHeader))
    .map(({ name, mode, uid, gid }) => ({
      path: kind === "file" ? target : join(target, name),
      mode,
      uid,
      gid,
    }));
}

/**
 * Gives a file its mode, and to the container's user. Root can read it anyway, so in a container that starts as root it
 * keeps its owner, as in a bind mount: the image may switch to that user.
 */
export function restrictFile({ path, mode, uid, gid }: PrivateFile, containerUid: number): void {
  try {
    chownSync(path, containerUid || uid, gid);
  } catch (error) {
    if (!hasCode(error, "EPERM")) throw error;
    // An agent without root cannot give the file away, so another user needs the public mode to read it.
    if (containerUid !== 0 && containerUid !== process.getuid?.()) return;
  }
  chmodSync(path, mode & 0o777);
}

async function entriesIn(archive: Buffer): Promise<readonly Entry[]> {
  const entries: Entry[] = [];
  try {
    const tar = extract();
    tar.end(gunzipSync(archive, { maxOutputLength: maxTarBytes }));
    for await (const entry of tar) {
      const content = await buffer(entry as AsyncIterable<Buffer>);
      entries.push({ ...entry.header, content });
    }
  } catch (cause) {
    throw new Error(hasCode(cause, "ERR_BUFFER_TOO_LARGE") ? tooLarge : "it is not a tar.gz file", { cause });
  }
  const bytes = entries.reduce((sum, { content }) => sum + content.length, 0);
  const paths = new Set<string>();
  for (const { name } of entries)
    for (const path of pathsTo(name)) if (paths.add(path).size > maxArchiveEntries) throw new Error(tooLarge);
  if (bytes > maxUnpackedBytes) throw new Error(tooLarge);
  return entries;
}

/** Yields "a" and "a/b" for "./a/b/". */
function* pathsTo(name: string): Generator<string> {
  let path = "";
  for (const segment of name.split("/").filter((one) => one !== "" && one !== ".")) {
    path = path === "" ? segment : `${path}/${segment}`;
    yield path;
  }
}

function writeTree(entries: readonly Entry[], root: string): void {
  makeDirectory(root);
  for (const entry of entries) {
    const { name, type } = entry;
    const subject = `entry ${JSON.stringify(name.slice(0, 200))}`;
    if (name.startsWith("/") || name.split("/").includes(".."))
      throw new Error(`${subject} is outside the archive's directory`);
    if (type !== "file" && type !== "directory" && type !== "symlink")
      throw new Error(`${subject} is not a file, directory or symlink`);
    const path = join(root, name);
    const isFree =
      type === "directory"
        ? makeDirectories(root, name)
        : makeDirectories(root, dirname(name)) && !exists(path);
    if (!isFree) throw new Error(`${subject} is a duplicate, or is below a file or symlink`);
    if (type === "file") writeFile(path, entry);
    if (type === "symlink") symlinkSync(entry.linkname, path);
  }
}

/**
 * Creates the place for another mount inside an unpacked directory, which Docker cannot do once that is read-only.
 * Leaves existing entries and paths through symlinks to Docker, which resolves them inside the container.
 */
export function addMountPoint(root: string, path: string, kind: UnpackKind): void {
  const target = join(root, path);
  if (!makeDirectories(root, dirname(path)) || exists(target)) return;
  if (kind === "file") writeFile(target, { content: Buffer.alloc(0), mode: 0 });
  // A tmpfs takes the mode of its mount point.
  else makeDirectory(target, 0o1777);
}

/** Like `mkdir -p`, but returns false at a file or symlink instead of following it. */
function makeDirectories(root: string, name: string): boolean {
  for (const path of pathsTo(name)) {
    const found = lstatSync(join(root, path), { throwIfNoEntry: false });
    if (found === undefined) makeDirectory(join(root, path));
    else if (!found.isDirectory()) return false;
  }
  return true;
}

const exists = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false }) !== undefined;

function makeDirectory(path: string, mode = 0o755): void {
  mkdirSync(path);
  chmodSync(path, mode);
}

function writeFile(path: string, { content, mode }: Pick<Entry, "content" | "mode">): void {
  writeFileSync(path, content, { flag: "wx" });
  chmodSync(path, mode & 0o100 ? 0o755 : 0o644);
}
