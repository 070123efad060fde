/** Loads `loop:` and every `with_…:`, together with `loop_control`. */
import { ProvisionError } from "../../base/errors/errors.ts";
import { isPlainVariableName } from "../../base/text/variable-name.ts";
import { isNull, type MapEntry, type MapNode } from "../parsing/node.ts";
import { builtinLookups, shortLookupName } from "../vars/jinja/evaluation/run-lookup.ts";
import { type LoadContext, moduleSearchOf } from "./load-context.ts";
import type { Loop } from "./model.ts";
import { isTypoOfBuiltIn } from "./module-typos.ts";
import {
  keyOf,
  nodeAt,
  readConditions,
  readFlag,
  readMap,
  readText,
  unknownKeywordError,
} from "./read-values.ts";

const controlKeywords = [
  "loop_var",
  "index_var",
  "label",
  "pause",
  "extended",
  "extended_allitems",
  "break_when",
];

export const isLoopKeyword = (key: string): boolean => key === "loop" || key.startsWith("with_");

/**
 * Returns "loop", or the lookup name after `with_`. A third-party lookup keeps its collection prefix, which is needed
 * to find it.
 */
function formOf(key: string): string {
  if (key === "loop") return key;
  const name = key.slice("with_".length);
  return Object.hasOwn(builtinLookups, shortLookupName(name)) ? shortLookupName(name) : name;
}

/** Rejects a `with_…` whose lookup does not exist. Any lookup can follow `with_`. */
function rejectUnknownForm(entry: MapEntry, context: LoadContext): void {
  const form = formOf(keyOf(entry));
  if (form === "loop" || Object.hasOwn(builtinLookups, form)) return;
  const { thirdPartyModules } = context.options.catalogue;
  // Assume a third-party lookup, unless the name resembles a built-in one and is not installed, which indicates a typo.
  if (thirdPartyModules !== undefined && !isTypoOfBuiltIn(form, Object.keys(builtinLookups))) return;
  if (thirdPartyModules?.hasLookup(form, moduleSearchOf(context))) return;
  throw unknownKeywordError("a task", entry, [
    "loop",
    ...Object.keys(builtinLookups).map((each) => `with_${each}`),
  ]);
}

/** As in Ansible, an empty `loop` keyword is no loop, so the task runs once. */
const isLoop = (entry: MapEntry): boolean =>
  isLoopKeyword(keyOf(entry)) && !(keyOf(entry) === "loop" && isNull(entry.value));

function loopsTwice(first: MapEntry, second: MapEntry): ProvisionError {
  return new ProvisionError({
    code: "bad-task",
    action: "read a task",
    state: `the task has two loops, "${keyOf(first)}" and "${keyOf(second)}"`,
    span: second.key.span,
    why: "a task can have only one loop; use the `product` filter or with_nested to combine lists",
  });
}

/**
 * Returns the directory that `with_first_found` searches. It depends on words in the module's name: `win_template`
 * selects templates/.
 */
const firstFoundDirectoryOf = (map: MapNode): Loop["folder"] => {
  const old = nodeAt(map, "action") ?? nodeAt(map, "local_action");
  const action = old?.kind === "map" ? nodeAt(old, "module") : old;
  const named =
    action?.kind === "scalar"
      ? String(action.value).trim().split(/\s/, 1)
      : map.entries.map(keyOf).filter((key) => key !== "vars" && !isLoopKeyword(key));
  const has = (word: string): boolean => named.some((key) => key.includes(word));
  return has("template") ? "templates" : has("var") ? "vars" : "files";
};

export function loadLoop(map: MapNode, context: LoadContext): Loop | undefined {
  const [entry, second] = map.entries.filter(isLoop);
  if (entry === undefined) return undefined;
  const key = keyOf(entry);
  if (second !== undefined) throw loopsTwice(entry, second);
  rejectUnknownForm(entry, context);
  const node = nodeAt(map, "loop_control");
  const control = node === undefined ? undefined : readMap("loop_control", node);
  for (const inner of control?.entries ?? []) {
    if (!controlKeywords.includes(keyOf(inner)))
      throw unknownKeywordError("loop_control", inner, controlKeywords);
  }
  const at = (name: string) => {
    const value = control === undefined ? undefined : nodeAt(control, name);
    return value === undefined || isNull(value) ? undefined : value;
  };
  const breakNode = at("break_when");
  const text = (name: string): string | undefined => {
    const value = at(name);
    if (value === undefined) return undefined;
    const written = readText(name, value);
    if (written === "") return undefined;
    if (!isPlainVariableName(written) && !written.includes("{{"))
      context.options.warn?.(
        `the loop variable "${written}" cannot be used in expressions (use only letters, digits and _)`,
        value.span,
      );
    return written;
  };
  return {
    form: formOf(key),
    over: entry.value,
    folder: firstFoundDirectoryOf(map),
    loopVar: text("loop_var") ?? "item",
    indexVar: text("index_var"),
    label: at("label"),
    pause: at("pause"),
    extended: readFlag("extended", at("extended"), false),
    extendedAllItems: readFlag("extended_allitems", at("extended_allitems"), true),
    breakWhen: breakNode === undefined ? [] : readConditions("break_when", breakNode),
    span: entry.key.span,
  };
}
