/** Fetches a task's last log lines from its agent, which keeps the sandbox for a while after the task exits. */
import { z } from "zod";
import { addressOfAgent } from "../../console-routes/mesos-routes.ts";
import type { HostTls } from "../../host-tls.ts";
import { requestJson } from "../../http/client/request-json.ts";
import { type HostPort, originOf } from "../../http/origin.ts";

const maxBytes = 4_096;
const maxLines = 20;
const timeoutMs = 3_000;

const chunkSchema = z.object({ offset: z.number(), data: z.string() });

export interface TaskLocation {
  readonly taskId: string;
  readonly agentId: string;
  readonly frameworkId: string;
  readonly master: HostPort;
  readonly tls: HostTls | undefined;
}

export interface LogTail {
  readonly data: string;
  /** True if the file has more before `data`, whose first line may then be partial. */
  readonly isCut: boolean;
}

/** Throws if the log cannot be read. */
export async function fetchStderrTail(task: TaskLocation): Promise<string> {
  const { data } = await fetchLogTail(task, "stderr");
  return data.trimEnd().split("\n").slice(-maxLines).join("\n");
}

/** Throws if the log cannot be read. */
export async function fetchLogTail(
  { taskId, agentId, frameworkId, master, tls }: TaskLocation,
  stream: "stdout" | "stderr",
): Promise<LogTail> {
  const path = `/frameworks/${frameworkId}/executors/${taskId}/runs/latest/${stream}`;
  const agent = await addressOfAgent(master, agentId, tls?.masters);
  const read = async (offset: number, length: number): Promise<z.infer<typeof chunkSchema>> => {
    const query = new URLSearchParams({ path, offset: String(offset), length: String(length) });
    const url = `${originOf(agent, tls?.hosts)}/files/read?${query}`;
    return chunkSchema.parse((await requestJson({ url, timeoutMs, tls: tls?.hosts })).json);
  };
  // With offset -1, the agent returns the file's length.
  const { offset: size } = await read(-1, 0);
  const { data } = await read(Math.max(0, size - maxBytes), maxBytes);
  return { data, isCut: size > maxBytes };
}
