import { isUtf8 } from "node:buffer";
import { constants } from "node:fs";
import { access, readdir, readFile } from "node:fs/promises";
import { basename, dirname, extname, join, resolve } from "node:path";
import { isErrorOf, ProvisionError, type Span } from "../../base/errors.ts";
import { nearest } from "../../base/nearest.ts";
import { statPath } from "../../base/stat-path.ts";
import type { Warn } from "../../base/warn.ts";
import { isNull, type SourceNode } from "../source/node.ts";
import { parseYaml } from "../source/parse-yaml.ts";
import type { DecryptText } from "../source/readable-text.ts";
import { isVaultText, readableText } from "../source/readable-text.ts";
import type { Variable } from "../vars/variable.ts";
import type { VaultSecret } from "../vars/vault/vault.ts";
import { hostNames } from "./host-names.ts";
import type { Inventory } from "./inventory.ts";
import { InventoryBuilder } from "./inventory-builder.ts";
import { inventoryError } from "./inventory-errors.ts";
import { limits } from "./limits.ts";
import { parseIni } from "./parse-ini.ts";
import { parseYamlInventory } from "./parse-yaml-inventory.ts";
import { isHandedPipe, readPipe } from "./read-pipe.ts";
import { readToml } from "./read-toml.ts";
import { canAskPlugins, offerToPlugins, runInventoryPlugin, runInventoryScript } from "./run-script.ts";
import {
  type Formats,
  hasYamlEnding,
  isForTasks,
  isOfOtherKind,
  isOtherYaml,
  whyDisabled,
} from "./stray-files.ts";

export interface LoadInventoryOptions extends Formats {
  /** Relative sources start here. Default: the process' folder. */
  readonly cwd?: string;
  readonly decrypt?: DecryptText;
  /** Is told the values of an encrypted INI file. Those of YAML are found when the vault is opened. */
  readonly noteSecret?: (value: SourceNode) => void;
  /** For inventory plugins, which open vaults themselves. */
  readonly vaultSecrets?: readonly VaultSecret[];
  /** Inventory plugins may lie in `inventory_plugins/` and `collections/` of these. */
  readonly pluginFolders?: readonly string[];
  /** `any_unparsed_is_failed` */
  readonly refusesUnread?: boolean;
  /** Of the enabled plugins, those that take no file that does not name them. */
  readonly needsPluginKey?: (plugin: string) => boolean;
  /** Plugins do not answer from their caches, and fill them anew. */
  readonly isFresh?: boolean;
  /** For plugins with `use_extra_vars`. */
  readonly extraVars?: ReadonlyMap<string, Variable>;
  readonly warn?: Warn | undefined;
  /** What is no letter, digit or _ in the name of a group becomes _. */
  readonly validGroupNames?: boolean;
  /** Of a variable that a host or group is given twice: see vars/merge-maps.ts. */
  readonly mergesMaps?: boolean;
  /** Of the files in a folder that are passed over, instead of the usual ones. */
  readonly ignoredEndings?: readonly string[] | undefined;
  readonly ignoredPatterns?: readonly RegExp[];
  readonly varsFiles?: Inventory["varsFiles"];
  /** Is given the error of a sole folder without an inventory, which is then not thrown. */
  readonly onEmpty?: ((error: ProvisionError) => void) | undefined;
  /** Programs and plugins are passed over: who waits for an answer at once does not wait for a cloud. */
  readonly filesOnly?: boolean;
}

/**
 * Reads every `-i` in order: INI, YAML, a folder of them, an executable that prints JSON, or "host1,host2,".
 * `Inventory.sources` holds absolute paths (host lists as they are).
 */
