/** Where hosts stand in a play. */
import type { Span } from "../../../base/errors.ts";
import type { Inherited, Statement, Task } from "../../playbook/model.ts";
import type { HostState } from "./host-state.ts";
import type { PlayState } from "./play-state.ts";
import type { StatementContext } from "./statement-context.ts";
import type { Upcoming } from "./upcoming-statements.ts";

/** Hosts that come to a statement together. */
export interface Point {
  readonly hosts: readonly HostState[];
  readonly around: StatementContext;
  readonly upcoming: Upcoming | undefined;
}

/** A statement, in the file where it is written. */
export type Located = Inherited & { readonly span: Span };

/** One host at a statement: its variables, its user and its connection depend on this. */
export interface HostPoint {
  readonly play: PlayState;
  readonly host: HostState;
  readonly around: StatementContext;
  /** Undefined for the play as a whole. */
  readonly task: Located | undefined;
}

export interface TaskPoint extends HostPoint {
  readonly task: Task;
}

/** How includes and handlers go on with statements of their own: they are given play/run-statements.ts. */
export type RunStatements = (
  play: PlayState,
  statements: readonly Statement[],
  point: Point,
) => Promise<void>;
