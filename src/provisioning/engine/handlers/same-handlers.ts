/**
 * A role that is used several times has its handlers once for each set of variables. Those that would do the same on a
 * host run once.
 */
import { ProvisionError } from "../../../base/errors.ts";
import type { Inherited, Statement } from "../../playbook/model.ts";
import type { ScalarNode } from "../../source/node.ts";
import { toPlain } from "../../source/to-plain.ts";
import { becomeOf } from "../scope/become.ts";
import { connectionOf } from "../scope/connection-plan.ts";
import { MissingFacts } from "../scope/missing-facts.ts";
import { writtenName } from "../scope/task-titles.ts";
import type { TaskVariables } from "../scope/task-variables.ts";
import { isUnknownAhead } from "../scope/unknown-ahead.ts";
import { variablesAhead } from "../scope/variable-layers.ts";
import type { Handler, HandlerEntry } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";

/** The entries of each handler as it is written, in the turn of its last use. */
export function twinsAmong(entries: readonly HandlerEntry[]): readonly (readonly HandlerEntry[])[] {
  const placeOf = ({ handler: { role, span } }: HandlerEntry): string =>
    JSON.stringify([role?.dir, span.file, span.line, span.column]);
  return [...Map.groupBy(entries.toReversed(), placeOf).values()].map((twins) => twins.reverse()).reverse();
}

/** A text that is the same for twins that would do the same. Undefined where only running them would tell. */
export function workOf(
  play: PlayState,
  host: HostState,
  { handler, around }: HandlerEntry,
): string | undefined {
  const point = { play, host, around, task: handler };
  const variables = variablesAhead(point, new Set());
  return ifKnown(() => {
    const read = new Reading(play, variables);
    return JSON.stringify([
      connectionOf(point, variables),
      becomeOf(point, variables),
      variables.getExplicit("ansible_python_interpreter"),
      around.chain.flatMap((each) => read.keywords(each)),
      withNotified(play, handler).map((each) => read.statement(each, each === handler)),
    ]);
  });
}

/** What it notifies runs with its variables, so all of its role that it may notify counts too. */
function withNotified(play: PlayState, handler: Handler): readonly Handler[] {
  const found = new Set([handler]);
  for (const each of found) {
    const notify = each.kind === "include-tasks" ? [] : each.notify;
    if (notify.length === 0) continue;
    const names = notify.map((node) => toPlain(node)).join();
    const isMeant = (name: string) =>
      name !== "" && (names.includes(name) || `${name}${names}`.includes("{{"));
    for (const [first] of twinsAmong(play.handlers)) {
      const other = first?.handler;
      if (other === undefined || other.role?.dir !== handler.role?.dir) continue;
      if ([writtenName(other), ...other.listen].some(isMeant)) found.add(other);
    }
  }
  return [...found];
}

class Unreadable extends Error {}

function ifKnown<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    const isOpen = error instanceof Unreadable || error instanceof MissingFacts || isUnknownAhead(error);
    if (isOpen || error instanceof ProvisionError) return undefined;
    throw error;
  }
}

/** Of the keywords around a handler, those that say where and how it acts, besides connection and become. */
const keywords = [
  "environment",
  "checkMode",
  "ignoreErrors",
  "runOnce",
  "delegateTo",
  "moduleDefaults",
] as const;

/** These reach variables that the text does not name. */
const reachesFurther: ReadonlySet<string> = new Set(["lookup", "query", "q", "vars"]);

const isScalar = (value: object): value is ScalarNode => "kind" in value && value.kind === "scalar";

/** What the templates in statements come to. */
class Reading {
  readonly #play: PlayState;
  readonly #variables: TaskVariables;
  readonly #included = new Set<string>();

  constructor(play: PlayState, variables: TaskVariables) {
    this.#play = play;
    this.#variables = variables;
  }

  keywords(around: Inherited): readonly unknown[] {
    return keywords.flatMap((name) =>
      [around[name] ?? []].flat().map((node) => [name, this.#variables.value(node)]),
    );
  }

  /** `isAlone`: nothing runs before it that could change what it renders to. Else the variables that it names count. */
  statement(statement: Statement, isAlone: boolean): unknown {
    if (statement.kind === "include-role") throw new Unreadable();
    const inner = (statements: readonly Statement[]) => statements.map((each) => this.statement(each, false));
    const { role: _role, name: _name, ...written } = statement;
    if (written.kind === "block") {
      const { block, rescue, always, ...own } = written;
      return [this.#templates(own), inner([...block, ...rescue, ...always])];
    }
    if (written.kind === "include-tasks") {
      const file = this.#variables.text(written.file);
      if (written.loop !== undefined || this.#included.has(file)) throw new Unreadable();
      this.#included.add(file);
      return [this.#templates(written), inner(written.load(file))];
    }
    const { module, loop, register, args } = written;
    const loaded = this.#play.run.moduleIfLoaded(module);
    const isPlugin = loaded?.kind === "controller" && loaded.judgesItself === true;
    if (module === "template" || isPlugin || /template$/.test(loop?.form ?? "")) throw new Unreadable();
    const isSettled = isAlone && loop === undefined && register === undefined;
    // Here a variable may stand without braces.
    const bare = [
      ...args.map.entries.flatMap(({ key, value }) => (/^(var|that)$/.test(String(key.value)) ? value : [])),
      ...(loop?.over.kind === "scalar" || loop?.form === "subelements" ? [loop.over] : []),
    ];
    return [this.#templates(written, isSettled), this.#named(bare.map((node) => toPlain(node)).join(" "))];
  }

  #templates(written: unknown, isSettled = false): readonly unknown[] {
    if (typeof written !== "object" || written === null || written instanceof Error) return [];
    if ("expression" in written && "span" in written) return this.#named(String(written.expression));
    if (!isScalar(written)) return Object.values(written).flatMap((each) => this.#templates(each, isSettled));
    const text = String(written.value);
    if (!/\{[{%]/.test(text)) return [];
    const rendered = isSettled ? ifKnown(() => [this.#variables.value(written)]) : undefined;
    return rendered ?? this.#named((text.match(/\{[{%][\s\S]*[%}]\}/g) ?? []).join());
  }

  #named(text: string): readonly unknown[] {
    return [...new Set(text.match(/[\p{L}_][\p{L}\w]*/gu))].map((word) => {
      if (reachesFurther.has(word)) throw new Unreadable();
      return [this.#variables.get(word)];
    });
  }
}
