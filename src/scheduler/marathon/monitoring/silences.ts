/** Translates between silences in Provision's terms and Alertmanager's label matchers. */
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import type { MonitoringClient } from "./monitoring-client.ts";

const maxSeconds = 366 * 86_400;
const text = z.string().min(1).max(1_000);

/** A silence covers the alerts that match every field, and all alerts if there is none. */
const matchSchema = z.strictObject({
  name: text.optional(),
  /** An app, or a group with all its apps. */
  app: z
    .string()
    .regex(/^(?:\/[a-z0-9.-]+)+$/, "expected an app or group ID, such as /shop/web")
    .optional(),
  job: text.optional(),
  host: text.optional(),
  /** The alerts that taking a host down can cause. */
  scope: z.literal("availability").optional(),
});
export type SilenceMatch = z.infer<typeof matchSchema>;

export const silenceRequestSchema = z.strictObject({
  match: matchSchema,
  /** 0 only ends the earlier silence. */
  seconds: z.int().min(0).max(maxSeconds),
  comment: text.optional(),
});
export type SilenceRequest = z.infer<typeof silenceRequestSchema>;

const labelNames = { name: "alertname", app: "app", job: "job_id", host: "host", scope: "scope" } as const;
const fieldNames: ReadonlyMap<string, string> = new Map(
  Object.entries(labelNames).map(([field, label]) => [label, field]),
);
const groupSuffix = "(/.*)?";

const matcherSchema = z.object({
  name: z.string(),
  value: z.string(),
  isRegex: z.boolean(),
  isEqual: z.boolean().default(true),
});
type Matcher = z.infer<typeof matcherSchema>;

/** A silenced heartbeat would report the whole cluster as down. */
const exceptHeartbeat: Matcher = {
  name: "severity",
  value: "critical|warning",
  isRegex: true,
  isEqual: true,
};

const matchersOf = (match: SilenceMatch): readonly Matcher[] => [
  exceptHeartbeat,
  ...Object.entries(labelNames).flatMap(([field, name]) => {
    const value = match[field as keyof SilenceMatch];
    if (value === undefined) return [];
    const isRegex = field === "app";
    return {
      name,
      value: isRegex ? value.replaceAll(".", "\\.") + groupSuffix : value,
      isRegex,
      isEqual: true,
    };
  }),
];

/** The inverse of `matchersOf`. A silence that was made with another tool keeps its label names. */
const matchOf = (
  matchers: readonly Matcher[],
): Readonly<Record<string, string | undefined>> & { readonly app?: string } =>
  Object.fromEntries(
    matchers
      .filter((matcher) => !isDeepStrictEqual(matcher, exceptHeartbeat))
      .map(({ name, value }) => [
        fieldNames.get(name) ?? name,
        name === "app" ? value.replace(groupSuffix, "").replaceAll("\\.", ".") : value,
      ]),
  );

const silencesSchema = z.array(
  z.object({
    id: z.string(),
    matchers: z.array(matcherSchema),
    endsAt: z.string(),
    createdBy: z.string(),
    comment: z.string(),
    status: z.object({ state: z.string() }),
  }),
);

export interface Silence {
  readonly id: string;
  readonly match: ReturnType<typeof matchOf>;
  readonly until: string;
  readonly createdBy: string;
  readonly comment: string;
}

/** The one that ends first comes first. */
export const activeSilences = async (client: MonitoringClient): Promise<readonly Silence[]> =>
  (await client.ask("Alertmanager", { path: "/api/v2/silences" }, silencesSchema))
    .filter(({ status }) => status.state === "active")
    .map(({ id, matchers, endsAt, createdBy, comment }) => ({
      id,
      match: matchOf(matchers),
      until: endsAt,
      createdBy,
      comment,
    }))
    .toSorted((a, b) => a.until.localeCompare(b.until));

/** Creates the silence before it ends the earlier ones with the same match, so that there is no gap. */
export async function replaceSilence(
  client: MonitoringClient,
  { match, seconds, comment = "provision alert silence" }: SilenceRequest,
  { createdBy, now }: { readonly createdBy: string; readonly now: number },
): Promise<{ readonly until: string; readonly replaced: number }> {
  const earlier = (await activeSilences(client)).filter((one) => isDeepStrictEqual(one.match, match));
  const [startsAt, endsAt] = [new Date(now).toISOString(), new Date(now + seconds * 1000).toISOString()];
  const json = { matchers: matchersOf(match), startsAt, endsAt, createdBy, comment };
  if (seconds > 0) await client.ask("Alertmanager", { path: "/api/v2/silences", json }, z.unknown());
  for (const { id } of earlier)
    await client.ask(
      "Alertmanager",
      { path: `/api/v2/silence/${encodeURIComponent(id)}`, method: "DELETE" },
      z.unknown(),
    );
  return { until: endsAt, replaced: earlier.length };
}

const rulesSchema = z.object({
  data: z.object({ groups: z.array(z.object({ rules: z.array(z.object({ name: z.string() })) })) }),
});

export async function alertNames(client: MonitoringClient): Promise<readonly string[]> {
  const { data } = await client.ask("Prometheus", { path: "/api/v1/rules?type=alert" }, rulesSchema);
  return [...new Set(data.groups.flatMap(({ rules }) => rules.map(({ name }) => name)))].filter(
    (name) => name !== "Heartbeat",
  );
}
