/**
 * A flush: each notified handler runs once, in the order of their definition. What it asks is asked now, and not when
 * it was notified (rule: handlers at the flush).
 */

import { ProvisionError } from "../../../base/errors.ts";
import type { Block } from "../../playbook/model.ts";
import { forgetOwed, noteKey, noteOf } from "../handlers/owed-notes.ts";
import { aroundHandlers } from "../handlers/play-handlers.ts";
import { twinsAmong, workOf } from "../handlers/same-handlers.ts";
import { forcesHandlers, wholeNumberOf } from "../scope/keyword-values.ts";
import { MissingFacts } from "../scope/missing-facts.ts";
import { handlerTitle } from "../scope/task-titles.ts";
import { variablesOf } from "../scope/variable-layers.ts";
import type { Handler, HandlerEntry } from "../state/handler-types.ts";
import type { HostState, Stop } from "../state/host-state.ts";
import type { RunStatements } from "../state/hosts-at-statement.ts";
import type { PlayState } from "../state/play-state.ts";
import type { StatementContext } from "../state/statement-context.ts";
import type { Upcoming } from "../state/upcoming-statements.ts";
import { inWaves } from "./rolling-waves.ts";

export interface Flush {
  readonly hosts: readonly HostState[];
  readonly upcoming: Upcoming | undefined;
  /**
   * The last flush of the play. A handler may notify another one that is defined before it. That one runs in the next
   * flush, and after the last one there is none, so then it runs at once.
   */
  readonly isLast: boolean;
}

export async function flushHandlers(
  play: PlayState,
  { hosts, upcoming, isLast }: Flush,
  runStatements: RunStatements,
): Promise<void> {
  await forgetInVain(play, hosts);
  const forced = forcesHandlers(play)
    ? hosts.filter(({ stop }) => stop?.why === "failed" && !ofHandlers.has(stop))
    : [];
  const stops = new Map<HostState, Stop | undefined>(forced.map((host) => [host, host.stop]));
  for (const host of forced) host.stop = undefined;
  const run: RunHandler = (handler, wave, around) =>
    runStatements(play, [handler], { hosts: wave, around, upcoming });
  const ran = await onePass(play, hosts, run);
  const hasMore = (): boolean => hosts.some((host) => host.isActive && host.notified.size > 0);
  // An interrupted run leaves them notified.
  while (isLast && hasMore() && !play.run.isInterrupted) {
    // What has run calls for no further pass: two handlers that notify each other would have no end.
    for (const [host, handlers] of ran) for (const handler of handlers) host.notified.delete(handler);
    const more = await onePass(play, hosts, run);
    for (const [host, handlers] of more) ran.set(host, [...(ran.get(host) ?? []), ...handlers]);
  }
  for (const { stop } of hosts) if (stop !== undefined) ofHandlers.add(stop);
  for (const [host, stop] of stops) host.stop ??= stop;
}

/** The stops of hosts that failed in a handler. Such a host runs no other handlers, whatever force_handlers says. */
const ofHandlers = new WeakSet<Stop>();

async function forgetInVain(play: PlayState, hosts: readonly HostState[]): Promise<void> {
  await Promise.all(
    hosts.map(async (host) => {
      const inVain = [...host.notedInVain].filter(
        (handler) => !host.notified.has(handler) && !host.owedEarlier.has(handler),
      );
      host.notedInVain.clear();
      if (inVain.length === 0 || host.stop?.why === "unreachable" || play.run.isInterrupted) return;
      await forget(play, host, inVain);
    }),
  );
}

/** If a note cannot be removed, it stays. Its handler then runs once too often, which is better than once too few. */
const forget = (play: PlayState, host: HostState, handlers: readonly Handler[]): Promise<void> =>
  forgetOwed(play, host, handlers).catch((error: unknown) => {
    if (!(error instanceof ProvisionError)) throw error;
  });

type RunHandler = (handler: Handler, hosts: readonly HostState[], around: StatementContext) => Promise<void>;

