/** Asks before a command does something risky. Without a terminal, the answer is no. */
import { ProvisionError } from "../base/errors/errors.ts";
import { stripControls } from "../base/text/strip-controls.ts";
import type { CliIo } from "./io.ts";
import type { ParsedOptions } from "./options/parse-options.ts";

interface Call {
  readonly io: CliIo;
  readonly options: ParsedOptions;
}

export interface DataLoss {
  /** The data that has no other copy. */
  readonly what: string;
  /** How to keep it, in the imperative. */
  readonly remedy: string;
}

interface Question {
  readonly action: string;
  /** Each completes "it would …". */
  readonly effects?: readonly string[];
  /** These need `--allow-data-loss` too, even on a terminal. */
  readonly losses?: readonly DataLoss[];
  readonly question?: string;
  readonly declined?: string;
}

/**
 * True with `--yes`, or if the user agrees. Throws if a flag is missing that no answer can replace. With `--dry-run` or
 * `--check` it only reports what a real run needs, and the caller must change nothing.
 */
export async function confirm(call: Call, asked: Question): Promise<boolean> {
  const { io, options } = call;
  const { action, effects = [], question = "Continue anyway?", declined = "Nothing was changed." } = asked;
  const losses = options.has("allow-data-loss") ? [] : (asked.losses ?? []);
  const [lost, remedies] = [losses.map(({ what }) => what), losses.map(({ remedy }) => remedy)];
  const all = new Set([...effects, ...(lost.length > 0 ? [`give up the only copy of ${list(lost)}`] : [])]);
  const state = stripControls(all.size === 0 ? "it needs confirmation" : `it would ${list([...all])}`);
  const needsYes = !options.has("yes");
  if (options.has("dry-run") || options.has("check")) {
    const flags = [
      needsYes ? "confirmation or --yes" : [],
      lost.length > 0 ? "--allow-data-loss" : [],
    ].flat();
    if (flags.length > 0) io.stderr(`note: a real run needs ${flags.join(", and ")}: ${state}\n`);
    return true;
  }
  if (lost.length > 0)
    throw new ProvisionError({
      code: "still-needed",
      action,
      state,
      fix: `${[...new Set(remedies)].join("; ")}; to give up the data, add --allow-data-loss${needsYes && !io.canAsk ? " --yes" : ""}`,
    });
  if (!needsYes) return true;
  if (!io.canAsk)
    throw new ProvisionError({
      code: "no-terminal",
      action,
      state,
      why: "there is no terminal to ask on",
      fix: "add --yes to confirm",
    });
  if (/^y(?:es)?$/i.test((await io.prompt(`${question} [y/N] `)).trim())) return true;
  io.stderr(`${declined}\n`);
  return false;
}

/** Confirms the risks that a command has warned of. Without any, it asks nothing. */
export const confirmRisks = async (
  call: Call,
  action: string,
  effects: readonly string[],
): Promise<boolean> => effects.length === 0 || (await confirm(call, { action, effects }));

const list = (parts: readonly string[]): string => parts.join(", and ");
