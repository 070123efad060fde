/** Runs restic on one repository. Passwords reach it through its environment, or through a file that only we can read. */
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "../../base/data/parse-json.ts";
import { makeDirectory } from "../../base/files/make-directory.ts";
import { startTimer } from "../../base/time/timers.ts";
import { type LineOptions, type ProgramExit, runWithLines } from "../run-with-lines.ts";
import type { Repository, Retention } from "./backup-settings.ts";
import { missingBucket, outOfSpace, ResticError } from "./restic-error.ts";
import { type BackupPlace, isAboutVanishedFile } from "./vanished-files.ts";

export interface ResticContext extends Pick<LineOptions, "signal" | "env"> {
  /** Holds restic's cache and the SFTP servers' host keys. */
  readonly home: string;
  /** A private directory for temporary files. */
  readonly temporary: string;
}

interface RunOptions extends Pick<LineOptions, "cwd" | "onLine" | "onErrorLine" | "onSpawn"> {
  /** A command that runs restic, which it gets as its last arguments. */
  readonly wrapper?: readonly string[] | undefined;
  readonly timeoutMs?: number;
  readonly environment?: LineOptions["env"];
  /** Accepts an exit code other than 0. */
  readonly accepts?: (exit: ProgramExit) => boolean;
}

export const snapshotsSchema = z.array(
  z.object({
    id: z.string(),
    /** For a copy, the ID of the snapshot that it goes back to. */
    original: z.string().optional(),
    time: z.string(),
    tags: z.array(z.string()).nullish(),
  }),
);
export type ResticSnapshot = z.infer<typeof snapshotsSchema>[number];

const backupLineSchema = z.object({
  percent_done: z.number().optional(),
  snapshot_id: z.string().optional(),
});

/** Only snapshots with this tag are listed and expire. */
const ownTag = "provision";
/** restic retries a failed request for up to 15 minutes. */
const responseTimeoutMs = 20_000;
/** The snapshot was saved without the files that restic could not read. */
const incompleteExitCode = 3;
const incompleteSummary = /at least one source file|failed to read all/;

export interface BackupRequest extends Pick<RunOptions, "cwd" | "wrapper">, Omit<BackupPlace, "cwd"> {
  /** Retention applies to each series separately. restic shows it as the host. */
  readonly series: string;
  readonly tags: readonly string[];
  readonly onProgress?: (fraction: number) => void;
}

export class Restic {
  readonly #repository: Repository;
  readonly #context: ResticContext;

  constructor(repository: Repository, context: ResticContext) {
    this.#repository = repository;
    this.#context = context;
  }

  /** Throws ResticError unless the repository responds and accepts the password. */
  async check(): Promise<void> {
    await this.run(["cat", "config", "--no-lock"], { timeoutMs: responseTimeoutMs });
  }

  /** Returns the repository's format. Format 2 adds compression, and needs restic 0.14. */
  async format(): Promise<number> {
    const config = await this.#output(["cat", "config", "--no-lock"]);
    return z.object({ version: z.int() }).parse(jsonIn(config)).version;
  }

