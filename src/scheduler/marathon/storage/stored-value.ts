/**
 * Schemas of all stored values except app definitions. They check the fields that decisions depend on, so that a
 * corrupt node is reported instead of yielding a partial app or instance. Fields from newer releases are kept.
 */

import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import { accessDeniedMessage, type StoredValue } from "../../store.ts";
import { failureActions } from "../model/app.ts";
import { canaryPhases } from "../model/canary.ts";
import { appOfInstance } from "../model/instance.ts";
import { previewRecordSchema } from "../model/preview.ts";
import { amountNames, volumeStatuses } from "../model/reservation.ts";
import { versionSchema } from "./stored-definition.ts";

const text = z.string();
/** Milliseconds since the epoch, within the range of `Date`. */
const date = z.number().min(0).max(8.64e15);

export const storedFrameworkSchema = z.looseObject({ id: text });
export const versionPointerSchema = z.looseObject({ version: versionSchema });
export const unreleasedSchema = z.looseObject({ versions: z.array(versionSchema) });
export const scalingsSchema = z.looseObject({
  decisions: z.array(z.looseObject({ at: text, from: z.number(), to: z.number(), reason: text })),
});
export const callbacksSchema = z.looseObject({ urls: z.array(z.url({ protocol: /^https?$/ })) });
export const storedGroupSchema = z.looseObject({
  id: text,
  dependencies: z.array(text),
  version: text,
  earlier: z.array(z.looseObject({ until: text, dependencies: z.array(text) })).optional(),
});
const storedReleaseSchema = z.looseObject({
  id: z.number(),
  version: versionSchema,
  apps: z.record(text, z.looseObject({ version: versionSchema, instances: z.number() })),
  changes: z.array(z.looseObject({ appId: text, before: versionSchema.optional() })),
  variables: text.optional(),
  changedVariables: z.array(text).optional(),
});
export const storedProjectSchema = z.looseObject({
  format: z.literal([1, 2]),
  name: text.optional(),
  marks: z.array(text).optional(),
  variables: text.optional(),
  hostPaths: z.array(z.looseObject({ app: text, host: text, paths: z.array(text), isWriter: z.boolean() })),
  releases: z.array(storedReleaseSchema).optional(),
  keptImages: z.number().optional(),
  preview: previewRecordSchema.optional(),
});
export const storedInstanceSchema = z
  .looseObject({
    id: text,
    appId: text,
    version: text,
    configVersion: text,
    agentId: text,
    host: text,
    attributes: z.record(text, text),
    hostPorts: z.array(z.number().nullable()),
    role: text,
    frameworkId: text.optional(),
    reservationId: text.optional(),
    volumeIds: z.array(text).optional(),
    condition: z.enum(["launching", "staging", "starting", "running", "killing", "unreachable"]),
    goal: z.enum(["running", "stopped"]),
    isToBeReplaced: z.boolean().optional(),
    replaces: text.optional(),
    isInitializing: z.boolean().optional(),
    checkMark: z.string().optional(),
    runningMark: z.number().optional(),
    stagedAt: date,
    startedAt: date.optional(),
    unreachableSince: date.optional(),
    ipAddresses: z.array(text).optional(),
  })
  .refine(({ id, appId }) => appOfInstance(id) === appId, {
    error: "does not match the instance ID",
    path: ["appId"],
  });
export const storedExitSchema = z.looseObject({
  id: text,
  appId: text,
  version: text,
  configVersion: text,
  agentId: text,
  host: text,
  isCompleted: z.boolean(),
  message: text,
  at: date,
  appInstances: z.int(),
});
export const storedReservationSchema = z.looseObject({
  id: text,
  appId: text,
  ordinal: z.int(),
  agentId: text,
  host: text,
  attributes: z.record(text, text),
  volumes: z.array(
    z.looseObject({
      id: text,
      containerPath: text,
      sizeMb: z.number(),
      status: z.enum(volumeStatuses),
      replacedAt: date.optional(),
    }),
  ),
  reserved: z.record(z.enum(amountNames), z.number()).optional(),
  goneAgentId: text.optional(),
});
const failureShape = {
  app: text,
  reason: text,
  instance: z.looseObject({ id: text, agentId: text, host: text }).optional(),
};
const countsShape = z.looseObject({ responses: z.number(), serverErrors: z.number() });
const canaryShape = z.looseObject({
  stableVersion: text,
  phase: z.enum(canaryPhases),
  heldMs: z.number(),
  promotedAt: date.optional(),
  canary: countsShape,
  stable: countsShape,
});
export const storedDeploymentSchema = z.looseObject({
  id: text,
  version: text,
  changes: z.array(
    z.looseObject({
      app: text,
      from: text.optional(),
      to: text.optional(),
      worked: text.optional(),
      runsAs: z.looseObject({ version: text.optional() }).optional(),
      scaledTo: z.int().min(0).optional(),
      dropsCanaries: z.boolean().optional(),
      pullsImage: z.boolean().optional(),
    }),
  ),
  steps: z.array(z.array(z.looseObject({ action: text, app: text }))),
  currentStep: z.int().min(0),
  removedGroups: z.array(z.looseObject({ id: text, dependencies: z.array(text) })).optional(),
  toKill: z.array(text).optional(),
  reverts: text.optional(),
  canaries: z.record(text, canaryShape).optional(),
  stepStartedAt: date.optional(),
  pausedAfterMs: z.number().min(0).optional(),
  failures: z.record(text, z.int().min(0)).optional(),
  servedPorts: z.record(text, z.array(z.int().min(0))).optional(),
  failure: z.looseObject(failureShape).optional(),
});
export const failedDeploymentSchema = z.looseObject({
  id: text,
  version: text,
  at: date,
  ...failureShape,
  remedy: z.enum(failureActions),
  stderr: text.optional(),
  unstarted: z.array(text).optional(),
  isStopped: z.boolean().optional(),
  worked: text.optional(),
});

/** Parses a stored value. The error names the key. */
export function readStored<T>(shape: z.ZodType, key: string, { value, isClosed }: StoredValue): T {
  if (isClosed) throw new Error(`${key} in the store cannot be read: ${accessDeniedMessage}`);
  try {
    return shape.parse(parseJson(new TextDecoder().decode(value))) as T;
  } catch (cause) {
    const why =
      cause instanceof z.ZodError
        ? `${cause.issues[0]?.path.join(".")}: ${cause.issues[0]?.message}`
        : String(cause);
    throw new Error(`${key} in the store is invalid: ${why}`, { cause });
  }
}
