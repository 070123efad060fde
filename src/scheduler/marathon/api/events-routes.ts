/** Routes for the /v2/events stream, and /v2/eventSubscriptions for older tools. */

import type { Route } from "../../http/http-server.ts";
import type { HttpRequest } from "../../http/request.ts";
import { type HttpResponse, jsonResponse } from "../../http/response.ts";
import {
  type EventWriter,
  encodeServerSentEvent,
  eventStreamResponse,
  heartbeatHeader,
} from "../../http/streams/event-stream.ts";
import type { MarathonEvent } from "../core/draft.ts";
import { routingEvent } from "../core/instances/routing-event.ts";
import { apiError } from "../model/api-error.ts";
import type { ApiContext } from "./api-context.ts";
import { redactCallbackUrl } from "./event-hub.ts";

export const eventsRoutes = (
  context: ApiContext,
  limiter = new EventStreamLimiter(maxStreamsPerAddress),
): readonly Route[] => [
  { method: "GET", path: "/v2/events", handle: (request) => streamEvents(context, limiter, request) },
  { method: "GET", path: "/v2/eventSubscriptions", handle: () => listCallbacks(context) },
  {
    method: "POST",
    path: "/v2/eventSubscriptions",
    handle: (request) => updateSubscription(context, request, "subscribe_event"),
  },
  {
    method: "DELETE",
    path: "/v2/eventSubscriptions",
    handle: (request) => updateSubscription(context, request, "unsubscribe_event"),
  },
];

/** The most event streams for one client address: half of the server's connection limit for an address. */
const maxStreamsPerAddress = 500;

/**
 * Limits the event streams of each client address. A tool that leaks streams would otherwise use up its host's
 * connections and keep that host's bridge from receiving updates. The oldest stream over the limit is closed; a client
 * that still reads it reconnects.
 */
export class EventStreamLimiter {
  readonly #maxStreams: number;
  readonly #readers = new Map<string, Set<EventWriter>>();

  constructor(maxStreams: number) {
    this.#maxStreams = maxStreams;
  }

  join(address: string, writer: EventWriter): void {
    const readers = this.#readers.get(address) ?? new Set();
    this.#readers.set(address, readers.add(writer));
    writer.closed.addEventListener("abort", () => {
      readers.delete(writer);
      if (readers.size === 0 && this.#readers.get(address) === readers) this.#readers.delete(address);
    });
    const [oldest] = readers;
    if (readers.size <= this.#maxStreams || oldest === undefined) return;
    readers.delete(oldest);
    oldest.end();
  }
}

/**
 * The heartbeat interval on a bridge's event stream. It is short because draining waits for the bridges, so a bridge
 * must notice quickly that its Marathon has stopped responding.
 */
const proxyHeartbeatMs = 2_500;

function streamEvents(context: ApiContext, limiter: EventStreamLimiter, request: HttpRequest): HttpResponse {
  const accept = request.header("accept") ?? "";
  if (!accept.includes("text/event-stream")) {
    throw apiError(405, "This endpoint requires the header Accept: text/event-stream");
  }
  const types = new Set(request.query.all("event_type"));
  // A bridge refetches the apps on any event, so it needs only the event type.
  const isForProxy = request.query.get("view") === "routing";
  const remoteAddress = request.clientAddress;
  const streamEvent = (eventType: string): MarathonEvent => ({
    eventType,
    remoteAddress,
    timestamp: new Date(context.clock.now()).toISOString(),
  });
  return eventStreamResponse({
    ...(isForProxy && {
      heartbeatMs: proxyHeartbeatMs,
      headers: { [heartbeatHeader]: String(proxyHeartbeatMs) },
    }),
    start: (writer) => {
      limiter.join(remoteAddress, writer);
      const stop = context.hub.listen(
        (event, frame) => {
          if (types.size > 0 && !types.has(event.eventType)) return;
          const { eventType } = event;
          if (eventType === routingEvent && !isForProxy) return;
          if (
            !writer.send(
              isForProxy ? encodeServerSentEvent(eventType, JSON.stringify({ eventType })) : frame(),
            )
          )
            stop();
        },
        () => writer.end(),
      );
      writer.closed.addEventListener(
        "abort",
        () => {
          stop();
          context.hub.publishArrival(streamEvent("event_stream_detached"));
        },
        { once: true },
      );
      context.hub.publishArrival(streamEvent("event_stream_attached"));
    },
  });
}

function requireCallbacks({ info }: ApiContext): void {
  if (!info.acceptsCallbacks) {
    throw apiError(400, "http event callback system is not running on this Marathon instance");
  }
}

function listCallbacks(context: ApiContext): HttpResponse {
  requireCallbacks(context);
  return jsonResponse(200, { callbackUrls: context.state().callbackUrls });
}

const maxUrlChars = 2_048;

export const isCallbackUrl = (text: string): boolean =>
  text.length <= maxUrlChars && /^https?:$/.test(URL.parse(text)?.protocol ?? "");

/** Adds or removes a callback URL. The URL is stored, so that the next leader calls it too. */
async function updateSubscription(
  context: ApiContext,
  request: HttpRequest,
  eventType: "subscribe_event" | "unsubscribe_event",
): Promise<HttpResponse> {
  requireCallbacks(context);
  const callbackUrl = request.query.get("callbackUrl") ?? "";
  if (!isCallbackUrl(callbackUrl))
    throw apiError(400, `'${callbackUrl.slice(0, maxUrlChars)}' is not a valid callbackUrl`);
  await context.run({ kind: "callBack", url: callbackUrl, wanted: eventType === "subscribe_event" });
  const timestamp = new Date(context.clock.now()).toISOString();
  const event = { eventType, callbackUrl, clientIp: request.clientAddress, timestamp };
  context.hub.publish({ ...event, callbackUrl: redactCallbackUrl(callbackUrl) });
  return jsonResponse(200, event);
}
