import { Agent, request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { startInterval, startTimer } from "../../../base/time/timers.ts";
import { hostAddresses } from "../../host-addresses.ts";
import type { TlsPeers } from "../../host-tls.ts";
import { forwardedForUserHeader } from "../access/authenticate-caller.ts";
import { ingressHeader } from "../access/ingress-header.ts";
import { nonBrowserHeaders } from "../access/origin-policy.ts";
import { HttpError } from "../http-error.ts";
import type { HttpRequest } from "../request.ts";
import { type HttpResponse, streamResponse } from "../response.ts";
import { prepareUpgradedSocket, relayResponse, upgradeHeaders } from "../streams/upgrade.ts";
import { isReset, keepAliveIdleMs } from "./http-client.ts";

export interface ProxyTarget {
  readonly host: string;
  readonly port: number;
  /** Set if the cluster uses TLS. */
  readonly tls?: TlsPeers | undefined;
  /** The header that lists the proxies passed, such as "X-Marathon-Via". */
  readonly viaHeader: string;
  /** This server's name in that header: `host:port`. */
  readonly self: string;
  /** How often a request may return to this server before that counts as a loop. Default: 0. */
  readonly returnLimit?: number;
  /** The path and query to request. Default: the original ones. */
  readonly path?: string;
  /** Do not forward the caller's credentials. */
  readonly withoutCredentials?: boolean;
  /** The request body, if it was buffered so that it can be sent more than once. */
  readonly body?: Uint8Array;
  /**
   * True once another server has replaced the target. A read request is then abandoned, because a frozen target would
   * never finish it.
   */
  readonly isReplaced?: () => boolean;
  /** Passes on an upgrade request, and relays the connection if the target accepts. */
  readonly upgrades?: boolean;
  readonly connectTimeoutMs?: number;
  readonly answerTimeoutMs?: number;
}

const defaultConnectTimeoutMs = 5_000;
const defaultResponseTimeoutMs = 60_000;
/**
 * How long an idle connection to the target is kept by default. Bursts of reads reuse it, because a TLS handshake costs
 * as much as twenty small responses. A reused connection does not detect a vanished host, so it is kept longer only if
 * the caller provides `isReplaced`.
 */
const briefIdleMs = 250;
const plainAgents = new Map(
  [briefIdleMs, keepAliveIdleMs].map((timeout) => [timeout, new Agent({ keepAlive: true, timeout })]),
);
const replacedCheckIntervalMs = 250;
/** Hop-by-hop headers, which apply to one connection instead of the message. */
const hopHeaders = new Set([
  "connection",
  // This server handles Expect itself. If the header were forwarded, Node would send all headers in UTF-8, and the
  // target would read different values.
  "expect",
  "host",
  "keep-alive",
  "proxy-authenticate",
  "proxy-authorization",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
]);

const credentialHeaders = ["authorization", "cookie", ingressHeader];
/**
 * Headers that are forwarded even if the caller lists them in its Connection header. Without Authorization, the target
 * would grant the caller this daemon's rights. Without Content-Length, the target would read the caller's body as a
 * request from this daemon. Without the ingress's header, it would not know the client's address.
 */
const neverHop = new Set(["authorization", "content-length", ingressHeader]);

/**
 * A proxy failure that is safe to retry. Either no connection was made, or the request is a read whose connection was
 * reset or whose target was replaced.
 */
export class RetryableProxyError extends HttpError {}

const viaEntriesOf = (request: HttpRequest, viaHeader: string): readonly string[] =>
  (request.header(viaHeader) ?? "").split(",").map((hop) => hop.trim());

export const timesProxiedBy = (request: HttpRequest, viaHeader: string, self: string): number =>
  viaEntriesOf(request, viaHeader).filter((hop) => hop === `1.1 ${self}`).length;

/**
 * Forwards a request unchanged, streaming in both directions. Fails with 502 on a loop or if the target does not
 * respond.
 */
export async function proxyRequest(request: HttpRequest, target: ProxyTarget): Promise<HttpResponse> {
  const via = `1.1 ${target.self}`;
  const hops = viaEntriesOf(request, target.viaHeader);
  if (timesProxiedBy(request, target.viaHeader, target.self) > (target.returnLimit ?? 0))
    throw new HttpError({ status: 502, message: "Detected proxying loop." });
  request.noted.passedTo = `${target.host}:${target.port}`;
  const targetResponse = await forward(
    request,
    target,
    [...hops.filter((hop) => hop !== ""), via].join(", "),
  );
  if (target.upgrades === true && targetResponse.statusCode === 101)
    return relayResponse(targetResponse.socket);
  const headers = { ...messageHeaders(targetResponse), [target.viaHeader]: via };
  if (request.method === "HEAD") targetResponse.resume();
  return streamResponse(targetResponse.statusCode ?? 502, headers, async (sink) => {
    sink.closed.addEventListener("abort", () => targetResponse.destroy(), { once: true });
    await sink.pipe(targetResponse);
  });
}

function forward(request: HttpRequest, target: ProxyTarget, via: string): Promise<IncomingMessage> {
  const { incoming } = request;
  const from = [request.header("x-forwarded-for"), request.remoteAddress].filter(Boolean).join(", ");
  const isChunked = incoming.headers["transfer-encoding"] !== undefined;
  // Only reads without a body reuse connections. A stopping target closes its idle connections, so a write just sent on
  // one would have an unknown outcome. Also, after a truncated body, the target would read the next caller's request as
  // the rest of that body.
  const isShared =
    ["GET", "HEAD"].includes(request.method) && !isChunked && !("content-length" in incoming.headers);
  const tls = target.tls?.isPlainText === true ? undefined : target.tls;
  const keptMs = target.isReplaced === undefined ? briefIdleMs : keepAliveIdleMs;
  const isForUser = tls !== undefined && request.user !== undefined && target.withoutCredentials !== true;
  const headers = {
    ...messageHeaders(incoming, target.withoutCredentials === true ? credentialHeaders : []),
    ...(isForUser && { [forwardedForUserHeader]: "true" }),
    // The origin was already checked here, against the host name that the page used.
    ...nonBrowserHeaders,
    ...(target.upgrades === true && upgradeHeaders),
    // Without this header, Node sends the body of a DELETE unframed.
    ...(isChunked && { "Transfer-Encoding": "chunked" }),
    [target.viaHeader]: via,
    "X-Forwarded-For": from,
  };
  return new Promise((resolve, reject) => {
    const outgoing = (tls === undefined ? httpRequest : httpsRequest)({
      host: target.host,
      port: target.port,
      lookup: hostAddresses.lookup,
      method: request.method,
      path: target.path ?? incoming.url,
      headers,
      ...(isShared
        ? { agent: tls?.agent(keptMs) ?? plainAgents.get(keptMs) }
        : { agent: false, ...tls?.options() }),
    });
    let isConnected = false;
    const fail = (cause: unknown, isStale = isShared && isReset(cause)): void => {
      const message = `Could not reach ${target.host}:${target.port}`;
      if (!isConnected) delete request.noted.passedTo;
      reject(
        new (isConnected && !isStale ? HttpError : RetryableProxyError)({ status: 502, message, cause }),
      );
      outgoing.destroy();
    };
    const connecting = startTimer(target.connectTimeoutMs ?? defaultConnectTimeoutMs, () =>
      fail(new Error("connect timeout")),
    );
    const responseTimer = startTimer(target.answerTimeoutMs ?? defaultResponseTimeoutMs, () =>
      fail(new Error("response timeout")),
    );
    const replacedTimer = startInterval(replacedCheckIntervalMs, () => {
      if (isShared && target.isReplaced?.() === true) fail(new Error("the leader changed"), true);
    });
    const gone = (): void => void outgoing.destroy();
    incoming.socket.once("close", gone);
    const connected = (): void => {
      isConnected = true;
      connecting.stop();
    };
    outgoing.once("socket", (socket) => {
      if (outgoing.reusedSocket) connected();
      else socket.once(tls === undefined ? "connect" : "secureConnect", connected);
    });
    outgoing.once("response", (response) => {
      responseTimer.stop();
      // Let a response of known length finish even if the target is no longer the leader. A stream has no end, so keep
      // checking for a new leader.
      if ("content-length" in response.headers) replacedTimer.stop();
      resolve(response);
    });
    outgoing.on("error", fail);
    // Without this listener, Node would close the connection with neither a response nor an error.
    outgoing.once("upgrade", (response, socket, head) => {
      if (target.upgrades === true) return resolve(prepareUpgradedSocket(response, head));
      socket.destroy();
      fail(new Error("unexpected protocol upgrade"));
    });
    outgoing.once("close", () => {
      connecting.stop();
      responseTimer.stop();
      replacedTimer.stop();
      incoming.socket.removeListener("close", gone);
    });
    if (target.body === undefined) incoming.pipe(outgoing);
    else outgoing.end(target.body);
  });
}

function messageHeaders(
  message: IncomingMessage,
  dropped: readonly string[] = [],
): Record<string, string | string[]> {
  const listed = (message.headers.connection ?? "").split(",").map((name) => name.trim().toLowerCase());
  const named = new Set(listed.filter((name) => !neverHop.has(name)));
  const kept = Object.entries(message.headers).filter(
    (entry): entry is [string, string | string[]] =>
      entry[1] !== undefined &&
      !hopHeaders.has(entry[0]) &&
      !named.has(entry[0]) &&
      !dropped.includes(entry[0]),
  );
  return Object.fromEntries(kept);
}
