/** Paths that a program of the host gets, and opens by itself: it would follow anybody's link, and wait on his FIFO. */
import { shellQuote } from "../../base/shell-quote.ts";
import type { ScriptAnswer, ScriptQuestion } from "../host/question.ts";
import { safeReadsSh, vetSh } from "../host/safe-paths.ts";
import { textOf } from "./answers.ts";

type Paths = readonly (string | undefined)[];

interface HandedPaths {
  /** Files that it reads. */
  readonly files?: Paths;
  /** Folders where a user's link may lead to one that everybody may read. */
  readonly read?: Paths;
  /** What it changes, or hands out with all that lies in it. */
  readonly used?: Paths;
}

const distrustCode = 93;

/** To stand before the script of a question, which it ends where a path is refused. What is missing is the program's to tell. */
export function vetFirstSh({ files = [], read = [], used = [] }: HandedPaths): string {
  const words = (paths: Paths) => paths.flatMap((path) => (path ? [shellQuote(path)] : []));
  const looks = [
    ...words(files).map((word) => `{ [ ! -r ${word} ] || [ ${word} -ef /dev/null ] || (take ${word}); }`),
    ...words(read).map((word) => `vet ${word} read`),
    ...words(used).map((word) => `vet ${word} use`),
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
