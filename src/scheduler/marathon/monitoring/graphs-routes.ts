/** `/v2/graphs`: the console's graphs. The queries are fixed, so a user reads only the app or host in the path. */
import { z } from "zod";
import type { Clock } from "../../../base/time/clock.ts";
import { canSee } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import { idInPath } from "../api/api-context.ts";
import type { MarathonState } from "../core/state.ts";
import { apiError, unknownApp } from "../model/api-error.ts";
import type { MonitoringClient } from "./monitoring-client.ts";

interface GraphsContext {
  state(): MarathonState;
  client(): MonitoringClient | undefined;
  readonly clock: Clock;
}

const rangeSeconds = { min: 3_600, max: 14 * 86_400 };
const points = 240;
/** A rate needs several scrapes. */
const minRateSeconds = 60;

/** `of` is a label selector. `rate` and `step` are range selectors. */
type Queries = (parts: { of: string; rate: string; step: string }) => Readonly<Record<string, string>>;

const requestQueries: Queries = ({ of, rate }) => {
  const perSecond = (name: string): string => `sum(rate(haproxy_bridge_${name}_total${of}${rate}))`;
  return {
    requests: perSecond("responses"),
    errors: perSecond("server_errors"),
    responseTime: `${perSecond("response_seconds")} / (${perSecond("responses")} > 0)`,
  };
};

const appQueries: Queries = ({ of, rate, step }) => ({
  cpu: `sum(rate(mesos_containers_cpu_seconds_total${of}${rate}))`,
  cpuReserved: `sum(mesos_containers_cpus_reserved${of})`,
  memory: `max(max_over_time(mesos_containers_memory_max_bytes${of}${step}))`,
  memoryLimit: `max(mesos_containers_memory_limit_bytes${of})`,
});

const hostQueries: Queries = ({ of, rate, step }) => {
  const fullest = `and on (mountpoint) bottomk(1, node_filesystem_avail_bytes${of} / node_filesystem_size_bytes${of})`;
  const idle = `node_cpu_seconds_total${of.replace("{", '{mode="idle",')}`;
  return {
    cpu: `clamp_min(count(${idle}) - sum(rate(node_cpu_seconds_total${of.replace("{", '{mode=~"idle|iowait",')}${rate})), 0)`,
    cpuTotal: `count(${idle})`,
    memory: `max(node_memory_MemTotal_bytes${of} - min_over_time(node_memory_MemAvailable_bytes${of}${step}))`,
    memoryTotal: `max(node_memory_MemTotal_bytes${of})`,
    disk: `max((node_filesystem_size_bytes${of} - node_filesystem_avail_bytes${of}) ${fullest})`,
    diskTotal: `max(node_filesystem_size_bytes${of} ${fullest})`,
  };
};

export const graphsRoutes = (context: GraphsContext): readonly Route[] => [
  {
    method: "GET",
    path: "/v2/graphs/apps/*id",
    handle: (request) => {
      const id = idInPath(request);
      const versions = context.state().versions.get(id);
      if (versions === undefined || (request.user !== undefined && !canSee(request.user, id)))
        throw unknownApp(id);
      // A rollback restores an earlier `lastConfigChangeAt`, and scaling keeps it.
      const deployments = versions
        .filter((one, index) => one.lastConfigChangeAt !== versions[index - 1]?.lastConfigChangeAt)
        .map(
          ({ version, lastConfigChangeAt }, index) =>
            Date.parse(index === 0 ? lastConfigChangeAt : version) / 1000,
        );
      return graphs(context, request, {
        label: "app",
        value: id,
        queries: appQueries,
        deployments,
      });
    },
  },
  {
    method: "GET",
    path: "/v2/graphs/hosts/:hostname",
    handle: (request) => {
      const { user, params } = request;
      if (user !== undefined && !canSee(user, "/"))
        throw apiError(403, `User ${user.name} can only view apps in ${user.groups.join(", ")}, not hosts`);
      return graphs(context, request, {
        label: "hostname",
        value: params["hostname"] ?? "",
        queries: hostQueries,
        deployments: [],
      });
    },
  },
];

const matrixSchema = z.object({
  data: z.object({ result: z.array(z.object({ values: z.array(z.tuple([z.number(), z.string()])) })) }),
});

interface Subject {
  readonly label: "app" | "hostname";
  readonly value: string;
  readonly queries: Queries;
  readonly deployments: readonly number[];
}

async function graphs(
  context: GraphsContext,
  { query }: HttpRequest,
  { label, value, queries, deployments }: Subject,
): Promise<HttpResponse> {
  const seconds = query.integer("seconds", rangeSeconds.min);
  if (seconds < rangeSeconds.min || seconds > rangeSeconds.max)
    throw apiError(400, `seconds must be from ${rangeSeconds.min} to ${rangeSeconds.max}`);
  const client = context.client();
  if (client === undefined) return jsonResponse(200, { enabled: false });
  const step = Math.ceil(seconds / points);
  // Aligned to the step, so that a graph keeps its shape when it is refreshed.
  const end = Math.floor(context.clock.now() / 1000 / step) * step;
  const times = Array.from({ length: points + 1 }, (_, index) => end - (points - index) * step);
  const start = end - points * step;
  // A JSON string is also a PromQL string.
  const parts = {
    of: `{${label}=${JSON.stringify(value)}}`,
    rate: `[${Math.max(step, minRateSeconds)}s]`,
    step: `[${step}s]`,
  };
  const series = Object.entries({ ...queries(parts), ...requestQueries(parts) }).map(async ([name, text]) => {
    const search = new URLSearchParams({ query: text, start: `${start}`, end: `${end}`, step: `${step}` });
    const { data } = await client.ask("Prometheus", { path: `/api/v1/query_range?${search}` }, matrixSchema);
    const values = new Map(data.result[0]?.values);
    return [name, times.map((time) => (values.has(time) ? Number(values.get(time)) : null))] as const;
  });
  return jsonResponse(200, {
    enabled: true,
    times,
    series: Object.fromEntries(await Promise.all(series)),
    deployments: deployments.filter((at) => at >= start),
  });
}
