/** Marathon's side of the traffic reports: which apps it asks about, and the route that receives the reports. */
import type { Route } from "../../http/http-server.ts";
import { emptyResponse, jsonResponse } from "../../http/response.ts";
import { ingressPath, type TrafficRequest, trafficPath, trafficReportSchema } from "../../traffic-report.ts";
import { entryPointsOfCanaries } from "../core/deployments/project-errors.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import { appsNeedingTrafficReports } from "../core/traffic/reachability.ts";
import { requiredProxyPortsOf } from "../core/traffic/required-ports.ts";
import { apiError, invalidJson } from "../model/api-error.ts";
import { isMeantToRun } from "../model/instance.ts";
import { type ApiContext, jsonBodyOf } from "./api-context.ts";

export const trafficRoute = ({ proxies, clock }: ApiContext): Route => ({
  method: "POST",
  path: trafficPath,
  handle: async (request) => {
    const receiver = proxies();
    if (receiver === undefined) throw apiError(403, "Only the cluster's HAProxy bridges can report traffic");
    const { data, error } = trafficReportSchema.safeParse(await jsonBodyOf(request));
    if (error !== undefined)
      throw invalidJson(
        error.issues.slice(0, 1).map((one) => ({ path: `/${one.path.join("/")}`, errors: [one.message] })),
      );
    receiver.addReport(data, clock.monotonic());
    return emptyResponse(204);
  },
});

/** Lists the ingress hosts with the settings that they reported, so that clients can print URLs. */
export const ingressRoute = ({ ingresses }: ApiContext): Route => ({
  method: "GET",
  path: ingressPath,
  handle: () => jsonResponse(200, { ingresses: ingresses() }),
});

function ratedAppsOf({ apps }: MarathonState): Pick<TrafficRequest, "rated"> {
  const rated = [...apps.values()].filter(({ autoscale }) => autoscale?.requests).map(({ id }) => id);
  return rated.length === 0 ? {} : { rated };
}

export const trafficReportRequestOf = (state: MarathonState, leader = ""): TrafficRequest => ({
  term: `${leader} ${state.loadedAt ?? 0}`,
  ...ratedAppsOf(state),
  apps: [...new Set([...appsNeedingTrafficReports(state), ...entryPointsOfCanaries(state)])].map((id) => ({
    id,
    ...requiredProxyPortsOf(state.apps.get(id)),
    draining: [...instancesOf(state, id).values()].filter((one) => !isMeantToRun(one)).map((one) => one.id),
  })),
});
