import type { JsonValue } from "../../base/data/json.ts";
import {
  type ReportedApp,
  type ReportedCheck,
  type ReportedPort,
  type ReportedTask,
  readAppList,
  readPort,
} from "../app-response.ts";
import { hasInternalLabel } from "../internal-port-label.ts";
import type { NetworkSet } from "../network-set.ts";

/** The parts of an app that a proxy needs, from any Marathon version. Nothing in it is validated or trusted yet. */
export interface ServedApp {
  readonly id: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly ports: readonly ServedPort[];
  readonly hasHealthChecks: boolean;
  /** Its ports are closed to clients outside the cluster. */
  readonly isInternal?: boolean | undefined;
  readonly isComposeService?: boolean | undefined;
  readonly isPreview?: boolean | undefined;
  /** The VIP names of a new version whose ports are not routed yet. */
  readonly upcomingVips?: readonly string[] | undefined;
  /** A deployment of the app is in progress. */
  readonly isChanging?: boolean;
  /** Set for a suspended app: the apps that it depends on, which may take over its host names. */
  readonly successors?: readonly string[];
  /** Running instances, including those that are about to be killed. */
  readonly instances: readonly ServedInstance[];
  /** The instances that do not run yet. Only one on the routed network may already have an address. */
  readonly starting?: readonly (Pick<ServedInstance, "host" | "ports" | "formerNetworkSet"> & {
    readonly address?: string | undefined;
  })[];
  readonly hasGroupNetwork?: boolean | undefined;
  readonly networkSet?: NetworkSet | undefined;
  readonly usesLinkLocal?: boolean | undefined;
  /** The groups that may reach the app although projects are isolated. */
  readonly admittedGroups?: readonly string[] | undefined;
  readonly service?: ServedService | undefined;
  /** Set for a managed database. Its VIPs lead to the primary among these hosts, and nothing leads to its instance. */
  readonly database?: ReportedApp["database"];
}

/** An app's names on the routed network. */
export interface ServedService {
  /** VIP names that lead to all ports. */
  readonly names: readonly string[];
  readonly usesRealAddresses: boolean | undefined;
  /** The host name of a single instance. */
  readonly hostName?: string | undefined;
  /** The instances that have not yet opened a port on which another one serves. */
  readonly openingTasks: readonly string[];
}

export interface ServedPort {
  readonly servicePort: number;
  readonly containerPort?: number | undefined;
  /** The host port that the app requests by number. Undefined if Marathon assigns one. */
  readonly fixedHostPort?: number | undefined;
  readonly name?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** "tcp", "udp", "tcp,udp" */
  readonly protocol: string;
  /** The path of this port's HTTP health check in Marathon. */
  readonly healthPath: string | undefined;
  /** The timeout of that health check. */
  readonly healthTimeoutS?: number | undefined;
  /** The check is new, and some serving instances have never passed it. Upstream Marathon does not report this. */
  readonly isHealthUnproven?: boolean;
  readonly check?: ServedCheck | undefined;
}

export interface ServedCheck {
  readonly scheme: (typeof checkSchemes)[number];
  readonly path: string;
  readonly intervalS: number;
  readonly maxFailures: number;
  /** A MESOS_ check. The agent sends it to `containerPort` if the container has its own network. */
  readonly isByAgent: boolean;
  readonly containerPort?: number | undefined;
}

/** In order of preference, for a port with several checks. */
const checkSchemes = ["http", "https", "tcp"] as const;

