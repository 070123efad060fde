/** Records the names that a source tree declares: commands, flags, role variables, modules and library exports. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import type { OptionSpec, parseOptions } from "../../../src/cli/options/parse-options.ts";
import type { DaemonSpec, FlagSet } from "../../../src/scheduler/daemon-spec.ts";
import { addNames, type Manifest } from "./manifest.ts";
import type { SourceTree } from "./source-tree.ts";

/** Reads the parser's option tables, because --help omits hidden flags and aliases. */
export async function recordCommands(tree: SourceTree): Promise<Manifest> {
  let lastSpecs: readonly OptionSpec[] = [];
  tree.intercept<typeof parseOptions>(
    "src/cli/options/parse-options.ts",
    "parseOptions",
    (original) => (specs, argv) => {
      lastSpecs = specs;
      return original(specs, argv);
    },
  );
  const manifest: Manifest = {};
  const record = async (...words: readonly string[]): Promise<readonly string[]> => {
    let subcommands: readonly string[] = [];
    lastSpecs = [];
    const onHelp = (help: { readonly words?: readonly string[] }): void => {
      subcommands = help.words ?? [];
    };
    await tree.run([...words, "--help"], { onHelp });
    manifest[`command ${words.join(" ")}`] = lastSpecs.flatMap(spellingsOf);
    return subcommands;
  };
  const overview = await tree.output(["--help"]);
  for (const [, command = ""] of overview.matchAll(/^ {2}provision \[?([a-z]+)/gm))
    for (const subcommand of await record(command)) await record(command, subcommand);
  return manifest;
}

/** A trailing `=` marks a flag that takes a value. */
function spellingsOf({
  long,
  short,
  aliases = [],
  takes,
  refused,
  shortBeforeNumber,
}: OptionSpec): readonly string[] {
  if (refused !== undefined) return [];
  const flags = [
    ...[long, ...aliases].map((name) => `--${name}`),
    ...(short === undefined ? [] : [`-${short}`]),
  ];
  if (shortBeforeNumber !== undefined) flags.push(`-${short}=`);
  return flags.map((flag) => (takes === undefined ? flag : `${flag}=`));
}

export async function recordDaemonFlags(tree: SourceTree): Promise<Manifest> {
  const manifest: Manifest = {};
  const directories = { masterSpec: "mesos/master", agentSpec: "mesos/agent", marathonSpec: "marathon" };
  for (const [name, directory] of Object.entries(directories)) {
    const { [name]: spec } = await tree.import<Record<string, DaemonSpec<FlagSet>>>(
      `src/scheduler/${directory}/flags.ts`,
    );
    if (spec === undefined) throw new Error(`${directory}/flags.ts does not export ${name}`);
    manifest[`daemon ${spec.name}`] = [
      ...Object.keys(spec.flags),
      ...(spec.withoutEffect ?? []),
      ...(spec.ignoredFlags ?? []),
    ];
  }
  return manifest;
}

/** Variables and handlers are not listed per role, because they may move between roles. */
export function recordRoles(tree: SourceTree): Manifest {
  const read = <Content>(path: string): Content | undefined =>
    tree.has(path) ? parse(readFileSync(join(tree.root, path), "utf8")) : undefined;
  const roles = readdirSync(join(tree.root, "roles")).filter((role) => tree.has(`roles/${role}/tasks`));
  return {
    roles,
    "role variables": roles.flatMap((role) =>
      Object.keys(read<object>(`roles/${role}/defaults/main.yml`) ?? {}),
    ),
    "role handlers": roles
      .flatMap(
        (role) =>
          read<{ name?: string; listen?: string | string[] }[]>(`roles/${role}/handlers/main.yml`) ?? [],
      )
      .flatMap(({ name = [], listen = [] }) => [name, listen].flat()),
  };
}

export async function recordPlaybookLanguage(tree: SourceTree): Promise<Manifest> {
  const { allModuleDocs } =
    await tree.import<typeof import("../../../src/cli/module-docs.ts")>("src/cli/module-docs.ts");
  const { builtinFilters: filters, builtinTests: tests } = await tree.import<
    typeof import("../../../src/provisioning/vars/jinja/builtins.ts")
  >("src/provisioning/vars/jinja/builtins.ts");
  const manifest: Manifest = { "jinja filters": Object.keys(filters), "jinja tests": Object.keys(tests) };
  for (const { name, args = [] } of await allModuleDocs())
    manifest[`module ${name}`] = [...args].flatMap(([argument, { aliases }]) => [argument, ...aliases]);
  return manifest;
}

/**
 * Records the library's entry points, exports and type members. The members are read from the declaration file, which
 * the type checker compares with the implementation.
 */
export async function recordLibrary(tree: SourceTree): Promise<Manifest> {
  const { exports } = JSON.parse(readFileSync(join(tree.root, "package.json"), "utf8"));
  const manifest: Manifest = {
    "library entry points": Object.keys(exports),
    "library exports": Object.keys(await tree.import<object>("src/cluster/rehearsal/library.ts")),
  };
  const declarations = readFileSync(join(tree.root, exports["."].types), "utf8");
  for (const [body, name] of declarations.matchAll(/^export interface (\w+).*?^\}/gms))
    for (const [, member = ""] of body.matchAll(/^ {2}(?:readonly )?(\w+)/gm))
      addNames(manifest, `library type ${name}`, [member]);
  return manifest;
}
