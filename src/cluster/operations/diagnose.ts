/** What is wrong with a cluster, the worst first, and what to type about it. Pure: findings/ has the kinds. */

import type { ClusterReport } from "./cluster-report.ts";
import { type Diagnosis, type HowToType, sortByCause } from "./finding.ts";
import { appFindings } from "./findings/apps.ts";
import type { Around } from "./findings/around.ts";
import { backupFindings } from "./findings/backups.ts";
import { certificateFindings } from "./findings/certificates.ts";
import { containerFindings } from "./findings/containers.ts";
import { type Comparison, driftFindings, staleUserFindings, underOneEdit } from "./findings/drift.ts";
import { firewallFindings } from "./findings/firewall.ts";
import { formerMasterFindings, withoutFormerMasters } from "./findings/former-masters.ts";
import { withGoneInstances } from "./findings/gone-instances.ts";
import { haproxyFindings } from "./findings/haproxy.ts";
import { hostFindings } from "./findings/hosts.ts";
import { journalFindings } from "./findings/journal.ts";
import { hasLeft, leftFindings } from "./findings/left.ts";
import { mesosFindings } from "./findings/mesos.ts";
import { networkFindings } from "./findings/network.ts";
import { portFindings } from "./findings/ports.ts";
import { withRefusals } from "./findings/refusals.ts";
import { removedDataFindings } from "./findings/removed-data.ts";
import { routingFindings } from "./findings/routing.ts";
import { owedFindings } from "./findings/runs.ts";
import { serviceFindings } from "./findings/services.ts";
import { strandedDataFindings } from "./findings/stranded-data.ts";
import { unseenFindings } from "./findings/unseen.ts";
import { versionFindings } from "./findings/versions.ts";
import { zooKeeperFindings } from "./findings/zookeeper.ts";
import { withoutRetiredServices } from "./moved-hosts.ts";
import { quorumOf } from "./quorum.ts";

/** Empty: all was looked at, and nothing is wrong. */
export function diagnose(
  seen: ClusterReport,
  type: HowToType,
  { drifts, gap, playbook, unlocked = [], staleUsers = [] }: Comparison = { drifts: [] },
): readonly Diagnosis[] {
  const report = withoutRetiredServices(withoutFormerMasters(seen));
  const around: Around = { report, quorum: quorumOf(report), type };
  const left = report.hosts.filter(hasLeft).map(({ host }) => host);
  const each = [
    ...hostFindings(around),
    ...networkFindings(around),
    ...portFindings(around),
    ...firewallFindings(around, unlocked),
    ...driftFindings(drifts, around),
    ...staleUserFindings(staleUsers, around),
    ...versionFindings(around),
    ...strandedDataFindings(around),
    ...zooKeeperFindings(around),
    ...removedDataFindings(around),
    ...serviceFindings(around),
    ...formerMasterFindings(seen, type),
    ...mesosFindings(around),
    ...certificateFindings(around),
    ...haproxyFindings(around),
    ...containerFindings(around),
    ...appFindings(around),
    ...routingFindings(around),
    ...backupFindings(around),
    ...journalFindings(around),
    ...owedFindings(around, playbook),
  ];
  const found = withRefusals(withGoneInstances(each, around), around).filter(
    ({ host }) => host === undefined || !left.includes(host),
  );
  const all = [...leftFindings(around), ...found];
  // Beside a fault it would be a second finding for one cause: what is ill answers slowly, and fails a run.
  return underOneEdit(sortByCause(all.length > 0 ? all : unseenFindings(around, gap)), around);
}
