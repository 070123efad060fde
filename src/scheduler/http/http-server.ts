import { createServer as createNodeServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { type Admit, otherUserMessage } from "../../base/process/socket-owner.ts";
import { startInterval } from "../../base/time/timers.ts";
import { AuditLog } from "./access/audit.ts";
import {
  type AuthOptions,
  authenticateCaller,
  authenticateIngressCaller,
  mayReadAllApps,
} from "./access/authenticate-caller.ts";
import { corsHeaders } from "./access/cors-headers.ts";
import { ingressClientIn, ingressHeader } from "./access/ingress-header.ts";
import { asJsonp, jsonpCallbackOf } from "./access/jsonp.ts";
import {
  isNonBrowserRequest,
  type OriginPolicy,
  rejectCrossOrigin,
  rejectUnknownHost,
} from "./access/origin-policy.ts";
import { HttpError } from "./http-error.ts";
import { HttpRequest } from "./request.ts";
import { emptyResponse, type Headers, type HttpResponse, jsonResponse } from "./response.ts";
import { type CompiledRoute, findRoute, longestRoutedPrefix, methodsOf } from "./server/find-route.ts";
import { MemoryBudget } from "./server/memory-budget.ts";
import { RequestScheduler } from "./server/request-scheduler.ts";
import { compilePattern, splitPath } from "./server/route-pattern.ts";
import { sendResponse } from "./server/send-response.ts";
import { StreamBacklog } from "./server/stream-backlog.ts";
import { createTlsServer } from "./server/tls-server.ts";
import { acceptUpgrades, isWebSocket, switchProtocol } from "./streams/upgrade.ts";
import { explainRejection } from "./streams/web-socket.ts";

export type Handler = (request: HttpRequest) => HttpResponse | Promise<HttpResponse>;

export interface Route {
  /** "GET" (which also serves HEAD), "POST" and so on. "*" matches any method. */
  readonly method: string;
  /** See route-pattern.ts. Routes are tried in order: put `/v2/apps/*id/tasks` before `/v2/apps/*id`. */
  readonly path: string;
  readonly handle: Handler;
  /** A GET route that also serves POST. It is authorized and audited as a read. */
  readonly takesPost?: boolean;
  /** The server checks no certificate or password: `handle` must authenticate the caller. Only for a literal path. */
  readonly authenticatesCallers?: boolean;
}

interface ServerLimits {
  readonly maxBodyBytes: number;
  /** How far the client of a streamed response may fall behind before it is dropped. */
  readonly maxPendingBytes: number;
  /** The memory limit for all request bodies being received, plus all complete responses that clients have not read yet. */
  readonly maxHeldBytes: number;
  /** The total of unread data across all streams. */
  readonly maxBacklogBytes: number;
  readonly maxConnections: number;
  /**
   * Keeps one client from taking all connections, or from using all CPU time with thousands of open streams. At the
   * limit, idle connections are dropped first.
   */
  readonly maxConnectionsPerAddress: number;
  /** The limit for pipelined requests on one connection. */
  readonly maxWaitingPerConnection: number;
  readonly headersTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly keepAliveTimeoutMs: number;
  /** How long `close` waits for responses in progress. */
  readonly closeGraceMs: number;
}

const defaultServerLimits: ServerLimits = {
  maxBodyBytes: 16 * 1024 * 1024,
  maxPendingBytes: 8 * 1024 * 1024,
  maxHeldBytes: 256 * 1024 * 1024,
  maxBacklogBytes: 64 * 1024 * 1024,
  maxConnections: 10_000,
  maxConnectionsPerAddress: 1_000,
  maxWaitingPerConnection: 20,
  headersTimeoutMs: 30_000,
  requestTimeoutMs: 120_000,
  keepAliveTimeoutMs: 75_000,
  closeGraceMs: 2_000,
};

/** The most times that `close` waits `closeGraceMs`. The total must fit within a daemon's stop timeout. */
const maxCloseGracePeriods = 3;

export interface ServerOptions extends AuthOptions {
  readonly routes: readonly Route[];
  /** Unless this is true, users with the `framework` right are denied before any route or proxy sees their request. */
  readonly admitsFrameworks?: boolean;
  /** A connection that it does not admit gets 403 for every request. */
  readonly admit?: Admit | undefined;
  readonly pages?: OriginPolicy;
  /** Route as libprocess does: `/state` serves `/state/x` if no route matches better. */
  readonly takesLongerPaths?: boolean;
  /** Runs before routing. Returning a response ends the request. Used to redirect or proxy to the leader. */
  readonly before?: (request: HttpRequest) => HttpResponse | undefined | Promise<HttpResponse | undefined>;
  /** Headers for every response, including errors. */
  readonly headers?: (request: HttpRequest) => Headers;
  /**
   * Converts a handler's exception into a response. By default an HttpError becomes `{message, details}`, and anything
   * else a logged 500.
   */
  readonly onError?: (error: unknown, request: HttpRequest) => HttpResponse | undefined;
  /** Receives internal errors (exceptions other than HttpError, and aborted responses) and audit entries. */
  readonly log?: (line: string, error?: unknown) => void;
  readonly limits?: Partial<ServerLimits>;
}

export interface HttpServer {
  /** Port 0 picks any free port. */
  listen(port: number, host?: string): Promise<AddressInfo>;
  /**
   * Stops listening, waits `closeGraceMs` for responses in progress, then closes their connections. While
   * `isResponsePending` returns true, the wait is repeated, up to `maxCloseGracePeriods` in total.
   */
  close(isResponsePending?: () => boolean): Promise<void>;
  /** The address while listening. */
  readonly address: AddressInfo | undefined;
}

export function createServer(options: ServerOptions): HttpServer {
  const limits = { ...defaultServerLimits, ...options.limits };
  const routes = options.routes.map((route) => ({ route, pattern: compilePattern(route.path) }));
  const sockets = new Set<Socket>();
  /** Keyed by address and port, because a TLS request arrives on a different socket object than the connection. */
  const perAddress = new Map<string, Map<number, Socket>>();
  /** The number of unanswered requests on each connection. */
  const waiting = new WeakMap<Socket, number>();
  const lastRequest = new WeakMap<Socket, IncomingMessage>();
  /** True if no request awaits a response. A request whose body is still incomplete does not count. */
  const isIdle = (socket: Socket): boolean =>
    (waiting.get(socket) ?? 0) === 0 || lastRequest.get(socket)?.complete === false;
  const settings = {
    headersTimeout: limits.headersTimeoutMs,
    requestTimeout: limits.requestTimeoutMs,
    keepAliveTimeout: limits.keepAliveTimeoutMs,
    noDelay: true,
  };
  const { tls } = options;
  const node = tls === undefined ? createNodeServer(settings) : createTlsServer(tls.host, settings);
  acceptUpgrades(node);
  node.maxConnections = limits.maxConnections;
  node.on("connection", (socket: Socket) => {
    const { remoteAddress = "", remotePort = 0 } = socket;
    const own = perAddress.get(remoteAddress) ?? new Map<number, Socket>();
    if (own.size >= limits.maxConnectionsPerAddress) {
      // Evict an idle connection. Otherwise a task could hold all connections allowed for its host's address, and lock
      // out the daemons on that host.
      const [port, idle] = [...own].find(([, each]) => isIdle(each)) ?? [];
      (idle ?? socket).destroy();
      if (port === undefined) return;
      own.delete(port);
    }
    perAddress.set(remoteAddress, own.set(remotePort, socket));
    sockets.add(socket);
    socket.once("close", () => {
      sockets.delete(socket);
      if (own.get(remotePort) === socket) own.delete(remotePort);
      if (own.size === 0 && perAddress.get(remoteAddress) === own) perAddress.delete(remoteAddress);
    });
  });
  const held = new MemoryBudget(limits.maxHeldBytes);
  const serving: ServerContext = {
    backlog: new StreamBacklog(limits.maxBacklogBytes),
    options,
    limits,
    routes,
    held,
    turns: new RequestScheduler(),
    admitted: new WeakMap(),
    isOnNetwork: false,
    isClosing: () => !node.listening,
    audit: new AuditLog((line) => options.log?.(line)),
    paths: new Set(options.routes.map(({ path }) => path)),
    selfAuthenticating: new Map(
      options.routes.filter((one) => one.authenticatesCallers).map((one) => [one.path, one]),
    ),
  };
  node.on("request", (incoming, response) => {
    const { remoteAddress = "", remotePort = 0 } = incoming.socket;
    const connection = perAddress.get(remoteAddress)?.get(remotePort) ?? incoming.socket;
    const count = (waiting.get(connection) ?? 0) + 1;
    waiting.set(connection, count);
    lastRequest.set(connection, incoming);
    response.once("close", () => waiting.set(connection, (waiting.get(connection) ?? 1) - 1));
    // A client that pipelines thousands of requests would starve all others.
    if (count > limits.maxWaitingPerConnection) connection.destroy();
    else void serve(serving, incoming, response);
  });
  const address = (): AddressInfo | undefined => {
    const found = node.address();
    return typeof found === "object" && found !== null ? found : undefined;
  };
  return {
    get address() {
      return address();
    },
    listen: (port, host) =>
      new Promise((resolve, reject) => {
        node.once("error", reject);
        // All agents connect to a new leader at once. Beyond Node's default backlog of 511 they would be dropped, and
        // retry after 1, 3 and 7 s.
        node.listen({ port, host, backlog: limits.maxConnections }, () => {
          node.removeListener("error", reject);
          node.on("error", (error) => options.log?.("HTTP server", error));
          const found = address() as AddressInfo;
          serving.isOnNetwork = !/^(127\.|::1$)/.test(found.address);
          resolve(found);
        });
      }),
    close: (isResponsePending) =>
      new Promise((resolve) => {
        let graces = 0;
        const cut = startInterval(limits.closeGraceMs, () => {
          graces += 1;
          if (graces < maxCloseGracePeriods && isResponsePending?.() === true) return;
          for (const socket of sockets) socket.destroy();
        });
        node.close(() => {
          cut.stop();
          resolve();
        });
        node.closeIdleConnections();
      }),
  };
}

interface ServerContext {
  readonly options: ServerOptions;
  readonly limits: ServerLimits;
  readonly routes: readonly CompiledRoute<Route>[];
  /** The route paths, for exact matches. */
  readonly paths: ReadonlySet<string>;
  readonly selfAuthenticating: ReadonlyMap<string, Route>;
  readonly turns: RequestScheduler;
  readonly held: MemoryBudget;
  readonly backlog: StreamBacklog;
  readonly audit: AuditLog;
  readonly isClosing: () => boolean;
  readonly admitted: WeakMap<Socket, Promise<boolean>>;
  /** True if the server is reachable from other hosts, not only over loopback. */
  isOnNetwork: boolean;
}

/** Keeps other sites from framing, embedding or loading responses, even as a different content type. */
const securityHeaders: Headers = {
  "X-Content-Type-Options": "nosniff",
  "X-Frame-Options": "SAMEORIGIN",
  "Cross-Origin-Resource-Policy": "same-origin",
};

/** Never rejects. Any failure becomes a response, or a closed connection and a log line. */
async function serve(
  serving: ServerContext,
  incoming: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { options, limits, held } = serving;
  // A request with a buffered body and a piped response has more than the ten listeners at which Node warns of a leak.
  response.setMaxListeners(20);
  const request = new HttpRequest(incoming, limits.maxBodyBytes, (bytes) => held.add(response, bytes));
  const fromIngress = options.ingressHost && request.header(ingressHeader);
  if (fromIngress && options.tls)
    request.ingressClient = ingressClientIn(fromIngress, options.tls.host.files);
  const path = serving.paths.has(request.path) ? request.path : "";
  const turn = (): Promise<void> => serving.turns.take(request.clientAddress, path);
  await turn();
  if (incoming.socket.destroyed) return;
  try {
    const result = await respondOrError(serving, request);
    const isDenied = result.status === 401 || result.status === 403;
    const isRoutine = request.user === undefined && options.isRoutine?.(request) === true;
    if (isDenied || !(isRoutine || request.noted.isPeriodic)) serving.audit.note(request, result);
    held.release(response);
    if (result.upgrade !== undefined) return await switchProtocol(request, result.upgrade);
    if (isWebSocket(incoming) && (await explainRejection(request, result))) return;
    const common = {
      ...securityHeaders,
      ...corsHeaders(request, options.pages?.readers ?? []),
      ...options.headers?.(request),
    };
    for (const [name, value] of Object.entries(common)) response.setHeader(name, value);
    // Turn off keep-alive during shutdown. Otherwise a busy client would keep using this connection until it is cut in
    // the middle of a request.
    if (serving.isClosing()) response.shouldKeepAlive = false;
    await sendResponse(request, result, {
      response,
      held,
      backlog: serving.backlog,
      maxPendingBytes: limits.maxPendingBytes,
      rest: turn,
    });
    // An unread body would block the connection's next request.
    if (!incoming.readableEnded) incoming.resume();
  } catch (error) {
    const isClientGone = response.destroyed || incoming.destroyed;
    if (!isClientGone)
      options.log?.(`${request.method} ${request.path} failed while sending the response`, error);
    response.destroy();
  }
}

async function respondOrError(serving: ServerContext, request: HttpRequest): Promise<HttpResponse> {
  try {
    return await handleRequest(serving, request);
  } catch (error) {
    const own = serving.options.onError?.(error, request);
    if (own !== undefined) return own;
    const isClientGone = request.incoming.destroyed && !request.incoming.complete;
    if (!(error instanceof HttpError) && !isClientGone)
      serving.options.log?.(`${request.method} ${request.path} failed`, error);
    return errorResponse(error);
  }
}

/**
 * Formats errors as Marathon does: `{message, details}`. Anything but an HttpError becomes a 500 that reveals no
 * details.
 */
function errorResponse(error: unknown): HttpResponse {
  if (!(error instanceof HttpError)) return jsonResponse(500, { message: "Internal server error" });
  return jsonResponse(error.status, { message: error.message, details: error.details }, error.headers);
}

async function handleRequest(serving: ServerContext, request: HttpRequest): Promise<HttpResponse> {
  const { pages = {}, admit } = serving.options;
  if (admit && !(await serving.admitted.getOrInsertComputed(request.incoming.socket, admit)))
    throw new HttpError({ status: 403, message: otherUserMessage });
  if (!isNonBrowserRequest(request)) rejectUnknownHost(request, pages, serving.isOnNetwork);
  const callback = jsonpCallbackOf(request, pages);
  if (callback !== undefined) return asJsonp(await route(serving, request), callback);
  rejectCrossOrigin(request, pages);
  return await route(serving, request);
}

async function route(serving: ServerContext, request: HttpRequest): Promise<HttpResponse> {
  const { options, routes, paths, selfAuthenticating } = serving;
  const ingressUser = await authenticateIngressCaller(request, options);
  const requestedSegments = splitPath(request.path);
  if (requestedSegments === undefined) throw new HttpError({ status: 400, message: "The path is not valid" });
  const mayBeLonger = options.takesLongerPaths === true && !paths.has(request.path);
  const segments = mayBeLonger ? longestRoutedPrefix(routes, requestedSegments) : requestedSegments;
  if (request.method === "OPTIONS") {
    // Browsers send preflight requests without credentials.
    const methods = methodsOf(routes, segments);
    if (methods.length > 0 && !methods.includes("*"))
      return emptyResponse(200, { Allow: [...methods, "OPTIONS"].join(", ") });
  }
  const own = selfAuthenticating.get(request.path);
  if (own !== undefined && [request.method, "*"].includes(own.method)) return await own.handle(request);
  request.user = ingressUser ?? (await authenticateCaller(request, options));
  request.mayReadAllApps = () => mayReadAllApps(request, options);
  if (request.user?.rights === "framework" && options.admitsFrameworks !== true) {
    const message = `${request.user.name} has the "framework" right, which gives access only to the Mesos masters`;
    throw new HttpError({ status: 403, message });
  }
  const early = await options.before?.(request);
  if (early !== undefined) return early;
  const { route, params } = findRoute(routes, request.method, segments);
  if (route.takesPost === true) request.noted.isPeriodic = true;
  return await route.handle(request.with(params));
}
