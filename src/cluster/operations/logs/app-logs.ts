/**
 * What the instances of apps wrote, living and ended: their agents' own interface lists their folders and reads the
 * files, through the connection to the agent's host.
 */
import { z } from "zod";
import { pause } from "../../../base/timers.ts";
import type { HttpAnswer } from "../../../provisioning/host/question.ts";
import { readJsonAnswer } from "../look/read-json-answer.ts";
import type { LogLine } from "./log-line.ts";

export interface AppLogRequest {
  readonly host: string;
  /** Asks the host's agent. */
  readonly ask: (path: string) => Promise<HttpAnswer>;
  /** "/shop/www" */
  readonly apps: readonly string[];
  /** Of each file, its last ones; undefined for as much as is read at once. */
  readonly lines: number | undefined;
  readonly follow: boolean;
  readonly signal: AbortSignal;
  /** How far each file was read, by its path: another connection goes on from there. */
  readonly files?: Map<string, FileState>;
  /** For who is bound to a group, and so may not ask the agent what it runs. */
  readonly knownSandboxes?: () => Promise<readonly Sandbox[]>;
}

export type Sandbox = z.infer<typeof executorSchema>;

const executorSchema = z.object({ id: z.string(), directory: z.string() });
const frameworkSchema = z.object({
  executors: z.array(executorSchema).default([]),
  completed_executors: z.array(executorSchema).default([]),
});
const stateSchema = z.object({
  frameworks: z.array(frameworkSchema).default([]),
  completed_frameworks: z.array(frameworkSchema).default([]),
});
const partSchema = z.object({ data: z.string(), offset: z.number() });

const pollMs = 1_000;
/** What an agent gives in one answer. */
const partBytes = 65_536;
/** Ended instances, the newest: an app that flaps leaves hundreds. */
const keptEnded = 3;

export interface FileState {
  offset: number;
  rest: string;
}

/** With `follow` for ever, new instances included. */
export async function* appLogsOf(request: AppLogRequest): AsyncGenerator<LogLine> {
  const { files = new Map<string, FileState>() } = request;
  for (let isFirst = files.size === 0; ; isFirst = false) {
    for (const { id, directory } of await sandboxesOf(request))
      for (const stream of ["stdout", "stderr"])
        yield* readFurther(request, { id, stream, path: `${directory}/${stream}`, files, isFirst });
    if (!request.follow) return;
    await pause(pollMs, request.signal);
    if (request.signal.aborted) return;
  }
}

async function sandboxesOf({ ask, apps, knownSandboxes }: AppLogRequest): Promise<readonly Sandbox[]> {
  const answer = await ask("/state");
  if (answer.status === 403 && knownSandboxes !== undefined) return await knownSandboxes();
  const state = readJsonAnswer(stateSchema, answer);
  if (state === undefined)
    throw new Error(`mesos-slave does not answer: ${answer.failure ?? `HTTP ${answer.status}`}`);
  const prefixes = apps.map((app) => `${app.slice(1).replaceAll("/", "_")}.`);
  const isMeant = ({ id }: { readonly id: string }): boolean =>
    prefixes.some((prefix) => id.startsWith(prefix));
  const frameworks = [...state.completed_frameworks, ...state.frameworks];
  const ended = frameworks.flatMap((framework) => framework.completed_executors).filter(isMeant);
  return [...ended.slice(-keptEnded), ...frameworks.flatMap(({ executors }) => executors).filter(isMeant)];
}

interface Reading {
  readonly id: string;
  readonly stream: string;
  readonly path: string;
  readonly files: Map<string, FileState>;
  /** Of what is there at the start only the end is told. */
  readonly isFirst: boolean;
}

async function* readFurther(request: AppLogRequest, reading: Reading): AsyncGenerator<LogLine> {
  const { id, stream, path, files, isFirst } = reading;
  const read = async (range: string) =>
    readJsonAnswer(partSchema, await request.ask(`/files/read?path=${encodeURIComponent(path)}&${range}`));
  const size = (await read("offset=-1"))?.offset;
  if (size === undefined) return;
  const file = files.get(path) ?? { offset: isFirst ? Math.max(0, size - partBytes) : 0, rest: "" };
  files.set(path, file);
  const lines: string[] = [];
  while (file.offset < size) {
    // The file may have grown since its size was asked for: what came meanwhile is for the next look.
    const length = Math.min(partBytes, size - file.offset);
    const part = await read(`offset=${file.offset}&length=${length}`);
    if (part === undefined || part.data === "") break;
    // By bytes as they are in the file: a character that was cut in two is shown as more of them.
    file.offset += length;
    const found = (file.rest + part.data).split("\n");
    file.rest = found.pop() ?? "";
    lines.push(...found);
  }
  if (!request.follow && file.rest !== "") lines.push(file.rest);
  for (const text of isFirst && request.lines !== undefined ? lines.slice(-request.lines) : lines)
    yield { at: undefined, host: request.host, source: `${id} ${stream}`, text };
}
