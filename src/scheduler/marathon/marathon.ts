import type { Admit } from "../../base/process/socket-owner.ts";
import type { Clock, Random } from "../../base/time/clock.ts";
import { systemClock } from "../../base/time/clock.ts";
import { pause, startTimer } from "../../base/time/timers.ts";
import { agentActionRoutes } from "../console-routes/agent-actions.ts";
import { consoleRoutes } from "../console-routes/console-routes.ts";
import { withMesosAuthorization } from "../console-routes/mesos-for-users.ts";
import { mesosRoutes } from "../console-routes/mesos-routes.ts";
import type { HostTls } from "../host-tls.ts";
import { callerIdentityOf } from "../http/access/certificate-permissions.ts";
import type { OriginPolicy } from "../http/access/origin-policy.ts";
import { PasswordAuthenticator } from "../http/access/passwords.ts";
import { requestBytes } from "../http/client/http-client.ts";
import { createServer, type Route } from "../http/http-server.ts";
import { originOf } from "../http/origin.ts";
import type { HttpRequest } from "../http/request.ts";
import { type HttpResponse, jsonResponse } from "../http/response.ts";
import type { FrameworkInfo } from "../mesos/protocol/framework.ts";
import type { Store } from "../store.ts";
import { trafficPath } from "../traffic-report.ts";
import type { ApiContext, MarathonInfo } from "./api/api-context.ts";
import { rejectApiHost, withApiHostWarnings } from "./api/api-host.ts";
import { appsRoutes } from "./api/apps-routes.ts";
import { deploymentsRoutes } from "./api/deployments-routes.ts";
import { rejectUnsupportedDryRuns } from "./api/dry-runs.ts";
import { callbackMarkerHeader, EventHub } from "./api/event-hub.ts";
import { eventsRoutes } from "./api/events-routes.ts";
import { execRoute } from "./api/exec-route.ts";
import { groupsRoutes } from "./api/groups-routes.ts";
import { imagesRoute } from "./api/images-route.ts";
import { miscRoutes } from "./api/misc-routes.ts";
import { networkMoveRoutes } from "./api/network-move-routes.ts";
import { projectRoute } from "./api/project-route.ts";
import { rebalanceReport, rebalanceRoutes } from "./api/rebalance-routes.ts";
import { releasesRoutes } from "./api/releases-routes.ts";
import { ingressRoute, trafficRoute } from "./api/traffic-route.ts";
import { rejectIfUnsupportedByUpstreamMesos } from "./api/upstream-route.ts";
import { withUserRights } from "./api/user-rights.ts";
import { v1Routes } from "./api/v1-routes.ts";
import { inventoryFromMaster } from "./api/warnings/agent-inventory.ts";
import { defaultSettings, type MarathonSettings } from "./core/state.ts";
import { appResourceUsage } from "./core/wait-reasons/capacity-holders.ts";
import type { DatabaseMonitor } from "./databases/database-monitor.ts";
import { databasesRoutes } from "./databases/databases-routes.ts";
import type { MasterDetector } from "./driver/scheduler-driver.ts";
import { volumesOnAgent } from "./driver/volumes-on-agent.ts";
import { type Engine, preloadState } from "./engine.ts";
import { checkImageRights, type ImageRightsCheck } from "./images/image-rights.ts";
import { RegistryClient } from "./images/registry-client.ts";
import { type RegistryContext, registryRoutes } from "./images/registry-routes.ts";
import { chronosRoutes } from "./jobs/api/chronos-routes.ts";
import type { JobsContext } from "./jobs/api/job-service.ts";
import { metronomeRoutes } from "./jobs/api/metronome-routes.ts";
import type { JobScheduler } from "./jobs/job-scheduler.ts";
import { secretsOfJobs } from "./jobs/job-secrets.ts";
import { LeaderForwarder } from "./leader-forwarder.ts";
import { LeaderTerm } from "./leader-term.ts";
import type { Leadership } from "./leadership.ts";
import { ApiError, apiError, NothingChanged } from "./model/api-error.ts";
import { alertsPath, alertsRoutes } from "./monitoring/alerts-routes.ts";
import { graphsRoutes } from "./monitoring/graphs-routes.ts";
import { MonitoringClient } from "./monitoring/monitoring-client.ts";
import { scrapeRoutes } from "./monitoring/scrape-routes.ts";
import { previewsRoutes } from "./previews/previews-routes.ts";
import { checkCommandSecrets } from "./secrets/references.ts";
import type { SecretStore } from "./secrets/secret-store.ts";
import { secretsRoutes } from "./secrets/secrets-routes.ts";
import { StatePreloader } from "./state-preloader.ts";
import { AgentClient } from "./volumes/agent-client.ts";
import { operationsRoutes } from "./volumes/operations-routes.ts";
import type { VolumeService } from "./volumes/volume-service.ts";

