/** Evaluates expression trees. Each step that may fail first records its offset in `evaluation.position`. */

import type { SourceNode } from "../../../parsing/node.ts";
import { checkTextSize } from "../check-size.ts";
import { str } from "../formatting/str-repr.ts";
import { anchorableCopy, markAnchorable } from "../formatting/yaml-anchors.ts";
import type { CallWithSource, Runtime } from "../runtime.ts";
import type { Arguments, Expression, Statement } from "../syntax/ast.ts";
import { maskDerivedSecrets } from "../trust/mask-derived-secrets.ts";
import { evaluateTrackingVault, type Operand } from "../trust/track-vault-values.ts";
import { isVariablePath } from "../trust/trust-checker.ts";
import { ciphertextOf, VaultCiphertext } from "../trust/vault-tags.ts";
import { applyBinaryOperator, negate, unaryPlus } from "../values/arithmetic.ts";
import { applyComparison, isTruthy } from "../values/compare.ts";
import { attributeOf, itemOf, iterate, sliceOf } from "../values/members.ts";
import { callMethod } from "../values/methods.ts";
import {
  type CallArgs,
  Dict,
  Fault,
  isMapping,
  mappingEntries,
  PyObject,
  tuple,
  typeName,
  typeNameWithArticle,
  Undefined,
  type Value,
} from "../values/value.ts";
import { renderLookupTerm, withBracesRendered, withTemplateVarsRendered } from "./braces-in-terms.ts";
import type { Frame } from "./frame.ts";
import { type Locals, markMutable, mutableCopy, type TextPosition } from "./locals.ts";
import {
  classNameOperand,
  isTypeName,
  normalizeStringTypeNames,
  rejectUncalledMethod,
  typeRevealingMethods,
} from "./type-checks.ts";

export interface Evaluation {
  readonly runtime: Runtime;
  readonly locals: Locals;
  readonly frame: Frame;
  readonly position: TextPosition;
  readonly followsSeals: boolean;
  /** True if the template mutates lists or mappings, so all its inputs must be copies. */
  readonly changes?: boolean;
  /** Looks up a name that the template did not set: a variable, a global function, or else Undefined. */
  name(name: string, at: number, frame: Frame): Value;
  /** Renders only the member `a.b[c]` of a template variable, without its siblings. */
  member(node: Expression, evaluation: Evaluation): Value | undefined;
  /** Returns the unrendered source of a variable or of a member such as `a.b[c]`. */
  written(node: Expression, evaluation: Evaluation): SourceNode | undefined;
  /** Called with each filter's result, except for filters that pass values through. */
  onFiltered?(filter: string, result: Value): void;
  /**
   * Parses the output of a macro or `set` block as data. In a playbook string, such output is converted to a list,
   * mapping or boolean by the same rules as the whole string.
   */
  dataOfPart?(text: string, body: readonly Statement[]): Value | undefined;
}

/**
 * Returns an evaluation that works on copies of the variables. A variable is copied once, or once per template scope if
 * `holderOf` returns a scope for it. If a variable cannot be rendered as a whole, its members are still rendered one by
 * one.
 */
export function withCopiedVariables(
  evaluation: Evaluation,
  copyOf: typeof anchorableCopy = mutableCopy,
  holderOf = (name: string, frame: Frame) => frame.holderOf(name),
): Evaluation {
  const copies = new WeakMap<object, Map<string, Value>>();
  const name = (name: string, at: number, frame: Frame): Value => {
    const copy = copies.get(holderOf(name, frame) ?? evaluation)?.get(name);
    if (copy !== undefined) return copy;
    const value = copyOf(evaluation.name(name, at, frame), name);
    const holder = holderOf(name, frame) ?? evaluation;
    if (!(value instanceof Undefined)) copies.getOrInsert(holder, new Map()).set(name, value);
    return value;
  };
  const isWhole = (node: Expression, frame: Frame): boolean =>
    node.type === "attribute" || node.type === "item"
      ? isWhole(node.object, frame)
      : node.type !== "name" ||
        evaluation.locals.get(node.name) !== undefined ||
        !(name(node.name, node.at, frame) instanceof Undefined);
  return {
    ...evaluation,
    name,
    member: (node, inner) => (isWhole(node, inner.frame) ? undefined : evaluation.member(node, inner)),
  };
}

export const evaluate = (node: Expression, evaluation: Evaluation): Value =>
  evaluation.followsSeals ? evaluateTrackingVault(node, evaluation, step).value : step(node, evaluation);

/** Evaluates a node, and also returns its ciphertext if it is a `!vault` value. */
export const evaluateWithCiphertext = (node: Expression, evaluation: Evaluation): Operand =>
  evaluation.followsSeals ? evaluateTrackingVault(node, evaluation, step) : { value: step(node, evaluation) };

