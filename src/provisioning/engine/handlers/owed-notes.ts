/**
 * Notes of owed handlers on a host's disk. A handler is owed from its notification until it ran, even if the run dies
 * in between: so its note is written in the message of the step that notifies it, ahead of the step.
 */

import { createHash } from "node:crypto";
import { shellQuote } from "../../../base/shell-quote.ts";
import type { Frame } from "../../transport/session.ts";
import { type OwedNote, owedFolder, parseNote, playbookKey } from "../api/owed-notes-folder.ts";
import { limits } from "../api/run-limits.ts";
import { type ActingUser, actingAsLogin } from "../machine/acting-user.ts";
import type { Machine } from "../machine/machine.ts";
import { throwOfNote } from "../machine/run-steps.ts";
import { writtenName } from "../scope/task-titles.ts";
import type { FoundNote, Handler, WrittenNote } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import type { HostPoint } from "../state/hosts-at-statement.ts";
import type { PlayState } from "../state/play-state.ts";

export const noteOf = (play: PlayState, handler: Handler): OwedNote => ({
  playbook: playbookKey(play.playbookFile),
  role: handler.role?.name ?? "",
  handler: writtenName(handler),
});

export const noteKey = (note: OwedNote): string =>
  createHash("sha256")
    .update(JSON.stringify([note.playbook, note.role, note.handler]))
    .digest("hex")
    .slice(0, 24);

/** Sets d to the folder for notes: root's, which the login user has to read whatever root's umask is, or the login user's own. */
const folder = `if [ "$(id -u)" = 0 ]; then umask 022; d=${owedFolder}; else d=\${XDG_STATE_HOME:-$HOME/.local/state}/provision/owed; fi`;

/** The notes that one attempt at a task writes. */
export class OwedNotes {
  readonly #point: HostPoint;
  readonly #machine: Machine;
  readonly #actingUser: ActingUser;
  /** The task acts as neither root nor the login user: no later run would look into his folder, and he may have none. */
  readonly areWrittenApart: boolean;
  #written: readonly string[] = [];

  constructor(point: HostPoint, machine: Machine, actingUser: ActingUser) {
    this.#point = point;
    this.#machine = machine;
    this.areWrittenApart = actingUser.become !== null && actingUser.become.user !== "root";
    this.#actingUser = this.areWrittenApart ? actingAsLogin : actingUser;
  }

  /** As the login user, in a message of their own. */
  async writeApart(frames: readonly Frame[]): Promise<void> {
    throwOfNote(await this.#machine.run(this.#actingUser, frames));
  }

  /** Scripts to be sent ahead of a step that notifies these handlers. What is on disk already is not written twice. */
  framesFor(handlers: readonly Handler[]): readonly Frame[] {
    const { play, host } = this.#point;
    const notes = new Map(
      handlers.map((handler) => noteOf(play, handler)).map((note) => [noteKey(note), note] as const),
    );
    for (const key of notes.keys()) if (host.writtenNotes.get(key)?.isSure === true) notes.delete(key);
    this.#written = [...notes.keys()];
    if (notes.size === 0) return [];
    for (const key of notes.keys())
      host.writtenNotes.set(key, { key, actingUser: this.#actingUser, machine: this.#machine, isSure: true });
    const writes = [...notes].map(
      ([key, note]) => `printf '%s\\n' ${shellQuote(JSON.stringify(note))} >"$d"/${key} || exit 1`,
    );
    const script = [folder, 'mkdir -p "$d" || exit 1', ...writes, "exit 0"].join("\n");
    return [{ kind: "ask", script, timeoutMs: limits.questionTimeoutMs }];
  }

  /** The answer to their message was lost: nobody knows whether they are there. */
  noteLostAnswer(): void {
    const { writtenNotes } = this.#point.host;
    for (const key of this.#written) {
      const written = writtenNotes.get(key);
      if (written !== undefined) writtenNotes.set(key, { ...written, isSure: false });
    }
  }
}

/** Removes the notes of handlers that ran, in one message for each user who wrote them. */
export async function forgetOwed(
  play: PlayState,
  host: HostState,
  handlers: readonly Handler[],
): Promise<void> {
  const byActingUser = new Map<string, WrittenNote[]>();
  for (const handler of handlers) {
    const written = host.writtenNotes.get(noteKey(noteOf(play, handler)));
    // In check mode the handler has not really run, so what an earlier run owes stays owed.
    if (written === undefined || (written.isOfEarlierRun && play.run.request.check)) continue;
    host.writtenNotes.delete(written.key);
    byActingUser.set(written.actingUser.key, [...(byActingUser.get(written.actingUser.key) ?? []), written]);
  }
  for (const notes of byActingUser.values()) {
    const [first] = notes;
    if (first !== undefined)
      await removeNotes(
        first.machine,
        first.actingUser,
        notes.map(({ key }) => key),
      );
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

export function readOwed(stdout: Uint8Array): readonly FoundNote[] {
  const lines = new TextDecoder().decode(stdout).split("\n");
  return lines.flatMap((line) => {
    const start = line.indexOf(" {");
    if (start < 0) return [];
    const note = parseNote(line.slice(start + 1));
    return note === undefined ? [] : [{ ...note, byRoot: line.startsWith(`${owedFolder} `) }];
  });
}
