/**
 * Handlers that are only owed: nothing in this run has notified them, so Ansible would not run them. Where they lack what
 * the run that notified them knew, they fail nobody and stay owed.
 */

import { ProvisionError } from "../../../base/errors.ts";
import type { Statement } from "../../playbook/model.ts";
import { writtenName } from "../scope/task-titles.ts";
import type { Handler } from "../state/handler-types.ts";
import type { HostState, Stop } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";
import { conditionsOf, type StatementContext } from "../state/statement-context.ts";
import { forgetCommand, isPartial, owesEarlier, showOwed } from "./owed-handlers.ts";
import { notesAwaiting } from "./owed-notes.ts";
import { idOf, textOf } from "./owed-uses.ts";

/** Takes a host out of the rest of the handler, but for its `always`. */
export const leftOwed: Stop = { why: "ended" };

/** The chosen tasks so far that can notify this use of the handler, by what they register. */
function notifiersOf(play: PlayState, host: HostState, handler: Handler): readonly (string | undefined)[] {
  const id = idOf(play, handler);
  return [...host.dues.notifiers].flatMap(([other, names]) => (idOf(play, other) === id ? [...names] : []));
}

/** Before a flush: in a run of some tasks alone, a handler waits for one that can notify it. */
export function holdBackUnchosen(play: PlayState, host: HostState): void {
  showOwed(play, host);
  if (!isPartial(play.run)) return;
  for (const handler of host.dues.onlyOwed)
    if (owesEarlier(play, host, handler) && notifiersOf(play, host, handler).length === 0) {
      host.notified.delete(handler);
      host.dues.waiting.add(handler);
    }
}

/** Runs a handler. Gives the hosts on which it stays owed though it has not failed. */
export async function paying(
  play: PlayState,
  hosts: readonly HostState[],
  handler: Handler,
  run: () => Promise<void>,
): Promise<readonly HostState[]> {
  for (const host of hosts)
    if (host.dues.onlyOwed.delete(handler)) {
      const meant = withHandedOver(host, [handler]);
      host.dues.payment = {
        results: meant.flatMap((each) => notifiersOf(play, host, each).flatMap((name) => name ?? [])),
      };
    }
  await run();
  return hosts.filter((host) => {
    const { isUnrendered, isSkippedByResult, hasRun } = host.dues.payment ?? {};
    if (host.dues.payment !== undefined && host.stop?.why === "failed") {
      const name = writtenName(handler);
      play.run.warn(
        `${host.name} has failed at handler "${name}", which only an earlier run has notified. ` +
          `If it is no longer wanted: ${forgetCommand(host, name)}`,
      );
    }
    host.dues.payment = undefined;
    if (host.stop === leftOwed) host.stop = undefined;
    if (!isUnrendered && (hasRun || !isSkippedByResult)) return false;
    const meant = withHandedOver(host, [handler]);
    for (const note of notesAwaiting(play, host, meant))
      note.why = isUnrendered
        ? "cannot be rendered in this run"
        : "goes by a result of the run that notified it";
    // Tasks to come may set what it lacks.
    if (!hasRun) for (const each of meant) host.dues.waiting.add(each);
    return true;
  });
}

/** With the twins that they run in the place of. */
export const withHandedOver = (host: HostState, handlers: readonly Handler[]): readonly Handler[] =>
  handlers.flatMap((handler) => [handler, ...withHandedOver(host, host.dues.standsFor.get(handler) ?? [])]);

/** If a handler that is only owed has met an expression without a value, the host leaves it. Says why. */
export function leaveOwed(host: HostState, errors: readonly unknown[]): string | undefined {
  const { payment } = host.dues;
  const error = errors.find(
    (each) => each instanceof ProvisionError && ["undefined-variable", "bad-expression"].includes(each.code),
  );
  if (payment === undefined || !(error instanceof ProvisionError)) return undefined;
  payment.isUnrendered = true;
  host.stop = leftOwed;
  return `stays owed: ${error.message}`;
}

/** A result that has notified in an earlier run says "unchanged" in this one: to be skipped for that pays nothing. */
export function notePaid(
  { dues: { payment } }: HostState,
  around: StatementContext,
  statement: Exclude<Statement, { kind: "block" }>,
  isSkipped: boolean,
): void {
  if (payment === undefined) return;
  const words = textOf([conditionsOf(around, statement), statement.loop]).split(/\W+/);
  if (!isSkipped) payment.hasRun = true;
  else if (payment.results.some((name) => words.includes(name))) payment.isSkippedByResult = true;
}
