/** Finds out who releases a project and from which repository and commit, as query parameters for Marathon. */
import { hash } from "node:crypto";
import { hostname } from "node:os";
import { currentUserName } from "../../../base/process/current-user.ts";
import { runProgram } from "../../../base/process/run-program.ts";
import type { CliIo } from "../../io.ts";

export const localUser = (): string =>
  `${currentUserName()}@${hostname()}`.replaceAll(/[^\w.@-]/g, "_").slice(0, 128);

/** Empty outside a Git repository, before its first commit, or without Git. Only changes in `directory` count as dirty. */
export async function commitOf(directory: string, { env, signal }: CliIo): Promise<Record<string, string>> {
  const args = ["--no-optional-locks", "status", "--porcelain=v2", "--branch", "--", "."];
  let commit: string | undefined;
  let isDirty = false;
  const onLine = (line: string): void => {
    commit ??= /^# branch\.oid ([0-9a-f]+)$/.exec(line)?.[1];
    isDirty ||= /^[12u?] /.test(line);
  };
  const output = await runProgram("git", args, { cwd: directory, env, signal, onLine }).catch(
    () => undefined,
  );
  return output === undefined || commit === undefined ? {} : { commit, dirty: `${isDirty}` };
}

/** Returns the marks of a `ProjectClaim`. They are hashes, because a remote's URL may hold a token. */
export async function originMarksOf(directory: string, { env, signal }: CliIo): Promise<readonly string[]> {
  const git = async (...args: string[]): Promise<string[]> =>
    (await runProgram("git", args, { cwd: directory, env, signal }).catch(() => "")).split("\n");
  const [[isShallow, prefix = ""], remotes, roots] = await Promise.all([
    git("rev-parse", "--is-shallow-repository", "--show-prefix"),
    git("config", "--get-regexp", "^remote\\..*\\.url$"),
    git("rev-list", "--max-parents=0", "HEAD"),
  ]);
  const marks = (kind: string, texts: readonly string[]): string[] =>
    texts
      .filter((text) => text !== "")
      .slice(0, 6)
      .map((text) => `${kind}:${hash("sha256", text).slice(0, 16)}`);
  return [
    ...marks("remote", remotes.map(repositoryPathOf)),
    ...marks("root", isShallow === "false" ? roots : []),
    ...marks("subdirectory", isShallow === "" ? [] : [`/${prefix}`]),
    ...marks("directory", [`${hostname()}:${directory}`]),
  ];
}

/** Returns OWNER/NAME, which is the same over SSH and HTTPS, and with a host alias. */
const repositoryPathOf = (line: string): string =>
  line
    .replace(/(?:\.git)?\/*$/, "")
    .split(/[\s/:]/)
    .slice(-2)
    .join("/")
    .toLowerCase();