export async function loadInventory(
  sources: readonly string[],
  options: LoadInventoryOptions = {},
): Promise<Inventory> {
  const builder = new InventoryBuilder(options.validGroupNames, options.mergesMaps);
  const resolved: string[] = [];
  for (const source of sources) {
    // An unset variable. As a path it would be the whole project, with all its stages and scripts.
    if (source === "") throw inventoryError(source, undefined, "the path is empty", { fix: "-i FILE" });
    const path = resolve(options.cwd ?? process.cwd(), source);
    const kind = kindOf(path);
    if (kind === "missing" && source.includes(",")) {
      readHostList(source, builder);
      resolved.push(source);
      continue;
    }
    if (kind === "missing") throw await missing(source, path);
    if (kind !== "folder") await readSource(path, builder, options);
    else if (sources.length === 1) await readSoleFolder(path, builder, options);
    else await readFolder(path, builder, options, 0);
    resolved.push(path);
  }
  const { warn, varsFiles, validGroupNames, mergesMaps } = options;
  return { ...builder.build(resolved, warn), varsFiles, validGroupNames, mergesMaps };
}

type Kind = "missing" | "folder" | "file";

function kindOf(path: string): Kind {
  const found = statPath(path);
  if (found === undefined) return "missing";
  if (found.isDirectory()) return "folder";
  if (found.isFile() || path === "/dev/null" || isHandedPipe(path)) return "file";
  throw inventoryError(path, undefined, "the path is a pipe, a socket or a device", {
    why: "an inventory must be readable more than once, because it can be refreshed during a run",
    fix: "save the inventory to a file, or pass the script that generates it",
  });
}

async function missing(source: string, path: string): Promise<ProvisionError> {
  const siblings = await readdir(dirname(path)).catch(() => []);
  const near = nearest(basename(path), siblings);
  return new ProvisionError({
    code: "missing-file",
    action: `read inventory "${source}"`,
    state: "no such file or directory",
    why: "an inventory is a file, a directory or a comma-separated list of hosts",
    fix:
      near === undefined
        ? `if this is a host name, add a trailing comma: "${source},"`
        : `write "${join(dirname(source), near)}"`,
  });
}

function readHostList(list: string, builder: InventoryBuilder): void {
  for (const item of list.split(",")) {
    const name = item.trim();
    if (name === "") continue;
    const span: Span = {
      file: list,
      line: 1,
      column: list.indexOf(item) + 1,
      length: name.length,
      sourceLine: list,
    };
    const { names, port } = hostNames(name, span);
    builder.addHosts({ names, port, group: "ungrouped", file: list, span });
    // For plugins behind it. Ansible reads no ranges in a list.
    builder.sources.push(`${names.join()},`);
  }
}

const ignoredNames = new Set(["host_vars", "group_vars", "vars_plugins"]);
const usuallyIgnored = ".pyc .pyo .swp .bak ~ .rpm .md .txt .rst .orig .ini .cfg .retry".split(" ");
export const ignoredByNewer: readonly string[] = usuallyIgnored.filter((ending) => ending !== ".ini");

/** Not worth a warning, unlike those of stray-files.ts. */
const neverInventories = new Set(["README", "LICENSE", "Makefile", "Vagrantfile"]);

const isIgnored = (name: string, { ignoredEndings, ignoredPatterns = [] }: LoadInventoryOptions): boolean =>
  neverInventories.has(name) ||
  (ignoredEndings ?? usuallyIgnored).some((ending) => name.endsWith(ending)) ||
  ignoredPatterns.some((pattern) => pattern.test(name));

const namesIn = async (folder: string): Promise<readonly string[]> =>
  (await readdir(folder)).filter((name) => !name.startsWith(".") && !ignoredNames.has(name)).sort(byBytes);

