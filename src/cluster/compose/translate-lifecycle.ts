/** Translates how a service starts, is checked, restarts and is replaced. Pure. */
import { compact } from "../../base/data/compact.ts";
import type { JsonObject } from "../../base/data/json.ts";
import { ownEntry } from "../../base/data/own-entry.ts";
import { isDatabaseApp } from "../../scheduler/databases.ts";
import { databaseAt, isInside, type PlannedMount } from "./plan-storage.ts";
import { replicasOf, runsToCompletion } from "./project.ts";
import type { ServiceContext } from "./translation.ts";

/** Long enough to pull a large image. It is added to the time that the health check allows. */
const startDeadlineSeconds = 300;
/** A migration may take long, and stopping it halfway is worse than waiting. */
const completionDeadlineSeconds = 3600;
const maxFailures = 3;
/** Docker never kills an unhealthy container, so Compose files often give slow starters no `start_period`. */
const minGraceSeconds = 120;
/**
 * Docker runs the first check after one interval. Ours runs at once, because an instance gets no traffic until it passes.
 * RabbitMQ's tools must wait: if they run before the server, they create its Erlang cookie as root, and it cannot start.
 */
const rabbitMqTool = /\brabbitmq(?:ctl|-diagnostics|-queues|-plugins)\b/;
/** The delay lengthens every restart, so a long interval does not count in full. */
const maxDelaySeconds = 30;

/**
 * Docker's delay doubles from 0.1 s to a minute. Marathon's begins at a whole second, so a smaller factor reaches the
 * minute after as many restarts.
 */
const backoff = { backoffFactor: 1.5, maxLaunchDelaySeconds: 60 } as const;

const unitSeconds: Readonly<Record<string, number>> = { h: 3600, m: 60, s: 1 };

/** Converts one of Go's durations, such as `1m30s`. Any part below a second counts as a second. */
export const secondsOf = (text: string | undefined): number | undefined =>
  text === undefined
    ? undefined
    : Math.ceil(
        [...text.matchAll(/([\d.]+)([^\d.]+)/g)].reduce(
          (sum, [, amount, unit = ""]) => sum + Number(amount) * (unitSeconds[unit] ?? 0.001),
          0,
        ),
      );

/** Merges the service's check with the image's, field by field, as Docker does. */
export function healthCheckOf({
  service,
  image,
}: ServiceContext): (JsonObject & { gracePeriodSeconds: number }) | undefined {
  const [own = {}, inherited] = [service.healthcheck, image?.healthcheck];
  const [form, ...words] = own.test?.length ? own.test : (inherited?.test ?? []);
  if (own.disable || form === undefined || form === "NONE") return undefined;
  const intervalSeconds = Math.ceil(secondsOf(own.interval) || inherited?.intervalSeconds || 30);
  const retries = own.retries || inherited?.retries || 3;
  const startSeconds = Math.ceil(secondsOf(own.start_period) || inherited?.startPeriodSeconds || 0);
  return {
    protocol: "COMMAND",
    command: form === "CMD" ? { args: words } : { value: words.join(" ") },
    delaySeconds: words.some((word) => rabbitMqTool.test(word))
      ? Math.min(intervalSeconds, maxDelaySeconds)
      : 0,
    gracePeriodSeconds: Math.max(minGraceSeconds, startSeconds + intervalSeconds * retries),
    intervalSeconds,
    timeoutSeconds: Math.ceil(secondsOf(own.timeout) || inherited?.timeoutSeconds || 30),
    maxConsecutiveFailures: retries,
  };
}

const policies: Readonly<Record<string, string>> = {
  always: "always",
  "unless-stopped": "always",
  any: "always",
  "on-failure": "on-failure",
  no: "never",
  none: "never",
  false: "never",
};

