/**
 * Caches the names of apps, jobs, secrets, volumes and databases for shell completion, which cannot wait for SSH or ask for a
 * password. `status` and the `list` subcommands fill the cache.
 */

import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { makeDirectory } from "../base/files/make-directory.ts";
import { userStateDirectory } from "../base/files/state-directory.ts";
import { readAnsibleConfig } from "../provisioning/config/ansible-config.ts";
import type { CliIo } from "./io.ts";
import type { ParsedOptions } from "./options/parse-options.ts";
import { defaultInventorySources } from "./project/inventory-source.ts";

export type NameKind = "apps" | "jobs" | "secrets" | "volumes" | "databases";

/** A cluster as identified on the command line. With neither field, it is the cluster of the default inventory. */
interface NamedCluster {
  readonly url?: string | undefined;
  readonly inventory: string | undefined;
}

function stateFile(io: CliIo, { url, inventory }: NamedCluster, kind: NameKind): string {
  const cluster =
    url ??
    resolve(io.cwd, inventory ?? defaultInventorySources(io, readAnsibleConfig(io, /inventory/))[0] ?? "");
  return join(
    userStateDirectory(io.env),
    kind,
    createHash("sha256").update(cluster).digest("hex").slice(0, 24),
  );
}

/** The URL at which `provision app` finds Marathon without an inventory. */
export const marathonUrl = (io: CliIo, { url, inventory }: NamedCluster): string | undefined =>
  url ?? (inventory === undefined ? io.env["PROVISION_MARATHON_URL"] || undefined : undefined);

export function cacheAppsForCompletion(
  io: CliIo,
  cluster: NamedCluster,
  apps: readonly { id: string }[],
): void {
  remember(
    io,
    cluster,
    "apps",
    apps.map(({ id }) => id),
  );
}

/** Caches names for shell completion, under the cluster that the command's `-i` or `--url` selects. */
export function cacheNamesForCompletion(
  { io, options }: { readonly io: CliIo; readonly options: ParsedOptions },
  kind: NameKind,
  names: readonly string[],
): void {
  const inventory = options.value("inventory");
  remember(io, { url: marathonUrl(io, { url: options.value("url"), inventory }), inventory }, kind, names);
}

function remember(io: CliIo, cluster: NamedCluster, kind: NameKind, names: readonly string[]): void {
  try {
    const file = stateFile(io, cluster, kind);
    makeDirectory(dirname(file));
    writeFileSync(file, names.join("\n"));
  } catch {
    // The cache only serves shell completion, so a write error is not worth reporting.
  }
}

/** Returns the cached names for a cluster. Throws if none have been cached yet. */
export const readCachedCompletionNames = (
  io: CliIo,
  cluster: NamedCluster,
  kind: NameKind = "apps",
): readonly string[] => readFileSync(stateFile(io, cluster, kind), "utf8").split("\n");
