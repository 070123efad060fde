/** Finds the agents, and runs steps of volume work on them. */
import { z } from "zod";
import { parseJson } from "../../../base/data/parse-json.ts";
import { addressInPid } from "../../console-routes/mesos-routes.ts";
import type { HostTls } from "../../host-tls.ts";
import { HttpCallError } from "../../http/client/http-client.ts";
import { openRecordStream, StreamRefused } from "../../http/client/open-stream.ts";
import { requestJson } from "../../http/client/request-json.ts";
import { type HostPort, originOf } from "../../http/origin.ts";
import {
  type AgentVolume,
  agentVolumesPath,
  agentVolumesSchema,
} from "../../mesos/protocol/agent-volumes.ts";
import { resourceSchema } from "../../mesos/protocol/resource.ts";
import { Resources } from "../../mesos/protocol/resources.ts";
import {
  type RequestOf,
  type ResultOf,
  volumeWorkPath,
  type WorkRecord,
  type WorkStep,
  workRecordSchema,
  workResultSchemas,
} from "../../mesos/protocol/volume-work.ts";
import type { AgentTraits } from "../core/placement/constraints.ts";
import { apiError } from "../model/api-error.ts";

export interface Agent extends AgentTraits {
  readonly id: string;
  readonly address: HostPort;
  /** False while it is drained or disconnected. */
  readonly acceptsTasks: boolean;
  /** The resources that are neither reserved nor used. */
  readonly free: Resources;
  readonly registeredAt?: number | undefined;
}

export interface StepOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: (progress: Pick<WorkRecord, "phase" | "percent">) => void;
}

/** A step failed, or its agent stopped responding. */
export class StepError extends Error {
  override readonly name = "StepError";
  readonly output: string | undefined;

  constructor({ host }: Agent, problem: string, output?: string) {
    super(`${host}: ${problem}`);
    this.output = output;
  }
}

const slavesSchema = z.object({
  slaves: z.array(
    z.object({
      id: z.string(),
      hostname: z.string(),
      pid: z.string(),
      active: z.boolean(),
      reregistered_time: z.number().optional(),
      attributes: z.record(z.string(), z.coerce.string()),
      unreserved_resources_full: z.array(resourceSchema),
      used_resources_full: z.array(resourceSchema),
    }),
  ),
});

const masterTimeoutMs = 10_000;
const probeTimeoutMs = 4_000;
/** An agent sends a record every 5 seconds, but a full disk queue can stall it. */
const silenceTimeoutMs = 60_000;

export class AgentClient {
  readonly #master: () => HostPort | undefined;
  readonly tls: HostTls | undefined;

  constructor(master: () => HostPort | undefined, tls: HostTls | undefined) {
    this.#master = master;
    this.tls = tls;
  }

  /** Returns the registered agents. Throws ApiError 503. */
  async list(): Promise<readonly Agent[]> {
    const [master, tls] = [this.#master(), this.tls?.masters];
    const request =
      master && requestJson({ url: `${originOf(master, tls)}/slaves`, tls, timeoutMs: masterTimeoutMs });
    const listed = slavesSchema.safeParse((await request?.catch(() => undefined))?.json).data;
    if (listed === undefined) throw apiError(503, "No Mesos master is responding");
    return listed.slaves.flatMap(({ id, hostname: host, pid, active, attributes, ...resources }) => {
      const address = addressInPid(pid);
      const used = Resources.fromWire(resources.used_resources_full);
      const free = Resources.fromWire(resources.unreserved_resources_full).minus(used);
      const agent = {
        id,
        host,
        attributes,
        acceptsTasks: active,
        free,
        registeredAt: resources.reregistered_time,
      };
      return address === undefined ? [] : { ...agent, address };
    });
  }

  urlOf({ address }: Agent, path: string): string {
    return `${originOf(address, this.tls?.hosts)}${path}`;
  }

  /** Undefined if the agent does not respond. Mesos takes over a minute to notice a host that has lost power. */
  async volumesOn(agent: Agent | undefined): Promise<readonly AgentVolume[] | undefined> {
    const options = { tls: this.tls?.hosts, timeoutMs: probeTimeoutMs };
    const request = agent && requestJson({ url: this.urlOf(agent, agentVolumesPath), ...options });
    return agentVolumesSchema.safeParse((await request?.catch(() => undefined))?.json).data?.volumes;
  }

  /** Throws StepError, or the signal's reason. */
  async run<Step extends WorkStep>(
    agent: Agent,
    request: RequestOf<Step> & { readonly step: Step },
    { signal, onProgress }: StepOptions = {},
  ): Promise<ResultOf<Step>> {
    let last: WorkRecord = {};
    const onRecord = (bytes: Buffer): void => {
      last = workRecordSchema.parse(parseJson(bytes.toString("utf8")));
      if (last.phase !== undefined) onProgress?.(last);
    };
    try {
      const stream = await openRecordStream({
        url: this.urlOf(agent, volumeWorkPath),
        tls: this.tls?.hosts,
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify(request),
        signal,
        silenceTimeoutMs,
        onRecord,
      });
      await stream.done;
    } catch (error) {
      signal?.throwIfAborted();
      throw new StepError(agent, connectionProblem(error));
    }
    signal?.throwIfAborted();
    const result = workResultSchemas[request.step].safeParse(last.result);
    if (result.success) return result.data as ResultOf<Step>;
    throw new StepError(agent, last.error ?? "the agent stopped before it finished", last.output);
  }
}

function connectionProblem(error: unknown): string {
  if (error instanceof HttpCallError) return `the agent is not responding (${error.reason})`;
  if (!(error instanceof StreamRefused)) throw error;
  return error.status === 404 || error.status === 405
    ? "the agent is outdated; upgrade it with provision INVENTORY"
    : `the agent returned HTTP ${error.status}: ${error.body.slice(0, 200)}`;
}
