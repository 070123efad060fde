/** The master's end of the agents' connections; see protocol/agent-link.ts. */
import { randomUUID } from "node:crypto";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { callerIdentityOf } from "../../../http/access/certificate-permissions.ts";
import type { Route } from "../../../http/http-server.ts";
import type { HttpRequest } from "../../../http/request.ts";
import { type HttpResponse, textResponse } from "../../../http/response.ts";
import { inTimeSlices } from "../../../http/server/json-text.ts";
import { RequestScheduler } from "../../../http/server/request-scheduler.ts";
import { lineProtocol, serveLines } from "../../../http/streams/line-channel.ts";
import { recordStreamResponse } from "../../../http/streams/record-stream.ts";
import { isUpgrade } from "../../../http/streams/upgrade.ts";
import {
  agentLinkPath,
  agentMessageSchema,
  agentMessagesPath,
  agentRegistrationSchema,
  batchSizeHeader,
  channelHeader,
  leaderAnnouncementPath,
  maxBatchSize,
  streamIdHeader,
} from "../../protocol/agent-link.ts";
import { listOf, parseWire, WireError } from "../../protocol/wire.ts";
import { get, post } from "../../shared/common-routes.ts";
import { jsonType, readJson } from "../../shared/json-call.ts";
import { onLeader } from "../api/leader-guard.ts";
import { toResponse } from "../api/scheduler-api.ts";
import { accepted } from "../events.ts";
import type { MasterDaemon } from "../master-daemon.ts";
import { AgentChannels } from "./agent-channels.ts";

/** The only requests that an agent's certificate may make to a master. */
export const agentLinkRequests = [
  `POST ${agentLinkPath}`,
  `POST ${agentMessagesPath}`,
  `GET ${leaderAnnouncementPath}`,
];

interface LinkServer {
  readonly daemon: MasterDaemon;
  readonly channels: AgentChannels;
  readonly turns: RequestScheduler;
}

export function agentLinkRoutes(daemon: MasterDaemon): Route[] {
  const server: LinkServer = { daemon, channels: new AgentChannels(), turns: new RequestScheduler() };
  return [
    post(
      agentLinkPath,
      onLeader(daemon, (request) => handleRegistration(server, request)),
    ),
    post(
      agentMessagesPath,
      onLeader(daemon, (request) =>
        isUpgrade(request, lineProtocol) ? openChannel(server, request) : receiveMessages(daemon, request),
      ),
    ),
    get(leaderAnnouncementPath, () => daemon.leaderNews.subscribe()),
  ];
}

async function handleRegistration(
  { daemon, channels }: LinkServer,
  request: HttpRequest,
): Promise<HttpResponse> {
  const hello = await readJson(request, (json) => parseWire(agentRegistrationSchema, json));
  if ("problem" in hello) return textResponse(400, `Invalid agent registration: ${hello.problem}`);
  const session = randomUUID();
  const buffered = daemon.openSession(session);
  const registration = daemon.ask({
    is: "agent-hello",
    session,
    from: request.remoteAddress,
    certified: callerIdentityOf(request)?.names,
    hello: hello.value,
  });
  if (registration.status !== 202) {
    daemon.dropSession(session);
    return toResponse(registration);
  }
  const headers = {
    [streamIdHeader]: session,
    [batchSizeHeader]: String(maxBatchSize),
    [channelHeader]: lineProtocol,
  };
  return recordStreamResponse(jsonType, headers, (writer) => {
    channels.allow(session, writer.closed);
    buffered.attach(writer);
  });
}

const listSchema = listOf(agentMessageSchema, maxBatchSize);

function openChannel({ daemon, channels, turns }: LinkServer, request: HttpRequest): HttpResponse {
  const session = request.header(streamIdHeader) ?? "";
  if (!channels.isAllowed(session))
    return textResponse(410, `'${streamIdHeader}' names no open agent connection; register again`);
  const { remoteAddress } = request;
  return {
    status: 101,
    upgrade: (socket) => {
      channels.add(session, socket);
      serveLines(socket, async (line) => {
        await turns.take(remoteAddress, session);
        return receiveLine(daemon, session, line);
      });
    },
  };
}

/**
 * Handles one line of agent messages and returns an HTTP status. A line is short enough to handle without yielding to
 * the event loop.
 */
function receiveLine(daemon: MasterDaemon, session: string, line: string): number {
  try {
    for (const message of parseWire(listSchema, parseJson(line))) {
      const { status } = daemon.ask({ is: "agent-message", session, message });
      if (status !== accepted.status) return status;
    }
    return accepted.status;
  } catch (error) {
    if (error instanceof WireError || error instanceof SyntaxError) return 400;
    daemon.options.log(`failed to handle an agent's messages: ${String(error)}`);
    return 500;
  }
}

async function receiveMessages(daemon: MasterDaemon, request: HttpRequest): Promise<HttpResponse> {
  const messages = await readJson(request, (json) =>
    Array.isArray(json) ? parseWire(listSchema, json) : [parseWire(agentMessageSchema, json)],
  );
  if ("problem" in messages) return textResponse(400, `Invalid agent message: ${messages.problem}`);
  const session = request.header(streamIdHeader);
  if (session === undefined) return textResponse(400, `Expecting '${streamIdHeader}' to be present`);
  for await (const message of inTimeSlices(
    messages.value,
    () => new Promise((resolve) => setImmediate(resolve)),
  )) {
    const result = daemon.ask({ is: "agent-message", session, message });
    if (result.status !== 202) return toResponse(result);
  }
  return toResponse(accepted);
}
