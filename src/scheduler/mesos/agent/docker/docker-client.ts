/**
 * Makes the Docker calls that every task needs. They go to the engine's socket if it is local, because starting the
 * docker CLI costs far more than the call. Otherwise the CLI makes them, which also supports TLS and SSH.
 */

import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { z } from "zod";
import { parseJson } from "../../../../base/data/parse-json.ts";
import { pause, startTimer } from "../../../../base/time/timers.ts";
import { runTool, runToolThrottled, type ToolOptions, type ToolResult } from "../process/run-tool.ts";

export interface DockerClient {
  /** The name or path of the docker executable. */
  readonly docker: string;
  /** Resolves with the path of the engine's socket, or undefined if it is not local. */
  readonly findSocket?: (() => Promise<string | undefined>) | undefined;
}

/** Returns the socket that the docker CLI uses, or the CLI's output if that names no Unix socket. */
export async function findDockerSocket(docker: string): Promise<string | ToolResult> {
  const result = await runTool(docker, ["context", "inspect", "-f", "{{.Endpoints.docker.Host}}"]);
  return /^unix:\/\/(.+)/.exec(result.stdout)?.[1] ?? result;
}

/** Returns a `findSocket` that runs the CLI until it has succeeded once. */
export function socketQuery(docker: string): () => Promise<string | undefined> {
  let query: Promise<string | ToolResult> | undefined;
  return async () => {
    query ??= findDockerSocket(docker);
    const found = await query;
    if (typeof found === "string") return found;
    if (found.exitCode !== 0) query = undefined;
    return undefined;
  };
}

/** One call, in the CLI's form and in the API's. Both must give the same output. */
interface DockerCall {
  readonly args: readonly string[];
  readonly method?: "POST" | "DELETE";
  readonly path: string;
  /** The call may wait for a container, so it must not hold up short ones. */
  readonly isLong?: boolean;
}

type CallOptions = Pick<ToolOptions, "signal" | "timeoutMs" | "env">;

/** Never rejects. Errors have the CLI's wording. */
export async function callDocker(
  { docker, findSocket }: DockerClient,
  call: DockerCall,
  options: CallOptions = {},
): Promise<ToolResult> {
  const socketPath = findSocket && (await findSocket());
  if (socketPath === undefined)
    return await (call.isLong ? runTool : runToolThrottled)(docker, call.args, options);
  try {
    return await send({ socketPath, ...call, ...options }, async (response) => {
      const body = await text(response);
      // 304 means that the container has already stopped.
      if ((response.statusCode ?? 0) < 300 || response.statusCode === 304)
        return { exitCode: 0, stdout: body, stderr: "" };
      return { exitCode: 1, stdout: "", stderr: `Error response from daemon: ${messageIn(body)}` };
    });
  } catch (error) {
    return { exitCode: 1, stdout: "", stderr: `Cannot connect to the Docker daemon: ${String(error)}` };
  }
}

function messageIn(body: string): string {
  try {
    return z.object({ message: z.string() }).parse(parseJson(body)).message;
  } catch {
    return body.trim();
  }
}

const defaultTimeoutMs = 60_000;

export interface EngineConnection {
  readonly socketPath: string;
  readonly signal?: AbortSignal | undefined;
}

interface EngineRequest {
  readonly method?: "POST" | "DELETE" | "PUT" | "HEAD" | undefined;
  readonly path: string;
  readonly json?: object;
  /** A tar archive. */
  readonly body?: AsyncIterable<unknown>;
}

type SocketCall = EngineRequest & CallOptions & EngineConnection;

/** A call for a task may move many files. The task's kill ends it sooner. */
const taskCallTimeoutMs = 3_600_000;

