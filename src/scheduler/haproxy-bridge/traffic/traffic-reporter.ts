/** Reports HAProxy's counters to Marathon, for the apps that Marathon asks about. */
import { existsSync } from "node:fs";
import { pause } from "../../../base/time/timers.ts";
import type { IngressSettings, InstanceReport, TrafficReport, TrafficRequest } from "../../traffic-report.ts";
import { defaultKeepAliveMs } from "../config/connection-rules.ts";
import { countResponses, type ResponseCounts } from "./count-responses.ts";
import {
  readAllWorkers,
  readBackends,
  readCurrentWorker,
  readServers,
  type ServerStats,
  type Stream,
  type WorkerActivity,
} from "./haproxy-stats.ts";
import { type AppliedSyncResult, instanceStatuses } from "./instance-status.ts";
import { RecentResponses } from "./recent-responses.ts";

export interface TrafficReporterOptions {
  readonly isIngress: boolean;
  readonly masterSocket: string | undefined;
  readonly keepAliveMs?: number | undefined;
  /** Counts the connections to instances that bypass HAProxy, by instance ID. */
  readonly routedConnections?: (ids: readonly string[]) => Promise<ReadonlyMap<string, number>>;
  readonly send: (report: Omit<TrafficReport, "proxy">) => Promise<void>;
  readonly log: (line: string) => void;
}

export interface TrafficReportInput extends AppliedSyncResult {
  readonly request: TrafficRequest;
  readonly adminSocket: string;
  readonly ingress?: IngressSettings | undefined;
}

/** How long to retry HAProxy's master socket, which does not respond during a reload. */
const masterTimeoutMs = 5_000;
const masterRetryMs = 200;

export class TrafficReporter {
  readonly #options: TrafficReporterOptions;
  #round: TrafficReportInput | undefined;
  /**
   * Set if the last report was empty: the id of Marathon's current leadership, HAProxy's fault state and the ingress
   * settings at that time. An empty report is sent again only when one of them changes.
   */
  #idleKey: string | undefined;
  #previous: readonly ServerStats[] = [];
  #totals: ReadonlyMap<string, ResponseCounts> = new Map();
  #drainingSince: ReadonlyMap<string, number> = new Map();
  readonly #recent = new RecentResponses();
  #queue: Promise<void> = Promise.resolve();
  #isFailing = false;
  #lacksMaster = false;

  constructor(options: TrafficReporterOptions) {
    this.#options = options;
  }

  /**
   * Stores the result of the bridge's latest sync for the next report. Pass undefined if this Marathon accepts no
   * reports.
   */
  update(round: TrafficReportInput | undefined): void {
    this.#round = round;
  }

  /**
   * Updates the watched apps without waiting for the bridge's sync to end, so that a slow reload does not delay
   * counting open requests.
   */
  watch(request: TrafficRequest | undefined): void {
    this.#round = request && this.#round && { ...this.#round, request };
  }

  /** Sends a report if one is needed. Reports never overlap. Never rejects. */
  report(): Promise<void> {
    this.#queue = this.#queue.then(async () => {
      try {
        if (this.#round !== undefined) await this.#send(this.#round);
        this.#isFailing = false;
      } catch (error) {
        if (!this.#isFailing) this.#options.log(`cannot report traffic to Marathon: ${String(error)}`);
        this.#isFailing = true;
      }
    });
    return this.#queue;
  }

