import { onTestFinished, vi } from "vitest";

const { setImmediate: soon } = globalThis;

/** All that waits for no timer is done. */
export const settle = (): Promise<void> => new Promise((resolve) => soon(resolve));

/** For the rest of the test. */
export function holdClock(): void {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
}

/** As `advanceTimersByTimeAsync`, which takes a real millisecond for each timer. */
export async function pass(ms: number): Promise<void> {
  await settle();
  let isOver = false;
  setTimeout(() => {
    isOver = true;
  }, ms);
  while (!isOver) {
    vi.advanceTimersToNextTimer();
    await settle();
  }
}

export interface Outcome {
  /** The result or the error. */
  is?: unknown;
  afterMs?: number;
}

/** Empty as long as the work goes on. */
export function outcomeOf(work: Promise<unknown>): Outcome {
  const [outcome, began] = [{}, Date.now()];
  const note = (is: unknown) => Object.assign(outcome, { is, afterMs: Date.now() - began });
  work.then(note, note);
  return outcome;
}
