/** Finds replicated apps whose instances all run on one host, although Marathon could spread them. */
import { type CheckContext, workloadsOf } from "../check-context.ts";
import type { Finding } from "../finding.ts";
import { quoteUntrustedName } from "../untrusted-values.ts";

export const crowdedAppFindings = (context: CheckContext): readonly Finding[] =>
  (workloadsOf(context).spread ?? []).flatMap(({ id, status, hosts, moves, reason, failure }): Finding[] => {
    const [only] = hosts;
    const canSpread = moves.length > 0 && reason === undefined && status !== "moving";
    if (only === undefined || hosts.length > 1 || only.instances < 2 || !canSpread) return [];
    const attempt = failure === undefined ? "" : `; the last rebalance was given up: ${failure}`;
    return [
      {
        kind: "app-on-one-host",
        weight: "warning",
        subject: id,
        what: `all ${only.instances} instances of app ${id} run on ${only.host}`,
        why: `a failure of that host takes the whole app down${attempt}`,
        fix: context.type(`app rebalance ${quoteUntrustedName(id)}`),
      },
    ];
  });