/** Gives the handlers that ran. */
async function onePass(
  play: PlayState,
  hosts: readonly HostState[],
  runHandler: RunHandler,
): Promise<Map<HostState, Handler[]>> {
  const ran = new Map<HostState, Handler[]>();
  const kins = Map.groupBy(play.handlers, ({ kin }) => kin);
  for (const { handler, around, isImported, isIncluded, kin } of inTurn(play, hosts)) {
    // Of a role that is used under several conditions, the last handler that is due runs for those before it.
    const same = kins.get(kin) ?? [];
    const end = same.findIndex((entry) => entry.handler === handler) + 1;
    const due = hosts.filter(
      (host) =>
        host.isActive &&
        host.notified.has(handler) &&
        !same.slice(end).some((entry) => isDue(play, host, entry)),
    );
    const [first] = due;
    if (first === undefined || play.run.isInterrupted) continue;
    // The conditions around its role held in the run that owes it. Those of a first installation hold no longer.
    const isConditional = (isImported || isIncluded) && around.chain.some(({ when }) => when.length > 0);
    const key = isConditional ? noteKey(noteOf(play, handler)) : "";
    const owing = new Set(due.filter((host) => host.writtenNotes.get(key)?.isOfEarlierRun === true));
    const soFar = same.slice(0, end).map((entry) => entry.handler);
    const served = new Map(due.map((host) => [host, soFar.filter((each) => host.notified.has(each))]));
    for (const [host, handlers] of served) {
      for (const each of handlers) {
        host.notified.delete(each);
        host.owedEarlier.delete(each);
      }
    }
    const unrolled = handler.kind === "block" ? withoutRolling(handler) : handler;
    const run = async (wave: readonly HostState[]): Promise<void> => {
      for (const [isOwed, some] of Map.groupBy(wave, (host) => owing.has(host)))
        await runHandler(unrolled, some, isOwed ? aroundHandlers(around) : around);
    };
    const rolling = handler.kind === "include-tasks" ? undefined : handler.rolling;
    if (rolling === undefined) await run(due);
    else {
      const point = { play, host: first, around, task: handler };
      const size = wholeNumberOf(rolling, point, "rolling");
      const title = handlerTitle(handler, variablesOf(point));
      await inWaves(play, { hosts: due, size, title, work: run });
    }
    for (const [host, handlers] of served) {
      // A handler that has notified itself does not run again.
      host.notified.delete(handler);
      // An interrupt may have come before the handler's work without failing the host: it is still owed.
      if (host.stop === undefined && !play.run.isInterrupted)
        ran.set(host, [...(ran.get(host) ?? []), ...handlers]);
    }
  }
  if (!play.run.request.check)
    await Promise.all([...ran].map(([host, handlers]) => forget(play, host, handlers)));
  return ran;
}

/** What twins would do is looked at when their turn has come: a handler before them may have set variables. */
function* inTurn(play: PlayState, hosts: readonly HostState[]): Generator<HandlerEntry> {
  for (const twins of twinsAmong(play.handlers)) {
    if (twins.length > 1) for (const host of hosts) dropRepeated(play, host, twins);
    yield* twins;
  }
}

/** Of those that would do the same, the last that is due runs for all. */
function dropRepeated(play: PlayState, host: HostState, twins: readonly HandlerEntry[]): void {
  const notified = twins.filter(({ handler }) => host.notified.has(handler));
  if (!host.isActive || notified.length < 2) return;
  const coming = new Set<string>();
  for (const entry of notified.reverse()) {
    const work = workOf(play, host, entry);
    if (work === undefined) continue;
    if (coming.has(work)) {
      host.notified.delete(entry.handler);
      host.owedEarlier.delete(entry.handler);
    } else if (isDue(play, host, entry)) coming.add(work);
  }
}

/** Notified, and sure not to be skipped for the conditions around it. */
function isDue(play: PlayState, host: HostState, { handler, around }: HandlerEntry): boolean {
  if (!host.notified.has(handler)) return false;
  try {
    const conditions = around.chain.flatMap(({ when }) => when);
    return variablesOf({ play, host, around, task: handler }).firstUnmet(conditions) === undefined;
  } catch (error) {
    if (error instanceof ProvisionError || error instanceof MissingFacts) return false;
    throw error;
  }
}

const withoutRolling = ({ rolling: _waves, ...block }: Block): Block => block;
