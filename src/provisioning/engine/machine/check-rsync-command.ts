/**
 * Checks the command that rsync wants to be run at its far end, where another host has started rsync. That host must
 * not get more out of the run's connection than its task gives it: only this rsync, this path, and options of the task.
 */
import { shellWords } from "../../../base/shell-quote.ts";
import type { Step } from "../../host/step.ts";
import { splitWords } from "../../python/split-words.ts";

type RsyncStep = Extract<Step, { do: "rsync" }>;

/** The short forms of --archive, --compress, --checksum, --copy-links, --dirs, --dry-run, -H and -v. */
const usualLetters = "logDtprzcLdnHv";

/** The command, or undefined if it is not what the task needs. */
export function farCommand(
  asked: string,
  { argv, far }: Pick<RsyncStep, "argv" | "far">,
): string | undefined {
  const start = `${far.rsync} --server `;
  const split = splitWords(asked.slice(start.length));
  if (!asked.startsWith(start) || "refused" in split) return undefined;
  const words = split.words;
  const options = words.slice(far.sends ? 1 : 0, -2);
  const given = new Set(argv.flatMap((word) => [word, ...(/^(--[\w-]+)=(.*)$/s.exec(word)?.slice(1) ?? [])]));
  const letters = usualLetters + argv.filter((word) => /^-\w+$/.test(word)).join("");
  const isKnown = (word: string): boolean => {
    // The letters behind "e" say what the other rsync is able to do.
    const short = /^-([A-Za-z]*?)(?:e[\w.]*)?$/.exec(word)?.[1];
    return short === undefined
      ? given.has(word) || word === "--log-format=%i"
      : [...short].every((letter) => letters.includes(letter));
  };
  const isAsPlanned =
    (words[0] === "--sender") === far.sends && words.at(-2) === "." && words.at(-1) === far.path;
  return isAsPlanned && options.every(isKnown) ? `${start}${shellWords(words)}` : undefined;
}
