/** A handler that only a note of an earlier run has marked waits for a task that can notify it. */

import type { Handler } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";
import { isPartial, owesEarlier } from "./owed-handlers.ts";
import { notesAwaiting } from "./owed-notes.ts";
import { idOf } from "./owed-uses.ts";
import { markNotified } from "./resolve-notify.ts";
import { withHandedOver } from "./role-uses.ts";

export const isOwnHandler = (play: PlayState, handler: Handler): boolean =>
  play.run.request.isOwnRole?.(handler.role) === true;

/** The chosen tasks so far that can notify this use of the handler, by what they register. */
export function notifiersOf(
  play: PlayState,
  host: HostState,
  handler: Handler,
): readonly (string | undefined)[] {
  const id = idOf(play, handler);
  return [...host.dues.notifiers].flatMap(([other, names]) => (idOf(play, other) === id ? [...names] : []));
}

/** The toolkit's own handlers wait only in a run of some tasks alone, and a notifier that is skipped is enough. */
export function holdBackUnchosen(play: PlayState, host: HostState): void {
  if (!isPartial(play.run)) return;
  for (const handler of markedByNotes(play, host))
    if (isOwnHandler(play, handler) && notifiersOf(play, host, handler).length === 0) holdBack(host, handler);
}

/**
 * All others. A host can forge a note, so a note must give it no new power. It can make a task that runs on it say
 * "changed": so a handler waits until one has run that can notify it, and is marked again then.
 */
export function waitForNotifiers(play: PlayState, host: HostState): void {
  for (const handler of markedByNotes(play, host)) {
    if (isOwnHandler(play, handler)) continue;
    const waits = !withHandedOver(host, [handler]).some((each) => hasNotifierRun(play, host, each));
    if (waits) holdBack(host, handler);
    else if (host.dues.waiting.delete(handler)) markNotified(host, handler, Infinity, true);
    for (const note of notesAwaiting(play, host, [handler])) note.lacksNotifier = waits;
  }
}

const markedByNotes = (play: PlayState, host: HostState): readonly Handler[] =>
  [...host.dues.onlyOwed].filter((handler) => owesEarlier(play, host, handler));

function holdBack({ notified, dues }: HostState, handler: Handler): void {
  notified.delete(handler);
  dues.waiting.add(handler);
}

/** A handler that another of its name overrules has that one's id, and no task can notify it. */
const hasNotifierRun = (play: PlayState, host: HostState, handler: Handler): boolean =>
  [...host.dues.notifiable].some(
    (other) => other.span.file === handler.span.file && idOf(play, other) === idOf(play, handler),
  );
