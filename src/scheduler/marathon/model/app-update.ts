/** An app as a client sent it. Every field is optional, and ports are still in the form that the client used. */

import { isDeepStrictEqual } from "node:util";
import { compact } from "../../../base/data/compact.ts";
import type {
  AppSpec,
  Container,
  FetchUri,
  PortDefinition,
  PortMapping,
  PreDeploy,
  UpgradeStrategy,
  Version,
} from "./app.ts";
import { isResident, isSingleInstance, noNetwork, usesHostNetwork } from "./app.ts";
import { appDefaults } from "./app-defaults.ts";
import type { Autoscale } from "./autoscale.ts";
import { usesGroupVolumes, writesGroupVolume } from "./group-volumes.ts";
import { isStateful, stopFirst } from "./host-volumes.ts";

export interface AppUpdate extends Partial<Omit<AppSpec, "upgradeStrategy" | "preDeploy" | "autoscale">> {
  /** Null turns autoscaling off. Clients write `{}` for that. */
  readonly autoscale?: Autoscale | null;
  /** Null removes the pre-deploy job. Clients write `{}` for that. */
  readonly preDeploy?: PreDeploy | null;
  /** May omit `minimumHealthCapacity` and `maximumOverCapacity`, whose defaults depend on the resulting app. */
  readonly upgradeStrategy?: Partial<UpgradeStrategy>;
  /** The legacy list of service ports. */
  readonly ports?: readonly number[];
  /** The legacy list of files. Set only if it differs from `fetch`. */
  readonly uris?: readonly FetchUri[];
  /** The version to roll back to. May be combined only with `id`. */
  readonly version?: Version;
}

/** Returns the app with the update applied. Without `base`, starts from the defaults. IDs must already be absolute. */
export function applyUpdate(id: string, base: AppSpec | undefined, update: AppUpdate): AppSpec {
  const {
    ports: _ports,
    uris: _uris,
    version: _version,
    upgradeStrategy,
    preDeploy = base?.preDeploy,
    autoscale = base?.autoscale,
    ...rest
  } = update;
  const provided = compact<Partial<AppSpec>>(rest);
  const requestedNetworks = update.networks ?? base?.networks ?? [];
  const networks = requestedNetworks.length === 0 ? [{ mode: "host" as const }] : requestedNetworks;
  const onHost = usesHostNetwork({ networks });
  const {
    secrets = {},
    resourceLimits = {},
    preDeploy: _replaced,
    autoscale: _former,
    restartPolicy,
    runToCompletion,
    groupNetwork,
    ...changed
  } = { ...appDefaults, ...base, ...withoutOpposite(base, provided) };
  const merged = {
    ...changed,
    ...(Object.keys(secrets).length > 0 && { secrets }),
    ...(Object.keys(resourceLimits).length > 0 && { resourceLimits }),
    ...(preDeploy && { preDeploy }),
    ...(autoscale && { autoscale }),
    // Defaults are dropped, so that stating one is not a change.
    ...(restartPolicy && (restartPolicy !== "always" || runToCompletion) && { restartPolicy }),
    ...(runToCompletion && { runToCompletion }),
    ...(groupNetwork && { groupNetwork }),
    // Forms and templates send an empty string to mean the image's own command.
    cmd: changed.cmd === "" && changed.container?.docker !== undefined ? undefined : changed.cmd,
    id,
    networks,
    container: onHost
      ? withoutMappings(update.container ?? base?.container)
      : containerWithMappings(base, update, networks),
    portDefinitions: onHost ? hostPorts(base, update) : [],
  };
  if (isResident(merged)) return withResidentDefaults(merged, base, update);
  const app = { ...merged, upgradeStrategy: strategyOf(merged, base, upgradeStrategy) };
  return usesGroupVolumes(app) ? withGroupVolumeDefaults(app, base, update) : app;
}

