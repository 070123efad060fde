/** Parses `-e` in its three forms: name=value pairs, a JSON or YAML mapping, and @file. Later values win. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { ProvisionError, type Span } from "../../base/errors/errors.ts";
import { missingFileHint } from "../../base/errors/missing-file-hint.ts";
import type { Warn } from "../../base/errors/warn.ts";
import { expandHome } from "../../base/files/expand-home.ts";
import { readVarsFile } from "../../provisioning/inventory/vars-files.ts";
import type { DecryptText } from "../../provisioning/parsing/decode-source-file.ts";
import type { SourceNode } from "../../provisioning/parsing/node.ts";
import { parseYaml } from "../../provisioning/parsing/parse-yaml.ts";
import { splitKeyValues } from "../../provisioning/parsing/split-key-values.ts";
import { mergeVariablesInto } from "../../provisioning/vars/merge-maps.ts";
import type { Variable } from "../../provisioning/vars/variable.ts";
import { badUsage } from "./parse-options.ts";

export const extraVarsLayer = "extra vars (-e)";

const place: Span = { file: "--extra-vars", line: 1, column: 1 };

interface ExtraVarsOptions {
  /** Decrypts files that are vault-encrypted as a whole. */
  readonly decrypt?: DecryptText | undefined;
  readonly warn?: Warn;
  readonly mergesMaps?: boolean;
}

export function readExtraVars(
  texts: readonly string[],
  cwd: string,
  { decrypt, warn, mergesMaps }: ExtraVarsOptions = {},
): ReadonlyMap<string, Variable> {
  const vars = new Map<string, Variable>();
  for (const text of texts) {
    for (const [name, node] of readOne(text.trim(), cwd, decrypt, warn)) {
      const origin = { layer: extraVarsLayer, span: node.span };
      mergeVariablesInto(vars, [[name, { kind: "template", node, origin }]], mergesMaps);
    }
  }
  return vars;
}

function readOne(
  text: string,
  cwd: string,
  decrypt?: DecryptText,
  warn?: Warn,
): Iterable<[string, SourceNode]> {
  if (text === "") return [];
  if (text.startsWith("@")) {
    const file = resolve(cwd, expandHome(text.slice(1)));
    if (!existsSync(file)) throw missing(file);
    return readVarsFile(file, { decrypt, warn }).vars;
  }
  if (/^[{[]/.test(text)) return membersOf(parseYaml(text, place.file, warn), text);
  return pairsOf(text);
}

/** Splits `key=value` pairs as Ansible does: quotes around a whole value are removed, and braces are not split. */
function pairsOf(text: string): [string, SourceNode][] {
  const split = splitKeyValues(text);
  if ("problem" in split) {
    const what = split.problem === "open-quote" ? "an unclosed quote" : "unclosed braces";
    // Omit the values from the message: a secret that cannot be parsed cannot be masked.
    throw badUsage(`-e "${/^\w+=/.exec(text)?.[0] ?? ""}…" has ${what}`);
  }
  if (split.rest !== "" && split.pairs.length > 0) {
    // Omit the stray text from the message: it may be the second half of a password.
    throw badUsage(
      "-e has words that are not name=value",
      "a space ends a value, so the value before them would be cut short",
      `quote it: -e 'name="two words"'`,
    );
  }
  if (split.rest !== "") {
    // Reject text that has no name=value pair. Ansible would ignore it and run without the intended values.
    throw badUsage(
      `-e "${text}" is not in name=value format`,
      '-e takes name=value, {"name": …} or @file',
      suggestExtraVars(text),
    );
  }
  return split.pairs.map(({ key, value }) => [key, { kind: "scalar", value, span: place }]);
}

function suggestExtraVars(text: string): string {
  const [word = ""] = text.split(/\s+/);
  if (/\.(?:ya?ml|json)$/.test(word)) return `-e @${word}`;
  const [, name, value] = /^(\w+): *(\S.*)$/.exec(text) ?? [];
  if (name !== undefined) return `-e '${name}=${value}'`;
  return `-e '${/^\w+$/.test(word) ? `${word}=…` : '{"name": "value"}'}'`;
}

const missing = (file: string): ProvisionError =>
  new ProvisionError({
    code: "missing-file",
    action: `read variables from "${file}"`,
    state: "file not found",
    why: "-e @FILE reads a YAML or JSON file",
    fix: missingFileHint(file, [file]),
  });

function membersOf(node: SourceNode, shown: string): [string, SourceNode][] {
  if (node.kind === "map") return node.entries.map(({ key, value }) => [String(key.value), value]);
  throw badUsage(`-e "${shown}" is not a mapping`, "-e takes name: value pairs");
}
