import { appendFileSync, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import { makeFolder } from "../../../base/make-folder.ts";
import { logLine, logToStderr } from "../../run-daemon.ts";
import type { Log } from "./coordination.ts";

export interface LogFile {
  readonly log: Log;
  readonly path: string | undefined;
}

const maxLogBytes = 64 * 1024 * 1024;

/** To stderr, and below `logDir` to `<name>.INFO`, of which one older part is kept. */
export function openLog(name: string, logDir: string | undefined): LogFile {
  if (logDir === undefined) return { log: logToStderr, path: undefined };
  makeFolder(logDir);
  const path = join(logDir, `${name}.INFO`);
  let isFailing = false;
  const log: Log = (line) => {
    logToStderr(line);
    try {
      const sizeBytes = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
      if (sizeBytes > maxLogBytes) renameSync(path, `${path}.1`);
      appendFileSync(path, logLine(line));
      isFailing = false;
    } catch (error) {
      if (!isFailing) logToStderr(`the log file cannot be written: ${String(error)}`);
      isFailing = true;
    }
  };
  return { log, path };
}
