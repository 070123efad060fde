/** The inputs of plan-haproxy.ts, and the view that a haproxy.cfg template renders. */
import type { AssignedVip } from "../network/assign-vips.ts";

export interface VipOptions {
  readonly network: string;
  readonly listenPort: number;
  readonly assigned: readonly AssignedVip[];
}

export interface ApiOptions {
  readonly host: string;
  readonly masters: readonly {
    readonly id: string;
    readonly host: string;
    readonly ports: readonly number[];
  }[];
  /** The masters' IP addresses, by host. */
  readonly addresses: ReadonlyMap<string, string>;
  /** The CAs that sign masters' certificates. */
  readonly mastersCaFile: string;
  /** See ingress-header.ts. */
  readonly proof: string;
}

export interface HaproxyOptions {
  /** Set if the ingress serves Marathon's API. */
  readonly api?: ApiOptions | undefined;
  /** Undefined on a host without the dns role. */
  readonly vips?: VipOptions | undefined;
  /** The ingress port, on which `www.anything` routes to the app `www`. Undefined on a node without an ingress (agents). */
  readonly frontPort?: number | undefined;
  /** The port that routes to any app by the X-Marathon-App-Id header. Defaults to 9091 on an ingress; null disables it. */
  readonly appIdPort?: number | null | undefined;
  /** A certificate file or directory, or several joined by " crt ". If set, the ingress also listens on 443. */
  readonly certificates?: string | undefined;
  /** The hosts that have a certificate, including wildcards such as "*.example.com". */
  readonly certifiedHosts?: readonly string[];
  /** The ACME account's thumbprint (RFC 7638), with which the ingress answers the CA's challenges. */
  readonly acmeThumbprint?: string | undefined;
  /** Each app's default name in this domain also gets a certificate: www.apps.example.com for /www. */
  readonly acmeDomain?: string | undefined;
  readonly statsPort?: number | undefined;
  readonly statsPassword?: string | undefined;
  /** Serve only apps in these groups (HAPROXY_GROUP). Empty means all apps; "*" means all that have a group. */
  readonly groups?: readonly string[];
  /** The address of service ports, unless an app sets one. Undefined means all addresses. */
  readonly serviceAddress?: string | undefined;
  /** Addresses and networks of the load balancers that send the PROXY protocol. */
  readonly proxyProtocolFrom?: readonly string[] | undefined;
  /** How long the ingress keeps an idle client connection. */
  readonly keepAliveMs?: number | undefined;
  /** False logs only failed HTTP requests. */
  readonly accessLog?: boolean | undefined;
  /** Ports that other services on the node need. Apps cannot get them. */
  readonly reservedPorts?: readonly number[];
  /** The port ranges from which agents assign task ports. A service port in them would conflict. */
  readonly taskPorts?: readonly (readonly [first: number, last: number])[];
  /** The addresses that HAProxy cannot bind ("*:80"), each with the reason. */
  readonly unbindable?: ReadonlyMap<string, string>;
  /**
   * IP addresses of the instances' hosts. A host that is missing here is not served. If undefined, HAProxy resolves
   * names itself.
   */
  readonly addresses?: ReadonlyMap<string, string>;
  /** The result of `assignedRoutesAndServersIn` for the previous configuration. An app that had a port or a host name there keeps it. */
  readonly before?: ReadonlySet<string>;
  /** The verdicts of `HttpDetector`. A port without one is served as in the previous configuration. */
  readonly httpVerdicts?: ReadonlyMap<string, boolean>;
  readonly adminSocket?: string;
  /** Null means that HAProxy keeps the user that started it. */
  readonly runAs?: RunAs | null;
  readonly connectTimeoutMs?: number;
  /** The connection limit for each port of an app. Undefined means unlimited. */
  readonly mostConnections?: number | undefined;
  /** Such as "2.6". Older versions lack some keywords. Undefined means a current version. */
  readonly haproxyVersion?: string | undefined;
}

interface RunAs {
  readonly user: string;
  readonly group: string;
  readonly chroot: string;
}

