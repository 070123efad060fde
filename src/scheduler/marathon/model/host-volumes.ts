/** Identifies apps that keep data on their host, where a rolling upgrade would put two writers on one directory. */

import { posix } from "node:path";
import { isComposeService } from "../../compose-service-label.ts";
import { type AppSpec, type Constraint, externalVolumesOf, isResident, persistentVolumesOf } from "./app.ts";
import { writesGroupVolume } from "./group-volumes.ts";
import { isSystemPath, pathsOverlap, pinLabel } from "./host-paths.ts";

export type VolumeSpec = Pick<
  AppSpec,
  "container" | "constraints" | "instances" | "labels" | "upgradeStrategy"
>;

/** The capacities that make the old instance exit before the new one starts. */
export const stopFirst = { minimumHealthCapacity: 0, maximumOverCapacity: 0 } as const;

/** The app label that declares concurrent writers to be safe, as with a log directory. */
export const sharedLabel = "PROVISION_SHARED_VOLUMES";

export const declaresSharing = ({ labels }: Pick<AppSpec, "labels">): boolean =>
  labels[sharedLabel] === "true";

/** A writable mount whose content outlives an instance. */
export interface DataMount {
  /** `host` includes the volumes in Docker parameters. Each instance has its own `persistent` volume. */
  readonly kind: "host" | "group" | "external" | "persistent";
  /** A host path or a volume's name. */
  readonly source: string;
  readonly subPath?: string | undefined;
  readonly containerPath: string;
}

function hostMountsOf({ container }: Pick<AppSpec, "container">): readonly DataMount[] {
  // A relative hostPath is inside the instance's own sandbox.
  const declared = (container?.volumes ?? [])
    .filter((volume) => "hostPath" in volume)
    .filter(({ hostPath, mode }) => mode === "RW" && hostPath.startsWith("/"))
    .map(({ hostPath, containerPath }): SourceAndTarget => [hostPath, containerPath]);
  const passed = (container?.docker?.parameters ?? []).map(({ key, value }): SourceAndTarget => {
    if (key === "volume") return volumeParameter(value);
    return key === "mount" ? mountParameter(value) : [];
  });
  return [...declared, ...passed].flatMap(([source, containerPath = ""]) =>
    source === undefined || source.endsWith(".sock")
      ? []
      : [{ kind: "host", source: posix.join(source, "."), containerPath }],
  );
}

/** Host paths and named Docker volumes that the app can write to and that outlive an instance. */
export const writableVolumes = (app: Pick<AppSpec, "container">): readonly string[] => [
  ...hostMountsOf(app).map(({ source }) => source),
  ...unsharedVolumes(app),
];

export function dataMountsOf(app: Pick<AppSpec, "container">): readonly DataMount[] {
  const persistent = persistentVolumesOf(app).map(({ containerPath }) => `${containerPath}/`);
  const volumes = (app.container?.volumes ?? []).flatMap((volume): DataMount[] => {
    if ("secret" in volume || "persistent" in volume || volume.mode !== "RW") return [];
    const { containerPath } = volume;
    if ("groupVolume" in volume) {
      const { name, subPath } = volume.groupVolume;
      return [{ kind: "group", source: name, subPath, containerPath }];
    }
    if ("external" in volume) return [{ kind: "external", source: volume.external.name, containerPath }];
    const isPersistent = persistent.some((path) => `${volume.hostPath}/`.startsWith(path));
    return isPersistent ? [{ kind: "persistent", source: volume.hostPath, containerPath }] : [];
  });
  return [...hostMountsOf(app).filter(({ source }) => !isSystemPath(source)), ...volumes];
}

const unsharedVolumes = (app: Pick<AppSpec, "container">): readonly string[] =>
  externalVolumesOf(app).flatMap(({ mode, external }) =>
    mode === "RW" && !external.shared ? [external.name] : [],
  );

/** Empty for a mount that is read-only or anonymous. */
type SourceAndTarget = readonly [source?: string | undefined, target?: string | undefined];

/** `--volume SOURCE:TARGET[:OPTIONS]`. A lone path is an anonymous volume. */
function volumeParameter(value: string): SourceAndTarget {
  const [source, target, options = ""] = value.split(":");
  return target === undefined || options.split(",").includes("ro") ? [] : [source, target];
}

/** `--mount type=bind,source=…,target=…[,readonly]`. */
function mountParameter(value: string): SourceAndTarget {
  if (/(?:^|,)(?:readonly|ro)(?:=(?:true|1))?(?:,|$)/i.test(value)) return [];
  return [
    /(?:^|,)(?:source|src)=([^,]+)/i.exec(value)?.[1],
    /(?:^|,)(?:target|destination|dst)=([^,]+)/i.exec(value)?.[1],
  ];
}

