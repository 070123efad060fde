/** Reports faults of the monitoring itself, which no notification may reach the operator about. */
import { type CheckContext, workloadsOf } from "../check-context.ts";
import type { Finding } from "../finding.ts";

export function monitoringFindings(context: CheckContext): readonly Finding[] {
  const { type } = context;
  const { alerts = [], monitoringError } = workloadsOf(context);
  const down = { kind: "monitoring-down", weight: "risk", fix: type("run --tags monitoring") } as const;
  if (monitoringError !== undefined) return [{ ...down, what: monitoringError, why: "no alert is sent" }];
  return alerts.flatMap(({ name, summary: what, description: why, since, host }): readonly Finding[] => {
    const common = { what, why, host, since: Date.parse(since) };
    if (name === "MonitoringDown")
      return [{ ...down, ...common, after: [{ kind: "host-unreachable", host }] }];
    if (name !== "ReceiverFailing") return [];
    return [
      {
        ...common,
        kind: "alerts-undelivered",
        weight: "risk",
        fix: `${type("alert test")}  # shows the error`,
      },
    ];
  });
}
