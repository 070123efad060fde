/**
 * What the rendering under way has cost so far. A rendering is synchronous, so there is one at a time; one within
 * another (a lookup of a template) counts with it.
 */
import { getHeapStatistics } from "node:v8";
import { Fault } from "./fault.ts";
import { expressionLimits } from "./limits.ts";

let spent = 0;
let depth = 0;
/** Steps that were not charged; at how many the time is next asked; and what it was at first. */
let waived = 0;
let nextTimed = 0;
let firstCpuMs: number | undefined;
const stepsBetweenTimes = 1000;
/** Characters that were made since the heap was last looked at; the least that it held at such a look. */
let unweighedChars = 0;
let leastHeapBytes = Infinity;
const charsBetweenWeighings = 32 * 1024 * 1024;

/** Everything that an expression may make runs within this. */
export function withinLimits<T>(work: () => T): T {
  if (depth === 0) {
    spent = 0;
    waived = 0;
    unweighedChars = 0;
    leastHeapBytes = Infinity;
    nextTimed = expressionLimits.work;
    firstCpuMs = undefined;
  }
  depth++;
  try {
    return work();
  } finally {
    depth--;
  }
}

export function spend(work: number): void {
  if (depth === 0) return;
  spent += work;
  if (spent > expressionLimits.work)
    throw new Fault(
      `rendering takes more than ${expressionLimits.work} steps: check for nested loops and large lists`,
    );
}

/** Counts the members of a list or mapping that is gone through. */
export const spendOn = (members: number): void => spend(3 + members / 4);

/** For work that is mostly cheap, and not charged. Once it would have filled the budget, its time is limited. */
export function waive(work: number): void {
  waived += work;
  if (depth === 0 || waived <= nextTimed) return;
  nextTimed = waived + stepsBetweenTimes;
  const cpuMs = process.cpuUsage().user / 1000;
  firstCpuMs ??= cpuMs;
  if (cpuMs - firstCpuMs > expressionLimits.lookingMs)
    throw new Fault(
      `rendering takes more than ${expressionLimits.lookingMs / 1000} s: check for nested loops and large lists`,
    );
}

export function spendOnLooks(looks: number): void {
  spend(looks / expressionLimits.looksPerStep);
  waive(looks);
}

/**
 * A sum of lengths would refuse a loop that makes many texts and keeps none. So the heap is asked: it must not be over
 * half full with an eighth of it from this rendering.
 */
export function spendOnText(chars: number): void {
  if (depth === 0 || !(chars > 0)) return;
  unweighedChars += chars;
  if (unweighedChars < charsBetweenWeighings) return;
  unweighedChars = 0;
  const { used_heap_size: used, heap_size_limit: most } = getHeapStatistics();
  leastHeapBytes = Math.min(leastHeapBytes, used);
  if (used > most / 2 && used - leastHeapBytes > most / 8)
    throw new Fault("rendering needs too much memory: check for nested loops and large lists");
}

/** For what is made only to be sent away: it must fit into the budget, and afterwards counts as looked at. */
export function inPassing<T>(make: () => T): T {
  const before = spent;
  const made = make();
  spent = before + (spent - before) / expressionLimits.looksPerStep;
  return made;
}
