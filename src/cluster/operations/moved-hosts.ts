/** A host that was moved from one group to the other keeps the units of its former one. */
import { services } from "../services/services.ts";
import type { ClusterReport } from "./cluster-report.ts";

/** Whether the inventory has this service run on this host. */
export const belongsOn = (host: string, name: string, { ensemble, slaves }: ClusterReport): boolean =>
  (services.find((each) => each.name === name)?.hosts.split(":") ?? []).some((group) =>
    (group === "mesos_masters" ? ensemble : slaves).includes(host),
  );

/** What was stopped for good where it does not belong is as it should be. What ends by a signal may count as failed. */
export const withoutRetiredServices = (report: ClusterReport): ClusterReport => ({
  ...report,
  hosts: report.hosts.map((each) => ({
    ...each,
    services: each.services.filter(
      ({ service, state, enabled }) =>
        enabled || !/^(?:inactive|failed)$/.test(state) || belongsOn(each.host, service, report),
    ),
  })),
});
