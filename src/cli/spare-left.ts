/** Hosts that `decommission` took out stay out while the inventory still has them: only a run brings them back. */
import { ProvisionError } from "../base/errors.ts";
import type { ClusterReport } from "../cluster/operations/cluster-report.ts";
import { hasLeft } from "../cluster/operations/findings/left.ts";
import { services } from "../cluster/services/services.ts";
import { type GatherRequest, gatherCluster } from "./gather-cluster.ts";
import type { Prepared } from "./prepare-run.ts";

interface Starting extends Pick<GatherRequest, "hosts" | "patience" | "io"> {
  /** "restart zookeeper" */
  readonly action: string;
}

export async function sparingLeft(prepared: Prepared, { action, ...asked }: Starting): Promise<Prepared> {
  const report = await gatherCluster(prepared, { ...asked, services, depth: "services" });
  return withoutLeft(prepared, report, { action, io: asked.io });
}

/** The same run without them. A master has no keys any more, and a slave would get tasks until it is switched off. */
export function withoutLeft(
  prepared: Prepared,
  { hosts }: ClusterReport,
  { action, io }: Pick<Starting, "action" | "io">,
): Prepared {
  const left = hosts.filter(hasLeft).map(({ host }) => host);
  if (left.length === 0) return prepared;
  const state = `${left.join(", ")} left the cluster (decommission)`;
  if (left.length === hosts.length)
    throw new ProvisionError({
      code: "host-left",
      action,
      state,
      why: "its services were ended for good, and one of them alone would not bring it back",
      fix: "a run brings it back: provision INVENTORY",
    });
  io.stderr(`${state}: nothing is started there\n`);
  const { request } = prepared;
  const limit = [...(request.limit ?? []), ...left.map((host) => `!${host}`)];
  return { ...prepared, request: { ...request, limit } };
}
