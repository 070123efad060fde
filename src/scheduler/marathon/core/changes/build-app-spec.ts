/** Builds an app's spec from the defaults, its former values and an update, and validates the result. */
import { invalidProxyLabels, labelProblems } from "../../../haproxy-bridge/label-problems.ts";
import { accessChangeWarning } from "../../model/access-change.ts";
import { invalidObject } from "../../model/api-error.ts";
import {
  type AppId,
  type AppSpec,
  driverOf,
  externalVolumesOf,
  isResident,
  portsOf,
} from "../../model/app.ts";
import {
  type AppUpdate,
  applyUpdate,
  becomesStatefulWithRollingDefault,
  ignoredPortWarnings,
} from "../../model/app-update.ts";
import { composeServiceOf, describeField } from "../../model/compose-keys.ts";
import { isPinned, stopFirst } from "../../model/host-volumes.ts";
import { withoutEchoedFields } from "../../model/parse/duplicate-fields.ts";
import { dependencyId } from "../../model/path-id.ts";
import { rejectUnavailableFeatures } from "../../model/validate/unavailable-features.ts";
import { validateApp } from "../../model/validate/validate-app.ts";
import { ineffectiveViolations } from "../../model/validate/validate-effect.ts";
import { violation, withPathPrefix } from "../../model/validate/violation.ts";
import type { Draft } from "../draft.ts";
import { networkSettingWarnings, requireRoutedNetwork } from "./check-network.ts";

export interface SpecInput {
  readonly id: AppId;
  /** Supplies the fields that the update omits. Without it, they get their defaults. */
  readonly base?: AppSpec;
  readonly update: AppUpdate;
  /** The group whose definition contains the app. */
  readonly group?: AppId;
  /** The app's position in the request. */
  readonly path?: string;
}

/** Stop checking labels after this many warnings. A response shows fewer anyway, and suggesting label names is slow. */
const maxWarnings = 100;

/**
 * True if the app gets a new volume in Docker's own directory, as its only copy of the data. A `shared` volume may be
 * meant as one for each host, and a `device` may be on the network.
 */
function addsLocalData(app: AppSpec, current: AppSpec | undefined): boolean {
  const known = externalVolumesOf(current ?? {}).map(({ external }) => external.name);
  return externalVolumesOf(app).some((volume) => {
    const { name, shared, options } = volume.external;
    const isPlain =
      driverOf(volume) === "local" &&
      options["dvdi/device"] === undefined &&
      options["dvdi/type"] === undefined;
    return isPlain && volume.mode === "RW" && !shared && !known.includes(name);
  });
}

/**
 * Applies an update to an app and validates the result. Throws ApiError 422. Fields that have no effect become warnings
 * on the draft.
 */
export function buildAppSpec(
  draft: Draft,
  { id, base, update: requested, group, path = "" }: SpecInput,
): AppSpec {
  const update = withoutEchoedFields(requested, draft.state.apps.get(id), path);
  const { role, defaultNetworkName } = draft.state.settings;
  const spec = withoutEchoedStrategy(draft, applyUpdate(id, base, update), path);
  const app = {
    ...spec,
    dependencies: spec.dependencies.map((one) => dependencyId(one, id, group)),
    networks: spec.networks.map((one) =>
      one.mode === "container" ? { ...one, name: one.name || defaultNetworkName } : one,
    ),
  };
  validateApp(app, path, draft.state.apps.get(id));
  const invalid = invalidProxyLabels(app.labels, draft.state.apps.get(id)?.labels);
  if (invalid.length > 0)
    throw invalidObject(invalid.map(({ label, problem }) => violation(`${path}/labels/${label}`, problem)));
  const ineffective = ineffectiveViolations(app, draft.state.apps.get(id), draft.state.versions.get(id));
  if (ineffective.length > 0) throw invalidObject(ineffective.map((one) => withPathPrefix(path, one)));
  if (app.role !== undefined && app.role !== role) {
    const sentence = `got ${app.role}, expected ${role}: Marathon supports only the role set by --mesos_role`;
    throw invalidObject([violation(`${path}/role`, sentence)]);
  }
  const current = draft.state.apps.get(id);
  const access = current && accessChangeWarning(id, current, app);
  if (access !== undefined) draft.warnings.push(access);
  draft.warnings.push(...ignoredPortWarnings(update, app, path));
  if (update.killSelection === "OLDEST_FIRST" && isResident(app))
    draft.warnings.push(
      `${path}/killSelection does not apply when scaling down: the instances on the newest volumes stop first`,
    );
  // With the type nfs or cifs, the local driver mounts network storage.
  const isLocal = externalVolumesOf(app).some(
    (volume) =>
      driverOf(volume) === "local" && !/^(?:nfs4?|cifs)$/.test(volume.external.options["dvdi/type"] ?? ""),
  );
  const pin =
    composeServiceOf(app) === undefined
      ? "use a persistent volume or a hostname constraint"
      : "remove its driver_opts, or pin the service with x-provision.constraints";
  if (update.container !== undefined && isLocal && !isPinned(app) && !isResident(app)) {
    const problem = `a local Docker volume stays on its host, so an instance on another host starts empty; ${pin}`;
    if (addsLocalData(app, current)) throw invalidObject([violation(`${path}/container/volumes`, problem)]);
    draft.warnings.push(`${describeField(app, path, "/container/volumes")}: ${problem}`);
  }
  const ports = portsOf(app);
  // Do not warn about labels if the request only scales the app.
  if (update.labels !== undefined || (base !== undefined && portsOf(base).length !== ports.length))
    for (const problem of draft.warnings.length < maxWarnings
      ? labelProblems({ labels: app.labels, ports })
      : [])
      draft.warnings.push(`${describeField(app, path, "/labels")}: ${problem}`);
  // Reject features that this cluster lacks, except when scaling to zero. An app restored from another cluster must
  // remain stoppable.
  const isStopping = base !== undefined && update.instances === 0;
  if (!isStopping) requireRoutedNetwork(draft.state, { app, update, path });
  if (draft.state.settings.isUpstreamMesos && !isStopping)
    rejectUnavailableFeatures(app, (field) => `${path}${field}`);
  draft.warnings.push(...networkSettingWarnings(draft.state, { app, update, path }));
  return app;
}

/**
 * Switches an app to the stop-first upgrade strategy if it gains a single-writer volume while it still has the default
 * strategy. A client that reads, edits and resends an app repeats that default without having chosen it.
 */
function withoutEchoedStrategy(draft: Draft, app: AppSpec, path: string): AppSpec {
  const current = draft.state.apps.get(app.id);
  if (current === undefined || !becomesStatefulWithRollingDefault(current, app)) return app;
  draft.warnings.push(
    `${path}/upgradeStrategy is changed to stop the old instance first, because ${app.id} now has a volume that allows only one writer; send the strategy again to allow overlap`,
  );
  return { ...app, upgradeStrategy: { ...app.upgradeStrategy, ...stopFirst } };
}
