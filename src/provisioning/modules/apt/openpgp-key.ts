/** Parses OpenPGP keys and computes their fingerprints. Section numbers refer to RFC 4880. */
import { createHash } from "node:crypto";
import { textOf } from "../../module-kit/query-output.ts";

const begin = "-----BEGIN PGP PUBLIC KEY BLOCK-----";
/** The inside of an armored block: headers, an empty line, the key and its checksum. */
const armoured = /^\r?\n(?:[^\r\n]+\r?\n)*\r?\n([A-Za-z0-9+/=\s]+?)(?:=[A-Za-z0-9+/]{4}\s*)?$/;

export const isArmored = (bytes: Uint8Array): boolean => textOf(bytes).includes(begin);

/**
 * Extracts the keys from a keybox, the format in which gpg creates a new --keyring. Each record has a length, a type (2
 * is OpenPGP, 3 is X.509), and the key's offset and size at bytes 8 and 12. Undefined for other files, or if data would
 * be lost.
 */
function keysFromKeybox(bytes: Buffer): Buffer | undefined {
  if (bytes.toString("latin1", 8, 12) !== "KBXf" || bytes[4] !== 1) return undefined;
  const keys: Buffer[] = [];
  for (let rest = bytes; rest.length > 0;) {
    const length = rest.length < 16 ? 0 : rest.readUInt32BE();
    if (length < 16 || length > rest.length || rest.readUInt8(4) > 2) return undefined;
    if (rest[4] === 2)
      keys.push(rest.subarray(rest.readUInt32BE(8), length).subarray(0, rest.readUInt32BE(12)));
    rest = rest.subarray(length);
  }
  return Buffer.concat(keys);
}

/** Encodes keys in ASCII armor, with the checksum (6.1). */
export function toArmor(keys: Uint8Array): Buffer {
  let crc = 0xb704ce;
  for (const byte of keys) {
    crc ^= byte << 16;
    for (let bit = 0; bit < 8; bit++) crc = (crc << 1) ^ (crc & 0x800000 ? 0x1864cfb : 0);
  }
  const lines =
    Buffer.from(keys)
      .toString("base64")
      .match(/.{1,64}/g) ?? [];
  const sum = Buffer.of(crc >> 16, crc >> 8, crc).toString("base64");
  return Buffer.from([begin, "", ...lines, `=${sum}`, begin.replace("BEGIN", "END"), ""].join("\n"));
}

function unarmoured(bytes: Uint8Array): Buffer {
  const [, ...blocks] = textOf(bytes).split(begin);
  if (blocks.length === 0) return keysFromKeybox(Buffer.from(bytes)) ?? Buffer.from(bytes);
  const texts = blocks.map((block) => block.slice(0, Math.max(0, block.indexOf("-----END"))));
  return Buffer.concat(texts.map((text) => Buffer.from(armoured.exec(text)?.[1] ?? "", "base64")));
}

interface Packet {
  readonly tag: number;
  readonly body: Buffer;
}

/**
 * The size of a packet's length field. It depends on the header's low bits in the old format, and on the first length
 * byte in the new one.
 */
const oldSizes = [1, 2, 4];
const newSize = (first: number): number => (first < 192 ? 1 : first < 224 ? 2 : first === 255 ? 5 : 0);

/** Yields the packets up to the first incomplete one (4.2). */
function* packetsIn(bytes: Buffer): Generator<Packet> {
  for (let at = 0; at + 1 < bytes.length;) {
    const [head = 0, first = 0] = bytes.subarray(at, at + 2);
    const isNew = (head & 0x40) !== 0;
    const size = isNew ? newSize(first) : (oldSizes[head & 3] ?? 0);
    const start = at + 1 + size;
    if ((head & 0x80) === 0 || size === 0 || start > bytes.length) return;
    const [from, count] = size === 5 ? [at + 2, 4] : [at + 1, size];
    const lengthField = bytes.readUIntBE(from, count);
    const end = start + (isNew && size === 2 ? lengthField - (192 << 8) + 192 : lengthField);
    if (end > bytes.length) return;
    yield { tag: isNew ? head & 0x3f : (head >> 2) & 0x0f, body: bytes.subarray(start, end) };
    at = end;
  }
}

const keyTags = new Set([6, 14]);

/** Yields the uppercase fingerprints of version 4 keys and subkeys (12.2). */
function* fingerprintsIn(keys: Buffer): Generator<string> {
  for (const { tag, body } of packetsIn(keys)) {
    if (!keyTags.has(tag) || body[0] !== 4) continue;
    const prefix = Buffer.from([0x99, body.length >> 8, body.length & 0xff]);
    yield createHash("sha1").update(prefix).update(body).digest("hex").toUpperCase();
  }
}

/** Returns the fingerprint of the first key. */
export function keyFingerprint(bytes: Uint8Array): string | undefined {
  const [first] = fingerprintsIn(unarmoured(bytes));
  return first;
}

/** True if `bytes` contains a key whose fingerprint ends in `id`. `id` must be uppercase. */
export const holdsKey = (bytes: Uint8Array, id: string): boolean =>
  [...fingerprintsIn(unarmoured(bytes))].some((fingerprint) => fingerprint.endsWith(id));

/**
 * Returns the keyring with `added` appended, unless the key is already in it. Undefined if `added` is not a key. If
 * `added` holds several keys, `id` selects the one to look for; the default is the first.
 *
 * The result is unarmored, because apt ignores armor in a .gpg file. apt cannot read a keybox either, while gpg reads
 * both.
 */
export function keyringWithKey(keyring: Uint8Array, added: Uint8Array, id = ""): Uint8Array | undefined {
  const own = keyFingerprint(added);
  if (own === undefined) return undefined;
  const old = unarmoured(keyring);
  if (holdsKey(old, id || own)) return isArmored(keyring) ? old : keyring;
  return Buffer.concat([old, unarmoured(added)]);
}
