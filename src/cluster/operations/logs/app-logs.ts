/**
 * Reads the logs of running and finished app instances. The agent's API lists their sandboxes and serves the files,
 * over the connection to the agent's host.
 */
import { z } from "zod";
import { pause } from "../../../base/time/timers.ts";
import type { HttpResponse } from "../../../provisioning/host-scripts/query.ts";
import { appOfInstance } from "../../../scheduler/marathon/model/instance.ts";
import { parseJsonResponse } from "../../probe/daemons/parse-json-response.ts";
import type { LogLine } from "./log-line.ts";

export interface AppLogRequest {
  readonly host: string;
  /** Sends a request to the host's agent. */
  readonly ask: (path: string) => Promise<HttpResponse>;
  /** App ids such as "/shop/www", or group ids such as "/shop". */
  readonly apps: readonly string[];
  /** Reads only this framework's tasks, because another Marathon in the cluster may use the same app ids. */
  readonly framework?: string | null;
  /** The number of lines from the end of each file. If undefined, reads as much as one response holds. */
  readonly lines: number | undefined;
  readonly follow: boolean;
  readonly signal: AbortSignal;
  /** The read position of each file, by path, so that a new connection can resume. */
  readonly files?: Map<string, FileState>;
  /** If set, exactly these sandboxes are read, instead of searching the agent for `apps`. */
  readonly sandboxes?: readonly Sandbox[];
  /**
   * Supplies the sandboxes if the agent refuses to list its tasks, as it does for users who are restricted to an app
   * group. Also supplies finished ones, which the agent forgets when it restarts.
   */
  readonly knownSandboxes?: () => Promise<readonly Sandbox[]>;
}

export type Sandbox = z.infer<typeof executorSchema> & { readonly hasEnded?: boolean };

const executorSchema = z.object({ id: z.string(), directory: z.string() });
const frameworkSchema = z.object({
  id: z.string().optional(),
  executors: z.array(executorSchema).default([]),
  completed_executors: z.array(executorSchema).default([]),
});
const stateSchema = z.object({
  frameworks: z.array(frameworkSchema).default([]),
  completed_frameworks: z.array(frameworkSchema).default([]),
});
const partSchema = z.object({ data: z.string(), offset: z.number() });

const pollMs = 1_000;
/** The most that an agent returns in one response. */
const partBytes = 65_536;
/** An agent returns U+FFFD for a partial character, which has at most three bytes. */
const [replacementChar, maxPartialBytes] = ["\uFFFD", 3];
/** The byte budget per requested line, so that output without newlines is not read back to its beginning. */
const maxBytesPerLine = 16_384;
/** How many of each app's newest finished instances to read. A flapping app leaves hundreds. */
const maxFinishedInstances = 3;

export interface FileState {
  offset: number;
  rest: string;
  /** The last chunk read, which identifies the file after rotation. */
  last?: { readonly range: string; readonly data: string };
}

export class AgentUnavailableError extends Error {
  override readonly name = "AgentAway";
  /** The HTTP status of the failed request, or -1 if there was no response. */
  readonly status: number | undefined;

  constructor(message: string, status?: number) {
    super(message);
    this.status = status;
  }
}

/** Yields the log lines. With `follow`, continues indefinitely and includes new instances. */
export async function* streamAppLogs(request: AppLogRequest): AsyncGenerator<LogLine> {
  const { files = new Map<string, FileState>() } = request;
  for (let isFirst = files.size === 0; ; isFirst = false) {
    for (const { id, directory, hasEnded = false } of request.sandboxes ?? (await sandboxesOf(request)))
      for (const stream of ["stdout", "stderr"])
        yield* readFurther(request, { id, stream, path: `${directory}/${stream}`, files, isFirst, hasEnded });
    if (!request.follow) return;
    await pause(pollMs, request.signal);
    if (request.signal.aborted) return;
  }
}

async function sandboxesOf({
  ask,
  apps,
  framework,
  knownSandboxes,
}: AppLogRequest): Promise<readonly Sandbox[]> {
  const response = await ask("/state");
  if (response.status === 403 && knownSandboxes !== undefined) return await knownSandboxes();
  const state = parseJsonResponse(stateSchema, response);
  if (state === undefined)
    throw new AgentUnavailableError(
      `mesos-slave is not responding: ${response.failure ?? `HTTP ${response.status}`}`,
      response.status,
    );
  const isSelected = ({ id }: Sandbox): boolean =>
    apps.some((app) => `${appOfInstance(id)}/`.startsWith(app.replace(/\/?$/, "/")));
  const frameworks = [...state.completed_frameworks, ...state.frameworks].filter(
    ({ id }) => !framework || id === framework,
  );
  const ended = frameworks.flatMap((each) => each.completed_executors).filter(isSelected);
  const lastEnded = [...Map.groupBy(ended, ({ id }) => appOfInstance(id)).values()].flatMap((ofApp) =>
    ofApp.slice(-maxFinishedInstances).map((sandbox) => ({ ...sandbox, hasEnded: true })),
  );
  const running = frameworks.flatMap(({ executors }) => executors).filter(isSelected);
  const listed = new Set([...ended, ...running].map(({ id }) => id));
  const forgotten = ((await knownSandboxes?.()) ?? []).filter(
    ({ id, hasEnded }) => hasEnded && !listed.has(id),
  );
  return [...forgotten, ...lastEnded, ...running];
}

