import type { PathStat } from "./question.ts";

/** All a host is ever told to do. A new kind is a change to the engine: think twice. */
export type Env = Readonly<Record<string, string>>;

/** Bytes at hand, a file of the controller that is streamed, or one of the host itself. */
export type Source =
  | { readonly bytes: Uint8Array }
  | { readonly file: string; readonly sha256: string; readonly sizeBytes: number }
  | { readonly hostFile: string; readonly sha256: string; readonly sizeBytes: number };

export type Step =
  | {
      readonly do: "run";
      /** What this is for, as shown to the user: `install haproxy`. */
      readonly why: string;
      /** What the module's result knows it by, since `why` may be reworded. The engine does not read it. */
      readonly deed?: string;
      readonly argv: readonly string[];
      /**
       * argv is `sh -c SCRIPT sh ARGUMENT…`, which the living shell runs itself: whom it leaves behind holds no output.
       * Stdin is a line of text, and stands in the variable _given.
       */
      readonly inShell?: boolean;
      readonly stdin?: Uint8Array;
      /** The task's program reads from a terminal at which nobody types. `stdin` goes before that. */
      readonly terminalInput?: boolean;
      /** A file of the controller, or many bytes, as stdin. It ends early with the run or the connection, or where the file does. */
      readonly stream?: { readonly from: string | Uint8Array; readonly sizeBytes: number };
      readonly env?: Env;
      /**
       * It runs a program of the task, which gets just the task's PATH. "within": a script of ours starts that, after
       * taskPathSh. "first": a module's program that task-path.ts does not know by name, with the system's folders behind.
       */
      readonly taskPath?: "itself" | "within" | "first";
      /** It seems to start a program that goes on after it. */
      readonly starts?: boolean;
      readonly cwd?: string;
      /** It may write into its current folder: see working-folder.ts. */
      readonly needsFolder?: boolean;
      /** Octal digits, "022". Default: the shell's. */
      readonly umask?: string;
      /** Exit codes that are fine. Default [0]. */
      readonly okCodes?: readonly number[];
      /** Say when it began and ended, by the host's clock. */
      readonly clock?: boolean;
      /** Of several steps: the module's result holds what this one prints. */
      readonly isTold?: boolean;
      /** Where it fails, all that it has printed is registered as `msg`. */
      readonly isOutputMsg?: boolean;
      /** Where it fails, `msg` begins with these words, which conditions of playbooks look for. */
      readonly failsAs?: string;
      /** Where it fails, the module's `after` is asked all the same: playbooks read what it has left. */
      readonly isSeenAfterFailure?: boolean;
      /** Of a script of ours: the command at its heart, which a failure registers as `cmd`. */
      readonly standsFor?: readonly string[];
      /** Hide argv and output from logs. */
      readonly secret?: boolean;
      /** All that it can change: then it may travel with the steps of other items. Absent: nobody knows. */
      readonly touches?: readonly string[];
      /** Of chattr, which has no flag for it: a link means the file that it leads to. */
      readonly follow?: true;
    }
  /** Whole or not at all: made in a private folder beside its place, fsync, validate, rename. */
  | {
      readonly do: "write";
      readonly why: string;
      readonly path: string;
      readonly from: Source;
      readonly owner?: string;
      readonly group?: string;
      /** As chmod takes it: "0644", "=rw,u+x". */
      readonly mode?: string;
      /** A new file starts as open(2) makes it: in a folder with a default ACL by that, not by the umask. */
      readonly inherits?: boolean;
      /**
       * The file that stands there, as it was found: its owner and mode stay unless others are given. They are not asked
       * for anew, as whoever owns the folder may have put another file there since. Absent: 0666 less the umask.
       */
      readonly replaces?: Pick<PathStat, "uid" | "gid" | "mode">;
      /** Text of sh, with %s outside of quotes for the temporary file; a failure leaves the old file. */
      readonly validate?: string;
      /** Keep the old file beside it, Ansible's name: path.PID.DATE@TIME~ */
      readonly backup?: boolean;
      /** Write to the file that a symbolic link names (default), or replace the link itself. */
      readonly follow?: boolean;
      /** Write into the old file, which then is half written for a moment, where its folder takes no new one. */
      readonly intoOld?: boolean;
    }
  /** A file of the host, read into the controller (module fetch). Refused above maxBytes. */
  | {
      readonly do: "fetch";
      readonly why: string;
      readonly path: string;
      readonly to: string;
      /** Of a new file, before the umask. */
      readonly mode?: number;
    }
  /**
   * rsync, started elsewhere with this host as its far end: whatever its argv calls it. What it lists is its stdout. The
   * user who acts, acts on this host.
   */
  | {
      readonly do: "rsync";
      readonly why: string;
      readonly argv: readonly string[];
      readonly far: {
        /** The command for it there. */
        readonly rsync: string;
        readonly path: string;
        /** It is what is read from. */
        readonly sends: boolean;
      };
      /** The login user acts: rsync's own command sees to the rest. */
      readonly asLogin?: boolean;
      /** Where it starts, if it does so on the controller. */
      readonly cwd?: string | undefined;
    }
  /** The connection is closed and opened anew until `test` succeeds (reboot, wait_for_connection, reset_connection). */
  | {
      readonly do: "reconnect";
      readonly why: string;
      readonly delayMs: number;
      readonly timeoutMs: number;
      readonly test?: readonly string[];
      /** By this exit code the test says that waiting is in vain, and on stderr why. */
      readonly hopelessCode?: number;
    };

export type RunStep = Extract<Step, { do: "run" }>;
export type WriteStep = Extract<Step, { do: "write" }>;

export interface StepResult {
  readonly ok: boolean;
  readonly code: number;
  readonly stdout: Uint8Array;
  readonly stderr: Uint8Array;
  readonly elapsedMs: number;
  /** What our own sh met, and tells in words on stderr. */
  readonly obstacle?: "no folder" | "not valid";
  /** It was ended because its time was over. */
  readonly timedOut?: boolean;
  /** run with clock: as `date` says it. */
  readonly clock?: { readonly start: string; readonly end: string };
  /** write with backup: the name that the old file got. */
  readonly backupPath?: string;
}