const literalHostPattern = /^\^?(?:[\w.-]|\\[.-]|\[\.\])+\$?$/;

export const namesOneHost = ({ field, operator, value = "" }: Constraint): boolean =>
  (field === "hostname" || field === "@hostname") &&
  (operator === "CLUSTER" || operator === "IS" || (operator === "LIKE" && literalHostPattern.test(value)));

const selectsHosts = ({ operator }: Constraint): boolean =>
  operator === "CLUSTER" || operator === "IS" || operator === "LIKE" || operator === "UNLIKE";

/**
 * True if constraints tie the app to one host. A constraint on an attribute or a pattern may match many hosts, so it
 * counts only for an app with a single instance. That way, a replicated service that is confined to a rack keeps its
 * rolling upgrades.
 */
const isPinnedByConstraint = ({ constraints, instances }: VolumeSpec): boolean =>
  constraints.some(instances <= 1 ? selectsHosts : namesOneHost);

export const isOnePerHost = ({ constraints }: Pick<AppSpec, "constraints">): boolean =>
  constraints.some(
    ({ field, operator, value }) =>
      (field === "hostname" || field === "@hostname") &&
      (operator === "UNIQUE" || (operator === "MAX_PER" && value === "1")),
  );

/** True for replicas that are meant to use each agent's own paths, such as log shippers. */
function isSpread(app: VolumeSpec & Partial<Pick<AppSpec, "requirePorts">>): boolean {
  const isLimit = ({ operator }: Constraint): boolean => operator === "UNIQUE" || operator === "MAX_PER";
  if (app.instances <= 1) return false;
  if (isComposeService(app))
    return app.constraints.some((one) => isLimit(one) && /^@?hostname$/.test(one.field));
  const hasFixedPort =
    app.requirePorts === true || app.container?.portMappings?.some(({ hostPort }) => hostPort) === true;
  return hasFixedPort || app.constraints.some((one) => isLimit(one) || one.operator === "GROUP_BY");
}

/** True if placement keeps the app on the agent that has its host paths. Persistent volumes place an app themselves. */
export const followsHostPaths = (app: VolumeSpec): boolean =>
  app.labels[pinLabel] !== "false" && !isSpread(app) && !isResident(app);

/** Returns the absolute paths on the agent in which the app keeps data. */
export const hostDataPathsOf = (app: Pick<AppSpec, "container">): readonly string[] =>
  dataMountsOf(app).flatMap(({ kind, source }) => (kind === "host" && source.startsWith("/") ? source : []));

/**
 * True if all instances write to the same host path: placement keeps them on one agent, or a label declares the path to
 * be the same on every agent.
 */
const staysWithHostData = (app: VolumeSpec): boolean =>
  hostDataPathsOf(app).length > 0 &&
  (followsHostPaths(app) ||
    app.labels[pinLabel] === "false" ||
    (isComposeService(app) && !isOnePerHost(app)));

export const isPinned = (app: VolumeSpec): boolean => isPinnedByConstraint(app) || staysWithHostData(app);

/** True if the app gets the stop-first strategy by default. A Compose service always sets its strategy. */
export const isStateful = (app: VolumeSpec): boolean =>
  unsharedVolumes(app).length > 0 ||
  (isPinnedByConstraint(app) && writableVolumes(app).length > 0) ||
  (app.instances <= 1 && !isComposeService(app) && !declaresSharing(app) && staysWithHostData(app));

export const allowsOverlap = ({ upgradeStrategy, instances }: VolumeSpec): boolean =>
  upgradeStrategy.minimumHealthCapacity > 0 ||
  Math.max(1, instances) * upgradeStrategy.maximumOverCapacity >= 1;

/** True if two instances of the app must never run on its group volumes at once. */
export const isSoleWriter = (app: VolumeSpec): boolean =>
  app.instances <= 1 && !allowsOverlap(app) && writesGroupVolume(app);

/** Whether an instance must have exited before its replacement may use the volumes. */
export const needsExclusiveVolumeAccess = (app: VolumeSpec): boolean =>
  (!allowsOverlap(app) && (isStateful(app) || staysWithHostData(app))) || isSoleWriter(app);

/** True if both apps write to the same directory, or one app writes to a subdirectory of the other's. */
export const sharesVolume = (a: VolumeSpec, b: VolumeSpec): boolean =>
  pathsOverlap(writableVolumes(a), writableVolumes(b));
