/** The arithmetic of a rolling upgrade: how many old instances may go and how many new ones may come, now. */
import type { UpgradeStrategy } from "../model/app.ts";

export interface RollingCounts {
  /** How many the app wants. */
  readonly wanted: number;
  /** Old instances that are to live: all of them, and those that serve. */
  readonly old: number;
  readonly oldHealthy: number;
  /** Those of which a new leader does not know yet whether they serve. */
  readonly oldUnjudged: number;
  /** New instances that are to live: all of them, and those that are ready. */
  readonly fresh: number;
  readonly freshReady: number;
  /** What is to end and still runs. */
  readonly leaving: number;
  /** The new ones are what a rollback goes back to, and have found room so far. */
  readonly isGoingBack?: boolean;
}

export interface RollingMove {
  readonly kill: number;
  readonly start: number;
}

/**
 * `minHealthy = ceil(n · minimumHealthCapacity)`, `maxCapacity = floor(n · (1 + maximumOverCapacity))`. What serves
 * beyond minHealthy may go at once; one more than maxCapacity is allowed where otherwise nothing could move. An instance
 * takes its place until it has ended, or is given up (`reconcile-app.ts`): an app that allows one at a time (a database) has
 * no second one before that.
 *
 * What a rollback goes back to may not work any more: it fills the empty places first, and ends nothing that serves until then.
 */
export function rollingMove(counts: RollingCounts, strategy: UpgradeStrategy): RollingMove {
  const { wanted, old, oldHealthy, oldUnjudged, fresh, freshReady, leaving, isGoingBack } = counts;
  const minHealthy = ceil(wanted * strategy.minimumHealthCapacity);
  const healthy = oldHealthy + freshReady;
  const spare = Math.max(0, healthy - minHealthy);
  const idle = old - oldHealthy - (freshReady < wanted ? oldUnjudged : 0);
  const isStuck = spare === 0 && fresh === freshReady && idle > 0;
  // An old instance that does not serve gives way when nothing else can move.
  const mayGo = isGoingBack === true && healthy < wanted ? idle : old;
  const kill = Math.min(mayGo, isStuck ? idle : spare);
  const base = floor(wanted * (1 + strategy.maximumOverCapacity));
  const maxCapacity = minHealthy === base && base <= healthy ? base + 1 : base;
  const room = Math.max(0, maxCapacity - old - fresh - leaving);
  return { kill, start: Math.min(room, Math.max(0, wanted - fresh)) };
}

/** 0.1 + 0.2 must not make one instance more. */
const tolerance = 1e-9;
const ceil = (value: number): number => Math.ceil(value - tolerance);
const floor = (value: number): number => Math.floor(value + tolerance);
