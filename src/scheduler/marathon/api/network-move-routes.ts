/** `/v2/network-move?pool=CIDR`, through which the cluster-network role moves groups to the routed network. */
import { z } from "zod";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { jsonResponse } from "../../http/response.ts";
import { unroutedInstancesOf } from "../core/projects/network-move.ts";
import { apiError } from "../model/api-error.ts";
import { parentOf } from "../model/path-id.ts";
import type { ApiContext } from "./api-context.ts";

export const networkMoveRoutes = ({ state, run }: ApiContext): readonly Route[] => [
  {
    method: "GET",
    path: "/v2/network-move",
    handle: (request) => {
      const appIds = new Set(unroutedInstancesOf(state(), poolOf(request)).map(({ appId }) => appId));
      const failed = state().failedDeployments.get(request.query.get("deployment") ?? "");
      return jsonResponse(200, {
        unrouted: Object.groupBy([...appIds].sort(), parentOf),
        deploying: [...new Set([...state().deploying.keys()].map(parentOf))],
        failure: failed && `${failed.app}: ${failed.reason}`,
      });
    },
  },
  {
    method: "POST",
    path: "/v2/network-move",
    handle: async (request) => {
      const id = request.query.get("group");
      if (id === undefined) throw apiError(400, "The query parameter group is missing");
      const { deploymentId } = await run({ kind: "moveToRoutedNetwork", id, pool: poolOf(request) });
      return jsonResponse(200, { deploymentId });
    },
  },
];

function poolOf({ query }: HttpRequest): string {
  const { data } = z.cidrv4().safeParse(query.get("pool"));
  if (data === undefined)
    throw apiError(400, "The query parameter pool must be a network, such as 10.208.0.0/12");
  return data;
}
