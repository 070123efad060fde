/** Queries a Mesos master for the leader and, if it is the leader, for its agents and frameworks. */

import { z } from "zod";
import type { HttpResponse } from "../../../provisioning/host-scripts/query.ts";
import { defaultPorts } from "../../../scheduler/default-ports.ts";
import { minUptimeMs, runningMarkOf } from "../../../scheduler/mesos/protocol/running-mark.ts";
import { parseJsonResponse } from "./parse-json-response.ts";

export interface MesosView {
  /** The leader's address, such as "master2:5050". Undefined if none is known. */
  readonly leader: string | undefined;
  /** Data that only the leader has. */
  readonly led?: MesosLeaderView | undefined;
}

/** Placeholder for a leading master that did not report its name in time. */
export const unnamedLeader = "itself";

export interface MesosLeaderView {
  readonly electedAt: number | undefined;
  readonly agents: readonly AgentView[];
  /** Agents known from before this leader's election that have not re-registered. */
  readonly awaited: readonly string[];
  readonly frameworks: readonly {
    readonly id?: string | undefined;
    readonly name: string;
    readonly hostname: string;
    readonly isConnected: boolean;
    readonly connectedAt?: number | undefined;
  }[];
  /** The end time of every known task, by id; infinite for live tasks. Undefined if not requested or incomplete. */
  readonly tasksLivedUntil?: ReadonlyMap<string, number> | undefined;
  /** Tasks that failed or exited at once, among the newest 500, with their Marathon app ids. */
  readonly ended: readonly {
    readonly app: string;
    readonly at: number;
    readonly host?: string | undefined;
  }[];
}

export interface AgentView {
  readonly hostname: string;
  readonly ip: string | undefined;
  readonly port: number;
  readonly isActive: boolean;
  /** An operator has deactivated the agent for a drain. */
  readonly isDeactivated: boolean;
  readonly registeredAt: number;
  readonly total: ResourceView;
  readonly used: ResourceView;
}
interface ResourceView {
  readonly cpus: number;
  readonly memMb: number;
}

const resources = z.object({ cpus: z.number().default(0), mem: z.number().default(0) });
const slavesSchema = z.object({
  slaves: z.array(
    z.object({
      id: z.string().optional(),
      hostname: z.string(),
      pid: z.string().default(""),
      port: z.number().default(defaultPorts.agent),
      active: z.boolean().default(true),
      deactivated: z.boolean().default(false),
      registered_time: z.number(),
      reregistered_time: z.number().optional(),
      resources,
      used_resources: resources,
    }),
  ),
  recovered_slaves: z.array(z.object({ hostname: z.string() })).default([]),
});
const summarySchema = z.object({
  frameworks: z.array(
    z.object({
      // Accept only plain characters, because an agent can forge a framework id, and the id goes into a command that
      // the user runs.
      id: z
        .string()
        .regex(/^[\w-]+$/)
        .optional()
        .catch(undefined),
      name: z.string(),
      hostname: z.string().default(""),
      connected: z.boolean().optional(),
      active: z.boolean(),
      registered_time: z.number().optional(),
      reregistered_time: z.number().optional(),
    }),
  ),
});
const statusSchema = z.object({
  state: z.string().optional(),
  timestamp: z.number().default(0),
  labels: z.array(z.object({ key: z.string(), value: z.string().optional() })).default([]),
});
const tasksSchema = z.object({
  tasks: z.array(
    z.object({
      id: z.string(),
      state: z.string(),
      slave_id: z.string().default(""),
      framework_id: z.string().default(""),
      statuses: z.array(statusSchema).default([]),
    }),
  ),
});
const masterSchema = z.object({
  get_master: z.object({
    elected_time: z.number().optional(),
    master_info: z
      .object({ hostname: z.string().optional(), port: z.number().default(defaultPorts.master) })
      .optional(),
  }),
});

type Ask = (path: string, body?: string) => Promise<HttpResponse>;
type ToControllerTime = (ms: number) => number;

/** The most agents whose ports are probed. All probes run at once, as channels of one SSH connection to the leader. */
const maxProbedAgents = 100;

/** The agents whose ports doctor probes from the leading master. */
export const probedAgents = ({ agents }: MesosLeaderView): readonly (AgentView & { readonly ip: string })[] =>
  agents
    .flatMap(({ ip, ...agent }) => (agent.isActive && ip !== undefined ? [{ ...agent, ip }] : []))
    .slice(0, maxProbedAgents);

/**
 * The most tasks to fetch, about 15 MB of JSON. They are fetched in a separate request, so that a timeout loses no
 * other data.
 */
const maxTasks = 20_000;

