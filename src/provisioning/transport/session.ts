/** A connection to one machine, as the engine sees it: one persistent sh per user. */

import type { HttpRequest, HttpResponse, TcpRequest, TcpResponse } from "../host-scripts/query.ts";
import type { Env } from "../host-scripts/step.ts";
import type { Become } from "./become-methods.ts";
import type { Dial } from "./dial.ts";
import type { OptionLines } from "./ssh/config/ssh-config.ts";

/**
 * One script for a host's shell. A batch of frames, called a message, is sent in one write and so costs one round trip.
 */
export interface Frame {
  /** "ask" runs in a subshell with stdin from /dev/null. "step" may start arbitrary programs that leave children behind. */
  readonly kind: "ask" | "step";
  readonly script: string;
  readonly stdin?: Uint8Array;
  /** Stdin that is sent in chunks while the script reads. */
  readonly stream?: StreamedInput;
  /** With a `stream`, the timeout restarts after each chunk. */
  readonly timeoutMs: number;
  /** If this script times out, the batch ends and later scripts get no results. */
  readonly isEssential?: boolean;
  /** Skip this script (result `skipped`) if an earlier one in the batch exited with a code outside its `okCodes`. */
  readonly onlyAfterSuccess?: boolean;
  readonly okCodes?: readonly number[];
  /** The sender can do without the result, so excessive output counts as a timeout instead of an error. */
  readonly isOptional?: boolean;
  /**
   * Makes the host send the output in blocks. Meant for an "ask" script that has no input and makes many small writes.
   * The script then ends only when its child processes have closed the output, and a timeout loses the last block.
   */
  readonly isBuffered?: boolean;
  /** After this script, the shell checks whether its startup files or working directory have changed (`isOutdated`). */
  readonly isWatched?: boolean;
  /**
   * Also collect what child processes write just after the script ends. With `exec > >(tee log)` that may be all of the
   * output.
   */
  readonly collectsChildOutput?: boolean;
}
/**
 * Input that is streamed to a script. It may end early because of a lost connection, an interrupt or an unreadable
 * file, so the script must count the bytes and reject input shorter than `sizeBytes`.
 */
export interface StreamedInput {
  /** Bytes in memory, or the path of a controller file. */
  readonly from: string | Uint8Array;
  readonly sizeBytes: number;
}
export interface FrameResult {
  readonly skipped: boolean;
  readonly timedOut: boolean;
  readonly code: number;
  readonly stdout: Uint8Array;
  readonly stderr: Uint8Array;
  readonly elapsedMs: number;
  /** The part of `elapsedMs` spent sending the stream. */
  readonly sendingMs?: number;
  /** A file that is read at shell startup has changed since this shell was opened. */
  readonly isOutdated?: boolean;
}

export interface Shell {
  readonly user: string;
  /**
   * Sends a batch of scripts and runs them in order. Rejects with code connection-lost if the connection ends
   * meanwhile.
   */
  exchange(frames: readonly Frame[]): Promise<readonly FrameResult[]>;
  /** Sends nothing. Rejects with code connection-lost if the connection is known to have ended. */
  ensureOpen?(): Promise<void>;
}

/**
 * True if the become user is a non-root user such as postgres or www-data, who cannot change accounts or their
 * permissions.
 */
export const becomesNonRoot = (become: Become | null): boolean => become !== null && become.user !== "root";

/** ssh's prompt for a smart card's PIN. It is the `passwordPrompt` when `pkcs11_provider` is set. */
export const pinPrompt = "Enter PIN for ";

/**
 * Selects which of a session's shells to act on. "non-root": shells whose become user is not root. "logins": shells
 * that become started as a login shell.
 */
export type ShellSelector = "all" | "non-root" | "logins";

export interface Session {
  /** Identical for two inventory hosts with the same machine and login. */
  readonly key: string;
  /** For SSH, the host's name or address after the SSH configuration was applied. */
  readonly address?: string | undefined;
  /**
   * Returns the persistent shell of the login user, or of another user through become. This call starts opening it and
   * the first exchange waits for it, so request all needed shells before the first message.
   */
  shell(become: Become | null): Promise<Shell>;
  /** Discards the selected shells, so that their next use opens new ones with the current groups and environment. */
  retireShells(whose: ShellSelector): Promise<void>;
  download(remotePath: string, localFile: string, options: DownloadOptions): Promise<void>;
  /** Starts a program on its own channel, as the login user or the `become` user. */
  program(script: ProgramScript, become: Become | null): Promise<Program>;
  /** Sends an HTTP request over a TCP connection from the host. */
  http(request: HttpRequest, env?: Env): Promise<HttpResponse>;
  tcp(request: TcpRequest): Promise<TcpResponse>;
  /** Opens a TCP connection from the host. The caller owns the socket. */
  dial: Dial;
  /**
   * Returns the shells whose connection ended in the middle of a message. It is unknown how much of the message they
   * ran.
   */
  leftBehind(): readonly OrphanedShell[];
  /**
   * Kills the shells that `leftBehind` returned for an earlier session. Their current command finishes, but nothing
   * runs after it.
   */
  endShells(left: readonly OrphanedShell[]): Promise<void>;
  /** Kills the commands that are running on the host, as if they had timed out. */
  interrupt(): void;
  /** Messages sent so far, for --profile and the benchmark. */
  readonly roundTrips: number;
  /** Drops a login that would outlive the session (ControlMaster), so that the next session logs in again. */
  forgetLogin?(): Promise<void>;
  close(): Promise<void>;
}

