/** A preview is a disposable copy of a Compose project. Only its record makes a group a preview, not its ID. */
import { z } from "zod";
import type { AppId } from "./app.ts";
import { segmentsOf } from "./path-id.ts";

export const previewsGroup = "/previews";
export const maxPreviewSeconds = 90 * 86_400;

/**
 * - `restoring`: the volumes are being filled, and nothing may run.
 * - `cleaning`: only the apps that prepare the data may run, and no restore is accepted any more.
 */
const dataStages = ["restoring", "cleaning", "ready"] as const;

export const previewRecordSchema = z.looseObject({
  createdAt: z.number(),
  expiresAt: z.number(),
  /** Random and public. The preview's passwords are derived from it with the cluster's secrets key. */
  salt: z.string(),
  hasPassword: z.boolean(),
  /** Set if the volumes come from another project's backup. */
  data: z
    .looseObject({
      from: z.string(),
      stage: z.enum(dataStages),
      /** Identifies the deploy that prepares the data. A later deploy takes over. */
      preparer: z.string(),
      /** The apps that may run in the stage `cleaning`. */
      cleaners: z.array(z.string()).readonly().optional(),
    })
    .optional(),
  isRemoving: z.boolean().optional(),
});
export type PreviewRecord = z.infer<typeof previewRecordSchema>;

const token = z.string().regex(/^[\w-]{8,64}$/);

/** Creates a preview or extends its life. */
export const previewClaimSchema = z.strictObject({
  salt: z.string().regex(/^[a-z\d]{8,64}$/),
  /** Whether the client found no preview. It chose the passwords and the data on that basis. */
  isNew: z.boolean(),
  lifetimeSeconds: z.int().min(1).max(maxPreviewSeconds),
  hasPassword: z.boolean(),
  /** Starts the preparation of the data, or starts it over. */
  data: z.strictObject({ from: z.string().regex(/^(?:\/[a-z\d.-]+)+$/), preparer: token }).optional(),
  dryRun: z.boolean().default(false),
});
export type PreviewClaim = z.infer<typeof previewClaimSchema>;

export const previewProgressSchema = z.strictObject({
  preparer: token,
  stage: z.enum(["cleaning", "ready"]),
  cleaners: z.array(z.string().max(255)).max(1_000).readonly().optional(),
});
export type PreviewProgress = z.infer<typeof previewProgressSchema>;

/** Returns the ID that a preview would have if `id` were in one. */
export const enclosingPreviewId = (id: AppId): AppId => `/${segmentsOf(id).slice(0, 3).join("/")}`;
