/** The handlers of a play. A role that is used with several sets of variables has a handler for each. */
import { handlersOfImport, type RoleInvocation, type Statement } from "../../playbook/model.ts";
import { textWithout } from "../../vars/text-without.ts";
import { writtenName } from "../scope/task-titles.ts";
import type { HandlerEntry } from "../state/handler-types.ts";
import type { PlayState } from "../state/play-state.ts";
import { enterBlock, enterRole, type StatementContext } from "../state/statement-context.ts";

/** Of one name the last one counts: those of `roles:` come first, then the play's own, then those of imported roles. */
export function handlersOf({ play, around }: PlayState): readonly HandlerEntry[] {
  const own: StatementContext = { ...around, handlers: true };
  return withEntries(
    [],
    [
      ...play.roles.flatMap((role) => flatHandlers(role.role.handlers, enterRole(own, role))),
      ...flatHandlers(play.handlers, aroundHandlers(around)),
      ...importedHandlers(play.preTasks, around),
      ...play.roles.flatMap((role) => importedHandlers(role.role.tasks, enterRole(around, role))),
      ...importedHandlers([...play.tasks, ...play.postTasks, ...play.handlers], around),
    ],
  );
}

/** Of an included role and what it depends on, behind those that they import. Conditions around them count. */
export function includedHandlers(
  roles: readonly RoleInvocation[],
  outer: StatementContext,
  item: string,
): readonly HandlerEntry[] {
  const uses = roles.map((use) => ({
    ...use.role,
    around: enterRole(outer, use),
    // Each item of the include's own loop is another use of the role, though not of what that depends on.
    loadedAs: use.isDependency ? use.once : `${use.once}${item}`,
  }));
  return [
    ...uses.flatMap(({ tasks, around }) => importedHandlers(tasks, around)),
    ...uses.flatMap(({ handlers, around, loadedAs }) =>
      flatHandlers(handlers, { ...aroundHandlers(around), chain: around.chain }).map((entry) => ({
        ...entry,
        loadedAs,
        isIncluded: true as const,
      })),
    ),
  ];
}

/** Of the roles that import_role brings among these statements. They inherit from all that stands around the import. */
export const importedHandlers = (
  statements: readonly Statement[],
  around: StatementContext,
): readonly HandlerEntry[] =>
  statements.flatMap((statement) => {
    if (statement.kind !== "block") return [];
    const inner = enterBlock(around, statement);
    return [
      ...importedHandlers([...statement.block, ...statement.rescue, ...statement.always], inner),
      ...flatHandlers(handlersOfImport(statement), { ...aroundHandlers(inner), chain: inner.chain }).map(
        (entry) => ({ ...entry, isImported: true as const }),
      ),
    ];
  });

/**
 * A nameless block (import_tasks) is only a bracket around its handlers. A named one is a handler itself: "restart x"
 * means the block then, never a step in it of the same name.
 */
function flatHandlers(statements: readonly Statement[], around: StatementContext): readonly HandlerEntry[] {
  return statements.flatMap((statement): readonly HandlerEntry[] => {
    if (statement.kind === "include-role") return [];
    if (statement.kind !== "block") return [{ handler: statement, around }];
    const inner = flatHandlers(statement.block, enterBlock(around, statement));
    if (statement.name === "" && statement.listen.length === 0) return inner;
    const others = inner.filter(({ handler }) => writtenName(handler) !== statement.name);
    return [{ handler: statement, around }, ...others];
  });
}

/** Of the play, variables and keywords count for its handlers; conditions do not. */
export const aroundHandlers = (around: StatementContext): StatementContext => ({
  ...around,
  chain: around.chain.map(({ tags: _tags, when: _when, ...inherited }) => ({
    ...inherited,
    tags: [],
    when: [],
  })),
  notify: [],
  rescuable: false,
  handlers: true,
  depth: 0,
});

/** A handler that is known with the same use and variables is not added once more. */
export function withEntries(
  known: readonly HandlerEntry[],
  added: readonly HandlerEntry[],
  load = 0,
): readonly HandlerEntry[] {
  if (added.length === 0) return known;
  const all = new Map(known.map((entry) => [keyOf(entry), entry]));
  let rank = known.reduce((most, entry) => Math.max(most, entry.rank ?? 0), 0);
  const used = new Set(known.map(({ handler }) => handler));
  for (const entry of added) {
    const key = keyOf(entry);
    // The same handler with other variables is notified and runs by itself.
    const own =
      all.get(key) ?? (used.has(entry.handler) ? { ...entry, handler: { ...entry.handler } } : entry);
    // Whichever of two uses has notified it, the condition of the other must not hold it back.
    const around = conditionsText(own) === conditionsText(entry) ? own.around : aroundHandlers(own.around);
    const ranked = {
      load,
      ...own,
      around,
      loadedAs: loadedAs(own),
      kin: own.kin ?? kinOf(entry),
      rank: ++rank,
    };
    used.add(own.handler);
    keptKeys.set(ranked, key);
    all.set(key, ranked);
  }
  return [...all.values()];
}

const conditionsText = ({ around }: HandlerEntry): string =>
  JSON.stringify(around.chain.flatMap(({ when }) => when.map(({ expression }) => expression)));

/** Those that stand at a place in the files where no known one does, each once. */
export function unknownAmong(
  entries: readonly HandlerEntry[],
  known: readonly HandlerEntry[],
): readonly HandlerEntry[] {
  if (entries.length === 0) return entries;
  const placeOf = ({ handler: { span } }: HandlerEntry): string => `${span.file}:${span.line}:${span.column}`;
  const places = new Set(known.map(placeOf));
  return entries.filter((entry) => !places.has(placeOf(entry)) && places.add(placeOf(entry)));
}

const keptKeys = new WeakMap<HandlerEntry, string>();

const keyOf = (entry: HandlerEntry): string =>
  keptKeys.get(entry) ?? kinOf(entry) + loadedAs(entry) + (entry.isIncluded ? "[]" : conditionsText(entry));

const loadedAs = (entry: HandlerEntry): string | undefined =>
  entry.loadedAs ?? entry.around.roles.at(-1)?.once;

/** Tells a handler by its place in the files and the variables around it. */
function kinOf({ handler, around }: HandlerEntry): string {
  const use = around.roles.at(-1);
  const variables = [
    around.includeParams.flatMap((layer) => [...layer.keys()].map((name) => [name, layer.get(name)])),
    around.chain.slice(1).flatMap(({ vars }) => vars ?? []),
    use?.params,
    use?.vars,
  ];
  const { file, line, column } = handler.span;
  const sources = [use?.role.vars?.span.file, use?.role.defaults?.span.file];
  return textWithout(["span", "origin"], [file, line, column, sources, variables]);
}
