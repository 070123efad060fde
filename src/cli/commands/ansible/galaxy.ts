/** `provision galaxy`: installs third-party roles and collections where playbooks find them, and lists them. */

import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { ProvisionError, type Span } from "../../../base/errors/errors.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { systemErrorDescription } from "../../../base/errors/system-error.ts";
import { readBounded } from "../../../base/files/read-bounded.ts";
import { statPath } from "../../../base/files/stat-path.ts";
import { hideUrlPasswords } from "../../../base/secrets/hide-url-passwords.ts";
import { shellQuoteArgv } from "../../../base/text/shell-quote.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { type AnsibleConfig, readAnsibleConfig } from "../../../provisioning/config/ansible-config.ts";
import { GalaxyServer } from "../../../provisioning/galaxy/galaxy-server.ts";
import type { NetworkOptions } from "../../../provisioning/galaxy/http-get.ts";
import { type InstallOptions, installRequirements } from "../../../provisioning/galaxy/install.ts";
import { listCollections, listRoles } from "../../../provisioning/galaxy/list-installed.ts";
import {
  parseCollectionSpec,
  parseRoleSpec,
  type Requirement,
  type RequirementsReader,
  readRequirements,
} from "../../../provisioning/galaxy/requirements.ts";
import { formatError } from "../../../provisioning/reporting/format-error.ts";
import type { CliIo } from "../../io.ts";
import { badUsage, type OptionSpec, type ParsedOptions, parseOptions } from "../../options/parse-options.ts";
import { showHelp } from "../../options/show-help.ts";
import { rejectUntrustedFiles } from "../../project/reject-untrusted-files.ts";

const unverified = {
  why: "provision does not verify collection signatures",
  fix: "omit the option, or install with ansible-galaxy; provision finds those collections too",
};

const specs: readonly OptionSpec[] = [
  {
    long: "requirements",
    aliases: ["role-file", "requirements-file"],
    short: "r",
    takes: "FILE",
    help: "requirements file (default without NAME: requirements.yml)",
  },
  {
    long: "roles-path",
    short: "p",
    takes: "DIR",
    help: "directory for roles, or for collections with collection install",
  },
  { long: "collections-path", takes: "DIR", help: "directory for collections" },
  { long: "force", short: "f", help: "overwrite installed roles and collections" },
  { long: "force-with-deps", help: "also overwrite their dependencies" },
  { long: "upgrade", short: "U", help: "upgrade installed collections" },
  { long: "pre", help: "include pre-release versions of collections" },
  { long: "no-deps", short: "n", help: "do not install dependencies" },
  { long: "ignore-errors", short: "i", help: "continue after a failed role or collection" },
  {
    long: "server",
    short: "s",
    takes: "URL",
    help: "Galaxy server to use; set its token in $ANSIBLE_GALAXY_TOKEN",
  },
  {
    long: "token",
    aliases: ["api-key"],
    takes: "TOKEN",
    help: "Galaxy API token (visible in the process list; prefer $ANSIBLE_GALAXY_TOKEN)",
  },
  { long: "timeout", takes: "SECONDS", help: "how long to wait for a server's response" },
  { long: "offline", help: "do not contact Galaxy; dependencies must already be installed" },
  { long: "disable-gpg-verify", help: "", hidden: true },
  { long: "ignore-signature-status-code", takes: "CODE", help: "", hidden: true },
  ...["keyring", "signature", "required-valid-signature-count"].map((long) => ({
    long,
    help: "",
    refused: unverified,
  })),
  { long: "ignore-certs", short: "c", help: "skip TLS certificate verification" },
  { long: "keep-scm-meta", short: "g", help: "keep the .git directory of roles installed from git" },
  {
    long: "no-cache",
    aliases: ["clear-response-cache"],
    help: "accepted for ansible-galaxy compatibility; there is no cache",
  },
  { long: "verbose", short: "v", help: "accepted for ansible-galaxy compatibility; has no effect" },
  { long: "help", short: "h", help: "show this help" },
];

