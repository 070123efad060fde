/**
 * Runs one module on one host. Each round queries the host, plans steps and applies them, and the module may ask for
 * further rounds. The module's pure functions decide what to do, and send-task-messages.ts sends the queries and steps.
 * Check mode stops before the first step that would change something.
 */
import { isDeepStrictEqual } from "node:util";
import type { JsonObject } from "../../../../base/data/json.ts";
import { ProvisionError } from "../../../../base/errors/errors.ts";
import type { Query, QueryResults } from "../../../host-scripts/query.ts";
import type { Step } from "../../../host-scripts/step.ts";
import type { Diff, Module, ModuleContext, Outcome, Plan } from "../../../module-kit/module.ts";
import { reloadDelayMs } from "../../../module-kit/reload-delay.ts";
import type { ShownDiff, ShownFailure } from "../../api/events.ts";
import { limits } from "../../api/run-limits.ts";
import {
  type DoneSteps,
  type LostSteps,
  lostStepsAsDone,
  unknownOutcomeError,
  wereLostStepsWritten,
} from "../../machine/steps-after-lost-reply.ts";
import { DeadlinePassed, taskTimeoutMessage } from "../../machine/task-deadline.ts";
import {
  type ExecutedStep,
  executedSteps,
  missingProgram,
  registeredFailure,
  stepFailure,
} from "../outcomes/step-failure.ts";
import { ownerAliasQueries, withOwnerAliases } from "./owner-aliases.ts";

export interface ModuleRequest {
  readonly module: Module<unknown, unknown>;
  readonly args: unknown;
  readonly context: Omit<ModuleContext, "round" | "elapsedMs" | "known">;
  /** Called before a change. It may throw to prevent the change. */
  readonly beforeChange?: (() => void) | undefined;
  /** Steps of this loop item that already ran, in the same message as an earlier item's steps. */
  readonly done?: DoneSteps | undefined;
  /**
   * Steps that were sent in a message whose reply was lost. If the host is now in the desired state, these steps may
   * have put it there.
   */
  readonly mayBeDone?: LostSteps | undefined;
}

/** The host operations that a module run needs. */
export interface ModuleHost {
  ask(queries: readonly Query[]): Promise<QueryResults>;
  act(action: StepsToApply): Promise<AppliedSteps | LostReply>;
  /** Best effort: a failure to remove the file must not hide the task's own error. */
  removeTemporaryFile(path: string): Promise<void>;
  /** Sleeps. `what` describes the external condition being waited for, if any. */
  wait(ms: number, what: string | undefined): Promise<void>;
}

export interface QueriedState {
  readonly queries: readonly Query[];
  readonly answers: QueryResults;
}

export interface StepsToApply {
  readonly steps: readonly Step[];
  /** The queries and results from which the steps were planned. */
  readonly asked: QueriedState;
  /** Queries to run after the steps. */
  readonly queries: readonly Query[];
  /** True if `steps` are the module's final steps. */
  readonly isLast: boolean;
}

export interface AppliedSteps {
  readonly taken: readonly ExecutedStep[];
  /** Undefined if a step failed. */
  readonly answers: QueryResults | undefined;
}

/** The connection dropped before the host replied, so it is unknown how many steps ran. */
export interface LostReply {
  readonly lost: ProvisionError;
  /** The steps that followed these in the same message. */
  readonly later: readonly Step[];
}

export interface ModuleOutcome {
  readonly changed: boolean;
  readonly failed: boolean;
  readonly skipped: string | undefined;
  /** Steps were planned, but check mode did not run them. */
  readonly wouldAct: boolean;
  /** A third-party module reported that it does not support check mode. */
  readonly isLeftOut?: true;
  readonly acted: boolean;
  /** A step started a service, a container or another long-running program. */
  readonly hasStarted?: boolean;
  readonly reloadDelayMs?: number | undefined;
  /** The task failed because no server accepted its request, so the request is safe to send again. */
  readonly isUnsent?: boolean;
  /** The module or its last step was stopped by a timeout. */
  readonly timedOut: boolean;
  readonly result: JsonObject;
  /** The module's full result for a failure in check mode. Later tasks use it if the run continues. */
  readonly predicted?: JsonObject;
  readonly steps: readonly string[];
  /** Descriptions of the steps whose output is the module's result. */
  readonly outputSteps: readonly string[];
  /** The files that the steps write. */
  readonly writes: readonly string[];
  readonly diffs: readonly ShownDiff[];
  readonly failure: ShownFailure | undefined;
  /** Set if the module failed because the host lacks something that Ansible's version of the module may not need. */
  readonly lack?: ShownFailure | undefined;
  /** The task failed because the host has no suitable Python. */
  readonly lacksPython?: boolean;
}

