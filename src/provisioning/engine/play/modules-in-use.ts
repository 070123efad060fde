/** Modules that statements use. They are loaded before the statements run, so that asking ahead need not wait. */
import { ErrorCollector } from "../../../base/errors.ts";
import {
  type Block,
  handlersOfImport,
  type IncludeRole,
  type IncludeTasks,
  type Play,
  type Statement,
  type Task,
} from "../../playbook/model.ts";
import { limits } from "../api/run-limits.ts";
import type { RunState } from "../state/run-state.ts";

function* singlesIn(statements: readonly Statement[]): Generator<Exclude<Statement, Block>> {
  for (const statement of statements) {
    if (statement.kind !== "block") yield statement;
    else {
      yield* singlesIn(statement.block);
      yield* singlesIn(statement.rescue);
      yield* singlesIn(statement.always);
      yield* singlesIn(handlersOfImport(statement));
    }
  }
}

const statementsOf = (play: Play): readonly Statement[] => {
  const lists = [play.preTasks, play.tasks, play.postTasks, play.handlers];
  const ofRoles = play.roles.flatMap(({ role }) => [role.tasks, role.handlers]);
  return [...lists, ...ofRoles].flat();
};

export const modulesIn = (statements: readonly Statement[]): ReadonlySet<string> =>
  new Set([...singlesIn(statements)].flatMap((each) => (each.kind === "task" ? [each.module] : [])));

export const modulesOf = (play: Play): ReadonlySet<string> => modulesIn(statementsOf(play));

/** With those of files that are included by a plain name. What is wrong with such a file is told at its turn. */
function* tasksIn(statements: readonly Statement[], seen: Set<string>): Generator<Task | IncludeRole> {
  for (const statement of singlesIn(statements)) {
    if (statement.kind === "include-tasks") yield* tasksIn(includedBy(statement, seen), seen);
    else yield statement;
  }
}

function includedBy(include: IncludeTasks, seen: Set<string>): readonly Statement[] {
  const { file, baseDir, role } = include;
  const name = file.kind === "scalar" ? file.value : undefined;
  if (typeof name !== "string" || name.includes("{")) return [];
  const key = [baseDir, role?.dir, name].join("\0");
  if (seen.has(key) || seen.size >= limits.checkedIncludes) return [];
  seen.add(key);
  return new ErrorCollector().attempt(() => include.load(name)) ?? [];
}

/** Warns of every task whose module or arguments there are not, before the first play: a plan may end early. */
export async function tellMissing(run: RunState): Promise<void> {
  const statements = run.request.playbooks.flatMap(({ plays }) => plays.flatMap(statementsOf));
  const readAtOnce = new Set(singlesIn(statements));
  let isBehindRole = false;
  for (const task of tasksIn(statements, new Set())) {
    isBehindRole ||= task.kind === "include-role";
    if (task.kind === "include-role") continue;
    const title = task.name?.kind === "scalar" ? String(task.name.value) : task.module;
    const told = (state: string, fix: string | undefined): string =>
      `task "${title}": ${state}${fix === undefined ? "" : ` (${fix})`}`;
    for (const { state, fix, span } of task.unknownArguments) run.tell(told(state, fix), span);
    // A file that is read at its turn knows the `library/` of the roles that were included by then.
    if (isBehindRole && !readAtOnce.has(task) && !task.module.includes(".")) continue;
    await run.loadModules([task.module]);
    const module = run.module(task.module);
    if (module.kind === "controller" && module.missing !== undefined)
      run.tell(told(module.missing.refused, module.missing.fix), task.span);
  }
}
