import { rename, writeFile } from "node:fs/promises";
import { systemClock } from "../../base/time/clock.ts";
import { type Problem, problemLine } from "./problem.ts";

export interface ProblemReportOptions {
  readonly log: (line: string) => void;
  /**
   * The status file for other programs (`provision doctor`): `{"problems": [{"app": "/www", "what": "…", "since":
   * …}]}`.
   */
  readonly status?: string | undefined;
}

const maxWritten = 1_000;

/** Reports the current problems. Each is logged once, and again only if it disappears and returns. */
export class ProblemReport {
  readonly #options: ProblemReportOptions;
  #lines: readonly string[] | undefined;
  #count = 0;
  #written: string | undefined;
  #since: ReadonlyMap<string, number> = new Map();

  constructor(options: ProblemReportOptions) {
    this.#options = options;
  }

  /** The number of current problems. */
  get count(): number {
    return this.#count;
  }

  /** Problems that `isQuiet` selects are only logged, so that they reach neither an alert nor `doctor`. */
  async tell(all: readonly Problem[], isQuiet: (problem: Problem) => boolean = () => false): Promise<void> {
    const { log, status } = this.#options;
    const before = this.#lines;
    const lines = [...new Set(all.map(problemLine))];
    const problems = all.filter((problem) => !isQuiet(problem));
    this.#count = new Set(problems.map(problemLine)).size;
    const text = `${JSON.stringify({ problems: this.#dated(problems.slice(0, maxWritten)) })}\n`;
    this.#lines = lines;
    const logged = new Set(before);
    for (const line of lines) if (!logged.has(line)) log(line);
    if (status === undefined || text === this.#written) return;
    this.#written = text;
    try {
      await writeFile(`${status}.new`, text, { mode: 0o600 });
      await rename(`${status}.new`, status);
    } catch (error) {
      log(`"${status}" cannot be written: ${String(error)}`);
    }
  }

  /** Adds `since`, the time from which a problem has appeared in every sync, ignoring changes in its details. */
  #dated(problems: readonly Problem[]): readonly Problem[] {
    const now = systemClock.now();
    const keyOf = ({ app, what, matter = what }: Problem): string => problemLine({ app, what: matter });
    const dated = problems.map((each) => ({
      ...each,
      since: each.since ?? this.#since.get(keyOf(each)) ?? now,
    }));
    this.#since = new Map(dated.map((each) => [keyOf(each), each.since]));
    return dated;
  }
}
