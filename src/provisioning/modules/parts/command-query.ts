/** Runs a `read_only` command as a query, which can be prefetched and invalidates no other results. */
import { shellQuote, shellWords } from "../../../base/shell-quote.ts";
import type { ScriptAnswer, ScriptQuestion } from "../../host/question.ts";
import { taskPathSh } from "../../host/task-path.ts";
import { outputResult, textOf, withoutLastLineEnds } from "../../module-kit/answers.ts";
import type { ModuleResult, Plan } from "../../module-kit/module.ts";
import { nothing, refuse } from "../../module-kit/plan.ts";

interface Command {
  readonly argv: readonly string[];
  readonly cwd: string | undefined;
  readonly stdin: Uint8Array | undefined;
}

export function commandQuery({ argv, cwd, stdin }: Command): ScriptQuestion {
  const enter = cwd ? `cd -- ${shellQuote(cwd)} || exit; ` : "";
  // printf is a builtin, so the input appears in no process list.
  const input = stdin === undefined ? "" : `printf %s ${shellQuote(textOf(stdin))} | `;
  return { of: "script", sh: `${taskPathSh}; ${enter}${input}exec ${shellWords(argv)}`, args: [] };
}

export function planOfQuery({ code, stderr }: ScriptAnswer): Plan {
  if (code === 0) return nothing;
  const reason = textOf(stderr).trim();
  return refuse(`the command exited with code ${code}${reason && `: ${reason}`}`);
}

export function resultOfQuery({ code, stdout, stderr }: ScriptAnswer, stripsEnds: boolean): ModuleResult {
  const decode = (bytes: Uint8Array): string =>
    stripsEnds ? withoutLastLineEnds(textOf(bytes)) : textOf(bytes);
  return { ...outputResult({ code, stdout: decode(stdout), stderr: decode(stderr) }), msg: "" };
}
