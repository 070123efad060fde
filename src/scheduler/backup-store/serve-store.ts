/** Version 2 of restic's REST protocol, for the repositories `cluster` and `volumes`. */
import { createReadStream } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { join } from "node:path";
import { finished, pipeline } from "node:stream/promises";
import { TLSSocket } from "node:tls";
import { systemErrorDescription } from "../../base/errors/system-error.ts";
import type { HostTls } from "../host-tls.ts";
import { HttpError } from "../http/http-error.ts";
import { filesIn, type StoreFiles, sizeOf } from "./store-files.ts";

const types = ["data", "index", "keys", "locks", "snapshots"];
/** Below `/reserve`, uploads may use the store's reserve. */
const route = new RegExp(
  `^(/reserve)?/(cluster|volumes)/(?:(config)|(${types.join("|")})/([\\da-f]{64})?|\\?create=true)$`,
);
/** Longer than restic's 5 minutes between two refreshes of a lock. */
const silenceTimeoutMs = 600_000;

const failure = (status: number, message: string): HttpError => new HttpError({ status, message });

/** With `tls`, only hosts with a certificate of the cluster can connect. */
export function createStoreServer(
  files: StoreFiles,
  { tls, log }: { readonly tls: HostTls | undefined; readonly log: (line: string) => void },
): Server {
  const handle = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    try {
      await serve(files, request, response);
    } catch (error) {
      response.statusCode = error instanceof HttpError ? error.status : 500;
      if (response.statusCode !== 404)
        log(`${request.method} ${request.url}: ${systemErrorDescription(error)}`);
      // restic sees the status only if it can finish its upload.
      await finished(request.resume()).catch(() => undefined);
    }
    response.end();
  };
  const options = { requestTimeout: 0, keepAliveTimeout: 120_000 };
  if (tls === undefined) return createServer(options, handle).setTimeout(silenceTimeoutMs);
  const server = createTlsServer({ ...options, ...tls.files, requestCert: true }, handle);
  server.prependListener("connection", () => server.setSecureContext(tls.files));
  return server.setTimeout(silenceTimeoutMs);
}

async function serve(files: StoreFiles, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method, socket, url = "" } = request;
  const [, reserve, name, config, type = "", id] = route.exec(url) ?? [];
  if (name === undefined) throw failure(404, "No such path");
  if (
    name === "cluster" &&
    socket instanceof TLSSocket &&
    socket.getPeerCertificate().subject.CN !== "master"
  )
    throw failure(403, "Only a master can use the cluster's state");
  const repository = join(files.directory, name);
  const path = join(repository, type, type === "data" ? (id?.slice(0, 2) ?? "") : "", config ?? id ?? "");
  const isFile = (config ?? id) !== undefined;
  if (isFile && (method === "GET" || method === "HEAD")) return await sendFile(path, request, response);
  if (id !== undefined && method === "DELETE") return await files.delete(path);
  if (type !== "" && method === "GET") {
    response.setHeader("Content-Type", "application/vnd.x.restic.rest.v2");
    return void response.write(JSON.stringify(await filesIn(path)));
  }
  if (method !== "POST" || (type !== "" && !isFile)) throw failure(405, "Unsupported method");
  if (id === undefined && (await sizeOf(join(repository, "config"))) !== undefined)
    throw failure(403, "The repository exists");
  if (!isFile) {
    // The keys of an interrupted creation would not fit the new config.
    await rm(join(repository, "keys"), { recursive: true, force: true });
    for (const each of types) await mkdir(join(repository, each), { recursive: true, mode: 0o700 });
    return;
  }
  const bytes = Number(request.headers["content-length"]);
  if (!Number.isSafeInteger(bytes)) throw failure(411, "The length is missing");
  // Large volumes must not keep the cluster's state out.
  const usesReserve = reserve !== undefined || name === "cluster" || !["data", "index"].includes(type);
  await files.save(path, { body: request, bytes, hash: id, usesReserve });
}

async function sendFile(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const size = await sizeOf(path);
  if (size === undefined) throw failure(404, "No such file");
  const [range, first = 0, last] = /^bytes=(\d+)-(\d+)?$/.exec(request.headers.range ?? "") ?? [];
  const [start, end] = [Number(first), Math.min(size - 1, Number(last ?? size))];
  if (start > end) throw failure(416, "The range is outside the file");
  response.writeHead(range === undefined ? 200 : 206, {
    "Content-Length": end - start + 1,
    ...(range !== undefined && { "Content-Range": `bytes ${start}-${end}/${size}` }),
  });
  if (request.method === "GET") await pipeline(createReadStream(path, { start, end }), response);
}
