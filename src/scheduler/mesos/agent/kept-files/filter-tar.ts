/** Filters a tar stream. Entries pass byte for byte, because `tar-stream` rewrites large IDs, attributes and odd names. */
import { posix } from "node:path";

export interface TarEntry {
  /** Absolute, without a trailing slash. */
  readonly path: string;
  readonly isDirectory: boolean;
}

const blockBytes = 512;

const textAt = (header: Buffer, start: number, bytes: number): string =>
  header.toString("utf8", start, start + bytes).replace(/\0.*/s, "");

function paxRecordsIn(body: Buffer): ReadonlyMap<string, string> {
  const records = new Map<string, string>();
  const lengthAt = (at: number): number => Number.parseInt(textAt(body, at, 12), 10);
  for (let at = 0; lengthAt(at) > 0; at += lengthAt(at)) {
    const [, name = "", value = ""] =
      /^\d+ ([^=]+)=(.*)\n$/s.exec(body.toString("utf8", at, at + lengthAt(at))) ?? [];
    records.set(name, value);
  }
  return records;
}

const padded = (bytes: number): number => Math.ceil(bytes / blockBytes) * blockBytes;

/** Reads USTAR and PAX, as Docker writes them. `stop` ends the archive before the entry. Throws if the input is cut short. */
export async function* filterTar(
  input: AsyncIterable<Buffer>,
  judge: (entry: TarEntry) => "keep" | "skip" | "stop",
): AsyncGenerator<Buffer> {
  const chunks = input[Symbol.asyncIterator]();
  let rest: Buffer = Buffer.alloc(0);
  async function* take(bytes: number): AsyncGenerator<Buffer> {
    for (let left = bytes; left > 0;) {
      if (rest.length === 0) rest = (await chunks.next()).value ?? throwCutShort();
      const piece = rest.subarray(0, left);
      [rest, left] = [rest.subarray(piece.length), left - piece.length];
      yield piece;
    }
  }
  const read = async (bytes: number): Promise<Buffer> => Buffer.concat(await Array.fromAsync(take(bytes)));
  const sizeIn = (header: Buffer): number => Number.parseInt(textAt(header, 124, 12), 8);
  for (let first = await read(blockBytes); first.some(Boolean); first = await read(blockBytes)) {
    const pax = textAt(first, 156, 1) === "x" ? await read(padded(sizeIn(first))) : undefined;
    const header = pax === undefined ? first : await read(blockBytes);
    const records = pax && paxRecordsIn(pax);
    const name = records?.get("path") ?? `${textAt(header, 345, 155)}/${textAt(header, 0, 100)}`;
    const verdict = judge({ path: posix.resolve("/", name), isDirectory: textAt(header, 156, 1) === "5" });
    if (verdict === "stop") break;
    if (verdict === "keep") yield* pax === undefined ? [header] : [first, pax, header];
    for await (const piece of take(padded(Number(records?.get("size") ?? sizeIn(header)))))
      if (verdict === "keep") yield piece;
  }
  yield Buffer.alloc(2 * blockBytes);
}

function throwCutShort(): never {
  throw new Error("the archive is incomplete");
}