  /** Creates the repository, by default in the newest format that this restic has. */
  async init(format?: 1): Promise<void> {
    const isChosen = format !== undefined && (await this.#hasOption("init", "--repository-version"));
    await this.run(["init", ...(isChosen ? [`--repository-version=${format}`] : [])]);
  }

  /** Returns the snapshots, oldest first. */
  async snapshots(): Promise<readonly ResticSnapshot[]> {
    let output = "";
    await this.run(["snapshots", "--json", "--no-lock", `--tag=${ownTag}`], {
      timeoutMs: responseTimeoutMs,
      onLine: (line) => {
        if (line.startsWith("[")) output = line;
      },
    });
    return snapshotsSchema
      .parse(parseJson(output || "[]"))
      .sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  }

  /** Returns the new snapshot's short ID. A file that vanished is no error, but any other unreadable file is. */
  async backUp({
    paths,
    series,
    tags,
    onProgress,
    mounts,
    wrapper,
    ...request
  }: BackupRequest): Promise<string> {
    let id = "";
    const onLine = (line: string): void => {
      const { percent_done, snapshot_id } = backupLineSchema.safeParse(jsonIn(line)).data ?? {};
      if (percent_done !== undefined) onProgress?.(percent_done);
      id = snapshot_id?.slice(0, 8) ?? id;
    };
    const cwd = realpathSync(request.cwd ?? ".");
    // Not from the exit's stderr, which has only the last lines.
    let problem: string | undefined;
    const onErrorLine = (line: string): void => {
      if (problem !== undefined || line.trim() === "" || incompleteSummary.test(line)) return;
      if (!isAboutVanishedFile(line, jsonIn(line), { cwd, paths, mounts })) problem = line;
    };
    const accepts = ({ exitCode }: ProgramExit): boolean => {
      if (exitCode === incompleteExitCode && problem !== undefined)
        throw new ResticError(this.#repository, [problem]);
      // A run that found a stale lock is repeated.
      problem = undefined;
      return exitCode === incompleteExitCode;
    };
    const options = [`--host=${series}`, ...[ownTag, ...tags].map((tag) => `--tag=${tag}`)];
    try {
      await this.run(["backup", "--json", ...options, "--", ...paths], {
        cwd,
        wrapper,
        onLine,
        onErrorLine,
        accepts,
      });
    } catch (error) {
      // An incomplete snapshot must not be restored as the newest one.
      if (id !== "") await this.run(["forget", id]).catch(() => undefined);
      throw error;
    }
    if (id === "") throw new Error("restic reported no snapshot");
    return id;
  }

  async prune(retention: Retention): Promise<void> {
    const kept = Object.entries(retention).map(([period, count]) => `--keep-${period}=${count}`);
    await this.run(["forget", `--tag=${ownTag}`, "--group-by=host", "--prune", ...kept]);
  }

  /** Copies snapshots from another store. The two have one repository ID, so they would share a cache. */
  async copyFrom(source: Repository, ids: readonly string[]): Promise<void> {
    const { location, password } = this.#repository;
    // Before 0.14, the source is the first repository.
    const environment = (await this.#hasOption("copy", "--from-repo"))
      ? { RESTIC_FROM_REPOSITORY: source.location, RESTIC_FROM_PASSWORD: source.password }
      : { RESTIC_REPOSITORY: source.location, RESTIC_REPOSITORY2: location, RESTIC_PASSWORD2: password };
    await this.run(["copy", "--no-cache", ...ids], { environment });
  }

  /** Lets `password` open the repository too. */
  async addPassword(password: string): Promise<void> {
    await this.#withFile(password, (file) => this.run(["key", "add", `--new-password-file=${file}`]));
  }

  /** True from restic 0.15 on. */
  async restoresSparseFiles(): Promise<boolean> {
    return await this.#hasOption("restore", "--sparse");
  }

  async #hasOption(command: string, option: string): Promise<boolean> {
    return (await this.#output([command, "--help"])).includes(option);
  }

  async #output(args: readonly string[]): Promise<string> {
    const lines: string[] = [];
    await this.run(args, { timeoutMs: responseTimeoutMs, onLine: (line) => lines.push(line) });
    return lines.join("\n");
  }

  /** Throws ResticError. Removes the locks of processes that are gone if they are in the way. */
  async run(args: readonly string[], options: RunOptions = {}): Promise<void> {
    try {
      await this.#runOnce(args, options);
    } catch (error) {
      if (!(error instanceof ResticError && error.kind === "locked")) throw error;
      await this.#runOnce(["unlock"], {});
      await this.#runOnce(args, options);
    }
  }

  async #runOnce(args: readonly string[], options: RunOptions): Promise<void> {
    const { wrapper = [], timeoutMs, accepts, environment: overrides, ...rest } = options;
    const { location, password, environment, sshKey, store } = this.#repository;
    const { home, temporary, signal, env } = this.#context;
    const failed = new AbortController();
    let lastLine = "";
    const fail = (line: string): void => failed.abort(new ResticError(this.#repository, [line]));
    const timeOut = (): void => fail(lastLine === "" ? "timed out" : `timed out after: ${lastLine}`);
    const timer = timeoutMs ? startTimer(timeoutMs, timeOut) : undefined;
    const tls = store?.tlsDirectory
      ? [`--cacert=${store.tlsDirectory}/ca.pem`, `--tls-client-cert=${store.tlsDirectory}/host.pem`]
      : [];
    makeDirectory(home, 0o700);
    const exit = await this.#withFile(`${sshKey.trim()}\n`, (keyFile) =>
      runWithLines(
        [...wrapper, "restic", ...tls, ...sftpOptions(location, sshKey && keyFile, home), ...args],
        {
          ...rest,
          signal: AbortSignal.any([signal, failed.signal]),
          env: {
            ...env,
            TMPDIR: temporary,
            RESTIC_CACHE_DIR: join(home, store ? `cache-${encodeURIComponent(store.host)}` : "cache"),
            RESTIC_PROGRESS_FPS: "1",
            ...environment,
            RESTIC_REPOSITORY: location,
            RESTIC_PASSWORD: password,
            ...overrides,
          },
          onErrorLine: (line) => {
            lastLine = line;
            if (outOfSpace.test(line) && (store || args[0] === "backup")) fail(line);
            // From 0.18, restic retries this too.
            if (missingBucket.test(line) && args[0] !== "init") fail(line);
            rest.onErrorLine?.(line);
          },
        },
      ),
    ).finally(() => timer?.stop());
    if (exit.exitCode !== 0 && !accepts?.(exit)) throw new ResticError(this.#repository, exit.stderr);
  }

  async #withFile<T>(content: string, use: (file: string) => Promise<T>): Promise<T> {
    const directory = mkdtempSync(join(this.#context.temporary, "restic-"));
    try {
      writeFileSync(join(directory, "secret"), content, { mode: 0o600 });
      return await use(join(directory, "secret"));
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  }
}

function jsonIn(line: string): unknown {
  try {
    // Old versions put a terminal control sequence first.
    return parseJson(line.slice(line.indexOf("{")));
  } catch {
    return undefined;
  }
}

/** Replaces restic's ssh command with one that never prompts. It trusts a server's first host key, and no other later. */
export function sftpOptions(location: string, keyFile: string, home: string): readonly string[] {
  const [, target, port] =
    /^sftp:\/\/([^/]+?)(?::(\d+))?\//.exec(location) ?? /^sftp:([^:]+):/.exec(location) ?? [];
  if (target === undefined) return [];
  const settings = [
    "BatchMode=yes",
    "ConnectTimeout=10",
    "ServerAliveInterval=15",
    "StrictHostKeyChecking=accept-new",
    `UserKnownHostsFile=${join(home, "known_hosts")}`,
    ...(port ? [`Port=${port}`] : []),
    ...(keyFile ? [`IdentityFile=${keyFile}`, "IdentitiesOnly=yes"] : []),
  ];
  const words = settings.map((setting) => `'-o${setting}'`);
  return [`--option=sftp.command=ssh ${words.join(" ")} -s -- '${target.replaceAll(/[[\]]/g, "")}' sftp`];
}
