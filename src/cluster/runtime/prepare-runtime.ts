/**
 * Builds the runtime archive for hosts: the daemons' bundle and the Node that runs it. It is named by a hash of its
 * inputs, so an unchanged archive is neither rebuilt nor sent again. No host is contacted here.
 *
 * The bundle is read from beside the bundled program (bundle-program.ts), or built if the program runs from its
 * sources. Node is bin/node of the npm package node-linux-<cpu>. The result is <cache>/runtime-<version>.tar.gz. It
 * holds one directory, ".<version>.part", which the scheduler-runtime role renames once it is complete.
 */

import { createHash, randomBytes } from "node:crypto";
import { createReadStream, createWriteStream, existsSync, statSync } from "node:fs";
import { chmod, cp, mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { withWriteTarget } from "../../base/errors/system-error.ts";
import { runProgram } from "../../base/process/run-program.ts";
import { daemonsFile } from "./daemons-file.ts";
import { nodePackages, type PinnedPackage } from "./node-packages.ts";

export type Cpu = "x64" | "arm64";

export interface RuntimeRequest {
  readonly cpu: Cpu;
  /** The directory with package.json, src/ and node_modules/. */
  readonly packageRoot: string;
  readonly cacheDir: string;
  /** Replaces the pinned Node. */
  readonly node?: PinnedPackage | undefined;
  /** Called when the archive has to be built or Node has to be downloaded. */
  readonly onProgress?: ((text: string) => void) | undefined;
}
export interface Runtime {
  /** A hash of the archive's inputs, as 16 hex digits. */
  readonly version: string;
  readonly archive: string;
  /** File sizes by path in the archive, so that a run can detect a missing or truncated file on a host. */
  readonly sizes: Readonly<Record<string, number>>;
}

/** The version of the archive's layout. Changing it makes every host reinstall the runtime. */
const layoutVersion = "3";
const programs = [
  "mesos-master",
  "mesos-slave",
  "marathon",
  "haproxy-bridge",
  "cluster-backup",
  "backup-store",
];

export async function prepareRuntime(request: RuntimeRequest): Promise<Runtime> {
  const nodeFile = await nodeBinary(request);
  const daemons = await daemonBundle();
  const { integrity } = request.node ?? nodePackages[`linux-${request.cpu}`];
  const version = runtimeVersion(request.cpu, integrity, daemons);
  const archive = join(request.cacheDir, `runtime-${version}.tar.gz`);
  const sizes = {
    "daemons.mjs": daemons.length,
    "bin/node": statSync(nodeFile).size,
    ...Object.fromEntries(programs.map((program) => [`bin/${program}`, launcher(program).length])),
  };
  if (existsSync(archive)) return { version, archive, sizes };
  request.onProgress?.(`building the runtime archive ${version} (once per version)`);
  await mkdir(request.cacheDir, { recursive: true });
  const work = join(request.cacheDir, `.work-${randomBytes(6).toString("hex")}`);
  try {
    await stage({ work, version, daemons, nodeFile });
    await pack(work, version, `${archive}.${randomBytes(6).toString("hex")}`, archive);
  } catch (error) {
    throw withWriteTarget(request.cacheDir, error);
  } finally {
    await rm(work, { recursive: true, force: true });
  }
  await removeOldArchives(request.cacheDir);
  return { version, archive, sizes };
}

const keptArchives = 4;

/** Keeps only the newest runtime archives. Each is 40 MB, and every change to the daemons creates a new one. */
async function removeOldArchives(cacheDir: string): Promise<void> {
  const names = (await readdir(cacheDir)).filter((name) => /^runtime-[0-9a-f]{16}\.tar\.gz$/.test(name));
  const aged = names.map((name) => ({ name, mtimeMs: statSync(join(cacheDir, name)).mtimeMs }));
  for (const { name } of aged.sort((a, b) => b.mtimeMs - a.mtimeMs).slice(keptArchives)) {
    await rm(join(cacheDir, name), { force: true });
  }
}

interface Staging {
  readonly work: string;
  readonly version: string;
  readonly daemons: Uint8Array;
  readonly nodeFile: string;
}

async function stage({ work, version, daemons, nodeFile }: Staging): Promise<void> {
  const home = join(work, `.${version}.part`);
  await mkdir(join(home, "bin"), { recursive: true });
  await cp(nodeFile, join(home, "bin", "node"));
  await writeFile(join(home, "daemons.mjs"), daemons);
  for (const program of programs) await writeFile(join(home, "bin", program), launcher(program));
  // Set modes regardless of the controller's umask, because Marathon runs as its own user.
  await chmod(join(home, "daemons.mjs"), 0o644);
  for (const path of [".", "bin", "bin/node", ...programs.map((program) => `bin/${program}`)])
    await chmod(join(home, path), 0o755);
}

/**
 * These variables make glibc return freed memory, which saves 10 MiB in an idle daemon. By default, each thread keeps its
 * own arena, and freeing one large block raises the size up to which blocks are kept.
 */
export const daemonEnvironment = { MALLOC_ARENA_MAX: "1", MALLOC_MMAP_THRESHOLD_: "131072" };
const assignments = Object.entries(daemonEnvironment).map((entry) => entry.join("="));

const launcher = (program: string): string => `#!/bin/sh
export ${assignments.join(" ")}
home=$(dirname -- "$(dirname -- "$0")")
exec "$home/bin/node" "$home/daemons.mjs" ${program} "$@"
`;

async function pack(work: string, version: string, part: string, archive: string): Promise<void> {
  const tarFile = join(work, "runtime.tar");
  const isBsdTar = (await runProgram("tar", ["--version"])).startsWith("bsdtar");
  const ownedByRoot = isBsdTar ? ["--uid=0", "--gid=0", "--numeric-owner"] : ["--owner=0", "--group=0"];
  // The ustar format and COPYFILE_DISABLE keep macOS's extended attributes out of the archive.
  await runProgram(
    "tar",
    ["-C", work, "--format=ustar", ...ownedByRoot, "-cf", tarFile, `.${version}.part`],
    {
      env: { ...process.env, COPYFILE_DISABLE: "1" },
    },
  );
  await pipeline(
    createReadStream(tarFile),
    createGzip({ level: 6 }),
    createWriteStream(part, { flush: true }),
  );
  await rename(part, archive);
}

async function daemonBundle(): Promise<Uint8Array> {
  const built = join(import.meta.dirname, daemonsFile);
  if (existsSync(built)) return await readFile(built);
  const { bundleDaemons } = await import("./bundle-program.ts");
  return await bundleDaemons();
}

function runtimeVersion(cpu: Cpu, nodeIntegrity: string, daemons: Uint8Array): string {
  const hash = createHash("sha256");
  for (const part of [layoutVersion, cpu, nodeIntegrity, ...programs.map(launcher)]) hash.update(`${part}\0`);
  return hash.update(daemons).digest("hex").slice(0, 16);
}

/**
 * Returns the path of the Node binary for the hosts. A clone has the pinned Node for its own platform in node_modules.
 * Any other platform or version is downloaded.
 */
async function nodeBinary({ cpu, node, packageRoot, cacheDir, onProgress }: RuntimeRequest): Promise<string> {
  const pinned = nodePackages[`linux-${cpu}`];
  const installed = join(packageRoot, "node_modules", pinned.name, "bin", "node");
  if (node === undefined && existsSync(installed)) return installed;
  const { fetchNodePackage } = await import("./fetch-node-package.ts");
  if (node === undefined) return await fetchNodePackage({ ...pinned, cacheDir, onProgress });
  // A download is verified only once, so each checksum gets its own directory.
  const key = createHash("sha256").update(node.integrity).digest("hex").slice(0, 16);
  return await fetchNodePackage({ ...node, cacheDir: join(cacheDir, `node-${key}`), onProgress });
}