const usage = "provision galaxy [role | collection] install [-r requirements.yml] [NAME[,VERSION]…]";
const listUsage = "provision galaxy [role | collection] list [NAME…]";
const publicServer = "https://galaxy.ansible.com/";

export async function galaxyCommand(argv: readonly string[], io: CliIo): Promise<number> {
  const options = parseOptions(specs, argv);
  if (options.has("help")) {
    const about =
      "Install or list roles and collections. NAME is a Galaxy name, a URL (git+https://…, …tar.gz) or a path.";
    showHelp(io, `${usage}\n${listUsage}\n\n${about}`, {
      specs,
      words: ["install", "list", "role", "collection"],
    });
    return exitCodes.fine;
  }
  const [kind] = options.rest.filter((word, index) => index === 0 && /^(?:role|collection)$/.test(word));
  const [verb, ...names] = kind === undefined ? options.rest : options.rest.slice(1);
  if (verb !== "install" && verb !== "list")
    throw badUsage(
      `unknown command "${["galaxy", verb].join(" ").trim()}"`,
      "the subcommands are install and list",
      usage,
    );
  const { installedCollectionsPath, installedRolesPath, roleSearchPaths } = await import(
    "../../run/prepare-run.ts"
  );
  const config = readAnsibleConfig(io, /galaxy/);
  const given = options.value("roles-path");
  const roles = kind === "collection" ? undefined : given;
  const collections = options.value("collections-path") ?? (kind === "collection" ? given : undefined);
  const directories = (named: string | undefined, configured: readonly string[]): readonly string[] => [
    ...(named === undefined ? [] : [resolve(io.cwd, named)]),
    ...configured,
  ];
  if (verb === "list") {
    const rolesPath = kind === "collection" ? [] : directories(roles, installedRolesPath(io, config));
    const collectionsPath =
      kind === "role" ? [] : directories(collections, roleSearchPaths(io, config).collectionsPath);
    return list({ rolesPath, collectionsPath }, names, io);
  }
  const reader: RequirementsReader = { cwd: io.cwd, exists: existsSync, read };
  const locate = (path: string): string => resolve(io.cwd, path);
  const named = (name: string): Requirement =>
    kind === "collection" ? parseCollectionSpec(name, locate) : parseRoleSpec(name, locate);
  // Catch a requirements file given without -r. Galaxy would look for the role "yml" by the author "requirements".
  const isRequirementsFile = (name: string): boolean =>
    /\.ya?ml$/.test(name) &&
    (basename(name).startsWith("requirements.") || statPath(locate(name))?.isFile() === true);
  const misplacedFile = names.find(isRequirementsFile);
  if (misplacedFile !== undefined)
    throw badUsage(
      `"${misplacedFile}" is not a role or collection name`,
      "a requirements file needs -r",
      `provision galaxy ${kind === undefined ? "" : `${kind} `}install -r ${shellQuoteArgv([misplacedFile])}`,
    );
  const files = options.all("requirements").map((file) => resolve(io.cwd, file));
  const wanted = [
    ...(files.length + names.length === 0 ? defaultRequirementsFiles(io) : files)
      .flatMap((file) => readRequirements(file, reader))
      .filter((each) => kind === undefined || each.kind === kind),
    ...names.map(named),
  ];
  const seconds = options.number("timeout", 1, 86_400);
  const isOffline = options.has("offline");
  const network = {
    timeoutMs: seconds && seconds * 1000,
    env: io.env,
    signal: io.signal,
    ignoreCerts: options.has("ignore-certs") || config.galaxyIgnoresCerts,
  };
  await installRequirements(wanted, {
    rolesPath: directories(roles, installedRolesPath(io, config)),
    collectionsPath: directories(collections, installedCollectionsPath(io, config)),
    force: options.has("force"),
    forceWithDependencies: options.has("force-with-deps"),
    upgrade: options.has("upgrade") && !isOffline,
    pre: options.has("pre"),
    withDependencies: !options.has("no-deps"),
    keepsGit: options.has("keep-scm-meta"),
    ignoreErrors: options.has("ignore-errors"),
    servers: isOffline ? throwOfflineError : serversOf(options, config, network),
    reader,
    ...network,
    logLine: (line) => io.stdout(`${stripControls(line)}\n`),
    logError: (error) => io.stderr(`${formatError(error, { colour: io.colour, cwd: io.cwd })}\n`),
  });
  return exitCodes.fine;
}

