/** A connection to one machine, as the engine sees it: one living sh for each user. */

import type { HttpAnswer, HttpRequest, TcpAnswer, TcpRequest } from "../host/question.ts";
import type { Env } from "../host/step.ts";
import type { Become } from "./become-methods.ts";
import type { Dial } from "./dial.ts";
import type { OptionLines } from "./ssh/ssh-config.ts";

/** One script of a message. All frames of a message leave in one write, so together they cost one round trip. */
export interface Frame {
  /** "ask" runs in a subshell with stdin from /dev/null; "step" may start foreign code that leaves children behind. */
  readonly kind: "ask" | "step";
  readonly script: string;
  readonly stdin?: Uint8Array;
  /** Stdin that is sent in pieces while the script reads. */
  readonly stream?: StreamedInput;
  /** Of a stream: from the last piece that left. */
  readonly timeoutMs: number;
  /** If its time is over, the message ends with it: the frames behind it get no results. */
  readonly isVital?: boolean;
  /** Not run (result `skipped`) when an earlier frame of this message ended with another code than its okCodes. */
  readonly onlyAfterSuccess?: boolean;
  readonly okCodes?: readonly number[];
  /** Its sender can do without: too much output ends it as if its time were over, and is no error. */
  readonly isOptional?: boolean;
  /**
   * For an "ask" without input that makes many small writes: the host sends its output in blocks. The frame ends only when
   * its children have closed that output, and a timeout loses the last block.
   */
  readonly isBuffered?: boolean;
  /** After it the shell looks whether it `isOutdated`. */
  readonly isWatched?: boolean;
  /** What its children write just after its end is its output too: behind `exec > >(tee log)` that may be all of it. */
  readonly hearsChildren?: boolean;
}
/**
 * A connection that ends, an interrupt, a file that cannot be read: the script sees the end too early. It must count,
 * and take nothing for whole that is shorter than `sizeBytes`.
 */
export interface StreamedInput {
  /** Bytes at hand, or a file of the controller. */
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
  /** As much of it as its stream took to leave. */
  readonly sendingMs?: number;
  /** A file that is read when a shell is opened has changed since this one was. */
  readonly isOutdated?: boolean;
}

export interface Shell {
  readonly user: string;
  /** One message: every frame in order. Rejects with code connection-lost when the connection ends in between. */
  exchange(frames: readonly Frame[]): Promise<readonly FrameResult[]>;
  /** Sends nothing. Rejects with code connection-lost if the connection is known to have ended. */
  ensureOpen?(): Promise<void>;
}

/** Becomes a user like postgres or www-data, who has no say in who users are and what they may do. */
export const becomesNonRoot = (become: Become | null): boolean => become !== null && become.user !== "root";

/** How ssh asks for the PIN of a card: the `passwordPrompt` under `pkcs11_provider`. */
export const pinPrompt = "Enter PIN for ";

/** "non-root": those that became another user than root. "logins": those that became somebody by a login. */
export type WhoseShells = "all" | "non-root" | "logins";

export interface Session {
  /** The same string for two inventory names of one machine and login. */
  readonly key: string;
  /**
   * A live shell of the login user, or of another user through become; opened once and kept. Opening begins here, and
   * is waited for by the first exchange: ask for the shells that will be needed before the first message.
   */
  shell(become: Become | null): Promise<Shell>;
  /** The next use opens these shells anew (rule: fresh shells). */
  retireShells(whose: WhoseShells): Promise<void>;
  download(remotePath: string, localFile: string, options: DownloadOptions): Promise<void>;
  /** Starts one as that user, on a channel of its own. */
  program(script: ProgramScript, become: Become | null): Promise<Program>;
  /** A question that needs a TCP connection from the host. */
  http(request: HttpRequest, env?: Env): Promise<HttpAnswer>;
  tcp(request: TcpRequest): Promise<TcpAnswer>;
  /** A connection from the host to a port that it reaches. It belongs to the caller. */
  dial: Dial;
  /** Shells whose connection ended in the middle of a message: nobody knows how far they have come. */
  leftBehind(): readonly LeftShell[];
  /** Ends such shells of an earlier session: what they run at the moment comes to its end, and nothing follows it. */
  endShells(left: readonly LeftShell[]): Promise<void>;
  /** Commands that run on the host now are ended there, as if their time were over. */
  interrupt(): void;
  /** Messages sent so far, for --profile and the benchmark. */
  readonly roundTrips: number;
  /** Of a login that would outlive the session (ControlMaster): the next session is to log in anew. */
  forgetLogin?(): Promise<void>;
  close(): Promise<void>;
}

