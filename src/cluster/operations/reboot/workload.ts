/** Reads the agents, apps and job runs that a reboot affects. */

import { z } from "zod";
import { compact } from "../../../base/data/compact.ts";
import { isErrorOf } from "../../../base/errors/errors.ts";
import { hasManagedVolume, type ReportedApp } from "../../../scheduler/app-response.ts";
import { isDatabaseApp } from "../../../scheduler/databases.ts";
import { needsCurrentAgent, needsDocker } from "../../../scheduler/marathon/core/placement/constraints.ts";
import { type Constraint, constraintOperators } from "../../../scheduler/marathon/model/app.ts";
import { isPreviewApp } from "../../../scheduler/preview-label.ts";
import { listJobs } from "../../client/job-client.ts";
import { MarathonRejectedError, marathonSchemas } from "../../client/marathon-client.ts";
import { type DrainContext, queryMesos } from "../maintenance/drain-agents.ts";
import { type FrameworkTasks, readOtherFrameworks } from "../maintenance/other-frameworks.ts";

export type Resources = Readonly<Record<"cpus" | "mem" | "disk", number>>;

export interface Agent {
  readonly id: string;
  /** The agent's host name in Mesos, which can differ from the inventory's. */
  readonly host: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly free: Resources;
  /** Connected and accepting tasks. */
  readonly isActive: boolean;
  readonly isDrained: boolean;
  readonly registeredAt: number;
}

export interface App {
  readonly id: string;
  readonly instances: number;
  readonly needs: Resources;
  readonly fixedPorts: readonly number[];
  readonly constraints: readonly Constraint[];
  readonly hasPersistentVolume: boolean;
  /** Marathon keeps the app on the agent that has its host paths. */
  readonly isKeptByHostPaths?: boolean;
  /** The app may write to a host directory or a Docker volume. */
  readonly hasHostData: boolean;
  /** The app's upgrade strategy stops an instance before the replacement is healthy. */
  readonly stopsFirst: boolean;
  /** The app has ports but no checks, so an instance gets requests as soon as it runs. */
  readonly isUnchecked: boolean;
  readonly isDeploying: boolean;
  readonly isPreview?: boolean;
}

export interface Task {
  readonly id: string;
  readonly app: App;
  readonly host: string;
  readonly isServing: boolean;
}

export interface Workload {
  readonly agents: readonly Agent[];
  readonly apps: readonly App[];
  /** Excludes tasks that are being stopped. */
  readonly tasks: readonly Task[];
  readonly jobs: readonly { readonly id: string; readonly host: string }[];
  readonly otherFrameworks: readonly FrameworkTasks[];
}

const amount = z.number().default(0);
const resourcesSchema = z.object({ cpus: amount, mem: amount, disk: amount });
const agentSchema = z.object({
  id: z.string(),
  hostname: z.string(),
  attributes: z.record(z.string(), z.coerce.string()).default({}),
  resources: resourcesSchema,
  used_resources: resourcesSchema,
  active: z.boolean(),
  deactivated: z.boolean().default(false),
  registered_time: z.number(),
  reregistered_time: z.number().optional(),
});
const constraintsSchema = z.array(z.tuple([z.string(), z.enum(constraintOperators)], z.string()));
/** No forecast is possible for an app with an unknown constraint. */
const appsSchema = marathonSchemas.appList.refine(({ apps }) =>
  apps.every(({ constraints }) => constraintsSchema.safeParse(constraints).success),
);

