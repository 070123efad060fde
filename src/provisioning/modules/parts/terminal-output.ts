/**
 * By ssh, Ansible runs `raw` and `script` on a terminal, and playbooks read what that makes of the output: the words of
 * `java -version` in `stdout`, lines that end in CR LF.
 */
import type { Env } from "../../host/step.ts";
import { outcomeOutput } from "../../module-kit/answers.ts";
import type { ModuleContext, ModuleResult, Outcome } from "../../module-kit/module.ts";

export const terminalRedirect = ({ call }: ModuleContext): string =>
  call?.isAsOnTerminal?.() ? " 2>&1" : "";

/** With a terminal ssh hands on its type, without which `tput` and `clear` fail. */
export const terminalEnv = ({ call }: ModuleContext): Env | undefined =>
  call?.terminalType && call.isAsOnTerminal?.() && call.environment["TERM"] === undefined
    ? { TERM: call.terminalType }
    : undefined;

export function terminalResult(outcome: Outcome, { call }: ModuleContext): ModuleResult {
  if (!call?.isAsOnTerminal?.()) return {};
  // The lines of `docker exec -it` have their CR already, and it keeps the terminal from adding another.
  const isRaw = outcome.steps.some(({ step }) => step.do === "run" && step.terminalInput);
  return { stdout: outcomeOutput(outcome).stdout.replace(isRaw ? /\r?\n/g : /\n/g, "\r\n") };
}
