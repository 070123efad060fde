/**
 * Provides the variables that locate the daemon runtime archives for the bundled roles. Rejects an invalid cluster
 * inventory.
 */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { JsonObject, JsonValue } from "../../base/data/json.ts";
import {
  isOlderThanPinned,
  isSuperseded,
  nodeOverrides,
  pinnedNodeVersion,
} from "../../cluster/runtime/node-override.ts";
import type { PinnedPackage } from "../../cluster/runtime/node-packages.ts";
import { type Cpu, prepareRuntime, type Runtime } from "../../cluster/runtime/prepare-runtime.ts";
import type { RunRequest } from "../../provisioning/engine/api/run-request.ts";
import { type CliIo, createWarningPrinter } from "../io.ts";
import { checkCluster, checkRegistrySettings, clusterWideVariable, throwAll } from "./check-cluster.ts";
import { findOwnMonitoringRole } from "./own-monitoring.ts";

/** Maps a host's `uname -m` to npm's name for the CPU. */
export const cpuByMachine: Readonly<Record<string, Cpu>> = { x86_64: "x64", aarch64: "arm64" };

export const runtimeCacheDir = (io: CliIo): string =>
  join(io.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "provision");

export async function runtimeVars(
  request: RunRequest,
  io: CliIo,
): Promise<Readonly<Record<string, JsonValue>>> {
  throwAll(checkCluster(request, io));
  const runtimes: Record<string, JsonObject> = {};
  const overrides = readNodeOverrides(request, io);
  for (const [machine, cpu] of Object.entries(cpuByMachine)) {
    const node = overrides.get(machine);
    if (node !== undefined) {
      const runtime = await buildRuntime(cpu, io, isSuperseded(node.version) ? undefined : node);
      // The role compares `node` with each host's `scheduler_node`.
      runtimes[machine] = { ...runtime, node: node.version };
    } else if (overrides.size === 0 && shouldPrepareRuntime(cpu, io))
      runtimes[machine] = { ...(await buildRuntime(cpu, io)) };
  }
  return { scheduler_runtimes: runtimes, ...sharedNameVars(request, io) };
}

/** Tells the bundled roles which of their variables may be the project's own. */
export function sharedNameVars(request: RunRequest, io: CliIo): Readonly<Record<string, JsonValue>> {
  const errors = checkRegistrySettings(request, io).map(({ message, why }) => `${message} (${why})`);
  return {
    ...(errors.length > 0 && { provision_registry_errors: errors }),
    ...(findOwnMonitoringRole(request, io) !== undefined && { provision_has_own_monitoring: true }),
  };
}

function readNodeOverrides(request: RunRequest, io: CliIo): ReadonlyMap<string, PinnedPackage> {
  const variable = clusterWideVariable("scheduler_node", request);
  const overrides = nodeOverrides(variable?.value);
  const [node] = overrides.values();
  if (node !== undefined && isOlderThanPinned(node.version))
    createWarningPrinter(io)(
      isSuperseded(node.version)
        ? `scheduler_node selects Node ${node.version}, which is too old for the daemons, so the hosts get the bundled ${pinnedNodeVersion}: remove the variable`
        : `scheduler_node selects Node ${node.version}, which is older than the bundled ${pinnedNodeVersion}: remove it to get the security updates`,
      variable?.span,
    );
  return overrides;
}

/**
 * Whether to prepare the daemon runtime for `cpu`. A Linux controller does so for its own CPU architecture, and for the
 * other architecture once `provision runtime CPU` has been run. Any other controller prepares both, because a Mac's CPU
 * says little about the hosts.
 */
const shouldPrepareRuntime = (cpu: Cpu, io: CliIo): boolean =>
  process.platform !== "linux" ||
  process.arch === cpu ||
  existsSync(join(runtimeCacheDir(io), `fetched-${cpu}`));

async function buildRuntime(cpu: Cpu, io: CliIo, node?: PinnedPackage): Promise<Runtime> {
  return await prepareRuntime({
    cpu,
    node,
    packageRoot: io.packageRoot,
    cacheDir: runtimeCacheDir(io),
    onProgress: (text) => io.stderr(`provision: ${text}\n`),
  });
}
