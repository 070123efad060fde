/** Inspects and packs the files and directories that a project mounts. */
import { readdir, readFile, stat } from "node:fs/promises";
import { dirname } from "node:path";
import { ProvisionError } from "../../base/errors/errors.ts";
import { systemErrorDescription } from "../../base/errors/system-error.ts";
import { runProgram } from "../../base/process/run-program.ts";
import { maxArchiveBytes } from "../../scheduler/mesos/protocol/secret-archive.ts";
import { entriesBelow, packFiles } from "../operations/apps/pack-files.ts";
import { isProjectMount } from "./plan-storage.ts";
import type { Project } from "./project.ts";
import type { PathFacts } from "./translation.ts";

const placeholders = [".gitkeep", ".gitignore", ".keep"];

/** Returns the facts by absolute path. An unreadable or oversized path is a fact too: it may be data, which is not uploaded. */
export async function readPaths(project: Project): Promise<ReadonlyMap<string, PathFacts>> {
  const { services, secrets = {}, configs = {} } = project.model;
  const mounted = Object.entries(services).flatMap(([name, { volumes = [] }]) =>
    volumes.filter((mount) => isProjectMount(project, name, mount)).flatMap(({ source }) => source ?? []),
  );
  const granted = [...Object.values(secrets), ...Object.values(configs)].flatMap(({ file }) => file ?? []);
  const paths = [...new Set([...mounted, ...granted])];
  return new Map(await Promise.all(paths.map(async (path) => [path, await readPath(path)] as const)));
}

async function readPath(path: string): Promise<PathFacts> {
  const stats = await stat(path).catch((error: NodeJS.ErrnoException) => error);
  if (stats instanceof Error)
    return stats.code === "ENOENT"
      ? { kind: "missing" }
      : { kind: "file", failure: systemErrorDescription(stats) };
  const kind = stats.isDirectory() ? await directoryKind(path) : "file";
  try {
    const { archive } = await packFiles(path);
    if (kind !== "file") return { kind, archive, text: await textBelow(path) };
    const content = await readFile(path);
    return {
      kind,
      archive,
      text: content.toString(),
      keyMode: content.includes("PRIVATE KEY-----") && !(stats.mode & 0o004) ? stats.mode & 0o777 : undefined,
      content: content.length <= maxArchiveBytes ? content : undefined,
    };
  } catch (error) {
    if (!(error instanceof ProvisionError)) throw error;
    return { kind, failure: [error.state, error.why, error.fix].filter(Boolean).join("; ") };
  }
}

async function directoryKind(path: string): Promise<PathFacts["kind"]> {
  // A database's directory often belongs to the container's user, and cannot be listed.
  const names = await readdir(path).catch(() => undefined);
  if (names?.every((name) => placeholders.includes(name))) return "empty";
  const git = (...args: string[]): Promise<string | undefined> =>
    runProgram("git", args, { cwd: names === undefined ? dirname(path) : path }).catch(() => undefined);
  const list = async (...options: string[]): Promise<string[] | undefined> =>
    (await git("--literal-pathspecs", "ls-files", "-z", ...options, "--", path))
      ?.split("\0")
      .filter((file) => file !== "" && !placeholders.includes(file.split("/").at(-1) ?? ""));
  if ((await list())?.length) return "tracked";
  // This also recognizes a directory whose own .gitignore excludes all of its content.
  return (await list("--others", "--exclude-standard"))?.length === 0 ? "ignored" : "untracked";
}

/** Call it only for a directory that was packed, which limits its size. */
async function textBelow(directory: string): Promise<string> {
  let text = "";
  for await (const { path, stats } of entriesBelow(directory))
    if (stats.isFile()) text += `${await readFile(path, "utf8")}\n`;
  return text;
}