export const runModule = (request: ModuleRequest, host: ModuleHost): Promise<ModuleOutcome> =>
  new ModuleRun(request, host).outcome();

/** What follows a query-plan-apply round: finish, start another round, or poll again without counting a round. */
type Next = { readonly failure?: ShownFailure | undefined } | "again" | "look again";

class ModuleRun {
  readonly #request: ModuleRequest;
  readonly #host: ModuleHost;
  readonly #startedAt = performance.now();
  readonly #plans: Plan[] = [];
  readonly #taken: ExecutedStep[] = [];
  /** The number of the current query-plan-apply round, which is passed to the module. */
  #round = 0;
  /** The queries and results from which the last plan was made. */
  #queried: QueriedState = { queries: [], answers: [] };
  #known: { readonly state: unknown } | undefined;
  /** Query results for the module's next plan. The queries were sent together with the current plan's steps. */
  #nextRoundResults: QueryResults | undefined;
  /** Results of the queries that followed the final steps. */
  #after: QueryResults | undefined;
  #changed: boolean;
  #done: DoneSteps | undefined;
  #mayBeDone: LostSteps | undefined;
  /** The plan of the last message, if its reply was lost. */
  #lostPlan: Plan | undefined;
  #wasLost = false;
  #temporaryFile: string | undefined;

  constructor(request: ModuleRequest, host: ModuleHost) {
    this.#request = request;
    this.#host = host;
    this.#done = request.done;
    this.#mayBeDone = request.mayBeDone;
    this.#changed = request.mayBeDone !== undefined;
  }

  async outcome(): Promise<ModuleOutcome> {
    try {
      const outcome = await this.#rounds();
      await this.#removeTemporaryFile();
      return outcome;
    } catch (error) {
      if (isCancelledQuery(error)) await this.#removeTemporaryFile();
      if (!(error instanceof DeadlinePassed)) throw error;
      const failure = { message: taskTimeoutMessage };
      return { ...this.#outcome(this.#context(), undefined, failure), timedOut: true };
    }
  }

  async #removeTemporaryFile(): Promise<void> {
    if (this.#temporaryFile !== undefined) await this.#host.removeTemporaryFile(this.#temporaryFile);
  }

  async #rounds(): Promise<ModuleOutcome> {
    for (let rounds = 0; rounds < limits.planRounds;) {
      const context = this.#context();
      const plan = await this.#decide(context);
      this.#recordPlan(plan);
      const next = await this.#follow(plan, context);
      if (typeof next === "object") return this.#outcome(context, plan.skip, next.failure);
      if (next === "again") rounds++;
    }
    const message = `the host did not reach the desired state after ${limits.planRounds} rounds of changes`;
    return this.#outcome(this.#context(), undefined, { message });
  }

  #context(): ModuleContext {
    const elapsedMs = performance.now() - this.#startedAt;
    return { ...this.#request.context, round: this.#round, elapsedMs, known: this.#known?.state };
  }

  /** Records a plan. If nothing is left to do after a lost message, that message's steps ran and are reported too. */
  #recordPlan(plan: Plan): void {
    if (this.#lostPlan !== undefined && plan.steps.length === 0) this.#plans.push(this.#lostPlan);
    this.#lostPlan = undefined;
    this.#plans.push(plan);
  }

  async #decide(context: ModuleContext): Promise<Plan> {
    const { module, args } = this.#request;
    const done = this.#planAsDone(context);
    if (done !== undefined) return done;
    const queries = module.ask(args, context);
    const answers = this.#nextRoundResults ?? (await this.#host.ask(queries));
    this.#nextRoundResults = undefined;
    this.#queried = { queries, answers };
    const lost = this.#mayBeDone;
    this.#mayBeDone = undefined;
    if (lost !== undefined && wereLostStepsWritten(lost, answers)) {
      this.#done = lostStepsAsDone(lost);
      const written = this.#planAsDone(context);
      if (written !== undefined) return written;
    }
    const plan = this.#planFrom(answers, context);
    const aliasQueries = ownerAliasQueries(plan.steps, queries, answers);
    if (aliasQueries.length === 0) return plan;
    const named = withOwnerAliases(answers, aliasQueries, await this.#host.ask(aliasQueries));
    return named === undefined ? plan : this.#planFrom(named, context);
  }

