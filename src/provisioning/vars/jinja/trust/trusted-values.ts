/**
 * Decides whether a Python filter may evaluate a string whose origin cannot be traced, because it arrived through
 * `map`, `for` or a macro. The string is trusted if some part of the template, or of the variables that it uses, yields
 * the same value without any host data.
 */
import { parsePythonJson } from "../../../../base/data/json.ts";
import { scalarsIn } from "../../trusted-conditions.ts";
import type { Scope } from "../../variable.ts";
import { Locals, mutableCopy } from "../evaluation/locals.ts";
import { Loop } from "../evaluation/template-objects.ts";
import { fromPython } from "../plugins/python-encoding.ts";
import type { CallSite, Runtime, ValueSource } from "../runtime.ts";
import { compileString } from "../syntax/compile.ts";
import { expressionsIn, subexpressionsOf } from "../syntax/walk.ts";
import {
  isList,
  isMapping,
  isNumeric,
  mappingEntries,
  PyObject,
  toNumber,
  Undefined,
  type Value,
} from "../values/value.ts";
import { trustCheckerFor } from "./trust-checker.ts";

/**
 * Returns a fingerprint of a value, and adds the fingerprints of the value and all its parts to `known`. A list is
 * fingerprinted as a whole, because a host could assemble an untrusted list from trusted strings.
 */
function fingerprint(value: Value, known?: Set<string>): string {
  const isData = !(value instanceof PyObject);
  const parts = isList(value) ? value : isData && isMapping(value) ? mappingEntries(value) : undefined;
  let print = known === undefined ? "unknown" : "object";
  if (parts !== undefined) print = `[${parts.map((part) => fingerprint(part, known))}]`;
  else if (isNumeric(value)) print = String(toNumber(value));
  else if (value === null || typeof value === "string") print = JSON.stringify(value);
  known?.add(print);
  return print;
}

/**
 * Limit on the total size of the filter inputs and results that `noteMade` records. Few filters ever need those
 * records, but a filter in a `for` loop may receive the same large value a thousand times.
 */
const maxRecordedChars = 4_000_000;

/**
 * Parses a filter's result for fingerprinting. Python objects and undefined values become placeholders, because
 * fingerprints never inspect them.
 */
const dataOf = (json: string): Value =>
  fromPython(
    parsePythonJson(json),
    () => undefined,
    (_, message) => new Undefined({ of: "member", name: "", message }),
  );

class TrustedValues {
  readonly #known = new Set<string>();
  readonly #tried = new Set<ValueSource>();
  readonly #filtered = new Set<{ readonly of: readonly string[]; readonly json: string }>();
  #recordedChars = 0;

  /**
   * Records that a Python filter computed the result `json` only from the inputs `of`. The result is trusted if those
   * inputs are.
   */
  noteMade(of: readonly Value[], json: string): void {
    if (this.#recordedChars > maxRecordedChars) return;
    const prints = of.map((each) => fingerprint(each));
    for (const text of [...prints, json]) this.#recordedChars += text.length;
    this.#filtered.add({ of: prints, json });
  }

  among(texts: readonly string[], site: CallSite, runtime: Runtime): string[] {
    for (const name of [...texts, ...site.evaluation.locals.all().values()]) {
      const host = typeof name === "string" ? runtime.host(name) : undefined;
      if (host !== undefined && trustCheckerFor(host).isTrustedVariable("inventory_hostname"))
        fingerprint(name, this.#known);
    }
    const isKnown = (text: string): boolean => this.#known.has(fingerprint(text));
    for (let before = -1; before < this.#known.size && !texts.every(isKnown);) {
      before = this.#known.size;
      this.#learn(site, runtime);
    }
    return texts.filter(isKnown);
  }

  #learn({ node, evaluation }: CallSite, runtime: Runtime): void {
    const locals = new Locals();
    // Loop counters are trusted, since a number cannot carry injected text.
    for (const [name, value] of evaluation.locals.all())
      if (value instanceof Loop) locals.set(name, { index: value.index + 1, index0: value.index });
      else if (this.#known.has(fingerprint(value))) locals.set(name, mutableCopy(value));
    const isLocal = (each: CallSite["node"]) => each.type === "name" && locals.get(each.name) !== undefined;
    const sources = new Set<ValueSource>([
      ...subexpressionsOf(node),
      ...expressionsIn(evaluation.frame.template),
    ]);
    for (const source of sources) {
      if (this.#tried.has(source) && !("type" in source && [...subexpressionsOf(source)].some(isLocal)))
        continue;
      this.#tried.add(source);
      trustCheckerFor(runtime).withTrustedOnly(runtime, (restricted) => {
        for (const inner of sourcesIn(source, runtime.context.scope)) sources.add(inner);
        if ("type" in source) fingerprint(restricted.evaluate(source, locals), this.#known);
        else if ("kind" in source) fingerprint(restricted.renderNode(source), this.#known);
      });
    }
    for (const made of this.#filtered)
      if (made.of.every((each) => this.#known.has(each)) && this.#filtered.delete(made))
        fingerprint(dataOf(made.json), this.#known);
  }
}

/**
 * Returns the parts of a source to check separately, so that a fact in one part of a variable leaves the others
 * trusted.
 */
function sourcesIn(source: ValueSource, scope: Scope): Iterable<ValueSource> {
  if ("value" in source && "kind" in source) return expressionsIn(compileString(String(source.value)).body);
  const variable = "type" in source && source.type === "name" ? scope.lookup(source.name) : undefined;
  const node = variable?.kind === "template" ? variable.node : variable?.madeOf;
  return node === undefined ? [] : scalarsIn(node).filter(({ tag }) => tag === undefined);
}

const byScope = new WeakMap<Scope, TrustedValues>();

export function trustedValuesFor({ context: { scope } }: Runtime): TrustedValues {
  const values = byScope.getOrInsertComputed(scope, () => new TrustedValues());
  return values;
}