/** The data that a template renders. All strings are validated, so none can break out of its line. */
export interface HaproxyView {
  readonly adminSocket: string;
  readonly runAs: RunAs | null;
  readonly connectTimeoutMs: number;
  /** The connection limit for each port of an app. Excess connections are rejected, so that other apps are still served. */
  readonly mostConnections: number | null;
  /**
   * True if this HAProxy version can send `Connection: close` with a rejection, so that the connection is not kept for
   * another request.
   */
  readonly endsRefused: boolean;
  /**
   * True if this HAProxy version can send a Host header in health checks, as Marathon does. Many servers reject a
   * request without one.
   */
  readonly checksName: boolean;
  /** True if this HAProxy version can treat `example.com.` as `example.com`. */
  readonly trimsHosts: boolean;
  /** A GET that gets no response is retried on another server. */
  readonly repeatsReads: boolean;
  /**
   * Use `noreuseport`, so that no other process can bind HAProxy's ports. Older versions need port sharing for lossless
   * reloads.
   */
  readonly keepsPortsToItself: boolean;
  /** True if this HAProxy version needs `no strict-limits` to start with lower resource limits than it wants. */
  readonly startsPastLimits: boolean;
  readonly hasHttpClient: boolean;
  /** True if this HAProxy version closes idle connections at a reload, unless configured to wait for one more request. */
  readonly closesIdleAtReload: boolean;
  readonly hasAccessLog: boolean;
  /** True if a service port has an `httpBackend`. In TCP mode, its requests had no limit on their headers. */
  readonly allowsLargeHeaders: boolean;
  /** Lines for the frontends that all apps share. */
  readonly frontendRules: readonly string[];
  /** True if any listener presents a certificate. */
  readonly speaksTls: boolean;
  readonly stats: { readonly port: number; readonly user: string; readonly password: string } | null;
  /** The accounts for backends that require a password. */
  readonly users: readonly UserView[];
  readonly front: IngressView | null;
  readonly appIds: {
    readonly port: number;
    readonly bind: string;
    readonly bindOptions: string;
    readonly routes: readonly AppIdRoute[];
  } | null;
  readonly backends: readonly BackendView[];
  readonly services: readonly ServiceView[];
  readonly vips: VipsView | null;
}

export interface VipsView {
  readonly bind: string;
  readonly backends: readonly (PoolView & { readonly address: string; readonly port: number })[];
  readonly databases: DatabasesView | null;
}

export interface DatabasesView {
  readonly routes: readonly { readonly address: string; readonly port: number }[];
  readonly servers: readonly Pick<ServerView, "name" | "address">[];
  readonly healthPort: number | null;
  /** True if this HAProxy version can set the timing of TCP keepalives. */
  readonly tunesKeepalive: boolean;
}

export interface UserView {
  readonly list: string;
  readonly name: string;
  readonly passwordHash: string;
}

export interface IngressView {
  readonly port: number;
  readonly certificates: string | null;
  /** Conditions that match requests for a host with a certificate. */
  readonly certified: readonly string[];
  readonly acmeThumbprint: string | null;
  /** In order: the API's host name, the apps' virtual hosts, default names (by first DNS label), then wildcard hosts. */
  readonly routes: readonly Route[];
}

export interface Route {
  readonly condition: string;
  readonly backend: string;
  readonly app: string;
}

interface AppIdRoute {
  readonly id: string;
  readonly backend: string;
}

export interface PoolView {
  readonly name: string;
  readonly app: string;
  readonly balance: string;
  readonly cookie: boolean;
  readonly healthPath: string | null;
  readonly healthTimeoutS: number;
  readonly check: CheckView | null;
  /** Lines such as "http-request deny unless …". A template that omits them disables the app's access control. */
  readonly rules: readonly string[];
  readonly servers: readonly ServerView[];
}

export interface CheckView {
  /** Escaped for haproxy.cfg. Null for a check that only connects. */
  readonly path: string | null;
  /** The servers speak HTTP/2, but Marathon checks them over HTTP/1.1. */
  readonly forcesHttp1: boolean;
  readonly serverOptions: string;
}

type BackendView = PoolView;
export interface ServiceView extends PoolView {
  readonly port: number;
  readonly bind: string;
  /** The text after the address: " transparent", " ssl crt …". */
  readonly bindOptions: string;
  readonly mode: "http" | "tcp";
  readonly frontendRules: readonly string[];
  readonly hasTls: boolean;
  readonly isHttp: boolean;
  readonly repeatsReads: boolean;
  /** For a TCP port that speaks HTTP: the backend of its HTTP connections, and the lines that send them there. */
  readonly httpBackend: (PoolView & { readonly switchRules: readonly string[] }) | null;
}

export interface ServerView {
  /** Derived from the instance, so that it is stable when other instances come and go. */
  readonly name: string;
  readonly address: string;
  readonly cookie: string;
  /** The health check port, if it differs from the one in `address`. */
  readonly checkPort: number | null;
  /** The Host header and TLS server name of this server's health check. */
  readonly checkHost: string | null;
  readonly checkSni: string | null;
  /** The server is used only if no other is up. */
  readonly backup: boolean;
}
