/** The latest autoscaling decisions of an app, newest first. They need no monitoring. */
import { decisionText } from "../../shared/autoscale.ts";
import type { ScalingDecision } from "../../shared/marathon.ts";
import { Ago, Table } from "../widgets/components.tsx";

const columns = [{ name: "Age" }, { name: "Autoscaled" }];

export function ScalingDecisions({ decisions }: { decisions: readonly ScalingDecision[] }) {
  const rows = decisions.map((one) => ({
    key: one.at,
    cells: [<Ago key="ago" at={one.at} />, decisionText(one)],
  }));
  return rows.length === 0 ? null : <Table label="Autoscaling decisions" columns={columns} rows={rows} />;
}
