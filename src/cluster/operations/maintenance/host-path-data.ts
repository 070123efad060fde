/** Finds the apps that keep data in paths of certain agents. */
import { z } from "zod";
import { isDataPath } from "../../../scheduler/data-path.ts";
import { dataMountsOf, namesOneHost } from "../../../scheduler/marathon/model/host-volumes.ts";
import { storageSpecOf } from "../../client/volume-overlap.ts";
import type { DrainContext } from "./drain-agents.ts";

export interface HostPathData {
  readonly app: string;
  readonly host: string;
  readonly paths: readonly string[];
}

const appsSchema = z.object({
  apps: z.array(z.looseObject({ id: z.string(), hostPathAgents: z.array(z.string()).optional() })),
});

/** Includes stopped apps, and those that a constraint keeps on the host. */
export async function findHostPathData({ marathon, hosts }: DrainContext): Promise<readonly HostPathData[]> {
  const { apps } = await marathon.ask("/v2/apps?embed=apps.hostPathAgents", appsSchema, {
    action: "list the apps",
  });
  return apps.flatMap((app) => {
    const spec = storageSpecOf(app.id, app);
    if (spec === undefined) return [];
    // A LIKE pattern for one host may be anchored, and may escape its dots.
    const named = spec.constraints
      .filter(namesOneHost)
      .map(({ value = "" }) => value.replace(/[\\^$[\]]/g, ""));
    const host = [...(app.hostPathAgents ?? []), ...named].find((one) => hosts.includes(one));
    // A source without a slash is a Docker volume.
    const paths = dataMountsOf(spec).flatMap(({ kind, source }) =>
      kind === "host" && (!source.startsWith("/") || isDataPath(source)) ? source : [],
    );
    return host === undefined || paths.length === 0 ? [] : { app: app.id, host, paths };
  });
}
