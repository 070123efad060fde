/**
 * The events that the engine emits during a run. They are the only input of reporting/. With --json, each is printed as
 * one JSON object.
 */

import type { JsonObject } from "../../../base/data/json.ts";
import type { ProvisionError } from "../../../base/errors/errors.ts";

export type TaskStatus =
  "ok" | "changed" | "would-change" | "unsure" | "skipped" | "failed" | "ignored" | "unreachable" | "rescued";

export interface ShownDiff {
  readonly path: string;
  readonly before: string;
  readonly after: string;
}
export interface ShownFailure {
  readonly message: string;
  /** A command or edit that fixes the problem, if known. */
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
  /** Failures on some hosts stopped the play for all hosts. `limit` means that too many hosts failed. */
  | { readonly type: "play-halted"; readonly how: "fatal" | "limit" }
  /** Fact gathering, which the recap counts as a task even if no fact is requested. */
  | { readonly type: "gathering"; readonly host: string; readonly status: "ok" | "skipped" }
  | {
      readonly type: "include";
      readonly task: string;
      readonly role?: string;
      readonly module: string;
      readonly handler: boolean;
      readonly place: string;
      readonly skipped: readonly { readonly host: string; readonly item?: string }[];
      /** The included files. Empty for a role. */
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
      /**
       * Why the host is unreachable. Absent if a task opened the connection, because the task's failure reports the
       * reason.
       */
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
      /** The loop item in Python notation, if it is not a string and has no label. */
      readonly wholeItem?: string;
      readonly status: TaskStatus;
      readonly elapsedMs: number;
      /** Time spent on the network, the host and the controller. */
      readonly timing?: {
        readonly networkMs: number;
        readonly hostMs: number;
        readonly controllerMs: number;
      };
      /** Human-readable descriptions of the steps. */
      readonly steps: readonly string[];
      /** The files that the steps write, if any. */
      readonly writes?: readonly string[];
      readonly diffs: readonly ShownDiff[];
      readonly message?: string;
      readonly failure?: ShownFailure;
      /** The task's result, with `no_log` already applied. */
      readonly result: JsonObject;
      readonly delegatedTo?: string;
      readonly attempts?: number;
      /** The task would fail in the host's current state, but check mode continued past it. */
      readonly failsNow?: boolean;
      /** The task is an `assert` with `quiet` set. */
      readonly quiet?: boolean;
      /** The fields that `debug` should display, from the result or from its items' results. */
      readonly shows?: readonly string[];
    }
  /**
   * Reports a wait that gave a newly started program time to come up. The event is sent after the wait (rule: time to
   * start).
   */
  | {
      readonly type: "startup-delay";
      readonly id: number;
      readonly host: string;
      readonly delayMs: number;
      readonly reason: string;
    }
  | { readonly type: "task-end"; readonly id: number; readonly elapsedMs: number }
  /** Explains why a task's queries were not prefetched. Used by --profile. */
  | { readonly type: "barrier"; readonly task: string; readonly place: string; readonly reason: string }
  | {
      readonly type: "meta";
      readonly task: string;
      readonly role?: string;
      readonly handler: boolean;
      readonly action: string;
      /** The condition was evaluated on the first host only and applies to all hosts. */
      readonly once: boolean;
      readonly hosts: readonly string[];
      /** The task's condition is false for these hosts. */
      readonly skipped: boolean;
      /** Human-readable description of the action. */
      readonly message: string;
      readonly place: string;
    }
  | {
      readonly type: "show";
      readonly host: string;
      readonly text: string;
      /** An action plugin displayed this text while running, so it is not part of any result. */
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
