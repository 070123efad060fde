/**
 * Gives a Compose service that was deployed for the proxied network what `translate-network.ts` gives it today. Pure.
 *
 * Definitions are migrated each time they are read, and never written back, so a failed upgrade can roll back. They keep
 * their versions, so no instance restarts; `network-move.ts` replaces those.
 */
import { composeServiceLabel } from "../../compose-service-label.ts";
import { endpointModeLabel, serviceNamesLabel } from "../../service-network.ts";
import { bareNameOf, isVipLabel, isVipName, vipOwnerOf } from "../../vip-labels.ts";
import { type AppDefinition, portsOf } from "../model/app.ts";
import { allowsOverlap, dataMountsOf } from "../model/host-volumes.ts";

const modePrefix = "provision.endpoint-mode=";

export function migrateDefinition(app: AppDefinition): AppDefinition {
  const { container, labels } = app;
  const service = labels[composeServiceLabel];
  if (service === undefined || app.groupNetwork !== true || container?.docker === undefined) return app;
  const { parameters } = container.docker;
  const hasMode = parameters.some(({ key, value }) => key === "label" && value.startsWith(modePrefix));
  if (hasMode || labels[serviceNamesLabel] !== undefined) return app;
  // The aliases of a service without a TCP port were not stored, and did not resolve.
  const hostname = parameters.findLast(({ key }) => key === "hostname")?.value ?? [];
  const given = [service, ...vipNamesOf(app)].concat(hostname).map((name) => name.toLowerCase());
  const names = [...new Set(given)].filter(isVipName);
  const mode = app.instances <= 1 && !allowsOverlap(app) && dataMountsOf(app).length > 0 ? "dnsrr" : "vip";
  const docker = {
    ...container.docker,
    parameters: [...parameters, { key: "label", value: modePrefix + mode }],
  };
  return {
    ...app,
    container: { ...container, docker },
    labels: {
      ...labels,
      ...(names.length > 0 && { [serviceNamesLabel]: names.join(), [endpointModeLabel]: mode }),
    },
  };
}

/** Returns "db" for the port label `VIP_0: /db.shop:5432`. Unlike `vipsOf`, it reads more than ten labels. */
const vipNamesOf = (app: AppDefinition): readonly string[] =>
  portsOf(app)
    .flatMap(({ labels }) => Object.entries(labels).filter(([key]) => isVipLabel(key)))
    .flatMap(([, value]) => bareNameOf(value.replace(/^\/|:\d+$/g, ""), vipOwnerOf(app.id)) ?? []);
