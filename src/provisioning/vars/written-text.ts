/**
 * Ansible reads what braces in a condition come to as a part of the condition, unless a host had a hand in it. Here such
 * text counts as an expression if it stands in a file of the project, in a variable that the condition can reach.
 */
import type { ScalarNode, SourceNode } from "../source/node.ts";
import { isTemplate } from "./expressions/compile.ts";
import type { Scope, Variable } from "./variable.ts";

/**
 * How `text` was written: as itself, or as a template that comes to it. Undefined if it was not.
 * `from` is where the search begins; `render` tells templates apart that look alike.
 */
export function writtenAs(
  text: string,
  from: SourceNode,
  scope: Scope,
  render: (template: string) => unknown,
): string | undefined {
  if (scalarsIn(from).some(({ value, tag }) => value === text && tag === undefined)) return text;
  const { texts, hasData } = reachedFrom(from, scope);
  const enclosed = [`'${text}'`, `"${text}"`, `%}${text}{%`];
  const holdsIt = (each: string): boolean =>
    each === text || (isTemplate(each) && enclosed.some((one) => each.includes(one)));
  if (!hasData || texts.some(holdsIt)) return text;
  const alike = texts.filter((each) => isTemplate(each) && mayComeTo(each, text));
  return alike.length > 1 ? alike.find((each) => render(each) === text) : alike[0];
}

/** Words by which a template comes to more than the variables that it names. */
const reachesFurther = /\b(?:ansible_\w+|lookup|query|q|hostvars|vars|include|import|extends)\b/;

/** `hasData`: something may have gone into it that was not written. */
export function reachedFrom(start: SourceNode, scope: Scope): { texts: readonly string[]; hasData: boolean } {
  const texts = new Set<string>();
  const nodes = new Set([start]);
  let hasData = false;
  for (const node of nodes) {
    if (node.kind === "list") for (const item of node.items) nodes.add(item);
    else if (node.kind === "map") for (const { key, value } of node.entries) nodes.add(key).add(value);
    else if (node.tag !== undefined) hasData = true;
    else if (typeof node.value === "string") {
      texts.add(node.value);
      if (!isTemplate(node.value)) continue;
      hasData ||= reachesFurther.test(node.value);
      // To look at a fact would have it gathered.
      for (const name of node.value.match(/(?<![\p{L}\d_])(?!ansible_)[\p{L}_][\p{L}\d_]*/gu) ?? []) {
        const variable = scope.lookup(name);
        hasData ||= variable?.kind === "data" && !isOfWrittenList(variable);
        const source = variable?.kind === "template" ? variable.node : variable?.madeOf;
        if (source !== undefined) nodes.add(source);
      }
    }
  }
  return { texts: [...texts], hasData };
}

/** An item of a loop whose list stands in the task, without any template. */
const isOfWrittenList = ({ origin, madeOf }: Extract<Variable, { kind: "data" }>): boolean =>
  origin.layer === "loop" &&
  madeOf?.kind === "list" &&
  scalarsIn(madeOf).every(({ value, tag }) => tag === undefined && !isTemplate(String(value)));

export const scalarsIn = (node: SourceNode): readonly ScalarNode[] =>
  node.kind === "scalar"
    ? [node]
    : (node.kind === "list" ? node.items : node.entries.map(({ value }) => value)).flatMap(scalarsIn);

/** As in Ansible, an item of `that` that is left empty is no condition, but one whose braces come to nothing is false. */
export function isAssertionInBraces(args: SourceNode, index: number): boolean {
  if (args.kind === "list") return args.items.some((each) => isAssertionInBraces(each, index));
  const list = args.kind === "map" ? args.entries.find(({ key }) => key.value === "that")?.value : undefined;
  const item = list?.kind === "list" ? list.items[index] : undefined;
  return item?.kind === "scalar" && isTemplate(String(item.value));
}

/** Whether the text outside its braces, of which there must be some, stands in `text` in this order. */
function mayComeTo(template: string, text: string): boolean {
  const parts = template.trim().split(/\{\{[\s\S]*?\}\}/);
  const whole = text.trim();
  if (parts.join("") === "" || !whole.startsWith(parts[0] ?? "") || !whole.endsWith(parts.at(-1) ?? ""))
    return false;
  let at = 0;
  return parts.every((part) => {
    const found = whole.indexOf(part, at);
    at = found + part.length;
    return found >= 0;
  });
}
