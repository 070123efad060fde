/** Builds a command whose subcommands call Marathon, through an SSH tunnel (`-i`) or directly (`--url`). */

import { ownEntry } from "../../../base/data/own-entry.ts";
import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { hideUrlPasswords } from "../../../base/secrets/hide-url-passwords.ts";
import { MarathonClient, OutcomeUnknownError } from "../../../cluster/client/marathon-client.ts";
import { formatAnyError } from "../../../provisioning/reporting/format-error.ts";
import { marathonUrl } from "../../completion-cache.ts";
import type { CliIo, Command } from "../../io.ts";
import { badUsage, type OptionSpec, type ParsedOptions, parseOptions } from "../../options/parse-options.ts";
import { connectionOptions, inventoryOptions, variableOptions } from "../../options/run-options.ts";
import { showHelp } from "../../options/show-help.ts";
import { suggestCommand } from "../../options/suggest-command.ts";
import { isLoopback, tokenCredentials, tokenIn, withoutToken } from "./api-token.ts";
import type { AppCommandContext } from "./app-command-context.ts";

export interface Subcommand {
  /**
   * The positional arguments in usage syntax: `[X]` is optional, `X…` repeats, and ` -- X…` requires arguments after
   * `--`, which ` [-- X…]` allows.
   */
  readonly takes: string;
  readonly summary: string;
  /** The subcommand's own options. The options for connecting to the cluster are added automatically. */
  readonly specs: readonly OptionSpec[];
  /** Validates the command line before the arguments are counted and before connecting. */
  check?(words: readonly string[], options: ParsedOptions): void;
  load(): Promise<(call: AppCommandContext) => Promise<number>>;
}

export type LocalContext = Pick<AppCommandContext, "options" | "words" | "io">;

/** A subcommand that needs no cluster. */
export interface LocalSubcommand extends Omit<Subcommand, "load"> {
  loadLocal(): Promise<(call: LocalContext) => Promise<number>>;
}

interface CommandTable {
  readonly name: string;
  readonly subcommands: Readonly<Record<string, Subcommand | LocalSubcommand>>;
  /** Other tools' names for the subcommands. They are suggested, never run. */
  readonly synonyms?: Readonly<Record<string, string>>;
}

const help: OptionSpec = { long: "help", short: "h", help: "show this help" };
const url: OptionSpec = {
  long: "url",
  takes: "URL",
  help: "connect to this Marathon URL instead of using an inventory (default: $PROVISION_MARATHON_URL); log in with $PROVISION_TOKEN",
};
/**
 * The options that select and reach the cluster. The connection --timeout is left out, because subcommands give that
 * option another meaning.
 */
const clusterOptions: readonly OptionSpec[] = [
  url,
  ...[...inventoryOptions, ...variableOptions, ...connectionOptions].filter(({ long }) => long !== "timeout"),
  help,
];

export const marathonCommand =
  (table: CommandTable): Command =>
  async (argv, callerIo) => {
    const token = tokenIn(callerIo);
    const io = withoutToken(callerIo);
    // Options may come before the subcommand.
    const allSpecs = [...Object.values(table.subcommands).flatMap(({ specs }) => specs), ...clusterOptions];
    const all = parseOptions(allSpecs, argv);
    const [name = "", ...words] = all.rest;
    const subcommand = ownEntry(table.subcommands, name);
    if (subcommand === undefined) return withoutSubcommand(table, all, io);
    const specs = [...subcommand.specs, ...("load" in subcommand ? clusterOptions : [help])];
    const options = parseOptions(specs, argv);
    const command = `${table.name} ${name}`;
    if (options.has("help")) {
      showHelp(io, `${usageOf(command, subcommand)}\n${subcommand.summary}`, { specs });
      return exitCodes.fine;
    }
    subcommand.check?.(words, options);
    checkArguments(command, subcommand, options);
    if ("loadLocal" in subcommand) return await (await subcommand.loadLocal())({ options, words, io });
    // Parse --timeout before making any change, because a usage error exits with the code that means "nothing changed".
    const seconds = options.number("timeout", 1);
    const run = await subcommand.load();
    const reached = await connectToMarathon(options, { io, token }, (reason) =>
      io.stderr(ignoredUserWarning(subcommand, reason)),
    );
    const { masterAddress, cluster } = reached;
    return await withMarathon(reached, io, (marathon) =>
      run({ masterAddress, cluster, marathon, options, words, seconds, io }),
    );
  };

function ignoredUserWarning({ specs }: Subcommand, reason: string): string {
  const hint = specs.some(({ long }) => long === "as")
    ? " To run the command as another user, use --as USER."
    : "";
  return `warning: --user sets the SSH user and has no effect: ${reason}.${hint}\n`;
}

