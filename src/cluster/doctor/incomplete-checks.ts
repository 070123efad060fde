/** Reports checks that did not complete, so that they are not mistaken for a healthy result. */

import { joinTruncated } from "../../base/text/join-truncated.ts";
import { databasesOf, isRecentlyStarted } from "../probe/cluster-report.ts";
import { type CheckContext, workloadsOf } from "./check-context.ts";
import type { Finding } from "./finding.ts";
import type { DriftCheckResult } from "./hosts/drift.ts";

const driftCheckIncomplete = "the configuration drift check did not finish";

/** Returns a sentence for each incomplete check. */
export const incompleteChecks = (
  report: CheckContext["report"],
  gap: DriftCheckResult["gap"],
): readonly string[] => {
  const busy = report.hosts.filter(({ details }) => details?.isWhole === false).map(({ host }) => host);
  return [
    ...(busy.length === 0 ? [] : [`some checks timed out on ${joinTruncated(busy)}`]),
    ...(isUntold(report, "mesos-master") ? ["Mesos did not return its agents"] : []),
    ...(isUntold(report, "marathon") ? ["Marathon did not return its apps"] : []),
    ...(workloadsOf({ report }).unread ?? []).map((list) => `Marathon did not return its ${list}`),
    ...(databasesOf(report) === null ? ["Marathon did not return its databases"] : []),
    ...(gap === undefined ? [] : [`${driftCheckIncomplete}: ${gap === "slow" ? "timed out" : gap.failure}`]),
  ];
};

/** Whether the leader's data is missing, because a possible leader did not respond or could not be probed. */
function isUntold(
  { hosts, ensemble, at }: CheckContext["report"],
  name: "mesos-master" | "marathon",
): boolean {
  const views = hosts
    .filter(({ services }) =>
      services.some(
        (each) => each.service === name && each.state === "active" && !isRecentlyStarted(each, at),
      ),
    )
    .map((host) => (name === "marathon" ? host.marathon : host.mesos));
  const hasLeaderData = hosts.some(
    (host) => (name === "marathon" ? host.marathon : host.mesos)?.led !== undefined,
  );
  const isMasterUnreachable =
    views.some((view) => view?.leader !== undefined) &&
    hosts.some(({ host, trouble }) => trouble !== undefined && ensemble.includes(host));
  return (
    !hasLeaderData && (isMasterUnreachable || views.some((view) => view === undefined || "isUntold" in view))
  );
}

export function incompleteCheckFindings(
  { report, type }: CheckContext,
  gap: DriftCheckResult["gap"],
): readonly Finding[] {
  const incomplete = incompleteChecks(report, gap);
  if (incomplete.length === 0) return [];
  return [
    {
      kind: "not-looked-at",
      weight: "unknown",
      what: `no problems found, but ${incomplete.join("; ")}`,
      why: "the incomplete checks may have missed a problem",
      fix:
        typeof gap === "object"
          ? `${type("plan")}  # shows the error`
          : `${type("doctor", "-T 60")}  # raises the timeout`,
    },
  ];
}
