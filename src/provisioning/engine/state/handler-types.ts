/** Handlers of a play, and the notes on a host's disk of those that it owes. */

import type { Statement } from "../../playbook/model.ts";
import type { OwedNote } from "../api/owed-notes-folder.ts";
import type { ActingUser } from "../machine/acting-user.ts";
import type { Machine } from "../machine/machine.ts";
import type { StatementContext } from "./statement-context.ts";

/** A task, an include_tasks, or a block that is a handler as a whole. */
export type Handler = Exclude<Statement, { kind: "include-role" }>;

export interface HandlerEntry {
  readonly handler: Handler;
  readonly around: StatementContext;
  /** Of one name the highest counts: a role that comes again is the last one again, though its handlers keep their turn. */
  readonly rank?: number;
  /** The same for entries that differ in nothing but the conditions around them. */
  readonly kin?: string;
  /** Names the use of its role as Ansible tells uses apart. Entries of one place and name are one handler there. */
  readonly loadedAs?: string;
  /** Rises with each include. What the play begins with has 0, and the items of one loop have the same. */
  readonly load?: number;
  /** Of a role that include_role has brought: other conditions around it make no other handler. */
  readonly isIncluded?: true;
  /** Of a role that import_role has brought. */
  readonly isImported?: true;
}

/** A note that an earlier run left. */
export interface FoundNote extends OwedNote {
  readonly byRoot: boolean;
}

export interface WrittenNote {
  readonly key: string;
  readonly actingUser: ActingUser;
  readonly machine: Machine;
  /**
   * False if the answer to the message that wrote it was lost. It may be missing then, so it is written again when it
   * is needed, and it is removed in any case.
   */
  readonly isSure: boolean;
  readonly isOfEarlierRun?: true;
}
