/** Keeps an app from taking a host name or a port that is in use. Every change but a revert passes here. */
import { hostNameRefusal, servicePortRefusal } from "../../../address-owners.ts";
import { isComposeService } from "../../../compose-service-label.ts";
import { apiError } from "../../model/api-error.ts";
import { type AppSpec, portsOf } from "../../model/app.ts";
import { definitionOf, type MarathonState } from "../state.ts";
import type { AppsAndGroupsChange } from "./root-change.ts";

/** Throws ApiError 422. Only new claims count, so apps that were stored with a conflict can still change. */
export function checkAddresses(state: MarathonState, apps: AppsAndGroupsChange["apps"]): void {
  const wanted = [...apps.values()].flatMap((one) => one?.spec ?? []);
  const current: readonly AppSpec[] = [...state.apps.values()];
  // A release that drops a name holds it until it ends, because a failure would bring the name back.
  const returning = [...state.deployments.values()]
    .flatMap(({ changes, reverts }) => (reverts === undefined ? changes : []))
    .flatMap(({ app, from, worked }) => definitionOf(state, app, worked ?? from) ?? [])
    .filter(isComposeService);
  const claims = { wanted, current, kept: [...current, ...returning].filter(({ id }) => !apps.has(id)) };
  const refusal =
    hostNameRefusal(claims) ?? servicePortRefusal(claims, portsOf) ?? tunnelPortRefusal(state, wanted);
  if (refusal !== undefined) throw apiError(422, refusal);
}

/** Docker would forward the tunnels' packets to the container, which cuts its agent off. */
function tunnelPortRefusal(
  { apps, settings }: MarathonState,
  wanted: readonly AppSpec[],
): string | undefined {
  const { tunnelPort } = settings;
  if (tunnelPort === undefined) return undefined;
  const option = new RegExp(`(?:^|:)${tunnelPort}:\\d+/udp$`);
  const takesPort = (app: AppSpec | undefined): boolean =>
    app !== undefined &&
    (portsOf(app).some(({ protocol, hostPort }) => hostPort === tunnelPort && protocol.includes("udp")) ||
      (app.container?.docker?.parameters ?? []).some(
        ({ key, value }) => key === "publish" && option.test(value),
      ));
  const app = wanted.find((one) => takesPort(one) && !takesPort(apps.get(one.id)));
  return (
    app &&
    `${app.id} cannot publish UDP port ${tunnelPort}, which the cluster's WireGuard tunnels use. Publish another port, or change cluster_network_port`
  );
}
