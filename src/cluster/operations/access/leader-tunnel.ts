/**
 * Forwards a local port to the current leader of a service. Each connection goes over SSH to a master, and from there
 * to the leader. If that master fails, another one is used.
 */
import { createServer, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { z } from "zod";
import { isPlainTextPeer } from "../../../base/errors/system-error.ts";
import { isOwnUser, otherUserMessage } from "../../../base/process/socket-owner.ts";
import { stripControls } from "../../../base/text/strip-controls.ts";
import { pause, startInterval, type Timer } from "../../../base/time/timers.ts";
import type { HttpResponse } from "../../../provisioning/host-scripts/query.ts";
import type { Become } from "../../../provisioning/transport/become-methods.ts";
import type { Session } from "../../../provisioning/transport/session.ts";
import {
  basicAuthorization,
  type HostIdentity,
  readCredentials,
  readHostIdentity,
  requireMasterCertificate,
  upgradeToTls,
} from "../../client/host-identity.ts";
import { parseJsonBytes } from "../../probe/daemons/parse-json-response.ts";
import { hostHeaderGuard } from "./tunnel-hostnames.ts";

export interface LeaderService {
  readonly name: string;
  /** The service's port on every master. */
  readonly port: number;
  /** The endpoint that names the leader: Marathon's /v2/leader in its body, Mesos's /redirect in its Location header. */
  readonly leaderPath: string;
  /** The file on the masters with the credentials, in case the service requires a password. */
  readonly credentialsFile?: string;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** A master through which the leader can be reached. */
export interface JumpHost {
  readonly name: string;
  /** Returns the settings for becoming root, since only root can read the host's TLS key. */
  become(): Become | null;
  connect(signal: AbortSignal): Promise<Session>;
}

export interface TunnelOptions {
  readonly service: LeaderService;
  readonly masters: readonly JumpHost[];
  /** 0 picks a free port. */
  readonly port: number;
  /** Host names to accept in addition to IP addresses and localhost. */
  readonly names?: readonly string[];
  /** How long clients wait for a new leader after the previous one is lost. */
  readonly waitTimeoutMs: number;
  /** Called for each new leader, and with the reason when there is none. */
  readonly say: (text: string) => void;
}

interface Route {
  readonly name: string;
  readonly become: JumpHost["become"];
  readonly session: Promise<Session>;
  /** Undefined if the cluster does not use TLS. */
  readonly identity: Promise<HostIdentity | undefined>;
  /** The connections to a leader that go through this master. */
  readonly carried: Set<Duplex>;
  address: string | undefined;
  leader: { readonly address: Promise<Address>; readonly askedAt: number } | undefined;
}

class NoRouteError extends Error {
  /** True if the SSH connection to some master succeeded. */
  readonly isMasterReached: boolean;

  constructor(message: string, isMasterReached: boolean) {
    super(message);
    this.isMasterReached = isMasterReached;
  }
}

const connectTimeoutMs = 30_000;
const responseTimeoutMs = 10_000;
/** How long the leader's address is cached. A browser opens many connections at once. */
const leaderCacheMs = 1_000;
/**
 * How long an idle connection to a former leader or master stays open. This is longer than Marathon holds a request
 * while it waits for a new leader.
 */
const lingerMs = 30_000;
const idleCheckMs = 5_000;

export class LeaderTunnel {
  readonly #options: TunnelOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** Keyed by master name. Concurrent connections may use several masters. */
  readonly #routes = new Map<string, Route>();
  /** Routes that accept no new connections but still carry open ones. */
  readonly #lingering = new Set<Route>();
  /** The open connections to the most recent leader. */
  #latest = { host: "", open: new Set<Duplex>() };
  readonly #closing = new AbortController();
  #watch: Timer | undefined;
  #hasReceivedData = false;
  #isChecking = false;
  #lastReported = "";
  #credentials: string | undefined;
  #masterAddress: string | undefined;
  /**
   * The deadline until which clients wait for a leader. Undefined if the last attempt reached one. Clients do not wait
   * before the first success.
   */
  #waitUntil: number | undefined = Number.NEGATIVE_INFINITY;

  constructor(options: TunnelOptions) {
    this.#options = options;
    this.#server = createServer((socket) => void this.#serve(socket));
  }

  /** Starts listening on loopback only. Returns the port. */
  async open(): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#server.once("error", reject).listen(this.#options.port, "127.0.0.1", resolve);
    await promise;
    this.#watch = startInterval(idleCheckMs, () => void this.#checkLeaderIfIdle()).unref();
    const address = this.#server.address();
    return typeof address === "object" && address !== null ? address.port : this.#options.port;
  }

  /** `user:password`, set once the service has required it. The tunnel does not add it to forwarded requests. */
  get credentials(): string | undefined {
    return this.#credentials;
  }

  /** The SSH address of the master that carried the last connection. */
  get masterAddress(): string | undefined {
    return this.#masterAddress;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#watch?.stop();
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await Promise.all([...this.#routes.values(), ...this.#lingering].map((route) => this.#closeRoute(route)));
  }

  async #serve(socket: Socket): Promise<void> {
    this.#sockets.add(socket);
    socket.on("close", () => this.#sockets.delete(socket)).on("error", () => socket.destroy());
    if (!(await isOwnUser(socket)))
      return void socket.resume().end(closingResponse("403 Forbidden", otherUserMessage));
    try {
      const upstream = await this.#dialNextLeader();
      if (socket.destroyed) return void upstream.destroy();
      upstream.on("error", () => socket.destroy()).on("close", () => socket.destroy());
      socket.on("close", () => upstream.destroy());
      const guard = hostHeaderGuard(this.#options.names ?? []).on("error", ({ message }) => {
        upstream.unpipe(socket);
        socket.resume().end(closingResponse("403 Forbidden", message));
      });
      socket.pipe(guard).pipe(upstream).pipe(socket);
      upstream.on("data", () => {
        this.#hasReceivedData = true;
      });
    } catch (error) {
      const why = messageOf(error);
      this.#report(why);
      socket.end(closingResponse("503 Service Unavailable", why));
    }
  }

  /** Retries while masters are reachable but no leader is, as during an election or a restart of the only master. */
  async #dialNextLeader(): Promise<Duplex> {
    for (;;) {
      try {
        const upstream = await this.#dialLeader();
        this.#waitUntil = undefined;
        return upstream;
      } catch (error) {
        this.#waitUntil ??= performance.now() + this.#options.waitTimeoutMs;
        const isBetween = error instanceof NoRouteError && error.isMasterReached;
        if (!isBetween || performance.now() >= this.#waitUntil) throw error;
      }
      await pause(leaderCacheMs, this.#closing.signal);
    }
  }

  /**
   * Checks for a new leader if the open connections have received no data. The tunnel otherwise checks only when a
   * client connects, and a client that is waiting for a response does not connect again.
   */
  async #checkLeaderIfIdle(): Promise<void> {
    const isSilent = this.#latest.open.size > 0 && !this.#hasReceivedData;
    this.#hasReceivedData = false;
    if (!isSilent || this.#isChecking) return;
    this.#isChecking = true;
    await this.#dialLeader().then(
      (upstream) => upstream.destroy(),
      (error: unknown) => this.#report(messageOf(error)),
    );
    this.#isChecking = false;
  }

  /**
   * Connects to the leader through any master. Masters with an open SSH session are tried first, and once more at the
   * end, because that session may have dropped unnoticed.
   */
  async #dialLeader(): Promise<Duplex> {
    const { masters, service } = this.#options;
    const known = masters.filter(({ name }) => this.#routes.has(name));
    const failures = new Map<string, string>();
    const reached = new Set<string>();
    for (const master of [...known, ...masters.filter((each) => !known.includes(each)), ...known]) {
      this.#closing.signal.throwIfAborted();
      const route = this.#openRoute(master);
      try {
        reached.delete(master.name);
        const session = await route.session;
        reached.add(master.name);
        const { host, port } = await this.#cachedLeader(route, session);
        const plain = await session.dial(host, port, AbortSignal.timeout(responseTimeoutMs));
        const identity = await route.identity;
        const socket =
          identity === undefined ? plain : await upgradeToTls(plain, identity, requireMasterCertificate);
        this.#report(`the ${service.name} leader is ${host}`);
        this.#masterAddress = session.address;
        this.#carry(route, socket);
        this.#follow(host, socket);
        return socket;
      } catch (error) {
        failures.set(master.name, `${master.name}: ${messageOf(error)}`);
        await this.#retire(route);
      }
    }
    const why = [...failures.values()].join("; ") || "The selected hosts include no master";
    throw new NoRouteError(`Cannot reach ${service.name}. ${why}`, reached.size > 0);
  }

  #openRoute({ name, become, connect }: JumpHost): Route {
    const open = this.#routes.get(name);
    if (open !== undefined) return open;
    const session = connect(AbortSignal.any([this.#closing.signal, AbortSignal.timeout(connectTimeoutMs)]));
    const identity = session.then((open) => readHostIdentity(open, become()));
    // Prevent an unhandled rejection. The error is reported later, when the leader is queried.
    identity.catch(() => undefined);
    const route: Route = {
      name,
      become,
      session,
      identity,
      carried: new Set(),
      address: undefined,
      leader: undefined,
    };
    this.#routes.set(name, route);
    return route;
  }

  #carry(route: Route, upstream: Duplex): void {
    route.carried.add(upstream);
    upstream.once("close", () => {
      route.carried.delete(upstream);
      if (route.carried.size === 0 && this.#lingering.has(route))
        this.#closeRoute(route).catch(() => undefined);
    });
  }

  /**
   * Records a connection to the current leader. If the leader has changed, closes idle connections to the former one: a
   * dead host never closes them, so a browser would wait forever.
   */
  #follow(host: string, upstream: Duplex): void {
    if (host !== this.#latest.host) {
      for (const former of this.#latest.open) closeWhenIdle(former);
      this.#latest = { host, open: new Set() };
    }
    const { open } = this.#latest;
    open.add(upstream.once("close", () => open.delete(upstream)));
  }

  /**
   * Stops using a master for new connections. Open ones are kept, because a master that currently knows no leader may
   * still deliver their responses.
   */
  async #retire(route: Route): Promise<void> {
    if (this.#routes.get(route.name) !== route) return;
    if ([...route.carried].every((upstream) => upstream.readableEnded)) return this.#closeRoute(route);
    this.#routes.delete(route.name);
    this.#lingering.add(route);
    for (const far of route.carried) closeWhenIdle(far);
  }

  /** Closes the SSH session. A browser retries the interrupted requests through another master. */
  async #closeRoute(route: Route): Promise<void> {
    if (this.#routes.get(route.name) === route) this.#routes.delete(route.name);
    this.#lingering.delete(route);
    const session = await route.session.catch(() => undefined);
    await session?.close();
  }

  #cachedLeader(route: Route, session: Session): Promise<Address> {
    const now = performance.now();
    if (route.leader !== undefined && now - route.leader.askedAt < leaderCacheMs) return route.leader.address;
    const leader = this.#leaderAt(route, session);
    route.leader = { address: leader, askedAt: now };
    return leader;
  }

  async #leaderAt(route: Route, session: Session): Promise<Address> {
    const { port, leaderPath, credentialsFile } = this.#options.service;
    route.address ??= parseListenAddress(await scriptOutput(session, null, `ss -Hltn "sport = :${port}"`));
    const tls = await route.identity;
    const ask = (): Promise<HttpResponse> =>
      session.http({
        ...(tls && { tls }),
        url: `${tls === undefined ? "http" : "https"}://${route.address}:${port}${leaderPath}`,
        method: "GET",
        headers: basicAuthorization(this.#credentials),
        timeoutMs: responseTimeoutMs,
        followRedirects: "none",
        // No certificate check is needed, because the master sends this request to itself.
        validateCerts: false,
        maxBodyBytes: 10_000,
      });
    const answer = await ask();
    if (answer.status !== 401 || credentialsFile === undefined) return parseLeaderAddress(answer);
    this.#credentials = await readCredentials(session, route.become(), credentialsFile);
    return parseLeaderAddress(await ask());
  }

  #report(text: string): void {
    if (text !== this.#lastReported && !this.#closing.signal.aborted) this.#options.say(text);
    this.#lastReported = text;
  }
}

/**
 * Closes a connection only after it goes idle. Responses can still arrive from a former leader that is alive, or
 * through a master that briefly knew no leader.
 */
function closeWhenIdle(upstream: Duplex): void {
  const timer = setTimeout(() => upstream.destroy(), lingerMs).unref();
  upstream.on("data", () => timer.refresh()).once("close", () => clearTimeout(timer));
}

const closingResponse = (status: string, why: string): string =>
  `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${why}\n`;

function messageOf(error: unknown): string {
  if (isPlainTextPeer(error)) return "this master uses TLS, but the leader does not";
  return error instanceof Error ? error.message : String(error);
}

/** Returns the local address of a daemon, which may listen on only one address. `output` is a line of `ss -Hltn`. */
export function parseListenAddress(output: string): string {
  const [, address = "*"] = /^\S+ +\S+ +\S+ +(\S+):\d+ /.exec(output) ?? [];
  return /^(\*|0\.0\.0\.0|\[::\])$/.test(address) ? "127.0.0.1" : address;
}

/** Runs a short script on the host and returns its trimmed stdout. */
export async function scriptOutput(session: Session, become: Become | null, script: string): Promise<string> {
  const shell = await session.shell(become);
  const [output] = await shell.exchange([{ kind: "ask", script, timeoutMs: responseTimeoutMs }]);
  return new TextDecoder().decode(output?.stdout).trim();
}

/** Untrusted text that will be printed on a terminal. */
const printable = z.string().transform(stripControls).optional().catch(undefined);
const leaderResponseSchema = z.object({ leader: printable, message: printable, details: printable });

/** Parses the leader's address from `{"leader": "m1:8080"}` or `Location: //m1:5050`. */
export function parseLeaderAddress({ status, headers, body, failure }: HttpResponse): Address {
  if (failure !== undefined) throw new Error(`no response (${failure})`);
  const { leader = "", message, details } = parseJsonBytes(leaderResponseSchema, body) ?? {};
  if (status === 401 || status === 403)
    throw new Error([`access denied (HTTP ${status})`, message, details].filter(Boolean).join(": "));
  const text = headers["location"]?.replace(/^(\w+:)?\/\//, "") ?? leader;
  const [, host = "", port = ""] = /^\[?([\w.:-]+?)\]?:(\d{1,5})(?:\/|$)/.exec(text) ?? [];
  if (host === "" || Number(port) > 65_535) throw new Error(`no leader is elected (HTTP ${status})`);
  return { host, port: Number(port) };
}