export interface ServedInstance {
  readonly id: string;
  /** The app version that the instance started with. */
  readonly version?: string | undefined;
  readonly host: string;
  /** One entry per port of the app. Undefined if the instance lacks that port. */
  readonly ports: readonly (number | undefined)[];
  /**
   * The agent's ID and host, and the instance's host ports. On a container network these differ from `host` and
   * `ports`, which are then the container's own.
   */
  readonly agent?: Pick<ServedInstance, "id" | "host" | "ports">;
  /** Undefined if the instance has not been checked yet. */
  readonly isHealthy: boolean | undefined;
  /** The instance is unhealthy, but has not reached `maxConsecutiveFailures`. */
  readonly mayRecover?: boolean | undefined;
  readonly ipAddress?: string | undefined;
  /** The networks that the instance started on, if the app has others by now. */
  readonly formerNetworkSet?: NetworkSet | undefined;
  /**
   * The instance has not passed its readiness check, as far as this Marathon knows. Upstream Marathon does not report
   * this.
   */
  readonly isUnready?: boolean;
  /** The instance is about to be killed, so it gets requests only if no other instance is up. */
  readonly isLeaving?: boolean;
  /** No other agent can take the instance over, so it is listed even if the masters have lost it. */
  readonly isIrreplaceable?: boolean | undefined;
  /** The masters have lost the instance. Only HAProxy's checks tell whether it runs. */
  readonly isUnreachable?: boolean | undefined;
}

export interface ServedCluster {
  readonly apps: readonly ServedApp[];
  /** The internal ports of tasks, including tasks that are still starting and those of deleted apps. */
  readonly internalTasks: readonly { readonly host: string; readonly ports: readonly number[] }[];
  readonly jobAddresses?: NonNullable<ReturnType<typeof readAppList>>["jobAddresses"];
  /** The host names of the leading Mesos master and Marathon. Upstream Marathon reports neither. */
  readonly leaders: { readonly mesos?: string | undefined; readonly marathon?: string | undefined };
}

/** Whether a port is closed to clients outside the cluster. */
export const isInternalPort = (app: ServedApp, port: ServedPort): boolean =>
  app.isInternal === true || hasInternalLabel(port);

/** Returns undefined if `response` is not a list of apps. */
export function readServedCluster(response: JsonValue | undefined): ServedCluster | undefined {
  const list = readAppList(response);
  if (list === undefined) return undefined;
  return {
    apps: list.apps.map(servedAppOf),
    internalTasks: list.internalTasks.map(({ host, ports }) => ({
      host,
      ports: ports.flatMap((port) => port ?? []),
    })),
    jobAddresses: list.jobAddresses,
    leaders: { mesos: list.leaders.mesos, marathon: list.leaders.marathon },
  };
}

/** Parses the response of `GET /v2/apps?embed=apps.tasks`. Undefined if it has another shape. */
export const readServedApps = (response: JsonValue | undefined): readonly ServedApp[] | undefined =>
  readServedCluster(response)?.apps;

