/**
 * Keeps one haproxy.cfg in sync with Marathon. Each sync is called a round. One faulty app never keeps the others from
 * being served.
 */

import { rename } from "node:fs/promises";
import { systemClock } from "../../base/time/clock.ts";
import { hostAddresses } from "../host-addresses.ts";
import type { HostTls } from "../host-tls.ts";
import { ingressProof } from "../http/access/ingress-header.ts";
import { reserveSpace } from "../reserved-space.ts";
import { bisectRejected } from "./bisect.ts";
import { AcmeCertificates, type AcmeOptions, type AcmeOutcome } from "./certificates/acme-certificates.ts";
import { withCertificateState } from "./certificates/certificate-files.ts";
import type { AppHost } from "./certificates/certificate-orders.ts";
import { IngressCertificates } from "./certificates/ingress-certificates.ts";
import { checkPrerequisites } from "./check-prerequisites.ts";
import { apiRoute, mastersAsInstances } from "./config/api-backend.ts";
import {
  adminSocketPathOf,
  assignedRoutesAndServersIn,
  bindsExcept,
  bindsIn,
  configHashOf,
  defaultSocket,
  withConfigHash,
  withoutBinds,
} from "./config/config-text.ts";
import { maxConnectionsPerApp } from "./config/connection-limits.ts";
import type { ApiOptions, HaproxyOptions } from "./config/haproxy-view.ts";
import { type RenderedHaproxy, renderHaproxy } from "./config/render-haproxy.ts";
import { withRouteMaps } from "./config/route-maps.ts";
import { findServerAddresses } from "./config/server-addresses.ts";
import { ExcludedApps } from "./excluded-apps.ts";
import { FlappingApps } from "./flapping-apps.ts";
import { HttpDetector } from "./http-detector.ts";
import { MarathonSource, MarathonUnavailable } from "./marathon-source.ts";
import { HostNetwork } from "./network/host-network.ts";
import { nodeProblem, type Problem } from "./problem.ts";
import { ProblemReport, type ProblemReportOptions } from "./problem-report.ts";
import type { TunnelProbes } from "./routed/tunnel-probes.ts";
import { runCommand } from "./run-command.ts";
import { FormerInstances } from "./runtime/former-instances.ts";
import {
  checkConfig,
  type InstallOptions,
  type InstallOutcome,
  installConfig,
  installServerListsOnly,
  readText,
  recoverInterruptedInstall,
  startIfDead,
} from "./runtime/install-config.ts";
import { isHaproxySocketOpen, queryHaproxy, sectionsWithLostPorts } from "./runtime/running-haproxy.ts";
import { findUnbindable, movedBinds, untilBindable } from "./runtime/unbindable.ts";
import type { ServedApp } from "./served-app.ts";
import { TrafficReporter } from "./traffic/traffic-reporter.ts";

export interface BridgeOptions extends ProblemReportOptions {
  readonly marathons: readonly string[];
  readonly credentials?: string | undefined;
  readonly tls?: HostTls | undefined;
  readonly proxy?: string | undefined;
  /** The host name under which the ingress serves Marathon's API. It needs `tls`. */
  readonly apiHost?: string | undefined;
  /** The path of haproxy.cfg. */
  readonly config: string;
  /** The text of a Handlebars template that replaces the built-in one. */
  readonly template?: string | undefined;
  readonly haproxy: Omit<
    HaproxyOptions,
    | "api"
    | "vips"
    | "unbindable"
    | "before"
    | "addresses"
    | "certificates"
    | "certifiedHosts"
    | "acmeThumbprint"
  >;
  /** Certificate files and directories for the ingress on port 443. */
  readonly certificates?: readonly string[] | undefined;
  /** Settings for obtaining more certificates through ACME. */
  readonly acme?: AcmeOptions | undefined;
  readonly check?: readonly string[];
  /** The command that makes HAProxy reload its file, or starts it if it has died. */
  readonly reload: readonly string[];
  readonly loadTimeoutMs?: number;
  /**
   * How long `--leave` makes the ingress health check fail, so that load balancers notice. If undefined, the time is
   * chosen automatically.
   */
  readonly healthGraceMs?: number | undefined;
  /** HAProxy's master CLI (`-S`). Defaults to the distribution's, unless the admin socket is a custom one. */
  readonly masterSocket?: string | undefined;
}

