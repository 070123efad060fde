/**
 * What is true while one batch of a play runs. Plain data: what a task sees of it is worked out in scope/, and
 * what ends it early is in halt-play.ts.
 */
import type { LimitFunction } from "p-limit";
import type { Play, Task } from "../../playbook/model.ts";
import type { Variable } from "../../vars/variable.ts";
import type { HandlerEntry } from "./handler-types.ts";
import type { HostState } from "./host-state.ts";
import type { RunState } from "./run-state.ts";
import type { RoleInUse, StatementContext } from "./statement-context.ts";

/** "handled": only handlers of the role have run. */
export type RoleState = "handled" | "begun" | "done";

/** Known before the first batch. */
export interface PlayStart {
  readonly run: RunState;
  readonly play: Play;
  readonly playbookFile: string;
  /** Hosts of this batch, those that failed too. */
  readonly batch: readonly HostState[];
  /** Hosts that an earlier play lost. As in Ansible they keep their places in the batch, and count as not failed. */
  readonly emptyPlaces?: number;
  /** Hosts of the whole play, over all batches. */
  readonly allHosts: readonly HostState[];
  /** The context of the play's own tasks. */
  readonly around: StatementContext;
  /** What was answered to vars_prompt. */
  readonly playVars: ReadonlyMap<string, Variable>;
}

export interface PlayState extends PlayStart {
  handlers: readonly HandlerEntry[];
  /** Roles whose vars and defaults the whole play sees. */
  readonly publicRoles: RoleInUse[];
  /** How far hosts have come in a role, by RoleInvocation.once. */
  readonly roleStates: Map<string, Map<HostState, RoleState>>;
  /** meta: end_role */
  readonly endedRoles: { readonly use: RoleInUse | undefined; readonly hosts: ReadonlySet<HostState> }[];
  /** Variables of vars_files by host: the files' names may be templates. */
  readonly varsFiles: Map<HostState, ReadonlyMap<string, Variable>>;
  /** Hosts for which one of these files was passed over, since its name needs facts. */
  readonly lackVarsFiles: Set<HostState>;
  /** One limiter for each task with `throttle`. It is kept here because hosts may reach the task at different times. */
  readonly throttles: Map<Task, LimitFunction>;
  /** Hosts that go from task to task together: the batch, or a wave of `rolling`. Undefined where each goes by itself. */
  inStep: readonly HostState[] | undefined;
  strategy: "linear" | "free" | "host_pinned";
  isEnded: boolean;
  /** The run ends after this batch. */
  halted: { readonly reason: string; readonly how: "fatal" | "limit" } | undefined;
  /** A task with run_once has failed, and nothing catches that. */
  hasFailedForAll?: boolean;
}

export const startPlayState = (start: PlayStart): PlayState => ({
  ...start,
  handlers: [],
  publicRoles: [],
  roleStates: new Map(),
  endedRoles: [],
  varsFiles: new Map(),
  lackVarsFiles: new Set(),
  throttles: new Map(),
  inStep: undefined,
  strategy: "linear",
  isEnded: false,
  halted: undefined,
});
