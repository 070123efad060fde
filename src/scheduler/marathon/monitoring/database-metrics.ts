/** Gauges for the replicated databases. */
import { type Databases, isDatabaseApp } from "../../databases.ts";
import type { LabeledMetric } from "../../http/prometheus-text.ts";
import type { AppSpec } from "../model/app.ts";
import { databaseProblems } from "./problems/database-problems.ts";
import { plainHints } from "./problems/problem.ts";

/** The label is `data_host`, because Prometheus gives `host` the name of the scraped master. */
export function databaseMetrics(
  databases: Databases | undefined,
  apps: readonly Pick<AppSpec, "id" | "labels" | "instances">[],
  now: number,
): readonly LabeledMetric[] {
  const ids = apps.filter((app) => isDatabaseApp(app) && app.instances > 0).map(({ id }) => id);
  if (databases === undefined || databases.hosts.length + ids.length === 0) return [];
  const problems = databaseProblems(databases, ids, { ...plainHints, now });
  return [
    {
      name: "marathon_database_problems",
      help: "Number of problems of the replicated databases; absent until their state is known",
      samples: [[{}, problems.length]],
    },
    {
      name: "marathon_database_problem",
      help: "1 for each problem of the replicated databases",
      samples: problems.map(({ kind, host, app, what, why, fix }) => [
        { kind, data_host: host, app, what, why, fix },
        1,
      ]),
    },
    {
      name: "marathon_database_replica_lag_bytes",
      help: "WAL that a connected replica has not applied",
      samples: (databases.primary?.replicas ?? []).map(({ host, lagBytes }) => [
        { data_host: host },
        lagBytes,
      ]),
    },
  ];
}