const defaultMasterSocket = "/run/haproxy-master.sock";
const defaultCheck = ["haproxy", "-c", "-f"];
const defaultLoadTimeoutMs = 30_000;
const versionTimeoutMs = 5_000;
const maxChecks = 60;
/**
 * Maximum number of trial loads when searching for the apps that HAProxy rejects. Kept low because HAProxy accepts no
 * connections for a second during each failed load.
 */
const maxLoads = 6;
/** A configuration that HAProxy rejected as a whole is retried after this long, because HAProxy may just have been down. */
const retryRejectedMs = 60_000;

export type SyncOutcome = InstallOutcome | { readonly outcome: "away"; readonly why: string };
type RejectedInstall = Extract<InstallOutcome, { outcome: "refused" }>;

interface RejectedConfig {
  readonly text: string;
  readonly atMs: number;
  readonly outcome: RejectedInstall;
  /** True if HAProxy's server lists were still updated, although it rejected the configuration. */
  readonly follows: boolean;
}

/** The state of HAProxy and its configuration before a sync round. */
interface RoundState {
  readonly current: string;
  readonly isAlive: boolean;
  /** The addresses that HAProxy listens on. Undefined if it runs an unknown configuration. */
  readonly own: ReadonlySet<string> | undefined;
  readonly before: ReadonlySet<string>;
  readonly adminSocket: string;
}

export class Bridge {
  readonly #options: BridgeOptions;
  readonly #install: InstallOptions;
  readonly #source: MarathonSource;
  readonly #excluded = new ExcludedApps();
  readonly #flapping = new FlappingApps();
  readonly #former = new FormerInstances();
  readonly #httpDetector = new HttpDetector();
  readonly #certificates: IngressCertificates;
  readonly #acme: AcmeCertificates | undefined;
  /** The host names that previews have or had. Their certificates raise no alert. */
  readonly previewHosts = new Set<string>();
  /** The full host names that route to apps, as of the last sync. */
  #hostsServed: readonly AppHost[] | undefined;
  readonly #report: ProblemReport;
  readonly #network: HostNetwork;
  /**
   * A Marathon client for DNS and firewall updates. It sends no proxy name, so that Marathon does not mistake its
   * requests for HAProxy updates.
   */
  readonly #networkSource: MarathonSource;
  readonly #traffic: TrafficReporter;
  readonly #masterSocket: string | undefined;
  #version: string | undefined;
  #current = "";
  #marathonDownSince: number | undefined;
  #refused: RejectedConfig | undefined;

