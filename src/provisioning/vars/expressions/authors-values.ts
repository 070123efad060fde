/**
 * A Python filter is about to evaluate, and was given text by a way that nobody traced: `map`, `for`, a macro. That text is
 * the author's if some part of the template, or of the variables that it names, comes to the same without any host.
 */
import { parsePythonData } from "../../../base/json.ts";
import type { Scope } from "../variable.ts";
import { scalarsIn } from "../written-text.ts";
import { makersOf } from "./authors-text.ts";
import { compileString } from "./compile.ts";
import { Locals, ownCopy } from "./locals.ts";
import { Loop } from "./loop.ts";
import { fromPython } from "./python-kinds.ts";
import type { Runtime, Site, Source } from "./runtime.ts";
import {
  isList,
  isMapping,
  isNumeric,
  mappingEntries,
  PyObject,
  toNumber,
  Undefined,
  type Value,
} from "./value.ts";
import { expressionsIn, withInner } from "./walk.ts";

/** Whole values are compared, as a host could make a list of the author's words. `known` learns the value and all within it. */
function printOf(value: Value, known?: Set<string>): string {
  const isData = !(value instanceof PyObject);
  const parts = isList(value) ? value : isData && isMapping(value) ? mappingEntries(value) : undefined;
  let print = known === undefined ? "unknown" : "object";
  if (parts !== undefined) print = `[${parts.map((part) => printOf(part, known))}]`;
  else if (isNumeric(value)) print = String(toNumber(value));
  else if (value === null || typeof value === "string") print = JSON.stringify(value);
  known?.add(print);
  return print;
}

/** Few filters evaluate, while one in a `for` may be given the same large value a thousand times. */
const mostNotedChars = 4_000_000;

/** Objects and undefined values are only printed, which uses neither. */
const dataOf = (json: string): Value =>
  fromPython(
    parsePythonData(json),
    () => undefined,
    (_, message) => new Undefined({ of: "member", name: "", message }),
  );

class AuthorsValues {
  readonly #known = new Set<string>();
  readonly #tried = new Set<Source>();
  readonly #filtered = new Set<{ readonly of: readonly string[]; readonly json: string }>();
  #notedChars = 0;

  /** What a Python filter has made of these alone is the author's if they are. */
  noteMade(of: readonly Value[], json: string): void {
    if (this.#notedChars > mostNotedChars) return;
    const prints = of.map((each) => printOf(each));
    for (const text of [...prints, json]) this.#notedChars += text.length;
    this.#filtered.add({ of: prints, json });
  }

  among(texts: readonly string[], site: Site, runtime: Runtime): string[] {
    for (const name of [...texts, ...site.evaluation.locals.all().values()]) {
      const host = typeof name === "string" ? runtime.host(name) : undefined;
      if (host !== undefined && makersOf(host).isAuthors("inventory_hostname")) printOf(name, this.#known);
    }
    const isKnown = (text: string): boolean => this.#known.has(printOf(text));
    for (let before = -1; before < this.#known.size && !texts.every(isKnown); ) {
      before = this.#known.size;
      this.#learn(site, runtime);
    }
    return texts.filter(isKnown);
  }

  #learn({ node, evaluation }: Site, runtime: Runtime): void {
    const locals = new Locals();
    // No words come with a number.
    for (const [name, value] of evaluation.locals.all())
      if (value instanceof Loop) locals.set(name, { index: value.index + 1, index0: value.index });
      else if (this.#known.has(printOf(value))) locals.set(name, ownCopy(value));
    const isLocal = (each: Site["node"]) => each.type === "name" && locals.get(each.name) !== undefined;
    const sources = new Set<Source>([...withInner(node), ...expressionsIn(evaluation.frame.template)]);
    for (const source of sources) {
      if (this.#tried.has(source) && !("type" in source && [...withInner(source)].some(isLocal))) continue;
      this.#tried.add(source);
      makersOf(runtime).blindly(runtime, (blind) => {
        for (const inner of sourcesIn(source, runtime.context.scope)) sources.add(inner);
        if ("type" in source) printOf(blind.evaluate(source, locals), this.#known);
        else if ("kind" in source) printOf(blind.renderNode(source), this.#known);
      });
    }
    for (const made of this.#filtered)
      if (made.of.every((each) => this.#known.has(each)) && this.#filtered.delete(made))
        printOf(dataOf(made.json), this.#known);
  }
}

/** A fact in one part of a variable leaves the other parts the author's. */
function sourcesIn(source: Source, scope: Scope): Iterable<Source> {
  if ("value" in source && "kind" in source) return expressionsIn(compileString(String(source.value)).body);
  const variable = "type" in source && source.type === "name" ? scope.lookup(source.name) : undefined;
  const node = variable?.kind === "template" ? variable.node : variable?.madeOf;
  return node === undefined ? [] : scalarsIn(node).filter(({ tag }) => tag === undefined);
}

const byScope = new WeakMap<Scope, AuthorsValues>();

export function authorsValuesOf({ context: { scope } }: Runtime): AuthorsValues {
  const values = byScope.get(scope) ?? new AuthorsValues();
  byScope.set(scope, values);
  return values;
}