/** Of a folder that nobody has named. What it holds may be stages, and a forgotten -i must not reach them all. */
export async function refuseUnclearFolder(folder: string, options: LoadInventoryOptions): Promise<void> {
  const names = (await namesIn(folder)).filter((name) => name.endsWith(".ini") || !isIgnored(name, options));
  if (names.length < 2) {
    const lack = await lackIn(folder, options);
    if (lack === undefined) return;
    throw lack;
  }
  const read = names.filter((name) => !isIgnored(name, options));
  const together = read.length < 2 ? "" : `, or -i ${basename(folder)} for ${read.join(" and ")}`;
  throw new ProvisionError({
    code: "bad-inventory",
    action: "choose an inventory",
    state: `no inventory was specified, and ${basename(folder)}/ contains several: ${names.join(", ")}`,
    why: "they may be separate environments, such as staging and production",
    fix: `use -i ${basename(folder)}/NAME to select one${together}`,
  });
}

/** A folder may be there for its group_vars alone: beside other sources, or for plays on localhost. */
async function lackIn(folder: string, options: LoadInventoryOptions): Promise<ProvisionError | undefined> {
  const names = await namesIn(folder);
  if (names.some((name) => !isIgnored(name, options))) return undefined;
  const ignored = names.find((name) => name.endsWith(".ini")) ?? names[0];
  if (ignored === undefined && [...ignoredNames].some((name) => statPath(join(folder, name)) !== undefined))
    return undefined;
  return inventoryError(folder, undefined, "the directory contains no inventory", {
    why: "as in Ansible, files with extensions such as .ini, .cfg, .txt and .md are skipped in an inventory directory",
    fix:
      ignored === undefined
        ? `create an inventory at ${join(folder, "hosts")}`
        : `specify the file: -i ${join(folder, ignored)}`,
  });
}

/** Since 2.19 Ansible reads .ini files of a folder. One that is all there is can only be meant; several may be stages. */
async function readSoleFolder(
  folder: string,
  builder: InventoryBuilder,
  options: LoadInventoryOptions,
): Promise<void> {
  const ignoredEndings = options.ignoredEndings ?? ignoredByNewer;
  const [name, other] = (await namesIn(folder)).filter(
    (each) => !isIgnored(each, { ...options, ignoredEndings }),
  );
  if (name?.endsWith(".ini") && other === undefined)
    return readFolder(folder, builder, { ...options, ignoredEndings }, 0);
  let lack = await lackIn(folder, options);
  if (lack === undefined) {
    await readFolder(folder, builder, options, 0);
    const [stray] = builder.strays;
    if (stray === undefined || builder.sources.length > 0) return;
    lack = inventoryError(folder, undefined, "the directory contains no inventory", {
      why: "every file in the directory was skipped",
      fix: `create an inventory at ${join(folder, "hosts")}, or specify a file: -i ${stray}`,
    });
  }
  if (options.onEmpty === undefined) throw lack;
  options.onEmpty(lack);
}

async function readFolder(
  folder: string,
  builder: InventoryBuilder,
  options: LoadInventoryOptions,
  depth: number,
): Promise<void> {
  if (depth > limits.folderDepth)
    throw inventoryError(folder, undefined, "the directories are nested too deeply");
  const read = (await namesIn(folder)).filter((name) => !isIgnored(name, options));
  if (read.length === 0 && depth === 0)
    options.warn?.(`the inventory directory "${folder}" defines no hosts`, undefined);
  for (const name of read) {
    const path = join(folder, name);
    const kind = kindOf(path);
    if (kind === "folder") await readFolder(path, builder, options, depth + 1);
    else if (kind === "file" && isForTasks(folder, depth) && !(await isInventory(path, options)))
      options.warn?.(`skipping "${path}": if it is an inventory, specify it with -i`, undefined);
    else if (kind === "file")
      await readFound(path, builder, options).catch((error) => refuseAsStray(error, name));
    else throw inventoryError(path, undefined, "the file is a broken symlink");
  }
}

async function readFound(
  file: string,
  builder: InventoryBuilder,
  options: LoadInventoryOptions,
): Promise<void> {
  const whyNot = await readSource(file, builder, { ...options, mayBeStray: canAskPlugins(options) });
  if (whyNot === undefined) return;
  if (options.refusesUnread)
    throw inventoryError(file, undefined, whyNot, { why: "any_unparsed_is_failed is set" });
  builder.strays.push(file);
  options.warn?.(`skipping "${file}": ${whyNot}`, undefined);
}

