/** Downloads the pinned Node for the controller. This file and its imports run on the system's older Node. */
import { rename, symlink } from "node:fs/promises";
import { dirname, relative } from "node:path";
import { ProvisionError } from "../../base/errors/errors.ts";
import { runProgram } from "../../base/process/run-program.ts";
import { fetchNodePackage } from "./fetch-node-package.ts";
import { nodePackages } from "./node-packages.ts";

/** Makes `link`, a path in the cache directory, point to the binary. Returns the exit code. */
export async function installControllerNode(link: string): Promise<number> {
  try {
    const cacheDir = dirname(link);
    const partial = `${link}.${process.pid}`;
    await symlink(relative(cacheDir, await fetchControllerNode(cacheDir)), partial);
    await rename(partial, link);
    return 0;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const retry = error instanceof ProvisionError && error.fix !== undefined ? `${error.fix}; or ` : "";
    process.stderr.write(`error[not-ready]\n${reason}\n  fix: ${retry}install Node 26 or later\n`);
    return 1;
  }
}

async function fetchControllerNode(cacheDir: string): Promise<string> {
  const platform = `${process.platform}-${process.arch}`;
  const pinned = Object.entries(nodePackages).find(([key]) => key === platform)?.[1];
  if (pinned === undefined) throw new Error(`Cannot download Node: no build is pinned for ${platform}`);
  const file = await fetchNodePackage({
    ...pinned,
    cacheDir,
    onProgress: (text) => process.stderr.write(`provision: ${text}\n`),
  });
  // Check that the binary runs. It does not with musl, an old glibc or a noexec mount, or without libatomic.
  await runProgram(file, ["--version"]).catch((cause: unknown) => {
    throw new Error(`Cannot run the downloaded Node on this machine: ${String(cause)}`, { cause });
  });
  return file;
}
