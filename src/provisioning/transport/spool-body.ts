/** Reads response bodies: short ones into memory, long ones into a controller file that is hashed while it is written. */
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HttpRequest, SpooledBody } from "../host-scripts/query.ts";

interface Body {
  readonly body: Uint8Array;
  readonly file?: SpooledBody;
}
type Wanted = Pick<HttpRequest, "maxBodyBytes" | "spool">;

export async function readBody(chunks: AsyncIterable<Buffer>, wanted: Wanted): Promise<Body> {
  const source = chunks[Symbol.asyncIterator]();
  const head: Buffer[] = [];
  const limit = wanted.spool?.aboveBytes ?? wanted.maxBodyBytes;
  for (let bytes = 0; bytes <= limit;) {
    const { done, value } = await source.next();
    if (done === true) return { body: Buffer.concat(head) };
    bytes += value.length;
    head.push(value);
  }
  if (wanted.spool === undefined) throw tooLong(wanted);
  return { body: new Uint8Array(), file: await spoolToFile(head, source, wanted) };
}

const tooLong = ({ maxBodyBytes }: Wanted) => new Error(`the response exceeds ${maxBodyBytes} bytes`);

let directory: string | undefined;
let count = 0;

/**
 * Returns a new spool path. Files are removed once they are sent or their session ends, and the directory when the
 * process exits.
 */
function newFile(): string {
  if (directory === undefined) {
    const made = mkdtempSync(join(tmpdir(), "provision-"));
    process.once("exit", () => rmSync(made, { recursive: true, force: true }));
    directory = made;
  }
  return join(directory, String(count++));
}

export const removeSpooledFile = (file: string): void => rmSync(file, { force: true });

async function spoolToFile(
  head: Buffer[],
  rest: AsyncIterator<Buffer>,
  wanted: Wanted,
): Promise<SpooledBody> {
  const path = newFile();
  const hashes = (wanted.spool?.digests ?? []).map((name) => ({ name, hash: createHash(name) }));
  const file = await open(path, "wx", 0o600);
  let sizeBytes = 0;
  const keep = async (chunk: Buffer): Promise<void> => {
    sizeBytes += chunk.length;
    if (sizeBytes > wanted.maxBodyBytes) throw tooLong(wanted);
    for (const { hash } of hashes) hash.update(chunk);
    await file.writeFile(chunk);
  };
  try {
    for (const chunk of head) await keep(chunk);
    for (let next = await rest.next(); next.done !== true; next = await rest.next()) await keep(next.value);
  } catch (error) {
    removeSpooledFile(path);
    throw error;
  } finally {
    await file.close();
  }
  const digests = Object.fromEntries(hashes.map(({ name, hash }) => [name, hash.digest("hex")]));
  return { file: path, sizeBytes, digests };
}