async function withMarathon(
  { url, credentials, close }: MarathonConnection,
  io: CliIo,
  run: (marathon: MarathonClient) => Promise<number>,
): Promise<number> {
  const marathon = new MarathonClient(url, io.signal, credentials, () =>
    io.stderr("Waiting for Marathon to respond; a leader election may be in progress.\n"),
  );
  try {
    return await run(marathon);
  } catch (error) {
    // Rethrown errors exit with the code that means "nothing changed", which would be wrong if the outcome is unknown.
    if (!(error instanceof OutcomeUnknownError)) throw error;
    io.stderr(`${formatAnyError(error, io)}\n`);
    return exitCodes.hostFailed;
  } finally {
    await close();
  }
}

const usageOf = (command: string, { takes }: Pick<Subcommand, "takes">): string =>
  `provision ${command} ${takes}`.trimEnd();

function withoutSubcommand(
  { name, subcommands, synonyms = {} }: CommandTable,
  options: ParsedOptions,
  io: CliIo,
): number {
  const [word] = options.rest;
  const names = Object.keys(subcommands);
  if (word === "help" || options.has("help")) {
    const lines = Object.entries(subcommands).map(
      ([key, subcommand]) => `${usageOf(`${name} ${key}`, subcommand)}\n    ${subcommand.summary}`,
    );
    showHelp(io, lines.join("\n"), { specs: clusterOptions, words: names });
    return exitCodes.fine;
  }
  const near = word === undefined ? undefined : (ownEntry(synonyms, word) ?? suggestCommand(word, names));
  throw badUsage(
    word === undefined ? `provision ${name} needs a subcommand` : `unknown ${name} subcommand "${word}"`,
    `the subcommands are ${names.join(", ")}`,
    near === undefined
      ? `provision ${name} --help`
      : `provision ${name} ${options.typed.map((each) => (each === word ? near : each)).join(" ")}`,
  );
}

function checkArguments(
  command: string,
  subcommand: Pick<Subcommand, "takes">,
  options: ParsedOptions,
): void {
  const words = options.rest.slice(1);
  const usage = usageOf(command, subcommand);
  const [takes = "", afterDashes] = subcommand.takes.replace(/ \[-- .*/, "").split(" -- ");
  const wanted = takes.split(" ").filter(Boolean);
  const minArguments = wanted.filter((word) => !word.startsWith("[")).length;
  const surplus = /…\]?$/.test(takes) ? undefined : words[wanted.length];
  if (words.length < minArguments)
    throw badUsage(`${command} needs ${wanted[words.length]}`, undefined, usage);
  if (afterDashes !== undefined && (options.afterDashes ?? []).length === 0)
    throw badUsage(`${command} needs ${afterDashes} after --`, undefined, usage);
  if (surplus !== undefined) {
    const fix = /[.,/]/.test(surplus) ? `if it is an inventory, use -i ${surplus}` : usage;
    throw badUsage(`unexpected argument "${surplus}" for ${command}`, undefined, fix);
  }
}

interface MarathonConnection {
  readonly url: string;
  readonly cluster?: AppCommandContext["cluster"];
  readonly credentials?: () => string | undefined;
  readonly masterAddress: () => string | undefined;
  close(): Promise<void>;
}

async function connectToMarathon(
  options: ParsedOptions,
  { io, token }: { readonly io: CliIo; readonly token: string },
  onIgnoredUser: (reason: string) => void,
): Promise<MarathonConnection> {
  const given = marathonUrl(io, { url: options.value("url"), inventory: options.value("inventory") });
  if (given === undefined) {
    if (token !== "")
      io.stderr("warning: PROVISION_TOKEN is not used without --url or PROVISION_MARATHON_URL\n");
    const { openMarathon } = await import("../cluster/open.ts");
    return await openMarathon(options.without("timeout"), io, onIgnoredUser);
  }
  if (options.has("url") && options.has("inventory"))
    throw badUsage(
      "--url and -i cannot be used together",
      "both select the cluster to connect to",
      "omit one of them",
    );
  const protocol = URL.canParse(given) ? new URL(given).protocol : "";
  if (protocol !== "http:" && protocol !== "https:")
    throw badUsage(
      `invalid Marathon URL "${hideUrlPasswords(given)}"`,
      "--url and PROVISION_MARATHON_URL take an http:// or https:// URL",
      "--url http://127.0.0.1:8080",
    );
  if (options.has("user")) onIgnoredUser("a Marathon URL needs no SSH");
  const parsed = new URL(given);
  const credentials = tokenCredentials(token, parsed, io);
  // A loopback URL is usually a tunnel, which forwards no other port.
  const masterAddress = () => (isLoopback(parsed) ? undefined : parsed.hostname.replaceAll(/[[\]]/g, ""));
  return { url: given, credentials: () => credentials, masterAddress, close: () => Promise.resolve() };
}