interface Reading {
  readonly id: string;
  readonly stream: string;
  readonly path: string;
  readonly files: Map<string, FileState>;
  /** True on the first read of the logs, which shows only the end of each file. */
  readonly isFirst: boolean;
  readonly hasEnded: boolean;
}

async function* readFurther(request: AppLogRequest, reading: Reading): AsyncGenerator<LogLine> {
  const { id, stream, path, files, isFirst, hasEnded } = reading;
  const size = await sandboxFileSize(request, path);
  if (size === undefined) return;
  const file = files.get(path) ?? { offset: 0, rest: "" };
  files.set(path, file);
  const received = isFirst
    ? await readTail(request, path, file, size)
    : await readAppended(request, path, file, size);
  const lines = (file.rest + received).split("\n");
  // Hold back a partial line only if the rest can still arrive.
  file.rest = (request.follow && !hasEnded) || lines.at(-1) === "" ? (lines.pop() ?? "") : "";
  const skipped = isFirst && request.lines !== undefined ? Math.max(0, lines.length - request.lines) : 0;
  for (const text of lines.slice(skipped))
    yield { at: undefined, host: request.host, source: `${id} ${stream}`, text };
}

export type FileSource = Pick<AppLogRequest, "ask" | "lines">;

const read = async ({ ask }: FileSource, path: string, range: string) =>
  parseJsonResponse(partSchema, await ask(`/files/read?path=${encodeURIComponent(path)}&${range}`));

export const sandboxFileSize = async (request: FileSource, path: string): Promise<number | undefined> =>
  (await read(request, path, "offset=-1"))?.offset;

/**
 * Reads the bytes from `start` to `end`. If the range cuts a UTF-8 character at the given `side`, that character is
 * left for the next chunk.
 */
async function readWholeCharacters(
  request: FileSource,
  path: string,
  start: number,
  end: number,
  side: "start" | "end",
) {
  for (let less = 0; less < end - start; less++) {
    const length = end - start - less;
    const range = `offset=${side === "start" ? start + less : start}&length=${length}`;
    const data = (await read(request, path, range))?.data;
    if (data === undefined) break;
    const isCut =
      side === "start" ? start > 0 && data.startsWith(replacementChar) : data.endsWith(replacementChar);
    if (!isCut || less === maxPartialBytes) return { range, data, length };
  }
  return undefined;
}

/** Reads backwards until there are enough lines, continuing into rotated files: `stdout.1`, `stdout.2` … */
export async function readTail(
  request: FileSource,
  path: string,
  file: FileState,
  size: number,
): Promise<string> {
  let allowed = Math.max(partBytes, (request.lines ?? 0) * maxBytesPerLine);
  // Read one more line, because the first may be partial and is dropped.
  let missing = (request.lines ?? Number.POSITIVE_INFINITY) + 1;
  let [text, older, end] = ["", 0, size];
  file.offset = size;
  while (missing > 0 && allowed > 0) {
    if (end === 0) end = (await sandboxFileSize(request, `${path}.${++older}`)) ?? 0;
    if (end === 0) break;
    const start = end - Math.min(partBytes, allowed, end);
    const part = await readWholeCharacters(
      request,
      older === 0 ? path : `${path}.${older}`,
      start,
      end,
      "start",
    );
    if (part === undefined) break;
    if (older === 0 && end === size) file.last = part;
    text = part.data + text;
    missing -= part.data.split("\n").length - 1;
    allowed -= end - start;
    end -= part.length;
  }
  return text;
}

/**
 * Reads what was appended since the last call. A file that shrank was either truncated or rotated. After a rotation,
 * the unread lines are fetched from the rotated file.
 */
export async function readAppended(
  request: FileSource,
  path: string,
  file: FileState,
  size: number,
): Promise<string> {
  if (size >= file.offset) return await readUpTo(request, path, file, size);
  const [rotated, { last }] = [`${path}.1`, file];
  const isRotated = last !== undefined && (await read(request, rotated, last.range))?.data === last.data;
  const before = isRotated
    ? await readUpTo(request, rotated, file, (await sandboxFileSize(request, rotated)) ?? 0)
    : "";
  file.offset = 0;
  return before + (await readUpTo(request, path, file, size));
}

async function readUpTo(request: FileSource, path: string, file: FileState, size: number): Promise<string> {
  let text = "";
  while (file.offset < size) {
    // The file may have grown since its size was read. The next poll picks up the rest.
    const part = await readWholeCharacters(
      request,
      path,
      file.offset,
      Math.min(size, file.offset + partBytes),
      "end",
    );
    if (part === undefined || part.data === "") break;
    file.offset += part.length;
    file.last = part;
    text += part.data;
  }
  return text;
}