export async function readWorkload(leaders: DrainContext): Promise<Workload> {
  const { marathon } = leaders;
  const ask = { action: "list the apps" };
  const { apps } = await marathon.ask("/v2/apps?embed=apps.tasks&embed=apps.hostPathAgents", appsSchema, ask);
  const routing = await marathon.ask("/v2/apps?view=routing", marathonSchemas.appList, ask);
  const unready = new Set(routing.apps.flatMap(({ unreadyTasks }) => unreadyTasks));
  const { slaves } = z.object({ slaves: z.array(agentSchema) }).parse(await queryMesos(leaders, "/slaves"));
  // A host that returns with a new agent ID is listed twice for a while.
  const oldestFirst = slaves.map(agentOf).sort((a, b) => a.registeredAt - b.registeredAt);
  const parsed = apps.map((json) => ({ json, app: appOf(json) }));
  return {
    agents: [...new Map(oldestFirst.map((agent) => [agent.host, agent])).values()],
    apps: parsed.map(({ app }) => app),
    tasks: parsed.flatMap(({ json, app }) =>
      json.tasks
        .filter(({ state }) => state !== "TASK_KILLING")
        .map(({ id, host, state, healthCheckResults }) => {
          const isHealthy =
            healthCheckResults.filter(({ alive }) => alive).length >= json.healthChecks.length;
          return { id, app, host, isServing: state === "TASK_RUNNING" && isHealthy && !unready.has(id) };
        }),
    ),
    jobs: await runningJobs(leaders),
    otherFrameworks: await readOtherFrameworks(marathon, (path) => queryMesos(leaders, path)),
  };
}

function agentOf(json: z.infer<typeof agentSchema>): Agent {
  const { resources: total, used_resources: used } = json;
  return {
    id: json.id,
    host: json.hostname,
    attributes: json.attributes,
    free: { cpus: total.cpus - used.cpus, mem: total.mem - used.mem, disk: total.disk - used.disk },
    isActive: json.active && !json.deactivated,
    isDrained: json.deactivated,
    registeredAt: json.reregistered_time ?? json.registered_time,
  };
}

function appOf(json: ReportedApp): App {
  const { id, instances, cpus, mem, disk } = json;
  const { volumes = [], portMappings, docker } = json.container;
  return {
    id,
    instances: instances - (json.exitedTasks?.length ?? 0),
    needs: { cpus, mem, disk },
    fixedPorts: [
      ...(json.requirePorts ? json.portDefinitions.map(({ port = 0 }) => port) : []),
      ...portMappings.map(({ hostPort }) => hostPort ?? 0),
    ].filter((port) => port > 0),
    constraints: [
      ...constraintsSchema.parse(json.constraints).map(([field, operator, value]) => ({
        field,
        operator,
        ...compact({ value }),
      })),
      ...(docker ? [needsDocker] : []),
      ...(Object.keys(json.secrets).length > 0 ? [needsCurrentAgent] : []),
    ],
    hasPersistentVolume: hasManagedVolume(json) === true,
    isKeptByHostPaths: (json.hostPathAgents ?? []).length > 0,
    hasHostData:
      volumes.some(({ mode }) => mode === "RW") ||
      (docker?.parameters ?? []).some(({ key }) => key === "volume" || key === "mount"),
    // A database keeps serving while its client container moves.
    stopsFirst: json.upgradeStrategy.minimumHealthCapacity === 0 && !isDatabaseApp(json),
    isUnchecked:
      json.healthChecks.length + (json.readinessChecks?.length ?? 0) === 0 &&
      json.tasks.some(({ ports }) => ports.length > 0),
    isDeploying: json.deployments.length > 0,
    isPreview: isPreviewApp(json),
  };
}

async function runningJobs({ marathon }: DrainContext): Promise<Workload["jobs"]> {
  const jobs = await listJobs(marathon).catch((error: unknown) => {
    const lacksJobApi =
      error instanceof MarathonRejectedError ? error.status === 404 : isErrorOf(error, "marathon-refused");
    if (lacksJobApi) return [];
    throw error;
  });
  return jobs.flatMap(({ id, activeRuns }) =>
    activeRuns
      .flatMap(({ tasks }) => tasks)
      .filter(({ completedAt }) => completedAt === undefined)
      .map(({ host }) => ({ id, host })),
  );
}