function list(
  { rolesPath, collectionsPath }: Pick<InstallOptions, "rolesPath" | "collectionsPath">,
  names: readonly string[],
  io: CliIo,
): number {
  const isWanted = (name: string): boolean => names.length === 0 || names.includes(name);
  const lines = [
    ...[...new Set(rolesPath)].flatMap((directory) => listRoles(directory, isWanted)),
    ...[...new Set(collectionsPath)].flatMap((directory) => listCollections(directory, isWanted)),
  ];
  if (lines.length === 0)
    io.stderr(`nothing is installed in ${[...rolesPath, ...collectionsPath].join(", ")}\n`);
  for (const line of lines) io.stdout(`${stripControls(line)}\n`);
  return exitCodes.fine;
}

function throwOfflineError(): never {
  throw new ProvisionError({
    code: "transfer-failed",
    action: "contact a Galaxy server",
    state: "--offline is set, but a required role or collection is not installed",
    fix: "pass its archive too, omit --offline, or use --no-deps to skip dependencies",
  });
}

/** Returns the function that selects Galaxy servers. A server is identified by its URL or by its name in `server_list`. */
function serversOf(
  options: ParsedOptions,
  config: AnsibleConfig,
  network: NetworkOptions,
): InstallOptions["servers"] {
  const listed = Object.entries(config.galaxyServers);
  const only =
    options.value("server") ?? (listed.length === 0 ? (config.galaxyServer ?? publicServer) : undefined);
  const made = new Map<string, GalaxyServer>();
  const named = (source: string): GalaxyServer => {
    const token =
      (source === only && (options.value("token") || network.env["ANSIBLE_GALAXY_TOKEN"])) || undefined;
    const [, settings = { url: source, token }] =
      listed.find(([name, { url }]) => name === source || url === source) ?? [];
    if (!/^https?:\/\//.test(settings.url) || !URL.canParse(settings.url))
      throw new ProvisionError({
        code: "bad-config",
        action: `contact the Galaxy server "${hideUrlPasswords(source)}"`,
        state: "the server has no URL starting with https:// or http://",
        fix: "pass its URL, or define it in ansible.cfg: [galaxy] server_list = NAME, and [galaxy_server.NAME] url = https://…",
      });
    const server = made.getOrInsertComputed(source, () => new GalaxyServer(settings, network));
    return server;
  };
  return (source = only) => (source === undefined ? listed.map(([name]) => named(name)) : [named(source)]);
}

function defaultRequirementsFiles(io: CliIo): string[] {
  rejectUntrustedFiles(io.cwd);
  const candidates = ["requirements.yml", "roles/requirements.yml", "collections/requirements.yml"];
  const files = candidates.map((file) => join(io.cwd, file)).filter(existsSync);
  if (files.length === 0)
    throw badUsage(
      "no role or collection specified",
      `no requirements file was found (tried ${candidates.join(", ")})`,
      usage,
    );
  return files;
}

function read(path: string, span?: Span): string {
  try {
    return readBounded(path).toString();
  } catch (error) {
    throw new ProvisionError({
      code: "missing-file",
      action: `read "${path}"`,
      state: systemErrorDescription(error),
      span,
    });
  }
}
