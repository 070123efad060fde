/** Client for Marathon's `/v2/previews`. */
import { z } from "zod";
import { ProvisionError } from "../../base/errors/errors.ts";
import { noSuchRouteMessage } from "../../scheduler/http/server/find-route.ts";
import type { PreviewClaim, PreviewProgress } from "../../scheduler/marathon/model/preview.ts";
import { type MarathonClient, MarathonRejectedError } from "./marathon-client.ts";
import { storeSecretValues } from "./secret-values.ts";

const text = z.string();
const previewSchema = z.looseObject({
  id: text,
  /** "active", "preparing" or "removing". */
  state: text,
  urls: z.array(text),
  expiresAt: text,
  dataFrom: text.optional(),
  hasPassword: z.boolean(),
  salt: text,
});
export type Preview = z.infer<typeof previewSchema>;

export async function fetchPreviews(marathon: MarathonClient): Promise<readonly Preview[]> {
  const schema = z.object({ previews: z.array(previewSchema) });
  return (await marathon.ask("/v2/previews", schema, { action: "list the previews" }).catch(orOutdated))
    .previews;
}

function orOutdated(error: unknown): never {
  if (!(error instanceof MarathonRejectedError) || error.state !== noSuchRouteMessage) throw error;
  throw new ProvisionError({
    code: "marathon-refused",
    action: error.action,
    state: "this Marathon is too old for previews",
    fix: "upgrade the cluster with: provision INVENTORY",
  });
}

const comparisonSchema = z.object({
  /** For each text, a number for each of production's secrets in it. */
  matches: z.array(z.array(z.number())),
  /** The unset variables for which production has a value. */
  lacking: z.array(text),
  hosts: z.array(text),
  ports: z.array(z.number()),
  agents: z.array(text),
});
export type Comparison = z.infer<typeof comparisonSchema>;

export function compareWithProduction(
  marathon: MarathonClient,
  project: string,
  body: { readonly texts: readonly { name: string; text: string }[]; readonly unset: readonly string[] },
): Promise<Comparison> {
  const request = { action: `compare the preview with ${project}`, method: "POST", body } as const;
  return marathon.ask(`/v2/preview-checks${project}`, comparisonSchema, request).catch(orOutdated);
}

export const fetchPreview = async (marathon: MarathonClient, id: string): Promise<Preview | undefined> =>
  (await fetchPreviews(marathon)).find((one) => one.id === id);

export async function claimPreview(marathon: MarathonClient, id: string, body: PreviewClaim): Promise<void> {
  const request = { action: `deploy ${id}`, method: "PUT", body, isChange: !body.dryRun } as const;
  await marathon.ask(`/v2/previews${id}`, z.unknown(), request);
}

export async function advancePreview(
  marathon: MarathonClient,
  id: string,
  body: PreviewProgress,
): Promise<void> {
  const request = { action: `prepare the data of ${id}`, method: "PATCH", body, isChange: true } as const;
  await marathon.ask(`/v2/previews${id}`, z.unknown(), request);
}

/** Starts the removal. Returns false if there is no such preview. */
export async function removePreview(marathon: MarathonClient, id: string): Promise<boolean> {
  const request = { action: `remove ${id}`, method: "DELETE", isChange: true } as const;
  return (await marathon.ask(`/v2/previews${id}`, z.object({ existed: z.boolean() }), request)).existed;
}

/**
 * Derives a preview's passwords, so that every deploy gets the same ones. The name of an uploaded value ends in a hash
 * with the cluster's key, which only users who may deploy the group can request. These values are never stored, so no
 * list shows their names.
 */
export async function previewPasswords(
  marathon: MarathonClient,
  { id, salt }: Pick<Preview, "id" | "salt">,
): Promise<{ readonly login: string; readonly database: string }> {
  const values = ["preview-login", "preview-database"].map((label) => ({ label, value: Buffer.from(salt) }));
  const [login = "", database = ""] = await storeSecretValues(marathon, {
    group: id,
    values,
    isDryRun: true,
  });
  return { login: login.slice(-24), database: database.slice(-32) };
}
