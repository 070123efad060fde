/** One leadership term: the engine and its supporting services, from the election until leadership ends. */

import { type Clock, momentOf, type Random } from "../../base/time/clock.ts";
import { startInterval, startTimer, type Timer } from "../../base/time/timers.ts";
import type { HostTls } from "../host-tls.ts";
import { type FrameworkInfo, ownUrlLabel, reservationRoleLabel } from "../mesos/protocol/framework.ts";
import { quotaRoleLabel } from "../mesos/protocol/quota.ts";
import { isFrameworkRemovedMessage } from "../mesos/protocol/rejection-messages.ts";
import type { Store } from "../store.ts";
import { vipOwnerOf } from "../vip-labels.ts";
import { agentListPoller } from "./agent-list-poller.ts";
import { BridgeTracker } from "./api/bridge-tracker.ts";
import type { EventHub } from "./api/event-hub.ts";
import { History } from "./api/history.ts";
import { LoadWatch } from "./autoscale/load-watch.ts";
import { coreEventsOf } from "./core/decide.ts";
import { pendingPreDeploys } from "./core/deployments/pre-deploy.ts";
import type { MarathonEvent } from "./core/draft.ts";
import { tickMs } from "./core/handle-tick.ts";
import { replacementEvent } from "./core/instances/kill.ts";
import { routingEvent } from "./core/instances/routing-event.ts";
import { waitingLaunches } from "./core/placement/waiting-launches.ts";
import { instanceById, type MarathonSettings, type MarathonState } from "./core/state.ts";
import { reservationRoleFor } from "./core/volumes/reserved-resources.ts";
import { DatabaseMonitor } from "./databases/database-monitor.ts";
import { PasswordKeeper } from "./databases/password-keeper.ts";
import { QuotaWatch } from "./driver/quota-watch.ts";
import { type MasterDetector, SchedulerDriver } from "./driver/scheduler-driver.ts";
import { fetchStderrTail } from "./driver/stderr-tail.ts";
import { Engine, type PreloadedState } from "./engine.ts";
import { FailureRecorder } from "./failures/failure-recorder.ts";
import { AgentWatch } from "./health/agent-watch.ts";
import { Prober } from "./health/prober.ts";
import { ImageSweeper } from "./images/image-sweeper.ts";
import { ImagePrefetcher } from "./images/prefetch-images.ts";
import { RegistryClient } from "./images/registry-client.ts";
import { JobScheduler, type MesosConnection, type MesosListener } from "./jobs/job-scheduler.ts";
import { secretsOfJobs } from "./jobs/job-secrets.ts";
import { KeptFilesReporter } from "./kept-files-reporter.ts";
import { ApiError } from "./model/api-error.ts";
import { appOfInstance, isMeantToRun } from "./model/instance.ts";
import { PreviewKeeper } from "./previews/preview-keeper.ts";
import { neededSecrets } from "./secrets/secret-retention.ts";
import { SecretStore } from "./secrets/secret-store.ts";
import { AgentClient } from "./volumes/agent-client.ts";
import { VolumeService } from "./volumes/volume-service.ts";

export interface TermOptions {
  readonly store: Store;
  readonly self: string;
  readonly settings: MarathonSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly hub: EventHub;
  readonly detector: MasterDetector;
  readonly framework: Omit<FrameworkInfo, "id" | "hostname">;
  readonly hostname: string;
  readonly mesosCredentials?: string | undefined;
  readonly secretsKeyFile?: string | undefined;
  readonly registrySettingsFile?: string | undefined;
  readonly databaseSettingsFile?: string | undefined;
  readonly backupSettingsFile?: string | undefined;
  readonly tls?: HostTls | undefined;
  readonly log: (line: string) => void;
  readonly ahead?: Promise<PreloadedState | undefined> | undefined;
  /** Called if leadership ends by itself, for example on a store error, rather than through `end`. */
  readonly onEnd: (term: LeaderTerm) => void;
}

const secretCleanupIntervalMs = 60_000;
const bridgeProgressDelayMs = 20;

/** True if the previous leader left a deployment running or an instance being stopped or moved. */
const hasWorkInProgress = ({ deployments, instances }: MarathonState): boolean =>
  deployments.size > 0 ||
  [...instances.values()].some((ofApp) =>
    [...ofApp.values()].some((one) => !isMeantToRun(one) || one.replaces !== undefined),
  );

