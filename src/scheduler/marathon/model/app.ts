/**
 * Marathon's data model: plain data and pure functions, without decisions or I/O. JSON is parsed by `parse-app.ts`,
 * validated by `validate-app.ts` and formatted by `app-json.ts`.
 */
import { isDeepStrictEqual } from "node:util";
import type { Autoscale } from "./autoscale.ts";

/** An absolute, canonical path such as "/group/app". The root group is "/". */
export type AppId = string;
/** An ISO 8601 UTC time with milliseconds. An app's versions are unique and increasing. */
export type Version = string;

export const constraintOperators = [
  "UNIQUE",
  "CLUSTER",
  "GROUP_BY",
  "LIKE",
  "UNLIKE",
  "MAX_PER",
  "IS",
] as const;
export type ConstraintOperator = (typeof constraintOperators)[number];
export interface Constraint {
  readonly field: string;
  readonly operator: ConstraintOperator;
  readonly value?: string;
}

export interface FetchUri {
  readonly uri: string;
  readonly extract: boolean;
  readonly executable: boolean;
  readonly cache: boolean;
  readonly destPath?: string;
}

export interface PortDefinition {
  /** The service port; 0 lets Marathon choose. With `requirePorts`, it is also the host port. */
  readonly port: number;
  readonly protocol: string;
  readonly name?: string;
  readonly labels: Readonly<Record<string, string>>;
}

export interface PortMapping {
  /** 0 means the same as the host port. */
  readonly containerPort: number;
  /** 0 means any port that the agent offers. If absent, the port is not reachable through the host. */
  readonly hostPort?: number;
  readonly servicePort: number;
  readonly protocol: string;
  readonly name?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly networkNames: readonly string[];
}

export interface Network {
  readonly mode: "host" | "container/bridge" | "container";
  readonly name?: string;
  readonly labels?: Readonly<Record<string, string>>;
}

/** Docker's `none` network, which has no connectivity. */
export const noNetwork: Network = { mode: "container", name: "none" };

export interface HostVolume {
  readonly containerPath: string;
  /** A relative path is inside the sandbox, where it can name a persistent volume. */
  readonly hostPath: string;
  readonly mode: "RO" | "RW";
}

/** A directory that Mesos keeps on one agent. `size` is in MiB. */
export interface PersistentVolume {
  readonly containerPath: string;
  readonly mode: "RO" | "RW";
  readonly persistent: { readonly type: "root"; readonly size: number };
}

/** A persistent volume of the app's group, which other apps of the group may mount too. */
export interface GroupVolume {
  readonly containerPath: string;
  readonly mode: "RO" | "RW";
  readonly groupVolume: {
    readonly name: string;
    /** The directory to mount, relative to the volume's root. */
    readonly subPath?: string;
    /** Do not copy the image's files into an empty volume. */
    readonly noCopy?: true;
  };
}

/** A named volume of a Docker volume driver. */
export interface ExternalVolume {
  readonly containerPath: string;
  readonly mode: "RO" | "RW";
  readonly external: {
    readonly name: string;
    readonly provider: "dvdi";
    readonly options: Readonly<Record<string, string>>;
    readonly size?: number;
    readonly shared: boolean;
  };
}

/** Names a key of the app's `secrets`. */
export interface SecretUse {
  readonly secret: string;
}

export interface SecretVolume extends SecretUse {
  readonly containerPath: string;
  /** Four octal digits, such as "0400". */
  readonly fileMode?: string;
  /** `USER[:GROUP]` in the image. */
  readonly owner?: string;
  /** Set if the secret is an archive: see secret-archive.ts. */
  readonly unpack?: "file" | "directory";
}

export type Volume = HostVolume | PersistentVolume | GroupVolume | ExternalVolume | SecretVolume;

export type ResourceLimit = number | "unlimited";

/** Upper bounds for an instance's usage. Placement and quotas count only `cpus` and `mem`. */
export interface ResourceLimits {
  readonly cpus?: ResourceLimit;
  /** In MiB. Defaults to `mem`. */
  readonly mem?: ResourceLimit;
}

