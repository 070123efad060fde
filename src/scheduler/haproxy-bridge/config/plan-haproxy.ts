import type { AppHost } from "../certificates/certificate-orders.ts";
import { nodeProblem, type Problem } from "../problem.ts";
import { isInternalPort, type ServedApp } from "../served-app.ts";
import {
  type AppPort,
  appPorts,
  backendName,
  backendSettingsOf,
  isRoutedById,
  validApps,
} from "./app-ports.ts";
import { frontendRules, httpBackendRules } from "./connection-rules.ts";
import type { HaproxyOptions, HaproxyView } from "./haproxy-view.ts";
import { basicAuthUsersOf, ingressRules } from "./label-rules.ts";
import { planIngress } from "./plan-ingress.ts";
import {
  bindOptionsOf,
  canRetryReads,
  formatBindAddress,
  isHaproxyAtLeast,
  planServices,
  servicePortOf,
} from "./plan-services.ts";
import { planVips } from "./plan-vips.ts";
import { previewLogins } from "./preview-login.ts";

export interface HaproxyPlan {
  readonly view: HaproxyView;
  /** The internal service ports that apps were granted. A port that an app merely requests, such as 22, is not listed. */
  readonly internalPorts: readonly number[];
  /** The full host names that route to apps. Each may have a certificate. */
  readonly hosts: readonly AppHost[];
  /** Everything that apps ask for but the proxy cannot provide, such as a port that is in use, with the reasons. */
  readonly problems: readonly Problem[];
}

const systemUser = { user: "haproxy", group: "haproxy", chroot: "/var/lib/haproxy" };
const defaultConnectTimeoutMs = 2_000;
const passwordPattern = /^[\x21-\x7e]{1,128}$/;

/** Decides what the proxy serves. Pure; the order of `apps` does not matter. */
export function planHaproxy(apps: readonly ServedApp[], options: HaproxyOptions): HaproxyPlan {
  const problems: Problem[] = [];
  const valid = validApps(apps, problems);
  const ports = appPorts(valid, options, problems);
  const own = builtInListenerPorts(options);
  // If another program holds one of HAProxy's own ports (ingress, HTTPS, app id or statistics), the others are still
  // served.
  const listen = (port: number | undefined, loss: string, address = "*"): number | undefined => {
    const why = port === undefined ? undefined : options.unbindable?.get(formatBindAddress(address, port));
    if (why !== undefined)
      problems.push({ ...nodeProblem(`HAProxy cannot listen on port ${port}, so ${loss}`, why), port });
    return why === undefined ? port : undefined;
  };
  const ingressPort = listen(own.front, "routing by host name is unavailable");
  const https = listen(own.https, "HTTPS is unavailable");
  // Like service ports, the port that routes by app id needs no host name, so it binds to the same address.
  const idsAddress = options.serviceAddress ?? "*";
  const appIds = listen(own.appIds, "routing by app id is unavailable", idsAddress);
  const stats = listen(own.stats, "the statistics page is unavailable", "127.0.0.1");
  const certificates = https === undefined ? null : (options.certificates ?? null);
  const certifiedHosts = certificates === null ? [] : (options.certifiedHosts ?? []);
  const isCertified = certifiedHosts.length > 0;
  const withLogin = previewLogins(ports, isHaproxyAtLeast(options, 2, 2));
  const backendOf = (port: AppPort) =>
    backendSettingsOf(
      port,
      backendName(port),
      withLogin(port, [...httpBackendRules(port.settings), ...ingressRules(port, isCertified)]),
    );
  const routed = ports.filter(isRouted);
  const ingressPlan =
    ingressPort === undefined
      ? undefined
      : planIngress({ port: ingressPort, certificates, certifiedHosts, ports, options }, problems);
  const ownPorts = new Set(Object.values(own).filter((port) => port !== undefined));
  const statsView = stats === undefined ? null : planStats(stats, options, problems);
  const services = planServices(ports, ownPorts, options, problems);
  const view: HaproxyView = {
    adminSocket: options.adminSocket ?? "/run/haproxy/admin.sock",
    runAs: options.runAs === undefined ? systemUser : options.runAs,
    connectTimeoutMs: options.connectTimeoutMs ?? defaultConnectTimeoutMs,
    mostConnections: options.mostConnections ?? null,
    endsRefused: isHaproxyAtLeast(options, 2, 2),
    checksName: isHaproxyAtLeast(options, 2, 2),
    trimsHosts: isHaproxyAtLeast(options, 2, 2),
    repeatsReads: canRetryReads(options),
    keepsPortsToItself: isHaproxyAtLeast(options, 2, 0),
    startsPastLimits: isHaproxyAtLeast(options, 2, 3),
    hasHttpClient: isHaproxyAtLeast(options, 2, 6),
    closesIdleAtReload: isHaproxyAtLeast(options, 2, 4),
    frontendRules: frontendRules(
      routed.map(({ settings }) => settings),
      options.proxyProtocolFrom,
      options.keepAliveMs,
    ),
    hasAccessLog: options.accessLog ?? true,
    allowsLargeHeaders: services.some(({ httpBackend }) => httpBackend !== null),
    speaksTls:
      (ingressPort !== undefined && certificates !== null) ||
      ports.some(({ settings }) => settings.certificate !== undefined),
    stats: statsView,
    users: basicAuthUsersOf(ports),
    front: ingressPlan?.view ?? null,
    appIds:
      appIds === undefined
        ? null
        : {
            port: appIds,
            bind: formatBindAddress(idsAddress, appIds),
            bindOptions: bindOptionsOf(idsAddress),
            routes: ports.filter(isRoutedById).map(appIdRoute),
          },
    backends: ingressPort === undefined && appIds === undefined ? [] : routed.map(backendOf),
    services,
    vips: planVips(valid, options, problems),
  };
  const internal = new Set(
    ports
      .filter(({ app, definition }) => isInternalPort(app, definition))
      .map((port) => `${port.app.id} ${servicePortOf(port)}`),
  );
  const internalPorts = view.services
    .filter(({ app, port }) => internal.has(`${app} ${port}`))
    .map(({ port }) => port);
  return { view, internalPorts, hosts: ingressPlan?.hosts ?? [], problems };
}

export function builtInListenerPorts({
  frontPort,
  appIdPort,
  certificates,
  statsPort = 9090,
}: HaproxyOptions) {
  const hasIngress = frontPort !== undefined;
  return {
    front: frontPort,
    https: hasIngress && certificates !== undefined ? 443 : undefined,
    appIds: appIdPort === undefined && hasIngress ? 9091 : (appIdPort ?? undefined),
    stats: statsPort,
  };
}

function planStats(
  port: number,
  { statsPassword }: HaproxyOptions,
  problems: Problem[],
): HaproxyView["stats"] {
  if (statsPassword === undefined) return null;
  if (passwordPattern.test(statsPassword) && !/["'\\#$:]/.test(statsPassword))
    return { port, user: "provision", password: statsPassword };
  const what =
    "the statistics page is disabled: its password contains characters that are special in haproxy.cfg";
  problems.push({ what });
  return null;
}

/** True if the ingress can route to this port. */
const isRouted = (port: AppPort, at: number, ports: readonly AppPort[]): boolean =>
  isRoutedById(port, at, ports) || port.settings.hosts.length > 0;
const appIdRoute = (port: AppPort) => ({ id: port.app.id, backend: backendName(port) });