function step(node: Expression, evaluation: Evaluation): Value {
  switch (node.type) {
    case "constant":
      return node.value;
    case "name": {
      const local = evaluation.locals.get(node.name);
      return local === undefined ? evaluation.name(node.name, node.at, evaluation.frame) : local;
    }
    case "list":
      return markMutable(node.items.map((item) => evaluate(item, evaluation)));
    case "tuple":
      return tuple(...node.items.map((item) => evaluate(item, evaluation)));
    case "dict":
      return evaluateDict(node, evaluation);
    case "attribute":
    case "item": {
      const alone = evaluation.member(node, evaluation);
      return alone === undefined ? evaluateMember(node, evaluation) : alone;
    }
    case "slice":
      return evaluateSlice(node, evaluation);
    case "call":
      return evaluateCall(node, evaluation);
    case "filter":
      return applyFilter(node, inputOf(node, evaluation), evaluation);
    case "test":
      return evaluateTest(node, evaluation);
    case "conditional":
      return evaluateConditional(node, evaluation);
    case "and": {
      const left = evaluate(node.left, evaluation);
      return isTruthyAtOffset(left, node.at, evaluation) ? evaluate(node.right, evaluation) : left;
    }
    case "or": {
      const left = evaluate(node.left, evaluation);
      return isTruthyAtOffset(left, node.at, evaluation) ? left : evaluate(node.right, evaluation);
    }
    default:
      return evaluateOperator(node, evaluation);
  }
}

function evaluateOperator(
  node: Extract<Expression, { type: "not" | "negative" | "positive" | "compare" | "binary" | "concat" }>,
  evaluation: Evaluation,
): Value {
  switch (node.type) {
    case "not":
      return !isTruthyAtOffset(evaluate(node.operand, evaluation), node.at, evaluation);
    case "negative":
    case "positive": {
      const operand = evaluate(node.operand, evaluation);
      evaluation.position.at = node.at;
      return node.type === "negative" ? negate(operand) : unaryPlus(operand);
    }
    case "compare":
      return evaluateCompare(node, evaluation);
    case "binary": {
      const left = evaluate(node.left, evaluation);
      const right = evaluate(node.right, evaluation);
      evaluation.position.at = node.at;
      return markMutable(applyBinaryOperator(node.operator, left, right));
    }
    case "concat": {
      const texts = node.items.map((item) => str(evaluate(item, evaluation)));
      evaluation.position.at = node.at;
      checkTextSize(texts.reduce((sum, text) => sum + text.length, 0));
      return texts.reduce((all, text) => all + text, "");
    }
  }
}

export function isTruthyAtOffset(value: Value, at: number, evaluation: Evaluation): boolean {
  evaluation.position.at = at;
  return isTruthy(value);
}

/**
 * Evaluates a filter's input. For `unvault`, a `!vault` value is passed as ciphertext: the filter has its own password,
 * and the run may have none that decrypts the value.
 */
function inputOf({ name, input }: Extract<Expression, { type: "filter" }>, evaluation: Evaluation): Value {
  if (input === undefined) return null;
  if (/\bto_(?:nice_)?yaml$/.test(name) && !isVariablePath(input))
    // Copy the variables, so that they may get YAML anchors. A mutating template already works on copies, so only mark
    // those: `pop` must act on them.
    return evaluate(
      input,
      withCopiedVariables(evaluation, evaluation.changes ? markAnchorable : anchorableCopy),
    );
  const ciphertext = name.endsWith("unvault")
    ? ciphertextOf(evaluation.written(input, evaluation))
    : undefined;
  return ciphertext === undefined ? evaluate(input, evaluation) : new VaultCiphertext(ciphertext);
}

function evaluateDict(
  node: Extract<Expression, { type: "dict" }>,
  evaluation: Evaluation,
  evaluateValue = evaluate,
): Value {
  const dict = new Dict();
  for (const [key, value] of node.entries) {
    const name = evaluate(key, evaluation);
    evaluation.position.at = key.at;
    dict.set(name, evaluateValue(value, evaluation));
  }
  return dict;
}

function evaluateMember(
  node: Extract<Expression, { type: "attribute" | "item" }>,
  evaluation: Evaluation,
): Value {
  const asked = classNameOperand(node);
  if (asked !== undefined) {
    const value = evaluate(asked, evaluation);
    return value instanceof Undefined ? value : typeName(value);
  }
  const object = evaluate(node.object, evaluation);
  if (node.type === "attribute") {
    evaluation.position.at = node.at;
    return attributeOf(object, node.name, node.at);
  }
  const key = evaluate(node.key, evaluation);
  evaluation.position.at = node.at;
  return itemOf(object, key, node.at);
}

