/** Paths that a program of the host gets, and opens by itself: it would follow anybody's link, and wait on his FIFO. */
import { shellQuote } from "../../base/shell-quote.ts";
import type { ScriptAnswer, ScriptQuestion } from "../host/question.ts";
import { safeReadsSh, vetSh } from "../host/safe-paths.ts";
import { textOf } from "./answers.ts";

type Paths = readonly (string | undefined)[];

export interface HandedPaths {
  /** Files that it reads. */
  readonly files?: Paths;
  /** Where a user's link may lead to what everybody may read. */
  readonly read?: Paths;
  /** What it changes, or hands out with all that lies in it. */
  readonly used?: Paths;
  /** What it changes in the place of a step of ours. */
  readonly changed?: Paths;
  /** Those of the above at whose end it does not follow a link. */
  readonly unfollowed?: Paths;
}

const distrustCode = 93;

/** To stand before the script of a question, which it ends where a path is refused. What is missing is the program's to tell. */
export function vetFirstSh(paths: HandedPaths): string {
  const { files = [], read = [], used = [], changed = [], unfollowed = [] } = paths;
  const words = (some: Paths) => some.flatMap((path) => (path ? [shellQuote(path)] : []));
  const vet = (how: string) => (word: string) =>
    words(unfollowed).includes(word)
      ? `if [ -L ${word} ]; then (reach ${word}); else vet ${word}${how}; fi`
      : `vet ${word}${how}`;
  const looks = [
    ...words(files).map((word) => `{ [ ! -r ${word} ] || [ ${word} -ef /dev/null ] || (take ${word}); }`),
    ...words(read).map(vet(" read")),
    ...words(used).map(vet(" use")),
    ...words(changed).map(vet("")),
  ];
  return looks.length === 0
    ? ""
    : `(${safeReadsSh}\n${vetSh}\n${looks.join(" && ")}) || exit ${distrustCode}\n`;
}

/** The same as a question of its own. */
export function askVetted(paths: HandedPaths): ScriptQuestion | undefined {
  const sh = vetFirstSh(paths);
  return sh === "" ? undefined : { of: "script", sh, args: [] };
}

/** Why a path was refused. */
export const distrustIn = (answer: ScriptAnswer | undefined): string | undefined =>
  answer?.code === distrustCode ? textOf(answer.stderr).trim() : undefined;
