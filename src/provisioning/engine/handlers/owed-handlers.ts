/** Handlers that an earlier run owes: they are shown and run, or reported if they stay owed. */

import { ProvisionError } from "../../../base/errors.ts";
import { shellWords } from "../../../base/shell-quote.ts";
import { type OwedNote, playbookKey } from "../api/owed-notes-folder.ts";
import { type ActingUser, actingAsLogin, rootBy } from "../machine/acting-user.ts";
import type { Machine } from "../machine/machine.ts";
import { becomeOf } from "../scope/become.ts";
import { MissingFacts } from "../scope/missing-facts.ts";
import { writtenName } from "../scope/task-titles.ts";
import { variablesOf } from "../scope/variable-layers.ts";
import type { Handler, HandlerEntry } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";
import type { RunState } from "../state/run-state.ts";
import { noteKey, notesAwaiting } from "./owed-notes.ts";
import { idOf, noteOf, playLabels } from "./owed-uses.ts";
import { markNotified } from "./resolve-notify.ts";

const shownName = ({ role, handler }: OwedNote): string => (role === "" ? handler : `${role} : ${handler}`);

/** People paste it, and the name may be what a host has said. */
export const forgetCommand = (host: HostState, handler: string): string =>
  `provision forget INVENTORY --limit ${shellWords([host.name, handler])}`;

/** Shows the owed handlers that this play defines by now, and keeps them for `notifyOwed`. */
export function showOwed(
  state: PlayState,
  host: HostState,
  machine: Machine | undefined = host.machine,
): void {
  if (machine === undefined) return;
  host.machine = machine;
  const { joined, waiting } = host.dues;
  const shown = new Set<string>();
  for (const note of host.foundNotes.filter(({ playbook }) => playbook === playbookKey(state.playbookFile))) {
    const key = noteKey(note);
    for (const entry of payersOf(state, note)) {
      const id = idOf(state, entry.handler);
      if (joined.has(key + id)) continue;
      joined.add(key + id);
      waiting.add(entry.handler);
      if (host.writtenNotes.get(key)?.isOfEarlierRun !== true) {
        const actingUser = note.byRoot ? actingAsRoot(state, host, entry) : actingAsLogin;
        const place = { key, note, actingUser, machine };
        host.writtenNotes.set(key, { ...place, awaits: new Set(), isSure: true, isOfEarlierRun: true });
        shown.add(shownName(note));
      }
      host.writtenNotes.get(key)?.awaits.add(id);
    }
  }
  if (shown.size > 0) state.run.emit({ type: "owed-handlers", host: host.name, handlers: [...shown] });
}

function payersOf(state: PlayState, note: OwedNote): readonly HandlerEntry[] {
  const labels = playLabels(state);
  if (note.play !== labels.get(state.play) && [...labels.values()].some((label) => label === note.play))
    return [];
  const named = state.handlers.filter(
    ({ handler }) => (handler.role?.name ?? "") === note.role && writtenName(handler) === note.handler,
  );
  // A note of an earlier version does not say which use owes, so each of them pays.
  return named.filter(({ handler }) =>
    note.use === undefined
      ? handler.span.line === named[0]?.handler.span.line
      : noteOf(state, handler).use === note.use,
  );
}

export const owesEarlier = (play: PlayState, host: HostState, handler: Handler): boolean =>
  notesAwaiting(play, host, [handler]).some(({ isOfEarlierRun }) => isOfEarlierRun);

/** Makes those of these handlers that the host owes run at the next flush. */
export function notifyOwed(play: PlayState, host: HostState, handlers: readonly HandlerEntry[]): void {
  showOwed(play, host);
  for (const { handler } of handlers)
    if (host.dues.waiting.delete(handler) && owesEarlier(play, host, handler))
      markNotified(host, handler, Infinity, true);
}

function actingAsRoot(state: PlayState, host: HostState, { handler, around }: HandlerEntry): ActingUser {
  const point = { play: state, host, around, task: handler };
  try {
    return rootBy(becomeOf(point, variablesOf(point)));
  } catch (error) {
    // The handler tells what is wrong, if it runs.
    if (error instanceof ProvisionError || error instanceof MissingFacts)
      return rootBy(host.firstContact.become ?? null);
    throw error;
  }
}

/** Tasks are left out, and with them perhaps those that give a handler its values. */
export const isPartial = ({ request: { tags, startAtTask } }: RunState): boolean =>
  tags.skip.length > 0 || (tags.only.length > 0 && !tags.only.includes("all")) || startAtTask !== undefined;

/** At the end: handlers that are still owed to a playbook of this run. */
export function reportOwed(run: RunState): void {
  const ran = new Set(run.request.playbooks.map(({ file }) => playbookKey(file)));
  for (const host of run.hosts()) {
    // A host that was only delegated to, or that dropped out, never came to the play that defines them.
    if (!host.tookPart || host.isLost) continue;
    const left = [...host.writtenNotes.values()].flatMap(({ note, why }) => (why === undefined ? [] : note));
    const warnings = [...host.foundNotes.filter(({ playbook }) => ran.has(playbook)), ...left].map(
      (note) =>
        `${host.name} still owes handler "${shownName(note)}", which ${whyOwed(run, host, note)}: ` +
        forgetCommand(host, note.handler),
    );
    for (const warning of new Set(warnings)) run.warn(warning);
  }
}

function whyOwed(run: RunState, host: HostState, note: OwedNote): string {
  const written = host.writtenNotes.get(noteKey(note));
  if (written?.why !== undefined) return `${written.why}. Do its work by hand, then`;
  if (isPartial(run)) return "no task that was chosen notifies. A whole run pays it; to give it up";
  if (written !== undefined) return "this run has not come to. To give it up";
  return `${note.playbook} does not define any more${note.use ? " with the variables of that run" : ""}, or has not included this time`;
}
