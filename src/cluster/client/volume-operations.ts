/** Client for Marathon's snapshots and volume operations. */
import { z } from "zod";
import { ProvisionError } from "../../base/errors/errors.ts";
import { noSuchRouteMessage } from "../../scheduler/http/server/find-route.ts";
import type { operationRequestSchema } from "../../scheduler/marathon/volumes/plan.ts";
import { type MarathonClient, MarathonRejectedError, type MarathonRequest } from "./marathon-client.ts";

const text = z.string();
const texts = z.array(text);

const snapshotSchema = z.looseObject({
  id: text,
  time: text,
  group: text.optional(),
  apps: texts,
  instance: z.number().optional(),
  volumes: texts,
  volumeIds: texts.optional(),
  bytes: z.number(),
  isOfReplaced: z.boolean().optional(),
  hostPaths: texts.optional(),
  host: text.optional(),
});
export type Snapshot = z.infer<typeof snapshotSchema>;

const planSchema = z.looseObject({
  action: z.enum(["backup", "verify", "restore", "move"]),
  target: text,
  apps: texts,
  host: text.optional(),
  hostLost: z.boolean().optional(),
  hostPaths: texts.optional(),
  volumes: texts,
  to: text.optional(),
  snapshot: snapshotSchema.optional(),
  kept: texts.optional(),
  emptied: texts.optional(),
  from: text.optional(),
  copied: texts.optional(),
  warnings: texts.optional(),
});
export type PlannedOperation = z.infer<typeof planSchema>;

const operationSchema = planSchema.extend({
  id: text,
  state: z.enum(["running", "succeeded", "failed"]),
  phase: text.optional(),
  percent: z.number().optional(),
  error: text.optional(),
  output: text.optional(),
  result: z
    .looseObject({
      snapshot: text.optional(),
      pauseMs: z.number().optional(),
      check: text.optional(),
      downtimeMs: z.number().optional(),
      replaced: texts.optional(),
      warning: text.optional(),
    })
    .optional(),
});
export type VolumeOperation = z.infer<typeof operationSchema>;

export type VolumeRequest = z.input<typeof operationRequestSchema>;

const path = "/v2/volumes/operations";
const plansSchema = z.object({
  operations: z.array(planSchema),
  /** The volume sets of a larger restore that cannot be restored. */
  skipped: z.array(z.object({ target: text, message: text })).default([]),
});
const operationsSchema = z.object({ operations: z.array(operationSchema) });

export const planVolumeOperations = (marathon: MarathonClient, body: VolumeRequest) =>
  ask(marathon, `${path}?dryRun=true`, plansSchema, requestOf(body));

export async function startVolumeOperations(
  marathon: MarathonClient,
  body: VolumeRequest,
): Promise<readonly VolumeOperation[]> {
  const request = { ...requestOf(body), isChange: true };
  return (await ask(marathon, path, operationsSchema, request)).operations;
}

export const fetchVolumeOperations = async (marathon: MarathonClient): Promise<readonly VolumeOperation[]> =>
  (await ask(marathon, path, operationsSchema, { action: "list the volume operations" })).operations;

export const cancelVolumeOperation = (marathon: MarathonClient, { id, target }: VolumeOperation) =>
  ask(marathon, `${path}/${id}`, z.unknown(), {
    action: `cancel the work on ${target}`,
    method: "DELETE",
    isChange: true,
  });

export async function fetchSnapshots(marathon: MarathonClient, target: string): Promise<readonly Snapshot[]> {
  const schema = z.object({ snapshots: z.array(snapshotSchema) });
  const query = new URLSearchParams({ target });
  const request = { action: "list the snapshots", isSlow: true };
  return (await ask(marathon, `/v2/volumes/snapshots?${query}`, schema, request)).snapshots;
}

/** Marathon may have to read the repository, or wait for a host that is down. */
const requestOf = (body: VolumeRequest): MarathonRequest => ({
  action: `${body.action === "backup" ? "back up" : body.action} ${body.target}`,
  method: "POST",
  body,
  isSlow: true,
});

/** An older Marathon takes these paths for a volume's, which it can only delete. */
async function ask<T>(
  marathon: MarathonClient,
  url: string,
  schema: z.ZodType<T>,
  request: MarathonRequest,
): Promise<T> {
  try {
    return await marathon.ask(url, schema, request);
  } catch (error) {
    if (!(error instanceof MarathonRejectedError)) throw error;
    if (error.status !== 405 && error.state !== noSuchRouteMessage) throw error;
    throw new ProvisionError({
      code: "marathon-refused",
      action: request.action,
      state: "this Marathon cannot back up, restore or move volumes",
      fix: "upgrade the cluster with: provision INVENTORY",
    });
  }
}
