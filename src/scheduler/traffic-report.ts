/** The protocol by which bridges report HAProxy's traffic to Marathon. Both sides ignore unknown fields. */
import { z } from "zod";

export const trafficPath = "/v2/traffic";
export const ingressPath = "/v2/ingress";
export const maxProblemChars = 400;
/**
 * The prefix of `problem` when HAProxy has the instance as a server but its health check fails. This text is part of
 * the protocol.
 */
export const healthCheckFailedPrefix = "cannot reach the instance";

const count = z.int().min(0);
const problem = z.string().max(maxProblemChars);

/** The field `traffic` of `GET /v2/apps?view=routing`. */
export const trafficRequestSchema = z.object({
  /**
   * Identifies the Marathon leader's term of office. A bridge reports at least once per term, so that each new leader
   * knows to wait for that bridge's reports.
   */
  term: z.string(),
  apps: z.array(
    z.object({
      id: z.string(),
      /** Indexes of the ports that HAProxy must reach. */
      requiredPorts: z.array(count),
      /** Service ports that HAProxy must listen on. */
      servicePorts: z.array(count),
      draining: z.array(z.string()),
    }),
  ),
  /** The apps whose request rates Marathon needs for autoscaling. */
  rated: z.array(z.string()).optional(),
});

const instanceReportSchema = z.object({
  id: z.string().max(1_000),
  open: count,
  oldestRequestMs: count.optional(),
  /** Both counters are cumulative, from an arbitrary start. */
  responses: count,
  serverErrors: count,
  /** "unrouted" means that this host is not expected to reach the instance. */
  status: z.enum(["up", "down", "pending", "unrouted"]),
  /** Why the instance is down, worded to follow "HAProxy on HOST". */
  problem: problem.optional(),
});

/** The settings of an ingress that determine its apps' ports and URLs. */
export const ingressSettingsSchema = z.object({
  port: count,
  /** The only address on which service ports listen, if there is one. */
  serviceAddress: z.string().optional(),
  /** Ports that no app can have, besides the default ones. */
  reservedPorts: z.array(count).readonly().optional(),
  /** Names and wildcards with a valid certificate. */
  certifiedHosts: z.array(z.string()).readonly(),
  /** Present if the ingress orders certificates. Each app also has a name in `domain`. */
  acme: z.object({ domain: z.string().optional() }).optional(),
  /** The cluster has `cluster_isolate_projects`. */
  isolatesProjects: z.boolean().optional(),
  /** The host has no cluster firewall, so the ports of its internal apps are open. */
  exposesInternalPorts: z.boolean().optional(),
});

export const trafficReportSchema = z.object({
  version: z.literal(1),
  proxy: z.string().min(1).max(253),
  isIngress: z.boolean(),
  ingress: ingressSettingsSchema.optional(),
  /** HAProxy has a fault that concerns all apps. */
  isFaulty: z.boolean(),
  instances: z.array(instanceReportSchema),
  /** The responses of the requested apps in the last two minutes. Kept only while a Compose service publishes a port. */
  recent: z.array(z.object({ app: z.string().max(1_000), responses: count, serverErrors: count })).optional(),
  /** The HTTP responses per second of each app in `rated`, over the last five seconds. Absent if HAProxy gave no counters. */
  rates: z.array(z.object({ app: z.string().max(1_000), perSecond: z.number().min(0) })).optional(),
});

export type TrafficRequest = z.infer<typeof trafficRequestSchema>;
export type WatchedApp = TrafficRequest["apps"][number];
export type InstanceReport = z.infer<typeof instanceReportSchema>;
export type IngressSettings = z.infer<typeof ingressSettingsSchema>;
export type Ingress = IngressSettings & { readonly host: string };
export type TrafficReport = z.infer<typeof trafficReportSchema>;
