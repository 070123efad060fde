import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { JsonValue } from "../../base/data/json.ts";
import { parseJson } from "../../base/data/parse-json.ts";
import type { User } from "./access/users.ts";
import { readLimitedBody } from "./gather-bytes.ts";
import { HttpError } from "./http-error.ts";
import { QueryParams } from "./query-params.ts";
import type { Params } from "./server/route-pattern.ts";
import { isExecHandshake } from "./streams/exec-handshake.ts";

const utf8 = new TextDecoder();

type OnBytes = (bytes: number) => void;

/**
 * Details for the audit log that only handlers know. They are set as early as possible, so that denied requests have
 * them too.
 */
interface AuditDetails {
  /** The apps, or the agent, that a request names in its body or query. */
  about?: readonly string[];
  /** The daemon that the request was forwarded to, which writes its own audit entry. */
  passedTo?: string;
  /**
   * The request was handled as a dry run. The route handler sets this flag; the query string is not proof, because a
   * daemon that does not support dry runs would make the change anyway.
   */
  dryRun?: true;
  /** A periodic report of a daemon. It is logged only if it is denied. */
  isPeriodic?: true;
}

/** A request as handlers see it. The body is read on demand, at most once, so that it can also be proxied unread. */
export class HttpRequest {
  /** POST for the WebSocket handshake of an exec request, which is not a read. */
  readonly method: string;
  /** The path as sent: still percent-encoded, and without the query. */
  readonly path: string;
  /** The query string with its leading "?", or empty. */
  readonly search: string;
  readonly query: QueryParams;
  readonly headers: IncomingHttpHeaders;
  readonly params: Params;
  /** The user who authenticated with a password. The server sets it before routing. */
  user: User | undefined;
  /** Checks the credentials on demand, which a public path otherwise ignores. The server sets it before routing. */
  mayReadAllApps: () => Promise<boolean> = async () => false;
  /** The client that the ingress named for this request. The server sets it before routing. */
  ingressClient: string | undefined;
  readonly noted: AuditDetails = {};
  readonly incoming: IncomingMessage;
  /** The socket is kept separately, because `incoming` loses its reference to it if a body is not read to its end. */
  readonly socket: Socket;
  readonly #maxBodyBytes: number;
  readonly #onBytes: OnBytes;
  #body: Promise<Buffer> | undefined;

  /** `onBytes` is called with the size of each body chunk that is kept. */
  constructor(incoming: IncomingMessage, maxBodyBytes: number, onBytes: OnBytes = () => undefined) {
    const url = incoming.url ?? "/";
    const mark = url.indexOf("?");
    this.method = isExecHandshake(incoming) ? "POST" : (incoming.method ?? "GET");
    this.path = mark < 0 ? url : url.slice(0, mark);
    this.search = mark < 0 ? "" : url.slice(mark);
    this.query = new QueryParams(this.search);
    this.headers = incoming.headers;
    this.params = {};
    this.user = undefined;
    this.incoming = incoming;
    this.socket = incoming.socket;
    this.#maxBodyBytes = maxBodyBytes;
    this.#onBytes = onBytes;
  }

  /** Returns a copy with the route's parameters. The body is shared. */
  with(params: Params): HttpRequest {
    const copy = new HttpRequest(this.incoming, this.#maxBodyBytes, this.#onBytes);
    copy.#body = this.#body;
    return Object.assign(copy, {
      params,
      user: this.user,
      ingressClient: this.ingressClient,
      mayReadAllApps: this.mayReadAllApps,
      noted: this.noted,
    });
  }

  /** Returns a header's value. Repeated headers are joined. */
  header(name: string): string | undefined {
    const value = this.headers[name.toLowerCase()];
    return Array.isArray(value) ? value.join(", ") : value;
  }

  get remoteAddress(): string {
    return this.socket.remoteAddress?.replace(/^::ffff:/, "") ?? "";
  }

  /** The address that limits apply to. Behind the ingress, `remoteAddress` is the same for all clients. */
  get clientAddress(): string {
    return this.ingressClient ?? this.remoteAddress;
  }

  get remotePort(): number {
    return this.socket.remotePort ?? 0;
  }

  /** Whether Accept allows a media type. The most specific range decides, and a missing header allows every type. */
  accepts(type: string): boolean {
    const accept = this.header("accept");
    if (accept === undefined || accept.trim() === "") return true;
    const [main] = type.split("/");
    const ranges = accept.toLowerCase().split(",");
    for (const name of [type, `${main}/*`, "*/*"]) {
      const range = ranges.find((each) => each.split(";")[0]?.trim() === name);
      if (range !== undefined) return !/;\s*q=0(\.0*)?\s*(;|$)/.test(range);
    }
    return false;
  }

  bytes(): Promise<Buffer> {
    this.#body ??= this.#read();
    return this.#body;
  }

  /**
   * Reads the body, then checks that the user is still valid. Otherwise a client could keep revoked rights for minutes
   * by sending the body slowly.
   */
  async #read(): Promise<Buffer> {
    const body = await readBody(this.incoming, this.#maxBodyBytes, this.#onBytes);
    if (this.user?.isStill?.() !== false) return body;
    throw new HttpError({
      status: 403,
      message: `User ${this.user.name} was removed or changed during the request. Nothing was done; try again`,
    });
  }

  /** Strips the byte order mark that Windows editors and PowerShell write. */
  async text(): Promise<string> {
    return utf8.decode(await this.bytes());
  }

  /** Invalid JSON throws a 400 with Marathon's message. */
  async json(): Promise<JsonValue> {
    const text = await this.text();
    try {
      return parseJson(text);
    } catch (cause) {
      const details = cause instanceof Error ? cause.message : String(cause);
      throw new HttpError({ status: 400, message: "Invalid JSON", details, cause });
    }
  }
}

async function readBody(incoming: IncomingMessage, maxBytes: number, onBytes: OnBytes): Promise<Buffer> {
  const tooLarge = (): HttpError =>
    new HttpError({
      status: 413,
      message: `The body is larger than ${maxBytes} bytes`,
      headers: { Connection: "close" },
    });
  const length = Number(incoming.headers["content-length"] ?? 0);
  if (length > maxBytes) throw tooLarge();
  // A small body arrives with its headers, and iterating the stream would cost more than parsing it.
  if (length > 0 && incoming.readableLength === length && incoming.complete && !incoming.destroyed) {
    onBytes(length);
    const body: Buffer = incoming.read(length);
    incoming.resume();
    return body;
  }
  const { socket } = incoming;
  const start = socket.bytesRead;
  let size = 0;
  const onPiece = (bytes: number): void => {
    size += bytes;
    const hasTinyChunks =
      incoming.headers["content-length"] === undefined &&
      socket.bytesRead - start > 2 * size + maxChunkOverheadBytes;
    if (hasTinyChunks)
      throw new HttpError({
        status: 400,
        message: "The request body is sent in chunks that are too small",
        headers: { Connection: "close" },
      });
    onBytes(bytes);
  };
  return await readLimitedBody(incoming, { maxBytes, tooLarge, onBytes: onPiece });
}

/**
 * The allowed framing overhead. Each chunk costs CPU time whatever its size, so megabytes sent byte by byte would block
 * the daemon for seconds.
 */
const maxChunkOverheadBytes = 256 * 1024;
