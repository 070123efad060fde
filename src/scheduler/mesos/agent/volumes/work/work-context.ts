/** What a step needs from the agent, and the checks that several steps share. */
import { join } from "node:path";
import type { Repository } from "../../../../restic/backup-settings.ts";
import { RepositorySet } from "../../../../restic/repository-set.ts";
import { Restic, type ResticContext } from "../../../../restic/restic.ts";
import { type LineOptions, runWithLines } from "../../../../run-with-lines.ts";
import { volumeKey } from "../../../protocol/reservations.ts";
import { sharedVolumesOf } from "../../../protocol/shared-volumes.ts";
import { isTerminal } from "../../../protocol/task.ts";
import { persistentVolumesOf } from "../../../protocol/task-volumes.ts";
import type { RequestOf, VolumeSize, WorkPhase } from "../../../protocol/volume-work.ts";
import { type AgentState, type AgentTask, containersOf } from "../../agent-state.ts";
import type { Containerizer } from "../../containers/containerizer.ts";
import { mb, probeDisk, withDiskReserve } from "../../disk/disk-space.ts";
import type { VolumeStore } from "../volume-store.ts";
import { requireDirectory } from "../with-volumes.ts";

export interface WorkHost {
  readonly store: VolumeStore;
  readonly state: () => AgentState;
  readonly containerizer: (kind: AgentTask["kind"]) => Containerizer | undefined;
  /** The tasks of running verifications. The agent's cleanup must leave their containers and images alone. */
  readonly trials: Set<AgentTask>;
  readonly runDirectory: (containerId: string) => string;
  readonly docker: string;
  readonly diskReserveBytes: number;
}

export interface WorkContext extends WorkHost, Pick<LineOptions, "signal" | "env"> {
  /** The step's work directory. It holds a directory for each volume. */
  readonly directory: string;
  /** Deleted when the step ends. */
  readonly temporary: string;
  readonly report: (phase: WorkPhase, percent?: number) => void;
}

export const maxOutputChars = 3_000;

export class ErrorWithOutput extends Error {
  /** The last lines that the app or its command printed. They are shown, but neither logged nor stored. */
  readonly output: string;

  constructor(message: string, output: string) {
    super(message);
    this.output = output;
  }
}

export type ExistingVolumes = Pick<RequestOf<"measure">, "role" | "volumes" | "hostPaths">;

export interface Source {
  readonly name: string;
  readonly path: string;
  /** For a host path: the path as the app names it, and whether it is a single file. */
  readonly hostPath?: string;
  readonly isFile?: boolean;
}

const resticContextOf = (context: WorkContext): ResticContext => ({
  ...context,
  home: join(context.store.root, "restic"),
});

export const resticFor = (repository: Repository, context: WorkContext): Restic =>
  new Restic(repository, resticContextOf(context));

export const repositorySetOf = (
  { repositories }: Pick<RequestOf<"list">, "repositories">,
  context: WorkContext,
): RepositorySet => new RepositorySet(repositories, resticContextOf(context));

export const sourcesOf = ({ role, volumes }: ExistingVolumes, { store }: WorkContext): readonly Source[] =>
  volumes.map(({ name, id }) => {
    const path = store.dataPath({ role, id });
    requireDirectory({ id, path });
    return { name, path };
  });

export const volumesUsedBy = ({ info }: AgentTask): readonly string[] =>
  [...persistentVolumesOf(info), ...sharedVolumesOf(info)].map(volumeKey);

/** Returns the unfinished tasks that mount one of the volumes or host paths. */
export function tasksOn(
  { role, volumes, hostPaths }: ExistingVolumes,
  { state }: WorkContext,
): readonly AgentTask[] {
  const keys = new Set(volumes.map(({ id }) => volumeKey({ role, id })));
  const isUser = (task: AgentTask): boolean =>
    hostPaths?.taskIdPrefixes.includes(task.info.task_id.value.replace(/[^.]*$/, "")) ??
    volumesUsedBy(task).some((key) => keys.has(key));
  return containersOf(state()).filter((task) => !isTerminal(task.state) && isUser(task));
}

/** Runs a program to its end. Throws with its first error unless it exits with 0 or one of `tolerated`. */
export async function runStep(
  argv: readonly string[],
  options: LineOptions,
  tolerated: readonly number[] = [],
): Promise<void> {
  const { exitCode, stderr } = await runWithLines(argv, options);
  if (exitCode === undefined || (exitCode !== 0 && !tolerated.includes(exitCode)))
    throw new Error(`${argv[0]} failed: ${stderr[0]?.slice(0, 300) ?? "it was killed"}`);
}

export async function measure(paths: readonly string[], context: WorkContext): Promise<VolumeSize> {
  let [bytes, length, isSparse] = [0, 0, false];
  const onLine = (line: string): void => {
    const [blocks = 0, size = 0] = line.split(" ").map(Number);
    bytes += blocks * 512;
    length += size;
    isSparse ||= size - blocks * 512 > mb;
  };
  // find exits with 1 if a file vanishes meanwhile.
  await runStep(["find", "-H", ...paths, "-printf", "%b %s\\n"], { ...context, onLine }, [1]);
  return isSparse ? { bytes, sparseBytes: length } : { bytes };
}

/** Runs `work` if the disk has room for `bytes`, and stops it before a full disk would make the agent evict tasks. */
export async function withRoom<T>(
  { bytes, fix }: { readonly bytes: number; readonly fix: string },
  context: WorkContext,
  work: (context: WorkContext) => Promise<T>,
): Promise<T> {
  const { store, signal, diskReserveBytes } = context;
  const { size, free } = await probeDisk(store.root);
  const reserveBytes = 1.25 * Math.max(diskReserveBytes, Math.min(size.bytes / 20, 1024 * mb));
  const available = Math.max(0, free.bytes - reserveBytes);
  if (bytes > available)
    throw new Error(
      `the copy needs ${Math.ceil(bytes / mb)} MB, but ${store.root} has room for ${Math.floor(available / mb)} MB; ${fix}`,
    );
  return await withDiskReserve({ path: store.root, reserveBytes, signal }, (limited) =>
    work({ ...context, signal: limited }),
  );
}
