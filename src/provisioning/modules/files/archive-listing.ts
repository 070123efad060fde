/** Lists an archive on the controller, so that the host can be compared with it before anything is uploaded. */
import { gunzipSync, inflateRawSync } from "node:zlib";
import { compact } from "../../../base/data/compact.ts";
import { digestOf } from "../../module-kit/digest.ts";

export interface ArchiveEntry {
  /** Relative to the destination directory. */
  readonly path: string;
  readonly type: "file" | "directory" | "link";
  /** Undefined for a zip that was not created on Unix. */
  readonly mode: number | undefined;
  /** Set for files. */
  readonly sha256?: string;
  readonly sizeBytes?: number;
  /** Set for files in a tar. In seconds since the epoch. */
  readonly mtime?: number;
  /** Set for files in a tar. */
  readonly owner?: Account;
  readonly group?: Account;
  readonly target?: string;
}

/** An owner or group in a tar. As root, tar uses the name, or the ID if the host does not know the name. */
export interface Account {
  readonly name: string;
  readonly id: number;
}

export type ArchiveKind = "tar" | "gzip" | "bzip2" | "xz" | "zstd" | "zip" | "unknown";

const magics: readonly (readonly [ArchiveKind, readonly number[], number])[] = [
  ["gzip", [0x1f, 0x8b], 0],
  ["bzip2", [0x42, 0x5a, 0x68], 0],
  ["xz", [0xfd, 0x37, 0x7a, 0x58], 0],
  ["zstd", [0x28, 0xb5, 0x2f, 0xfd], 0],
  ["zip", [0x50, 0x4b, 3, 4], 0],
  ["zip", [0x50, 0x4b, 5, 6], 0],
  ["tar", [0x75, 0x73, 0x74, 0x61, 0x72], 257],
];

export const kindOfArchive = (bytes: Uint8Array): ArchiveKind =>
  magics.find(([, magic, at]) => magic.every((byte, index) => bytes[at + index] === byte))?.[0] ?? "unknown";

const unpackedLimitBytes = 64 * 1024 * 1024;

/**
 * Lists a plain or gzipped tar. Undefined if the host must inspect the archive instead. `onName` receives each name as
 * stored, including any `./`.
 */
export function listArchive(
  bytes: Uint8Array,
  onName?: (name: string) => void,
): readonly ArchiveEntry[] | undefined {
  const kind = kindOfArchive(bytes);
  if (kind === "tar") return listTar(bytes, onName);
  if (kind !== "gzip") return undefined;
  try {
    return listTar(gunzipSync(bytes, { maxOutputLength: unpackedLimitBytes }), onName);
  } catch {
    return undefined;
  }
}

