import { compact } from "../../../base/data/compact.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../base/data/json.ts";
import { parseJson } from "../../../base/data/parse-json.ts";
import type { Clock } from "../../../base/time/clock.ts";
import type { DatabaseSettings } from "../../databases.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import type { AgentVolume } from "../../mesos/protocol/agent-volumes.ts";
import type { RebalanceReport } from "../../rebalance-report.ts";
import type { Ingress } from "../../traffic-report.ts";
import { planJson } from "../core/changes/plan-text.ts";
import type { Command, CommandResult } from "../core/command.ts";
import { stepJson } from "../core/deployments/deployment-json.ts";
import type { RebalanceScope } from "../core/rebalance/rebalance-state.ts";
import type { MarathonState } from "../core/state.ts";
import type { TaskResourceUsage } from "../core/wait-reasons/capacity-holders.ts";
import type { FailureJson } from "../failures/failure-record.ts";
import type { ImageRightsCheck } from "../images/image-rights.ts";
import type { JobAddress } from "../jobs/core/state.ts";
import { apiError, unparsableJson } from "../model/api-error.ts";
import type { AppId } from "../model/app.ts";
import { appOfInstance } from "../model/instance.ts";
import { absoluteId } from "../model/path-id.ts";
import type { VolumeService } from "../volumes/volume-service.ts";
import type { BridgeTracker } from "./bridge-tracker.ts";
import type { EventHub } from "./event-hub.ts";
import type { HistoryEntry } from "./history.ts";
import type { AgentInventory } from "./warnings/agent-inventory.ts";

export interface ApiContext {
  readonly checkImages?: ImageRightsCheck;
  /** Returns the current state. Throws ApiError 503 while this Marathon is not the leader. */
  state(): MarathonState;
  run(command: Command): Promise<CommandResult>;
  readonly hub: Pick<EventHub, "listen" | "publish" | "publishArrival">;
  /**
   * The state of the haproxy-bridge daemons. Undefined if the caller is not allowed to act as a bridge, since a bridge
   * can delay draining.
   */
  proxies(): Pick<BridgeTracker, "asks" | "serves" | "isBehind" | "addReport"> | undefined;
  /** The hosts whose HAProxy has not applied the latest deployment. */
  proxiesBehind(): readonly string[];
  ingresses(): readonly Ingress[];
  /** The app's history under this leader, newest first. */
  history(appId: AppId): readonly HistoryEntry[];
  /** The app's stored failures, newest first. */
  failures(appId: AppId): Promise<readonly FailureJson[]>;
  /**
   * Whether a finished deployment succeeded. Undefined if it is still running, or did not end recently under this
   * leader.
   */
  hasSucceeded(deploymentId: string): boolean | undefined;
  readonly clock: Clock;
  /** The leader's `host:port`, if known. */
  leader(): string | undefined;
  /** The `host:port` of every candidate in the election. */
  contenders(): Promise<readonly string[]>;
  isLeader(): boolean;
  /** The URL of the leading Mesos master. Upstream's web UI fetches logs from there. */
  masterUrl(): string | undefined;
  /** Paths and usage of the volumes on an agent. Rejects if the agent does not respond. */
  volumesOnAgent(agentId: string): Promise<readonly AgentVolume[]>;
  /** The status of volume backups. Undefined while this Marathon is not the leader. */
  backups?(): Pick<VolumeService, "refresh" | "statusOf" | "overview" | "hasBackup" | "access"> | undefined;
  /** The agents' total resources, for deploy warnings. */
  readonly agents?: AgentInventory;
  /** The resources of all app instances and job runs. */
  holdings?(): readonly TaskResourceUsage[];
  /** The addresses of the job runs that have a task. */
  jobAddresses?(): readonly JobAddress[];
  /** Undefined if the cluster has no database hosts. */
  databaseSettings?(): DatabaseSettings | undefined;
  /** False if the secret does not exist or cannot be decrypted. */
  isSecretUsable?(name: string): boolean;
  /** Rejects with ApiError 503 if no Mesos master responds. */
  rebalanceReport(scope: RebalanceScope): Promise<RebalanceReport>;
  abdicate(): void;
  readonly self: string;
  readonly info: MarathonInfo;
}