export interface MarathonOptions {
  readonly bindIp: string;
  readonly admit?: Admit;
  /** The port to listen on. 0 picks a free port. */
  readonly port: number;
  /** The advertised host name, which others connect to and see as the leader's. */
  readonly hostname: string;
  readonly pages?: OriginPolicy;
  /** The host name under which the ingress serves the API. */
  readonly apiHost?: string | undefined;
  readonly detector: MasterDetector;
  /** Called once the listening address is known, because the election needs it. */
  readonly leadership: (self: string) => Leadership;
  /** The store, rooted at Marathon's state path. */
  readonly store: Store;
  readonly framework: Omit<FrameworkInfo, "id" | "hostname">;
  readonly mesosCredentials?: string | undefined;
  readonly secretsKeyFile?: string | undefined;
  readonly backupSettingsFile?: string | undefined;
  readonly registrySettingsFile?: string | undefined;
  readonly databaseSettingsFile?: string | undefined;
  readonly monitoringSettingsFile?: string | undefined;
  readonly tls?: HostTls | undefined;
  readonly settings?: Partial<MarathonSettings>;
  readonly httpCredentials?:
    | { readonly user: string; readonly password: string; readonly realm?: string }
    | undefined;
  readonly info?: Partial<MarathonInfo>;
  readonly log: (line: string) => void;
  readonly clock?: Clock;
  readonly random?: Random;
  /**
   * Called after DELETE /v2/leader, so that the process can exit and be restarted. By default, Marathon only rejoins
   * the election.
   */
  readonly onAbdicated?: () => void;
}

export interface RunningMarathon {
  readonly url: string;
  readonly port: number;
  readonly isLeading: boolean;
  /**
   * Stops all tasks and waits for them. The apps stay defined and start again on the next run. Returns false on
   * timeout.
   */
  endTasks(timeoutMs: number): Promise<boolean>;
  stop(): Promise<void>;
}

export const marathonVersion = "1.10.0";
const abdicationDelayMs = 500;
const drainPollMs = 50;
const pingTimeoutMs = 2_000;

export async function runMarathon(options: MarathonOptions): Promise<RunningMarathon> {
  const marathon = new Marathon(options);
  return await marathon.start();
}

const defaultInfo: MarathonInfo = {
  version: marathonVersion,
  marathonConfig: {},
  zookeeperConfig: {},
  httpConfig: {},
  acceptsCallbacks: true,
  callbackUrls: [],
};

class Marathon {
  readonly #options: MarathonOptions;
  readonly #hub: EventHub;
  readonly #clock: Clock;
  #self = "";
  #leadership: Leadership | undefined;
  #term: LeaderTerm | undefined;
  /**
   * An engine whose leadership term ended while it was committing a command. It is kept for one event-loop turn, so
   * that the command's response can be built from its state.
   */
  #justEndedEngine: Engine | undefined;
  readonly #preloader: StatePreloader;
  readonly #forwarder: LeaderForwarder;

