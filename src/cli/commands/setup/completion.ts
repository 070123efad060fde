/**
 * `provision completion SHELL` prints a completion script. On Tab, the script calls `provision completion SHELL --
 * WORD…`, whose last word is the one being completed, and reads one candidate per line.
 */

import { exitCodes } from "../../../base/errors/exit-codes.ts";
import { foldLines } from "../../../base/text/fold-lines.ts";
import { splitShellWords } from "../../../provisioning/parsing/split-shell-words.ts";
import type { CliIo } from "../../io.ts";
import { badUsage, parseOptions } from "../../options/parse-options.ts";
import type { CommandTable, CompletionCandidate } from "./complete-words.ts";

const specs = [{ long: "help", short: "h", help: "show this help" }];

export async function completionCommand(
  argv: readonly string[],
  io: CliIo,
  verbs: CommandTable,
): Promise<number> {
  const options = parseOptions(specs, argv);
  if (options.has("help")) {
    io.onHelp?.({ specs, words: Object.keys(shells) });
    io.stdout(foldLines(help, io.columns));
    return exitCodes.fine;
  }
  const [name, surplus] = options.rest;
  const shell = Object.hasOwn(shells, name ?? "") ? shells[name as keyof typeof shells] : undefined;
  if (shell === undefined || surplus !== undefined)
    throw badUsage(
      name === undefined ? "no shell specified" : `unsupported shell "${surplus ?? name}"`,
      `the supported shells are ${Object.keys(shells).join(", ")}`,
      "provision completion bash",
    );
  if (options.afterDashes === undefined) {
    io.stdout(shell.script);
    return exitCodes.fine;
  }
  const { completeWords } = await import("./complete-words.ts");
  const { words, hidden } = shell.read(options.afterDashes);
  const found = await completeWords(words, io, verbs);
  io.stdout(found.map((each) => `${shell.write(each).slice(hidden)}\n`).join(""));
  return exitCodes.fine;
}

const help = `provision completion bash|zsh|fish

Print a tab completion script. It completes commands, options, hosts, groups, services, tags and inventories, and the apps, jobs, secrets, volumes and databases that you last listed.

In ~/.bashrc:
  eval "$(provision completion bash)"
In ~/.zshrc, after compinit:
  eval "$(provision completion zsh)"
In ~/.config/fish/config.fish:
  provision completion fish | source

  -h, --help   show this help
`;

interface Shell {
  readonly script: string;
  /**
   * Restores the words as the user typed them. A shell may split the last word, as bash does at ":". `hidden` is the
   * length of the part before the split, which must be cut from each candidate.
   */
  read(words: readonly string[]): { readonly words: readonly string[]; readonly hidden: number };
  write(candidate: CompletionCandidate): string;
}

const asTyped: Shell["read"] = (words) => ({ words, hidden: 0 });

/**
 * Wraps `read` to unquote the words before the current one. bash and zsh leave quotes and backslashes in them, as in
 * My\ Cluster/inventory.ini.
 */
const unquoting =
  (read: Shell["read"]): Shell["read"] =>
  (given) => {
    const { words, hidden } = read(given);
    const before = words.slice(0, -1).map((word) => {
      const split = splitShellWords(word);
      return "words" in split ? (split.words[0]?.text ?? word) : word;
    });
    return { words: [...before, ...words.slice(-1)], hidden };
  };

/** Rejoins the words that bash splits at ":" and "=". It passes --limit=web:db as five words. */
function rejoinBashWords(given: readonly string[]): {
  readonly words: readonly string[];
  readonly hidden: number;
} {
  const words: string[] = [];
  let hidden = 0;
  for (const [index, word] of given.entries()) {
    const isBreak = /^[:=]+$/.test(word);
    const continuesWord = words.length > 0 && (isBreak || /^[:=]+$/.test(given[index - 1] ?? ""));
    const before = continuesWord ? (words.pop() ?? "") : "";
    hidden = before.length + (isBreak ? word.length : 0);
    words.push(before + word);
  }
  return { words, hidden };
}

/**
 * The completion script and word handling of each shell. If there are no candidates, each script falls back to
 * completing file names.
 */
const shells = {
  bash: {
    script: `_provision() {
  local IFS=$'\\n'
  COMPREPLY=($("\${1/#\\~/$HOME}" completion bash -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null </dev/null))
  [[ \${COMPREPLY[0]-} != *[/:] ]] || compopt -o nospace
}
complete -o default -F _provision provision
`,
    read: unquoting(rejoinBashWords),
    write: ({ word }) => word,
  },
  zsh: {
    script: `_provision() {
  local -a found
  found=("\${(@f)$("\${(Q)words[1]/#\\~/$HOME}" completion zsh -- "\${(@)words[2,CURRENT]}" 2>/dev/null </dev/null)}")
  if [[ -n $found[1] ]]; then
    if [[ $found[1] == *'\\:' ]]; then _describe provision found -S ''; else _describe provision found; fi
  else _files; fi
}
compdef _provision provision
`,
    read: unquoting(asTyped),
    write: ({ word, about }) => `${word.replaceAll(":", "\\:")}${about === undefined ? "" : `:${about}`}`,
  },
  fish: {
    script: `function __provision_complete
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    set -l program (string replace -r '^~' $HOME -- $words[1])
    set -l found ($program completion fish -- $words[2..-1] "$typed" 2>/dev/null </dev/null)
    if set -q found[1]
        printf '%s\\n' $found
    else
        __fish_complete_path "$typed"
    end
end
complete -c provision -f -a '(__provision_complete)'
`,
    read: asTyped,
    write: ({ word, about }) => (about === undefined ? word : `${word}\t${about}`),
  },
} as const satisfies Readonly<Record<string, Shell>>;
