/** The client for Marathon's REST API, as used by `provision app`. Responses are validated here. */

import { z } from "zod";
import { compact } from "../../base/data/compact.ts";
import type { JsonValue } from "../../base/data/json.ts";
import { parseJson } from "../../base/data/parse-json.ts";
import { ProvisionError } from "../../base/errors/errors.ts";
import { hasCode, isPlainTextPeer, isUntrustedCertificate } from "../../base/errors/system-error.ts";
import { pause, startTimer } from "../../base/time/timers.ts";
import { awaitsPromotion } from "../../console/shared/canary.ts";
import type { App, QueueEntry } from "../../console/shared/marathon.ts";
import { parseWarningHeader } from "../../console/shared/warnings.ts";
import { readAppList, readShownApp, readShownTask } from "../../scheduler/app-response.ts";
import {
  type BufferedResponse,
  HttpCallError,
  requestBytes,
} from "../../scheduler/http/client/http-client.ts";
import { noSuchRouteMessage } from "../../scheduler/http/server/find-route.ts";
import { leaderWaitTimings } from "../../scheduler/leader-wait.ts";
import { canarySchema } from "./canaries.ts";

export type { App };

const text = z.string();
const count = z.number().default(0);
const appSchema: z.ZodType<App> = z
  .looseObject({ id: text, instances: z.number(), version: text })
  .transform(readShownApp);
export type QueuedApp = QueueEntry & { readonly gist?: string };
const queueEntrySchema: z.ZodType<QueuedApp> = z.object({
  app: z.object({ id: text }),
  count,
  since: text.default(""),
  delay: z.object({ timeLeftSeconds: count, overdue: z.boolean() }),
  processedOffersSummary: z
    .object({
      rejectSummaryLastOffers: z.array(z.object({ reason: text, declined: z.number() })).default([]),
    })
    .default({ rejectSummaryLastOffers: [] }),
  waitsFor: z.array(text).optional(),
  tellsFailure: z.boolean().optional(),
  gist: text.optional(),
});
const actionsSchema = z.array(z.object({ action: text, app: text }));
const deploymentSchema = z.object({
  id: text,
  version: text,
  affectedApps: z.array(text),
  currentActions: actionsSchema.default([]),
  // Early versions of upstream Marathon use a different format for steps.
  steps: z
    .array(z.object({ actions: actionsSchema }))
    .optional()
    .catch(undefined),
  currentStep: count,
  totalSteps: count,
  reverts: text.optional(),
  canaries: z.array(canarySchema).optional(),
  waitsFor: z
    .array(
      z.object({
        app: text,
        reasons: z.array(text),
        gist: text.optional(),
        tellsFailure: z.boolean().optional(),
        preDeploy: z.boolean().optional(),
        isInitializing: z.boolean().optional(),
        outdated: z.array(text).optional(),
      }),
    )
    .optional(),
});
const failedDeploymentSchema = z.object({
  id: text,
  version: text,
  appId: text,
  reason: text,
  onFailure: text,
  taskId: text.optional(),
  stderr: text.optional(),
  preDeploy: z.boolean().optional(),
  slaveId: text.optional(),
  frameworkId: text.optional(),
});
const jsonSchema = z.custom<JsonValue>().optional();
const plannedAppSchema = z.object({
  app: text,
  effect: text,
  values: z.array(z.object({ field: text, before: jsonSchema, after: jsonSchema })).readonly(),
});
const startedSchema = z.object({ version: text, deploymentId: text });
const rejectionSchema = z.object({
  message: text.optional(),
  details: z.union([text, z.array(z.object({ path: text, errors: z.array(text) }))]).optional(),
  deployments: z.array(z.object({ id: text })).optional(),
});

export const marathonSchemas = {
  app: z.object({ app: appSchema }),
  apps: z.object({ apps: z.array(appSchema) }),
  /** The apps with their definitions read too. */
  appList: z.unknown().transform(readAppList).nonoptional(),
  definition: appSchema,
  tasks: z.object({ tasks: z.array(z.looseObject({ id: text }).transform(readShownTask)) }),
  versions: z.object({ versions: z.array(text), givenUp: z.array(text).default([]) }),
  queue: z.object({ queue: z.array(queueEntrySchema) }),
  deployments: z.array(deploymentSchema),
  failedDeployments: z.array(failedDeploymentSchema),
  end: z.object({ hasSucceeded: z.boolean().optional(), proxiesBehind: z.array(text).optional() }),
  started: startedSchema,
  plan: z.object({ changes: z.array(plannedAppSchema).optional() }),
  frameworkId: z.object({ frameworkId: text.nullable().default(null) }),
  history: z.object({ history: z.array(z.object({ taskId: text.optional(), host: text.optional() })) }),
  mesosTasks: z.object({ tasks: z.array(z.object({ id: text, slave_id: text })) }),
  anything: z.unknown(),
};

