/** Apps whose access restrictions in HAProxy can be bypassed by connecting to their task ports. */

import { joinTruncated } from "../../../base/text/join-truncated.ts";
import {
  appsOf,
  type CheckContext,
  detailedHosts,
  isRunInProgress,
  serviceFaultCauses,
  workloadsOf,
} from "../check-context.ts";
import type { Finding } from "../finding.ts";
import { nameInMesos } from "../liveness.ts";

export function bypassedAclFindings(context: CheckContext): readonly Finding[] {
  const { report, type } = context;
  if (isRunInProgress(report) === true) return [];
  // The built-in Marathon, which has the volumes API, has the cluster's firewall close these ports.
  const isBuiltIn = workloadsOf(context).volumes !== undefined;
  const open = detailedHosts(context)
    .filter(({ details }) => details.isWhole && !(isBuiltIn && Array.isArray(details.internalPorts)))
    .flatMap(({ host, details }) =>
      appsOf(context).flatMap(({ id, restrictedPorts = [] }) =>
        restrictedPorts
          .filter((port) => port.host === nameInMesos(host, report))
          .filter(({ isFixed }) => isFixed || details.closesTaskPorts !== true)
          .map(({ isFixed }) => ({ id, host, isFixed })),
      ),
    );
  return open.map(({ host, isFixed }) => {
    const apps = [...new Set(open.filter((each) => each.isFixed === isFixed).map(({ id }) => id))].sort();
    return {
      kind: "acl-bypassed",
      // Only a warning, because the hosting provider's firewall, which doctor cannot see, may close the ports.
      weight: "warning",
      host,
      subject: isFixed ? undefined : "cluster_close_task_ports",
      what: `the ACL or authentication of ${joinTruncated(apps, apps.length)} can be bypassed through ${isFixed ? "fixed host ports" : "task ports"}`,
      why: "only HAProxy enforces these labels, and Docker's published ports bypass ufw; unless a provider's firewall blocks the ports, anyone can connect to an instance directly",
      fix: isFixed
        ? `${type("app deploy FILE")}  # first set internal: true, or remove hostPort and requirePorts; cluster_close_task_ports leaves fixed ports open`
        : `${type("run", "--tags firewall")}  # first set cluster_close_task_ports: true in group_vars/all.yml; needs cluster_access: closed`,
      after: isFixed ? [] : serviceFaultCauses(host, "firewall"),
    };
  });
}
