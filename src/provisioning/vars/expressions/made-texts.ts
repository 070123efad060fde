/**
 * What `to_json` and its kin have made stays text in Ansible, also where a branch, a `default`, a variable, a fact or an
 * item hands it on. Our texts carry no mark, so one rendering notes where its values came from.
 */
import type { SourceNode } from "../../source/node.ts";
import type { Scope } from "../variable.ts";
import type { Expression } from "./ast.ts";
import { isTemplate } from "./compile.ts";
import type { Evaluation } from "./evaluate.ts";
import { textFilters } from "./rendered-string.ts";
import { isList, isMapping, mappingEntries, PyObject, type Value } from "./value.ts";

export class MadeTexts {
  readonly #scope: Scope;
  /** Whether the last filter that gave a text was one of those. */
  readonly #filtered = new Map<string, boolean>();
  readonly #read = new Map<Value, string>();

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  watching(evaluation: Evaluation): Evaluation {
    return {
      ...evaluation,
      name: (...asked) => {
        const value = evaluation.name(...asked);
        this.#read.set(value, asked[0]);
        return value;
      },
      member: (node, inner) => {
        const value = evaluation.member(node, inner);
        if (value !== undefined) this.#read.set(value, rootOf(node));
        return value;
      },
      onFiltered: (filter, made) => {
        if (typeof made === "string" && /^[[{TF]/.test(made))
          this.#filtered.set(made, textFilters.has(filter));
      },
    };
  }

  has(text: string): boolean {
    return (
      this.#filtered.get(text) ??
      [...this.#read].some(([value, name]) => this.#makes(name, text, new Set()) && holds(value, text))
    );
  }

  /** True if such a filter has a part in the variable, and the text is not simply written there. */
  #makes(name: string, text: string, seen: Set<string>): boolean {
    if (seen.has(name)) return false;
    seen.add(name);
    const variable = this.#scope.lookup(name);
    const source = variable?.kind === "template" ? variable.node : variable?.madeOf;
    const written = source === undefined ? [] : textsIn(source);
    if (written.includes(text)) return false;
    return written
      .filter((each) => isTemplate(each))
      .some(
        (each) =>
          asksForText.test(each) ||
          (each.match(/(?<![.\w])[a-z_]\w*/gi) ?? []).some((word) => this.#makes(word, text, seen)),
      );
  }
}

const asksForText = new RegExp(`[|'"]\\s*(?:${[...textFilters].join("|")})\\b|convert_data\\s*=\\s*[Ff]alse`);

const rootOf = (node: Expression): string =>
  node.type === "attribute" || node.type === "item"
    ? rootOf(node.object)
    : node.type === "name"
      ? node.name
      : "";

function textsIn(node: SourceNode): string[] {
  if (node.kind === "list") return node.items.flatMap(textsIn);
  if (node.kind === "map") return node.entries.flatMap(({ value }) => textsIn(value));
  return typeof node.value === "string" ? [node.value] : [];
}

function holds(value: Value, text: string): boolean {
  if (isList(value)) return value.some((item) => holds(item, text));
  // To look into `hostvars` would render all that is in it.
  if (value instanceof PyObject) return false;
  return isMapping(value) ? mappingEntries(value).some(([, item]) => holds(item, text)) : value === text;
}
