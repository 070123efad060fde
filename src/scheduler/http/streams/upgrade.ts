/** Connections that switch from HTTP to the exec or line protocol. They pass the same checks and audit log as any request. */
import { type IncomingMessage, type Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { startInterval } from "../../../base/time/timers.ts";
import { HttpError } from "../http-error.ts";
import type { HttpRequest } from "../request.ts";
import type { HttpResponse } from "../response.ts";
import { isExecHandshake } from "./exec-handshake.ts";
import { lineProtocol } from "./line-channel.ts";
import { acceptWebSocket } from "./web-socket.ts";

const execProtocol = "provision-exec/1";
const rightsCheckMs = 1_000;

/** Browsers do not let a page set these headers. */
export const upgradeHeaders = { Connection: "Upgrade", Upgrade: execProtocol };

const upgradable = new WeakSet<IncomingMessage>();

/**
 * True for a request to upgrade to the exec or line protocol. Requests for other upgrades, such as h2c, are served as
 * ordinary requests.
 */
function wantsUpgrade(incoming: IncomingMessage): boolean {
  const { method, headers } = incoming;
  const isOwnProtocol = method === "POST" && [execProtocol, lineProtocol].includes(headers.upgrade ?? "");
  return (
    (isOwnProtocol || isExecHandshake(incoming)) &&
    (headers["content-length"] ?? "0") === "0" &&
    headers["transfer-encoding"] === undefined
  );
}

/** True for a browser's exec request. See web-socket.ts. */
export const isWebSocket = (incoming: IncomingMessage): boolean =>
  upgradable.has(incoming) && isExecHandshake(incoming);

/** Emits upgrade requests as "request" events. */
export function acceptUpgrades(server: Server): void {
  // The types of Node declare this property only as a constructor option.
  Object.assign(server, { shouldUpgradeCallback: wantsUpgrade });
  server.on("upgrade", (incoming: IncomingMessage, _: unknown, head: Buffer) => {
    const { socket } = incoming;
    socket.on("error", () => socket.destroy()).once("end", () => socket.destroy());
    socket.unshift(head);
    const response = new ServerResponse(incoming);
    response.shouldKeepAlive = false;
    try {
      response.assignSocket(socket);
    } catch {
      // The request was pipelined behind one that has no response yet.
      socket.destroy();
      return;
    }
    response.once("finish", () => socket.destroySoon());
    upgradable.add(incoming);
    server.emit("request", incoming, response);
  });
}

export const isUpgrade = ({ incoming }: HttpRequest, protocol = execProtocol): boolean =>
  upgradable.has(incoming) && (isWebSocket(incoming) ? execProtocol : incoming.headers.upgrade) === protocol;

export function requireUpgrade(request: HttpRequest): void {
  if (isUpgrade(request)) return;
  throw new HttpError({
    status: 426,
    message: `This endpoint needs the header "Upgrade: ${execProtocol}"`,
    details: "Use provision app exec. A reverse proxy must pass the Upgrade and Connection headers",
  });
}

/** Sends the 101 response and hands the connection over. It is closed if the user is removed or changed. */
export async function switchProtocol(request: HttpRequest, serve: (socket: Duplex) => void): Promise<void> {
  const { socket, user, headers, incoming } = request;
  if (!socket.destroyed) {
    if (user !== undefined) {
      const check = startInterval(rightsCheckMs, () => {
        if (user.isStill?.() === false) socket.destroy();
      });
      socket.once("close", () => check.stop());
    }
    if (isWebSocket(incoming)) return await acceptWebSocket(request, serve);
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${headers.upgrade}\r\n\r\n`,
    );
  }
  serve(socket);
}

/** For a client's "upgrade" event: afterwards `response.socket` carries the new protocol. */
export function prepareUpgradedSocket(response: IncomingMessage, head: Buffer): IncomingMessage {
  const { socket } = response;
  socket
    .on("error", () => socket.destroy())
    .setNoDelay(true)
    .unshift(head);
  return response;
}

/** Returns a 101 response that relays the caller's connection to `upstream`. When either side closes, so does the other. */
export const relayResponse = (upstream: Socket): HttpResponse => ({
  status: 101,
  upgrade: (socket) => {
    const close = (): void => {
      socket.destroy();
      upstream.destroy();
    };
    socket.once("close", close).pipe(upstream).once("close", close).pipe(socket);
    if (socket.destroyed || upstream.destroyed) close();
  },
});
