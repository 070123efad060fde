/** Keeps the stopped containers whose files a later task needs, and hands them over. */
import pLimit from "p-limit";
import { z } from "zod";
import { systemErrorDescription } from "../../../../base/errors/system-error.ts";
import { callerIdentityOf } from "../../../http/access/certificate-permissions.ts";
import { HttpError } from "../../../http/http-error.ts";
import type { Route } from "../../../http/http-server.ts";
import { jsonResponse } from "../../../http/response.ts";
import { filesKeyOf, keptFilesPath, type WantedFiles, wantedFilesSchema } from "../../protocol/kept-files.ts";
import { isTerminal } from "../../protocol/task.ts";
import type { Log } from "../../shared/coordination.ts";
import type { AgentTask } from "../agent-state.ts";
import { askEngine, type DockerClient, type EngineConnection } from "../docker/docker-client.ts";
import { containerName, keptLabel, ownerLabel } from "../docker/docker-command.ts";
import { copyLayer, deletedLabel, imageWithout, readLayer } from "./copy-layer.ts";
import { type KeptLabel, parseKeptLabel } from "./kept-label.ts";
import { choosePredecessor, type KeptContainer, planRemovals } from "./plan-kept.ts";

export interface KeptContainersOptions extends Pick<DockerClient, "findSocket"> {
  readonly owner: string;
  readonly tasks: () => readonly AgentTask[];
  readonly log: Log;
}

export interface Inheritance {
  /** The value of the new container's `keptLabel`. */
  readonly label: string;
  /** Set if there is a predecessor. `copy` fills the container, which must have been created from `image`. */
  readonly files?: { readonly image: string; copy(): Promise<void> };
}

const listedSchema = z.array(
  z.object({
    Names: z.array(z.string()),
    State: z.string(),
    Created: z.number(),
    Labels: z.record(z.string(), z.string()),
  }),
);
const labelFilter = (...label: readonly string[]): string => encodeURIComponent(JSON.stringify({ label }));

export class KeptContainers {
  readonly #options: KeptContainersOptions;
  /** Keeps two tasks from choosing the same predecessor, and a sweep from removing one that has just been chosen. */
  readonly #oneAtATime = pLimit(1);
  /** The predecessor of each task that is starting, by container ID. */
  readonly #claims = new Map<string, string>();

  constructor(options: KeptContainersOptions) {
    this.#options = options;
  }

  /** Finds the files for a task whose image has the ID `image`. Undefined if the task's files are not kept. */
  async inherit(task: AgentTask, image: string, signal: AbortSignal): Promise<Inheritance | undefined> {
    const { containerId, frameworkId } = task;
    const key = filesKeyOf(task.info);
    const socketPath = key === undefined ? undefined : await this.#options.findSocket?.();
    if (key === undefined || socketPath === undefined) return undefined;
    const engine = { socketPath, signal };
    const lineage = { frameworkId, key, image };
    const from = await this.#oneAtATime(async () => {
      const found = choosePredecessor(await this.#list(engine), lineage, new Set(this.#claims.values()));
      if (found !== undefined) this.#claims.set(containerId, found.containerId);
      return found?.containerId;
    });
    const label = JSON.stringify({ format: 1, ...lineage, from } satisfies KeptLabel);
    if (from === undefined) return { label };
    const name = containerName(from);
    const fail = (cause: unknown): never => {
      const fix = `to start without them, run docker rm -v ${name} on the agent`;
      throw new Error(
        `cannot restore the previous container's files: ${systemErrorDescription(cause)}; ${fix}`,
        { cause },
      );
    };
    await askEngine(engine, { method: "POST", path: `/containers/${name}/wait` }).catch(fail);
    const layer = await readLayer(engine, name).catch(fail);
    const { owner } = this.#options;
    return {
      label,
      files: {
        image: await imageWithout(engine, layer, { base: image, owner, containerId }).catch(fail),
        copy: () => copyLayer(engine, layer, containerName(containerId)).catch(fail),
      },
    };
  }

  /** Called when a task's container has started, and when the task has ended. */
  release({ containerId }: AgentTask): void {
    if (!this.#claims.delete(containerId)) return;
    this.sweep().catch((error: unknown) =>
      this.#options.log(`cannot remove replaced containers: ${systemErrorDescription(error)}`),
    );
  }

  /** Rejects if Docker fails. */
  async sweep(wanted?: WantedFiles): Promise<void> {
    const socketPath = await this.#options.findSocket?.();
    if (socketPath === undefined) return;
    const engine = { socketPath };
    await this.#oneAtATime(async () => {
      const all = await this.#list(engine);
      for (const { containerId } of planRemovals(all, new Set(this.#claims.values()), wanted))
        await askEngine(engine, { method: "DELETE", path: `/containers/${containerName(containerId)}?v=1` });
      // A starting task may have an image and no container yet.
      if (this.#claims.size === 0) await this.#removeUnusedImages(engine);
    });
  }

  async #removeUnusedImages(engine: EngineConnection): Promise<void> {
    const filters = labelFilter(`${ownerLabel}=${this.#options.owner}`, deletedLabel);
    const listed = await askEngine(engine, { path: `/images/json?all=1&filters=${filters}` });
    // Docker refuses while a container uses the image.
    for (const { Id } of z.array(z.object({ Id: z.string() })).parse(listed))
      await askEngine(engine, { method: "DELETE", path: `/images/${Id}?noprune=1` }).catch(() => undefined);
  }

  async #list(engine: EngineConnection): Promise<readonly KeptContainer[]> {
    const { owner, tasks } = this.#options;
    const filters = labelFilter(`${ownerLabel}=${owner}`, keptLabel);
    const listed = listedSchema.parse(
      await askEngine(engine, { path: `/containers/json?all=1&filters=${filters}` }),
    );
    const live = new Map(
      tasks().flatMap((task) => (isTerminal(task.state) ? [] : [[task.containerId, task] as const])),
    );
    return listed.flatMap(({ Names: [name = ""], State, Created, Labels }): KeptContainer[] => {
      const label = parseKeptLabel(Labels[keptLabel]);
      const containerId = /^\/mesos-([\w-]+)$/.exec(name)?.[1];
      if (label === undefined || containerId === undefined || State === "removing") return [];
      const task = live.get(containerId);
      return [
        {
          ...label,
          containerId,
          state:
            State === "created" || State === "dead" ? "created" : State === "exited" ? "stopped" : "running",
          task: task === undefined ? "none" : task.kill === undefined ? "running" : "stopping",
          createdAt: Created,
        },
      ];
    });
  }
}

/** `kept` returns undefined on an agent without Docker. */
export const keptFilesRoute = (kept: () => KeptContainers | undefined): Route => ({
  method: "POST",
  path: keptFilesPath,
  handle: async (request) => {
    const caller = callerIdentityOf(request);
    if (caller !== undefined && caller.role !== "master")
      throw new HttpError({ status: 403, message: "Only a master can discard kept files" });
    const { data, error } = wantedFilesSchema.safeParse(await request.json());
    if (error !== undefined) throw new HttpError({ status: 400, message: z.prettifyError(error) });
    await kept()
      ?.sweep(data)
      .catch((cause: unknown) => {
        throw new HttpError({ status: 503, message: systemErrorDescription(cause), cause });
      });
    return jsonResponse(200, {});
  },
});