export type Deployment = z.infer<typeof deploymentSchema>;
export type FailedDeployment = z.infer<typeof failedDeploymentSchema>;
export type PlannedApp = z.infer<typeof plannedAppSchema>;
/** A change that Marathon has accepted and is now deploying. */
export type StartedDeployment = z.infer<typeof startedSchema>;

const violationText = ({ path, errors }: Violation): string =>
  `${path === "/" ? "" : `${path} `}${errors.join(", ")}`;

/** Marathon rejected the request. */
export class MarathonRejectedError extends ProvisionError {
  readonly status: number;
  readonly violations: readonly Violation[];

  /**
   * `locked` lists the apps of the deployments that block the request. `canaryApp` is one of those apps, if its canary
   * awaits promotion.
   */
  constructor(
    action: string,
    status: number,
    body: string,
    locked: readonly string[] = [],
    canaryApp?: string,
  ) {
    const { message, details, deployments } = parseRejection(body);
    const isLocked = status === 409 && deployments !== undefined;
    const reasons = Array.isArray(details) ? details.map(violationText).join("; ") : details;
    const parts = [message ?? (body.slice(0, 300).trim() || `HTTP ${status}`), reasons].filter(Boolean);
    super({
      code: "marathon-refused",
      action,
      state: isLocked
        ? `another deployment is in progress for ${namesOf(locked)}`
        : parts.join(message?.endsWith(".") ? " " : ": "),
      why: isLocked ? "an app can have only one deployment at a time" : undefined,
      fix: isLocked ? unlockFix(canaryApp) : fixOf(status, message),
    });
    this.status = status;
    this.violations = Array.isArray(details) ? details : [];
  }
}

const unlockFix = (canaryApp: string | undefined): string =>
  canaryApp === undefined
    ? "wait for it to finish, or use --force to override it"
    : `finish its canary release with provision app promote ${canaryApp} or provision app abort ${canaryApp}, or use --force to override it`;

function fixOf(status: number, message: string | undefined): string | undefined {
  if (status === 401)
    return "set PROVISION_TOKEN to the user's current token, or add your credentials to PROVISION_MARATHON_URL: …//USER:PASSWORD@HOST:8080";
  if (status === 429)
    return "wait ten seconds, and stop any client at your address that has a wrong token or password";
  if (message === noSuchRouteMessage)
    return "check that the URL points to Marathon (port 8080), not Mesos (port 5050)";
  return undefined;
}

const maxNamedApps = 5;

function namesOf(apps: readonly string[]): string {
  const more = apps.length > maxNamedApps ? ` and ${apps.length - maxNamedApps} more` : "";
  return apps.length === 0 ? "this app" : `${apps.slice(0, maxNamedApps).join(", ")}${more}`;
}

/** A change was sent, but no confirmation arrived because the leader, its store or the connection failed. */
export class OutcomeUnknownError extends ProvisionError {
  constructor({ action, state }: ProvisionError) {
    super({
      code: "connection-failed",
      action: `confirm the request to ${action}`,
      state,
      why: "the request was sent but not confirmed; if Marathon stored it, the change will still be applied",
      fix: "check the current state with the list subcommand before retrying",
    });
  }
}

