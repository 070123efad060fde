/** Validates a parsed app. Each rule reports a path and, where one exists, upstream Marathon's message. */

import { isDeepStrictEqual } from "node:util";
import { invalidObject, type Violation } from "../api-error.ts";
import { type AppSpec, isSingleInstance, needsRestart, portsOf, usesHostNetwork } from "../app.ts";
import { backupLabelViolations } from "../backup-labels.ts";
import { idErrors, invalidIdMessage, isValidSegment, segmentsOf } from "../path-id.ts";
import { resourceLimitViolations } from "../resource-limits.ts";
import { max32Bits, maxAmount, maxArgumentBytes, maxPort, maxWaitSeconds, rangeErrors } from "./bounds.ts";
import { autoscaleViolations } from "./validate-autoscale.ts";
import { canaryViolations } from "./validate-canary.ts";
import { checkAndConstraintViolations } from "./validate-checks.ts";
import { containerViolations } from "./validate-container.ts";
import {
  groupNetworkViolations,
  internalPortViolations,
  serviceLabelViolations,
} from "./validate-group-network.ts";
import { restartPolicyViolations } from "./validate-restart-policy.ts";
import { secretViolations } from "./validate-secrets.ts";
import { hasDuplicateValues, violation, violations, withPathPrefix } from "./violation.ts";

/**
 * Throws ApiError 422 with all violations of an app. `path` is the app's position in the request. An app that differs
 * from `stored` only in its instance count may keep the stored violations, because an earlier release accepted them.
 */
export function validateApp(app: AppSpec, path = "", stored?: AppSpec): void {
  const all = appViolations(app);
  const accepted =
    all.length > 0 && stored !== undefined && isScaled(stored, app) ? appViolations(stored) : [];
  const found = all.filter((one) => !accepted.some((other) => isDeepStrictEqual(one, other)));
  if (found.length > 0) throw invalidObject(found.map((one) => withPathPrefix(path, one)));
}

const isScaled = (stored: AppSpec, app: AppSpec): boolean => !needsRestart(stored, app, true);

export function appViolations(app: AppSpec): readonly Violation[] {
  return [
    ...violations("/id", idErrors(app.id)),
    ...amountViolations(app),
    ...resourceLimitViolations(app),
    ...sizeViolations(app),
    ...lengthViolations(app),
    ...commandViolations(app),
    ...environmentViolations(app),
    ...secretViolations(app),
    ...preDeployViolations(app).map((one) => withPathPrefix("/preDeploy", one)),
    ...containerViolations(app),
    ...portViolations(app),
    ...internalPortViolations(app, portsPath(app)),
    ...groupNetworkViolations(app),
    ...serviceLabelViolations(app),
    ...checkAndConstraintViolations(app),
    ...strategyViolations(app),
    ...canaryViolations(app),
    ...autoscaleViolations(app),
    ...restartPolicyViolations(app),
    ...backupLabelViolations(app),
    ...otherViolations(app),
  ];
}

const amounts = {
  instances: [0, max32Bits],
  cpus: [0, maxAmount],
  mem: [0, maxAmount],
  disk: [0, maxAmount],
  gpus: [0, max32Bits],
  backoffSeconds: [0, max32Bits],
  backoffFactor: [1, maxAmount],
  maxLaunchDelaySeconds: [0, max32Bits],
  taskKillGracePeriodSeconds: [0, maxWaitSeconds],
} as const satisfies Partial<Record<keyof AppSpec, readonly [number, number]>>;

function amountViolations(app: AppSpec): readonly Violation[] {
  const keys = Object.keys(amounts) as (keyof typeof amounts)[];
  const found = keys.flatMap((key) => {
    const [min, max] = amounts[key];
    return violations(`/${key}`, rangeErrors(app[key] ?? min, min, max));
  });
  if (app.gpus > 0 && app.container?.docker !== undefined)
    found.push(violation("/", "GPU resources only work with the Mesos containerizer"));
  if (isSingleInstance(app) && app.instances > 1)
    found.push(violation("/", "Single instance app may only have one instance"));
  return found;
}

