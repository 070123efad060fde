/** `/v2/rebalance`: GET shows the planned moves and their progress, and POST starts them. */
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import type { RebalanceReport } from "../../rebalance-report.ts";
import { outlookOf } from "../core/rebalance/rebalance.ts";
import type { ListedAgent, RebalanceScope } from "../core/rebalance/rebalance-state.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import { apiError } from "../model/api-error.ts";
import { isMeantToRun } from "../model/instance.ts";
import { isWithin, rootGroupId } from "../model/path-id.ts";
import { type ApiContext, idInPath } from "./api-context.ts";

export const rebalanceRoutes = (context: ApiContext): readonly Route[] =>
  ["/v2/rebalance", "/v2/rebalance/*id"].flatMap((path) =>
    (["GET", "POST"] as const).map((method) => ({
      method,
      path,
      handle: (request) => rebalance(context, request, method === "POST"),
    })),
  );

async function rebalance(context: ApiContext, request: HttpRequest, starts: boolean): Promise<HttpResponse> {
  const [id, state, hosts] = [idInPath(request), context.state(), request.query.all("host")];
  const ids = [...state.apps.keys()].filter((one) => isWithin(one, id)).sort();
  if (ids.length === 0 && id !== rootGroupId && !state.groups.has(id))
    throw apiError(404, `No app or group has the ID ${id}`);
  const scope = { ids, hosts: hosts.length === 0 ? undefined : hosts };
  if (starts) await context.run({ kind: "rebalance", ...scope });
  return jsonResponse(200, await context.rebalanceReport(scope));
}

/** `state` must include the apps that the user cannot see, because they count toward the agents' totals. */
export function rebalanceReport(
  state: MarathonState,
  { ids, hosts }: RebalanceScope,
  cluster: { readonly agents: readonly ListedAgent[]; readonly now: number },
): RebalanceReport {
  const requests = new Map(ids.map((id) => [id, { until: cluster.now, hosts }]));
  const apps = [...outlookOf(state, requests, cluster)].map(([id, { moves, lacksRoom, stays, waits }]) => {
    const { move, request, failure, isDone, moved = 0 } = state.rebalances.get(id) ?? {};
    const staying = [...instancesOf(state, id).values()].filter((one) => isMeantToRun(one) && !one.replaces);
    const byHost = Map.groupBy(staying.map(({ host }) => host).sort(), (host) => host);
    const ended = failure !== undefined ? "failed" : isDone ? "done" : "idle";
    const obstacle = moves.length > 0 ? waits : lacksRoom ? "no other agent has room" : undefined;
    return {
      id,
      status: move !== undefined ? "moving" : request !== undefined ? "waiting" : ended,
      hosts: [...byHost].map(([host, { length }]) => ({ host, instances: length })),
      moves: [move ?? [], moves].flat().map(({ instanceId, from, to }) => ({ instanceId, from, to })),
      moved,
      reason: move === undefined ? (stays ?? obstacle) : undefined,
      failure,
    } as const;
  });
  return { apps };
}
