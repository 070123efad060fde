import { crc32 } from "node:zlib";
import { ProvisionError } from "../base/errors/errors.ts";

/** One change in the journal. It records the resulting state, so replaying it twice is harmless. */
export type JournalEntry =
  | { readonly op: "put"; readonly key: string; readonly version: number; readonly value: Uint8Array }
  | { readonly op: "delete"; readonly key: string };

/** The first bytes of every journal. The digit is the format version. */
export const journalMagic = Buffer.from("PRVJRNL1");
const headBytes = 8;
const opPut = 1;
const opDelete = 2;

/** Encodes a record: length, checksum, entries. A record is applied completely or not at all. */
export function encodeRecord(entries: readonly JournalEntry[]): Buffer {
  const body = Buffer.concat(entries.flatMap(encodeEntry));
  const head = Buffer.alloc(headBytes);
  head.writeUInt32BE(body.length, 0);
  head.writeUInt32BE(crc32(body), 4);
  return Buffer.concat([head, body]);
}

function encodeEntry(entry: JournalEntry): Uint8Array[] {
  const key = Buffer.from(entry.key);
  const head = Buffer.alloc(13);
  head.writeUInt8(entry.op === "put" ? opPut : opDelete, 0);
  head.writeUInt32BE(key.length, 1);
  if (entry.op === "delete") return [head, key];
  head.writeUInt32BE(entry.version, 5);
  head.writeUInt32BE(entry.value.length, 9);
  return [head, key, entry.value];
}

export interface JournalContent {
  readonly entries: readonly JournalEntry[];
  /** The length of the intact part. Anything after it was being written when the machine stopped. */
  readonly wholeBytes: number;
}

/** A damaged journal is never repaired by guessing, which could silently lose acknowledged commits. */
const damaged = (path: string, state: string): ProvisionError =>
  new ProvisionError({
    code: "unusable-folder",
    action: `read "${path}"`,
    state,
    why: "the journal stores persistent state, such as the apps",
    fix: `restore the file from a backup, or start with empty state: mv ${path} ${path}.damaged`,
  });

/**
 * Decodes a journal. Only the last record may be half written. A bad record with others after it was already
 * acknowledged, so it is reported as corruption.
 */
export function decodeJournal(bytes: Buffer, path: string): JournalContent {
  if (bytes.length < journalMagic.length) return { entries: [], wholeBytes: 0 };
  if (!bytes.subarray(0, journalMagic.length).equals(journalMagic)) {
    throw damaged(path, "it is not a provision journal");
  }
  const entries: JournalEntry[] = [];
  let at = journalMagic.length;
  for (;;) {
    const next = recordEnd(bytes, at);
    if (next === undefined) break;
    entries.push(...decodeEntries(bytes.subarray(at + headBytes, next)));
    at = next;
  }
  // Search byte by byte for an intact later record. The bad record's length may itself be corrupt, so the next one may
  // start anywhere.
  for (let later = at + 1; later + headBytes < bytes.length; later++) {
    const op = bytes[later + headBytes];
    if ((op === opPut || op === opDelete) && recordEnd(bytes, later) !== undefined)
      throw damaged(path, `the journal is corrupt at byte ${at}, before its last record`);
  }
  return { entries, wholeBytes: at };
}

/**
 * Returns the end of the record at `at`, or undefined if it is not intact. An empty record is invalid, because zeroed
 * bytes would look like one.
 */
function recordEnd(bytes: Buffer, at: number): number | undefined {
  if (at + headBytes > bytes.length) return undefined;
  const length = bytes.readUInt32BE(at);
  const end = at + headBytes + length;
  if (length === 0 || end > bytes.length) return undefined;
  return crc32(bytes.subarray(at + headBytes, end)) === bytes.readUInt32BE(at + 4) ? end : undefined;
}

function decodeEntries(body: Buffer): JournalEntry[] {
  const entries: JournalEntry[] = [];
  for (let at = 0; at < body.length;) {
    const op = body.readUInt8(at);
    const keyEnd = at + 13 + body.readUInt32BE(at + 1);
    const key = body.toString("utf8", at + 13, keyEnd);
    if (op === opDelete) {
      entries.push({ op: "delete", key });
      at = keyEnd;
    } else {
      const end = keyEnd + body.readUInt32BE(at + 9);
      const value = Buffer.from(body.subarray(keyEnd, end));
      entries.push({ op: "put", key, version: body.readUInt32BE(at + 5), value });
      at = end;
    }
  }
  return entries;
}
