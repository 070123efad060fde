/** `?view=routing`: apps as the bridges read them (`discovery/served-app.ts`). */
import { JsonList } from "../../http/json-text.ts";
import { failsNewReadiness, isUnproven } from "../core/changed-checks.ts";
import { checksOf, rulesFor } from "../core/readiness.ts";
import { isFresh } from "../core/reconcile-app.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import { type AppDefinition, type AppId, portsOf } from "../model/app.ts";
import { appJson } from "../model/app-json.ts";
import type { Instance } from "../model/instance.ts";
import { deploymentsOf } from "./app-info.ts";
import { taskJson, taskText } from "./task-json.ts";

/**
 * What proxies need of an app. Each host's asks for all apps at every change, and what only the app itself reads, as its
 * variables, may be most of 64 MB.
 */
export function routingInfo(state: MarathonState, app: AppDefinition): object {
  const { id, ports, portDefinitions, networks } = appJson(app);
  return {
    id,
    ports,
    portDefinitions,
    networks,
    container: { portMappings: app.container?.portMappings },
    healthChecks: app.healthChecks.map((check) => ({
      ...check,
      command: undefined,
      isUnproven: isUnproven(state, app, check) || undefined,
    })),
    labels: Object.fromEntries(Object.entries(app.labels).filter(([name]) => /^haproxy_/i.test(name))),
    deployments: deploymentsOf(state, app.id),
    tasks: new JsonList([...instancesOf(state, app.id).values()], (one) =>
      isFresh(one, app)
        ? taskText(state, one)
        : { ...taskJson(state, one), ports: portsAsIn(app, one, state) },
    ),
    unreadyTasks: app.readinessChecks.length === 0 ? undefined : unreadyIdsOf(state, app.id),
  };
}

/** But for those that fail a check which came in place: it may be a mistake. */
const unreadyIdsOf = (state: MarathonState, appId: AppId): readonly string[] =>
  [...instancesOf(state, appId).values()]
    .filter((one) => (rulesFor(state, one)?.readinessChecks.length ?? 0) > 0)
    .filter((one) => checksOf(state, one)?.readiness?.ready !== true && !failsNewReadiness(state, one))
    .map(({ id }) => id);

const portKeysOf = (app: AppDefinition) =>
  portsOf(app).map(({ name, containerPort }) => name ?? containerPort);

/**
 * The ports of an instance of an earlier release, at the places that they have in this one: proxies go by the place, and would
 * send the public to what is now the second port. One is known again by its name, or by its port in the container.
 */
function portsAsIn(app: AppDefinition, instance: Instance, state: MarathonState): readonly (number | null)[] {
  const [then, now] = [portKeysOf(rulesFor(state, instance) ?? app), portKeysOf(app)];
  return now.map((key, index) => {
    if (key !== undefined && key !== then[index] && then.includes(key))
      return instance.hostPorts[then.indexOf(key)] ?? null;
    const hasMoved = then[index] !== undefined && then[index] !== key && now.includes(then[index]);
    return hasMoved ? null : (instance.hostPorts[index] ?? null);
  });
}