function parseRejection(body: string): z.infer<typeof rejectionSchema> {
  try {
    return rejectionSchema.safeParse(parseJson(body)).data ?? {};
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}

export interface MarathonRequest {
  /** The attempted action, such as "change /www". Error messages put "Cannot " in front of it. */
  readonly action: string;
  readonly method?: "GET" | "PUT" | "POST" | "PATCH" | "DELETE";
  readonly body?: unknown;
  /** A body that is not JSON. */
  readonly bytes?: Uint8Array | undefined;
  readonly timeoutMs?: number;
  /** Throws `OutcomeUnknownError` if the request failed but may have been applied. */
  readonly isChange?: boolean;
  /** A late response is normal, and no sign of a leader election. */
  readonly isSlow?: boolean;
  /** Called for each warning about a request field that had no effect. */
  readonly warn?: (text: string) => void;
}

/** A request is considered late after this long. A frozen or partitioned leader lets it hang until it times out. */
const silentMs = 4_000;
/** While a request is late, the client polls for the leader, with this timeout and pause. */
const leaderPoll = { maxMs: 2_000, pauseMs: 500 };

export class MarathonClient {
  readonly url: string;
  /**
   * Returns `user:password`, if known. Supplied by the SSH tunnel, which learns the credentials during the first
   * request.
   */
  readonly credentials: (() => string | undefined) | undefined;
  readonly #signal: AbortSignal;
  readonly #onSilence: (() => void) | undefined;
  #hasAnswered = false;
  #isSilent = false;
  /** The leader named in the last response. */
  #leader: string | undefined;
  /** The leader poll in progress, shared by all late requests. */
  #leaderPoll: Promise<unknown> | undefined;

  /** `onSilence` is called when a response is several seconds late, and not again until a response arrives. */
  constructor(
    url: string,
    signal: AbortSignal,
    credentials?: () => string | undefined,
    onSilence?: () => void,
  ) {
    // Accept the console's URL, as copied from the browser or from the output of provision open.
    this.url = url.replace(/(?<=[^/])(?:\/ui|\/v2)?\/*(?:#.*)?$/, "");
    this.#signal = signal;
    this.credentials = credentials;
    this.#onSilence = onSilence;
  }

  async ask<T>(path: string, schema: z.ZodType<T>, ask: MarathonRequest): Promise<T> {
    const late = startTimer(silentMs, () => {
      if (ask.isSlow) return;
      if (!this.#isSilent) this.#onSilence?.();
      this.#isSilent = true;
    });
    const { status, headers, bytes } = await this.#callLeader(path, ask).finally(() => late.stop());
    this.#isSilent = false;
    const body = bytes.toString("utf8");
    if ([301, 302, 307, 308].includes(status))
      throw new ProvisionError({
        code: "connection-failed",
        action: ask.action,
        state: `${new URL(this.url).origin} responded with a redirect`,
        why: "redirects are not followed, because they could pass your credentials to another host",
        fix: "use the https:// URL of marathon_public_api_host or of a master",
      });
    if (status >= 400) {
      const blocking = await this.#lockedBy(body, ask);
      const locked = blocking.flatMap(({ affectedApps }) => affectedApps);
      const held = blocking.flatMap(({ canaries = [] }) => canaries).find(awaitsPromotion);
      const refused = new MarathonRejectedError(ask.action, status, body, locked, held?.app);
      throw ask.isChange === true && status >= 500 ? new OutcomeUnknownError(refused) : refused;
    }
    for (const text of parseWarningHeader(headers["warning"])) ask.warn?.(text);
    const { success, data } = schema.safeParse(jsonOf(body));
    if (success) return data;
    throw connectionError(ask.action, "the response is not from a Marathon API");
  }

  /**
   * Fetches the deployments that block a rejected request, since the rejection has only their ids. Returns none if the
   * fetch fails.
   */
  async #lockedBy(
    refusal: string,
    { action, method = "GET" }: MarathonRequest,
  ): Promise<readonly Deployment[]> {
    const ids = parseRejection(refusal).deployments?.map(({ id }) => id);
    if (ids === undefined || method === "GET") return [];
    const all = await this.ask("/v2/deployments", marathonSchemas.deployments, { action }).catch(() => []);
    return all.filter(({ id }) => ids.includes(id));
  }

  /** Returns a client whose requests share a total timeout of `ms`. */
  within(ms: number): MarathonClient {
    return new MarathonClient(
      this.url,
      AbortSignal.any([this.#signal, AbortSignal.timeout(ms)]),
      this.credentials,
    );
  }

  /** Returns the raw response, whatever its status. */
  read(path: string): Promise<BufferedResponse> {
    return this.#call(path, { action: `read ${path}` });
  }

  /**
   * Sends a request, and retries until there is a leader if the command starts during an election. The built-in
   * Marathon does this waiting itself, but upstream Marathon returns 502 or 503 immediately. Only GET requests are
   * retried, because a change may have been applied.
   */
  async #callLeader(path: string, ask: MarathonRequest): Promise<BufferedResponse> {
    const until = performance.now() + leaderWaitTimings.maxMs;
    for (;;) {
      const response = await this.#call(path, ask);
      const isBetween = [502, 503].includes(response.status) && (ask.method ?? "GET") === "GET";
      if (!isBetween || this.#hasAnswered || performance.now() >= until) {
        this.#hasAnswered = true;
        return response;
      }
      await pause(leaderWaitTimings.pollMs, this.#signal);
    }
  }

  async #call(path: string, ask: MarathonRequest): Promise<BufferedResponse> {
    const given = this.credentials?.();
    const call = () => ((ask.method ?? "GET") === "GET" ? this.#get(path, ask) : this.#callOnce(path, ask));
    const response = await call();
    return response.status === 401 && this.credentials?.() !== given ? await call() : response;
  }

  /**
   * Sends a GET. If the response is late, resends it as soon as a new leader responds. Changes are never resent,
   * because the unresponsive leader may have stored them.
   */
  async #get(path: string, ask: MarathonRequest): Promise<BufferedResponse> {
    for (;;) {
      const over = new AbortController();
      const signal = AbortSignal.any([this.#signal, over.signal]);
      const call = this.#callOnce(path, ask, signal);
      const response = await Promise.race([call, this.#untilNextLeader(signal)]).finally(() => over.abort());
      if (response !== undefined || this.#signal.aborted) return await call;
    }
  }

  async #untilNextLeader(signal: AbortSignal): Promise<undefined> {
    const asked = this.#leader;
    await pause(silentMs, signal);
    while (!signal.aborted && this.#leader === asked) {
      this.#leaderPoll ??= this.#pollLeader();
      await this.#leaderPoll;
      if (this.#leader === asked) await pause(leaderPoll.pauseMs, signal);
    }
  }

  async #pollLeader(): Promise<void> {
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout(leaderPoll.maxMs)]);
    await this.#callOnce("/v2/leader", { action: "find the Marathon leader" }, signal).catch(() => undefined);
    this.#leaderPoll = undefined;
  }

  async #callOnce(
    path: string,
    { action, method = "GET", body, bytes, timeoutMs, isChange }: MarathonRequest,
    signal = this.#signal,
  ): Promise<BufferedResponse> {
    try {
      const response = await requestBytes({
        url: `${this.url}${path}`,
        method,
        credentials: this.credentials?.(),
        headers: { Accept: "application/json", "Content-Type": "application/json" },
        signal,
        body: body === undefined ? bytes : JSON.stringify(body),
        ...compact({ timeoutMs }),
      });
      this.#leader = response.headers["x-marathon-leader"]?.toString() ?? this.#leader;
      return response;
    } catch (error) {
      if (!(error instanceof HttpCallError)) throw error;
      if (isPlainTextPeer(error.cause)) {
        const { host } = new URL(this.url);
        const [state, fix] = [`${host} does not use TLS`, `use http://${host}`];
        throw new ProvisionError({ code: "connection-failed", action, state, fix });
      }
      const lost = connectionError(action, error.message, error.cause);
      throw isChange === true && error.sent && !this.#signal.aborted ? new OutcomeUnknownError(lost) : lost;
    }
  }
}

const connectionError = (action: string, state: string, cause?: unknown): ProvisionError =>
  new ProvisionError({
    code: "connection-failed",
    action,
    state,
    fix: isUntrustedCertificate(cause)
      ? "copy /etc/provision/tls/ca.pem from any cluster host and set NODE_EXTRA_CA_CERTS=ca.pem"
      : hasCode(cause, "ERR_TLS_CERT_ALTNAME_INVALID")
        ? "use --url with a name or address in the certificate, or -i INVENTORY to connect over SSH"
        : "use --url http://HOST:8080 from an address in cluster_allow, or -i INVENTORY to connect over SSH",
  });

function jsonOf(body: string): unknown {
  try {
    return body === "" ? undefined : parseJson(body);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

export interface Violation {
  /** The field's path, such as "/healthChecks(0)/path". */
  readonly path: string;
  readonly errors: readonly string[];
}
