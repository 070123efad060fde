/** What the engine says while it runs: all that reporting/ ever sees. One JSON object an event under --json. */
import type { ProvisionError } from "../../../base/errors.ts";
import type { JsonObject } from "../../../base/json.ts";

export type TaskStatus =
  | "ok"
  | "changed"
  | "would-change"
  | "unsure"
  | "skipped"
  | "failed"
  | "ignored"
  | "unreachable"
  | "rescued";

export interface ShownDiff {
  readonly path: string;
  readonly before: string;
  readonly after: string;
}
export interface ShownFailure {
  readonly message: string;
  /** What to type, where that is known. */
  readonly fix?: string | undefined;
  readonly argv?: readonly string[];
  readonly code?: number;
  /** The last lines that the program printed. */
  readonly stderr?: string;
  readonly stdout?: string;
  readonly error?: ProvisionError;
}
export interface HostRecap {
  readonly host: string;
  readonly ok: number;
  readonly changed: number;
  readonly unreachable: number;
  readonly failed: number;
  readonly skipped: number;
  readonly rescued: number;
  readonly ignored: number;
  readonly elapsedMs: number;
  readonly roundTrips: number;
}
export type EngineEvent = { readonly atMs: number } & (
  | {
      readonly type: "run-start";
      readonly playbooks: readonly string[];
      readonly check: boolean;
      readonly hosts: readonly string[];
    }
  | { readonly type: "playbook-start"; readonly file: string; readonly plays: number }
  | { readonly type: "owed-handlers"; readonly host: string; readonly handlers: readonly string[] }
  | {
      readonly type: "play-start";
      readonly play: string;
      readonly hosts: readonly string[];
      readonly batch?: string;
    }
  | { readonly type: "play-skipped"; readonly play: string }
  /** Failures of some hosts have ended it for all. `limit`: they were too many. */
  | { readonly type: "play-halted"; readonly how: "fatal" | "limit" }
  /** What the recap counts as a task, whether or not a fact is asked for. */
  | { readonly type: "gathering"; readonly host: string; readonly status: "ok" | "skipped" }
  | {
      readonly type: "include";
      readonly task: string;
      readonly role?: string;
      readonly module: string;
      readonly handler: boolean;
      readonly place: string;
      readonly skipped: readonly { readonly host: string; readonly item?: string }[];
      /** A role has none. */
      readonly files: readonly {
        readonly file: string;
        readonly hosts: readonly string[];
        readonly item?: string;
      }[];
    }
  | {
      readonly type: "connect";
      readonly host: string;
      readonly state: "connecting" | "connected" | "failed";
      readonly elapsedMs: number;
      /** Why the host cannot be reached. Missing where a task wanted the connection: its own failure says it. */
      readonly message?: string;
      readonly error?: ProvisionError;
    }
  | {
      readonly type: "task-start";
      readonly id: number;
      readonly task: string;
      readonly role?: string;
      readonly module: string;
      readonly handler: boolean;
      readonly hosts: readonly string[];
      readonly place: string;
    }
  | {
      readonly type: "task-progress";
      readonly id: number;
      readonly host: string;
      readonly what: string;
      readonly retriesLeft?: number;
    }
  | {
      readonly type: "task-host";
      readonly id: number;
      readonly host: string;
      readonly item?: string;
      /** As Python writes it, where it is no text and has no label. */
      readonly wholeItem?: string;
      readonly status: TaskStatus;
      readonly elapsedMs: number;
      /** Where the time went: waiting for the network, the host, us. */
      readonly timing?: {
        readonly networkMs: number;
        readonly hostMs: number;
        readonly controllerMs: number;
      };
      /** In words, for people. */
      readonly steps: readonly string[];
      /** The files that the steps write, if any. */
      readonly writes?: readonly string[];
      readonly diffs: readonly ShownDiff[];
      readonly message?: string;
      readonly failure?: ShownFailure;
      /** Masked by no_log already. */
      readonly result: JsonObject;
      readonly delegatedTo?: string;
      readonly attempts?: number;
      /** As the host is it fails, and check mode has gone on. */
      readonly failsNow?: boolean;
      /** An assert that is to say little. */
      readonly quiet?: boolean;
      /** The fields of the result, or of its items' results, that debug was told to show. */
      readonly shows?: readonly string[];
    }
  /** Sent after the wait (rule: time to start). */
  | {
      readonly type: "startup-delay";
      readonly id: number;
      readonly host: string;
      readonly delayMs: number;
      readonly reason: string;
    }
  | { readonly type: "task-end"; readonly id: number; readonly elapsedMs: number }
  /** What kept a task's questions from being asked ahead: for --profile. */
  | { readonly type: "barrier"; readonly task: string; readonly place: string; readonly reason: string }
  | {
      readonly type: "meta";
      readonly task: string;
      readonly role?: string;
      readonly handler: boolean;
      readonly action: string;
      /** The first of the hosts has decided for all. */
      readonly once: boolean;
      readonly hosts: readonly string[];
      /** Its condition is false for these hosts. */
      readonly skipped: boolean;
      /** What it does, for people. */
      readonly message: string;
      readonly place: string;
    }
  | {
      readonly type: "show";
      readonly host: string;
      readonly text: string;
      /** An action plugin displays it while it works: no result holds it. */
      readonly isOfAction?: boolean;
    }
  | { readonly type: "warning"; readonly message: string; readonly place?: string }
  | { readonly type: "play-end"; readonly play: string; readonly elapsedMs: number }
  | {
      readonly type: "run-end";
      readonly recap: readonly HostRecap[];
      readonly elapsedMs: number;
      readonly exitCode: number;
      readonly stopped?: string;
      /** Time during which at least one host was in a startup delay. Absent if there was none. */
      readonly startupDelayMs?: number | undefined;
    }
);
export type EmitEvent = (event: EngineEvent) => void;
