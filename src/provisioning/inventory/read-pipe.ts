import { readBounded } from "../../base/read-bounded.ts";
import { statPath } from "../../base/stat-path.ts";

/** Of `<(…)`. Unlike a pipe with a name, it has its writer already. */
export const isHandedPipe = (path: string): boolean =>
  /^\/(?:dev|proc\/self)\/fd\/\d+$/.test(path) && statPath(path)?.isFIFO() === true;

/** A pipe tells only once, and an inventory is read again when it is refreshed. */
const piped = new Map<string, Buffer>();

export function readPipe(path: string): Buffer {
  const bytes = piped.get(path) ?? readBounded(path);
  piped.set(path, bytes);
  return bytes;
}
