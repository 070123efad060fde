/** Returns every expression and subexpression of a template, in source order. */
import type { Arguments, Expression, MacroDefinition, Statement } from "./ast.ts";

export function expressionsIn(body: readonly Statement[]): Expression[] {
  const found: Expression[] = [];
  collect(body, found);
  return found;
}

export function subexpressionsOf(node: Expression): Expression[] {
  const found: Expression[] = [];
  collect(node, found);
  return found;
}

function collect(part: Part, found: Expression[]): void {
  if (part === undefined) return;
  if ("type" in part) {
    found.push(part);
    for (const child of childrenOf(part)) collect(child, found);
  } else {
    for (const statement of part) for (const inner of partsOf(statement)) collect(inner, found);
  }
}

const namesByBody = new WeakMap<readonly Statement[], ReadonlySet<string>>();

/** Returns the names used in these statements, excluding nested scopes. An `if` does not open a scope. */
export function namesOfScope(body: readonly Statement[]): ReadonlySet<string> {
  const names = namesByBody.getOrInsertComputed(body, () => new Set(body.flatMap(ownNames)));
  return names;
}

function ownNames(statement: Statement): readonly string[] {
  if (statement.type === "macro" || statement.type === "set-block") return [];
  const parts = statement.type === "for" ? [statement.over] : [...partsOf(statement)];
  // Count the target of `set` as used, because Jinja looks up a name in advance if a branch may set it.
  if (statement.type === "set" && statement.target.type === "name")
    parts.push({ ...statement.target, at: 0 });
  return parts.flatMap((part) => {
    if (part === undefined) return [];
    if (!("type" in part)) return statement.type === "if" ? part.flatMap(ownNames) : [];
    return subexpressionsOf(part).flatMap((node) => (node.type === "name" ? [node.name] : []));
  });
}

type Part = Expression | readonly Statement[] | undefined;

function partsOf(statement: Statement): readonly Part[] {
  switch (statement.type) {
    case "output":
    case "do":
      return [statement.expression];
    case "if":
      return [...statement.branches.flatMap(({ test, body }) => [test, body]), statement.otherwise];
    case "for":
      return [statement.over, statement.filter, statement.body, statement.otherwise];
    case "set":
      return [statement.value];
    case "with":
      return [...statement.assignments.map(({ value }) => value), statement.body];
    case "macro":
      return macroParts(statement.macro);
    case "call-block":
      return [statement.call, ...macroParts(statement.caller)];
    case "set-block":
    case "filter-block":
      return [statement.filter, statement.body];
    case "scope":
    case "block":
      return [statement.body];
    case "include":
    case "extends":
    case "import":
    case "from-import":
      return [statement.template];
    default:
      return [];
  }
}

const macroParts = ({ parameters, body }: MacroDefinition): readonly Part[] => [
  ...parameters.map(({ default: defaultValue }) => defaultValue),
  body,
];

const argumentNodes = ({ args, kwargs, star, doubleStar }: Arguments): (Expression | undefined)[] => [
  ...args,
  ...kwargs.map(({ value }) => value),
  star,
  doubleStar,
];

function childrenOf(node: Expression): readonly (Expression | undefined)[] {
  switch (node.type) {
    case "constant":
    case "name":
      return [];
    case "list":
    case "tuple":
    case "concat":
      return node.items;
    case "dict":
      return node.entries.flat();
    case "attribute":
      return [node.object];
    case "item":
      return [node.object, node.key];
    case "slice":
      return [node.object, node.start, node.stop, node.step];
    case "call":
      return [node.callee, ...argumentNodes(node.arguments)];
    case "filter":
    case "test":
      return [node.input, ...argumentNodes(node.arguments)];
    case "conditional":
      return [node.test, node.chosen, node.otherwise];
    case "not":
    case "negative":
    case "positive":
      return [node.operand];
    case "compare":
      return [node.first, ...node.rest.map(({ operand }) => operand)];
    default:
      return [node.left, node.right];
  }
}