/** A command that must succeed before a release starts. `cpus`, `mem` and each limit default to the app's. */
export interface PreDeploy {
  readonly cmd?: string;
  readonly args?: readonly string[];
  readonly timeoutSeconds: number;
  readonly cpus?: number;
  readonly mem?: number;
  readonly resourceLimits?: ResourceLimits;
}

export interface DockerContainer {
  readonly image: string;
  readonly forcePullImage: boolean;
  readonly privileged: boolean;
  readonly parameters: readonly { readonly key: string; readonly value: string }[];
  /** Set by the oldest container format: the image's EXPOSEd ports are mapped, in order, to the instance's ports. */
  readonly mapsExposedPorts: boolean;
  /** Registry credentials: a secret that holds a Docker config.json. */
  readonly pullConfig?: SecretUse;
}

export interface Container {
  readonly type: "DOCKER" | "MESOS";
  readonly docker?: DockerContainer;
  readonly volumes: readonly Volume[];
  readonly portMappings?: readonly PortMapping[];
}

type HealthProtocol = "HTTP" | "HTTPS" | "TCP" | "COMMAND" | "MESOS_HTTP" | "MESOS_HTTPS" | "MESOS_TCP";
export interface HealthCheck {
  readonly protocol: HealthProtocol;
  readonly path?: string;
  readonly portIndex?: number;
  readonly port?: number;
  /** A shell command. A COMMAND check has either this or `args`. */
  readonly command?: string;
  /** A program and its arguments, run without a shell. Clients write `command: {args}`. */
  readonly args?: readonly string[];
  readonly gracePeriodSeconds: number;
  readonly intervalSeconds: number;
  readonly timeoutSeconds: number;
  readonly maxConsecutiveFailures: number;
  readonly delaySeconds: number;
  readonly ignoreHttp1xx: boolean;
}

/** True if the agent runs the check. Marathon runs all others itself. */
export const isRunByAgent = ({ protocol }: HealthCheck): boolean =>
  protocol === "COMMAND" || protocol.startsWith("MESOS_");

export interface ReadinessCheck {
  readonly name: string;
  readonly protocol: "HTTP" | "HTTPS";
  readonly path: string;
  readonly portName: string;
  readonly intervalSeconds: number;
  readonly timeoutSeconds: number;
  readonly httpStatusCodesForReady: readonly number[];
  readonly preserveLastResponse: boolean;
}

/** The failure actions of a deployment: restore the previous version, leave the app as it is, or scale it to zero. */
export const failureActions = ["rollback", "hold", "suspend"] as const;
export type FailureAction = (typeof failureActions)[number];

export interface UpgradeStrategy {
  readonly minimumHealthCapacity: number;
  readonly maximumOverCapacity: number;
  /** The deployment fails after working on the app for this long. 0 means no limit. Defaults to `--deployment_deadline`. */
  readonly deadlineSeconds?: number;
  /**
   * The deployment fails once this many new instances have failed. 0 means no limit. Defaults to
   * `--deployment_max_failures`.
   */
  readonly maxFailures?: number;
  /** Defaults to rollback. */
  readonly onFailure?: FailureAction;
  /** The longest wait for open requests before an instance is stopped. Defaults to `--drain_timeout`. */
  readonly drainSeconds?: number;
  readonly canary?: CanaryStrategy;
}

export interface CanaryStrategy {
  /** Instances of the new version that run in addition to the old ones until the promotion. */
  readonly instances: number;
  /** If absent, the release waits for a manual promotion. */
  readonly holdSeconds?: number;
}

export type UnreachableStrategy =
  "disabled" | { readonly inactiveAfterSeconds: number; readonly expungeAfterSeconds: number };

/** Which exits of an instance's own accord cause a replacement: all, those with a non-zero code, or none. */
export const restartPolicies = ["always", "on-failure", "never"] as const;
export type RestartPolicy = (typeof restartPolicies)[number];