function servedAppOf(app: ReportedApp): ServedApp {
  const checks = app.healthChecks;
  const definitions = portsOf(app);
  const ports = definitions.map((port, index) => {
    const [scheme, check] = healthCheckOf(checks, index) ?? [];
    const path = check?.path || "/";
    return {
      servicePort: port.servicePort ?? port.port ?? 0,
      containerPort: port.containerPort,
      fixedHostPort: (app.requirePorts ? (port.hostPort ?? port.port) : port.hostPort) || undefined,
      name: port.name || undefined,
      labels: port.labels,
      protocol: port.protocol,
      healthPath: scheme === "http" ? path : undefined,
      healthTimeoutS: check?.timeoutSeconds,
      isHealthUnproven: check?.isUnproven === true,
      check: scheme &&
        check && {
          scheme,
          path,
          intervalS: check.intervalSeconds ?? 60,
          maxFailures: maxFailuresOf(check),
          isByAgent: check.protocol.startsWith("MESOS_"),
          containerPort: port.containerPort,
        },
    };
  });
  const containerPorts = app.networks?.some(({ mode }) => mode === "container")
    ? definitions.map(({ containerPort }) => containerPort)
    : undefined;
  const hasHealthChecks = checks.length > 0;
  const unready = new Set(app.unreadyTasks);
  const irreplaceable = new Set(app.irreplaceableTasks);
  const isListed = ({ id, state }: ReportedTask): boolean =>
    ["TASK_RUNNING", "TASK_KILLING"].includes(state) ||
    (state === "TASK_UNREACHABLE" && irreplaceable.has(id));
  const starting = app.tasks
    .filter(({ state }) => state === "TASK_STAGING" || state === "TASK_STARTING")
    .map(({ id, host, ports, ipAddresses }) => ({
      host,
      ports,
      address: ipAddresses[0]?.ipAddress,
      formerNetworkSet: app.formerNetworkSets?.[id],
    }));
  return {
    id: app.id,
    labels: app.labels,
    ports,
    hasHealthChecks,
    isInternal: app.internal || undefined,
    isComposeService: app.compose || undefined,
    isPreview: app.preview || undefined,
    upcomingVips: app.upcomingVips,
    isChanging: app.deployments.length > 0,
    successors: app.instances === 0 ? app.dependencies : undefined,
    instances: app.tasks.filter(isListed).map((task) => {
      const ipAddress = task.ipAddresses[0]?.ipAddress || undefined;
      const isByIp = containerPorts !== undefined && ipAddress !== undefined;
      return {
        id: task.id,
        version: task.version || undefined,
        host: isByIp ? ipAddress : task.host,
        ports: isByIp ? containerPorts : task.ports,
        ipAddress,
        formerNetworkSet: app.formerNetworkSets?.[task.id],
        isLeaving: task.state === "TASK_KILLING",
        isHealthy: hasHealthChecks ? healthOf(task) : true,
        agent: { id: task.slaveId, host: task.host, ports: hostPortsOf(task, definitions) },
        mayRecover: mayRecover(task, checks) || undefined,
        isUnready: unready.has(task.id),
        isIrreplaceable: irreplaceable.has(task.id) || undefined,
        isUnreachable: task.state === "TASK_UNREACHABLE" || undefined,
      };
    }),
    starting: starting.length === 0 ? undefined : starting,
    hasGroupNetwork: app.groupNetwork || undefined,
    networkSet: app.networkSet,
    usesLinkLocal: app.linkLocal || undefined,
    admittedGroups: app.admittedGroups,
    service: app.service,
    database: app.database,
  };
}

const portsOf = ({ container, portDefinitions, ports }: ReportedApp): readonly ReportedPort[] =>
  [container.portMappings, container.docker?.portMappings, portDefinitions].find((list) => list?.length) ??
  ports.map((port) => readPort({ port }));

/**
 * Returns a task's host ports, one entry per port definition. The task's own list is shorter if Marathon omitted
 * mappings that have no host port.
 */
function hostPortsOf(task: ReportedTask, definitions: readonly ReportedPort[]): ServedInstance["ports"] {
  const ports = [...task.ports];
  if (ports.length === definitions.length) return ports;
  return definitions.map(({ hostPort }) => (hostPort === undefined ? undefined : ports.shift()));
}

const healthOf = ({ healthCheckResults: results }: ReportedTask): boolean | undefined =>
  results.length === 0 ? undefined : results.every(({ alive }) => alive);

const maxFailuresOf = (check: ReportedCheck | undefined): number => check?.maxConsecutiveFailures ?? 3;

const mayRecover = (task: ReportedTask, checks: readonly ReportedCheck[]): boolean =>
  healthOf(task) === false &&
  task.healthCheckResults.every(
    ({ alive, consecutiveFailures = Number.POSITIVE_INFINITY }, at) =>
      alive || consecutiveFailures < maxFailuresOf(checks[at]),
  );

function healthCheckOf(
  checks: readonly ReportedCheck[],
  index: number,
): readonly [ServedCheck["scheme"], ReportedCheck] | undefined {
  const own = checks.filter(({ port, portIndex = 0 }) => port === undefined && portIndex === index);
  for (const scheme of checkSchemes) {
    const check = own.find(({ protocol }) => protocol.replace(/^MESOS_/, "") === scheme.toUpperCase());
    if (check !== undefined) return [scheme, check];
  }
  return undefined;
}