export interface OrphanedShell {
  readonly become: Become | null;
  readonly process: ShellProcess;
}
/** Identifies a process by its PID, which can be reused, and its start time (clock ticks since boot, as in /proc). */
export interface ShellProcess {
  readonly pid: string;
  readonly startedAt: string;
}

export interface ProgramScript {
  /** One line of sh that runs first. If it fails, the program is not started. */
  readonly prepare?: string;
  /** One line of sh, whose last command is the program. */
  readonly script: string;
  /** How many trailing bytes of stderr to keep. */
  readonly stderrBytes?: number;
}
/** A running program whose streams belong to the caller. */
export interface Program {
  /** Rejects if the program could not be started. */
  readonly ready: Promise<void>;
  readonly stderr: Uint8Array;
  output(): AsyncIterable<Uint8Array>;
  /**
   * Writes to the program's stdin, and resolves when more may be written. Call it only after `ready`, or the shell that
   * starts the program would consume the bytes.
   */
  write(bytes: Uint8Array): Promise<void>;
  /** Closes the program's input. */
  end(): void;
  /** Resolves with the exit code: -1 after `close`, null if the connection was lost. */
  code(): Promise<number | null>;
  close(): void;
}

export interface DownloadOptions {
  /** The user who reads the file on the host. Default: the login user. */
  readonly become?: Become | null;
  readonly maxBytes: number;
  /** The mode for a new file, before the umask is applied. Default: 0o666. */
  readonly mode?: number | undefined;
}

/** `ssh_executable` and its arguments: `before` from `ssh_args`, `behind` from `ssh_common_args` and `ssh_extra_args`. */
export interface SshProgram {
  readonly executable: string;
  readonly before: readonly string[];
  readonly behind: readonly string[];
  /** `control_path`, in Ansible's notation, and `control_path_dir`. */
  readonly controlPath?: string | undefined;
  readonly controlDirectory?: string | undefined;
}

/** The inline key from `ansible_private_key`, or the reason why the variable is unusable. */
export type InlinePrivateKey =
  { readonly text: string; readonly passphrase?: string | undefined } | { readonly problem: string };

/** How to reach a host, read from ansible_* variables and options by engine/scope/connection-plan.ts. */
export interface ConnectionPlan {
  readonly name: string;
  readonly connection: "ssh" | "local" | "docker";
  readonly host: string;
  /** For a local connection: the base of relative paths. */
  readonly cwd?: string;
  readonly port?: number;
  readonly user?: string;
  readonly password?: string;
  /** `sshpass_prompt`: a substring of the prompt at which `password` is sent. */
  readonly passwordPrompt?: string;
  readonly privateKeyFile?: string;
  readonly privateKey?: InlinePrivateKey;
  /** Arguments between `docker` and `exec`. They may select another daemon. */
  readonly dockerArguments?: readonly string[];
  /** Users on the host whose symlinks and directories are trusted like root's. */
  readonly trustedUsers?: readonly string[];
  /** An external ssh that replaces the built-in client. `sshOptions` is then not set. */
  readonly sshProgram?: SshProgram;
  /** How many times ssh retries a failed connection. */
  readonly retries?: number;
  readonly connectTimeoutMs: number;
  /** True if the timeout was set explicitly. Otherwise the one in ssh_config takes precedence. */
  readonly isTimeoutGiven?: boolean;
  /** "strict" is the default, which ssh options and ssh_config may override. */
  readonly hostKeyChecking: "strict" | "accept-new" | "off";
  /** True with --accept-new-host-keys, which applies to jump hosts regardless of the target host's variables. */
  readonly acceptsNewJumps?: boolean;
  /** Replaces ~/.ssh/config and /etc/ssh/ssh_config. "none" disables both. */
  readonly sshConfigFile?: string;
  /** Extra ssh_config lines. Precedence, highest first: `before`, the fields of this plan, `behind`, the config files. */
  readonly sshOptions?: {
    readonly before?: readonly OptionLines[];
    readonly behind?: readonly OptionLines[];
  };
  /** True if custom `ssh_args` replace Ansible's default ones, which make tasks share one login. */
  readonly hasOwnSshArgs?: boolean;
  /** Prompts on a terminal about an unknown host key. If absent, unknown keys are rejected. */
  readonly confirmHostKey?: (prompt: string) => Promise<boolean>;
  /** Prompts on a terminal for a key's passphrase. If absent, encrypted keys are skipped. */
  readonly askSecret?: (prompt: string) => Promise<string>;
  /** Receives warnings about things that are allowed but unsafe. */
  readonly warn?: (message: string) => void;
}
export type OpenSession = (plan: ConnectionPlan, signal?: AbortSignal) => Promise<Session>;
