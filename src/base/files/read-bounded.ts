/**
 * Reads a user-specified file with a size limit. The file may be a pipe, as from `<(…)`, and may be endless by mistake
 * or malice.
 */
import { closeSync, createReadStream, openSync, readSync, statSync } from "node:fs";
import { stat } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { withDefaultSignalHandling } from "../process/termination-signals.ts";

const mebibyte = 1024 * 1024;
/** Large enough for the largest allowed YAML file after vault encryption, which makes a file four times as long. */
const defaultMaxBytes = 64 * mebibyte;

/** Reads a whole file. Throws as readFileSync does, or with EFBIG if the file is larger than `maxBytes`. */
export function readBounded(path: string, maxBytes = defaultMaxBytes): Buffer {
  const stats = statSync(path, { throwIfNoEntry: false });
  const size = stats?.isFile() === true ? stats.size : 0;
  if (size > maxBytes) throw tooLong(path, maxBytes);
  // Files in /proc report a size of zero, so read to the end regardless.
  const read = () => readToEnd(path, size + 1, maxBytes);
  return stats?.isFile() === false ? withDefaultSignalHandling(read) : read();
}

function readToEnd(path: string, firstBytes: number, maxBytes: number): Buffer {
  const fd = openSync(path, "r");
  try {
    let target = Buffer.allocUnsafe(Math.max(firstBytes, 4096));
    for (let length = 0; length <= maxBytes;) {
      if (length === target.length) target = Buffer.concat([target], Math.min(2 * length, maxBytes + 4096));
      const count = readSync(fd, target, length, target.length - length, null);
      if (count === 0) return target.subarray(0, length);
      length += count;
    }
    throw tooLong(path, maxBytes);
  } finally {
    closeSync(fd);
  }
}

/** Asynchronous version of `readBounded`. */
export async function readBoundedAsync(path: string, maxBytes = defaultMaxBytes): Promise<Buffer> {
  // If stat fails, the read reports the error.
  const stats = await stat(path).catch(() => undefined);
  if (stats?.isFile() === true && stats.size > maxBytes) throw tooLong(path, maxBytes);
  const bytes = await buffer(createReadStream(path, { end: maxBytes }));
  if (bytes.length > maxBytes) throw tooLong(path, maxBytes);
  return bytes;
}

/** Whether a regular file starts with `prefix`. Reads no further. */
export function fileStartsWith(path: string, prefix: string): boolean {
  const wanted = Buffer.from(prefix);
  const found = Buffer.alloc(wanted.length);
  const fd = openSync(path, "r");
  try {
    return readSync(fd, found) === wanted.length && found.equals(wanted);
  } finally {
    closeSync(fd);
  }
}

const tooLong = (path: string, maxBytes: number): Error =>
  Object.assign(new Error(`EFBIG: the file is larger than ${maxBytes / mebibyte} MiB`), {
    code: "EFBIG",
    syscall: "read",
    path,
  });
