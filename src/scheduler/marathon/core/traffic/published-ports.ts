/**
 * Holds a Compose service's deployment until its ports accept connections, as its agents report them. A published port
 * that the previous version served must open. Any other gets a short wait and then a warning, because a service need not
 * listen on every port that it publishes. An internal port may change, so a service that served one must open any port.
 */
import { isComposeService } from "../../../compose-service-label.ts";
import { isDatabaseApp } from "../../../databases.ts";
import { hasInternalLabel } from "../../../internal-port-label.ts";
import { hasHostName } from "../../../port-access.ts";
import { type AppDefinition, isInternal, portsOf } from "../../model/app.ts";
import type { Deployment } from "../../model/deployment.ts";
import type { Instance } from "../../model/instance.ts";
import type { MarathonState } from "../state.ts";

/** How long a new instance is given to open a published port that no previous version served. */
const optionalPortWaitMs = 15_000;

export interface ServicePort {
  /** Identifies the port across versions, because clients connect to it. */
  readonly servicePort: number;
  readonly containerPort: number;
  readonly isPublished: boolean;
}

/** Returns the TCP ports of a long-running Compose service. Nothing listens in a managed database's instance. */
export function servicePortsOf(app: AppDefinition | undefined): readonly ServicePort[] {
  if (app === undefined || !isComposeService(app) || app.runToCompletion || isDatabaseApp(app)) return [];
  return portsOf(app).flatMap((port, index) => {
    const { protocol, servicePort, containerPort } = port;
    const isPublished = !isInternal(app) && (!hasInternalLabel(port) || hasHostName(app.labels, index));
    return protocol === "tcp" && containerPort ? { servicePort, containerPort, isPublished } : [];
  });
}

export const publishedPortsOf = (app: AppDefinition | undefined): readonly ServicePort[] =>
  servicePortsOf(app).filter(({ isPublished }) => isPublished);

/** Returns the deployment that releases the instance. A rollback does not count: it must finish in any case. */
function releaseOf(state: MarathonState, { appId, configVersion }: Instance): Deployment | undefined {
  const deployment = state.deployments.get(state.deploying.get(appId) ?? "");
  const isCurrent = state.apps.get(appId)?.lastConfigChangeAt === configVersion;
  return isCurrent && deployment?.reverts === undefined ? deployment : undefined;
}

/** Returns the ports of a new instance that the version that it replaces served. */
export function inheritedPortsOf(state: MarathonState, instance: Instance): readonly ServicePort[] {
  const served = releaseOf(state, instance)?.servedPorts?.[instance.appId] ?? [];
  return servicePortsOf(state.apps.get(instance.appId)).filter(({ servicePort }) =>
    served.includes(servicePort),
  );
}

/** Returns the `waitsFor` text if the instance does not count as ready because of its ports. Otherwise undefined. */
export function portWaitReason(state: MarathonState, instance: Instance, now: number): string | undefined {
  const app = state.apps.get(instance.appId);
  const deployment = isComposeService(app) ? releaseOf(state, instance) : undefined;
  if (app === undefined || deployment === undefined) return undefined;
  const inherited = inheritedPortsOf(state, instance);
  const ports = state.checks.get(app.id)?.get(instance.id)?.ports;
  // A new leader knows nothing until it has reconciled the task.
  if (ports === undefined)
    return inherited.length > 0 ? "waiting for the agent to report the instance's ports" : undefined;
  const isClosed = ({ containerPort }: ServicePort): boolean => ports.closed.includes(containerPort);
  const missing = inherited.filter((port) => isClosed(port) && (port.isPublished || ports.open.length === 0));
  if (missing.length > 0)
    return `nothing listens on ${portsText(missing)}, which the previous version served`;
  // This wait must not make the deployment miss a short deadline.
  const deadlineMs = (app.upgradeStrategy.deadlineSeconds || Number.POSITIVE_INFINITY) * 1000;
  const isOver = now - instance.since >= optionalPortWaitMs || now - deployment.since >= deadlineMs / 2;
  const closed = isOver ? [] : publishedPortsOf(app).filter(isClosed);
  return closed.length > 0 ? `nothing listens on ${portsText(closed)} yet` : undefined;
}

export function portsText(ports: readonly ServicePort[]): string {
  const numbers = [...new Set(ports.map(({ containerPort }) => containerPort))];
  return `container ${numbers.length === 1 ? "port" : "ports"} ${numbers.join(", ")}`;
}