/** The fields of an app that a user can set. */
export interface AppSpec {
  readonly id: AppId;
  readonly cmd?: string;
  readonly args?: readonly string[];
  readonly user?: string;
  readonly env: Readonly<Record<string, string | SecretUse>>;
  /** Local names for entries of the secret store. Absent when empty. */
  readonly secrets?: Readonly<Record<string, { readonly source: string }>>;
  /**
   * Whether the app's ports are closed to clients outside the cluster. Read it through `isInternal`, which applies the
   * default.
   */
  readonly internal?: boolean;
  /** Whether the VIPs of the app's group resolve by their bare names in its containers. Absent when false. */
  readonly groupNetwork?: boolean;
  readonly preDeploy?: PreDeploy;
  /** Read it through `restartPolicyOf`, which applies the default. */
  readonly restartPolicy?: RestartPolicy;
  /** True if a deployment waits until the instance has exited with code 0. Absent when false. */
  readonly runToCompletion?: boolean;
  readonly instances: number;
  /** If set, Marathon changes `instances` in the current version as the load changes. */
  readonly autoscale?: Autoscale;
  readonly cpus: number;
  readonly mem: number;
  /** Absent when empty. */
  readonly resourceLimits?: ResourceLimits;
  readonly disk: number;
  readonly gpus: number;
  readonly executor: string;
  readonly constraints: readonly Constraint[];
  readonly fetch: readonly FetchUri[];
  readonly portDefinitions: readonly PortDefinition[];
  readonly requirePorts: boolean;
  readonly networks: readonly Network[];
  readonly container?: Container;
  readonly healthChecks: readonly HealthCheck[];
  readonly readinessChecks: readonly ReadinessCheck[];
  readonly upgradeStrategy: UpgradeStrategy;
  readonly labels: Readonly<Record<string, string>>;
  readonly acceptedResourceRoles?: readonly string[];
  readonly backoffSeconds: number;
  readonly backoffFactor: number;
  readonly maxLaunchDelaySeconds: number;
  readonly dependencies: readonly AppId[];
  readonly killSelection: "YOUNGEST_FIRST" | "OLDEST_FIRST";
  readonly unreachableStrategy: UnreachableStrategy;
  readonly taskKillGracePeriodSeconds?: number;
  /** The Mesos role; the framework has only one. */
  readonly role?: string;
}

/** An app as it is stored: its spec plus version metadata. */
export interface AppDefinition extends AppSpec {
  readonly version: Version;
  readonly lastScalingAt: Version;
  /** Identifies the configuration. Instances that were launched with the same value need no restart. */
  readonly lastConfigChangeAt: Version;
  /** Set if only restarts have changed `lastConfigChangeAt`: its value before the first of them. */
  readonly restartOf?: Version | undefined;
  /**
   * The previous version, if it was rolled back or abandoned before it was fully deployed. It is recorded here because
   * it cannot be inferred from the instances later.
   */
  readonly givenUp?: Version;
  /**
   * If the app was deleted and then created again, the first new definition records the version of the deletion here.
   * Group versions between the two do not include the app.
   */
  readonly absentSince?: Version;
  /** VIP names that another group held when the app requested them. Absent when empty. */
  readonly ignoredVips?: readonly string[] | undefined;
}

export const usesHostNetwork = ({ networks }: Pick<AppSpec, "networks">): boolean =>
  networks.length === 0 || networks.some(({ mode }) => mode === "host");

/** True if the app has upstream's label that forbids a second instance. */
export const isSingleInstance = ({ labels }: Pick<AppSpec, "labels">): boolean =>
  labels.MARATHON_SINGLE_INSTANCE_APP === "true";

export const persistentVolumesOf = ({ container }: Pick<AppSpec, "container">): readonly PersistentVolume[] =>
  container?.volumes.filter((volume) => "persistent" in volume) ?? [];

export const externalVolumesOf = ({ container }: Pick<AppSpec, "container">): readonly ExternalVolume[] =>
  container?.volumes.filter((volume) => "external" in volume) ?? [];

export const driverOption = "dvdi/driver";
export const driverOf = ({ external }: ExternalVolume): string => external.options[driverOption] ?? "local";

/** Whether the app's instances are tied to the agents that hold their persistent volumes. */
export const isResident = (app: Pick<AppSpec, "container">): boolean => persistentVolumesOf(app).length > 0;