export class LeaderTerm {
  readonly history = new History();
  readonly proxies = new BridgeTracker(() => this.#passOnBridgeProgress());
  secrets: SecretStore | undefined;
  jobs: JobScheduler | undefined;
  volumes: VolumeService | undefined;
  failures: FailureRecorder | undefined;
  readonly databases: DatabaseMonitor;
  readonly #passwords: PasswordKeeper;
  readonly #options: TermOptions;
  #engine: Engine | undefined;
  #driver: SchedulerDriver | undefined;
  #prober: Prober | undefined;
  #images: ImageSweeper | undefined;
  #previews: PreviewKeeper | undefined;
  #prefetcher: ImagePrefetcher | undefined;
  #loads: LoadWatch | undefined;
  #keptFiles: KeptFilesReporter | undefined;
  #ticks: Timer | undefined;
  #bridgeProgress: Timer | undefined;
  #secretCleanup: Timer | undefined;
  #hasEnded = false;

  constructor(options: TermOptions) {
    this.#options = options;
    this.databases = new DatabaseMonitor({
      settingsFile: options.databaseSettingsFile,
      log: options.log,
      onSettingsChange: () => this.#announceRouting(),
      onPoll: () => void this.#passwords.sync(),
    });
    this.#passwords = new PasswordKeeper({
      monitor: this.databases,
      app: (id) => this.engine?.state.apps.get(id),
      readSecret: (name) => this.secrets?.read(name),
      log: options.log,
    });
  }

  /** Undefined until the state is loaded, and after the term ends. */
  get engine(): Engine | undefined {
    return this.#hasEnded ? undefined : this.#engine;
  }

  async start(): Promise<void> {
    const { log, clock, random, settings, store, self, hub, ahead } = this.#options;
    try {
      const startedAt = clock.monotonic();
      const holder = `${self} ${clock.now()} ${Math.floor(random() * 1e9)}`;
      let storedApps: MarathonState["apps"] | undefined;
      const engine: Engine = await Engine.start({
        store,
        holder,
        settings,
        clock,
        random,
        log,
        ahead,
        onCalls: (calls) => this.#driver?.send(this.secrets?.resolve(calls) ?? calls),
        onStored: (state) => {
          this.jobs?.setPreDeploys(pendingPreDeploys(state));
          this.failures?.observe(state);
          if (state.apps !== storedApps) void this.#passwords.sync();
          storedApps = state.apps;
        },
        onEvents: (events) => {
          for (const event of events) {
            this.history.note(event, this.#engine?.state);
            void this.#prefetcher?.observe(event, engine.state);
            if (event.eventType === "deployment_failed") void this.#publishFailure(event);
            else if (event.eventType !== replacementEvent) hub.publish(event);
          }
        },
        onEnd: (cause) => this.#onEngineEnd(cause),
      });
      this.secrets = await SecretStore.open({
        store,
        holder,
        keyFile: this.#options.secretsKeyFile,
        clock,
        log,
        onEnd: (cause) => engine.end(cause),
        onSet: () => void this.#passwords.sync(),
      });
      if (this.#hasEnded) {
        engine.end();
        return;
      }
      const { apps, instances } = engine.state;
      const tasks = [...instances.values()].reduce((sum, each) => sum + each.size, 0);
      log(`loaded ${apps.size} apps, ${tasks} instances in ${Math.round(clock.monotonic() - startedAt)} ms`);
      this.#engine = engine;
      this.databases.start();
      this.#startPreviews(engine, this.#startJobs(engine, holder), this.secrets);
      const { detector, tls } = this.#options;
      this.#prefetcher = new ImagePrefetcher(new AgentClient(() => detector.current, tls), log);
      const agents = new AgentClient(() => detector.current, tls);
      this.#loads = new LoadWatch({ engine, agents, proxies: this.proxies, clock, log });
      this.#keptFiles = new KeptFilesReporter({ state: () => engine.state, agents, clock });
      this.#startVolumeService(engine, holder);
      this.failures = new FailureRecorder({
        ...this.#options,
        holder,
        resolveSecret: (secret) => this.secrets?.resolver()(secret) ?? secret,
      });
      this.#secretCleanup = startInterval(secretCleanupIntervalMs, () => void this.#cleanUpSecrets(engine));
      this.#startDriver(engine);
    } catch (cause) {
      this.#onEngineEnd(cause);
    }
  }

  #announceRouting(): void {
    const { hub, clock } = this.#options;
    hub.publish({ eventType: routingEvent, timestamp: new Date(clock.now()).toISOString() });
  }

  async #cleanUpSecrets(engine: Engine): Promise<void> {
    const { jobs, secrets } = this;
    if (jobs === undefined) return;
    const { clock, log } = this.#options;
    try {
      await secrets?.deleteUnneeded(() =>
        neededSecrets(engine.state, secretsOfJobs(jobs.state), clock.now()),
      );
    } catch (error) {
      // An ApiError means that the jobs are still loading, or that a failed write has ended the term.
      if (!(error instanceof ApiError)) log(`cannot delete unneeded secrets: ${String(error)}`);
    }
  }

  /** Starts the job scheduler in the background, so that apps do not wait for the jobs to load. */
  #startJobs(engine: Engine, holder: string): JobScheduler {
    const { store, clock, random, settings } = this.#options;
    const log = (line: string): void => this.#options.log(`job scheduler: ${line}`);
    this.jobs = new JobScheduler({
      store,
      holder,
      clock,
      random,
      log,
      roles: settings.acceptedResourceRoles ?? [settings.role, "*"],
      apps: {
        caughtUp: () => engine.caughtUp(),
        waiting: () => waitingLaunches(engine.state, momentOf(clock)),
        routed: (group) =>
          [...engine.state.apps.values()].filter((app) => app.groupNetwork && vipOwnerOf(app.id) === group),
      },
      onAddress: () => this.#announceRouting(),
      connect: (listener) => this.#connectJobs(listener, log),
      onPreDeployResult: (result) => engine.post(result),
      onFailure: (cause) => engine.end(cause),
    });
    this.jobs.setPreDeploys(pendingPreDeploys(engine.state));
    void this.jobs.start();
    return this.jobs;
  }

  #startPreviews(engine: Engine, jobs: JobScheduler, secrets: SecretStore): void {
    const { detector, tls, clock, log, registrySettingsFile } = this.#options;
    this.#images = new ImageSweeper({
      registry: () => RegistryClient.from(registrySettingsFile, tls),
      state: () => {
        // The next leader may have deployed images that this state lacks.
        if (this.#hasEnded) throw new Error("this Marathon no longer leads");
        return engine.state;
      },
      jobs: () => jobs.state,
      log,
    });
    const agents = new AgentClient(() => detector.current, tls);
    const onRemoved = (): void => this.#images?.request();
    this.#previews = new PreviewKeeper({ engine, jobs, secrets, agents, clock, log, onRemoved });
  }

  #startVolumeService(engine: Engine, holder: string): void {
    const { store, clock, log, detector, tls, framework, backupSettingsFile } = this.#options;
    this.volumes = new VolumeService({
      engine,
      store,
      holder,
      clock,
      log,
      framework,
      role: reservationRoleFor(framework.name),
      agents: new AgentClient(() => detector.current, tls),
      settingsFile: backupSettingsFile,
      resolveSecret: (secret) => this.secrets?.resolver()(secret) ?? secret,
      onFailure: (cause) => engine.end(cause),
    });
    void this.volumes.refresh();
  }

  #connectJobs(listener: MesosListener, log: (line: string) => void): MesosConnection {
    const { detector, hostname, mesosCredentials: credentials, tls, settings } = this.#options;
    const { user, principal, failover_timeout } = this.#options.framework;
    const framework: FrameworkInfo = {
      name: "metronome",
      user,
      principal,
      hostname,
      failover_timeout,
      role: settings.role,
      // Checkpointing and PARTITION_AWARE are both needed to distinguish a task that never started from one that did.
      checkpoint: true,
      capabilities: [{ type: "PARTITION_AWARE" }],
      // Jobs share Marathon's quota.
      labels: { labels: [{ key: quotaRoleLabel, value: reservationRoleFor(this.#options.framework.name) }] },
    };
    const driver = new SchedulerDriver({
      ...listener,
      detector,
      framework,
      credentials,
      tls,
      log,
      isUpstreamMesos: settings.isUpstreamMesos,
    });
    driver.start();
    return { send: (calls) => driver.send(this.secrets?.resolve(calls) ?? calls), stop: () => driver.stop() };
  }

  #startDriver(engine: Engine): void {
    const { log, detector, framework, hostname, self, mesosCredentials, clock, tls } = this.#options;
    const webui = `${tls === undefined ? "http" : "https"}://${self}`;
    this.#driver = new SchedulerDriver({
      detector,
      framework: {
        ...framework,
        hostname,
        webui_url: framework.webui_url ?? webui,
        labels: {
          labels: [
            { key: reservationRoleLabel, value: reservationRoleFor(framework.name) },
            ...(framework.webui_url === undefined ? [] : [{ key: ownUrlLabel, value: webui }]),
          ],
        },
      },
      frameworkId: () => engine.state.frameworkId,
      credentials: mesosCredentials,
      isUpstreamMesos: this.#options.settings.isUpstreamMesos,
      tls,
      onSubscribed: (frameworkId, { host, port }) => {
        log(`subscribed at ${host}:${port} as ${frameworkId}`);
        engine.post({ type: "subscribed", frameworkId, master: `${host}:${port}` });
      },
      onEvent: (event) => {
        for (const one of coreEventsOf(event, engine.state.agents.size)) engine.post(one);
      },
      onDisconnected: () => engine.post({ type: "disconnected" }),
      onError: (text) => {
        log(`the Mesos master rejected the framework: ${text}`);
        if (isFrameworkRemovedMessage(text)) engine.post({ type: "frameworkRemoved" });
      },
      log,
    });
    this.#prober = new Prober({
      state: () => this.engine?.state,
      onHealth: (result) => {
        if (this.volumes?.isPausing(result.appId) !== true) engine.post({ type: "health", result });
      },
      onReadiness: (result) => engine.post({ type: "readiness", result }),
      onFault: (appId, error) => engine.post({ type: "fault", appId, error }),
      clock,
    });
    const quotaWatch = new QuotaWatch(this.#options);
    const agentWatch = new AgentWatch(clock);
    const pollAgentList = agentListPoller(engine, new AgentClient(() => detector.current, tls), clock);
    const tick = (): void => {
      pollAgentList();
      const [proxies, now] = [this.proxies, clock.monotonic()];
      proxies.awaitedBy(engine.state.unserved.values(), now);
      proxies.reports.prune((id) => instanceById(engine.state, appOfInstance(id), id) !== undefined);
      engine.post({
        type: "tick",
        servedUntil: proxies.servedUntil(now),
        reports: proxies.summary(now),
        quotas: quotaWatch.poll(engine.state, now),
        silence: agentWatch.poll(engine.state),
      });
    };
    if (hasWorkInProgress(engine.state)) {
      this.proxies.expect(clock.monotonic());
      tick();
    }
    this.#ticks = startInterval(tickMs, tick);
    this.#driver.start();
    this.#prober.start();
  }

  /** Lets a deployment go on without waiting for the next tick. Each agent has a bridge, so more agents wait longer. */
  #passOnBridgeProgress(): void {
    const { engine, proxies } = this;
    if (engine === undefined || this.#bridgeProgress !== undefined) return;
    const delayMs = bridgeProgressDelayMs + engine.state.agents.size;
    if (delayMs >= tickMs || engine.state.deployments.size === 0) return;
    this.#bridgeProgress = startTimer(delayMs, () => {
      this.#bridgeProgress = undefined;
      const now = this.#options.clock.monotonic();
      engine.post({ type: "bridges", servedUntil: proxies.servedUntil(now), reports: proxies.summary(now) });
    });
  }

  /**
   * Publishes a failed deployment with the last stderr lines of the instance that caused it. Other events do not wait
   * for this.
   */
  async #publishFailure(event: MarathonEvent): Promise<void> {
    const { hub, log, detector, tls } = this.#options;
    const { id, taskId, slaveId: agentId } = event;
    const master = detector.current;
    // A pre-deploy task belongs to the job scheduler's framework.
    const frameworkId =
      typeof event.frameworkId === "string" ? event.frameworkId : this.#engine?.state.frameworkId;
    if (
      typeof id !== "string" ||
      typeof taskId !== "string" ||
      typeof agentId !== "string" ||
      !master ||
      !frameworkId
    ) {
      hub.publish(event);
      return;
    }
    try {
      const stderr = await fetchStderrTail({ taskId, agentId, frameworkId, master, tls });
      this.engine?.post({ type: "lastWords", deploymentId: id, stderr });
      hub.publish({ ...event, stderr });
    } catch (error) {
      log(`failed to fetch the last log lines of ${taskId}: ${String(error)}`);
      hub.publish(event);
    }
  }

  #onEngineEnd(cause: unknown): void {
    if (this.#hasEnded) return;
    const isInternalError = cause instanceof TypeError || cause instanceof RangeError;
    const text =
      cause instanceof Error ? ((isInternalError ? cause.stack : undefined) ?? cause.message) : String(cause);
    this.#options.log(`giving up leadership: ${text}`);
    this.#stop();
    this.#options.onEnd(this);
  }

  end(why: string): void {
    if (this.#hasEnded) return;
    this.#stop();
    this.#engine?.end(new Error(why));
  }

  #stop(): void {
    this.#hasEnded = true;
    this.#ticks?.stop();
    this.#bridgeProgress?.stop();
    this.#secretCleanup?.stop();
    this.#prober?.stop();
    this.#prefetcher?.stop();
    this.#previews?.stop();
    this.#keptFiles?.stop();
    this.#images?.stop();
    this.#loads?.stop();
    this.jobs?.stop();
    this.volumes?.stop();
    this.failures?.stop();
    this.databases.stop();
    this.#driver?.stop();
  }
}
