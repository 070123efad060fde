/**
 * Runs synchronous work under a CPU time limit. The work runs inside a vm script with a timeout, which is the only way
 * to interrupt V8.
 */
import { type Context, createContext, Script } from "node:vm";

export type TimeLimitResult<T> =
  { readonly made: T; readonly cpuMs: number } | { readonly tookTooLong: true };

interface VmRunner {
  readonly context: Context & { work: () => void };
  readonly script: Script;
}
let runner: VmRunner | undefined;
const newRunner = (): VmRunner => ({
  context: createContext({ work: () => {} }) as VmRunner["context"],
  script: new Script("work()"),
});

/** Each attempt doubles the timeout, in case other processes were using the CPU. */
const maxAttempts = 4;

/**
 * Runs `work` with a limit of `limitMs` of CPU time. The watchdog measures only wall time, so work that is stopped
 * before it has used that much CPU restarts with twice the timeout. `work` must be safe to restart. The overhead is
 * about 50 µs.
 */
export function withCpuTimeLimit<T>(limitMs: number, work: () => T): TimeLimitResult<T> {
  for (let turn = 0; turn < maxAttempts; turn++) {
    const before = process.cpuUsage();
    const done = attempt(limitMs * 2 ** turn, work);
    const { user, system } = process.cpuUsage(before);
    const cpuMs = (user + system) / 1000;
    if (done !== undefined) return { made: done.made, cpuMs };
    if (cpuMs >= limitMs * exhaustedFraction) break;
  }
  return { tookTooLong: true };
}
/**
 * Interrupted work counts as having reached the CPU limit once it has used this fraction of it, because the watchdog is
 * imprecise.
 */
const exhaustedFraction = 0.8;

function attempt<T>(timeout: number, work: () => T): { readonly made: T } | undefined {
  runner ??= newRunner();
  const { context, script } = runner;
  const outer = context.work;
  let made: { readonly made: T } | undefined;
  context.work = () => {
    made = { made: work() };
  };
  try {
    script.runInContext(context, { timeout });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_SCRIPT_EXECUTION_TIMEOUT") return undefined;
    throw error;
  } finally {
    context.work = outer;
  }
  return made;
}
