import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { ResponseSink } from "./response.ts";
import type { StreamBacklog } from "./stream-backlog.ts";

/** Begins a streamed response, whose reader may not fall more than `maxPendingBytes` behind: then it is cut off. */
export function responseSink(
  response: ServerResponse,
  maxPendingBytes: number,
  backlog: StreamBacklog,
): ResponseSink {
  holdBack(response.socket);
  response.flushHeaders();
  backlog.open(response);
  const over = new AbortController();
  response.once("close", () => over.abort());
  // A reader may be gone before his stream begins. Whoever writes it listens from this turn on.
  if (response.closed) setImmediate(() => over.abort());
  const isOpen = (): boolean => !over.signal.aborted && !response.writableEnded && !response.destroyed;
  return {
    closed: over.signal,
    write(chunk) {
      if (!isOpen()) return false;
      holdBack(response.socket);
      response.write(chunk);
      if (response.writableLength > maxPendingBytes) response.destroy();
      backlog.wrote(chunk.length);
      return !response.destroyed;
    },
    async pipe(source: Readable) {
      await pipeline(source, response);
    },
    end() {
      if (isOpen()) response.end();
    },
  };
}

/** What is written within one turn of the event loop leaves in one go, each chunk still for itself. */
function holdBack(socket: Socket | null): void {
  if (socket === null || socket.writableCorked > 0) return;
  socket.cork();
  setImmediate(() => socket.uncork());
}
