/** Explains for each agent why it takes no instance of an app, starting with the most promising agent. */
import { type AppDefinition, type Constraint, isResident, portsOf } from "../../model/app.ts";
import { launchableAt } from "../instances/backoff.ts";
import {
  type AgentTraits,
  constraintValueOf,
  needsCurrentAgent,
  needsDocker,
  Placement,
} from "../placement/constraints.ts";
import type { ResourceShortage } from "../placement/free-resources.ts";
import { acceptedRolesOfApp, placedInstancesOf } from "../placement/match-offers.ts";
import { instancesOf, type KnownAgent, type MarathonState } from "../state.ts";
import { unreservedResourcesNeeded } from "../volumes/reservations.ts";
import { type ReasonContext, summarizeReasons, truncateList } from "./summarize-reasons.ts";

interface Obstacle {
  readonly words: () => string;
  /** A stable key for grouping, needed if the text contains a duration. */
  readonly kind?: string;
  /**
   * The sort key. 0 means no obstacle. A resource shortage has the missing fraction as its weight, up to 1. Obstacles
   * that freeing resources cannot remove weigh more than 1.
   */
  readonly weight: number;
}

export const silentHostText = "the host does not respond";

export function explainAgents(
  state: MarathonState,
  definition: AppDefinition,
  agents: readonly KnownAgent[],
  { now, lasting }: ReasonContext,
  raisedAt: number,
): readonly string[] {
  // With upstream Mesos, no agent can run an app with persistent volumes. `volumeWaitReasons` reports that.
  if (state.settings.isUpstreamMesos && isResident(definition)) return [];
  const askedAt = Math.max(raisedAt, launchableAt(state, definition));
  const placed = placedInstancesOf(state, definition, now);
  const placement = new Placement({ ...definition, placed, agents });
  const roles = acceptedRolesOfApp(state, definition);
  const holders = portHolders(state, definition);
  const all = [...instancesOf(state, definition.id).values()];
  const vacatedHosts = new Set(all.flatMap((one) => (one.isToBeReplaced === true ? one.host : [])));
  const silentHosts = new Set([...(state.silence?.agentIds ?? [])].map((id) => state.agents.get(id)?.host));
  const inOrder = agents
    .map((agent) => ({
      host: agent.host,
      ...(obstacleOn(agent, unreservedResourcesNeeded(definition), { roles, placement, holders }) ??
        (silentHosts.has(agent.host)
          ? { words: () => silentHostText, weight: 1.5 }
          : missingOfferObstacle(
              now - Math.max(askedAt, agent.seenAt),
              lasting,
              vacatedHosts.has(agent.host),
            ))),
    }))
    .sort((a, b) => a.weight - b.weight || (a.host < b.host ? -1 : 1));
  return summarizeReasons(inOrder.map(({ host, words, kind = words() }) => ({ host, kind, words })));
}

interface ObstacleContext {
  readonly roles: ReadonlySet<string>;
  readonly placement: Placement;
  readonly holders: ReadonlyMap<string, string>;
}

function obstacleOn(
  { free, supportsVolumes, ...place }: KnownAgent,
  definition: AppDefinition,
  { roles, placement, holders }: ObstacleContext,
): Obstacle | undefined {
  const against = placement.against(place);
  if (against.includes(needsDocker))
    return { words: () => "cannot run Docker images (docker is not in its --containerizers)", weight: 3.5 };
  if (against.includes(needsCurrentAgent) || (isResident(definition) && !supportsVolumes))
    return {
      words: () => "this Mesos version does not support volumes or secrets: upgrade the cluster",
      weight: 3.5,
    };
  if (against.length > 0) {
    const words = (): string =>
      `excluded by constraint ${against.map((one) => exclusionText(one, place)).join(" and ")}`;
    const isUnfit = against.some(({ field }) => constraintValueOf(place, field) === undefined);
    return { words, weight: isUnfit ? 3.5 : 3 };
  }
  if (!free.hasRole(roles))
    return { words: () => `has no resources for role ${[...roles].join(" or ")}`, weight: 4 };
  const hasPorts = free.hasPorts(definition, roles);
  const holder = holders.get(place.host);
  // Report the port first: freeing CPUs does not help on an agent that may never offer it.
  if (!hasPorts && holder === undefined && fixedPortsOf(definition).length > 0)
    return { words: () => unofferedText(definition), weight: 2.5 };
  const lacks = free.lacks(definition, roles);
  if (lacks.length > 0) {
    const worst = Math.max(...lacks.map(({ missing, wanted }) => missing / wanted));
    return { words: () => `needs another ${lacks.map(resourceShortageText).join(" and ")}`, weight: worst };
  }
  return hasPorts ? undefined : { words: () => holder ?? "not enough free ports", weight: 2 };
}

/**
 * An agent without an offer for this long is reported as possibly drained, down or full. Mesos offers a declined agent
 * again within half of this time.
 */
export const offerTimeoutMs = 10_000;

/**
 * Describes an agent that had room in its last offer. Mesos does not notify frameworks that an agent is drained or
 * unresponsive.
 */
function missingOfferObstacle(
  ms: number,
  lasting: ReasonContext["lasting"],
  isBeingVacated: boolean,
): Obstacle {
  if (ms < offerTimeoutMs)
    return isBeingVacated
      ? { words: () => "an instance is moving off this agent, which may be draining", weight: 1.5 }
      : { words: () => "waiting for a resource offer", weight: 0 };
  const words = (): string => `no resource offer for ${lasting(ms)}: the agent may be drained, down or full`;
  return { words, kind: "silent", weight: 1.5 };
}

const fixedPortsOf = (definition: AppDefinition): readonly number[] =>
  portsOf(definition).flatMap(({ hostPort }) => hostPort || []);

/** Maps a host to a message that names the app using one of this app's fixed ports. */
function portHolders(state: MarathonState, definition: AppDefinition): ReadonlyMap<string, string> {
  const fixed = new Set<number | null>(fixedPortsOf(definition));
  const found = new Map<string, string>();
  if (fixed.size === 0) return found;
  for (const instances of state.instances.values())
    for (const { host, appId, hostPorts } of instances.values())
      for (const port of hostPorts)
        if (fixed.has(port)) found.set(host, `port ${port} is in use by ${appId}`);
  return found;
}

/**
 * The message for a fixed port that an offer lacks. It names both causes, because an offer does not show whether a port
 * is in use or outside the agent's range, as port 80 usually is.
 */
function unofferedText(definition: AppDefinition): string {
  const ports = truncateList(fixedPortsOf(definition).map(String)).join(", ");
  return `port ${ports} is in use or outside the agent's port range (default 31000-32000)`;
}

const constraintText = ({ field, operator, value = "" }: Constraint): string =>
  `${field} ${operator} ${value}`.trimEnd();

function exclusionText(constraint: Constraint, place: AgentTraits): string {
  const { field, operator } = constraint;
  const [text, value] = [constraintText(constraint), constraintValueOf(place, field)];
  if (value === undefined) return `${text} (it has no attribute ${field})`;
  return operator === "MAX_PER" ? `${text} (${value} is at the limit)` : text;
}

const units = { cpus: "CPUs", mem: "MB of memory", disk: "MB of disk", gpus: "GPUs" } as const;
export const resourceShortageText = ({ name, missing }: ResourceShortage): string =>
  `${missing} ${units[name]}`;
