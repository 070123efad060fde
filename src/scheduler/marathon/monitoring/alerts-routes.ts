/**
 * `/v2/alerts`: Alertmanager's alerts and silences, within a user's rights. Every Marathon answers by itself, because
 * alerts matter most while there is no leader.
 */
import { z } from "zod";
import type { Clock } from "../../../base/time/clock.ts";
import { canSee, isAdminUser, mayDeploy, type User } from "../../http/access/users.ts";
import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import { jsonBodyOf } from "../api/api-context.ts";
import { rejectUnsupportedDryRuns } from "../api/dry-runs.ts";
import { jobPath } from "../jobs/model/job.ts";
import { apiError, invalidObject } from "../model/api-error.ts";
import { violation } from "../model/validate/violation.ts";
import type { MonitoringClient } from "./monitoring-client.ts";
import { activeSilences, alertNames, replaceSilence, silenceRequestSchema } from "./silences.ts";

export const alertsPath = "/v2/alerts";

interface AlertsContext {
  client(): MonitoringClient | undefined;
  readonly clock: Clock;
}

export const alertsRoutes = (context: AlertsContext): readonly Route[] =>
  [
    { method: "GET", path: alertsPath, handle: (request: HttpRequest) => listAlerts(context, request) },
    {
      method: "POST",
      path: `${alertsPath}/silences`,
      handle: (request: HttpRequest) => silence(context, request),
    },
  ].map(rejectUnsupportedDryRuns);

const texts = z.record(z.string(), z.string());
const alertsSchema = z.array(
  z.object({
    labels: texts,
    annotations: texts,
    startsAt: z.string(),
    status: z.object({ silencedBy: z.array(z.string()) }),
  }),
);

type Labels = Readonly<Record<string, string | undefined>>;

/** Returns the app or group that an alert is about, or "/" for the whole cluster. */
function pathOf({ app, job_id: id, volumes = "" }: Labels): string {
  return app ?? (id === undefined ? (/^\/[^#:]*/.exec(volumes)?.[0] ?? "/") : jobPath({ id }));
}

const pathOfSilence = ({ app, job }: Labels): string => pathOf({ app, job_id: job });

const maySee = (user: User | undefined, path: string): boolean => user === undefined || canSee(user, path);

async function listAlerts(context: AlertsContext, { user }: HttpRequest): Promise<HttpResponse> {
  const client = context.client();
  if (client === undefined) return jsonResponse(200, { enabled: false, alerts: [], silences: [] });
  const [found, silences] = await Promise.all([
    client.ask("Alertmanager", { path: "/api/v2/alerts" }, alertsSchema),
    activeSilences(client),
    // Without a Prometheus, an empty list would mean nothing.
    client.ask("Prometheus", { path: "/-/ready" }, z.unknown()),
  ]);
  const alerts = found
    .filter(({ labels }) => labels["alertname"] !== "Heartbeat" && maySee(user, pathOf(labels)))
    .map(({ labels, annotations, startsAt, status }) => ({
      name: labels["alertname"] ?? "",
      severity: labels["severity"] === "critical" ? "critical" : "warning",
      summary: annotations["summary"] ?? "",
      description: annotations["description"] ?? "",
      fix: annotations["fix"] ?? "",
      since: startsAt,
      app: labels["app"],
      job: labels["job_id"],
      host: labels["host"],
      silencedUntil: silences.findLast(({ id }) => status.silencedBy.includes(id))?.until,
    }))
    .toSorted((a, b) => a.severity.localeCompare(b.severity) || a.since.localeCompare(b.since));
  return jsonResponse(200, {
    enabled: true,
    alerts,
    silences: silences.filter(({ match }) => maySee(user, pathOfSilence(match))),
  });
}

async function silence(context: AlertsContext, request: HttpRequest): Promise<HttpResponse> {
  const parsed = silenceRequestSchema.safeParse(await jsonBodyOf(request));
  if (!parsed.success)
    throw invalidObject(
      parsed.error.issues.map(({ path, message }) => violation(`/${path.join("/")}`, message)),
    );
  const { user } = request;
  const { match } = parsed.data;
  const { name } = match;
  if (
    user !== undefined &&
    !isAdminUser(user) &&
    !(mayDeploy(user) && (match.app ?? match.job) !== undefined && canSee(user, pathOfSilence(match)))
  )
    throw apiError(
      403,
      `User ${user.name} can silence only the apps and jobs that they may deploy; other alerts need the "admin" right`,
    );
  const client = context.client();
  if (client === undefined)
    throw apiError(
      409,
      "This cluster has no monitoring: set monitoring_enabled: true, and run provision INVENTORY",
    );
  const names = name === undefined ? [] : await alertNames(client);
  if (name !== undefined && !names.includes(name))
    throw apiError(404, `No alert is named "${name}". The alerts are ${names.join(", ")}`);
  const author = { createdBy: user?.name ?? "provision", now: context.clock.now() };
  return jsonResponse(200, await replaceSilence(client, parsed.data, author));
}
