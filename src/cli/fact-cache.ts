/** fact_caching = jsonfile: a file for each host, which Ansible reads and writes too. */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isJsonObject, type JsonObject, pythonJson } from "../base/json.ts";
import type { Warn } from "../base/warn.ts";
import type { FactCache } from "../provisioning/engine/api/run-request.ts";

export interface FactCacheSettings {
  readonly folder: string;
  readonly prefix: string;
  readonly keptMs: number;
}

/** `isFlushed`: --flush-cache. */
export function factCache(
  { folder, prefix, keptMs }: FactCacheSettings,
  isFlushed: boolean,
  warn: Warn,
): FactCache {
  const fileOf = (host: string): string => join(folder, `${prefix}${host}`.replaceAll("/", "_"));
  return {
    read: (host) => (isFlushed ? undefined : readFresh(fileOf(host), keptMs)),
    write(host, facts) {
      const file = fileOf(host);
      try {
        if (facts === undefined) return rmSync(file, { force: true });
        mkdirSync(folder, { recursive: true });
        // Facts hold the environment of a login, so they are nobody else's to read.
        writeFileSync(`${file}.${process.pid}`, pythonJson(facts), { mode: 0o600, flag: "wx" });
        renameSync(`${file}.${process.pid}`, file);
      } catch (error) {
        if (!(error instanceof Error && "code" in error)) throw error;
        warn(`the facts of ${host} are not kept in ${folder}: ${String(error.code)}`, undefined);
      }
    },
  };
}

function readFresh(file: string, keptMs: number): JsonObject | undefined {
  try {
    const facts: unknown =
      Date.now() - statSync(file).mtimeMs > keptMs ? undefined : JSON.parse(readFileSync(file, "utf8"));
    return isJsonObject(facts) ? facts : undefined;
  } catch {
    // What is not there, or cannot be read, is gathered anew.
    return undefined;
  }
}
