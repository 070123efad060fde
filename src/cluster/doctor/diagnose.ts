/**
 * Diagnoses a cluster's problems, most severe first, with their fixes. Pure. The individual checks are in the
 * subdirectories.
 */

import type { CommandFormatter } from "../../base/errors/command-formatter.ts";
import type { ClusterReport } from "../probe/cluster-report.ts";
import { quorumOf } from "../probe/quorum.ts";
import { isDecommissioned, withoutRetiredServices } from "../probe/service-assignment.ts";
import { appFindings } from "./apps/apps.ts";
import { crowdedAppFindings } from "./apps/crowded-apps.ts";
import { fullVolumeFindings } from "./apps/full-volumes.ts";
import { jobFindings } from "./apps/jobs.ts";
import { withMissingInstanceFindings } from "./apps/missing-instances.ts";
import { withPreviewWarnings } from "./apps/previews.ts";
import { withRoutedClientFindings } from "./apps/routed-clients.ts";
import { secretFindings } from "./apps/secrets.ts";
import { withUnservedNameFindings } from "./apps/unserved-names.ts";
import { volumeBackupFindings } from "./apps/volume-backups.ts";
import { volumeFindings } from "./apps/volumes.ts";
import type { CheckContext } from "./check-context.ts";
import { type Diagnosis, groupByRootCause, isWarning } from "./finding.ts";
import { backupFindings } from "./hosts/backups.ts";
import { checkWithBootGracePeriod, withBootCauses } from "./hosts/booting.ts";
import { deadAgents, withDeadAgentEffects, withoutDeadInstances } from "./hosts/dead-agents.ts";
import { decommissionedFindings } from "./hosts/decommissioned-hosts.ts";
import {
  type DriftCheckResult,
  driftFindings,
  mergeInventoryDrift,
  staleUserFindings,
} from "./hosts/drift.ts";
import { formerMasterFindings, withoutFormerMasters } from "./hosts/former-masters.ts";
import { hostFindings } from "./hosts/hosts.ts";
import { journalFindings } from "./hosts/journal.ts";
import { pendingHandlerFindings } from "./hosts/pending-handlers.ts";
import { incompleteCheckFindings } from "./incomplete-checks.ts";
import { bypassedAclFindings } from "./network/bypassed-acls.ts";
import { serviceNameFindings } from "./network/cluster-dns.ts";
import { firewallFindings } from "./network/firewall.ts";
import { haproxyFindings } from "./network/haproxy.ts";
import { internalPortFindings } from "./network/internal-ports.ts";
import { networkFindings } from "./network/network.ts";
import { portFindings } from "./network/ports.ts";
import { routingFindings } from "./network/routing.ts";
import { tunnelFindings } from "./network/tunnels.ts";
import { certificateFindings } from "./services/certificates.ts";
import { containerFindings } from "./services/containers.ts";
import { withDatabaseFindings } from "./services/databases.ts";
import { mesosFindings } from "./services/mesos.ts";
import { monitoringFindings } from "./services/monitoring.ts";
import { registryFindings } from "./services/registry.ts";
import { withInvalidConfigFindings } from "./services/rejected-config.ts";
import { removedDataFindings } from "./services/removed-data.ts";
import { serviceFindings } from "./services/services.ts";
import { strandedDataFindings } from "./services/stranded-data.ts";
import { versionFindings } from "./services/versions.ts";
import { zooKeeperFindings } from "./services/zookeeper.ts";

/** Runs all checks on the report. An empty result means that everything was checked and nothing is wrong. */
export function diagnose(
  seen: ClusterReport,
  type: CommandFormatter,
  { drifts, gap, playbook, unlocked = [], staleUsers = [] }: DriftCheckResult = { drifts: [] },
): readonly Diagnosis[] {
  const current = withoutRetiredServices(withoutFormerMasters(seen));
  const quorum = quorumOf(current);
  const dead = deadAgents({ report: current, quorum, type });
  const report = withoutDeadInstances(current, dead);
  const context: CheckContext = { report, quorum, type };
  const left = report.hosts.filter(isDecommissioned).map(({ host }) => host);
  const each = [
    ...hostFindings(context),
    ...networkFindings(context),
    ...checkWithBootGracePeriod(portFindings, context),
    ...firewallFindings(context, unlocked),
    ...tunnelFindings(context),
    ...driftFindings(drifts, context),
    ...staleUserFindings(staleUsers, context),
    ...versionFindings(context),
    ...strandedDataFindings(context),
    ...zooKeeperFindings(context),
    ...removedDataFindings(context),
    ...serviceFindings(context),
    ...formerMasterFindings(seen, type),
    ...mesosFindings(context),
    ...certificateFindings(context),
    ...haproxyFindings(context),
    ...containerFindings(context),
    ...volumeFindings(context),
    ...volumeBackupFindings(context),
    ...fullVolumeFindings(context),
    ...secretFindings(context),
    ...serviceNameFindings(context),
    ...internalPortFindings(context),
    ...bypassedAclFindings(context),
    ...appFindings(context),
    ...crowdedAppFindings(context),
    ...jobFindings(context),
    ...routingFindings(context),
    ...registryFindings(context),
    ...backupFindings(context),
    ...monitoringFindings(context),
    ...journalFindings(context),
    ...pendingHandlerFindings(context, playbook),
  ];
  const named = withUnservedNameFindings(withDeadAgentEffects(each, dead, context), context);
  const linked = withRoutedClientFindings(named, context);
  const found = withInvalidConfigFindings(withMissingInstanceFindings(linked, context), context).filter(
    ({ host }) => host === undefined || !left.includes(host),
  );
  const all = [
    ...decommissionedFindings(context),
    ...withBootCauses(withPreviewWarnings(withDatabaseFindings(found, context), context), context),
  ];
  // Report incomplete checks only if no fault was found. An unhealthy host also makes checks time out or fail, so
  // reporting them would repeat the finding about that host.
  return mergeInventoryDrift(
    groupByRootCause(all.every(isWarning) ? [...all, ...incompleteCheckFindings(context, gap)] : all),
    context,
  );
}
