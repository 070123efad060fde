/** Lists the instances of apps that serve their own metrics, in the format of Prometheus's HTTP service discovery. */
import { runningInstancesOf } from "../api/task-json.ts";
import { effectiveDefinitionOf } from "../core/instances/readiness.ts";
import type { MarathonState } from "../core/state.ts";
import { type AppSpec, portsOf } from "../model/app.ts";
import type { Instance, InstanceId } from "../model/instance.ts";

export const metricsLabels = { path: "PROVISION_METRICS_PATH", port: "PROVISION_METRICS_PORT" } as const;

type Endpoint =
  | { readonly path: string; readonly portIndex: number }
  | { readonly label: string; readonly problem: string };

/** Reads an app's labels. Undefined if it has neither. */
export function metricsEndpointOf(app: AppSpec): Endpoint | undefined {
  const { [metricsLabels.path]: givenPath, [metricsLabels.port]: port } = app.labels;
  if (givenPath === undefined && port === undefined) return undefined;
  const path = givenPath ?? "/metrics";
  if (!/^\/[\w./~-]*$/.test(path))
    return { label: metricsLabels.path, problem: "expected a path without a query, such as /metrics" };
  const ports = portsOf(app);
  const portIndex =
    port === undefined ? 0 : ports.findIndex(({ name }, index) => name === port || String(index) === port);
  const label = port === undefined ? metricsLabels.path : metricsLabels.port;
  if (ports[portIndex] === undefined)
    return { label, problem: "the app has no such port; give a port's name or index" };
  if (ports[portIndex].hostPort === undefined)
    return { label, problem: "the port is not published; set hostPort to 0" };
  return { path, portIndex };
}

interface TargetGroup {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

export class ScrapeTargets {
  /** Each instance takes its app's lowest free number, so that a deployment reuses series instead of adding some. */
  #numbers: ReadonlyMap<InstanceId, number> = new Map();

  list(state: MarathonState): readonly TargetGroup[] {
    const numbers = new Map<InstanceId, number>();
    const groups = [...state.apps.keys()].flatMap((app) => {
      const endpoints = runningInstancesOf(state, app).flatMap((one) => endpointOf(state, one) ?? []);
      const taken = new Set(endpoints.map(({ id }) => this.#numbers.get(id)));
      let free = 0;
      return endpoints.map(({ id, target, path }) => {
        while (taken.has(free)) free += 1;
        const number = this.#numbers.get(id) ?? free++;
        numbers.set(id, number);
        return { targets: [target], labels: { __metrics_path__: path, app, instance: String(number) } };
      });
    });
    this.#numbers = numbers;
    return groups;
  }
}

function endpointOf(
  state: MarathonState,
  instance: Instance,
): { id: InstanceId; target: string; path: string } | undefined {
  const app = effectiveDefinitionOf(state, instance);
  const endpoint = app && metricsEndpointOf(app);
  if (endpoint === undefined || "problem" in endpoint) return undefined;
  const { id, host, hostPorts } = instance;
  const port = hostPorts[endpoint.portIndex];
  return port
    ? { id, target: `${host.includes(":") ? `[${host}]` : host}:${port}`, path: endpoint.path }
    : undefined;
}