export interface LeftShell {
  readonly become: Become | null;
  readonly process: ShellProcess;
}
/** A process id is used again; together with the time of its start (clock ticks since boot, as in /proc) it is not. */
export interface ShellProcess {
  readonly pid: string;
  readonly startedAt: string;
}

export interface ProgramScript {
  /** sh on one line. If it fails, there is no program. */
  readonly prepare?: string;
  /** sh on one line, which ends with the program. */
  readonly script: string;
  /** What is kept of stderr: its end. */
  readonly stderrBytes?: number;
}
/** Its streams are the caller's. */
export interface Program {
  /** Rejects where it could not be started. */
  readonly ready: Promise<void>;
  readonly stderr: Uint8Array;
  output(): AsyncIterable<Uint8Array>;
  /** Only once it is `ready`: a shell reads ahead of the line that it runs. Resolves when more may be written. */
  write(bytes: Uint8Array): Promise<void>;
  /** Its input ends. */
  end(): void;
  /** Its exit code, when it has ended: -1 after `close`, null where the connection went away. */
  code(): Promise<number | null>;
  close(): void;
}

export interface DownloadOptions {
  /** The user who reads the file on the host. Default: the login user. */
  readonly become?: Become | null;
  readonly maxBytes: number;
  /** Of a new file, before the umask. Default: 0o666. */
  readonly mode?: number | undefined;
}

/** `ssh_executable`, with the words of `ssh_args` and those of `ssh_common_args` and `ssh_extra_args`. */
export interface SshProgram {
  readonly executable: string;
  readonly before: readonly string[];
  readonly behind: readonly string[];
  /** `control_path`, in Ansible's notation, and `control_path_dir`. */
  readonly controlPath?: string | undefined;
  readonly controlFolder?: string | undefined;
}

/** `ansible_private_key`: a key that lies in no file, or why the variable gives none. */
export type GivenKey =
  | { readonly text: string; readonly passphrase?: string | undefined }
  | { readonly problem: string };

/** How to reach a host, read from ansible_* variables and options by engine/scope/connection-plan.ts. */
export interface ConnectionPlan {
  readonly name: string;
  readonly connection: "ssh" | "local" | "docker";
  readonly host: string;
  /** Of a local connection: where relative paths begin. */
  readonly cwd?: string;
  readonly port?: number;
  readonly user?: string;
  readonly password?: string;
  /** `sshpass_prompt`: a part of the question that `password` answers. */
  readonly passwordPrompt?: string;
  readonly privateKeyFile?: string;
  readonly privateKey?: GivenKey;
  /** Words between `docker` and `exec`: they may name another daemon. */
  readonly dockerArguments?: readonly string[];
  /** Users of the host whose links and folders are doubted no more than root's. */
  readonly trustedUsers?: readonly string[];
  /** It reaches the host in the place of our own client, and `sshOptions` are none. */
  readonly sshProgram?: SshProgram;
  /** How often ssh tries again where it does not get in. */
  readonly retries?: number;
  readonly connectTimeoutMs: number;
  /** Somebody asked for that timeout; otherwise ssh_config's counts before it. */
  readonly isTimeoutGiven?: boolean;
  /** "strict" is everybody's default: options of ssh and ssh_config may say otherwise. */
  readonly hostKeyChecking: "strict" | "accept-new" | "off";
  /** --accept-new-host-keys holds for jump hosts, whatever a variable says of the host behind them. */
  readonly acceptsNewJumps?: boolean;
  /** Instead of ~/.ssh/config and /etc/ssh/ssh_config; "none" for neither. */
  readonly sshConfigFile?: string;
  /** Lines of ssh_config that count before what this plan says, and behind it, but before the files. */
  readonly sshOptions?: {
    readonly before?: readonly OptionLines[];
    readonly behind?: readonly OptionLines[];
  };
  /** They stand in the place of Ansible's, by which tasks share one login. */
  readonly hasOwnSshArgs?: boolean;
  /** Asked on a terminal for an unknown host key; absent: refuse. */
  readonly confirmHostKey?: (question: string) => Promise<boolean>;
  /** Asked on a terminal for the passphrase of a key; absent: such a key is left out. */
  readonly askSecret?: (question: string) => Promise<string>;
  /** Hears what is allowed, but not safe. */
  readonly warn?: (message: string) => void;
}
export type OpenSession = (plan: ConnectionPlan, signal?: AbortSignal) => Promise<Session>;
