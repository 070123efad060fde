/** The problems of the replicated databases, as the leading Marathon sees them. */
import { databaseProblems } from "../../../scheduler/marathon/monitoring/problems/database-problems.ts";
import { detailOf } from "../../../scheduler/marathon/monitoring/problems/problem.ts";
import { databasesOf } from "../../probe/cluster-report.ts";
import { appsOf, type CheckContext } from "../check-context.ts";
import type { Finding } from "../finding.ts";

/** Adds the databases' findings, and makes them the cause of the trouble of a database app. */
export function withDatabaseFindings(found: readonly Finding[], context: CheckContext): readonly Finding[] {
  const { report, type } = context;
  const databases = databasesOf(report);
  if (databases == null) return found;
  const apps = appsOf(context).flatMap(({ id, isDatabase, wanted }) => (isDatabase && wanted > 0 ? id : []));
  const own = databaseProblems(databases, apps, { type, now: report.at }).map(
    ({ app, detail, what, ...problem }): Finding => ({
      ...problem,
      subject: app,
      what: what + detailOf(detail),
      after:
        problem.host === undefined
          ? undefined
          : ["host-unreachable", "disk-full"].map((kind) => ({ kind, host: problem.host })),
    }),
  );
  const withCause = (finding: Finding): Finding => {
    const { subject, after = [] } = finding;
    if (subject === undefined || !apps.includes(subject)) return finding;
    return {
      ...finding,
      after: [{ kind: "database-missing", subject }, { kind: "database-no-primary" }, ...after],
    };
  };
  return [...found.map(withCause), ...own];
}
