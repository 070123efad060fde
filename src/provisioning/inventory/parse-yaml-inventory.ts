import { ErrorCollector } from "../../base/errors/errors.ts";
import type { Warn } from "../../base/errors/warn.ts";
import { closestMatch } from "../../base/text/closest-match.ts";
import type { MapEntry, MapNode, SourceNode } from "../parsing/node.ts";
import { isNull } from "../parsing/node.ts";
import { keyText } from "../parsing/to-plain.ts";
import { expandHostEntry } from "./host-names.ts";
import type { InventoryBuilder } from "./inventory-builder.ts";
import { inventoryError } from "./inventory-errors.ts";
import { inventoryLimits } from "./limits.ts";

const sections = ["hosts", "children", "vars"] as const;

/** Parses a YAML inventory into `builder`: groups with `hosts`, `children` and `vars`. */
export function parseYamlInventory(
  root: SourceNode,
  file: string,
  builder: InventoryBuilder,
  warn?: Warn,
): void {
  if (root.kind !== "map") {
    throw inventoryError(file, root.span, "the file defines no groups", {
      why: "a YAML inventory is a mapping of groups, usually starting with all:, each with hosts:, children: or vars:",
      fix:
        root.kind === "list"
          ? `pass the playbook after the inventory: provision INVENTORY ${file.split("/").at(-1)}`
          : "start the file with all:",
    });
  }
  const reading = { file, builder, warn, errors: new ErrorCollector() };
  const hasGroups = root.entries.some(({ value }) => value.kind === "map");
  for (const entry of root.entries) {
    if (reading.errors.errors.length >= inventoryLimits.errors) break;
    if (hasGroups && isIgnorableScalar(entry.value))
      warn?.(`skipping "${keyText(entry.key)}": not a valid group definition`, entry.key.span);
    else reading.errors.attempt(() => readGroup(entry, reading));
  }
  reading.errors.throwIfAny();
}

/** Ansible skips any unknown entry. Provision skips only scalars, because a list or a mapping may hold hosts. */
const isIgnorableScalar = (node: SourceNode): boolean => node.kind === "scalar" && !isNull(node);

const isEmpty = (node: SourceNode): boolean =>
  node.kind === "list" ? node.items.length === 0 : node.kind === "scalar" && !node.value;

interface YamlInventoryContext {
  readonly file: string;
  readonly builder: InventoryBuilder;
  readonly errors: ErrorCollector;
  readonly warn: Warn | undefined;
}

function readGroup({ key, value }: MapEntry, reading: YamlInventoryContext): void {
  const { file, builder, errors } = reading;
  const name = keyText(key);
  if (typeof key.value !== "string") {
    throw inventoryError(file, key.span, `the group name ${name} is not a string`, {
      fix: `write "${name}":`,
    });
  }
  builder.addGroup(name, key.span);
  if (isEmpty(value)) return;
  if (value.kind !== "map") {
    throw inventoryError(file, value.span, `group "${name}" is a ${value.kind}`, {
      why: "a group must be a mapping with hosts:, children: or vars:",
    });
  }
  for (const section of value.entries) errors.attempt(() => readSection(name, section, reading));
}

function readSection(group: string, { key, value }: MapEntry, reading: YamlInventoryContext): void {
  const { file, errors } = reading;
  const section = sections.find((each) => each === keyText(key));
  if (section === undefined) {
    const near = closestMatch(keyText(key), sections);
    // A plain word, such as "description", is rather a note than a variable.
    if (keyText(key).includes("_") && isIgnorableScalar(value))
      throw inventoryError(
        file,
        key.span,
        `the variable "${keyText(key)}" in group "${group}" has no effect`,
        {
          fix: 'indent it under "vars:"',
        },
      );
    if (near === undefined && isIgnorableScalar(value)) {
      const passed = `skipping "${keyText(key)}" in group "${group}": group variables belong under "vars:"`;
      reading.warn?.(passed, key.span);
      return;
    }
    throw inventoryError(file, key.span, `unknown key "${keyText(key)}" in group "${group}"`, {
      why: "a group must be a mapping with hosts:, children: or vars:",
      fix: near === undefined ? 'if this is a host, indent it under "hosts:"' : `write "${near}:"`,
    });
  }
  if (isEmpty(value)) return;
  for (const entry of sectionMap(group, section, value, file).entries) {
    if (errors.errors.length >= inventoryLimits.errors || reading.builder.hasTooManyHosts) return;
    errors.attempt(() => readEntry(group, section, entry, reading));
  }
}

function readEntry(
  group: string,
  section: (typeof sections)[number],
  entry: MapEntry,
  reading: YamlInventoryContext,
): void {
  const name = keyText(entry.key);
  if (section === "vars") reading.builder.setGroupVar(group, name, entry.value);
  else if (section === "hosts") readHost(group, entry, reading);
  else {
    readGroup(entry, reading);
    reading.builder.addChild(group, name, entry.key.span);
  }
}

function sectionMap(group: string, section: string, value: SourceNode, file: string): MapNode {
  if (value.kind === "map") return value;
  if (value.kind === "scalar" && typeof value.value === "string" && section !== "vars") {
    const nothing: SourceNode = { kind: "scalar", value: null, span: value.span };
    return { kind: "map", entries: [{ key: value, value: nothing }], span: value.span };
  }
  throw inventoryError(file, value.span, `"${section}" of group "${group}" is a ${value.kind}`, {
    why: `"${section}" must be a mapping`,
    fix: value.kind === "list" && section !== "vars" ? 'write "name:" instead of "- name"' : undefined,
  });
}

function readHost(group: string, { key, value }: MapEntry, { file, builder }: YamlInventoryContext): void {
  if (typeof key.value !== "string") {
    throw inventoryError(file, key.span, `the host name ${keyText(key)} is not a string`, {
      fix: `write "${keyText(key)}":`,
    });
  }
  const variables = value.kind === "map" ? value.entries : [];
  const { names, port } = expandHostEntry(
    key.value,
    key.span,
    variables.map((each) => keyText(each.key)),
  );
  if (!isEmpty(value) && value.kind !== "map") {
    throw inventoryError(
      file,
      value.span,
      `host "${key.value}" is ${value.kind === "list" ? "a list" : "text"}`,
      {
        why: "a host entry must be empty or a mapping of variables",
        fix: key.value.startsWith("ansible_")
          ? "indent the variable under its host, or move it under vars:"
          : `write "${key.value}:", with name: value below it`,
      },
    );
  }
  builder.addHosts({ names, port, group, file, span: key.span });
  for (const name of names) {
    for (const variable of variables) builder.setHostVar(name, keyText(variable.key), variable.value);
  }
}
