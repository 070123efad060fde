/** `?view=routing`: apps as the bridges read them (`discovery/served-app.ts`). */
import { isDeepStrictEqual } from "node:util";
import { JsonList } from "../../http/json-text.ts";
import { failsNewReadiness, isUnproven } from "../core/changed-checks.ts";
import { checksOf, isHealthy, isUnjudged, rulesFor } from "../core/readiness.ts";
import { isFresh } from "../core/reconcile-app.ts";
import { instancesOf, type MarathonState } from "../core/state.ts";
import { type AppDefinition, portsOf } from "../model/app.ts";
import { appJson } from "../model/app-json.ts";
import type { Instance } from "../model/instance.ts";
import { deploymentsOf } from "./app-info.ts";
import { taskJson, taskText } from "./task-json.ts";

/**
 * What proxies need of an app. Each host's asks for all apps at every change, and what only the app itself reads, as its
 * variables, may be most of 64 MB.
 */
export function routingInfo(state: MarathonState, wanted: AppDefinition): object {
  const app = routedBy(state, wanted);
  const instances = [...instancesOf(state, app.id).values()];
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
    labels: Object.fromEntries(Object.entries(app.labels).filter(isForProxy)),
    deployments: deploymentsOf(state, app.id),
    tasks: new JsonList(instances, (one) =>
      isFresh(one, app)
        ? taskText(state, one)
        : { ...taskJson(state, one), ports: portsAsIn(app, one, state) },
    ),
    unreadyTasks: instances.filter((one) => isUnready(state, one)).map((one) => one.id),
  };
}

const isForProxy = ([name]: readonly [string, string]): boolean => /^haproxy_/i.test(name);

/** What its labels ask of the proxies, at whichever port. */
const wishesOf = ({ labels }: AppDefinition): readonly string[] =>
  Object.entries(labels)
    .filter(isForProxy)
    .map(([name, value]) => `${name.replace(/_\d+_/, "_n_")}=${value}`)
    .sort();

/**
 * A release with other ports counts from when one of its instances may serve: labels and checks name ports by their places.
 * Not where its labels ask for something else, as that may be to keep strangers out.
 */
function routedBy(state: MarathonState, app: AppDefinition): AppDefinition {
  const all = [...instancesOf(state, app.id).values()];
  if (all.every((one) => isFresh(one, app))) return app;
  const serving = all.filter(
    (one) => isUnjudged(state, one) || (isHealthy(state, one) && !isUnready(state, one)),
  );
  const old = serving.at(-1);
  const before =
    old === undefined || serving.some((one) => isFresh(one, app)) ? undefined : rulesFor(state, old);
  if (before === undefined || isDeepStrictEqual(portKeysOf(before), portKeysOf(app))) return app;
  return isDeepStrictEqual(wishesOf(before), wishesOf(app)) ? before : app;
}

/** But for one that fails a check which came in place: that may be a mistake. */
const isUnready = (state: MarathonState, instance: Instance): boolean =>
  (rulesFor(state, instance)?.readinessChecks.length ?? 0) > 0 &&
  checksOf(state, instance)?.readiness?.ready !== true &&
  !failsNewReadiness(state, instance);

const hostsAt = ({ labels }: AppDefinition, index: number): string | undefined =>
  labels[`HAPROXY_${index}_VHOST`];

const portKeysOf = (app: AppDefinition) =>
  portsOf(app).map(({ name, containerPort }) => name ?? containerPort);

/**
 * The ports of an instance of an earlier release, at the places that they have in this one: proxies go by the place, and would
 * send the public to what is now the second port. One is known again by the host names that lead to it, by its name, or by its
 * port in the container.
 */
function portsAsIn(app: AppDefinition, instance: Instance, state: MarathonState): readonly (number | null)[] {
  const before = rulesFor(state, instance) ?? app;
  const [then, now] = [portKeysOf(before), portKeysOf(app)];
  const hostsThen = then.map((_, index) => hostsAt(before, index));
  return now.map((key, index) => {
    const hosts = hostsAt(app, index);
    if (hosts !== undefined && hosts !== hostsThen[index] && hostsThen.includes(hosts))
      return instance.hostPorts[hostsThen.indexOf(hosts)] ?? null;
    if (key !== undefined && key !== then[index] && then.includes(key))
      return instance.hostPorts[then.indexOf(key)] ?? null;
    const hasMoved = then[index] !== undefined && then[index] !== key && now.includes(then[index]);
    return hasMoved ? null : (instance.hostPorts[index] ?? null);
  });
}
