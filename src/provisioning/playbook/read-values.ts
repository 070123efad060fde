/** Readers for keyword values: strings, lists of strings, conditions and mappings. Each error has a source position. */

import { ProvisionError, type Span } from "../../base/errors/errors.ts";
import type { Warn } from "../../base/errors/warn.ts";
import { closestMatch } from "../../base/text/closest-match.ts";
import type { ListNode, MapEntry, MapNode, ScalarNode, SourceNode } from "../parsing/node.ts";
import { isNull } from "../parsing/node.ts";
import type { KeyValue } from "../parsing/split-key-values.ts";
import { isTrue } from "../vars/is-true.ts";
import { mergeMapNodes } from "../vars/merge-maps.ts";
import type { Condition, Flag, Tag } from "./model.ts";

export const keyOf = (entry: MapEntry): string => String(entry.key.value);

export function entryOf(map: MapNode, key: string): MapEntry | undefined {
  return map.entries.find((entry) => keyOf(entry) === key);
}

export const nodeAt = (map: MapNode, key: string): SourceNode | undefined => entryOf(map, key)?.value;

/** Returns the `name` of a play, block or task. An empty name counts as absent. */
export function nameAt(map: MapNode): SourceNode | undefined {
  const node = nodeAt(map, "name");
  return node?.kind === "scalar" && (node.value === null || node.value === "") ? undefined : node;
}

function kindName(node: SourceNode): string {
  if (node.kind !== "scalar") return node.kind === "map" ? "a mapping" : "a list";
  return node.value === null ? "empty" : `the ${typeof node.value} "${node.value}"`;
}

type Shape = "mapping" | "list" | "plays" | "truth" | "text";

/**
 * Builds the error for a value of the wrong type. `words` can describe the expected value more precisely, as in "a
 * mapping of arguments".
 */
export const wrongTypeError = (
  what: string,
  wanted: Shape,
  node: SourceNode,
  words = shapes[wanted].words,
): ProvisionError =>
  new ProvisionError({
    code: "bad-keyword",
    action: `read "${what}"`,
    state: `the value is ${kindName(node)}`,
    span: node.span,
    why: `"${what}" takes ${words}`,
    fix: shapes[wanted].fix(node, what),
  });

const scalarText = (node: SourceNode): string | undefined =>
  node.kind === "scalar" && node.value !== null ? String(node.value) : undefined;

function mappingFix(node: SourceNode): string | undefined {
  if (node.kind === "list") return 'write "name: value" instead of "- name: value"';
  const text = scalarText(node);
  if (text === undefined) return undefined;
  const [, key, value] = /^(\w+) *= *(\S+)/.exec(text) ?? [];
  return key === undefined ? 'write one "name: value" per line' : `write "${key}: ${value}"`;
}

function listFix(node: SourceNode): string | undefined {
  if (node.kind === "map") {
    const [, name] = /^-(\w.*)$/.exec(String(node.entries[0]?.key.value)) ?? [];
    return name === undefined ? 'start each list item with "- "' : `add a space after the dash: "- ${name}"`;
  }
  const text = scalarText(node) ?? "";
  return text === "" ? undefined : `use a list with one item per line: "- ${text}"`;
}

const booleanWords = ["true", "false", "yes", "yeah", "no", "never"];

function booleanFix(node: SourceNode, what: string): string | undefined {
  const text = scalarText(node);
  if (text === undefined) return undefined;
  // "become: root" is an easy mistake. Suggest become_user or become_method, since "false" would be the opposite of
  // what the author means.
  if (what === "become" && /^[a-z_][\w.-]+$/i.test(text) && closestMatch(text, booleanWords) === undefined)
    return `set become to true, and add "become_${/^(?:sudo|su|doas)$/.test(text) ? "method" : "user"}: ${text}"`;
  return `write ${closestMatch(text, ["true", "false"]) ?? (/^(?:y|on|t)/i.test(text) ? "true" : "false")}`;
}

