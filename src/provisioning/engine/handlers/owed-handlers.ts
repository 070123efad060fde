/** Handlers that an earlier run owes: they are shown and run, or reported if nobody defines them any more. */

import { playbookKey } from "../api/owed-notes-folder.ts";
import { type ActingUser, actingAsLogin, rootBy } from "../machine/acting-user.ts";
import type { Machine } from "../machine/machine.ts";
import { becomeOf } from "../scope/become.ts";
import { variablesOf } from "../scope/variable-layers.ts";
import type { FoundNote, HandlerEntry } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";
import type { RunState } from "../state/run-state.ts";
import { noteKey, noteOf } from "./owed-notes.ts";
import { markNotified } from "./resolve-notify.ts";

/** Shows the owed handlers that this play defines, and keeps them for `notifyOwed`. */
export function showOwed(state: PlayState, host: HostState, machine: Machine): void {
  const mine = host.foundNotes.filter(({ playbook }) => playbook === playbookKey(state.playbookFile));
  const joined: FoundNote[] = [];
  for (const found of mine) {
    const key = noteKey(found);
    const entry = state.handlers.find(({ handler }) => noteKey(noteOf(state, handler)) === key);
    if (entry === undefined) continue;
    host.owedEarlier.add(entry.handler);
    host.writtenNotes.set(key, {
      key,
      actingUser: found.byRoot ? actingAsRoot(state, host, entry) : actingAsLogin,
      machine,
      isSure: true,
      isOfEarlierRun: true,
    });
    joined.push(found);
  }
  host.foundNotes = host.foundNotes.filter((found) => !joined.includes(found));
  if (joined.length === 0) return;
  const handlers = joined.map(({ role, handler }) => (role === "" ? handler : `${role} : ${handler}`));
  state.run.emit({ type: "owed-handlers", host: host.name, handlers });
}

/** Makes those of these handlers that the host owes run at the next flush. */
export function notifyOwed(host: HostState, handlers: readonly HandlerEntry[]): void {
  for (const { handler } of handlers)
    if (host.owedEarlier.delete(handler)) markNotified(host, handler, Infinity);
}

function actingAsRoot(state: PlayState, host: HostState, { handler, around }: HandlerEntry): ActingUser {
  const point = { play: state, host, around, task: handler };
  const own = becomeOf(point, variablesOf(point));
  return rootBy(own);
}

/** At the end: handlers that are owed to a playbook of this run, and that no play of it defines. */
export function reportOwed(run: RunState): void {
  const ran = new Set(run.request.playbooks.map(({ file }) => playbookKey(file)));
  for (const host of run.hosts()) {
    // A host that was only delegated to, or that dropped out, never came to the play that defines them.
    if (!host.tookPart || host.isLost) continue;
    for (const { playbook, role, handler } of host.foundNotes) {
      if (!ran.has(playbook)) continue;
      const name = role === "" ? handler : `${role} : ${handler}`;
      run.warn(
        `${host.name} still owes handler "${name}", which ${playbook} does not define any more: ` +
          `provision forget INVENTORY --limit ${host.name} "${handler}"`,
      );
    }
  }
}
