/** One module on an answering host, for tables whose rows say only what they are about. */
import type { JsonObject } from "../../../src/base/json.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { answer, type Case, contextOf, hostOutcome } from "./answering-host.ts";

export type Answers = NonNullable<Case["answers"]>;
export type More = Omit<Case, "claim" | "args" | "answers">;

interface Tried {
  readonly steps: readonly string[];
  readonly fail?: string;
  readonly diffs?: readonly { readonly path: string; readonly before: string; readonly after: string }[];
  readonly result?: JsonObject;
  readonly asked?: readonly string[];
  readonly again?: boolean;
}

async function hostModule(name: string) {
  const module = await loadModule(name);
  if (module.kind !== "host") throw new Error(`${name} asks no host`);
  return module;
}

export async function tried(name: string, args: JsonObject, answers: Answers = {}, more: More = {}) {
  const module = await hostModule(name);
  const outcome = hostOutcome(module, module.args.parse(args), { claim: "", args, answers, ...more });
  return outcome as unknown as Tried;
}

/** The questions and the plan as they are, where `tried` shortens what matters. */
export async function planned(name: string, args: JsonObject, answers: Answers = {}, more: More = {}) {
  const module = await hostModule(name);
  const one = { claim: "", args, answers, ...more };
  const [given, context] = [module.args.parse(args), contextOf(one)];
  const questions = module.ask(given, context);
  const plan = module.plan(given, module.read(answer(questions, one), given, context), context);
  return { questions, plan };
}

export const isTaken = async (name: string, args: JsonObject): Promise<boolean> =>
  (await loadModule(name)).args.safeParse(args).success;

/** The first script prints these lines. */
export const says = (...lines: readonly string[]): Answers => ({
  "script 0": { stdout: lines.map((line) => `${line}\n`).join("") },
});

interface Course extends More {
  readonly before?: Answers;
  /** How each step ends. */
  readonly step?: { readonly stdout?: string; readonly stderr?: string; readonly code?: number };
  readonly afterwards?: Answers;
}

/** What a module registers once its steps have run, each for 1.3 s, and the host was asked again. */
export async function registered(
  name: string,
  args: JsonObject,
  { before, step, afterwards, ...more }: Course = {},
) {
  const module = await hostModule(name);
  const one = { claim: "", args, answers: before, ...more };
  const [given, context] = [module.args.parse(args), contextOf(one)];
  const state = module.read(answer(module.ask(given, context), one), given, context);
  const { stdout = "", stderr = "", code = 0 } = step ?? {};
  const result = {
    ok: true,
    code,
    stdout: Buffer.from(stdout),
    stderr: Buffer.from(stderr),
    elapsedMs: 1_300,
  };
  const steps = module.plan(given, state, context).steps.map((each) => ({ step: each, result }));
  const questions = module.after?.(given, state, context) ?? [];
  const after = questions.length === 0 ? undefined : answer(questions, { ...one, answers: afterwards });
  return module.result?.(state, { changed: steps.length > 0, failed: false, steps, after }, given, context);
}