/** Returns undefined if the master does not respond. `toHere` converts a time on the host's clock to the controller's. */
export async function queryMesosView(
  ask: Ask,
  toHere: ToControllerTime,
  { withAllTasks = false } = {},
): Promise<MesosView | undefined> {
  const [slaves, summary, tasks, master, allTasks] = await Promise.all([
    ask("/master/slaves"),
    ask("/master/state-summary"),
    ask("/master/tasks?order=des&limit=500"),
    ask("/api/v1", '{"type":"GET_MASTER"}'),
    withAllTasks ? ask(`/master/tasks?limit=${maxTasks}`) : undefined,
  ]);
  if (slaves.failure !== undefined) return undefined;
  const known = parseJsonResponse(slavesSchema, slaves);
  if (known === undefined)
    return { leader: /^(?:\w+:)?\/\/([^/]+)/.exec(slaves.headers["location"] ?? "")?.[1] };
  const { elected_time: elected, master_info: info } =
    parseJsonResponse(masterSchema, master)?.get_master ?? {};
  const frameworks = parseJsonResponse(summarySchema, summary)?.frameworks ?? [];
  // Find the jobs' frameworks in order to exclude their tasks, which are named like those of apps but are meant to
  // exit.
  const jobFrameworks = frameworks.filter(({ name }) => name === "metronome").map(({ id }) => id);
  const hosts = new Map(known.slaves.map(({ id, hostname }) => [id, hostname]));
  return {
    // Use "host:port", as the other masters do when they redirect to the leader.
    leader: info?.hostname === undefined ? unnamedLeader : `${info.hostname}:${info.port}`,
    led: {
      electedAt: elected === undefined ? undefined : toHere(elected * 1000),
      agents: known.slaves.map((agent) => ({
        hostname: agent.hostname,
        // A pid looks like "slave(1)@192.0.2.7:5051".
        ip: /@(.+):\d+$/.exec(agent.pid)?.[1],
        port: agent.port,
        isActive: agent.active,
        isDeactivated: agent.deactivated,
        registeredAt: toHere((agent.reregistered_time ?? agent.registered_time) * 1000),
        total: viewOf(agent.resources),
        used: viewOf(agent.used_resources),
      })),
      awaited: known.recovered_slaves.map(({ hostname }) => hostname),
      frameworks: frameworks.map((framework) => ({
        id: framework.id,
        name: framework.name,
        hostname: framework.hostname,
        isConnected: framework.connected ?? framework.active,
        connectedAt:
          framework.registered_time &&
          toHere((framework.reregistered_time ?? framework.registered_time) * 1000),
      })),
      tasksLivedUntil: allTasks && livedUntil(allTasks, toHere),
      ended: (parseJsonResponse(tasksSchema, tasks)?.tasks ?? [])
        .filter(
          ({ state, framework_id }) => endedByItself.has(state) && !jobFrameworks.includes(framework_id),
        )
        .filter(({ state, statuses }) => state !== "TASK_FINISHED" || !hasWorked(statuses))
        .map(({ id, slave_id, statuses }) => ({
          app: appOf(id),
          host: hosts.get(slave_id),
          at: toHere((statuses.at(-1)?.timestamp ?? 0) * 1000),
        })),
    },
  };
}

function livedUntil(answer: HttpResponse, toHere: ToControllerTime): MesosLeaderView["tasksLivedUntil"] {
  const tasks = parseJsonResponse(tasksSchema, answer)?.tasks;
  if (tasks === undefined || tasks.length >= maxTasks) return undefined;
  const until = new Map<string, number>();
  for (const { id, state, statuses } of tasks) {
    const mayLive = /STAGING|STARTING|RUNNING|KILLING|UNREACHABLE/.test(state);
    const at = mayLive ? Number.POSITIVE_INFINITY : toHere((statuses.at(-1)?.timestamp ?? 0) * 1000);
    // A task that was declared lost and came back may be listed twice.
    until.set(id, Math.max(at, until.get(id) ?? at));
  }
  return until;
}

const endedByItself: ReadonlySet<string> = new Set(["TASK_FAILED", "TASK_FINISHED", "TASK_ERROR"]);

/** True if a task ran for the minimum uptime. Its exit with 0 is then the end of its work. */
function hasWorked(statuses: readonly z.infer<typeof statusSchema>[]): boolean {
  const [running, last] = [statuses.findLast(({ state }) => state === "TASK_RUNNING"), statuses.at(-1)];
  if (running === undefined || last === undefined) return false;
  const mark = runningMarkOf({ labels: { labels: last.labels } });
  return mark === undefined ? (last.timestamp - running.timestamp) * 1000 >= minUptimeMs : mark > 0;
}

/** Extracts the app id from a Marathon task id: "shop_www.4f2c…" or "shop_www.instance-4f2c…._app.1". */
const appOf = (taskId: string): string => `/${taskId.replace(/\..*$/s, "").replaceAll("_", "/")}`;

const viewOf = ({ cpus, mem }: z.infer<typeof resources>): ResourceView => ({ cpus, memMb: mem });