interface ShapeTexts {
  readonly words: string;
  /** Suggests a correction for the value. */
  readonly fix: (node: SourceNode, what: string) => string | undefined;
}
const shapes: Readonly<Record<Shape, ShapeTexts>> = {
  mapping: { words: "a mapping", fix: mappingFix },
  list: { words: "a list", fix: listFix },
  plays: {
    words: "a list of plays",
    fix: (node) =>
      scalarText(node) === undefined ? listFix(node) : 'start the playbook with "- hosts: all"',
  },
  truth: { words: "true or false", fix: booleanFix },
  text: { words: "a string", fix: () => undefined },
};

/** Throws unless the value is a boolean in one of Ansible's spellings, or a template. */
export function checkBooleanKeyword(what: string, node: SourceNode): void {
  if (!isBooleanOrTemplate(node)) throw wrongTypeError(what, "truth", node);
}

export const isBooleanOrTemplate = (node: SourceNode): boolean =>
  node.kind === "scalar" &&
  /^\s*(?:yes|no|true|false|on|off|y|n|t|f|1|0|null)\s*$|\{[{%]/i.test(String(node.value));

export function readFlag(what: string, node: SourceNode | undefined, otherwise: boolean): Flag {
  if (node === undefined) return otherwise;
  checkBooleanKeyword(what, node);
  return node.kind === "scalar" && !/\{[{%]/.test(String(node.value)) ? isTrue(node.value) : node;
}

export function readText(what: string, node: SourceNode): string {
  if (node.kind !== "scalar" || node.value === null) throw wrongTypeError(what, "text", node);
  return String(node.value);
}

/** Tests for null, `""`, `[]` or `{}`. Authors use them interchangeably for "empty". */
const isEmpty = (node: SourceNode): boolean =>
  node.kind === "scalar"
    ? (node.value ?? "") === ""
    : (node.kind === "list" ? node.items : node.entries).length === 0;

export function readMap(what: string, node: SourceNode): MapNode {
  if (isEmpty(node)) return { kind: "map", entries: [], span: node.span };
  if (node.kind !== "map") throw wrongTypeError(what, "mapping", node);
  return node;
}

/** Reads a mapping, or a list of mappings in which later ones take precedence. */
export function readMaps(what: string, node: SourceNode, mergesMaps = false): MapNode {
  const maps = node.kind === "list" ? node.items.map((item) => readMap(what, item)) : [readMap(what, node)];
  if (mergesMaps && maps.length > 1) return maps.reduce(mergeMapNodes);
  return { kind: "map", entries: maps.flatMap((map) => map.entries), span: node.span };
}

export function readVars(what: string, node: SourceNode, mergesMaps = false): MapNode {
  const vars = readMaps(what, node, mergesMaps);
  for (const entry of vars.entries) rejectInvalidName(entry);
  return vars;
}

function rejectInvalidName(entry: MapEntry): void {
  const name = keyOf(entry);
  if (/^[\p{L}_][\p{L}\p{N}_]*$/u.test(name)) return;
  const corrected = name.replace(/[^\p{L}\p{N}_]/gu, "_");
  throw new ProvisionError({
    code: "bad-keyword",
    action: 'read "vars"',
    state: `"${name}" is not a valid variable name`,
    span: entry.key.span,
    why: "a variable name must start with a letter and contain only letters, digits and _",
    fix: `write "${/^[\p{L}_]/u.test(corrected) ? corrected : `_${corrected}`}" instead of "${name}"`,
  });
}

/** Checks that a literal value is one of `choices`. Templates are not checked. */
export function checkChoice(what: string, node: SourceNode | undefined, choices: readonly string[]): void {
  if (node === undefined || node.kind !== "scalar") return;
  const text = withoutCollectionPrefix(String(node.value));
  if (node.value === null || text.includes("{{") || choices.includes(text)) return;
  const near = closestMatch(text, choices);
  const isStrategy = what === "strategy";
  throw new ProvisionError({
    // Ansible loads a play with any strategy name and fails only when it looks for the plugin. That failure has a
    // different exit code.
    code: isStrategy ? "bad-argument" : "bad-keyword",
    action: `read "${what}"`,
    state: `invalid value "${text}"`,
    span: node.span,
    why: `"${what}" must be one of ${choices.join(", ")}${isStrategy ? "; strategy plugins are not supported" : ""}`,
    fix:
      near === undefined ? `use "${choices[0]}", or remove the line` : `write "${near}" instead of "${text}"`,
  });
}

/** Merges two mappings. `over` wins for keys that are in both. */
export function overlayMapNodes(under: MapNode | undefined, over: MapNode | undefined): MapNode | undefined {
  if (under === undefined || over === undefined) return over ?? under;
  const kept = under.entries.filter((entry) => entryOf(over, keyOf(entry)) === undefined);
  return { ...over, entries: [...kept, ...over.entries] };
}

/** Merges variable files, given in order of rising precedence. */
export const mergeVarsFileNodes = (
  files: readonly (MapNode | undefined)[],
  mergesMaps = false,
): MapNode | undefined =>
  files.reduce(
    (under, over) =>
      mergesMaps && under && over ? mergeMapNodes(under, over) : overlayMapNodes(under, over),
    undefined,
  );

export function readList(what: string, node: SourceNode): ListNode {
  if (isEmpty(node)) return { kind: "list", items: [], span: node.span };
  if (node.kind !== "list") throw wrongTypeError(what, "list", node);
  return node;
}

/** Returns the value or list of values under a key. Empty if the key is absent. */
export const valuesAt = (map: MapNode, key: string): readonly SourceNode[] => {
  const node = nodeAt(map, key);
  return node === undefined ? [] : readOneOrMany(node);
};

/**
 * Reads `notify`. An empty list is kept as a node that names no handler, because it overrides the `notify` of an
 * enclosing block.
 */
export function readNotifyKeyword(map: MapNode): readonly SourceNode[] {
  const node = nodeAt(map, "notify");
  return node?.kind === "list" && node.items.length === 0 ? [node] : valuesAt(map, "notify");
}

/** Reads one value or a list: `notify: a` and `notify: [a, b]`. */
export function readOneOrMany(node: SourceNode): readonly SourceNode[] {
  if (isNull(node)) return [];
  return node.kind === "list" ? node.items : [node];
}

/** Reads names from either "a, b" or [a, b]. */
export function readNames(what: string, node: SourceNode): string[] {
  return readOneOrMany(node)
    .flatMap((item) => readText(what, item).split(","))
    .map((name) => name.trim())
    .filter((name) => name !== "");
}

const partOfTags = /(?:\{\{.*?\}\}|\{%.*?%\}|[^,])+/gs;

/** Reads tags. Commas split a string, except inside a template or, as in Ansible, in a list item. */
export function readTags(node: SourceNode, warn: Warn | undefined): Tag[] {
  return readOneOrMany(node).flatMap((item) => {
    // A YAML alias can nest one list of tags in another.
    if (item.kind === "list") return readTags(item, warn);
    if (isNull(item)) return [];
    const text = readText("tags", item);
    const parts = text.match(partOfTags) ?? [];
    if (node.kind === "list" && parts.length > 1)
      warn?.(
        `"${text}" is treated as a single tag, including the commas (list each tag on its own line)`,
        item.span,
      );
    return (node.kind === "list" ? [text] : parts)
      .map((tag) => tag.trim())
      .filter((tag) => tag !== "")
      .map((tag) => (/\{[{%]/.test(tag) ? textNode(tag, substringSpan(item.span, tag)) : tag));
  });
}

export function readConditions(what: string, node: SourceNode): Condition[] {
  return readOneOrMany(node).map((item) => {
    // A condition can be a list (nested through a YAML alias) or a mapping (from an unquoted ": "). Ansible does not
    // evaluate what is inside either.
    if (item.kind !== "scalar") {
      const [kind, fix] =
        item.kind === "list"
          ? ["list", "move the nested conditions into the outer list"]
          : ["mapping", "put the whole condition in quotes"];
      throw new ProvisionError({
        code: "bad-keyword",
        action: `read "${what}"`,
        state: `a condition is a ${kind}, which would always be ${!isEmpty(item)}`,
        span: item.span,
        fix,
      });
    }
    if (item.value === null) return { expression: true, span: item.span };
    if (typeof item.value === "boolean") return { expression: item.value, span: item.span };
    // Strip a trailing colon. Ansible puts the condition into a Jinja `if`, which allows one as Python does.
    return { expression: String(item.value).replace(/(?<=.):\s*$/, ""), span: item.span };
  });
}

export function readListen(map: MapNode, isHandler: boolean): readonly string[] {
  const node = nodeAt(map, "listen");
  if (node === undefined) return [];
  // Do not split at commas, because a `listen` topic may contain one.
  if (isHandler) return readOneOrMany(node).map((topic) => readText("listen", topic));
  throw new ProvisionError({
    code: "bad-keyword",
    action: "read a task",
    state: '"listen" is not valid on a task',
    span: node.span,
    why: 'only handlers can use "listen"; tasks trigger handlers with "notify"',
    fix: 'write "notify" instead of "listen"',
  });
}

export const textNode = (value: string, span: Span): ScalarNode => ({ kind: "scalar", value, span });

/**
 * Returns the source position of a substring on one line. For folded or escaped text, returns the position of the whole
 * string.
 */
export function substringSpan(span: Span, part: string): Span {
  const from = span.column - 1;
  const at = part === "" ? -1 : (span.sourceLine?.indexOf(part, from) ?? -1);
  if (at < 0 || at + part.length > from + (span.length ?? 1)) return span;
  return { ...span, column: at + 1, length: part.length };
}

/** Converts `key=value` pairs to mapping entries, each with its own source position. */
export function keyValuesToMapEntries(pairs: readonly KeyValue[], span: Span): MapEntry[] {
  return pairs.map(({ key, value }) => {
    const pair = substringSpan(span, `${key}=${value}`);
    const isFound = pair !== span;
    const keySpan = isFound ? { ...pair, length: key.length } : substringSpan(span, `${key}=`);
    const valueSpan = isFound
      ? { ...pair, column: pair.column + key.length + 1, length: Math.max(1, value.length) }
      : span;
    const shownKey = { ...keySpan, length: Math.min(keySpan.length ?? 1, key.length) };
    return { key: textNode(key, keySpan === span ? span : shownKey), value: textNode(value, valueSpan) };
  });
}

export function unknownKeywordError(what: string, entry: MapEntry, known: Iterable<string>): ProvisionError {
  const key = keyOf(entry);
  const near = closestMatch(key, known);
  const why = whereItBelongs(key, new Set(known));
  return new ProvisionError({
    code: "unknown-keyword",
    action: `read ${what}`,
    state: `unknown keyword "${key}"`,
    span: entry.key.span,
    why,
    fix:
      why !== undefined
        ? placeFix(key)
        : near === undefined
          ? undefined
          : `write "${near}" instead of "${key}"`,
  });
}

const playLevelKeywords: ReadonlySet<string> = new Set([
  ..."hosts roles pre_tasks tasks post_tasks handlers vars_files vars_prompt gather_facts".split(" "),
  ..."serial strategy order max_fail_percentage force_handlers".split(" "),
]);
const blockLevelKeywords: ReadonlySet<string> = new Set(["rescue", "always", "rolling"]);

const placeFix = (key: string): string =>
  blockLevelKeywords.has(key) ? `align "${key}:" with its "block:"` : `align "${key}:" with "hosts:"`;

function whereItBelongs(key: string, known: ReadonlySet<string>): string | undefined {
  const isPlay = known.has("hosts");
  if (isPlay) return undefined;
  if (playLevelKeywords.has(key))
    return `"${key}" is a play keyword and belongs at the same level as "hosts"`;
  return blockLevelKeywords.has(key) ? `"${key}" belongs at the same level as "block"` : undefined;
}

/** Strips the collection prefix from a keyword's value. Mitogen's strategies map to the standard ones of the same name. */
export const withoutCollectionPrefix = (name: string): string =>
  name.replace(/^(?:ansible\.(?:builtin|legacy)\.|(?:\w+\.mitogen\.)?mitogen_)/, "");
