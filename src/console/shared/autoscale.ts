/** Words an app's autoscaling for the console and the command line. */
import type { App, ScalingDecision } from "./marathon.ts";

/** Empty if the app does not autoscale. */
export function autoscaleLines({ autoscale, autoscaleStatus }: App): readonly string[] {
  if (autoscale === undefined || autoscaleStatus === undefined) return [];
  const { status, limit } = autoscaleStatus;
  return [
    `${autoscale.min} to ${autoscale.max} instances; ${status}`,
    ...(limit === undefined ? [] : [`${limit.what}: ${limit.fix}`]),
  ];
}

export const decisionText = ({ from, to, reason }: ScalingDecision): string =>
  `from ${from} to ${to}: ${reason}`;