/** Maximum lengths of the lists that are evaluated repeatedly for each instance. That evaluation blocks all other apps. */
const maxLengths = { constraints: 100, dependencies: 1_000, healthChecks: 10 } as const;
const maxPorts = 1_000;

function lengthViolations(app: AppSpec): readonly Violation[] {
  const found = (["constraints", "dependencies", "healthChecks"] as const).flatMap((key) =>
    violations(`/${key}`, rangeErrors(app[key].length, 0, maxLengths[key])),
  );
  return [...found, ...violations(portsPath(app), rangeErrors(portsOf(app).length, 0, maxPorts))];
}

const portsPath = (app: AppSpec): string =>
  usesHostNetwork(app) ? "/portDefinitions" : "/container/portMappings";

const smallDefinitionBytes = 16 * 1024;
const maxBytesInAll = 256 * 1024 * 1024;

/**
 * Limits the instance count of an app with a large definition. Each task has its own copy of the definition, and one
 * agent may have to hold all the copies in memory and on disk.
 */
function sizeViolations(app: AppSpec): readonly Violation[] {
  const bytes = Buffer.byteLength(JSON.stringify(app));
  if (bytes <= smallDefinitionBytes) return [];
  const maxInstances = Math.floor(maxBytesInAll / bytes);
  const error = `got ${app.instances}, expected ${maxInstances} or less for a definition of ${bytes} bytes`;
  return violations("/instances", app.instances <= maxInstances ? [] : [`${error}: fetch a file instead`]);
}

const isTooLong = (text: string): boolean => Buffer.byteLength(text) > maxArgumentBytes;
const tooLong = `longer than the Linux limit of ${maxArgumentBytes} bytes: fetch a file instead`;

function commandViolations({ cmd, args, container }: AppSpec): readonly Violation[] {
  if (cmd?.trim() === "") return [violation("/cmd", "must not be an empty string")];
  const found = (args ?? []).flatMap((arg, index) =>
    violations(`/args(${index})`, isTooLong(arg) ? [tooLong] : []),
  );
  if (isTooLong(cmd ?? "")) found.push(violation("/cmd", tooLong));
  const hasArgs = args !== undefined && args.length > 0;
  const hasImage = container?.docker !== undefined;
  // An image's ENTRYPOINT may accept an empty argument.
  if (args?.[0] === "" && !hasImage)
    found.push(violation("/args(0)", "must not be empty: it names the program"));
  if ((cmd !== undefined) !== hasArgs || (cmd === undefined && hasImage)) return found;
  const sentence = "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.";
  return [...found, violation("/", sentence)];
}

function preDeployViolations(app: AppSpec): readonly Violation[] {
  if (app.preDeploy === undefined) return [];
  const { cmd, args, timeoutSeconds, cpus, mem, resourceLimits } = app.preDeploy;
  if ((cmd === undefined) === (args === undefined)) return [violation("/", "must have either cmd or args")];
  return [
    ...commandViolations({ ...app, cmd, args }),
    ...violations("/timeoutSeconds", rangeErrors(timeoutSeconds, 1, maxWaitSeconds)),
    ...violations("/cpus", rangeErrors(cpus ?? 0, 0, maxAmount)),
    ...violations("/mem", rangeErrors(mem ?? 0, 0, maxAmount)),
    ...resourceLimitViolations({ cpus: cpus ?? app.cpus, mem: mem ?? app.mem, resourceLimits }),
  ];
}

const maxNameChars = 254;

function environmentViolations({ env }: AppSpec): readonly Violation[] {
  return Object.entries(env).flatMap(([name, value]) => {
    if (name === "") return [violation("/env", "must not be empty")];
    if (name.length > maxNameChars)
      return [violation("/env", `variable name must be ${maxNameChars} chars or less`)];
    if (name.includes("=")) return [violation("/env", `'${name}' is not a valid environment variable name`)];
    return violations(
      `/env/${name}`,
      typeof value === "string" && isTooLong(`${name}=${value}`) ? [tooLong] : [],
    );
  });
}

const protocols: readonly string[] = ["tcp", "udp", "udp,tcp", "tcp,udp"];

