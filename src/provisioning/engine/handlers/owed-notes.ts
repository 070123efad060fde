/**
 * Notes of owed handlers on a host's disk. A handler is owed from its notification until it ran, even if the run dies
 * in between: so its note is written in the message of the step that notifies it, ahead of the step.
 */

import { createHash } from "node:crypto";
import { isErrorOf } from "../../../base/errors.ts";
import { shellQuote } from "../../../base/shell-quote.ts";
import type { Frame } from "../../transport/session.ts";
import { type OwedNote, owedFolder, parseNote } from "../api/owed-notes-folder.ts";
import { limits } from "../api/run-limits.ts";
import { type ActingUser, actingAsLogin } from "../machine/acting-user.ts";
import type { Machine } from "../machine/machine.ts";
import { throwOfNote } from "../machine/run-steps.ts";
import type { FoundNote, Handler, WrittenNote } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import type { HostPoint } from "../state/hosts-at-statement.ts";
import type { PlayState } from "../state/play-state.ts";
import { ownerOf } from "./note-owners.ts";
import { idOf, noteOf } from "./owed-uses.ts";

/** What earlier versions did not write counts only where it is there: their notes keep their names. */
export function noteKey(note: OwedNote): string {
  const { playbook, role, handler, use = "", play = "", host, inventory, project, on } = note;
  const owner = host === undefined ? [] : [host, inventory, project, on !== undefined];
  return createHash("sha256")
    .update(JSON.stringify([playbook, role, handler, ...(use + play === "" ? [] : [use, play]), ...owner]))
    .digest("hex")
    .slice(0, 24);
}

/** Sets d to the folder for notes: root's, which the login user has to read whatever root's umask is, or the login user's own. */
const folder = `if [ "$(id -u)" = 0 ]; then umask 022; d=${owedFolder}; else d=\${XDG_STATE_HOME:-$HOME/.local/state}/provision/owed; fi`;

/** The notes that one attempt at a task writes. */
export class OwedNotes {
  readonly #point: HostPoint;
  readonly #machine: Machine;
  #actingUser: ActingUser;
  /** The task acts as neither root nor the login user: no later run would look into his folder, and he may have none. */
  readonly areWrittenApart: boolean;
  #written: string[] = [];

  constructor(point: HostPoint, machine: Machine, actingUser: ActingUser) {
    this.#point = point;
    this.#machine = machine;
    this.areWrittenApart = actingUser.become !== null && actingUser.become.user !== "root";
    this.#actingUser = this.areWrittenApart ? actingAsLogin : actingUser;
  }

  /** In a message of their own. */
  async writeApart(frames: readonly Frame[]): Promise<void> {
    throwOfNote(await this.#machine.run(this.#actingUser, frames));
  }

  /** sudo may allow rsync and no shell (machine/far-rsync.ts): then the notes are the login user's. */
  async writeBeforeRsync(frames: readonly Frame[]): Promise<void> {
    try {
      await this.writeApart(frames);
    } catch (error) {
      if (!isErrorOf(error, "become-failed") || this.#actingUser.become?.method !== "sudo") throw error;
      this.#actingUser = actingAsLogin;
      this.#amend({ actingUser: actingAsLogin });
      await this.writeApart(frames);
    }
  }

  /** Scripts to be sent ahead of a step that notifies these handlers. What is on disk already is not written twice. */
  framesFor(handlers: readonly Handler[]): readonly Frame[] {
    const { play, host } = this.#point;
    const place = { actingUser: this.#actingUser, machine: this.#machine };
    const writes: string[] = [];
    this.#written = [];
    for (const handler of handlers) {
      const note = { ...noteOf(play, handler), ...ownerOf(this.#point, handler, this.#machine) };
      const key = noteKey(note);
      if (host.writtenNotes.get(key)?.isSure === true) continue;
      host.writtenNotes.set(key, {
        key,
        note,
        awaits: new Set([idOf(play, handler)]),
        ...place,
        isSure: true,
      });
      host.knownNotes.add(key);
      this.#written.push(key);
      writes.push(`printf '%s\\n' ${shellQuote(JSON.stringify(note))} >"$d"/${key} || exit 1`);
    }
    if (writes.length === 0) return [];
    const script = [folder, 'mkdir -p "$d" || exit 1', ...writes, "exit 0"].join("\n");
    return [{ kind: "ask", script, timeoutMs: limits.questionTimeoutMs }];
  }

  /** The answer to their message was lost: nobody knows whether they are there. */
  noteLostAnswer(): void {
    this.#amend({ isSure: false });
  }

  #amend(news: Partial<WrittenNote>): void {
    const { writtenNotes } = this.#point.host;
    for (const key of this.#written) {
      const written = writtenNotes.get(key);
      if (written !== undefined) writtenNotes.set(key, { ...written, ...news });
    }
  }
}

/** The notes that one of these handlers has yet to pay. */
export function notesAwaiting(
  play: PlayState,
  host: HostState,
  handlers: readonly Handler[],
): readonly WrittenNote[] {
  if (host.writtenNotes.size === 0) return [];
  const ids = handlers.map((handler) => idOf(play, handler));
  return [...host.writtenNotes.values()].filter(({ awaits }) => ids.some((id) => awaits.has(id)));
}

/** These handlers have run well. Gives the notes that wait for no other. */
export function paidBy(
  play: PlayState,
  host: HostState,
  handlers: readonly Handler[],
): readonly WrittenNote[] {
  const notes = notesAwaiting(play, host, handlers);
  for (const { awaits } of notes) for (const handler of handlers) awaits.delete(idOf(play, handler));
  const paid = notes.filter(({ awaits }) => awaits.size === 0);
  for (const note of paid) delete note.why;
  host.foundNotes = host.foundNotes.filter((found) => !paid.some(({ key }) => key === noteKey(found)));
  return paid;
}

/** Removes notes, in one message for each machine and each user who wrote them there. */
export async function forgetOwed(host: HostState, paid: readonly WrittenNote[]): Promise<void> {
  for (const { key } of paid) host.writtenNotes.delete(key);
  for (const [machine, there] of Map.groupBy(paid, ({ machine }) => machine))
    for (const notes of Map.groupBy(there, ({ actingUser }) => actingUser.key).values()) {
      const keys = notes.map(({ key }) => key);
      await removeNotes(machine, notes[0]?.actingUser ?? actingAsLogin, keys);
    }
}

export async function removeNotes(
  machine: Machine,
  actingUser: ActingUser,
  keys: readonly string[],
): Promise<void> {
  const files = keys.map((key) => `"$d"/${key}`).join(" ");
  const script = `${folder}\nrm -f -- ${files}; exit 0`;
  await machine.run(actingUser, [{ kind: "ask", script, timeoutMs: limits.questionTimeoutMs }]);
}

/** Part of the first message: lists the notes of root and of the login user. */
export const owedListScript = `
for d in ${owedFolder} "\${XDG_STATE_HOME:-$HOME/.local/state}/provision/owed"; do
for f in "$d"/*; do [ -f "$f" ] || continue; printf '%s ' "$d"; cat "$f"; done; done 2>/dev/null; exit 0`;

export function readOwed(stdout: Uint8Array): readonly Omit<FoundNote, "machine">[] {
  const lines = new TextDecoder().decode(stdout).split("\n");
  return lines.flatMap((line) => {
    const start = line.indexOf(" {");
    if (start < 0) return [];
    const note = parseNote(line.slice(start + 1));
    return note === undefined ? [] : [{ ...note, byRoot: line.startsWith(`${owedFolder} `) }];
  });
}
