/** An app's `autoscale` field, and the measurements and decisions that follow from it. */

export interface Autoscale {
  readonly min: number;
  readonly max: number;
  /** The CPU use to aim at, in cores per instance. */
  readonly cpus?: number;
  /** The HTTP requests per second and instance to aim at. */
  readonly requests?: number;
  /** How long the load must stay low before instances stop. */
  readonly shrinkAfterSeconds: number;
}

export const defaultShrinkAfterSeconds = 300;
export const shrinkAfterRange = [30, 3_600] as const;

/** An app grows only when its load exceeds the target by this factor. The gap prevents oscillation. */
export const growthThreshold = 1.1;

export const loadKinds = ["cpus", "requests"] as const;
export type LoadKind = (typeof loadKinds)[number];

export interface Measurement {
  /** The sum over all instances. A lower bound if `missing` is set. */
  readonly total: number;
  /** Names what could not be measured. */
  readonly missing?: string | undefined;
}

export type Load = Readonly<Partial<Record<LoadKind, Measurement>>>;

export interface ScalingDecision {
  readonly at: string;
  readonly from: number;
  readonly to: number;
  readonly reason: string;
}

export const clampCount = ({ min, max }: Autoscale, count: number): number =>
  Math.min(max, Math.max(min, count));