  constructor(options: BridgeOptions) {
    this.#options = options;
    const { config, reload, check = defaultCheck, loadTimeoutMs = defaultLoadTimeoutMs } = options;
    this.#install = { config, reload, check, loadTimeoutMs, log: options.log };
    this.#acme = options.acme && new AcmeCertificates(options.acme);
    this.#certificates = new IngressCertificates({
      given: options.certificates ?? [],
      obtained: this.#acme?.certificates,
      own: `${config}.certificates`,
    });
    this.#source = new MarathonSource(options);
    this.#report = new ProblemReport(options);
    this.#network = new HostNetwork(config);
    this.#networkSource = new MarathonSource({ ...options, proxy: undefined });
    const { frontPort, keepAliveMs, adminSocket = defaultSocket } = options.haproxy;
    this.#masterSocket =
      options.masterSocket ?? (adminSocket === defaultSocket ? defaultMasterSocket : undefined);
    this.#traffic = new TrafficReporter({
      isIngress: frontPort !== undefined,
      keepAliveMs,
      masterSocket: this.#masterSocket,
      routedConnections: (ids) => this.#network.routed.openConnections(ids),
      send: (report) => this.#source.reportTraffic(report),
      log: options.log,
    });
  }

  /** Sends Marathon a traffic report for the apps that it asked about in the last sync. Never rejects. */
  reportTraffic(): Promise<void> {
    return this.#traffic.report();
  }

  /** Probes the last sync's ports for HTTP. If the result is true, the caller must run a sync. Never rejects. */
  detectHttp(): Promise<boolean> {
    return this.#httpDetector.probe(performance.now());
  }

  /** Probes the tunnels of the routed network once. Never rejects. */
  probeTunnels(): Promise<void> {
    return this.#network.probeTunnels();
  }

  get tunnels(): Pick<TunnelProbes, "states"> {
    return this.#network.routed.tunnels;
  }

  get source(): MarathonSource {
    return this.#source;
  }

  /** The number of problems found in the last sync. */
  get problems(): number {
    return this.#report.count;
  }

  /** Renders the configuration for Marathon's current state without changing anything. Throws MarathonUnavailable. */
  async render(): Promise<RenderedHaproxy> {
    const cluster = await this.#network.update(this.#source, { isDryRun: true });
    const rendered = await this.#render(cluster.apps, await this.#probe());
    return { ...rendered, problems: [...this.#network.problems, ...rendered.problems] };
  }

  /**
   * Updates haproxy.cfg before HAProxy starts at boot, so that it does not route to instances that are gone.
   * Returns why it kept the file, if it did. Never rejects.
   */
  async prepare(): Promise<string | undefined> {
    try {
      const state = await this.#probe();
      if (await isHaproxySocketOpen(state.current)) return "HAProxy is already running";
      const { apps } = await this.#network.update(this.#networkSource);
      const { text, internalPorts } = await this.#render(apps, state);
      await this.#network.closePorts(internalPorts);
      return await checkConfig(withConfigHash(text), this.#install, (file) =>
        rename(file, this.#install.config),
      );
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  }

  /** Returns HAProxy's error for the template, unless an app is the cause. Writes a temporary file next to `config`. */
  async refusalOfTemplate(): Promise<string | undefined> {
    const apps = await this.#source.apps().catch((error: unknown) => {
      if (error instanceof MarathonUnavailable) return [];
      throw error;
    });
    const state = await this.#probe();
    const errorWith = async (served: readonly ServedApp[]): Promise<string | undefined> =>
      await checkConfig((await this.#render(served, state)).text, this.#install);
    const { apiHost } = this.#options;
    if (
      apiHost !== undefined &&
      !(await this.#render([], state)).text.includes(`use_backend ${apiRoute(apiHost).backend} `)
    )
      return "marathon_public_api_host needs a template that renders front.routes";
    return (await errorWith(apps)) && (await errorWith([]));
  }

  /** Whether DNS or the firewall needs a sync even if no app changes. */
  async isNetworkStale(): Promise<boolean> {
    return await this.#network.isStale();
  }

  /** Updates DNS names and the firewall for task ports, without waiting for the current sync to finish. */
  async syncNetwork(): Promise<void> {
    if (this.#network.vips === undefined) return;
    try {
      await this.#network.update(this.#networkSource);
    } catch (error) {
      // Ignore an unreachable Marathon, which the next sync reports.
      if (!(error instanceof MarathonUnavailable)) throw error;
    }
  }

  async isHaproxyAlive(): Promise<boolean> {
    return (await queryHaproxy(this.#current)) !== undefined;
  }

  /**
   * Orders at most one certificate. If the result is "obtained", the caller must run a sync so that HAProxy loads it.
   * Never rejects.
   */
  async obtainCertificate(): Promise<AcmeOutcome> {
    const hosts = this.#hostsServed?.filter(({ host }) => !this.#certificates.isGivenFor(host));
    return hosts === undefined || this.#acme === undefined ? "idle" : await this.#acme.obtain(hosts);
  }

  /** Throws if the configuration directory or a required program is missing. */
  requireMeans(): void {
    checkPrerequisites(this.#install);
  }

  /** Syncs HAProxy with Marathon once. Never rejects. */
  async sync(): Promise<SyncOutcome> {
    try {
      return await this.#round();
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      await this.#report.tell([
        {
          ...nodeProblem("cannot update HAProxy, keeping the previous configuration", why),
          followsNothing: true,
        },
      ]);
      // Even if the disk is full, HAProxy can start from the existing file.
      if (await isHaproxyDead(this.#current)) await startIfDead(this.#current, this.#options);
      return { outcome: "away", why };
    } finally {
      reserveSpace(this.#options.config);
    }
  }

  async #round(): Promise<SyncOutcome> {
    await recoverInterruptedInstall(this.#install);
    const state = await this.#probe();
    let apps: readonly ServedApp[];
    try {
      apps = this.#flapping.steady((await this.#network.update(this.#source)).apps, performance.now());
    } catch (error) {
      if (!(error instanceof MarathonUnavailable)) throw error;
      return await this.#withoutMarathon(error.message, state);
    }
    this.#marathonDownSince = undefined;
    this.#httpDetector.update(apps, this.#options.haproxy.groups);
    this.#traffic.watch(this.#source.trafficRequest);
    let served: Served | undefined;
    try {
      served = await this.#serve(this.#excluded.without(apps), state);
    } finally {
      await this.#watchTraffic(apps, served);
    }
    const { outcome, problems, hosts, internalPorts } = served;
    if (outcome.outcome !== "refused") await this.#network.reopenPortsExcept(internalPorts);
    if (outcome.outcome !== "refused" || this.#refused?.follows)
      await this.#former.disconnect(apps, { admin: state.adminSocket, master: this.#masterSocket });
    const previews = new Set(apps.flatMap(({ id, isPreview }) => (isPreview ? id : [])));
    this.#hostsServed = hosts.map((one) => (previews.has(one.app) ? { ...one, isPreview: true } : one));
    for (const { host, app } of hosts)
      if (previews.has(app)) this.previewHosts.add(host);
      else this.previewHosts.delete(host);
    if (outcome.outcome === "replaced") {
      this.#flapping.reloaded(performance.now());
      this.#options.log(`updated "${this.#options.config}" and reloaded HAProxy`);
    }
    const followsNothing = this.#refused?.follows === false || undefined;
    const refusal = outcome.outcome === "refused" ? [{ ...problemOf(outcome), followsNothing }] : [];
    await this.#report.tell(
      [
        ...refusal,
        ...this.#network.problems,
        ...this.#certificates.problems,
        ...(this.#acme?.problems ?? []),
        ...this.#excluded.problems,
        ...problems,
      ],
      ({ app = "", isOfPreview = false }) => isOfPreview || previews.has(app),
    );
    return outcome;
  }

  /** Passes the result of a sync to the traffic reporter. `served` is undefined if the sync failed. */
  async #watchTraffic(apps: readonly ServedApp[], served: Served | undefined): Promise<void> {
    const request = this.#source.trafficRequest;
    const { frontPort, groups = [], serviceAddress, reservedPorts, acmeDomain } = this.#options.haproxy;
    const { certifiedHosts = [] } = this.#certificates.front;
    const acme = this.#acme && { domain: acmeDomain };
    const problems = served?.problems ?? [];
    const lacksIngressPort =
      frontPort !== undefined && problems.some(({ app, port }) => app === undefined && port === frontPort);
    const config = (await readText(this.#options.config)) ?? "";
    this.#traffic.update(
      request && {
        request,
        apps,
        groups,
        problems,
        rejected: this.#excluded.problems,
        fault: lacksIngressPort ? `cannot listen on port ${frontPort}` : undefined,
        isOutdated: served === undefined || served.outcome.outcome === "refused",
        adminSocket: adminSocketPathOf(config),
        claims: assignedRoutesAndServersIn(config),
        ingress:
          frontPort === undefined
            ? undefined
            : {
                port: frontPort,
                serviceAddress,
                reservedPorts,
                certifiedHosts,
                acme,
                isolatesProjects: this.#network.routed.isolates || undefined,
                exposesInternalPorts: this.#network.problems.some(({ isExposed }) => isExposed) || undefined,
              },
      },
    );
  }

  async #probe(): Promise<RoundState> {
    await this.#certificates.rescan();
    const current = (await readText(this.#options.config)) ?? "";
    this.#current = current;
    const running = await queryHaproxy(current);
    const hasNoSocket = running === undefined && !(await isHaproxySocketOpen(current));
    const isDead = hasNoSocket && (await isHaproxyDead(current));
    // Trust the file's list of HAProxy's ports if both the file and the running HAProxy carry the bridge's
    // configuration hash, or if the file does and HAProxy does not respond in time. The hashes need not match, because
    // an earlier bridge may have changed servers at run time, which affects no port. Mistaking another program's port
    // for HAProxy's would make every load fail.
    const isKnown =
      configHashOf(current) !== undefined && (running === undefined || running.mark !== undefined);
    return {
      current,
      isAlive: running !== undefined,
      own: isDead
        ? new Set()
        : isKnown
          ? new Set(bindsExcept(current, await sectionsWithLostPorts(current)))
          : undefined,
      before: assignedRoutesAndServersIn(current),
      adminSocket: this.#socketAfter(current, hasNoSocket && !isDead),
    };
  }

  /**
   * Returns the admin socket path for the next configuration. HAProxy does not recreate a socket that it already had,
   * so if the socket file was removed, this switches to the other of two paths.
   */
  #socketAfter(current: string, isRemoved: boolean): string {
    const primary = this.#options.haproxy.adminSocket ?? defaultSocket;
    const other = `${primary}.2`;
    return (adminSocketPathOf(current) === other) === isRemoved ? primary : other;
  }

  async #render(
    apps: readonly ServedApp[],
    { own, before, current, adminSocket }: RoundState,
    front = this.#certificates.front,
  ): Promise<RenderedHaproxy> {
    const { template } = this.#options;
    const acmeThumbprint = await this.#acme?.thumbprint();
    const mostConnections = maxConnectionsPerApp();
    const haproxy = { ...this.#options.haproxy, ...front, acmeThumbprint, adminSocket, mostConnections };
    this.#version ??= haproxy.haproxyVersion ?? (await haproxyVersion());
    const addresses = this.#network.routed.throughTunnels(
      await findServerAddresses(apps, hostAddresses, current),
    );
    const api = this.#apiOptions(current);
    const masters = await findServerAddresses([{ instances: api?.masters ?? [] }], hostAddresses, current);
    const options: HaproxyOptions = {
      ...haproxy,
      api: api && { ...api, addresses: masters },
      haproxyVersion: this.#version,
      before,
      addresses,
      httpVerdicts: this.#httpDetector.verdicts,
      vips: this.#network.vips,
    };
    const first = renderHaproxy(apps, options, template);
    const unbindable = await unbindableIn(first.text, own);
    const { text, ...more } =
      unbindable.size === 0 ? first : renderHaproxy(apps, { ...options, unbindable }, template);
    return { text: await withCertificateState(withRouteMaps(text, this.#install.config)), ...more };
  }

  #apiOptions(current: string): Omit<ApiOptions, "addresses"> | undefined {
    const { apiHost: host, tls, marathons } = this.#options;
    if (host === undefined || tls === undefined) return undefined;
    const masters = mastersAsInstances(marathons);
    return { host, masters, mastersCaFile: tls.mastersCaFile, proof: ingressProof(tls.files, current) };
  }

  /** Installs the configuration, leaving out any apps that HAProxy rejects. */
  async #serve(apps: readonly ServedApp[], state: RoundState, isRetry = false): Promise<Served> {
    const { text, ...plan } = await this.#render(apps, state);
    await this.#network.closePorts(plan.internalPorts);
    const past = this.#refused;
    if (past?.text === text && state.isAlive && performance.now() - past.atMs < retryRejectedMs)
      return { outcome: past.outcome, ...plan };
    // After a rejected configuration, update the server lists before trying to load again. Another failed load may take
    // longer than draining instances wait before they stop.
    const followed = past && (await installServerListsOnly(text, this.#install));
    // Release a port whose address changes in one reload, and bind it in the next. A new HAProxy worker that finds a
    // port held by the old worker makes the old worker close all its ports, including those of other apps.
    const moved = movedBinds(bindsIn(text), state.own);
    const outcome = await this.#load(withConfigHash(withoutBinds(text, moved)), state);
    this.#refused = undefined;
    if (outcome.outcome !== "refused" && moved.size > 0) {
      await untilBindable(moved);
      return await this.#serve(apps, { ...(await this.#probe()), before: state.before }, isRetry);
    }
    if (outcome.outcome !== "refused") return { outcome, ...plan };
    // Another program has just taken a port. Retry without that port.
    if (outcome.by !== "check" && !isRetry && (await unbindableIn(text, state.own)).size > 0)
      return await this.#serve(apps, await this.#probe(), true);
    const refused = await this.#findRejectedApps(apps, state, outcome.by);
    if (refused.size === 0 && outcome.by === "check" && (await this.#leaveOutBadCertificates(state)))
      return await this.#serve(apps, state);
    if (refused.size === 0) {
      const follows = followed ?? (await installServerListsOnly(text, this.#install));
      this.#refused = { text, atMs: performance.now(), outcome, follows };
      return { outcome, ...plan };
    }
    this.#excluded.add(refused);
    return await this.#serve(
      apps.filter((app) => !refused.has(app)),
      await this.#probe(),
    );
  }

  async #load(text: string, { own }: RoundState): Promise<InstallOutcome> {
    const takenPorts = async () => [...(await unbindableIn(text, own)).keys()];
    return await installConfig(text, { ...this.#install, takenPorts });
  }

  async #leaveOutBadCertificates(state: RoundState): Promise<boolean> {
    return await this.#certificates.leaveOutBad(async (front) => {
      const { text } = await this.#render([], state, front);
      return await checkConfig(withConfigHash(text), this.#install);
    });
  }

  /** Returns the apps that make HAProxy reject the configuration, each with its error. Empty if no app is the cause. */
  async #findRejectedApps(
    apps: readonly ServedApp[],
    state: RoundState,
    by: RejectedInstall["by"],
  ): Promise<ReadonlyMap<ServedApp, string>> {
    const { known = [], others = [] } = Object.groupBy(apps, (app) =>
      isServed(app, state) ? "known" : "others",
    );
    const textOf = async (part: readonly ServedApp[], on = state): Promise<string> =>
      withConfigHash((await this.#render(part, on)).text);
    const checked = async (part: readonly ServedApp[]): Promise<string | undefined> =>
      await checkConfig(await textOf(part), this.#install);
    // A trial load serves real traffic, so it always includes the apps that were served before.
    const loaded = async (part: readonly ServedApp[]): Promise<string | undefined> => {
      // Read HAProxy's state again, because it now holds the ports of the previous trial load.
      const now = { ...(await this.#probe()), before: state.before };
      const done = await installConfig(await textOf([...known, ...part], now), this.#install);
      return done.outcome === "refused" ? done.output : undefined;
    };
    if (by === "check" && (await checked([])) === undefined)
      return await bisectRejected({ groups: [known, others], refusal: checked, maxTries: maxChecks });
    if (by === "load" && others.length > 0 && (await loaded([])) === undefined)
      return await bisectRejected({ groups: [others], refusal: loaded, maxTries: maxLoads });
    return new Map();
  }

  /**
   * Handles a sync in which Marathon is unreachable. HAProxy keeps its current configuration. If HAProxy has died, it
   * is started from that file, without the ports that it cannot bind.
   */
  async #withoutMarathon(why: string, { current, isAlive, own }: RoundState): Promise<SyncOutcome> {
    this.#marathonDownSince ??= systemClock.now();
    const unreachable = nodeProblem("cannot reach Marathon, keeping the previous configuration", why);
    const problems: Problem[] = [
      { ...unreachable, lacksMarathon: true, followsNothing: true, since: this.#marathonDownSince },
    ];
    if (!isAlive && current !== "") {
      const unbindable = await findUnbindable(bindsIn(current), own);
      const outcome = await installConfig(withConfigHash(withoutBinds(current, unbindable)), this.#install);
      for (const [bind, reason] of unbindable)
        problems.push(nodeProblem(`HAProxy cannot listen on ${bind}`, reason));
      if (outcome.outcome === "refused") problems.push(problemOf(outcome));
    }
    await this.#report.tell(problems);
    return { outcome: "away", why };
  }
}

const unbindableIn = (config: string, own: RoundState["own"]): Promise<ReadonlyMap<string, string>> =>
  findUnbindable(
    bindsIn(config).filter((bind) => own?.has(bind) !== true),
    own,
  );

/** Decides whether HAProxy is dead when its admin socket is missing. If all of its ports are in use, it counts as alive. */
async function isHaproxyDead(config: string): Promise<boolean> {
  const binds = new Set(bindsIn(config));
  return binds.size === 0 || (await findUnbindable(binds, new Set())).size < binds.size;
}

interface Served extends Omit<RenderedHaproxy, "text"> {
  readonly outcome: InstallOutcome;
}

const isServed = ({ instances }: ServedApp, { before }: RoundState): boolean =>
  instances.some(({ id, ports }) => ports.some((port) => before.has(`server ${id}:${port}`)));

/** Returns a version such as "2.6". If it cannot be determined, a current version is assumed and `haproxy -c` decides. */
async function haproxyVersion(): Promise<string | undefined> {
  const { output } = await runCommand(["haproxy", "-v"], versionTimeoutMs);
  return /version (\d+\.\d+)/.exec(output)?.[1];
}

function problemOf({ by, output }: RejectedInstall): Problem {
  const matter =
    by === "check"
      ? "HAProxy rejected the new configuration and keeps the previous one"
      : "HAProxy could not load the new configuration, so the previous one was restored";
  return { what: `${matter}:\n${output}`, matter, cannotReload: by === "reload" || undefined };
}
