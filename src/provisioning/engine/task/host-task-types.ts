/** A task on one host, with those who hear how it goes, and the progress of its loop. */
import type { JsonValue } from "../../../base/json.ts";
import type { DoneItem } from "../machine/bulk-steps.ts";
import type { LostSteps } from "../machine/steps-after-lost-reply.ts";
import type { HostState } from "../state/host-state.ts";
import type { TaskPoint } from "../state/hosts-at-statement.ts";
import type { Upcoming } from "../state/upcoming-statements.ts";
import type { ItemOutcome } from "./task-outcome.ts";

export interface HostTask extends TaskPoint {
  /** Hosts that get what this one learns: under run_once the whole batch (rule: shared before use). */
  readonly sharers: readonly HostState[];
  readonly upcoming: Upcoming | undefined;
  /** An item of a loop has ended. */
  readonly onItem: (item: ItemOutcome) => void;
  readonly onStep: (why: string, retriesLeft?: number) => void;
  /** Called after each startup delay. `reason` completes the sentence "waited 500 ms because …". */
  readonly onDelay: (delayMs: number, reason: string) => void;
}

export interface LoopProgress {
  readonly items: readonly JsonValue[];
  readonly index: number;
  /** Items whose steps travelled with those of an earlier one. */
  readonly done: Map<number, DoneItem>;
  /** Items whose steps travelled in a message whose answer was lost. */
  readonly mayBeDone: Map<number, LostSteps>;
  /** Off once not all items of a bulk were done: the rest goes one by one. */
  readonly bulks: { areOff: boolean };
}
