/** Computes the candidates for shell completion. */
import { readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expandHome } from "../../../base/files/expand-home.ts";
import type { SourceNode } from "../../../provisioning/parsing/node.ts";
import type { NameKind } from "../../completion-cache.ts";
import type { CliIo, Command, HelpContent } from "../../io.ts";
import type { OptionSpec } from "../../options/parse-options.ts";
import { allRunOptions } from "../../options/run-options.ts";

export interface CompletionCandidate {
  readonly word: string;
  readonly about?: string | undefined;
}
export type CommandTable = Readonly<Record<string, { readonly summary: string; load(): Promise<Command> }>>;

/** The command line before the cursor, parsed as far as completion needs. */
interface PartialCommandLine {
  /** The command name; "run" if none was typed. */
  readonly verb: string;
  /** The command's positional arguments. */
  readonly args: readonly string[];
  /** Each option's values, in order. */
  readonly options: ReadonlyMap<string, readonly string[]>;
  /** The option whose value is being completed. */
  readonly pending: string | undefined;
  readonly typed: string;
}

/** Matches words that need no quoting in any shell. Other names are not offered. */
const unquoted = /^(?!#)[\w@%+=:,./#-]+$/;

export async function completeWords(
  words: readonly string[],
  io: CliIo,
  verbs: CommandTable,
): Promise<readonly CompletionCandidate[]> {
  const before = words.slice(0, -1);
  const word = words.at(-1) ?? "";
  if (before.includes("--")) return [];
  const [, name = "", value] = /^--([\w-]+)=(.*)$/.exec(word) ?? [];
  const line = readLine(value === undefined ? before : [...before, `--${name}`], value ?? word, verbs);
  // Host patterns and tags are lists. Only the last item is completed.
  const typed = isList(line) ? (/[^,:&!]*$/.exec(line.typed)?.[0] ?? "") : line.typed;
  const kept = word.slice(0, word.length - typed.length);
  try {
    const isOfFault = line.pending === "fault" && line.typed.includes(":");
    const found = isOfFault
      ? (await hostsAndGroups(line, io)).filter(({ about }) => about === "host")
      : await candidates({ ...line, typed }, before.length === 0, io, verbs);
    return found
      .filter((each) => unquoted.test(each.word) && each.word.startsWith(typed))
      .map((each) => ({ ...each, word: kept + each.word }));
  } catch {
    // Stay silent: an error message would corrupt the user's command line. The command itself reports inventory errors.
    return [];
  }
}

const runOptionNamed = (word: string): OptionSpec | undefined =>
  allRunOptions.find(
    ({ long, short, aliases = [] }) =>
      word === `-${short}` || [long, ...aliases].some((name) => word === `--${name}`),
  );

function readLine(before: readonly string[], typed: string, verbs: CommandTable): PartialCommandLine {
  const [first = ""] = before;
  const isVerb = Object.hasOwn(verbs, first);
  const args: string[] = [];
  const options = new Map<string, readonly string[]>();
  const add = (name: string, value: string) => options.set(name, [...(options.get(name) ?? []), value]);
  let pending: string | undefined;
  for (const word of isVerb ? before.slice(1) : before) {
    if (pending !== undefined) {
      add(pending, word);
      pending = undefined;
    } else if (word.startsWith("-")) {
      const [name = "", value] = word.split("=", 2);
      const spec = runOptionNamed(name);
      // `commandSpecificOptions` covers options that only one command has, such as --module-name.
      const long = spec?.long ?? commandSpecificOptions[name];
      if (value !== undefined && long !== undefined) add(long, value);
      else if (spec === undefined || spec.takes !== undefined) pending = long;
    } else args.push(word);
  }
  return { verb: isVerb ? first : "run", args, options, pending, typed };
}

const commandSpecificOptions: Readonly<Record<string, string>> = {
  "-m": "module-name",
  "--module-name": "module-name",
  "--host": "limit",
  "--fault": "fault",
  "--url": "url",
};

const isList = ({ verb, args, pending }: PartialCommandLine): boolean =>
  pending === undefined
    ? takesHosts.has(verb) && args.length === 0
    : ["limit", "tags", "skip-tags", "fault"].includes(pending);

const takesHosts: ReadonlySet<string> = new Set(["exec", "task", "decommission"]);
const takesInventory: ReadonlySet<string> = new Set(["run", "plan", "inventory", "forget", "rehearse"]);
const takesServices: ReadonlySet<string> = new Set(["restart", "start", "stop", "status", "logs"]);

const nameKinds: ReadonlyMap<string, NameKind> = new Map([
  ["app", "apps"],
  ["job", "jobs"],
  ["secret", "secrets"],
  ["volume", "volumes"],
  ["db", "databases"],
]);

/** Returns the completions for the current word. If there are none, the shell completes file names. */
async function candidates(
  line: PartialCommandLine,
  isFirst: boolean,
  io: CliIo,
  verbs: CommandTable,
): Promise<readonly CompletionCandidate[]> {
  const { verb, args, pending, typed } = line;
  if (pending === "inventory") return inventories(typed, io);
  if (pending === "limit") return await hostsAndGroups(line, io);
  if (pending === "tags" || pending === "skip-tags") return await tags(line, io);
  if (pending === "module-name") return await modules();
  if (pending === "fault") return await faults();
  if (pending !== undefined) return [];
  if (typed.startsWith("-")) return await optionsOf(line, io, verbs);
  if (isFirst) {
    const known = Object.entries(verbs).map(([word, { summary }]) => ({ word, about: summary }));
    return [...known, ...inventories(typed, io)];
  }
  if (verb === "logs" && typed.startsWith("/")) return await cachedNames(line, io, "apps");
  if (verb === "app" && args.length === 1 && ["releases", "rollback"].includes(args[0] ?? "")) {
    const apps = await cachedNames(line, io, "apps");
    const parents = new Set(apps.flatMap(({ word }) => /^(.+)\/[^/]+$/.exec(word)?.[1] ?? []));
    return [
      ...[...parents].map((word) => ({ word, about: "group" })),
      ...(args[0] === "rollback" ? apps : []),
    ];
  }
  const kind = verb === "db" && args[0] === "import" ? "apps" : nameKinds.get(verb);
  const takesName = args.length === 1 || (verb === "volume" && args.length > 1);
  if (
    kind !== undefined &&
    takesName &&
    !["list", "deploy"].includes(args[0] ?? "") &&
    !/^db (?:switchover|backup|verify)$/.test(`${verb} ${args[0]}`)
  )
    return await cachedNames(line, io, kind);
  if (takesServices.has(verb)) return await services();
  if (verb === "docs") return await modules();
  if (args.length > 0) return [];
  if (takesHosts.has(verb)) return await hostsAndGroups(line, io);
  return takesInventory.has(verb) ? inventories(typed, io) : await subcommandsOf(verb, io, verbs);
}

/** Offers files whose names look like inventories, and directories that may contain some. */
function inventories(typed: string, io: CliIo): readonly CompletionCandidate[] {
  const directory = typed.slice(0, typed.lastIndexOf("/") + 1);
  return readdirSync(resolve(io.cwd, directory), { withFileTypes: true })
    .filter((entry) => !entry.name.startsWith("."))
    .flatMap((entry) => {
      const looksLikeInventory = /\.ini$|^hosts$|^inventor/.test(entry.name);
      if (entry.isDirectory())
        return looksLikeInventory || typed !== "" ? [{ word: `${directory}${entry.name}/` }] : [];
      return looksLikeInventory ? [{ word: directory + entry.name, about: "inventory" }] : [];
    });
}

async function sourcesOf({ verb, args, options }: PartialCommandLine, io: CliIo): Promise<readonly string[]> {
  const given = options.get("inventory") ?? (takesInventory.has(verb) ? args.slice(0, 1) : []);
  // Shells pass the words unexpanded.
  if (given.length > 0) return given.map((each) => expandHome(each, io.env["HOME"] ?? "~"));
  if (verb === "rehearse") return [resolve(io.packageRoot, "inventory/rehearsal.ini")];
  const { defaultInventorySources } = await import("../../project/inventory-source.ts");
  const { readAnsibleConfig } = await import("../../../provisioning/config/ansible-config.ts");
  return defaultInventorySources(io, readAnsibleConfig(io, /inventory/));
}

async function hostsAndGroups(line: PartialCommandLine, io: CliIo): Promise<readonly CompletionCandidate[]> {
  const { loadInventory } = await import("../../../provisioning/inventory/load-inventory.ts");
  const { hosts, groups } = await loadInventory(await sourcesOf(line, io), { cwd: io.cwd, filesOnly: true });
  return [
    ...[...groups.keys()].map((word) => ({ word, about: "group" })),
    ...[...hosts.keys()].map((word) => ({ word, about: "host" })),
  ];
}

/** Offers only the tags in the playbooks themselves. Loading their roles would be too slow for completion. */
async function tags(line: PartialCommandLine, io: CliIo): Promise<readonly CompletionCandidate[]> {
  const { defaultPlaybook } = await import("../../project/default-playbook.ts");
  const { parseYaml } = await import("../../../provisioning/parsing/parse-yaml.ts");
  const given = line.options.has("inventory") ? line.args : line.args.slice(1);
  const files = given.length > 0 ? given : [defaultPlaybook(io, { sources: await sourcesOf(line, io) })];
  const found = files.flatMap((file) => {
    const path = resolve(io.cwd, file);
    return tagsIn(parseYaml(readFileSync(path, "utf8"), path));
  });
  return [...new Set(found)].map((word) => ({ word }));
}

function tagsIn(node: SourceNode): readonly string[] {
  if (node.kind === "scalar") return [];
  if (node.kind === "list") return node.items.flatMap(tagsIn);
  return node.entries.flatMap(({ key, value }) => {
    if (key.value !== "tags") return tagsIn(value);
    const nodes = value.kind === "list" ? value.items : [value];
    return nodes.flatMap((each) => (each.kind === "scalar" ? String(each.value).split(/\s*,\s*/) : []));
  });
}

async function services(): Promise<readonly CompletionCandidate[]> {
  const known = (await import("../../../cluster/services/services.ts")).services;
  return known.map(({ name, summary }) => ({ word: name, about: summary }));
}

async function cachedNames(
  { verb, options, typed }: PartialCommandLine,
  io: CliIo,
  kind: NameKind,
): Promise<readonly CompletionCandidate[]> {
  const { readCachedCompletionNames: knownNames, marathonUrl } = await import("../../completion-cache.ts");
  const given = options.get("inventory")?.at(-1);
  const inventory = given && expandHome(given, io.env["HOME"] ?? "~");
  const url = nameKinds.has(verb)
    ? marathonUrl(io, { url: options.get("url")?.at(-1), inventory })
    : undefined;
  // `provision app` also accepts an id without the leading slash.
  const from = kind === "apps" && /^[^/]/.test(typed) ? 1 : 0;
  return knownNames(io, { url, inventory }, kind).map((id) => ({
    word: id.slice(from),
    about: kind.slice(0, -1),
  }));
}

async function faults(): Promise<readonly CompletionCandidate[]> {
  const { faultKinds } = await import("../../../cluster/rehearsal/fault.ts");
  return faultKinds.map((kind) => ({ word: `${kind}:` }));
}

async function modules(): Promise<readonly CompletionCandidate[]> {
  const { moduleNames } = await import("../../../provisioning/modules/index.ts");
  return moduleNames.map((word) => ({ word }));
}

async function optionsOf(
  { verb, args }: PartialCommandLine,
  io: CliIo,
  verbs: CommandTable,
): Promise<readonly CompletionCandidate[]> {
  const subcommand = nameKinds.has(verb) ? args.slice(0, 1) : [];
  // The `run` command is slow to load, so use its option table directly.
  const specs =
    verb === "run" || verb === "plan"
      ? allRunOptions
      : (await helpOf([verb, ...subcommand], io, verbs)).specs;
  return specs
    .filter(({ hidden, refused }) => hidden !== true && refused === undefined)
    .map(({ long, help }) => ({ word: `--${long}`, about: help }));
}

async function subcommandsOf(
  verb: string,
  io: CliIo,
  verbs: CommandTable,
): Promise<readonly CompletionCandidate[]> {
  const { words = [] } = await helpOf([verb], io, verbs);
  return words.map((word) => ({ word }));
}

/** Gets a command's options from its --help, so that they are defined only once. */
async function helpOf(
  [verb = "", ...args]: readonly string[],
  io: CliIo,
  verbs: CommandTable,
): Promise<HelpContent> {
  const received: HelpContent[] = [];
  const command = await verbs[verb]?.load();
  await command?.([...args, "--help"], { ...io, stdout: () => {}, onHelp: (help) => received.push(help) });
  return received[0] ?? { specs: [] };
}
