/** Finds and runs Docker Compose. `config` needs no Docker daemon. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { ProvisionError } from "../../base/errors/errors.ts";

export interface Output {
  readonly isSuccess: boolean;
  readonly stdout: string;
  readonly stderr: string;
}

export type Environment = Readonly<Record<string, string | undefined>>;

interface Launch {
  readonly cwd: string;
  readonly env: Environment;
  readonly signal?: AbortSignal | undefined;
  readonly input?: string | undefined;
}

/** `extra.env` is added to the environment. */
export type Compose = (
  args: readonly string[],
  extra?: { readonly input?: string | undefined; readonly env?: Environment },
) => Promise<Output>;

const maxOutputBytes = 64 * 1024 * 1024;

/** Compose doubles every `$` in its output, so that the output is a valid Compose file. */
export const unescaped = (text: string): string => text.replaceAll("$$", () => "$");

export async function findCompose(file: string, launch: Launch): Promise<Compose> {
  for (const command of [["docker", "compose"], ["docker-compose"]]) {
    const { isSuccess, stdout } = await run([...command, "version", "--short"], launch);
    if (isSuccess && !/^v?1\./.test(stdout))
      return (args, extra) =>
        run([...command, ...args], { ...launch, ...extra, env: { ...launch.env, ...extra?.env } });
  }
  throw new ProvisionError({
    code: "bad-app",
    action: `read "${file}"`,
    state: "Docker Compose 2 or later is not installed",
    why: "Provision reads Compose files with docker compose config",
    fix:
      process.platform === "darwin"
        ? "install Docker Desktop, or run: brew install docker-compose"
        : "install docker-compose-v2 (Ubuntu), docker-compose (Debian 13) or docker-compose-plugin (Docker's repository); see https://docs.docker.com/compose/install/",
  });
}

async function run(
  [program = "", ...args]: readonly string[],
  { cwd, env, signal, input }: Launch,
): Promise<Output> {
  const running = promisify(execFile)(program, args, {
    cwd,
    env: { ...env, PWD: cwd },
    signal,
    maxBuffer: maxOutputBytes,
  });
  // A program that exits without reading its input is reported by its exit code.
  running.child.stdin?.on("error", () => undefined).end(input);
  try {
    return { isSuccess: true, ...(await running) };
  } catch (error) {
    signal?.throwIfAborted();
    return { isSuccess: false, stdout: "", stderr: (error as Partial<Output>).stderr ?? "" };
  }
}
