/** Keeps the reasons for a wait short, however many hosts have one and however long it lasts. */

/** Of agents and of instances, each. */
const mostTold = 3;

/** The time, and how a span of it is put in words. */
export interface Telling {
  readonly now: number;
  readonly lasting: (ms: number) => string;
}

export const atMost = (all: readonly string[]): readonly string[] =>
  all.length > mostTold ? [...all.slice(0, mostTold), `and ${all.length - mostTold} more`] : all;

interface Reason {
  readonly host: string;
  /** The same for reasons that differ only in how long they have held. */
  readonly kind: string;
  readonly words: () => string;
}

/** Where there are too many to tell each, hosts with the same reason are told together, in the words of the first. */
export function summedUp(all: readonly Reason[]): readonly string[] {
  if (all.length <= mostTold) return all.map(({ host, words }) => `${host}: ${words()}`);
  const told = [...Map.groupBy(all, ({ kind }) => kind).values()].slice(0, mostTold);
  const untold = all.length - told.reduce((sum, same) => sum + same.length, 0);
  const lines = told.flatMap((same) => {
    const others = same.length === 1 ? "" : ` and ${same.length - 1} more`;
    return same.slice(0, 1).map(({ host, words }) => `${host}${others}: ${words()}`);
  });
  return untold === 0 ? lines : [...lines, `and ${untold} more`];
}

const minuteMs = 60_000;
/** `40 s`, `12 min`. */
export const lasting = (ms: number): string =>
  ms < 2 * minuteMs ? `${Math.max(0, Math.round(ms / 1000))} s` : `${Math.round(ms / minuteMs)} min`;
