/**
 * The schema of a stored app definition. It checks types, because a wrong type in one app could break the processing of
 * all apps. It does not check values: they were validated when the app was posted, and a newer validation rule must not
 * cause a running app to be lost. Every field added later needs a default.
 */
import { z } from "zod";
import { isJsonObject } from "../../../base/data/json.ts";
import { type AppDefinition, constraintOperators, failureActions, restartPolicies } from "../model/app.ts";
import { applyUpdate } from "../model/app-update.ts";

const text = z.string();
const texts = z.array(text);
const number = z.number();
/** A mapping of strings. Avoids `z.record`, which copies the object and would drop a key named `__proto__`. */
const labels = z.custom<Record<string, string>>(
  (value) => isJsonObject(value) && Object.values(value).every((one) => typeof one === "string"),
  "expected a mapping of strings",
);

/**
 * An app version is an ISO 8601 timestamp with milliseconds. The format must be exact, because versions are compared as
 * strings and the next version is derived from the newest.
 */
export const versionSchema = z.iso.datetime({ precision: 3 });

const portShape = { protocol: text, name: text.optional(), labels };

/** Like `z.record`, but keeps the original object, so that a key named `__proto__` is not dropped. */
const recordOf = <T>(shape: z.ZodType<T>): z.ZodType<Record<string, T>> =>
  z.custom<Record<string, T>>(
    (value) => isJsonObject(value) && Object.values(value).every((one) => shape.safeParse(one).success),
  );

const secretUseShape = z.looseObject({ secret: text });
const mountShape = { containerPath: text, mode: z.enum(["RO", "RW"]) };
const volumeShape = z.union([
  z.looseObject({ ...mountShape, hostPath: text }),
  z.looseObject({ ...mountShape, persistent: z.looseObject({ type: z.literal("root"), size: number }) }),
  z.looseObject({
    ...mountShape,
    groupVolume: z.looseObject({ name: text, subPath: text.optional(), noCopy: z.literal(true).optional() }),
  }),
  z.looseObject({
    ...mountShape,
    external: z.looseObject({
      name: text,
      provider: z.literal("dvdi"),
      options: labels,
      size: number.optional(),
      shared: z.boolean(),
    }),
  }),
  z.looseObject({
    containerPath: text,
    secret: text,
    fileMode: text.optional(),
    owner: text.optional(),
    unpack: z.enum(["file", "directory"]).optional(),
  }),
]);

const containerShape = z.looseObject({
  type: z.enum(["DOCKER", "MESOS"]),
  docker: z
    .looseObject({
      image: text,
      forcePullImage: z.boolean(),
      privileged: z.boolean(),
      parameters: z.array(z.looseObject({ key: text, value: text })),
      mapsExposedPorts: z.boolean(),
      pullConfig: secretUseShape.optional(),
    })
    .optional(),
  volumes: z.array(volumeShape),
  portMappings: z
    .array(
      z.looseObject({
        ...portShape,
        containerPort: number,
        hostPort: number.optional(),
        servicePort: number,
        networkNames: texts,
      }),
    )
    .optional(),
});

const limitShape = z.union([number, z.literal("unlimited")]).optional();
const resourceLimitsShape = z.looseObject({ cpus: limitShape, mem: limitShape }).optional();

const healthCheckShape = z.looseObject({
  protocol: z.enum(["HTTP", "HTTPS", "TCP", "COMMAND", "MESOS_HTTP", "MESOS_HTTPS", "MESOS_TCP"]),
  path: text.optional(),
  portIndex: number.optional(),
  port: number.optional(),
  command: text.optional(),
  args: texts.optional(),
  gracePeriodSeconds: number,
  intervalSeconds: number,
  timeoutSeconds: number,
  maxConsecutiveFailures: number,
  delaySeconds: number,
  ignoreHttp1xx: z.boolean(),
});

const readinessCheckShape = z.looseObject({
  name: text,
  protocol: z.enum(["HTTP", "HTTPS"]),
  path: text,
  portName: text,
  intervalSeconds: number,
  timeoutSeconds: number,
  httpStatusCodesForReady: z.array(number),
  preserveLastResponse: z.boolean(),
});

const wholeShape = z.looseObject({
  id: text,
  version: versionSchema,
  lastScalingAt: versionSchema,
  lastConfigChangeAt: versionSchema,
  restartOf: versionSchema.optional(),
  givenUp: versionSchema.optional(),
  absentSince: versionSchema.optional(),
  ignoredVips: texts.optional(),
  cmd: text.optional(),
  args: texts.optional(),
  user: text.optional(),
  env: recordOf(z.union([text, secretUseShape])),
  secrets: recordOf(z.looseObject({ source: text })).optional(),
  internal: z.boolean().optional(),
  groupNetwork: z.boolean().optional(),
  preDeploy: z
    .looseObject({
      cmd: text.optional(),
      args: texts.optional(),
      timeoutSeconds: number,
      cpus: number.optional(),
      mem: number.optional(),
      resourceLimits: resourceLimitsShape,
    })
    .optional(),
  restartPolicy: z.enum(restartPolicies).optional(),
  runToCompletion: z.boolean().optional(),
  instances: z.int().min(0),
  autoscale: z
    .looseObject({
      min: number,
      max: number,
      cpus: number.optional(),
      requests: number.optional(),
      shrinkAfterSeconds: number,
    })
    .optional(),
  cpus: number,
  mem: number,
  resourceLimits: resourceLimitsShape,
  disk: number,
  gpus: number,
  executor: text,
  constraints: z.array(
    z.looseObject({
      field: text,
      operator: z.enum(constraintOperators),
      value: text.optional(),
    }),
  ),
  fetch: z.array(
    z.looseObject({
      uri: text,
      extract: z.boolean(),
      executable: z.boolean(),
      cache: z.boolean(),
      destPath: text.optional(),
    }),
  ),
  portDefinitions: z.array(z.looseObject({ ...portShape, port: number })),
  requirePorts: z.boolean(),
  networks: z.array(
    z.looseObject({
      mode: z.enum(["host", "container/bridge", "container"]),
      name: text.optional(),
      labels: labels.optional(),
    }),
  ),
  container: containerShape.optional(),
  healthChecks: z.array(healthCheckShape),
  readinessChecks: z.array(readinessCheckShape),
  upgradeStrategy: z.looseObject({
    minimumHealthCapacity: number,
    maximumOverCapacity: number,
    deadlineSeconds: number.optional(),
    maxFailures: number.optional(),
    onFailure: z.enum(failureActions).optional(),
    drainSeconds: number.optional(),
    canary: z.looseObject({ instances: number, holdSeconds: number.optional() }).optional(),
  }),
  labels,
  acceptedResourceRoles: texts.optional(),
  backoffSeconds: number,
  backoffFactor: number,
  maxLaunchDelaySeconds: number,
  dependencies: texts,
  killSelection: z.enum(["YOUNGEST_FIRST", "OLDEST_FIRST"]),
  unreachableStrategy: z.union([
    z.literal("disabled"),
    z.looseObject({ inactiveAfterSeconds: number, expungeAfterSeconds: number }),
  ]),
  taskKillGracePeriodSeconds: number.optional(),
  role: text.optional(),
});

const defaults = applyUpdate("/", undefined, {});

export const storedDefinitionSchema: z.ZodType<AppDefinition> = z.preprocess(
  (stored) => (typeof stored === "object" ? { ...defaults, id: undefined, ...stored } : stored),
  wholeShape,
);