export function restartFieldsOf({ project, name, service, warn, reject }: ServiceContext): JsonObject {
  const { mode = "replicated", restart_policy } = service.deploy ?? {};
  if (!["replicated", "replicated-job"].includes(mode))
    reject(
      "deploy.mode",
      `${mode} is unsupported; set deploy.replicas and deploy.placement.max_replicas_per_node: 1`,
    );
  const key = restart_policy?.condition === undefined ? "restart" : "deploy.restart_policy.condition";
  const [given = "", attempts] = (restart_policy?.condition ?? service.restart ?? "on-failure").split(":");
  const restartPolicy = ownEntry(policies, given) ?? "on-failure";
  if (!Object.hasOwn(policies, given))
    reject(
      key,
      `unknown policy "${given}"; use always, on-failure or ${key === "restart" ? '"no"' : "none"}`,
    );
  if (attempts !== undefined)
    warn(key, "the number of attempts is ignored: restarts continue, with growing delays");
  if (!runsToCompletion(project.model, name)) return { restartPolicy, ...backoff };
  if (restartPolicy === "always")
    warn(key, "treated as on-failure, because the deployment waits for this service to complete");
  return {
    restartPolicy: restartPolicy === "never" ? "never" : "on-failure",
    runToCompletion: true,
    ...backoff,
  };
}

/** Identifies the storage that a mount writes to. Undefined if it holds no lasting data. */
function writtenBy({ mount, source }: PlannedMount): string | undefined {
  if (mount.read_only) return undefined;
  if (source.kind === "volume") return `volume ${source.name}/${source.subPath ?? ""}`;
  if (source.kind === "driver") return `driver ${source.name}`;
  return source.kind === "host" && !/\.sock$|^\/(?:dev|proc|sys|run|var\/run)(?:\/|$)/.test(source.path)
    ? source.path
    : undefined;
}

/** True if the service may be a database, whose files two instances must not write at once. */
export function ownsData(
  context: ServiceContext,
  storage: ReadonlyMap<string, readonly PlannedMount[]>,
): boolean {
  const { project, name, service, image, isBuilt } = context;
  const shared = [...storage]
    .filter(([other]) => other !== name && !runsToCompletion(project.model, other))
    .filter(([other]) => replicasOf(project.model.services[other] ?? {}) > 0)
    .flatMap(([, mounts]) => mounts.map(writtenBy));
  // A backup service that mounts a database's volume without :ro does not make a second database safe.
  const isOwn = ({ mount }: PlannedMount): boolean =>
    databaseAt(context, mount.target) !== undefined ||
    (!isBuilt &&
      image?.volumes.some((path) => isInside(path, mount.target) || isInside(mount.target, path)) === true);
  const written = (storage.get(name) ?? []).filter((one) => writtenBy(one) !== undefined);
  return replicasOf(service) <= 1 && written.some((one) => isOwn(one) || !shared.includes(writtenBy(one)));
}

/** `exclusive` names what keeps two instances from running side by side by default. */
export function upgradeStrategyOf(context: ServiceContext, exclusive: string | undefined): JsonObject {
  const { project, name, service, settings, warn, reject } = context;
  const { order, failure_action = "rollback" } = service.deploy?.update_config ?? {};
  const isStopFirst = order === undefined ? exclusive !== undefined : order === "stop-first";
  if (failure_action === "continue")
    warn("deploy.update_config.failure_action", "continue is treated as pause");
  else if (failure_action !== "rollback" && failure_action !== "pause")
    reject(
      "deploy.update_config.failure_action",
      `unknown action "${failure_action}"; use rollback or pause`,
    );
  const { canary } = settings;
  if (canary !== undefined && isStopFirst)
    reject(
      "x-provision.canary",
      `a canary runs beside the old instance, but the service stops first because of ${order ? "its update order" : exclusive}; if two instances can run at once, set deploy.update_config.order: start-first`,
    );
  const neededSeconds = runsToCompletion(project.model, name)
    ? completionDeadlineSeconds
    : startDeadlineSeconds + (healthCheckOf(context)?.gracePeriodSeconds ?? 0);
  return compact<JsonObject>({
    minimumHealthCapacity: isStopFirst ? 0 : 1,
    maximumOverCapacity: isStopFirst ? 0 : 1,
    deadlineSeconds: settings.deadline ?? neededSeconds,
    // A database's container retries its login itself, and a failed init script must not run again unasked.
    maxFailures: isDatabaseApp({ labels: settings.labels ?? {} }) ? 1 : maxFailures,
    onFailure: failure_action === "rollback" ? undefined : "hold",
    drainSeconds: settings.drain,
    canary:
      canary && !isStopFirst
        ? compact<JsonObject>({ instances: canary.instances, holdSeconds: canary.hold })
        : undefined,
  });
}
