/** Implements `vars_prompt`. Each variable is prompted for once, before the play's first batch. */
import { ProvisionError } from "../../../base/errors/errors.ts";
import type { VarsPrompt } from "../../playbook/model.ts";
import { findPasswordScheme } from "../../python-compat/password-schemes.ts";
import { randomSalt } from "../../python-compat/sha-crypt.ts";
import { dataVariable, type Variable } from "../../vars/variable.ts";
import { variablesOfPlay } from "../scope/play-scope.ts";
import type { PlayState } from "../state/play-state.ts";

type RenderedPrompt = VarsPrompt & { readonly private: boolean; readonly confirm: boolean };

export async function askVarsPrompt(state: PlayState): Promise<ReadonlyMap<string, Variable>> {
  const answers = new Map<string, Variable>();
  for (const written of state.play.varsPrompt) {
    if (state.run.request.extraVars.has(written.name)) continue;
    const variables = variablesOfPlay(state);
    const prompt = {
      ...written,
      private: variables.flag(written.private),
      confirm: variables.flag(written.confirm),
    };
    const answer = await answerTo(prompt, state);
    // A default that is used without prompting is readable in the playbook, so it is not a secret.
    const isTyped = state.run.request.prompt !== undefined;
    if (prompt.private && isTyped && answer !== "") state.run.request.secrets?.add(answer);
    answers.set(prompt.name, dataVariable(encrypted(prompt, answer), "vars_prompt"));
  }
  return answers;
}

function encrypted({ encrypt, name, span }: VarsPrompt, password: string): string {
  const scheme = encrypt && findPasswordScheme(encrypt.scheme);
  if (encrypt === undefined || scheme === undefined) return password;
  const salt = encrypt.salt ?? randomSalt(encrypt.saltSize ?? scheme.saltLength);
  if (scheme.salt.test(salt)) return scheme.hash({ password, salt });
  throw new ProvisionError({
    code: "bad-argument",
    action: `hash "${name}"`,
    state: `invalid salt "${salt}"`,
    span,
    why: `a salt for ${encrypt.scheme} must have ${scheme.saltRule}`,
  });
}

const confirmTries = 3;

async function answerTo(prompt: RenderedPrompt, state: PlayState): Promise<string> {
  const { run } = state;
  const variables = variablesOfPlay(state);
  const fallback = prompt.default === undefined ? undefined : variables.text(prompt.default);
  if (run.request.prompt === undefined) return valueWithoutTerminal(prompt, fallback, state);
  const query = variables.text({ kind: "scalar", value: prompt.prompt, span: prompt.span });
  const shown = fallback === undefined || prompt.private ? query : `${query} [${fallback}]`;
  for (let attempt = 0; attempt < confirmTries; attempt++) {
    const given = await run.ask(`${shown}: `, prompt.private);
    const answer = given === "" && fallback !== undefined ? fallback : given;
    if (!prompt.confirm || (await run.ask(`${query} (again): `, prompt.private)) === given) return answer;
  }
  throw new ProvisionError({
    code: "bad-argument",
    action: `prompt for "${prompt.name}"`,
    state: "the value and its confirmation did not match in any attempt",
    span: prompt.span,
  });
}

/** Returns the default. Without one, Ansible would continue with the string "None". */
function valueWithoutTerminal(
  prompt: RenderedPrompt,
  fallback: string | undefined,
  { run }: PlayState,
): string {
  const { name, span } = prompt;
  if (fallback === undefined) {
    throw new ProvisionError({
      code: "no-terminal",
      action: `prompt for "${name}"`,
      state: "there is no terminal, and the variable has no default",
      span,
      why: "vars_prompt requires an interactive terminal",
      fix: `-e ${name}=…`,
    });
  }
  run.warn(`cannot prompt for "${name}" without a terminal: using its default`);
  return fallback;
}