  async #send(round: TrafficReportInput): Promise<void> {
    const { term, apps, rated = [] } = round.request;
    const isIdle = apps.length === 0;
    const isRateDue = rated.length > 0 && this.#recent.isDue(performance.now());
    await this.#sampleResponses(round);
    const key = JSON.stringify([term, round.fault, round.isOutdated, round.ingress]);
    if (isIdle && !isRateDue && this.#idleKey === key) return;
    this.#idleKey = undefined;
    const servers = isIdle ? [] : await readServers(round.adminSocket);
    const draining = apps.flatMap((app) => app.draining);
    this.#drainingSince = new Map(
      draining.map((id) => [id, this.#drainingSince.get(id) ?? performance.now()]),
    );
    const activity = draining.length > 0 ? await this.#activity(round) : { streams: [] };
    const fault = servers === undefined ? "is not running or does not respond" : round.fault;
    const routed = await this.#options.routedConnections?.(draining);
    const instances = this.#instances({ ...round, fault }, servers ?? [], activity).map((one) => ({
      ...one,
      open: one.open + (routed?.get(one.id) ?? 0),
    }));
    this.#totals = new Map(instances.map((one) => [one.id, one]));
    if (servers !== undefined) this.#previous = servers;
    const { isIngress, send } = this.#options;
    const isFaulty = fault !== undefined || round.isOutdated;
    const recent = apps.flatMap(({ id }) => this.#recent.of(id) ?? []);
    await send({
      version: 1,
      isIngress,
      ingress: round.ingress,
      isFaulty,
      instances,
      ...(recent.length > 0 && { recent }),
      ...(rated.length > 0 && { rates: this.#recent.ratesOf(rated, performance.now()) }),
    });
    if (isIdle) this.#idleKey = key;
  }

  /** Runs between deployments too, because a canary is compared with the time before its release. */
  async #sampleResponses({ apps, request, adminSocket }: TrafficReportInput): Promise<void> {
    const isPublished = apps.some(({ isComposeService, isInternal }) => isComposeService && !isInternal);
    if (!isPublished && request.rated === undefined) return;
    if (request.apps.length === 0 && !this.#recent.isDue(performance.now())) return;
    const backends = await readBackends(adminSocket);
    if (backends !== undefined) this.#recent.add(backends, performance.now());
  }

  #instances(
    round: TrafficReportInput,
    servers: readonly ServerStats[],
    activity: WorkerActivity,
  ): InstanceReport[] {
    const serversById = Map.groupBy(servers, ({ instanceId }) => instanceId);
    const streamsById = Map.groupBy(activity.streams, ({ instanceId }) => instanceId);
    const added = countResponses(this.#previous, servers);
    const total = (id: string, counter: keyof ResponseCounts): number => {
      const before = this.#totals.get(id)?.[counter];
      if (before === undefined) return 0;
      return (serversById.get(id) ?? []).reduce(
        (sum, { key }) => sum + (added.get(key)?.[counter] ?? 0),
        before,
      );
    };
    const apps = new Map(round.apps.map((app) => [app.id, app]));
    return round.request.apps.flatMap((watched) => {
      // A deleted app is no longer listed, but its instances still drain.
      const app = apps.get(watched.id);
      const statuses = app && instanceStatuses(app, watched, round, serversById);
      return [...new Set([...(statuses?.keys() ?? []), ...watched.draining])].map((id): InstanceReport => {
        const own = serversById.get(id) ?? [];
        const { open, oldestRequestMs } = openOf(own, streamsById.get(id) ?? []);
        return {
          id,
          open: open === 0 && this.#mayGetRequest(id, activity) ? 1 : open,
          oldestRequestMs,
          responses: total(id, "responses"),
          serverErrors: total(id, "serverErrors"),
          ...(statuses?.get(id) ?? { status: "pending" }),
        };
      });
    });
  }

  /**
   * True if an old HAProxy worker may still send a draining instance a request. A worker that started before the drain
   * still has the instance in its server list.
   */
  #mayGetRequest(id: string, { lingeringUptimeMs = -1 }: WorkerActivity): boolean {
    const since = this.#drainingSince.get(id);
    return since !== undefined && lingeringUptimeMs > performance.now() - since;
  }

  async #activity({ adminSocket }: TrafficReportInput): Promise<WorkerActivity> {
    const { masterSocket, keepAliveMs = 0, log } = this.#options;
    const deadline = performance.now() + (this.#lacksMaster ? 0 : masterTimeoutMs);
    while (masterSocket !== undefined && existsSync(masterSocket)) {
      const activity = await readAllWorkers(masterSocket, Math.max(keepAliveMs, defaultKeepAliveMs));
      if (activity !== undefined) {
        this.#lacksMaster = false;
        return activity;
      }
      if (performance.now() >= deadline) break;
      await pause(masterRetryMs);
    }
    if (!this.#lacksMaster)
      log("HAProxy's master socket is unavailable: draining ignores requests from before the last reload");
    this.#lacksMaster = true;
    return await readCurrentWorker(adminSocket);
  }
}

function openOf(
  servers: readonly ServerStats[],
  streams: readonly Stream[],
): Pick<InstanceReport, "open" | "oldestRequestMs"> {
  const ages = streams.filter(({ isHttp }) => isHttp).map(({ ageMs }) => ageMs);
  return {
    open: Math.max(
      streams.length,
      servers.reduce((sum, { open }) => sum + open, 0),
    ),
    oldestRequestMs: ages.length === 0 ? undefined : ages.reduce((a, b) => Math.max(a, b)),
  };
}
