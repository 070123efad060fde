/** Folders of the controller that relative paths are looked for in. */
import { dirname } from "node:path";
import type { Located } from "../state/hosts-at-statement.ts";
import type { PlayState } from "../state/play-state.ts";
import type { StatementContext } from "../state/statement-context.ts";

/** The roles around a task, then the folders of its own file and of the playbook. */
export function searchPath(play: PlayState, { roles }: StatementContext, task?: Located): readonly string[] {
  const ofRoles = roles.toReversed().map(({ role }) => role.dir);
  const ofFile = task === undefined ? [] : [dirname(task.span.file)];
  return [...new Set([...ofRoles, ...ofFile, play.play.baseDir])];
}
