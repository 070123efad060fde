/** Reads app and job definitions as doctor's probe does. */
import { queryMarathonView } from "../../../../src/cluster/probe/daemons/marathon-view.ts";
import type { HttpResponse } from "../../../../src/provisioning/host-scripts/query.ts";
import type { ClusterOverrides } from "./cluster-reports.ts";

/** An app has one running instance on s1, unless its definition says otherwise. */
export async function probeDefinitions(
  apps: readonly object[],
  jobs: readonly object[] = [],
  more: Record<string, unknown> = {},
): Promise<ClusterOverrides> {
  const running = { instances: 1, tasksRunning: 1, tasks: [{ id: "t", host: "s1", ports: [31_000] }] };
  const idle = { schedules: [], activeRuns: [], historySummary: {} };
  const responses: Record<string, unknown> = {
    "/v2/info": { elected: true, leader: "m1:8080" },
    "/v2/apps": { apps: apps.map((app) => ({ ...running, ...app })) },
    "/v1/jobs": jobs.map((job) => ({ ...idle, ...job })),
    ...more,
  };
  const ask = async (path: string) => {
    const json = responses[path.replace(/\?.*/, "")];
    const body = Buffer.from(JSON.stringify(json ?? {}));
    return { status: json === undefined ? 404 : 200, headers: {}, body } as unknown as HttpResponse;
  };
  const view = await queryMarathonView(ask, { toHere: (ms) => ms, hostname: "m1", withWorkloads: true });
  if (view?.led === undefined) throw new Error("the probe rejected the definitions");
  return view.led;
}
