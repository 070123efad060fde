/** Decides an app's instance count from its recent load. Pure. */
import {
  type Autoscale,
  clampCount,
  growthThreshold,
  type Load,
  type LoadKind,
  loadKinds,
} from "../../model/autoscale.ts";

/** The interval between two measurements of an app's load. */
export const measureIntervalMs = 5_000;
/** A decision uses the mean of this many measurements, so that one spike counts little. */
const averagedCount = 3;

/** The load for which the app needs the most instances. */
export interface Demand {
  readonly kind: LoadKind;
  readonly total: number;
  /** The load divided by its target. Not rounded. */
  readonly instances: number;
}

/** What the leader knows about an app's load. Not stored: a new leader measures again before it decides. */
export interface LoadWindow {
  readonly recent: readonly Load[];
  /** The instance count to which `low` applies. */
  readonly count: number;
  /** Set while fewer instances would do, with the monotonic time since when, and the highest demand since then. */
  readonly low?: { readonly since: number; readonly peak: Demand } | undefined;
  /** The instances that the load needs, if that is more than `max`. */
  readonly needed?: number | undefined;
  /** The load, or the reason for holding. */
  readonly status: string;
}

export interface Verdict {
  readonly window: LoadWindow;
  readonly change?: { readonly to: number; readonly reason: string };
}

export interface PolicyInput {
  readonly autoscale: Autoscale;
  readonly count: number;
  readonly load: Load;
  readonly now: number;
}

export function judgeLoad(before: LoadWindow | undefined, input: PolicyInput): Verdict {
  const { autoscale, count, load, now } = input;
  const recent = [...(before?.recent ?? []), load].slice(-averagedCount);
  const demand = demandOf(autoscale, recent);
  if (demand === undefined || recent.length < averagedCount)
    return { window: { recent, count, status: "measuring the load" } };
  const status = demandText(autoscale, demand);
  const isHigh = demand.instances > count * growthThreshold;
  const wanted = countFor(autoscale, demand);
  const isBeyondMax = demand.instances > autoscale.max * growthThreshold;
  const window = { recent, count, status, needed: isBeyondMax ? Math.ceil(demand.instances) : undefined };
  // Missing measurements can only hide load, so they do not prevent growth.
  if (isHigh && wanted > count) return { window, change: { to: wanted, reason: status } };
  const missing = recent.flatMap((one) => loadKinds.flatMap((kind) => one[kind]?.missing ?? [])).at(-1);
  if (missing !== undefined && !isHigh) return { window: { ...window, status: `holding: ${missing}` } };
  if (wanted >= count) return { window };
  const earlier = before?.count === count ? before.low : undefined;
  const since = earlier?.since ?? now;
  const peak = earlier !== undefined && earlier.peak.instances > demand.instances ? earlier.peak : demand;
  const [to, seconds] = [countFor(autoscale, peak), autoscale.shrinkAfterSeconds];
  const leftSeconds = Math.ceil(seconds - (now - since) / 1000);
  if (leftSeconds <= 0)
    return { window, change: { to, reason: `for ${seconds} s, at most ${demandText(autoscale, peak)}` } };
  const plan = `${status}; shrinks to ${to} in ${leftSeconds} s if the load stays low`;
  return { window: { ...window, low: { since, peak }, status: plan } };
}

/** The subtraction keeps a rounding error from adding an instance. */
const countFor = (autoscale: Autoscale, { instances }: Demand): number =>
  clampCount(autoscale, Math.ceil(instances - 1e-9));

function demandOf(autoscale: Autoscale, recent: readonly Load[]): Demand | undefined {
  const demands = loadKinds.flatMap((kind): Demand[] => {
    const target = autoscale[kind];
    const total = recent.reduce((sum, load) => sum + (load[kind]?.total ?? 0), 0) / recent.length;
    return target === undefined ? [] : [{ kind, total, instances: total / target }];
  });
  return demands.toSorted((a, b) => b.instances - a.instances)[0];
}

const units: Readonly<Record<LoadKind, string>> = {
  cpus: "CPUs in use",
  requests: "requests/s through HAProxy",
};

const demandText = (autoscale: Autoscale, { kind, total }: Demand): string =>
  `${Number(total.toFixed(kind === "cpus" ? 2 : 1))} ${units[kind]}, with a target of ${autoscale[kind]} per instance`;
