/** The releases that benchmarks and tests compare against. */
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { runProgram } from "../../src/base/process/run-program.ts";

export const baselineCommit = "5250277c";
export const baselineVersion = "0.1.0";
export const lastRelease = "5129f037b";
export const lastReleaseVersion = "0.4.0";

const root = join(import.meta.dirname, "../..");

/** Exports a release from Git and installs its packages, unless an earlier run did. Returns its directory. */
export async function prepareBaseline(commit = baselineCommit): Promise<string> {
  const directory = join(root, ".cache", `release-${commit}`);
  if (!existsSync(directory)) await exportTo(directory, commit);
  await runProgram(join(directory, "provision"), ["--version"]);
  return directory;
}

async function exportTo(directory: string, commit: string): Promise<void> {
  await runProgram("git", ["cat-file", "-e", commit], { cwd: root }).catch((cause: unknown) => {
    throw new Error(`this clone lacks commit ${commit}: run git fetch --unshallow`, { cause });
  });
  await mkdir(join(root, ".cache"), { recursive: true });
  const partial = await mkdtemp(`${directory}.`);
  const archive = join(partial, "release.tar");
  await runProgram("git", ["archive", "--output", archive, commit], { cwd: root });
  await runProgram("tar", ["-xf", archive, "-C", partial]);
  await rm(archive);
  await rename(partial, directory);
}