/**
 * Makes an app with group volumes wait for its host. A single instance that starts to write to one may be a database, so
 * it stops before its replacement starts, unless the user has chosen capacities or a canary.
 */
function withGroupVolumeDefaults(app: AppSpec, base: AppSpec | undefined, update: AppUpdate): AppSpec {
  const { minimumHealthCapacity, maximumOverCapacity } = update.upgradeStrategy ?? {};
  const isChosen = (minimumHealthCapacity ?? maximumOverCapacity ?? app.upgradeStrategy.canary) !== undefined;
  const isDefault =
    update.upgradeStrategy !== undefined || (hasRollingDefault(app) && !writesGroupVolume(base ?? {}));
  const stopsFirst = !isChosen && isDefault && app.instances <= 1 && writesGroupVolume(app);
  const isEchoed = isDeepStrictEqual(update.unreachableStrategy, base?.unreachableStrategy);
  return {
    ...app,
    upgradeStrategy: { ...app.upgradeStrategy, ...(stopsFirst && stopFirst) },
    unreachableStrategy: (isEchoed ? undefined : update.unreachableStrategy) ?? "disabled",
  };
}

const residentCapacities = { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 } as const;

/**
 * Applies the default upgrade and unreachable strategies for an app with persistent volumes. An app that gets its first
 * volume drops its former strategies, even if the client sends them back unchanged.
 */
function withResidentDefaults(app: AppSpec, base: AppSpec | undefined, update: AppUpdate): AppSpec {
  const capacities = isSingleInstance(app) ? stopFirst : residentCapacities;
  const before = base === undefined || isResident(base) ? undefined : base;
  const changed = <Key extends "upgradeStrategy" | "unreachableStrategy">(
    key: Key,
  ): AppUpdate[Key] | undefined => (isDeepStrictEqual(update[key], before?.[key]) ? undefined : update[key]);
  const inherited =
    before === undefined ? base?.upgradeStrategy : { ...before.upgradeStrategy, ...capacities };
  return {
    ...app,
    upgradeStrategy: { ...capacities, ...(changed("upgradeStrategy") ?? inherited) },
    unreachableStrategy: changed("unreachableStrategy") ?? "disabled",
  };
}

function strategyOf(
  app: AppSpec,
  base: AppSpec | undefined,
  given: AppUpdate["upgradeStrategy"],
): UpgradeStrategy {
  if (given !== undefined)
    return { ...(isStateful(app) ? stopFirst : appDefaults.upgradeStrategy), ...given };
  return isSingleInstance(app) || becomesStatefulWithRollingDefault(base, app)
    ? { ...app.upgradeStrategy, ...stopFirst }
    : app.upgradeStrategy;
}

const hasRollingDefault = ({ upgradeStrategy }: AppSpec): boolean =>
  upgradeStrategy.minimumHealthCapacity === appDefaults.upgradeStrategy.minimumHealthCapacity &&
  upgradeStrategy.maximumOverCapacity === appDefaults.upgradeStrategy.maximumOverCapacity;

/**
 * True if a change makes the app stateful while it still has the default rolling upgrade strategy. A change of only the
 * instance count never counts.
 */
export const becomesStatefulWithRollingDefault = (before: AppSpec | undefined, after: AppSpec): boolean =>
  hasRollingDefault(after) &&
  isStateful(after) &&
  (before === undefined ||
    (hasRollingDefault(before) && !isStateful({ ...before, instances: after.instances })));

/** `cmd` and `args` are mutually exclusive, so setting one clears the other. */
function withoutOpposite(base: AppSpec | undefined, provided: Partial<AppSpec>): Partial<AppSpec> {
  if (provided.cmd !== undefined && provided.args === undefined && base?.args !== undefined)
    return { ...provided, args: undefined };
  if (provided.args !== undefined && provided.cmd === undefined && base?.cmd !== undefined)
    return { ...provided, cmd: undefined };
  return provided;
}

