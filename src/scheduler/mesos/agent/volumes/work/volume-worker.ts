/** Serves Marathon's requests for work on volumes, and owns the work directories. */
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { systemErrorDescription } from "../../../../../base/errors/system-error.ts";
import { makeDirectory } from "../../../../../base/files/make-directory.ts";
import { startInterval, startTimer, type Timer } from "../../../../../base/time/timers.ts";
import type { HostTls } from "../../../../host-tls.ts";
import { callerIdentityOf } from "../../../../http/access/certificate-permissions.ts";
import { HttpError } from "../../../../http/http-error.ts";
import type { Route } from "../../../../http/http-server.ts";
import type { HttpRequest } from "../../../../http/request.ts";
import type { HttpResponse } from "../../../../http/response.ts";
import { type RecordWriter, recordStreamResponse } from "../../../../http/streams/record-stream.ts";
import { requireUpgrade } from "../../../../http/streams/upgrade.ts";
import {
  type ResultOf,
  scratchRole,
  transferTokenHeader,
  volumeTransferPath,
  volumeWorkPath,
  type WorkRecord,
  type WorkRequest,
  type WorkStep,
  workRequestSchema,
} from "../../../protocol/volume-work.ts";
import type { Log } from "../../../shared/coordination.ts";
import { containersOf } from "../../agent-state.ts";
import { killProcessesWithEnvEntry } from "../../process/process-table.ts";
import { backUp } from "./back-up.ts";
import { fetchSnapshot } from "./fetch-snapshot.ts";
import { thawTasks } from "./freeze-tasks.ts";
import { placeHostPaths } from "./host-paths.ts";
import { receiveVolumes, sendVolumes } from "./transfer.ts";
import { verifySnapshot } from "./verify-snapshot.ts";
import {
  ErrorWithOutput,
  measure,
  repositorySetOf,
  runStep,
  sourcesOf,
  volumesUsedBy,
  type WorkContext,
  type WorkHost,
  withRoom,
} from "./work-context.ts";

/** The work on one key, from its first step until its directory is sealed or discarded. */
interface Workspace {
  readonly directory: string;
  /** Lets another agent write to the directory. */
  token?: string | undefined;
  running?: { readonly stop: AbortController; readonly done: Promise<unknown> };
  expiry?: Timer;
}

/** Marks the programs that steps start, so that the next agent process can stop them. */
const markVariable = "PROVISION_VOLUME_WORK";
const heartbeatMs = 5_000;
/** A work directory whose operation never continues, as after a leader change, is deleted after this time. */
const abandonedAfterMs = 3_600_000;
/** These steps start with an empty directory. */
const firstSteps: readonly WorkStep[] = ["backup", "verify", "fetch", "receive"];
/** These steps leave the directory for a later one. */
const unfinishedSteps: readonly WorkStep[] = ["fetch", "receive"];

export class VolumeWorker {
  readonly #host: WorkHost & { readonly tls: HostTls | undefined; readonly log: Log };
  readonly #root: string;
  readonly #workspaces = new Map<string, Workspace>();

  constructor(host: WorkHost & { readonly tls: HostTls | undefined; readonly log: Log }) {
    this.#host = host;
    this.#root = join(host.store.root, "work");
  }

