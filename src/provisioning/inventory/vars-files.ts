/**
 * Finds group_vars/ and host_vars/ files next to an inventory or playbook as Ansible does, and reads them with source
 * locations.
 */

import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { isErrorOf, ProvisionError } from "../../base/errors/errors.ts";
import type { Warn } from "../../base/errors/warn.ts";
import { readBounded } from "../../base/files/read-bounded.ts";
import { statPath } from "../../base/files/stat-path.ts";
import type { ParseText } from "../parsing/caching-parser.ts";
import { type DecryptText, decodeSourceFile, isVaultText } from "../parsing/decode-source-file.ts";
import type { SourceNode } from "../parsing/node.ts";
import { parseYaml } from "../parsing/parse-yaml.ts";
import { redactIfSecret } from "../parsing/redact-source.ts";
import { keyText } from "../parsing/to-plain.ts";
import { defaultVarsExtensions, varsFilesIn } from "../parsing/vars-files-in.ts";
import type { VarsFile } from "./inventory.ts";
import { inventoryError } from "./inventory-errors.ts";

export type VarsKind = "group_vars" | "host_vars";

/**
 * A group_vars/ or host_vars/ file that cannot be decrypted. Ansible uses a different exit code for it than for other
 * files.
 */
export class UndecryptableVarsFileError extends ProvisionError {}

export interface VarsReadOptions {
  readonly decrypt?: DecryptText | undefined;
  readonly warn?: Warn | undefined;
  /** A replacement parser, such as a caching one for callers that read the same files repeatedly. */
  readonly parse?: ParseText;
}

/**
 * A directory that may hold group_vars/ and host_vars/. Each name is looked up once, on first use, because a task may
 * write the files for a later play's hosts.
 */
export class VarsDirectory {
  readonly #directory: string;
  readonly #reading: VarsReadOptions;
  readonly #endings: readonly string[];
  readonly #read = new Map<string, readonly VarsFile[]>();

  constructor(directory: string, reading: VarsReadOptions = {}, endings = defaultVarsExtensions) {
    this.#endings = endings.map((ending) => (ending.includes(".") ? ending : `.${ending}`));
    this.#directory = directory;
    this.#reading = reading;
  }

  read(kind: VarsKind, name: string): readonly VarsFile[] {
    const key = `${kind}/${name}`;
    const known = this.#read.get(key);
    if (known !== undefined) return known;
    const isDirectory = statPath(join(this.#directory, kind))?.isDirectory() === true;
    const paths = isDirectory ? findVarsFiles(this.#directory, kind, name, this.#endings) : [];
    const files = paths.map((path) => {
      try {
        return readVarsFile(path, this.#reading);
      } catch (error) {
        throw isErrorOf(error, "vault-locked") ? new UndecryptableVarsFileError(error, error.also) : error;
      }
    });
    this.#read.set(key, files);
    return files;
  }
}

/** The files below `directory` that hold the variables of one group or host, lowest precedence first. */
export function findVarsFiles(
  directory: string,
  kind: VarsKind,
  name: string,
  endings = defaultVarsExtensions,
): readonly string[] {
  if (name.startsWith("/") || name.split("/").includes("..")) return [];
  const base = join(directory, kind, name);
  const [first, second] = ["", ...endings].map((ending) => base + ending).filter((path) => existsSync(path));
  if (first === undefined) return [];
  if (second !== undefined)
    throw new ProvisionError({
      code: "bad-inventory",
      action: `read the variables of ${name}`,
      state: `"${second}" would be ignored, because "${first}" exists`,
      fix: `merge them, or keep both as files in the directory "${base}"`,
    });
  return statSync(first).isDirectory() ? varsFilesIn(first, endings) : [first];
}

/** Reads one variables file, which must be a mapping or empty. */
export function readVarsFile(path: string, { decrypt, warn, parse }: VarsReadOptions = {}): VarsFile {
  const text = decryptedText(decodeSourceFile(readBounded(path), path), path, decrypt);
  const root = parse?.(text, path) ?? parseYaml(text, path, warn);
  const vars = new Map<string, SourceNode>();
  if (root.kind === "scalar" && root.value === null) return { path, vars };
  if (root.kind === "list" && root.items.length === 0) return { path, vars };
  if (root.kind !== "map") {
    throw new ProvisionError({
      code: "bad-yaml",
      action: `read variables from "${path}"`,
      state: `the file contains ${root.kind === "list" ? "a list" : "text"}`,
      span: redactIfSecret(root).span,
      why: "a variables file must be a mapping (name: value)",
      fix: mapFix(redactIfSecret(root)),
    });
  }
  for (const { key, value } of root.entries) vars.set(keyText(key), value);
  return { path, vars };
}

function mapFix(root: SourceNode): string {
  const text = root.kind === "scalar" ? String(root.value) : "";
  const [, name, value] = /^(\w+) *= *(\S+)/.exec(text) ?? [];
  if (name !== undefined) return `write "${name}: ${value}"`;
  return root.kind === "list"
    ? 'write "name: value" instead of "- name: value"'
    : 'write one "name: value" per line';
}

function decryptedText(text: string, path: string, decrypt: DecryptText | undefined): string {
  if (!isVaultText(text)) return text;
  const span = { file: path, line: 1, column: 1 };
  if (decrypt !== undefined) return decrypt(text, span);
  throw inventoryError(path, span, "the file is encrypted, and no vault password was provided", {
    fix: "add --vault-password-file FILE or --ask-vault-pass",
  });
}
