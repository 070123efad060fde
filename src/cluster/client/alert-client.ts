/** Client for Marathon's alerts and silences. */
import { z } from "zod";
import type { SilenceRequest } from "../../scheduler/marathon/monitoring/silences.ts";
import { type MarathonClient, MarathonRejectedError } from "./marathon-client.ts";

const text = z.string();

export const alertsSchema = z.object({
  enabled: z.boolean(),
  alerts: z.array(
    z.looseObject({
      name: text,
      severity: text,
      summary: text,
      description: text,
      fix: text,
      since: text,
      host: text.optional(),
      silencedUntil: text.optional(),
    }),
  ),
  silences: z.array(
    z.looseObject({ match: z.record(text, text), until: text, createdBy: text, comment: text }),
  ),
});
export type Alerts = z.infer<typeof alertsSchema>;

const isMissingRoute = (error: unknown): boolean =>
  error instanceof MarathonRejectedError && error.status === 404;

/** A Marathon without this route has no monitoring either. */
export async function fetchAlerts(marathon: MarathonClient): Promise<Alerts> {
  try {
    return await marathon.ask("/v2/alerts", alertsSchema, { action: "list the alerts" });
  } catch (error) {
    if (!isMissingRoute(error)) throw error;
    return { enabled: false, alerts: [], silences: [] };
  }
}

const silencedSchema = z.object({ until: text, replaced: z.number() });

/** Replaces the silence with the same `match`, if there is one. */
export const silenceAlerts = (
  marathon: MarathonClient,
  body: SilenceRequest,
): Promise<z.infer<typeof silencedSchema>> =>
  marathon.ask("/v2/alerts/silences", silencedSchema, {
    action: body.seconds === 0 ? "end the silence" : "silence the alerts",
    method: "POST",
    body,
  });