function portViolations(app: AppSpec): readonly Violation[] {
  const onHost = usesHostNetwork(app);
  const list = portsPath(app);
  const field = onHost ? "port" : "servicePort";
  const ports = portsOf(app);
  const found = ports.flatMap(({ servicePort, protocol }, index) => [
    ...violations(`${list}(${index})/${field}`, portErrors(servicePort)),
    ...violations(
      `${list}(${index})/protocol`,
      protocols.includes(protocol) ? [] : ["is not one of (tcp,udp,udp,tcp)"],
    ),
  ]);
  if (hasDuplicateValues(ports.flatMap(({ name }) => name ?? [])))
    found.push(violation(list, "Port names must be unique."));
  const fixed = onHost ? app.portDefinitions.map(({ port }) => port).filter((port) => port !== 0) : [];
  if (hasDuplicateValues(fixed)) found.push(violation(list, "Ports must be unique."));
  return found;
}

const portErrors = (port: number): readonly string[] =>
  port >= 0 && port <= maxPort ? [] : [`got ${port}, expected between 0 and ${maxPort}`];

const between = (value: number): readonly string[] =>
  value >= 0 && value <= 1 ? [] : [`got ${value}, expected between 0.0 and 1.0`];
const none = (value: number): readonly string[] => (value === 0 ? [] : [`got ${value}, expected 0.0`]);

function strategyViolations(app: AppSpec): readonly Violation[] {
  const errorsOf = isSingleInstance(app) ? none : between;
  const found = (["minimumHealthCapacity", "maximumOverCapacity"] as const).flatMap((key) =>
    violations(`/upgradeStrategy/${key}`, errorsOf(app.upgradeStrategy[key])),
  );
  for (const key of ["deadlineSeconds", "maxFailures"] as const)
    found.push(
      ...violations(`/upgradeStrategy/${key}`, rangeErrors(app.upgradeStrategy[key] ?? 0, 0, max32Bits)),
    );
  const { drainSeconds = 0 } = app.upgradeStrategy;
  found.push(...violations("/upgradeStrategy/drainSeconds", rangeErrors(drainSeconds, 0, maxWaitSeconds)));
  if (app.unreachableStrategy === "disabled") return found;
  const { inactiveAfterSeconds: inactive, expungeAfterSeconds: expunge } = app.unreachableStrategy;
  const path = "/unreachableStrategy";
  const order = "inactiveAfterSeconds must be less or equal to expungeAfterSeconds";
  return [
    ...found,
    ...violations(`${path}/inactiveAfterSeconds`, rangeErrors(inactive, 0, max32Bits)),
    ...violations(`${path}/expungeAfterSeconds`, rangeErrors(expunge, 0, max32Bits)),
    ...violations(path, expunge < inactive ? [order] : []),
  ];
}

function otherViolations(app: AppSpec): readonly Violation[] {
  const { executor } = app;
  const custom = `custom executors are not supported: got '${executor}'`;
  return [
    ...violations("/executor", executor === "" || executor === "//cmd" ? [] : [custom]),
    ...app.dependencies.flatMap((id, index) => {
      const fits = segmentsOf(id).every((part) => isValidSegment(part));
      return violations(`/dependencies(${index})`, fits ? [] : [invalidIdMessage]);
    }),
    ...app.fetch.flatMap(({ uri, destPath }, index) => [
      ...violations(`/fetch(${index})/uri`, uriErrors(uri)),
      ...violations(`/fetch(${index})/destPath`, destinationErrors(destPath)),
    ]),
  ];
}

/** Matches what Java's URI parser rejects. */
const notInUris = /[\s\p{Cc}"<>\\^`{|}]|%(?![\da-f]{2})/iu;

function uriErrors(uri: string): readonly string[] {
  if (uri === "" || notInUris.test(uri)) return ["URI has invalid syntax."];
  const scheme = /^(\w[\w+.-]*):\/\//.exec(uri)?.[1];
  return scheme === undefined || /^(https?|file)$/i.test(scheme)
    ? []
    : [`the ${scheme} scheme is not supported: use http, https or file, or download it in cmd`];
}

const destinationErrors = (path: string | undefined): readonly string[] =>
  path !== undefined && (path === "" || path.startsWith("/") || path.split("/").includes(".."))
    ? ["must be a path inside the sandbox"]
    : [];
