/**
 * Keeps a database from starting on a half-made directory. While a task that began without data initializes, the
 * directory holds a marker file, which only a running server removes. The marker is part of the data, so it survives
 * reboots, failovers, moves and backups, and goes away with the volume.
 */
import { closeSync, existsSync, fsyncSync, globSync, openSync, rmSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { systemErrorDescription } from "../../../../base/errors/system-error.ts";
import {
  type DatabaseInit,
  databaseInitOf,
  declaresInitialized,
  halfMadeText,
  reportsInitializing,
} from "../../protocol/database-init.ts";
import type { TaskInfo } from "../../protocol/task.ts";
import { persistentVolumesOf } from "../../protocol/task-volumes.ts";
import type { Log } from "../../shared/coordination.ts";
import type { AgentTask } from "../agent-state.ts";
import { hostPathOf } from "../docker/docker-command.ts";
import { probeServer } from "../health/server-probe.ts";
import type { VolumeStore } from "./volume-store.ts";

/** Not a dot file, so that `rm -r DIRECTORY/*` starts over. It is written after the data, because `initdb` needs an empty directory. */
export const markerName = "provision-init-unfinished";

/** A file that each engine writes first, in the mounted directory or in the places below it that its images use. */
const dataFiles: Readonly<Record<DatabaseInit["engine"], string>> = {
  postgres: "{,*/,*/*/}PG_VERSION",
  mysql: "{,*/}ibdata1",
  mongo: "{,*/,data/db/}WiredTiger",
};

/** The agent gives up on a process that it has never seen for this long, as when Docker runs in a virtual machine. */
const maxUnseenMs = 60_000;

/** Returns the agent's directory behind a mount. Empty for a volume that Docker manages. */
function directoriesAt(containerPath: string, info: TaskInfo, store: VolumeStore): readonly string[] {
  const mount = info.container?.volumes?.find(({ container_path }) => container_path === containerPath);
  const shared = mount?.source?.shared_volume;
  if (shared !== undefined) return [join(store.dataPath(shared), join("/", shared.sub_path ?? ""))];
  const path = mount && hostPathOf(mount);
  if (path === undefined || path.startsWith("/")) return path === undefined ? [] : [path];
  return persistentVolumesOf(info).flatMap((volume) => {
    const rest = posix.relative(`/${volume.containerPath}`, `/${path}`);
    return rest.split("/")[0] === ".." ? [] : join(store.dataPath(volume), rest);
  });
}

/** Follows one task of a database server. */
export class InitWatch {
  readonly #task: AgentTask;
  readonly #init: DatabaseInit;
  readonly #directories: readonly string[];
  readonly #log: Log;
  #isOver = false;
  #hasSeenProcess = false;
  #firstPollAt: number | undefined;
  #lastError = "";

  private constructor(task: AgentTask, init: DatabaseInit, store: VolumeStore, log: Log) {
    this.#task = task;
    this.#init = init;
    this.#directories = init.paths.flatMap((path) => directoriesAt(path, task.info, store));
    this.#log = log;
  }

  static #of(task: AgentTask, store: VolumeStore, log: Log): InitWatch | undefined {
    const init = databaseInitOf(task.info);
    return init && new InitWatch(task, init, store, log);
  }

  /** Returns a watch if the task starts a database without data. Throws if the database is half made. */
  static beforeStart(task: AgentTask, store: VolumeStore, log: Log): InitWatch | undefined {
    const watch = InitWatch.#of(task, store, log);
    if (watch === undefined) return undefined;
    const [isEmpty, isAccepted] = [watch.#withData().length === 0, declaresInitialized(task.info)];
    if (isEmpty || isAccepted) watch.#unmark();
    if (watch.#isMarked()) throw new Error(`Not started, because ${halfMadeText}`);
    return isEmpty && !isAccepted ? watch : undefined;
  }

  /** Returns a watch for a task of the previous agent process, if it may still be initializing. */
  static afterRestart(task: AgentTask, store: VolumeStore, log: Log): InitWatch | undefined {
    const watch =
      task.process && !declaresInitialized(task.info) ? InitWatch.#of(task, store, log) : undefined;
    if (watch === undefined) return undefined;
    const isOpen =
      task.statuses.some(reportsInitializing) || watch.#isMarked() || watch.#withData().length === 0;
    return isOpen ? watch : undefined;
  }

  /**
   * Updates the marker, and returns whether the database is being initialized. A container that leaves the directory
   * empty never is: it may be a client that only shares the server's image.
   */
  poll(pid: number | undefined): boolean {
    if (this.#isOver) return false;
    const isOnHostNetwork = (this.#task.info.container?.docker?.network ?? "HOST") === "HOST";
    const state = pid === undefined ? "gone" : probeServer(pid, this.#init, isOnHostNetwork);
    this.#firstPollAt ??= performance.now();
    this.#hasSeenProcess ||= state !== "gone";
    const isHidden = !this.#hasSeenProcess && performance.now() - this.#firstPollAt > maxUnseenMs;
    if (state !== "serving" && !isHidden) return this.#mark() || state === "starting";
    this.#isOver = this.#tryTo(() => this.#unmark());
    return !this.#isOver;
  }

  /** Call it when the container has exited. True if it left a half-made database. */
  end(): boolean {
    return !this.#isOver && this.#mark();
  }

  /** Marks the directories that have data. False if none has. */
  #mark(): boolean {
    const directories = this.#withData();
    for (const directory of directories.filter((one) => !existsSync(join(one, markerName))))
      this.#tryTo(() => writeMarker(directory));
    return directories.length > 0;
  }

  #unmark(): void {
    for (const directory of this.#directories.filter((one) => existsSync(join(one, markerName)))) {
      rmSync(join(directory, markerName));
      syncDirectory(directory);
    }
  }

  #isMarked(): boolean {
    return this.#directories.some((directory) => existsSync(join(directory, markerName)));
  }

  #withData(): readonly string[] {
    return this.#directories.filter((cwd) => globSync(dataFiles[this.#init.engine], { cwd }).length > 0);
  }

  #tryTo(change: () => void): boolean {
    try {
      change();
      return true;
    } catch (error) {
      const text = `cannot update ${markerName} for task ${this.#task.info.task_id.value}: ${systemErrorDescription(error)}`;
      if (text !== this.#lastError) this.#log(text);
      this.#lastError = text;
      return false;
    }
  }
}

function writeMarker(directory: string): void {
  // The container owns the directory, and "wx" follows no symlink.
  writeFileSync(join(directory, markerName), "", { flag: "wx" });
  syncDirectory(directory);
}

function syncDirectory(directory: string): void {
  const descriptor = openSync(directory, "r");
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