  get routes(): readonly Route[] {
    return [
      { method: "POST", path: volumeWorkPath, handle: (request) => this.#serveStep(request) },
      {
        method: "POST",
        path: volumeTransferPath,
        authenticatesCallers: true,
        handle: (request) => this.#serveTransfer(request),
      },
    ];
  }

  /** Undoes the work that the previous agent process left unfinished. Call it once its tasks are recovered. */
  async recover(): Promise<void> {
    const { store, state, docker } = this.#host;
    if (!existsSync(this.#root) || readdirSync(this.#root).length === 0) return;
    killProcessesWithEnvEntry(new Set([`${markVariable}=${this.#root}`]));
    for (const directory of [this.#root, join(store.root, "roles", scratchRole)]) store.discard(directory);
    const users = containersOf(state()).filter(
      (task) => volumesUsedBy(task).length > 0 || task.info.container?.volumes?.length,
    );
    await thawTasks(users, docker);
    await store.emptyTrash();
  }

  async stop(): Promise<void> {
    for (const workspace of this.#workspaces.values()) {
      workspace.running?.stop.abort(new Error("the agent is stopping"));
      await workspace.running?.done;
      workspace.expiry?.stop();
    }
  }

  async #serveStep(request: HttpRequest): Promise<HttpResponse> {
    const caller = callerIdentityOf(request);
    if (caller !== undefined && caller.role !== "master")
      throw new HttpError({ status: 403, message: "Only a master can start work on volumes" });
    const { data: work, error } = workRequestSchema.safeParse(await request.json());
    if (error !== undefined)
      throw new HttpError({ status: 400, message: `Invalid field ${error.issues[0]?.path.join(".")}` });
    return recordStreamResponse("application/recordio", {}, (writer) => this.#respond(work, writer));
  }

  async #respond(request: WorkRequest, writer: RecordWriter): Promise<void> {
    const send = (record: WorkRecord): void => void writer.send(JSON.stringify(record));
    const heartbeat = startInterval(heartbeatMs, () => send({}));
    const report: WorkContext["report"] = (phase, percent) => send({ phase, percent });
    const workspace = this.#workspaceOf("key" in request ? request.key : randomUUID());
    try {
      const result = await this.#inWorkspace(workspace, { signal: writer.closed, report }, (context) =>
        this.#runStep(request, workspace, context),
      );
      send({ result: result ?? {} });
    } catch (error) {
      const text = systemErrorDescription(error).slice(0, 2_000);
      this.#host.log(`volume step ${request.step} failed: ${text}`);
      send({ error: text, output: error instanceof ErrorWithOutput ? error.output : undefined });
    } finally {
      heartbeat.stop();
      writer.end();
    }
  }

  async #runStep(
    request: WorkRequest,
    workspace: Workspace,
    context: WorkContext,
  ): Promise<ResultOf<WorkStep> | undefined> {
    const { store, directory } = context;
    workspace.token = undefined;
    if (firstSteps.includes(request.step)) await this.#delete(directory);
    makeDirectory(directory, 0o700);
    let isKept = false;
    try {
      const result = await this.#dispatch(request, workspace, context);
      isKept = unfinishedSteps.includes(request.step);
      return result;
    } finally {
      if (!isKept) store.discard(directory);
    }
  }

  async #dispatch(
    request: WorkRequest,
    workspace: Workspace,
    context: WorkContext,
  ): Promise<ResultOf<WorkStep> | undefined> {
    const { store, directory } = context;
    switch (request.step) {
      case "list":
        return { snapshots: [...(await repositorySetOf(request, context).snapshots())] };
      case "prune":
        return void (await repositorySetOf(request, context).prune(request.retention));
      case "backup":
        return await backUp(request, context);
      case "verify":
        return void (await verifySnapshot(request, context));
      case "fetch":
        return void (await fetchSnapshot(request, context));
      case "measure":
        return await measure(
          sourcesOf(request, context).map(({ path }) => path),
          context,
        );
      case "receive": {
        await withRoom(
          { bytes: request.size.bytes, fix: "free some space, or choose another host" },
          context,
          () => runStep(["rsync", "--version"], context),
        );
        workspace.token = randomBytes(32).toString("hex");
        return { token: workspace.token };
      }
      case "send":
        return await sendVolumes(request, context, this.#host.tls?.hosts);
      case "seal":
        await runStep(["sync", "-f", directory], context);
        for (const { name, id } of request.volumes) store.keepCopy(join(directory, name), id);
        return undefined;
      case "place":
        return await placeHostPaths(request, context);
      case "discard":
        for (const { id } of request.volumes) store.discardCopy(id);
        return undefined;
    }
  }

  #serveTransfer(request: HttpRequest): HttpResponse {
    const given = digestOf(request.header(transferTokenHeader) ?? "");
    const workspace = [...this.#workspaces.values()].find(({ token }) => token && digestOf(token) === given);
    if (workspace === undefined) throw new HttpError({ status: 403, message: "The token is not valid" });
    requireUpgrade(request);
    return {
      status: 101,
      upgrade: () => {
        const { socket } = request;
        const control = { signal: new AbortController().signal, report: () => undefined };
        void this.#inWorkspace(workspace, control, (context) => receiveVolumes(socket, context))
          .catch((error: unknown) => this.#host.log(`receiving a volume: ${systemErrorDescription(error)}`))
          .finally(() => socket.destroySoon());
      },
    };
  }

  #workspaceOf(key: string): Workspace {
    const directory = join(this.#root, digestOf(key).slice(0, 16));
    const workspace = this.#workspaces.get(directory) ?? { directory };
    this.#workspaces.set(directory, workspace);
    return workspace;
  }

  /** Stops the workspace's previous work, which a former leader may have started, and runs `work` once it has ended. */
  #inWorkspace<T>(
    workspace: Workspace,
    { signal, report }: Pick<WorkContext, "signal" | "report">,
    work: (context: WorkContext) => Promise<T>,
  ): Promise<T> {
    const { directory, running: previous } = workspace;
    const stop = new AbortController();
    const temporary = join(this.#root, `temporary-${randomUUID()}`);
    const run = async (): Promise<T> => {
      previous?.stop.abort(new Error("another operation on these volumes has started"));
      await previous?.done;
      workspace.expiry?.stop();
      makeDirectory(temporary, 0o700);
      const env = { ...process.env, LC_ALL: "C", [markVariable]: this.#root };
      const own = { directory, temporary, env, report, signal: AbortSignal.any([signal, stop.signal]) };
      return await work({ ...this.#host, ...own }).finally(() => this.#delete(temporary));
    };
    const result = run();
    const settle = (): void => {
      if (workspace.running?.stop !== stop) return;
      const forget = (): void => {
        this.#workspaces.delete(directory);
        void this.#delete(directory);
      };
      if (existsSync(directory)) workspace.expiry = startTimer(abandonedAfterMs, forget).unref();
      else this.#workspaces.delete(directory);
    };
    workspace.running = { stop, done: result.then(settle, settle) };
    return result;
  }

  /** Never rejects. */
  async #delete(directory: string): Promise<void> {
    try {
      this.#host.store.discard(directory);
      await this.#host.store.emptyTrash();
    } catch (error) {
      this.#host.log(`cannot delete ${directory}: ${systemErrorDescription(error)}`);
    }
  }
}

const digestOf = (text: string): string => createHash("sha256").update(text).digest("hex");