function sendOrThrow<T>(call: SocketCall, read: (response: IncomingMessage) => Promise<T>): Promise<T> {
  return send({ ...call, ...(call.signal && { timeoutMs: taskCallTimeoutMs }) }, async (response) => {
    if ((response.statusCode ?? 0) < 300) return await read(response);
    throw new Error(messageIn(await text(response)) || `Docker returned HTTP ${response.statusCode}`);
  });
}

/** Makes a call that has no CLI form, and returns its JSON, if any. Rejects if Docker fails. */
export const askEngine = (engine: EngineConnection, call: EngineRequest): Promise<unknown> =>
  sendOrThrow({ ...engine, ...call }, async (response) => parseJson((await text(response)) || "null"));

/** Passes the body of a GET to `read`, which need not read all of it. Rejects if Docker fails. */
export const streamFromEngine = <T>(
  engine: EngineConnection,
  path: string,
  read: (body: AsyncIterable<Buffer>) => Promise<T>,
): Promise<T> => sendOrThrow({ ...engine, path }, read);

/**
 * Returns the prefix for the engine's newest API, such as "/v1.41". Docker has deprecated paths without one, and no
 * fixed version suits all engines. It is not cached, because the engine may be replaced while the agent runs.
 */
export function apiPrefixOf(socketPath: string, options: CallOptions = {}): Promise<string> {
  return sendUnversioned({ ...options, socketPath, path: "/_ping" }, async ({ headers }) => {
    const version = String(headers["api-version"]);
    return /^\d+\.\d+$/.test(version) ? `/v${version}` : "";
  });
}

async function send<T>(call: SocketCall, read: (response: IncomingMessage) => Promise<T>): Promise<T> {
  const { socketPath, path, signal, timeoutMs } = call;
  const prefix = await apiPrefixOf(socketPath, { signal, timeoutMs });
  return await sendUnversioned({ ...call, path: prefix + path }, read);
}

async function sendUnversioned<T>(
  call: SocketCall,
  read: (response: IncomingMessage) => Promise<T>,
): Promise<T> {
  const { socketPath, method, path, json, body, signal, timeoutMs = defaultTimeoutMs } = call;
  const headers = json && { "Content-Type": "application/json" };
  const outgoing = request({ socketPath, method, path, headers, signal, agent: false });
  const timeout = startTimer(timeoutMs, () => outgoing.destroy(new Error("the request timed out")));
  try {
    return await read(
      await new Promise((resolve, reject) => {
        outgoing.on("error", reject).once("response", resolve);
        if (body === undefined) outgoing.end(json && JSON.stringify(json));
        else pipeline(body, outgoing).catch(reject);
      }),
    );
  } finally {
    timeout.stop();
    outgoing.destroy();
  }
}

export function inspect(
  client: DockerClient,
  kind: "container" | "image",
  name: string,
  options: CallOptions,
): Promise<ToolResult> {
  const args = [kind, "inspect", "-f", "{{json .}}", name];
  return callDocker(client, { args, path: `/${kind}s/${encodeURIComponent(name)}/json` }, options);
}

const pollMs = 200;
const eventTimeoutMs = 2_000;

/**
 * Waits until the container may have started, at the date `since` or later. Callers must inspect it, because this also
 * returns after a short time without an event.
 */
export async function awaitStartEvent(
  { findSocket }: DockerClient,
  name: string,
  { since, signal }: { readonly since: number; readonly signal: AbortSignal },
): Promise<void> {
  const socketPath = await findSocket?.();
  if (socketPath === undefined) return await pause(pollMs, signal);
  const filters = JSON.stringify({ container: [name], event: ["start"] });
  const path = `/events?${new URLSearchParams({ since: (since / 1000).toFixed(3), filters })}`;
  await send({ socketPath, path, signal, timeoutMs: eventTimeoutMs }, async (response) => {
    if (response.statusCode !== 200) throw new Error(`HTTP ${response.statusCode}`);
    await once(response, "readable");
    if (response.read() === null) throw new Error("the event stream ended");
  }).catch(() => pause(pollMs, signal));
}