/** Whether the app's ports are closed to clients outside the cluster. */
export const isInternal = (app: Pick<AppSpec, "container" | "internal">): boolean =>
  app.internal ??
  (isResident(app) || app.container?.volumes.some((volume) => "groupVolume" in volume) === true);

export const restartPolicyOf = (app: Pick<AppSpec, "restartPolicy" | "runToCompletion">): RestartPolicy =>
  app.restartPolicy ?? (app.runToCompletion ? "on-failure" : "always");

/** One port of an instance, however it was declared. */
export interface AppPort {
  readonly servicePort: number;
  readonly protocol: string;
  readonly name?: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Undefined if no host port is used. 0 means any port. */
  readonly hostPort: number | undefined;
  readonly containerPort: number | undefined;
}

export function portsOf(app: AppSpec): readonly AppPort[] {
  if (!usesHostNetwork(app)) return (app.container?.portMappings ?? []).map(mappedPort);
  return app.portDefinitions.map((definition) => ({
    servicePort: definition.port,
    protocol: definition.protocol,
    name: definition.name,
    labels: definition.labels,
    hostPort: app.requirePorts ? definition.port : 0,
    containerPort: undefined,
  }));
}

const mappedPort = (mapping: PortMapping): AppPort => ({
  servicePort: mapping.servicePort,
  protocol: mapping.protocol,
  name: mapping.name,
  labels: mapping.labels,
  hostPort: mapping.hostPort,
  containerPort: mapping.containerPort,
});

/** The fields of a definition that Marathon sets, rather than the user. */
export const metadataFields: readonly string[] = [
  "version",
  "lastScalingAt",
  "lastConfigChangeAt",
  "restartOf",
  "givenUp",
  "absentSince",
  "ignoredVips",
];

export const isDefinitionUnchanged = (from: AppDefinition, to: AppDefinition): boolean =>
  isSameSpec(from, to, (key) => key === "version" || key === "givenUp" || key === "absentSince");

/** Fields that do not affect running instances. */
const scalingFields: ReadonlySet<string> = new Set([
  "instances",
  "autoscale",
  ...metadataFields,
  "backoffSeconds",
  "backoffFactor",
  "maxLaunchDelaySeconds",
  "upgradeStrategy",
  "killSelection",
  "unreachableStrategy",
  "dependencies",
  "role",
  "internal",
]);

/** Fields that can change in place, although upstream Marathon restarts the app for them. */
const inPlaceFields: ReadonlySet<string> = new Set([
  "labels",
  "healthChecks",
  "readinessChecks",
  "constraints",
  "acceptedResourceRoles",
]);

/** Returns the names of the changed fields that require new instances. */
export function restartCauses(before: AppSpec, after: AppSpec): readonly string[] {
  const stays = (name: string): boolean => scalingFields.has(name) || inPlaceFields.has(name);
  if (isSameSpec(before, after, stays)) return [];
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  const differs = (name: string): boolean => !isSameSpec(before, after, (key) => key !== name);
  return [...names].filter((name) => !stays(name) && differs(name));
}

/** With `likeUpstream`, changes that could be made in place also count, as in upstream Marathon. */
export const needsRestart = (before: AppSpec, after: AppSpec, likeUpstream = false): boolean =>
  likeUpstream
    ? !isSameSpec(before, after, (key) => scalingFields.has(key))
    : restartCauses(before, after).length > 0;

/** True if two definitions are equal in any key order, except for the fields that `isIgnored` selects. */
export function isSameSpec(a: AppSpec, b: AppSpec, isIgnored: (key: string) => boolean): boolean {
  const kept = (app: AppSpec): object =>
    Object.fromEntries(Object.entries(app).filter(([key]) => !isIgnored(key)));
  const [first, second] = [kept(a), kept(b)];
  return JSON.stringify(first) === JSON.stringify(second) || isDeepStrictEqual(plain(first), plain(second));
}

/** Drops undefined fields. */
const plain = (value: object): unknown => JSON.parse(JSON.stringify(value));

/** Returns the HAPROXY_* labels. */
export const proxyLabelsOf = (labels: AppDefinition["labels"]): AppDefinition["labels"] =>
  Object.fromEntries(Object.entries(labels).filter(([name]) => /^haproxy_/i.test(name)));