/** Tried aside, or the lines of a key would stay as hosts. A program there is meant for the hosts, and is not run. */
async function isInventory(file: string, { decrypt, yamlEndings }: LoadInventoryOptions): Promise<boolean> {
  const aside = new InventoryBuilder();
  try {
    await readSource(file, aside, { decrypt, yamlEndings, filesOnly: true, mayBeStray: true });
    return aside.sources.length > 0;
  } catch (error) {
    if (error instanceof ProvisionError) return false;
    throw error;
  }
}

/** Nobody has named a file of a folder, so it may be no inventory at all. */
function refuseAsStray(error: unknown, name: string): never {
  if (!isErrorOf(error, "bad-inventory")) throw error;
  const pattern = `^${name.replace(/[^\w-]/g, ".")}$`;
  const stray = `if the file is not an inventory, set ignore_patterns = ${pattern} under [inventory] in ansible.cfg`;
  const fix = error.fix === undefined ? stray : `${error.fix}; ${stray}`;
  throw new ProvisionError({ ...error, fix, cause: error.cause }, error.also);
}

const byBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));

interface SourceOptions extends LoadInventoryOptions {
  /** In a folder. A file that is named is meant, and is never passed over. */
  readonly mayBeStray?: boolean;
}

/** Why the file is passed over, if it is. */
type WhyNot = string | undefined;

async function readSource(file: string, builder: InventoryBuilder, options: SourceOptions): Promise<WhyNot> {
  const bytes = isHandedPipe(file) ? readPipe(file) : await readWhole(file);
  const isProgram =
    bytes.subarray(0, 2).toString("latin1") === "#!" || bytes.subarray(0, 4).toString("latin1") === "\x7fELF";
  if (isProgram && options.filesOnly === true) return undefined;
  const whyNot = isProgram
    ? await readProgram(file, builder, options)
    : await readText(file, withReadableComments(bytes), builder, options);
  if (whyNot === undefined) builder.sources.push(file);
  return whyNot;
}

/** A program or a skipped file may exceed `limits.fileBytes`, so only Node's own limit applies here. */
const readWhole = (file: string): Promise<Buffer> =>
  readFile(file).catch((error: NodeJS.ErrnoException) => {
    throw error.code === "ERR_FS_FILE_TOO_LARGE" ? tooLarge(file) : error;
  });

const tooLarge = (file: string): ProvisionError =>
  inventoryError(file, undefined, "the file is too large", {
    why: `the limit for an inventory file is ${limits.fileBytes / 1_000_000} MB`,
    fix: "move variables to group_vars/ or host_vars/",
  });

async function readProgram(file: string, builder: InventoryBuilder, options: SourceOptions): Promise<WhyNot> {
  const disabled = options.mayBeStray && whyDisabled("script", options);
  if (disabled) return disabled;
  await refuseUnlessExecutable(file);
  await runInventoryScript(file, builder);
  return undefined;
}

async function readText(
  file: string,
  bytes: Buffer,
  builder: InventoryBuilder,
  options: SourceOptions,
): Promise<WhyNot> {
  const { mayBeStray, filesOnly } = options;
  if (!filesOnly && (await offerToPlugins(file, builder.sources, builder, options))) return undefined;
  if (mayBeStray && isOfOtherKind(file, bytes, options))
    return "its name and file type do not match an inventory format";
  if (bytes.length > limits.fileBytes) throw tooLarge(file);
  const written = readableText(bytes, file);
  const text = clearText(written, file, options.decrypt);
  const format = extname(file) === ".toml" ? "toml" : "ini";
  if (format === "ini" && isYaml(text, file)) return readYaml(file, text, builder, options);
  const disabled = mayBeStray && whyDisabled(format, options);
  if (disabled) return disabled;
  const onValue = isVaultText(written) ? options.noteSecret : undefined;
  if (format === "ini")
    parseIni(text, file, builder, { onValue, mayLackGroups: mayBeStray && !options.refusesUnread });
  else if (!filesOnly) parseYamlInventory(await readToml(text, file), file, builder);
  return undefined;
}

