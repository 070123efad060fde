/** One module on an answering host, round after round: what it asks and plans in the last, and what it then registers. */
import type { JsonObject } from "../../../src/base/json.ts";
import type { Question } from "../../../src/provisioning/host/question.ts";
import type { Step, StepResult } from "../../../src/provisioning/host/step.ts";
import type { ModuleContext } from "../../../src/provisioning/module-kit/module.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { answer, contextOf } from "./answering-host.ts";
import type { Answers } from "./tried.ts";

/** Where a link and what it leads to are both asked for, "path /x followed" tells the second. */
function answersTo(questions: readonly Question[], answers: Answers) {
  const named = questions.map((each) =>
    each.of === "path" && each.follow === true && `path ${each.path} followed` in answers
      ? { ...each, path: `${each.path} followed` }
      : each,
  );
  return answer(named, { claim: "", args: {}, answers });
}

interface Ending {
  readonly failed?: boolean;
  /** What steps print, by their `why`. */
  readonly printed?: Readonly<Record<string, string>>;
  /** Of each step. */
  readonly ends?: Partial<StepResult>;
}

function ended(step: Step, { printed, ends }: Ending) {
  const stdout = Buffer.from(printed?.[step.why] ?? "");
  return { step, result: { ok: true, code: 0, stdout, stderr: Buffer.alloc(0), elapsedMs: 1, ...ends } };
}

export async function played(
  name: string,
  args: JsonObject,
  rounds: Answers | readonly Answers[] = {},
  more: Partial<ModuleContext> = {},
) {
  const module = await loadModule(name);
  if (module.kind !== "host") throw new Error(`${name} asks no host`);
  const given: unknown = module.args.parse(args);
  const first: ModuleContext = { ...contextOf({ claim: "", args }), ...more };
  let [context, questions, state]: [ModuleContext, readonly Question[], unknown] = [first, [], undefined];
  for (const [round, answers] of [rounds].flat().entries()) {
    context = { ...first, round, known: state };
    questions = module.ask(given, context);
    state = module.read(answersTo(questions, answers), given, context);
  }
  const plan = module.plan(given, state, context);
  return {
    questions,
    plan,
    whys: plan.steps.map(({ why }) => why),
    /** The words of each program that is run. */
    commands: plan.steps.flatMap((step) => (step.do === "run" ? [step.argv.join(" ")] : [])),
    askedAfter: () => module.after?.(given, state, context),
    result(ending: Ending = {}) {
      const steps = plan.steps.map((step) => ended(step, ending));
      const failed = ending.failed ?? plan.fail !== undefined;
      return module.result?.(state, { changed: steps.length > 0, failed, steps }, given, context);
    },
  };
}

export const scriptsIn = (questions: readonly Question[]) =>
  questions.flatMap((each) => (each.of === "script" ? [each] : []));
export const pathsIn = (questions: readonly Question[]) =>
  questions.flatMap((each) => (each.of === "path" ? [each] : []));
export const requestsIn = (questions: readonly Question[]) =>
  questions.flatMap((each) => (each.of === "http" ? [each.request] : []));