export interface MarathonInfo {
  readonly version: string;
  readonly marathonConfig: JsonObject;
  readonly zookeeperConfig: JsonObject;
  readonly httpConfig: JsonObject;
  readonly acceptsCallbacks: boolean;
  /** Callback URLs from the flags, which receive events without subscribing. */
  readonly callbackUrls: readonly string[];
}

/** Parses the request body as JSON. Throws Marathon's 400 error if it is invalid. */
export async function jsonBodyOf(request: HttpRequest): Promise<JsonValue> {
  const text = await request.text();
  try {
    const body = parseJson(text);
    if (request.params.id === undefined) request.noted.about = idsInBody(body);
    return body;
  } catch (error) {
    throw unparsableJson(error instanceof Error ? error.message : String(error));
  }
}

/** The maximum number of IDs to record from a request. More would not fit into one line of the audit log. */
const maxAuditedIds = 250;

/** Returns the app and group IDs that an unvalidated body names, directly or through task IDs. */
function idsInBody(body: JsonValue): readonly AppId[] {
  const first = (list: JsonValue | undefined): readonly JsonValue[] =>
    Array.isArray(list) ? list.slice(0, maxAuditedIds) : [];
  const ids = [body, ...first(body)].map((one) => (isJsonObject(one) ? one.id : undefined));
  const tasks = first(isJsonObject(body) ? body.ids : undefined);
  const isId = (id: unknown): id is string => typeof id === "string";
  return [
    ...new Set([...ids.filter(isId).map((id) => absoluteId(id)), ...tasks.filter(isId).map(appOfInstance)]),
  ];
}

export interface DeploymentResponseOptions {
  readonly status?: number;
  readonly location?: string;
  /** The parser's warnings about request fields that had no effect. */
  readonly warnings?: readonly string[];
}

/** The response to any request that starts a deployment. */
export function deploymentResponse(
  result: CommandResult,
  options: DeploymentResponseOptions = {},
): HttpResponse {
  const { status = 200, location, warnings = [] } = options;
  const body = { version: result.version ?? "", deploymentId: result.deploymentId ?? "" };
  return jsonResponse(status, body, {
    "Marathon-Deployment-Id": body.deploymentId,
    ...compact<Record<string, string>>({ Location: location }),
    ...warningHeaders(warnings, result),
  });
}

/** The response to a dry run, with the planned steps and changes. */
export const planResponse = (result: CommandResult, warnings: readonly string[]): HttpResponse =>
  jsonResponse(
    200,
    { steps: result.steps?.map(stepJson), ...planJson(result.plan ?? []) },
    warningHeaders(warnings, result),
  );

const maxWarnings = 20;
const maxWarningChars = 300;

/** Returns the warnings as headers, because old clients fail on unknown fields in the body. */
export function warningHeaders(
  parsed: readonly string[],
  { warnings = [] }: CommandResult,
): Readonly<Record<string, readonly string[]>> {
  const all = [...parsed, ...warnings];
  const texts = all.slice(0, maxWarnings).map((text) => text.slice(0, maxWarningChars));
  if (all.length > maxWarnings)
    texts.push(`and ${all.length - maxWarnings} more warnings; fix these first to see them`);
  if (texts.length === 0) return {};
  const quoted = (text: string) => text.replaceAll(/[^ -~]/g, "?").replaceAll(/["\\]/g, "\\$&");
  return { Warning: texts.map((text) => `299 marathon "${quoted(text)}"`) };
}

export const isForced = (request: HttpRequest, absent = false): boolean =>
  request.query.flag("force", absent);

/** `force` also permits a second writer of a database directory, unless the request says otherwise. */
export const forceOf = (request: HttpRequest): { force: boolean; allowsWriters: boolean } => ({
  force: isForced(request),
  allowsWriters: isForced(request) && request.query.flag("allowWriters", true),
});

/**
 * True if the request asks to restart instances even for changes that could be applied in place. Upstream Marathon
 * always restarts them.
 */
export const forcesRestart = (request: HttpRequest): boolean => request.query.flag("restart", false);

/** The time since the client's deploy command started. A duration needs no agreement between clocks. */
export function deployAgeOf({ query }: HttpRequest): number | undefined {
  const text = query.get("ageMs");
  if (text === undefined) return undefined;
  if (/^\d{1,12}$/.test(text)) return Number(text);
  throw apiError(400, "ageMs must be a number of milliseconds");
}

/** The ID of the app or group in the request path. */
export const idInPath = (request: HttpRequest): AppId => absoluteId(request.params.id ?? "");