const definitionOf = (port: number, index: number): PortDefinition => ({
  port,
  protocol: "tcp",
  ...(index === 0 ? { name: "default" } : {}),
  labels: {},
});

/** Returns the update's ports from either `portDefinitions` or `ports`. */
function definitionsOf({ portDefinitions, ports }: AppUpdate): readonly PortDefinition[] | undefined {
  return portDefinitions ?? ports?.map(definitionOf);
}

function hostPorts(base: AppSpec | undefined, update: AppUpdate): readonly PortDefinition[] {
  if (update.portDefinitions !== undefined) return update.portDefinitions;
  // An app that had its own network has no port definitions to keep.
  const before = base !== undefined && usesHostNetwork(base) ? base.portDefinitions : undefined;
  if (update.ports === undefined) return before ?? [definitionOf(0, 0)];
  return update.ports.map((port, index) => {
    const same = before?.[index];
    return same?.port === port && port !== 0 ? same : definitionOf(port, index);
  });
}

/** Returns the container of an app with its own network. It may exist only to map ports. */
function containerWithMappings(
  base: AppSpec | undefined,
  update: AppUpdate,
  networks: AppSpec["networks"],
): Container {
  const container: Container = update.container ?? base?.container ?? { type: "MESOS", volumes: [] };
  const isBridge = networks.some(({ mode }) => mode === "container/bridge");
  const portMappings = mappingsOf(base, update, container, networks).map((mapping) =>
    isBridge ? { ...mapping, hostPort: mapping.hostPort ?? 0 } : mapping,
  );
  return { ...container, portMappings };
}

function mappingsOf(
  base: AppSpec | undefined,
  update: AppUpdate,
  container: Container,
  networks: AppSpec["networks"],
): readonly PortMapping[] {
  const found = definitionsOf(update);
  // Clients send an empty port list for apps on any network. Only an empty `portMappings` removes the mappings.
  const provided = found?.length === 0 ? undefined : found;
  const own = update.container?.portMappings;
  // Requested ports beyond the mappings are mapped too.
  if (own !== undefined) return [...own, ...(provided ?? []).slice(own.length).map(mappingOf)];
  if (provided === undefined && container.portMappings !== undefined) return container.portMappings;
  if (provided === undefined && networks.some(({ name }) => name === noNetwork.name)) return [];
  const before = base?.container?.portMappings ?? [];
  return (provided ?? [definitionOf(0, 0)]).map((definition, index) => {
    const same = before[index];
    return same === undefined
      ? mappingOf(definition)
      : { ...same, servicePort: definition.port || same.servicePort };
  });
}

const mappingOf = ({ port, ...rest }: PortDefinition): PortMapping => ({
  containerPort: 0,
  hostPort: 0,
  servicePort: port,
  ...rest,
  networkNames: [],
});

function withoutMappings(container: Container | undefined): Container | undefined {
  if (container?.portMappings === undefined) return container;
  const { portMappings: _gone, ...rest } = container;
  return rest;
}

/** Returns warnings for port fields of the update that have no effect on the resulting app. */
export function ignoredPortWarnings(update: AppUpdate, app: AppSpec, path: string): readonly string[] {
  const mappings = update.container?.portMappings ?? [];
  if (usesHostNetwork(app)) {
    return mappings.length === 0
      ? []
      : [
          `${path}/container/portMappings has no effect with host networking: set networks to [{"mode": "container/bridge"}]`,
        ];
  }
  if (mappings.length > 0 && app.networks.some(({ name }) => name === noNetwork.name))
    return [`${path}/container/portMappings has no effect without a network: use "BRIDGE" instead of "NONE"`];
  const provided = definitionsOf(update)?.slice(0, mappings.length) ?? [];
  const isIgnored = provided.some(({ port }, index) => port !== 0 && port !== mappings[index]?.servicePort);
  return isIgnored ? [`${path}/ports has no effect when container.portMappings is set`] : [];
}
