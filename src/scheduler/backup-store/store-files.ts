/** The files of a store, in the layout of restic's local repositories, and the limits on their size. */
import { createHash, randomUUID } from "node:crypto";
import { createWriteStream } from "node:fs";
import { mkdir, open, readdir, rename, rm, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { hasCode } from "../../base/errors/system-error.ts";
import { HttpError } from "../http/http-error.ts";

export interface StoreLimits {
  /** The store's largest share of its file system. */
  readonly maxPercent: number;
  readonly minFreeBytes: number;
}

export interface Upload {
  readonly body: AsyncIterable<Buffer>;
  readonly bytes: number;
  /** The body's SHA-256, by which restic names every file but `config`. */
  readonly hash: string | undefined;
  /** May exceed `maxPercent` and use half of `minFreeBytes`. A full store needs that to be pruned. */
  readonly usesReserve: boolean;
}

/** Returns the files below a directory, or none if it is missing. */
export async function filesIn(directory: string): Promise<readonly { name: string; size: number }[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(ifMissing([]));
  const files = entries
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) =>
      stat(join(parentPath, name)).then(({ size }) => [{ name, size }], ifMissing([])),
    );
  return (await Promise.all(files)).flat();
}

const ifMissing =
  <T>(fallback: T) =>
  (error: unknown): T => {
    if (hasCode(error, "ENOENT")) return fallback;
    throw error;
  };

export const sizeOf = (path: string): Promise<number | undefined> =>
  stat(path).then(({ size }) => size, ifMissing(undefined));

export class StoreFiles {
  readonly directory: string;
  readonly #limits: StoreLimits;
  #usedBytes = 0;
  /** Promised to uploads that have not finished. */
  #pendingBytes = 0;

  private constructor(directory: string, limits: StoreLimits) {
    this.directory = directory;
    this.#limits = limits;
  }

  static async open(directory: string, limits: StoreLimits): Promise<StoreFiles> {
    await rm(join(directory, "incoming"), { recursive: true, force: true });
    await mkdir(join(directory, "incoming"), { recursive: true, mode: 0o700 });
    const files = new StoreFiles(directory, limits);
    for (const { size } of await filesIn(directory)) files.#usedBytes += size;
    return files;
  }

  /** The file appears whole or not at all. Throws HttpError 507 if it does not fit. */
  async save(path: string, { body, bytes, hash, usesReserve }: Upload): Promise<void> {
    const temporary = join(this.directory, "incoming", randomUUID());
    this.#pendingBytes += bytes;
    try {
      if (!(await this.#hasRoom(usesReserve)))
        throw new HttpError({ status: 507, message: "The store is full" });
      const digest = createHash("sha256");
      const hashed = async function* (): AsyncGenerator<Buffer> {
        for await (const chunk of body) {
          digest.update(chunk);
          yield chunk;
        }
      };
      await pipeline(hashed, createWriteStream(temporary, { mode: 0o600, flush: true }));
      if (hash !== undefined && digest.digest("hex") !== hash)
        throw new HttpError({ status: 400, message: "The content does not match the name" });
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      const replacedBytes = (await sizeOf(path)) ?? 0;
      await rename(temporary, path);
      this.#usedBytes += bytes - replacedBytes;
      await using parent = await open(dirname(path));
      await parent.sync();
    } finally {
      this.#pendingBytes -= bytes;
      await rm(temporary, { force: true });
    }
  }

  async delete(path: string): Promise<void> {
    const size = (await sizeOf(path)) ?? 0;
    await rm(path, { force: true });
    this.#usedBytes -= size;
  }

  async #hasRoom(usesReserve: boolean): Promise<boolean> {
    const { blocks, bavail, bsize } = await statfs(this.directory);
    const { maxPercent, minFreeBytes } = this.#limits;
    const freeBytes = bavail * bsize - this.#pendingBytes;
    if (usesReserve) return freeBytes >= minFreeBytes / 2;
    const maxBytes = (blocks * bsize * maxPercent) / 100;
    return freeBytes >= minFreeBytes && this.#usedBytes + this.#pendingBytes <= maxBytes;
  }
}
