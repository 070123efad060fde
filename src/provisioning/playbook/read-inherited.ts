/** Reads the keywords shared by plays, roles, blocks and tasks, including their old spellings. */
import { ownEntry } from "../../base/data/own-entry.ts";
import type { MapEntry, MapNode, SourceNode } from "../parsing/node.ts";
import type { LoadContext } from "./load-context.ts";
import type { InheritableKeywords } from "./model.ts";
import {
  checkBooleanKeyword,
  isBooleanOrTemplate,
  keyOf,
  readConditions,
  readMaps,
  readOneOrMany,
  readTags,
  readVars,
  textNode,
} from "./read-values.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
type NodeKey = {
  [K in keyof InheritableKeywords]-?: SourceNode extends NonNullable<InheritableKeywords[K]> ? K : never;
}[keyof InheritableKeywords];

/**
 * Maps each YAML keyword to the property that stores its unrendered value. The `sudo` and `su` forms are the spellings
 * from before Ansible 1.9.
 */
const nodeKeywords: Readonly<Record<string, NodeKey>> = {
  become: "become",
  become_user: "becomeUser",
  become_method: "becomeMethod",
  become_flags: "becomeFlags",
  become_exe: "becomeExe",
  sudo: "become",
  sudo_user: "becomeUser",
  su: "become",
  su_user: "becomeUser",
  remote_user: "remoteUser",
  connection: "connection",
  port: "port",
  check_mode: "checkMode",
  diff: "diff",
  no_log: "noLog",
  ignore_errors: "ignoreErrors",
  ignore_unreachable: "ignoreUnreachable",
  any_errors_fatal: "anyErrorsFatal",
  throttle: "throttle",
  timeout: "timeout",
  run_once: "runOnce",
  delegate_to: "delegateTo",
  delegate_facts: "delegateFacts",
  debugger: "debugger",
};
const booleanKeywords: ReadonlySet<NodeKey> = new Set<NodeKey>([
  "become",
  "checkMode",
  "diff",
  "noLog",
  "ignoreErrors",
  "ignoreUnreachable",
  "anyErrorsFatal",
  "runOnce",
  "delegateFacts",
]);
const shapedKeywords = ["vars", "module_defaults", "environment", "tags", "when", "collections"];

export const inheritedKeywords: readonly string[] = [...Object.keys(nodeKeywords), ...shapedKeywords];
const known: ReadonlySet<string> = new Set(inheritedKeywords);

export const isInheritableKeyword = (key: string): boolean => known.has(key);

export function isInvalidBooleanKeyword(entry: MapEntry): boolean {
  const plain = ownEntry(nodeKeywords, keyOf(entry));
  return plain !== undefined && booleanKeywords.has(plain) && !isBooleanOrTemplate(entry.value);
}

export function readInherited(map: MapNode, context?: LoadContext): InheritableKeywords {
  const found: Mutable<InheritableKeywords> = { tags: [], when: [] };
  for (const entry of map.entries) readOne(found, entry, context);
  return found;
}

function readOne(found: Mutable<InheritableKeywords>, entry: MapEntry, context?: LoadContext): void {
  const key = keyOf(entry);
  const { value } = entry;
  const plain = ownEntry(nodeKeywords, key);
  if (plain !== undefined) {
    if (booleanKeywords.has(plain)) checkBooleanKeyword(key, value);
    found[plain] = value;
    if (key === "su") found.becomeMethod = textNode("su", value.span);
  } else if (key === "vars") found.vars = readVars("vars", value, context?.options.mergesMaps);
  else if (key === "module_defaults") found.moduleDefaults = readMaps("module_defaults", value);
  else if (key === "environment") found.environment = readOneOrMany(value);
  else if (key === "tags") found.tags = readTags(value, context?.options.warn);
  else if (key === "when") found.when = readConditions("when", value);
}
