/** The parts of Marathon's REST API that the console shows. */

export interface App {
  readonly id: string;
  readonly instances: number;
  readonly autoscale?: { readonly min: number; readonly max: number };
  /** Sent with `tasks`. */
  readonly autoscaleStatus?: {
    readonly status: string;
    readonly limit?: { readonly cause: string; readonly what: string; readonly fix: string };
    /** Newest first. */
    readonly decisions: readonly ScalingDecision[];
  };
  readonly cpus: number;
  readonly mem: number;
  readonly resourceLimits?: { readonly cpus?: number | "unlimited"; readonly mem?: number | "unlimited" };
  readonly version: string;
  /** Scaling creates a new version, but does not change `lastConfigChangeAt` or restart instances. */
  readonly versionInfo: { readonly lastConfigChangeAt: string };
  readonly labels: Readonly<Record<string, string>>;
  readonly ports: readonly number[];
  readonly healthChecks: readonly {
    readonly protocol?: string | undefined;
    readonly path?: string | undefined;
  }[];
  readonly readinessChecks?: readonly unknown[];
  readonly tasksStaged: number;
  readonly tasksRunning: number;
  readonly tasksHealthy: number;
  readonly tasksUnhealthy: number;
  readonly deployments: readonly { readonly id: string }[];
  readonly lastTaskFailure?: TaskFailure;
  /**
   * The reasons why the app is waiting, with the one most likely to help first. Only the built-in Marathon sends them,
   * and only if the request's `embed` parameter asks for them.
   */
  readonly waitsFor?: readonly string[];
  readonly tasks?: readonly Task[];
  /** The instances that exited and that `restartPolicy` does not replace, oldest first. */
  readonly exitedTasks?: readonly ExitedTask[];
  /** With `embed=apps.hostPathAgents`: the hosts to which host paths tie the app. */
  readonly hostPathAgents?: readonly string[];
  readonly routeWarnings?: readonly string[];
  /** The tasks whose agents have yet to confirm their minimum uptime. */
  readonly unconfirmedTasks?: readonly string[];
  /** True while the app replaces an instance that ended cleanly after its work. */
  readonly isRestarting?: boolean;
  readonly env?: Readonly<Record<string, string | { readonly secret: string }>>;
  readonly secrets?: Readonly<Record<string, { readonly source: string }>>;
  readonly internal?: boolean;
  readonly runToCompletion?: boolean;
  readonly restartPolicy?: string;
  readonly preDeploy?: { readonly cmd?: string; readonly args?: readonly string[] };
  readonly portDefinitions?: readonly Port[];
  readonly container?: Container | null;
}

export interface ScalingDecision {
  readonly at: string;
  readonly from: number;
  readonly to: number;
  readonly reason: string;
}

interface Port {
  readonly protocol?: string;
  readonly labels?: Readonly<Record<string, string>>;
}

interface Container {
  readonly docker?: {
    readonly pullConfig?: { readonly secret: string };
    readonly parameters?: readonly { readonly key: string }[];
  };
  readonly portMappings?: readonly Port[];
  readonly volumes?: readonly {
    readonly containerPath: string;
    readonly mode?: string;
    readonly persistent?: object;
    readonly groupVolume?: object;
    readonly secret?: string;
  }[];
}

export interface Task {
  readonly id: string;
  readonly appId: string;
  readonly host: string;
  readonly slaveId: string;
  readonly ports: readonly number[];
  readonly state: string;
  readonly stagedAt: string;
  readonly startedAt?: string;
  readonly version: string;
  readonly healthCheckResults?: readonly HealthCheckResult[];
  readonly canary?: boolean;
  /** The exact Docker image that the container runs. `digest` is absent if the image did not come from a registry. */
  readonly image?: { readonly id: string; readonly digest?: string };
  /** Worker processes that the kernel killed while the task kept running. */
  readonly oomKills?: { readonly count: number; readonly lastAt: string };
}

