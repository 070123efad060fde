/** Volumes, secrets, jobs and alerts, as the leading Marathon reports them. */

import { z } from "zod";
import type { HttpResponse } from "../../../provisioning/host-scripts/query.ts";
import { type AppRebalanceReport, rebalanceReportSchema } from "../../../scheduler/rebalance-report.ts";
import { type Alerts, alertsSchema } from "../../client/alert-client.ts";
import { backupStatusSchema, hostPathSetSchema, volumeBackupFields } from "../../client/volume-client.ts";
import { parseJsonBytes, parseJsonResponse } from "./parse-json-response.ts";
import { serviceNamesUsedIn } from "./used-names.ts";

const volumesSchema = z.object({
  volumes: z.array(
    z.object({
      id: z.string(),
      appId: z.string(),
      containerPath: z.string(),
      group: z.string().optional(),
      apps: z.array(z.string()).optional(),
      host: z.string(),
      state: z.string(),
      sizeMb: z.number(),
      usedBytes: z.number().optional(),
      hostPath: z.string().optional(),
      missing: z.boolean().optional(),
      isUnavailable: z.boolean().optional(),
      ...volumeBackupFields,
    }),
  ),
  hostPaths: z.array(hostPathSetSchema).optional(),
  backups: z
    .object({
      error: z.string().optional(),
      cluster: backupStatusSchema.optional(),
      retention: backupStatusSchema.optional(),
      isOffSite: z.boolean().optional(),
      stores: z.object({ hosts: z.array(z.string()), copies: backupStatusSchema.optional() }).optional(),
    })
    .optional(),
});

const errorSchema = z.object({ message: z.string() });

const referenceSchema = z.object({ name: z.string(), apps: z.array(z.string()), jobs: z.array(z.string()) });
const secretsSchema = z.object({
  secrets: z.array(referenceSchema.extend({ readable: z.boolean(), staleApps: z.array(z.string()) })),
  missing: z.array(referenceSchema),
});

/** Converts a time on the master's clock to the controller's. */
type ToControllerTime = (ms: number) => number;

function jobsSchema(toHere: ToControllerTime) {
  const time = z.string().transform((text) => toHere(Date.parse(text)));
  const task = z.object({ host: z.string().optional(), completedAt: z.string().optional() });
  const run = z.object({
    id: z.string(),
    status: z.string(),
    createdAt: time,
    reason: z.string().optional(),
    message: z.string().optional(),
  });
  return z.array(
    z.object({
      id: z.string(),
      preDeployOf: z.string().optional(),
      dependencies: z.array(z.unknown()).default([]),
      schedules: z.array(z.object({ enabled: z.boolean() })),
      run: z
        .unknown()
        .transform((definition) => ({ usedNames: serviceNamesUsedIn(definition) }))
        .optional(),
      activeRuns: z.array(run.extend({ tasks: z.array(task).optional() })),
      historySummary: z.object({
        lastRun: run.extend({ finishedAt: time }).optional(),
        lastSkipped: z.object({ scheduledAt: time, reason: z.string(), message: z.string() }).optional(),
      }),
    }),
  );
}

export type VolumeView = z.infer<typeof volumesSchema>["volumes"][number];
export type BackupView = z.infer<typeof backupStatusSchema>;
export type SecretReferences = z.infer<typeof referenceSchema>;
export type JobView = z.infer<ReturnType<typeof jobsSchema>>[number];

/**
 * Marathon's volumes, secrets and jobs. A list is undefined if it could not be read, or if Marathon lacks the API, as
 * upstream Marathon and older releases do.
 */
export interface Workloads {
  readonly volumes?: readonly VolumeView[] | undefined;
  readonly hostPaths?: z.infer<typeof volumesSchema>["hostPaths"];
  readonly backups?: z.infer<typeof volumesSchema>["backups"];
  readonly secrets?: z.infer<typeof secretsSchema> | undefined;
  readonly jobs?: readonly JobView[] | undefined;
  readonly alerts?: Alerts["alerts"] | undefined;
  /** Where each app runs, and the moves that would spread it. */
  readonly spread?: readonly AppRebalanceReport[] | undefined;
  /** Why Marathon cannot read the alerts, although monitoring is enabled. */
  readonly monitoringError?: string | undefined;
  /** The workload listings, such as jobs or volumes, that this Marathon supports but failed to return. */
  readonly unread?: readonly string[];
}

export async function queryWorkloads(
  ask: (path: string) => Promise<HttpResponse>,
  toHere: ToControllerTime,
): Promise<Workloads> {
  const unread: string[] = [];
  const read = async <T>(name: string, path: string, schema: z.ZodType<T>): Promise<T | undefined> => {
    const response = await ask(path);
    const list = parseJsonResponse(schema, response);
    if (list === undefined && response.status !== 404) unread.push(name);
    return list;
  };
  const [volumes, secrets, jobs, alerts, spread] = await Promise.all([
    read("volumes", "/v2/volumes", volumesSchema),
    read("secrets", "/v2/secrets", secretsSchema),
    read("jobs", "/v1/jobs?embed=activeRuns&embed=schedules&embed=historySummary", jobsSchema(toHere)),
    ask("/v2/alerts"),
    // This fails without a Mesos leader, which has its own finding.
    ask("/v2/rebalance"),
  ]);
  return {
    volumes: volumes?.volumes,
    hostPaths: volumes?.hostPaths,
    backups: volumes?.backups,
    secrets,
    jobs,
    alerts: parseJsonResponse(alertsSchema, alerts)?.alerts,
    monitoringError: alerts.status === 502 ? parseJsonBytes(errorSchema, alerts.body)?.message : undefined,
    spread: parseJsonResponse(rebalanceReportSchema, spread)?.apps,
    unread: unread.sort(),
  };
}