  constructor(options: MarathonOptions) {
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#preloader = new StatePreloader({
      leader: () => this.#otherLeader(),
      answers: (leader) => this.#respondsToPing(leader),
      load: () => preloadState({ ...options, clock: this.#clock, settings: this.#settings }),
      log: options.log,
    });
    this.#forwarder = new LeaderForwarder({
      clock: this.#clock,
      tls: options.tls?.masters,
      self: () => this.#self,
      isServing: () => this.#isServing(),
      other: () => this.#otherLeader(),
    });
    this.#hub = new EventHub({
      callbackUrls: () => {
        const stored = this.#term?.engine?.state.callbackUrls;
        return stored === undefined ? [] : new Set([...stored, ...(options.info?.callbackUrls ?? [])]);
      },
      log: options.log,
    });
  }

  async start(): Promise<RunningMarathon> {
    const { httpCredentials, log, port, bindIp, tls } = this.#options;
    const mesos = { self: () => this.#self, master: () => this.#options.detector.current, tls };
    const { isUpstreamMesos } = this.#settings;
    const jobs: JobsContext = {
      isUpstreamMesos,
      checkImages: this.#checkImages,
      scheduler: () => this.#jobs(),
      secrets: () => this.#secrets(),
      leader: () => this.#leadership?.leader(),
      clock: this.#clock,
    };
    const monitoring = {
      client: () => MonitoringClient.from(this.#options.monitoringSettingsFile),
      state: () => this.#engine().state,
      jobs: () => this.#jobs().state,
      volumes: () => this.#volumes(),
      databases: () => this.#term?.databases.latest,
      clock: this.#clock,
    };
    const server = createServer({
      routes: [
        ...withUserRights(apiRoutes, this.#context()).map(this.#forwarder.withLeaderRetry),
        ...secretsRoutes({
          secrets: () => this.#secrets(),
          state: () => this.#engine().state,
          jobs: () => secretsOfJobs(this.#jobs().state),
        }).map(this.#forwarder.withLeaderRetry),
        ...[...metronomeRoutes(jobs), ...chronosRoutes(jobs)].map(this.#forwarder.withLeaderRetry),
        ...operationsRoutes({ state: () => this.#engine().state, volumes: () => this.#volumes() }).map(
          this.#forwarder.withLeaderRetry,
        ),
        ...databasesRoutes({ state: () => this.#engine().state, databases: () => this.#databases() }).map(
          this.#forwarder.withLeaderRetry,
        ),
        ...previewsRoutes({
          ...this.#context(),
          jobs: () => this.#jobs().state,
          secrets: () => this.#secrets(),
        }).map(this.#forwarder.withLeaderRetry),
        ...[alertsRoutes, graphsRoutes, scrapeRoutes].flatMap((routes) => routes(monitoring)),
        execRoute({ state: () => this.#engine().state, mesos }),
        imagesRoute({
          state: () => this.#engine().state,
          secrets: () => this.#secrets(),
          checkImages: this.#checkImages,
          mesos,
        }),
        ...registryRoutes(this.#registryContext).map(this.#forwarder.withLeaderRetry),
        ...consoleRoutes("marathon", "/ui"),
        ...withMesosAuthorization([...mesosRoutes(mesos), ...agentActionRoutes(mesos)]),
      ].map((route) => (isUpstreamMesos ? rejectIfUnsupportedByUpstreamMesos(route) : route)),
      pages: this.#options.pages ?? { hosts: [this.#options.hostname] },
      tls: tls && { host: tls, slavesMay: bridgeRequests },
      admit: this.#options.admit,
      ingressHost: this.#options.apiHost,
      before: (request) => this.#before(request),
      headers: () => this.#headers(),
      onError: apiErrorResponse,
      log: (line, error) => log(error === undefined ? line : `${line}: ${String(error)}`),
      passwords: new PasswordAuthenticator({
        realm: httpCredentials?.realm ?? "Marathon",
        file: tls?.usersFile,
        admin: httpCredentials,
        log,
      }),
    });
    const address = await server.listen(port, bindIp);
    this.#self = `${this.#options.hostname}:${address.port}`;
    const leadership = this.#options.leadership(this.#self);
    this.#leadership = leadership;
    leadership.joinElection({
      elected: () => this.#onElected(),
      leadershipLost: (why) => this.#onLeadershipLost(why),
    });
    this.#preloader.start();
    log(`marathon listening on ${bindIp}:${address.port}`);
    const isLeading = (): boolean => this.#isServing();
    return {
      url: `${this.#scheme}://${this.#self}`,
      port: address.port,
      get isLeading() {
        return isLeading();
      },
      endTasks: (timeoutMs) => this.#endTasks(timeoutMs),
      stop: async () => {
        this.#preloader.stop();
        this.#term?.end("stopping");
        await leadership.withdraw();
        await server.close(this.#forwarder.isResponseDue);
      },
    };
  }

  readonly #registryContext: RegistryContext = {
    registry: () => RegistryClient.from(this.#options.registrySettingsFile, this.#options.tls),
    state: () => this.#engine().state,
    jobs: () => this.#jobs().state,
  };

  readonly #checkImages: ImageRightsCheck = (request) => {
    const hasUploads = (): boolean => this.#registryContext.registry()?.settings.acceptsUploads === true;
    checkImageRights(request, this.#engine().state, hasUploads);
  };

  get #scheme(): string {
    return this.#options.tls === undefined ? "http" : "https";
  }

  get #settings(): MarathonSettings {
    return { ...defaultSettings, ...this.#options.settings };
  }

  #otherLeader(): string | undefined {
    const leader = this.#leadership?.leader();
    return leader === this.#self ? undefined : leader;
  }

  async #respondsToPing(leader: string): Promise<boolean> {
    const url = `${this.#scheme}://${leader}/ping`;
    const ping = requestBytes({ url, tls: this.#options.tls?.masters, timeoutMs: pingTimeoutMs });
    return await ping.then(
      () => true,
      () => false,
    );
  }

  async #endTasks(timeoutMs: number): Promise<boolean> {
    const engine = this.#term?.engine;
    if (engine === undefined) return false;
    engine.post({ type: "drain" });
    this.#term?.jobs?.drain();
    const until = this.#clock.monotonic() + timeoutMs;
    while (this.#clock.monotonic() < until) {
      await pause(drainPollMs);
      const hasNoJobTasks = this.#term?.jobs?.drain() ?? true;
      if (hasNoJobTasks && engine.state.link.draining && engine.state.instances.size === 0) return true;
    }
    return false;
  }

  #onElected(): void {
    const { log } = this.#options;
    log("elected as leader");
    const term = new LeaderTerm({
      ...this.#options,
      clock: this.#clock,
      random: this.#options.random ?? Math.random,
      settings: this.#settings,
      self: this.#self,
      hub: this.#hub,
      ahead: this.#preloader.take(),
      onEnd: (ended) => this.#onTermEnd(ended),
    });
    this.#term = term;
    void term.start();
  }

  #onLeadershipLost(why: string): void {
    this.#options.log(`no longer the leader: ${why}`);
    const term = this.#term;
    this.#term = undefined;
    term?.end(why);
    this.#hub.dismissAll();
  }

  /** Steps down after the term has failed, for example on a store error. The next leader starts from the stored state. */
  #onTermEnd(term: LeaderTerm): void {
    if (this.#term !== term) return;
    this.#term = undefined;
    void this.#leadership?.stepDown();
  }

  #isServing(): boolean {
    return this.#leadership?.isLeader() === true && this.#term?.engine !== undefined;
  }

  #context(): ApiContext {
    const { info, apiHost } = this.#options;
    return {
      state: () => (this.#justEndedEngine ?? this.#engine()).state,
      run: async (command) => {
        if (!this.#isServing()) throw new NothingChanged();
        const engine = this.#engine();
        checkCommandSecrets(command, engine.state, this.#secrets());
        rejectApiHost(apiHost, command, engine.state);
        const result = await engine.run(command);
        if (!this.#isServing()) {
          this.#justEndedEngine = engine;
          setImmediate(() => {
            this.#justEndedEngine = undefined;
          });
        }
        return withApiHostWarnings(apiHost, { command, result, state: engine.state });
      },
      checkImages: this.#checkImages,
      hub: this.#hub,
      proxies: () => this.#term?.proxies,
      proxiesBehind: () => this.#term?.proxies.behind() ?? [],
      ingresses: () => this.#term?.proxies.ingresses(this.#clock.monotonic()) ?? [],
      history: (appId) => this.#term?.history.of(appId) ?? [],
      failures: async (appId) => (await this.#term?.failures?.of(appId)) ?? [],
      hasSucceeded: (id) => this.#term?.history.hasSucceeded(id),
      clock: this.#clock,
      leader: () => this.#leadership?.leader(),
      contenders: async () => (await this.#leadership?.contenders?.()) ?? [this.#self],
      isLeader: () => this.#isServing(),
      masterUrl: () => {
        const master = this.#options.detector.current;
        return master && `${originOf(master, this.#options.tls?.masters)}/`;
      },
      volumesOnAgent: (id) => volumesOnAgent(id, this.#options.detector.current, this.#options.tls),
      backups: () => this.#term?.volumes,
      agents: inventoryFromMaster(this.#options, this.#clock),
      holdings: () => [...appResourceUsage(this.#engine().state), ...(this.#term?.jobs?.holdings() ?? [])],
      jobAddresses: () => this.#term?.jobs?.addresses() ?? [],
      databaseSettings: () => this.#term?.databases.settings,
      isSecretUsable: (name) => this.#secrets().describe([name])[0]?.readable === true,
      rebalanceReport: async (scope) => {
        const agents = await new AgentClient(() => this.#options.detector.current, this.#options.tls).list();
        return rebalanceReport(this.#engine().state, scope, { agents, now: this.#clock.monotonic() });
      },
      abdicate: () => this.#abdicate(),
      self: this.#self,
      info: { ...defaultInfo, ...info },
    };
  }

  #engine() {
    const engine = this.#isServing() ? this.#term?.engine : undefined;
    if (engine === undefined) throw apiError(503, "This Marathon is not the leader");
    return engine;
  }

  #secrets(): SecretStore {
    const secrets = this.#isServing() ? this.#term?.secrets : undefined;
    if (secrets === undefined) throw new NothingChanged();
    return secrets;
  }

  #jobs(): JobScheduler {
    const jobs = this.#isServing() ? this.#term?.jobs : undefined;
    if (jobs === undefined) throw new NothingChanged();
    return jobs;
  }

  #volumes(): VolumeService {
    const volumes = this.#isServing() ? this.#term?.volumes : undefined;
    if (volumes === undefined) throw new NothingChanged();
    return volumes;
  }

  #databases(): DatabaseMonitor {
    const databases = this.#isServing() ? this.#term?.databases : undefined;
    if (databases === undefined) throw new NothingChanged();
    return databases;
  }

  #abdicate(): void {
    startTimer(abdicationDelayMs, () => {
      this.#options.log("abdicating");
      this.#term?.end("abdicated");
      void this.#leadership?.stepDown().then(() => this.#options.onAbdicated?.());
    });
  }

  #headers(): Record<string, string> {
    const leader = this.#leadership?.leader();
    return {
      "Cache-Control": "no-cache, no-store, must-revalidate",
      Pragma: "no-cache",
      Expires: "0",
      "X-Frame-Options": "DENY",
      "X-XSS-Protection": "1; mode=block",
      ...(leader && { "X-Marathon-Leader": `${this.#scheme}://${leader}` }),
    };
  }

  /** Forwards cluster API requests to the leader. Returns undefined if this Marathon should handle the request. */
  async #before(request: HttpRequest): Promise<HttpResponse | undefined> {
    if (!isForLeader(request.path)) return undefined;
    if (request.path === trafficPath) request.noted.isPeriodic = true;
    // Check before forwarding, because the leader sees a forwarded request as coming from a master.
    if (
      request.user === undefined &&
      callerIdentityOf(request)?.role === "slave" &&
      // Deny the cmd and label filters, which would let the caller guess apps' commands and labels one character at a
      // time.
      (request.query.get("view") !== "routing" ||
        request.query.names().some((name) => name === "cmd" || name === "label"))
    )
      throw apiError(
        403,
        "An agent certificate can only read routing data: use ?view=routing without a cmd or label filter, or log in as a user created with provision user add",
      );
    if (request.header(callbackMarkerHeader) !== undefined)
      throw apiError(403, "An event callback URL must not point to Marathon");
    return await this.#forwarder.answer(request);
  }
}

const apiRoutes = (context: ApiContext): readonly Route[] =>
  [
    ...appsRoutes(context),
    ...groupsRoutes(context),
    ...releasesRoutes(context),
    projectRoute(context),
    ...networkMoveRoutes(context),
    ...rebalanceRoutes(context),
    ...deploymentsRoutes(context),
    ...eventsRoutes(context),
    ...miscRoutes(context),
    ...v1Routes(context),
    trafficRoute(context),
    ingressRoute(context),
  ].map(rejectUnsupportedDryRuns);

/** Requests allowed with an agent certificate, because every host runs haproxy-bridge. */
const bridgeRequests = ["GET /v2/apps", "GET /v2/events", `POST ${trafficPath}`];

const isForLeader = (path: string): boolean =>
  /^\/+(?:v[012]|scheduler)\//.test(path) && !path.startsWith(alertsPath);

function apiErrorResponse(error: unknown): HttpResponse | undefined {
  return error instanceof ApiError ? jsonResponse(error.status, error.body) : undefined;
}