export interface ExitedTask {
  readonly id: string;
  readonly host: string;
  readonly slaveId: string;
  /** TASK_FINISHED or TASK_FAILED. */
  readonly state: string;
  readonly message: string;
  readonly exitedAt: string;
}

export interface HealthCheckResult {
  readonly alive: boolean;
  readonly lastSuccess?: string | null | undefined;
  readonly lastFailure: string | null;
  readonly lastFailureCause: string | null;
}

export interface TaskFailure {
  readonly appId: string;
  readonly taskId: string;
  readonly host: string;
  readonly slaveId: string;
  readonly message: string;
  readonly state: string;
  readonly timestamp: string;
  readonly version: string;
}

export interface Deployment {
  readonly id: string;
  readonly affectedApps: readonly string[];
  readonly currentActions: readonly { readonly action: string; readonly app: string }[];
  readonly currentStep: number;
  readonly totalSteps: number;
  /** The id of the deployment that this one rolls back. */
  readonly reverts?: string | undefined;
  readonly waitsFor?: readonly WaitingApp[] | undefined;
  readonly canaries?: readonly Canary[] | undefined;
  /** The user may not change the deployment. */
  readonly readOnly?: boolean;
}

export interface Canary {
  readonly app: string;
  readonly phase: "starting" | "holding" | "promoted";
  readonly instances: number;
  readonly ready: number;
  /** How long the canary runs before it is promoted automatically. Absent with manual promotion. */
  readonly holdSeconds?: number | undefined;
  /** When the canary will be promoted automatically. Absent while the countdown is paused. */
  readonly promoteAt?: string | undefined;
  readonly promotedAt?: string | undefined;
  readonly canary?: ResponseCounts | undefined;
  readonly stable?: ResponseCounts | undefined;
  /** For a Compose service: the responses at its project's published ports, before and during the canary. */
  readonly project?:
    | { readonly hasPorts: boolean; readonly before: ResponseCounts; readonly during: ResponseCounts }
    | undefined;
}

export interface ResponseCounts {
  readonly responses: number;
  readonly serverErrors: number;
}

export interface WaitingApp {
  readonly app: string;
  readonly reasons: readonly string[];
  /** True if one of `reasons` is the app's last task failure. */
  readonly tellsFailure?: boolean | undefined;
}

export interface FailedDeployment {
  readonly id: string;
  readonly version?: string;
  readonly timestamp: string;
  readonly appId: string;
  readonly reason: string;
  readonly onFailure: "rollback" | "hold" | "suspend";
  readonly stderr?: string;
  /** The pre-deploy command failed. */
  readonly preDeploy?: boolean;
}

/** An event in the history of an app, or of the instance `taskId`. */
export interface HistoryEvent {
  readonly timestamp: string;
  readonly text: string;
  readonly taskId?: string;
  readonly host?: string;
}

export interface QueueEntry {
  readonly app: { readonly id: string };
  readonly count: number;
  readonly since: string;
  readonly delay: { readonly timeLeftSeconds: number; readonly overdue: boolean };
  readonly processedOffersSummary: {
    readonly rejectSummaryLastOffers: readonly { readonly reason: string; readonly declined: number }[];
  };
  readonly lastUnusedOffers?: readonly UnusedOffer[];
  /** See `App.waitsFor`. */
  readonly waitsFor?: readonly string[] | undefined;
  /** One of the reasons in `waitsFor` is the app's last failure. */
  readonly tellsFailure?: boolean | undefined;
}

export interface UnusedOffer {
  readonly offer: {
    readonly hostname: string;
    readonly agentId: string;
    readonly resources: readonly { readonly name: string; readonly scalar?: number }[];
  };
  readonly reason: readonly string[];
}

export interface Info {
  readonly leader: string | null;
  readonly frameworkId: string | null;
  readonly version: string;
}

export interface AppList {
  readonly apps: readonly App[];
}
export interface Queue {
  readonly queue: readonly QueueEntry[];
}
