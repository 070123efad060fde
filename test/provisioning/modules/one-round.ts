/** One round of a module on an answering host, with all that the engine gets to see of it. */
import type { JsonObject } from "../../../src/base/json.ts";
import type { Step } from "../../../src/provisioning/host/step.ts";
import type { ModuleContext, Outcome } from "../../../src/provisioning/module-kit/module.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { answer, contextOf } from "./answering-host.ts";
import type { Answers, More } from "./tried.ts";

export interface Circumstances extends More {
  /** What a case cannot say. */
  readonly context?: Partial<ModuleContext>;
}

export async function oneRound(
  name: string,
  args: JsonObject,
  answers: Answers = {},
  more: Circumstances = {},
) {
  const module = await loadModule(name);
  if (module.kind !== "host") throw new Error(`${name} asks no host`);
  const given = module.args.parse(args);
  const answered = (context: ModuleContext, answers: Answers) => {
    const questions = module.ask(given, context);
    return { questions, state: module.read(answer(questions, { claim: "", args, answers }), given, context) };
  };
  const first = { ...contextOf({ claim: "", args, ...more }), ...more.context };
  const context = more.earlier
    ? { ...first, round: first.round + 1, known: answered(first, more.earlier).state }
    : first;
  const { questions, state } = answered(context, answers);
  const plan = module.plan(given, state, context);
  return {
    questions,
    scripts: questions.filter((question) => question.of === "script"),
    plan,
    whys: plan.steps.map(({ why }) => why),
    runs: plan.steps.filter((step) => step.do === "run"),
    after: () => module.after?.(given, state, context) ?? [],
    result: (outcome: Partial<Outcome<unknown>> = {}) =>
      module.result?.(
        state,
        { changed: false, failed: false, steps: [], ...outcome } as never,
        given,
        context,
      ),
  };
}

/** The steps as they ended, each with this output. */
export const ended = (steps: readonly Step[], stdout = "", code = 0) =>
  steps.map((step) => ({
    step,
    result: { ok: true, code, stdout: Buffer.from(stdout), stderr: Buffer.alloc(0), elapsedMs: 0 },
  }));

/** The paths whose way a script looks at before it hands them to a program, and what for. */
export const vettedIn = (sh = ""): readonly string[] =>
  [...sh.matchAll(/\(take (\/[^\s)]*)\)|\bvet (\/\S*) (read|use)\b/g)].map(([, file, path, how]) =>
    file === undefined ? `${how} ${path}` : `file ${file}`,
  );

/** How a question ends whose path was refused. */
export const distrusted = { code: 93, stderr: "a link of eve\n" };