async function readYaml(
  file: string,
  text: string,
  builder: InventoryBuilder,
  options: SourceOptions,
): Promise<WhyNot> {
  const { mayBeStray, filesOnly, warn } = options;
  if (mayBeStray && !hasYamlEnding(file, options))
    return `${extname(file)} is not an enabled extension for YAML inventories`;
  const node = parseYaml(text, file, warn);
  if (isPluginSetup(node)) {
    if (!filesOnly) await runInventoryPlugin(file, builder.sources, builder, options);
    return undefined;
  }
  const whyNot =
    mayBeStray && (isOtherYaml(file, node) ? "the file defines no groups" : whyDisabled("yaml", options));
  if (whyNot) return whyNot;
  if (isNull(node)) builder.doubt("this inventory is empty", node.span);
  else parseYamlInventory(node, file, builder, warn);
  return undefined;
}

/** A comment may be in any encoding. Its mark stays, so that lines keep their numbers. */
const withReadableComments = (bytes: Buffer): Buffer =>
  isUtf8(bytes) ? bytes : Buffer.from(bytes.toString("latin1").replace(/^([#;]).*/gm, "$1"), "latin1");

function clearText(text: string, file: string, decrypt: DecryptText | undefined): string {
  if (!isVaultText(text)) return text;
  const span: Span = { file, line: 1, column: 1 };
  if (decrypt !== undefined) return decrypt(text, span);
  throw inventoryError(file, span, "the file is encrypted, and no vault password was provided");
}

async function refuseUnlessExecutable(file: string): Promise<void> {
  try {
    await access(file, constants.X_OK);
  } catch (cause) {
    if (cause instanceof Error && "code" in cause && cause.code === "EACCES") {
      throw inventoryError(file, { file, line: 1, column: 1 }, "the file is a script but is not executable", {
        fix: `chmod +x ${file}`,
      });
    }
    throw cause;
  }
}

/** `plugin: amazon.aws.aws_ec2`. A group of that name would be a mapping. */
const isPluginSetup = (node: SourceNode): boolean =>
  node.kind === "map" &&
  node.entries.some(
    ({ key, value }) => key.value === "plugin" && value.kind === "scalar" && value.value !== null,
  );

function* contentLines(text: string): Generator<string> {
  for (const [line] of text.matchAll(/[^\n]+/g)) if (/^\s*[^\s#;]/.test(line)) yield line;
}

const hostLine = /^\w[\w.-]*(?::\d+)?(?:\s+\w+=|\s*$)/;

/**
 * By the ending; without one that says it, by the first line that counts. As in Ansible, INI may be called hosts.yml: a
 * section tells it then, or that each line is a host.
 */
function isYaml(text: string, file: string): boolean {
  const ending = extname(file);
  return ending !== ".ini" && looksLikeYaml(text, ending) && !isHostList(text);
}

/** Bare words alone may be anything. */
function isHostList(text: string): boolean {
  let hasAddressOrVariable = false;
  for (const line of contentLines(text)) {
    if (!hostLine.test(line)) return false;
    hasAddressOrVariable ||= /[.=]/.test(line);
  }
  return hasAddressOrVariable;
}

function looksLikeYaml(text: string, ending: string): boolean {
  const [first = ""] = contentLines(text);
  if ([".yml", ".yaml", ".json"].includes(ending) && !/^\[[\w.:-]+\]\s*$/m.test(text)) return true;
  // Not any "name: value": that may be a host with a blank before its port.
  if (/^(?:plugin|apiVersion|kind): /.test(first)) return true;
  return /^(?:---|\{|[^\s=[\]]+:(?:\s+[&{]|\s*(?:#.*)?$))/.test(first.trimEnd());
}