function evaluateSlice(node: Extract<Expression, { type: "slice" }>, evaluation: Evaluation): Value {
  const part = (expression: Expression | undefined): Value | undefined =>
    expression === undefined ? undefined : evaluate(expression, evaluation);
  const object = evaluate(node.object, evaluation);
  const bounds = { start: part(node.start), stop: part(node.stop), step: part(node.step) };
  evaluation.position.at = node.at;
  return markMutable(maskDerivedSecrets(object, sliceOf(object, bounds), evaluation.runtime));
}

function evaluateConditional(
  node: Extract<Expression, { type: "conditional" }>,
  evaluation: Evaluation,
): Value {
  if (isTruthyAtOffset(evaluate(node.test, evaluation), node.test.at, evaluation))
    return evaluate(node.chosen, evaluation);
  if (node.otherwise !== undefined) return evaluate(node.otherwise, evaluation);
  const message = 'the condition is false and there is no "else"';
  return new Undefined({ of: "member", name: "if", message, at: node.at, blank: true });
}

function evaluateCompare(node: Extract<Expression, { type: "compare" }>, evaluation: Evaluation): boolean {
  let left = evaluate(node.first, evaluation);
  for (const { operator, operand } of node.rest) {
    const seeksText = typeof left === "string" && operator.endsWith("in") && node.rest.length === 1;
    let right = (seeksText && !isTypeName(node.first) ? evaluateContainer : evaluate)(operand, evaluation);
    if (isTypeName(node.first)) right = normalizeStringTypeNames(right);
    else if (isTypeName(operand)) left = normalizeStringTypeNames(left);
    if (
      right instanceof Undefined &&
      operand.type === "name" &&
      right.fix() === undefined &&
      right.cause === undefined
    )
      throw unquotedStringError(right);
    evaluation.position.at = node.at;
    rejectUncalledMethod(left, operator, right);
    if (!applyComparison(operator, left, right)) return false;
    left = right;
  }
  return true;
}
/** The error for `when: mode == fast`, where the unquoted word is read as a variable. */
function unquotedStringError(name: Undefined): Fault {
  const { message, at, missing } = name.fault();
  return new Fault(message, at, { fix: `if you meant a string, write '${name.name}'`, missing });
}

/** Evaluates the right side of `in`. For `table.keys()` it returns the mapping itself, to avoid listing all its keys. */
function evaluateContainer(node: Expression, evaluation: Evaluation): Value {
  if (node.type !== "call" || node.callee.type !== "attribute" || node.callee.name !== "keys")
    return evaluate(node, evaluation);
  const owner = evaluate(node.callee.object, evaluation);
  const given = evaluateArguments(node.arguments, evaluation);
  evaluation.position.at = node.callee.at;
  return isMapping(owner) && !(owner instanceof PyObject)
    ? owner
    : callMember(owner, "keys", given, evaluation);
}

export function evaluateArguments(
  given: Arguments,
  evaluation: Evaluation,
  evaluateOne = evaluate,
): CallArgs {
  const args = given.args.map((argument) => evaluateOne(argument, evaluation));
  const kwargs = new Map(given.kwargs.map(({ name, value }) => [name, evaluate(value, evaluation)]));
  if (given.star !== undefined) args.push(...iterate(evaluate(given.star, evaluation)));
  if (given.doubleStar !== undefined) {
    const named = evaluate(given.doubleStar, evaluation);
    evaluation.position.at = given.doubleStar.at;
    if (!isMapping(named)) throw new Fault(`"**" expects a mapping, got ${typeNameWithArticle(named)}`);
    for (const [key, value] of mappingEntries(named)) kwargs.set(str(key), value);
  }
  return { args, kwargs };
}

function evaluateCall(node: Extract<Expression, { type: "call" }>, evaluation: Evaluation): Value {
  if (node.callee.type === "attribute") {
    const { object: owner, name } = node.callee;
    const isOfType = owner.type === "name" && owner.name === "dict" && name === "fromkeys";
    const object = isOfType ? new Dict() : evaluate(owner, evaluation);
    const given = evaluateArguments(node.arguments, evaluation);
    evaluation.position.at = node.callee.at;
    return callMember(object, node.callee.name, given, evaluation);
  }
  const callee = evaluate(node.callee, evaluation);
  const isLookup = node.callee.type === "name" && lookupNames.has(node.callee.name);
  const given = isLookup
    ? evaluateArguments(
        withTemplateVarsRendered(node.arguments, evaluation.runtime),
        evaluation,
        evaluateTerm,
      )
    : evaluateArguments(node.arguments, evaluation);
  evaluation.position.at = node.at;
  const result = callValue(callee, isLookup ? { ...given, node } : given);
  return isLookup && evaluation.changes ? mutableCopy(result) : result;
}

