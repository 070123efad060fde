/** Variables before a task's turn: those that may have another value then are unknown. */
import type { Scope } from "../../vars/variable.ts";
import { TaskVariables } from "./task-variables.ts";

/** Thrown at the touch of a name that is not known before its turn (rule: unknown until set). */
class UnknownAhead extends Error {
  override readonly name: string;
  constructor(name: string) {
    // This is control flow: a stack trace would be slow to capture, and would keep its scopes in memory.
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(`"${name}" is not known yet`);
    Error.stackTraceLimit = stackTraceLimit;
    this.name = name;
  }
}
export const isUnknownAhead = (error: unknown): error is UnknownAhead => error instanceof UnknownAhead;

/** Nothing is executed (rule: nothing acts ahead), and values that differ from time to time are unknown. */
export const withoutEffects = ({ context }: TaskVariables): TaskVariables =>
  new TaskVariables({
    ...context,
    allowCommands: false,
    warn: undefined,
    onImpure: (what) => {
      throw new UnknownAhead(what);
    },
  });

/** A touch of one of these names is noticed, even through other variables. What is dear to work out waits, too. */
export const withUnknown = ({ context }: TaskVariables, unknown: ReadonlySet<string>): TaskVariables =>
  new TaskVariables({
    ...context,
    scope: scopeWithout(context.scope, unknown),
    onDearOrPlugin: (what) => {
      throw new UnknownAhead(what);
    },
  });

const scopeWithout = (scope: Scope, unknown: ReadonlySet<string>): Scope => ({
  lookup: (name) => {
    if (unknown.has(name)) throw new UnknownAhead(name);
    return scope.lookup(name);
  },
  names: () => scope.names(),
});
