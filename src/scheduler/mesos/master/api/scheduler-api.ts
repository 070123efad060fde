/** `POST /api/v1/scheduler`: frameworks subscribe to a stream and make their calls. */

import { randomUUID } from "node:crypto";
import { z } from "zod";
import type { Route } from "../../../http/http-server.ts";
import type { HttpRequest } from "../../../http/request.ts";
import { emptyResponse, type HttpResponse, jsonResponse, textResponse } from "../../../http/response.ts";
import { inTimeSlices } from "../../../http/server/json-text.ts";
import { batchSizeHeader, maxBatchSize, streamIdHeader } from "../../protocol/agent-link.ts";
import { invalidCallMessage } from "../../protocol/rejection-messages.ts";
import { schedulerCallSchema } from "../../protocol/scheduler-call.ts";
import { listOf, parseWire, WireError } from "../../protocol/wire.ts";
import { type Reply, receiveCall } from "../../shared/api-call.ts";
import type { SchedulerAccess } from "../access/scheduler-access.ts";
import type { MasterEvent, NonSubscribeCall, RequestResult } from "../events.ts";
import type { MasterDaemon } from "../master-daemon.ts";
import { onLeader } from "./leader-guard.ts";

export const schedulerRoute = (daemon: MasterDaemon, access: SchedulerAccess): Route => ({
  method: "*",
  path: "/api/v1/scheduler",
  handle: onLeader(daemon, (request) => handleRequest(daemon, access, request)),
});

const listSchema = listOf(z.unknown(), maxBatchSize);

async function handleRequest(
  daemon: MasterDaemon,
  access: SchedulerAccess,
  request: HttpRequest,
): Promise<HttpResponse> {
  const received = await receiveCall(request, "scheduler", (json) =>
    Array.isArray(json) ? parseWire(listSchema, json) : parseWire(schedulerCallSchema, json),
  );
  if ("refusal" in received) return received.refusal;
  const { call, reply } = received;
  const stream = request.header(streamIdHeader);
  const handleCall: CallHandler = (one) => access.call(request, stream, one);
  if (Array.isArray(call)) return await handleBatch(handleCall, call);
  if (call.type !== "SUBSCRIBE") return toResponse(handleCall(call));
  if (stream !== undefined)
    return textResponse(400, `Subscribe calls should not include the '${streamIdHeader}' header`);
  const denial = await access.denySubscription(request, call);
  if (denial !== undefined) return toResponse(denial);
  return subscribe(
    daemon,
    { is: "subscribe", stream: randomUUID(), call, grant: request.user?.grant },
    reply,
  );
}

type CallHandler = (call: NonSubscribeCall) => RequestResult;

/** Handles each call as if it had been sent alone. Returns the individual results only if one was rejected. */
async function handleBatch(handleCall: CallHandler, calls: readonly unknown[]): Promise<HttpResponse> {
  const results: RequestResult[] = [];
  for await (const json of inTimeSlices(calls, () => new Promise((resolve) => setImmediate(resolve))))
    results.push(handleBatchItem(handleCall, json));
  return results.every(({ status }) => status === 202) ? emptyResponse(202) : jsonResponse(200, results);
}

function handleBatchItem(handleCall: CallHandler, json: unknown): RequestResult {
  try {
    const call = parseWire(schedulerCallSchema, json);
    if (call.type === "SUBSCRIBE")
      return { status: 400, message: "SUBSCRIBE cannot be sent in a list of calls" };
    return handleCall(call);
  } catch (error) {
    if (error instanceof WireError) return { status: 400, message: invalidCallMessage(error.message) };
    throw error;
  }
}

function subscribe(
  daemon: MasterDaemon,
  event: Extract<MasterEvent, { is: "subscribe" }>,
  reply: Reply,
): HttpResponse {
  const { stream } = event;
  const buffered = daemon.openStream(stream);
  const result = daemon.ask(event);
  if (result.status !== 202) {
    daemon.dropStream(stream);
    return toResponse(result);
  }
  const headers = { [streamIdHeader]: stream, [batchSizeHeader]: String(maxBatchSize) };
  return reply.stream(buffered, headers);
}

export const toResponse = ({ status, message }: RequestResult): HttpResponse =>
  message === undefined ? emptyResponse(status) : textResponse(status, message);