export function namesInTar(bytes: Uint8Array | undefined): readonly string[] | undefined {
  const names: string[] = [];
  return bytes && listArchive(bytes, (name) => names.push(name.replace(/^\//, ""))) && names;
}

/**
 * Lists a zip from its central directory. Undefined for zip64, encryption, other compression methods and very large
 * archives.
 */
export function listZip(bytes: Uint8Array): readonly ArchiveEntry[] | undefined {
  const zip = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const entries: ArchiveEntry[] = [];
  let remainingBytes = unpackedLimitBytes;
  try {
    const end = zip.lastIndexOf("PK\x05\x06");
    if (end === -1 || zip.readUInt16LE(end + 10) === 0xffff) return undefined;
    for (let at = zip.readUInt32LE(end + 16); entries.length < zip.readUInt16LE(end + 10);) {
      const short = (offset: number) => zip.readUInt16LE(at + offset);
      const [method, head] = [short(10), zip.readUInt32LE(at + 42)];
      if (zip.readUInt32LE(at) !== 0x02014b50 || short(8) & 1 || ![0, 8].includes(method)) return undefined;
      const start = head + 30 + zip.readUInt16LE(head + 26) + zip.readUInt16LE(head + 28);
      const packed = zip.subarray(start, start + zip.readUInt32LE(at + 20));
      const body = method === 0 ? packed : inflateRawSync(packed, { maxOutputLength: remainingBytes });
      remainingBytes -= body.length;
      if (remainingBytes <= 0) return undefined;
      const name = zip.toString("utf8", at + 46, at + 46 + short(28));
      const unix = zip[at + 5] === 3 ? short(40) : 0;
      const type = name.endsWith("/") ? "directory" : unix >> 12 === 0o12 ? "link" : "file";
      const mode = unix === 0 ? undefined : unix & 0o777;
      entries.push(entryOf(name, type, { mode }, type === "link" ? body.toString() : "", body));
      at += 46 + short(28) + short(30) + short(32);
    }
    return entries;
  } catch {
    return undefined;
  }
}

const block = 512;
const plainText = (bytes: Uint8Array): string => {
  const end = bytes.indexOf(0);
  return new TextDecoder().decode(end === -1 ? bytes : bytes.subarray(0, end));
};

interface TarHeader {
  readonly name: string;
  readonly mode: number;
  readonly size: number;
  readonly mtime: number;
  readonly uid: number;
  readonly gid: number;
  readonly uname: string;
  readonly gname: string;
  readonly type: string;
  readonly link: string;
}

function readHeader(bytes: Uint8Array): TarHeader {
  const field = (at: number, length: number) => plainText(bytes.subarray(at, at + length));
  const octal = (at: number, length: number) => Number.parseInt(field(at, length).trim() || "0", 8);
  // GNU tar stores IDs that exceed seven octal digits in binary, after a marker byte.
  const id = (at: number) => (bytes[at] === 0x80 ? Buffer.from(bytes).readUInt32BE(at + 4) : octal(at, 8));
  const isPosix = field(257, 6) === "ustar";
  const prefix = isPosix ? field(345, 155) : "";
  const name = field(0, 100);
  return {
    name: prefix === "" ? name : `${prefix}/${name}`,
    mode: octal(100, 8) & 0o7777,
    size: octal(124, 12),
    mtime: octal(136, 12),
    uid: id(108),
    gid: id(116),
    uname: field(265, 32),
    gname: field(297, 32),
    type: field(156, 1) || "0",
    link: field(157, 100),
  };
}

/** Parses pax records: "LENGTH KEY=VALUE\n". */
function readPax(bytes: Uint8Array): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  let at = 0;
  while (at < bytes.length) {
    const space = bytes.indexOf(0x20, at);
    const length = Number.parseInt(new TextDecoder().decode(bytes.subarray(at, space)), 10);
    if (space === -1 || !(length > 0)) break;
    const record = new TextDecoder().decode(bytes.subarray(space + 1, at + length - 1));
    const equals = record.indexOf("=");
    found.set(record.slice(0, equals), record.slice(equals + 1));
    at += length;
  }
  return found;
}

const typeNames: Readonly<Record<string, ArchiveEntry["type"]>> = {
  "0": "file",
  "5": "directory",
  "2": "link",
};

function listTar(bytes: Uint8Array, onName?: (name: string) => void): readonly ArchiveEntry[] | undefined {
  const entries: ArchiveEntry[] = [];
  let overrides: Partial<TarHeader> = {};
  let at = 0;
  while (at + block <= bytes.length) {
    const head = bytes.subarray(at, at + block);
    if (head.every((byte) => byte === 0)) break;
    const own = readHeader(head);
    const size = overrides.size ?? own.size;
    const body = bytes.subarray(at + block, at + block + size);
    at += block + Math.ceil(size / block) * block;
    // With a truncated archive, tar would overwrite a complete file with a partial one.
    if (at > bytes.length) return undefined;
    if (own.type === "L") overrides = { ...overrides, name: plainText(body) };
    else if (own.type === "K") overrides = { ...overrides, link: plainText(body) };
    else if (own.type === "x") {
      const pax = readPax(body);
      const number = (key: string) => (pax.has(key) ? Number(pax.get(key)) : undefined);
      overrides = {
        name: pax.get("path") ?? overrides.name,
        link: pax.get("linkpath") ?? overrides.link,
        size: number("size"),
        mtime: number("mtime"),
        uid: number("uid"),
        gid: number("gid"),
        uname: pax.get("uname"),
        gname: pax.get("gname"),
      };
    } else if (own.type !== "g") {
      const type = typeNames[own.type];
      if (type === undefined) return undefined;
      const { name, link, mtime, uid, gid, uname, gname } = { ...own, ...compact(overrides) };
      onName?.(name);
      const entry = entryOf(name, type, own, link, body);
      const ofFile = { mtime, owner: { name: uname, id: uid }, group: { name: gname, id: gid } };
      entries.push(type === "file" ? { ...entry, ...ofFile } : entry);
      overrides = {};
    }
  }
  return entries.filter(({ path }) => path !== "");
}

function entryOf(
  name: string,
  type: ArchiveEntry["type"],
  own: Pick<ArchiveEntry, "mode">,
  link: string,
  body: Uint8Array,
): ArchiveEntry {
  const path = name
    .replace(/^(\.?\/)+/, "")
    .replace(/\/+$/, "")
    .replace(/^\.$/, "");
  return {
    path,
    type,
    mode: own.mode,
    ...(type === "file" ? { sha256: digestOf(body, "sha256"), sizeBytes: body.length } : {}),
    ...(type === "link" ? { target: link } : {}),
  };
}
