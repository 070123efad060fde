/** How a task, or one item of its loop, ended on one host. */
import type { JsonObject, JsonValue } from "../../../base/json.ts";
import type { Effect } from "../../module-kit/effect.ts";
import type { Value } from "../../vars/expressions/value.ts";
import type { ShownDiff, ShownFailure } from "../api/events.ts";
import type { HostState } from "../state/host-state.ts";

export interface TaskOutcome {
  readonly changed: boolean;
  readonly failed: boolean;
  readonly skipped: boolean;
  readonly unreachable: boolean;
  /** Check mode ended before steps that a real run would take. */
  readonly wouldAct: boolean;
  /** See ModuleOutcome. */
  readonly hasStarted?: boolean | undefined;
  /** See Plan. */
  readonly isUnsent?: boolean | undefined;
  /** The module knows its whole result in check mode, without taking those steps. */
  readonly isForetold?: boolean;
  /** Check mode has left it out, and its result is the one that Ansible makes up then (`rc: 0`, no output). */
  readonly isMadeUp?: boolean;
  /** Its conditions or arguments have read such a result, or what was made of one. */
  readonly readsMadeUp?: boolean;
  /** It is told as unsure, whatever it came to. */
  readonly isGuessed?: boolean;
  /** As the host is it fails, which says nothing of a real run. */
  readonly failsNow?: boolean;
  /** See ControllerOutcome. */
  readonly quiet?: boolean;
  /** The task has a check mode of its own: what it calls a change was not made. */
  readonly isProbe?: boolean;
  /** Check mode left out a change before it: the answer may be wrong (rule: unsure in check mode). */
  readonly unsure: boolean;
  readonly result: JsonObject;
  readonly steps: readonly string[];
  /** The files that the steps write. A loop as a whole has none; each of its items has. */
  readonly writes: readonly string[];
  readonly diffs: readonly ShownDiff[];
  readonly message?: string;
  readonly failure?: ShownFailure;
  /** It has failed by a defect of ours, and this much may be told of that under no_log. */
  readonly defect?: ShownFailure;
  /** It failed because its module is not installed. */
  readonly isModuleMissing?: boolean | undefined;
  /** See ModuleOutcome. */
  readonly lack?: ShownFailure | undefined;
  /** It has failed, as the host has no Python for it. */
  readonly lacksPython?: boolean | undefined;
  readonly effects: readonly Effect[];
  /** The hosts that have got the variables of its set_fact. */
  readonly setOn?: readonly HostState[];
  readonly delegatedTo?: string;
  /** Nothing of it is shown. Where it is not set, the task's no_log may hold all the same. */
  readonly noLog?: boolean;
  readonly attempts?: number;
  readonly networkMs: number;
  readonly hostMs: number;
}

export const emptyOutcome: TaskOutcome = {
  changed: false,
  failed: false,
  skipped: false,
  unreachable: false,
  wouldAct: false,
  unsure: false,
  result: {},
  steps: [],
  writes: [],
  diffs: [],
  effects: [],
  networkMs: 0,
  hostMs: 0,
};

export const skippedOutcome = (reason: string): TaskOutcome => ({
  ...emptyOutcome,
  skipped: true,
  result: { changed: false, skipped: true, skip_reason: reason },
  message: reason,
});

export const failedOutcome = (failure: ShownFailure, result: JsonObject = {}): TaskOutcome => ({
  ...emptyOutcome,
  failed: true,
  failure,
  result: { changed: false, failed: true, msg: failure.message, ...result },
});

export interface ItemOutcome {
  readonly item: JsonValue;
  /** The item with the dates that it holds as text, if it has any. */
  readonly withTimes?: Value | undefined;
  readonly label: string;
  readonly wholeItem?: string;
  /** Loop variables, as they stand in the registered results. */
  readonly vars: JsonObject;
  readonly outcome: TaskOutcome;
}

const noItems = "No items in the list";

/** A loop has changed or failed if one item did, and is skipped if all items were. */
export function loopOutcome(items: readonly ItemOutcome[]): TaskOutcome {
  const outcomes = items.map(({ outcome }) => outcome);
  const failed = outcomes.some((outcome) => outcome.failed);
  const skipped = outcomes.length === 0 || outcomes.every((outcome) => outcome.skipped);
  const changed = outcomes.some((outcome) => outcome.changed);
  const isSureToAct = outcomes.some((each) => (each.changed || each.wouldAct) && each.isGuessed !== true);
  const unreachable = outcomes.some((outcome) => outcome.unreachable);
  const sum = (pick: (outcome: TaskOutcome) => number): number =>
    outcomes.reduce((total, outcome) => total + pick(outcome), 0);
  const failure = outcomes.find((outcome) => outcome.failure !== undefined)?.failure;
  return {
    ...emptyOutcome,
    changed,
    failed,
    skipped,
    unreachable,
    wouldAct: outcomes.some((outcome) => outcome.wouldAct),
    isProbe: outcomes.every((outcome) => outcome.isProbe === true || !outcome.changed),
    unsure: outcomes.some((outcome) => outcome.unsure),
    isMadeUp: outcomes.some((outcome) => outcome.isMadeUp),
    readsMadeUp: outcomes.some((outcome) => outcome.readsMadeUp),
    failsNow: outcomes.find((outcome) => outcome.failsNow)?.failsNow,
    isModuleMissing: outcomes.find((outcome) => outcome.isModuleMissing)?.isModuleMissing,
    isGuessed: !isSureToAct && outcomes.some((outcome) => outcome.isGuessed),
    result: {
      changed,
      ...(failed || outcomes.some(isSpared) ? { failed: true } : {}),
      skipped,
      ...(unreachable ? { unreachable } : {}),
      ...(items.length === 0
        ? { skipped_reason: noItems, msg: noItems }
        : { msg: loopMessage(failed, skipped) }),
      results: items.map(({ vars, outcome }) => ({ ...withoutWarnings(outcome.result), ...vars })),
      ...warningsOfAll(outcomes),
    },
    steps: outcomes.flatMap(({ steps }) => steps),
    effects: outcomes.flatMap(({ effects }) => effects),
    setOn: [...new Set(outcomes.flatMap(({ setOn = [] }) => setOn))],
    failure,
    networkMs: sum(({ networkMs }) => networkMs),
    hostMs: sum(({ hostMs }) => hostMs),
  };
}

const withoutWarnings = ({ warnings: _warnings, deprecations: _deprecations, ...rest }: JsonObject) => rest;

/** As in Ansible, they are the loop's and not its items'. */
function warningsOfAll(outcomes: readonly TaskOutcome[]): JsonObject {
  const lists = ["warnings", "deprecations"].map(
    (name) => [name, outcomes.flatMap(({ result }) => result[name] ?? [])] as const,
  );
  return Object.fromEntries(lists.filter(([, all]) => all.length > 0));
}

const isSpared = ({ isMadeUp, readsMadeUp, result }: TaskOutcome): boolean =>
  (isMadeUp === true || readsMadeUp === true) && result["failed"] === true;

function loopMessage(failed: boolean, skipped: boolean): string {
  if (failed) return "One or more items failed";
  return skipped ? "All items skipped" : "All items completed";
}

/** `skip_reason`, in the words that playbooks compare it with. */
export const unmetCondition = "Conditional result was False";

/** Of its result, those that debug was told to show. */
export function fieldsShown({ effects }: TaskOutcome): readonly string[] | undefined {
  const fields = effects.flatMap((effect) => (effect.effect === "show" ? [effect.field] : []));
  return fields.length === 0 ? undefined : [...new Set(fields)];
}
