/**
 * Forwards requests to the leader. During a failover, a request waits for the next leader, and is retried whenever it
 * is certain that it had no effect.
 */
import type { Clock } from "../../base/time/clock.ts";
import { pause } from "../../base/time/timers.ts";
import type { TlsPeers } from "../host-tls.ts";
import { proxyRequest, RetryableProxyError, timesProxiedBy } from "../http/client/proxy-request.ts";
import { HttpError } from "../http/http-error.ts";
import type { Route } from "../http/http-server.ts";
import type { HttpRequest } from "../http/request.ts";
import type { HttpResponse } from "../http/response.ts";
import { isUpgrade } from "../http/streams/upgrade.ts";
import { registryApi } from "../image-store.ts";
import { leaderWaitTimings } from "../leader-wait.ts";
import { commandTimeoutMs, databasesPath } from "./databases/database-client.ts";
import { NothingChanged } from "./model/api-error.ts";

export interface LeaderForwarderContext {
  readonly clock: Clock;
  readonly tls: TlsPeers | undefined;
  /** This Marathon's `host:port`. If another Marathon leads, `other()` returns its address in the same form. */
  self(): string;
  isServing(): boolean;
  other(): string | undefined;
}

const viaHeader = "X-Marathon-Via";
const maxReturns = 3;
const delayPerReturnMs = 500;

/** Leader queries and bridge requests fail fast; a bridge can try another Marathon. */
const shouldFailFast = ({ method, path, query }: HttpRequest): boolean =>
  method === "GET" && (path === "/v2/leader" || path === "/v2/info" || query.get("view") === "routing");

export class LeaderForwarder {
  readonly #context: LeaderForwarderContext;
  #forwardsInFlight = 0;

  constructor(context: LeaderForwarderContext) {
    this.#context = context;
  }

  /**
   * True while a forwarded request awaits its response. A leader that is still loading its state accepts requests and
   * will act on them.
   */
  readonly isResponseDue = (): boolean => this.#forwardsInFlight > 0;

  /** Forwards the request and returns the leader's response. Returns undefined if this Marathon leads. */
  async answer(request: HttpRequest, until = this.#deadlineOf(request)): Promise<HttpResponse | undefined> {
    const context = this.#context;
    const arrivedAt = context.clock.monotonic();
    let failure: RetryableProxyError | undefined;
    // Stop if the client has disconnected. It assumes that its change failed, so the change must not be applied.
    while (!request.socket.destroyed) {
      if (context.isServing()) return undefined;
      const leader = context.other();
      if (leader !== undefined && this.#mayForward(request, arrivedAt)) {
        this.#forwardsInFlight += 1;
        try {
          return await this.#forward(request, leader);
        } catch (error) {
          if (!(error instanceof RetryableProxyError)) throw error;
          failure = error;
        } finally {
          this.#forwardsInFlight -= 1;
        }
      }
      if (context.clock.monotonic() >= until) break;
      await pause(leaderWaitTimings.pollMs);
    }
    const message = failure?.message ?? "Could not determine the current leader";
    // This Marathon may be partitioned. Behind `provision open` or a load balancer, only a new connection can reach
    // another one.
    throw new HttpError({ status: 502, message, cause: failure, headers: { Connection: "close" } });
  }

  /**
   * Wraps a route so that a request is retried or forwarded if leadership is lost while handling it. This is safe
   * because each route runs at most one command.
   */
  readonly withLeaderRetry = (route: Route): Route => ({
    ...route,
    handle: async (request) => {
      const until = this.#deadlineOf(request);
      for (;;) {
        try {
          return await route.handle(request);
        } catch (error) {
          if (!(error instanceof NothingChanged) || this.#context.clock.monotonic() >= until) throw error;
        }
        await pause(leaderWaitTimings.pollMs);
        const answer = await this.answer(request, until);
        if (answer !== undefined) return answer;
      }
    },
  });

  #deadlineOf(request: HttpRequest): number {
    return (
      this.#context.clock.monotonic() +
      (shouldFailFast(request) ? leaderWaitTimings.shortMs : leaderWaitTimings.maxMs)
    );
  }

  /**
   * Delays and limits requests that bounce between two Marathons that each consider the other the leader. One of them
   * will soon learn the real leader.
   */
  #mayForward(request: HttpRequest, arrivedAt: number): boolean {
    const returns = timesProxiedBy(request, viaHeader, this.#context.self());
    if (returns > (shouldFailFast(request) ? 0 : maxReturns)) return false;
    return this.#context.clock.monotonic() - arrivedAt >= returns * delayPerReturnMs;
  }

  async #forward(request: HttpRequest, leader: string): Promise<HttpResponse> {
    const colon = leader.lastIndexOf(":");
    return await proxyRequest(request, {
      host: leader.slice(0, colon),
      port: Number(leader.slice(colon + 1)),
      tls: this.#context.tls,
      viaHeader,
      returnLimit: maxReturns,
      self: this.#context.self(),
      isReplaced: () => this.#context.other() !== leader,
      upgrades: isUpgrade(request),
      ...(request.path.startsWith(registryApi.path) && { answerTimeoutMs: registryApi.timeoutMs }),
      ...(request.path.startsWith(`${databasesPath}/`) && { answerTimeoutMs: 2 * commandTimeoutMs }),
      body: await request.bytes(),
    });
  }
}
