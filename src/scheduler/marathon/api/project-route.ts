/** `GET /v2/projects/{id}`: the URLs of a Compose project, and whether the caller may change it. */
import { sharedHostsOf } from "../../address-owners.ts";
import { type AppUrl, appUrls, type ClusterEntrance } from "../../app-urls.ts";
import { isComposeService } from "../../compose-service-label.ts";
import { canSee, mayDeploy } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import { hostOrAddressForBrowser } from "../../http/reachable-hosts.ts";
import { jsonResponse } from "../../http/response.ts";
import { hasInternalLabel } from "../../internal-port-label.ts";
import { hasHostName } from "../../port-access.ts";
import { isPreviewApp } from "../../preview-label.ts";
import { appsOfProject } from "../core/projects/releases.ts";
import { unknownProject } from "../core/projects/restore-release.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import { type AppDefinition, isInternal, portsOf } from "../model/app.ts";
import { isMeantToRun } from "../model/instance.ts";
import { type ApiContext, idInPath } from "./api-context.ts";

export const projectRoute = ({ state, ingresses }: ApiContext): Route => ({
  method: "GET",
  path: "/v2/projects/*id",
  handle: async (request) => {
    const { user } = request;
    const id = idInPath(request);
    const services = appsOfProject(state(), id).filter(isComposeService);
    if (services.length === 0) throw unknownProject(id);
    const [ingress] = ingresses();
    const address = ingress && (await hostOrAddressForBrowser(ingress.host, false));
    return jsonResponse(200, {
      urls: services.flatMap((app) => urlsOf(state(), app, { ingress, address })),
      readOnly: user !== undefined && !(mayDeploy(user) && canSee(user, id)),
    });
  },
});

interface ServiceUrl extends AppUrl {
  readonly appId: string;
  readonly containerPort: number;
}

function urlsOf(state: MarathonState, app: AppDefinition, entrance: ClusterEntrance): readonly ServiceUrl[] {
  if ((isInternal(app) && !isPreviewApp(app)) || app.runToCompletion) return [];
  const ports = portsOf(app);
  // An instance of an older version may have other ports.
  const tasks = [...instancesOf(state, app.id).values()]
    .filter((one) => isMeantToRun(one) && one.configVersion === app.lastConfigChangeAt)
    .map(({ host, hostPorts }) => ({ host, ports: hostPorts.map((port) => port ?? 0) }));
  const served = { id: app.id, labels: app.labels, ports: ports.map((one) => one.servicePort), tasks };
  const sharedHosts = sharedHostsOf(app, [...state.apps.values()]);
  return ports.flatMap((port, portIndex) => {
    const { protocol, containerPort } = port;
    const isClosed = hasInternalLabel(port);
    if (!containerPort || (isClosed && !hasHostName(app.labels, portIndex))) return [];
    const urls = appUrls(
      { ...served, sharedHosts },
      { portIndex, protocol, containerPort, isInternal: isClosed },
      entrance,
    );
    return urls.map((url) => ({ appId: app.id, containerPort, ...url }));
  });
}
