/** Whether the handlers of two uses of a role would do the same on a host. */
import { ProvisionError } from "../../../base/errors.ts";
import type { Inherited, Statement } from "../../playbook/model.ts";
import type { ScalarNode } from "../../source/node.ts";
import { toPlain } from "../../source/to-plain.ts";
import { becomeOf } from "../scope/become.ts";
import { connectionOf } from "../scope/connection-plan.ts";
import { MissingFacts } from "../scope/missing-facts.ts";
import { handlerTitle, writtenName } from "../scope/task-titles.ts";
import type { TaskVariables } from "../scope/task-variables.ts";
import { isUnknownAhead, withoutEffects } from "../scope/unknown-ahead.ts";
import { variablesOf } from "../scope/variable-layers.ts";
import type { HandlerEntry } from "../state/handler-types.ts";
import type { HostState } from "../state/host-state.ts";
import type { PlayState } from "../state/play-state.ts";

export interface Work {
  /** The same for chains that would do the same. */
  readonly text: string;
  readonly setsVariables: boolean;
}

/** Of some handlers of a use. Undefined where only running them would tell. */
export function workOf(
  play: PlayState,
  host: HostState,
  use: readonly HandlerEntry[],
  chain: readonly HandlerEntry[],
): Work | undefined {
  return ifKnown(() => {
    const set = new Set<string>();
    const parts = withNotified(use, chain).map(({ handler, around }) => {
      const point = { play, host, around, task: handler };
      const variables = withoutEffects(variablesOf(point));
      const read = new Reading(play, variables, set);
      return [
        handlerTitle(handler, variables),
        connectionOf(point, variables),
        becomeOf(point, variables),
        variables.getExplicit("ansible_python_interpreter"),
        around.chain.flatMap((each) => read.keywords(each)),
        read.statement(handler),
      ];
    });
    return { text: JSON.stringify(parts), setsVariables: set.size > 0 };
  });
}

/** What they notify runs with their variables, so all of the use that they may notify counts too. */
function withNotified(use: readonly HandlerEntry[], chain: readonly HandlerEntry[]): readonly HandlerEntry[] {
  const found = new Set(chain);
  for (const { handler } of found) {
    const notify = handler.kind === "include-tasks" ? [] : handler.notify;
    if (notify.length === 0) continue;
    const names = notify.map((node) => toPlain(node)).join();
    const isMeant = (name: string) =>
      name !== "" && (names.includes(name) || `${name}${names}`.includes("{{"));
    for (const other of use)
      if ([writtenName(other.handler), ...other.handler.listen].some(isMeant)) found.add(other);
  }
  return use.filter((entry) => found.has(entry));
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
  /** The variables that the chain has set so far. */
  readonly #set: Set<string>;

  constructor(play: PlayState, variables: TaskVariables, set: Set<string>) {
    this.#set = set;
    this.#play = play;
    this.#variables = variables;
  }

  keywords(around: Inherited): readonly unknown[] {
    return keywords.flatMap((name) =>
      [around[name] ?? []].flat().map((node) => [name, this.#variables.value(node)]),
    );
  }

  statement(statement: Statement): unknown {
    if (statement.kind === "include-role") throw new Unreadable();
    const inner = (statements: readonly Statement[]) => statements.map((each) => this.statement(each));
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
    if (module === "template" || module === "include_vars" || isPlugin || /template$/.test(loop?.form ?? ""))
      throw new Unreadable();
    // Here a variable may stand without braces.
    const bare = [
      ...args.map.entries.flatMap(({ key, value }) => (/^(var|that)$/.test(String(key.value)) ? value : [])),
      ...(loop?.over.kind === "scalar" || loop?.form === "subelements" ? [loop.over] : []),
    ];
    // Behind what the loop goes over, its variable hides that of an include's loop.
    const read = [
      this.#templates(loop),
      this.#templates({ ...written, loop: undefined }, loop === undefined, loop?.loopVar),
      this.#named(bare.map((node) => toPlain(node)).join(" ")),
    ];
    if (register !== undefined) this.#set.add(register);
    if (module === "set_fact") for (const { key } of args.map.entries) this.#set.add(String(key.value));
    return read;
  }

  /** `isSettled`: a template counts by what it renders to, unless the chain changes that. Else by the variables that it names. */
  #templates(written: unknown, isSettled = false, hidden?: string): readonly unknown[] {
    if (typeof written !== "object" || written === null || written instanceof Error) return [];
    if ("expression" in written && "span" in written) return this.#named(String(written.expression), hidden);
    if (!isScalar(written))
      return Object.values(written).flatMap((each) => this.#templates(each, isSettled, hidden));
    const text = /\{[{%][\s\S]*[%}]\}/.exec(String(written.value))?.[0];
    if (text === undefined) return [];
    const isKnown = isSettled && !wordsOf(text).some((word) => this.#set.has(word));
    return (
      (isKnown ? ifKnown(() => [this.#variables.value(written)]) : undefined) ?? this.#named(text, hidden)
    );
  }

  #named(text: string, hidden?: string): readonly unknown[] {
    return wordsOf(text).map((word) => {
      if (reachesFurther.has(word)) throw new Unreadable();
      return word === hidden ? [] : [this.#variables.get(word)];
    });
  }
}

const wordsOf = (text: string): readonly string[] => [...new Set(text.match(/[\p{L}_][\p{L}\w]*/gu))];