  /**
   * Returns the plan for steps that already ran in a bulk (several loop items sent in one message). The steps count as
   * done only if the item still produces the same queries and steps (rule: same question).
   */
  #planAsDone(context: ModuleContext): Plan | undefined {
    const { module, args } = this.#request;
    const done = this.#done;
    if (done === undefined || context.round > 0) return undefined;
    const before = this.#known;
    if (isDeepStrictEqual(module.ask(args, context), done.queries)) {
      const plan = this.#planFrom(done.answers, context);
      if (isDeepStrictEqual(plan.steps, done.steps)) return plan;
    }
    this.#known = before;
    this.#done = undefined;
    return undefined;
  }

  #planFrom(answers: QueryResults, context: ModuleContext): Plan {
    const { module, args } = this.#request;
    const state = module.read(answers, args, context);
    this.#known = { state };
    return module.plan(args, state, context);
  }

  async #follow(plan: Plan, context: ModuleContext): Promise<Next> {
    if (plan.fail !== undefined) return { failure: { message: plan.fail, fix: plan.fix } };
    if (plan.skip !== undefined) return {};
    if (plan.hasChanged === true) this.#changed = true;
    if (plan.steps.length === 0) return this.#queryAgain(plan);
    const isReadOnly = plan.unchanged === true || this.#request.module.readOnly === true;
    if (!isReadOnly) {
      this.#request.beforeChange?.();
      this.#changed = true;
    }
    if (context.check && !isReadOnly) return {};
    const ended = await this.#act(plan, context);
    if (ended === "lost") {
      // Restart from the first query-plan-apply round, because the work of earlier rounds may be missing too.
      this.#round = 0;
      return "again";
    }
    if (ended.failure !== undefined || plan.again !== true) return ended;
    this.#round++;
    return "again";
  }

  async #queryAgain({ again, waitMs, waitsFor }: Plan): Promise<Next> {
    if (again !== true) return {};
    // Polling for an external condition does not count as a query-plan-apply round.
    if (waitsFor === undefined) this.#round++;
    if (waitMs === undefined) return "again";
    await this.#host.wait(waitMs, waitsFor);
    return "look again";
  }

  async #act(plan: Plan, context: ModuleContext): Promise<{ readonly failure?: ShownFailure } | "lost"> {
    if (this.#done !== undefined) return this.#takeDone(this.#done, context);
    const { module, args } = this.#request;
    const isLast = plan.again !== true;
    const next = { ...context, round: context.round + 1, known: this.#known?.state };
    const queries = isLast ? this.#queriesAfterSteps(context) : module.ask(args, next);
    this.#temporaryFile = plan.temporaryFile;
    const acted = await this.#host.act({ steps: plan.steps, asked: this.#queried, queries, isLast });
    if ("lost" in acted) return this.#handleLostReply(acted, plan);
    this.#taken.push(...acted.taken);
    if (!isLast) this.#nextRoundResults = acted.answers;
    else if (queries.length > 0) this.#after = acted.answers;
    const last = this.#taken.at(-1);
    if (last === undefined || last.result.ok) return {};
    const isSeen = last.step.do === "run" && last.step.isSeenAfterFailure && !last.result.timedOut;
    if (isSeen) await this.#queryAfterSteps(context);
    return { failure: stepFailure(last) };
  }

  async #takeDone({ steps, results }: DoneSteps, context: ModuleContext) {
    this.#taken.push(...executedSteps(steps, results));
    this.#done = undefined;
    // These queries were sent with the steps, so their results are already cached.
    await this.#queryAfterSteps(context);
    return {};
  }

  async #queryAfterSteps(context: ModuleContext): Promise<void> {
    const queries = this.#queriesAfterSteps(context);
    if (queries.length > 0) this.#after = await this.#host.ask(queries);
  }

  #queriesAfterSteps(context: ModuleContext): readonly Query[] {
    const { module, args } = this.#request;
    return context.registers === true ? (module.after?.(args, this.#known?.state, context) ?? []) : [];
  }

  /**
   * Handles a lost message: the host is queried again and any missing work is redone (rule: lost message). Throws
   * instead for a command, which must not run twice, and after a second loss.
   */
  #handleLostReply({ lost, later }: LostReply, plan: Plan): "lost" {
    const { module } = this.#request;
    const isSecond = this.#wasLost;
    this.#wasLost = true;
    if (module.alwaysActs === true || plan.leavesNoTrace === true || isSecond)
      throw unknownOutcomeError(plan.steps.at(-1)?.why ?? module.name, isSecond, lost);
    this.#mayBeDone = plan.again === true ? undefined : { ...this.#queried, steps: plan.steps, later };
    this.#lostPlan = this.#plans.pop();
    return "lost";
  }

  #outcome(
    context: ModuleContext,
    skipped: string | undefined,
    failure: ShownFailure | undefined,
  ): ModuleOutcome {
    const failed = failure !== undefined;
    const wouldAct = context.check && this.#changed && !failed;
    const result = this.#result(context, { failed, wouldAct });
    const failureFields =
      failure && registeredFailure(this.#request.module, failure, result, this.#taken.at(-1));
    const steps = this.#plans.flatMap((plan) => plan.steps);
    return {
      changed: this.#hasChanged(failed) && failureFields?.["changed"] !== false,
      failed,
      skipped,
      wouldAct,
      acted: this.#taken.length > 0,
      ...(this.#taken.some(isStart) && { hasStarted: true }),
      reloadDelayMs: reloadDelayMs(this.#taken),
      timedOut: this.#taken.at(-1)?.result.timedOut === true,
      result: failureFields === undefined ? result : { ...failureFields, ...this.#plans.at(-1)?.registers },
      ...(failed && context.check && { predicted: result }),
      steps: steps.map(({ why }) => why),
      outputSteps: steps.filter((step) => step.do === "run" && step.providesOutput).map(({ why }) => why),
      writes: steps.flatMap((step) => (step.do === "write" ? [step.path] : [])),
      diffs: this.#plans.flatMap(({ diffs }) => diffs.filter(isShown)),
      failure,
      ...this.#missingRequirement(failure),
      ...(this.#plans.at(-1)?.lacksPython && { lacksPython: true }),
      ...(this.#plans.at(-1)?.isUnsent && { isUnsent: true }),
    };
  }

  #missingRequirement(failure: ShownFailure | undefined): Pick<ModuleOutcome, "lack"> {
    if (this.#plans.at(-1)?.isForAnsible === true && this.#taken.length === 0) return { lack: failure };
    // A program that is missing for a command task does not trigger a fallback: the task chose that program itself, and
    // a fallback would repeat whatever had already run.
    const program = this.#request.module.alwaysActs === true ? undefined : missingProgram(failure);
    if (program === undefined) return {};
    const fix = `install the package that provides ${program} before this task`;
    return { lack: { message: `there is no ${program} on the host`, fix } };
  }

  #result(
    context: ModuleContext,
    { failed, wouldAct }: { readonly failed: boolean; readonly wouldAct: boolean },
  ): JsonObject {
    const { module, args } = this.#request;
    // The output of a command that check mode skipped is unknown.
    if (this.#known === undefined || (wouldAct && module.alwaysActs === true)) return {};
    const outcome: Outcome<QueryResults> = {
      changed: this.#changed,
      failed,
      steps: this.#taken,
      after: this.#after,
    };
    return module.result?.(this.#known.state, outcome, args, context) ?? {};
  }

  /** A task whose first step failed has changed nothing, unless it is a command. */
  #hasChanged(failed: boolean): boolean {
    if (!failed || this.#request.module.alwaysActs === true) return this.#changed;
    return this.#changed && this.#taken.some(({ result }) => result.ok);
  }
}

const isCancelledQuery = (error: unknown): boolean =>
  error instanceof DeadlinePassed || (error instanceof ProvisionError && error.code === "host-timeout");

const isStart = ({ step }: ExecutedStep): boolean =>
  step.do === "run" &&
  (step.starts ??
    (!step.taskPath && ["start", "restart", "reload"].some((verb) => step.argv.includes(verb))));

const isShown = ({ secret }: Diff): boolean => secret !== true;