const lookupNames = new Set(["lookup", "query", "q"]);

/**
 * Evaluates a lookup term. As in Ansible, a string literal may itself be a template, as in `lookup('file', '{{ folder
 * }}/x')`. This includes strings in list and mapping literals.
 */
function evaluateTerm(node: Expression, evaluation: Evaluation): Value {
  if (node.type === "list") return markMutable(node.items.map((item) => evaluateTerm(item, evaluation)));
  if (node.type === "dict") return evaluateDict(node, evaluation, evaluateTerm);
  if (node.type !== "constant" || typeof node.value !== "string" || !node.value.includes("{{"))
    return evaluate(withBracesRendered(node, evaluation.runtime), evaluation);
  evaluation.position.at = node.at;
  try {
    return renderLookupTerm(node.value, evaluation.runtime);
  } catch (error) {
    // Report an error in the term at the lookup's position.
    throw error instanceof Fault ? error.movedTo(node.at) : error;
  }
}

function callMember(object: Value, name: string, given: CallArgs, evaluation: Evaluation): Value {
  if (object instanceof Undefined && evaluation.runtime.context.settings?.release) return object;
  if (object instanceof Undefined) throw object.fault();
  if (object instanceof PyObject) {
    const result = object.method(name, given);
    if (result !== undefined) return result;
    const member = object.attribute(name);
    if (member !== undefined) return callValue(member, given);
    if (!object.hasKeys) throw new Fault(`a ${object.typeName} has no method "${name}"`);
  }
  const made = callMethod(object, { name, ...given, runtime: evaluation.runtime });
  if (typeof object === "string") maskDerivedSecrets(object, made, evaluation.runtime, given);
  return passThroughMethods.has(name) ? made : markMutable(made);
}

function callValue(callee: Value, given: CallWithSource): Value {
  if (callee instanceof Undefined) throw callee.fault();
  if (callee instanceof PyObject) return callee.call(given);
  throw new Fault(`${typeNameWithArticle(callee)} cannot be called`);
}

/** Filters that return their input or a part of it. All other filters return new values, which a template may mutate. */
const passThroughFilters = new Set(
  "default d mandatory first last min max random extract attr ternary from_json from_yaml sum".split(" "),
);
const passThroughMethods = new Set(["get", "pop", "setdefault"]);

export function applyFilter(
  node: Extract<Expression, { type: "filter" }>,
  input: Value,
  evaluation: Evaluation,
): Value {
  const given = evaluateArguments(node.arguments, evaluation);
  evaluation.position.at = node.at;
  const result = evaluation.runtime.filter(node.name, input, { ...given, node, site: { node, evaluation } });
  if (!passThroughFilters.has(node.name)) evaluation.onFiltered?.(node.name, result);
  const isRead = typeof input === "string" && (node.name === "from_json" || node.name === "from_yaml");
  // Parsed data shares nothing with variables, so all of it may be mutated. Mark it as mutable only if the template
  // mutates values.
  if (isRead && evaluation.changes) return mutableCopy(result);
  return passThroughFilters.has(node.name) ? result : markMutable(result);
}

function evaluateTest(node: Extract<Expression, { type: "test" }>, evaluation: Evaluation): boolean {
  // For `vault_encrypted`, check the operand's source, because evaluating the value would decrypt it.
  const isVaultTest = node.name.endsWith("vault_encrypted");
  if (isVaultTest && ciphertextOf(evaluation.written(node.input, evaluation)) !== undefined)
    return !node.negated;
  const input = /^(?:un)?defined$/.test(node.name)
    ? evaluateDefinedOperand(node.input, evaluation)
    : evaluate(node.input, evaluation);
  const given = evaluateArguments(node.arguments, evaluation);
  evaluation.position.at = node.at;
  return (
    evaluation.runtime.test(node.name, input, { ...given, node, site: { node, evaluation } }) !== node.negated
  );
}

/**
 * Evaluates the operand of `defined` or `undefined`. Methods that reveal a type count as defined, as in `x.keys is
 * defined`.
 */
function evaluateDefinedOperand(node: Expression, evaluation: Evaluation): Value {
  if (node.type !== "attribute" || !typeRevealingMethods.has(node.name)) return evaluate(node, evaluation);
  const object = evaluate(node.object, evaluation);
  evaluation.position.at = node.at;
  return typeRevealingMethods.get(node.name)?.(object) === true || attributeOf(object, node.name, node.at);
}
