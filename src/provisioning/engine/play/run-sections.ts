/** The sections of a play in their order: pre_tasks, roles, tasks, post_tasks. Handlers run behind each of them. */
import type { Statement } from "../../playbook/model.ts";
import { notifyOwed } from "../handlers/owed-handlers.ts";
import type { HandlerEntry } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";
import { noteRoleEnd, withoutRole } from "../state/roles-done.ts";
import { enterRole, type StatementContext } from "../state/statement-context.ts";
import type { Upcoming } from "../state/upcoming-statements.ts";
import { flushHandlers } from "./flush-handlers.ts";
import { runStatements } from "./run-statements.ts";

export interface Section {
  readonly statements: readonly Statement[];
  readonly around: StatementContext;
  /** Notified handlers run behind it. */
  readonly flushAfter: boolean;
  /** See RoleInvocation.once. */
  readonly once?: string | undefined;
}

export function sectionsOf({ play, around }: PlayState): readonly Section[] {
  const roles = play.roles.map((role) => ({
    statements: role.role.tasks,
    around: enterRole(around, role),
    once: role.once,
    flushAfter: false,
  }));
  return [
    { statements: play.preTasks, around, flushAfter: true },
    ...roles,
    { statements: play.tasks, around, flushAfter: true },
    { statements: play.postTasks, around, flushAfter: true },
  ].filter(({ statements, flushAfter }) => statements.length > 0 || flushAfter);
}

/** All statements of these sections, one after the other. */
export const upcomingFrom = (sections: readonly Section[]): Upcoming | undefined =>
  sections.reduceRight<Upcoming | undefined>(
    (next, { statements, around }) => ({ statements, from: 0, around, next }),
    undefined,
  );

/**
 * Which owed handlers may run once this section is done. One may have failed at a wrong setting that tasks to come mend, so
 * it runs neither behind pre_tasks nor at a flush within a role before its own.
 */
function mayRunOwed(play: PlayState, sections: readonly Section[], index: number): readonly HandlerEntry[] {
  if (index === 0) return [];
  if (sections[index]?.flushAfter) return play.handlers;
  const reached = sections.slice(0, index + 2).flatMap(({ around }) => around.roles.at(-1)?.role ?? []);
  return play.handlers.filter(({ around }) => reached.some((role) => role === around.roles.at(-1)?.role));
}

export async function runSections(
  play: PlayState,
  sections: readonly Section[],
  hosts: readonly HostState[],
): Promise<void> {
  for (const [index, { statements, around, flushAfter, once }] of sections.entries()) {
    const upcoming = upcomingFrom(sections.slice(index + 1));
    await runStatements(play, statements, { hosts: withoutRole(play, once, hosts), around, upcoming });
    noteRoleEnd(play, once, { hosts, around });
    const due = mayRunOwed(play, sections, index);
    // Without post_tasks nothing has changed for those that had their turn.
    if (index < sections.length - 1 || statements.length > 0)
      for (const host of hosts) notifyOwed(play, host, due);
    if (flushAfter)
      await flushHandlers(play, { hosts, upcoming, isLast: index === sections.length - 1 }, runStatements);
  }
}
