/**
 * The repositories that hold one kind of snapshot: the operator's own, and the stores on the cluster's hosts. Each store
 * is a complete repository, and `restic copy` keeps them equal. Beside the operator's own, they get no new snapshots.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { hasCode, systemErrorDescription } from "../../base/errors/system-error.ts";
import type { Repository, Retention } from "./backup-settings.ts";
import { type BackupRequest, Restic, type ResticContext, type ResticSnapshot } from "./restic.ts";
import { ResticError } from "./restic-error.ts";

export interface SavedSnapshot {
  readonly snapshot: string;
  /** Why a store lacks it. */
  readonly copyProblem?: string | undefined;
}

interface Listing {
  readonly repository: Repository;
  readonly snapshots: readonly ResticSnapshot[];
}

const connectTimeoutMs = 3_000;
/** Keeps a command line short. */
const maxCopiedAtOnce = 500;

/** A copy has an ID of its own, but users know it by that of its original. */
const sharedIdOf = ({ id, original }: ResticSnapshot): string => original ?? id;

/** Throws ResticError if the store's host is down. restic would retry for minutes. */
async function requireReachable(repository: Repository): Promise<void> {
  if (repository.store === undefined) return;
  const { hostname, port } = new URL(repository.location.replace(/^rest:/, ""));
  const socket = connect({ host: hostname.replaceAll(/[[\]]/g, ""), port: Number(port) });
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(connectTimeoutMs) });
  } catch (error) {
    const reason = hasCode(error, "ABORT_ERR") ? "timed out" : systemErrorDescription(error);
    throw new ResticError(repository, [`dial tcp: ${reason}`]);
  } finally {
    socket.destroy();
  }
}

export class RepositorySet {
  readonly #all: readonly Repository[];
  readonly #written: readonly Repository[];
  readonly #context: ResticContext;

  constructor(repositories: readonly Repository[], context: ResticContext) {
    const own = repositories.filter(({ store }) => store === undefined);
    this.#all = repositories;
    this.#written = own.length > 0 ? own : repositories;
    this.#context = context;
  }

  /** Returns the first repository for new snapshots that opens. Throws ResticError if none does. */
  async open(): Promise<Restic> {
    return await this.#onFirst(async (restic) => {
      await restic.check();
      return restic;
    });
  }

  /** Returns the snapshots, oldest first. One store is enough. */
  async snapshots(): Promise<readonly ResticSnapshot[]> {
    const all = (await this.#readableListings()).flatMap(({ snapshots }) => snapshots);
    return [...new Map(all.map((one) => [sharedIdOf(one), one]))]
      .map(([id, { time, tags }]) => ({ id, time, tags }))
      .sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  }

  /** Runs `read` with the snapshot's ID in a repository that has it, and tries the next one if restic fails. */
  async read(id: string, read: (repository: Repository, id: string) => Promise<void>): Promise<void> {
    const [only, another] = this.#all;
    if (only !== undefined && another === undefined && only.store === undefined) return await read(only, id);
    let problem: unknown = new Error(`the repository has no snapshot ${id}`);
    for (const { repository, snapshots } of await this.#readableListings()) {
      const found = snapshots.find((one) => sharedIdOf(one).startsWith(id));
      try {
        if (found !== undefined) return await read(repository, found.id);
      } catch (error) {
        if (!(error instanceof ResticError)) throw error;
        problem = error;
      }
    }
    throw problem;
  }

  /** Saves a snapshot in the first repository that takes it, and copies it to the other stores. */
  async backUp(request: BackupRequest): Promise<SavedSnapshot> {
    const [source, snapshot] = await this.#onFirst(async (restic, repository) => {
      const id = await restic
        .backUp(request)
        .catch((error: unknown) => this.#afterFailure(repository, error));
      return [repository, id] as const;
    });
    const others = this.#written.filter((one) => one !== source);
    const { errors } = await this.#onEach(others, (restic, repository) =>
      restic.copyFrom(source, [snapshot]).catch((error: unknown) => this.#afterFailure(repository, error)),
    );
    return { snapshot, copyProblem: errors[0]?.message };
  }

  /** Gives each store the snapshots that only others have. Throws the first error, after copying what it can. */
  async sync(): Promise<void> {
    const { results, errors } = await this.#listings(this.#all.filter(({ store }) => store !== undefined));
    for (const target of results) {
      const present = new Set(target.snapshots.map(sharedIdOf));
      for (const { repository, snapshots } of results) {
        const missing = snapshots.filter((one) => !present.has(sharedIdOf(one)));
        const ids = missing.map(({ id }) => id);
        const copied = await this.#onEach(ids.length === 0 ? [] : [target.repository], async (restic) => {
          while (ids.length > 0)
            await restic
              .copyFrom(repository, ids.splice(0, maxCopiedAtOnce))
              .catch((error: unknown) => this.#afterFailure(target.repository, error));
          for (const one of missing) present.add(sharedIdOf(one));
        });
        errors.push(...copied.errors);
      }
    }
    if (errors.length > 0) throw errors[0];
  }

  /** A store that is down is left for the next time. */
  async prune(retention: Retention): Promise<void> {
    const { results, errors } = await this.#onEach(this.#written, (_, repository) =>
      this.#withReserve(repository).prune(retention),
    );
    const error = errors.find(({ kind }) => kind !== "unreachable" || results.length === 0);
    if (error !== undefined) throw error;
  }

  /** Deletes what did not fit into a store, so that one volume that is too large does not keep the others out. */
  async #afterFailure(repository: Repository, error: unknown): Promise<never> {
    if (repository.store !== undefined && error instanceof ResticError && error.kind === "full")
      await this.#withReserve(repository)
        .run(["prune"])
        .catch(() => undefined);
    throw error;
  }

  #withReserve(repository: Repository): Restic {
    const location = repository.location.replace(/\/\w+$/, (name) => `/reserve${name}`);
    return new Restic(repository.store ? { ...repository, location } : repository, this.#context);
  }

  #listings(repositories: readonly Repository[]): Promise<{ results: Listing[]; errors: ResticError[] }> {
    return this.#onEach(repositories, async (restic, repository) => ({
      repository,
      snapshots: await restic.snapshots(),
    }));
  }

  /** Throws unless a repository for new snapshots is among them. Otherwise an old snapshot would pass for the newest. */
  async #readableListings(): Promise<readonly Listing[]> {
    const { results, errors } = await this.#listings(this.#all);
    if (results.some(({ repository }) => this.#written.includes(repository))) return results;
    throw errors[0];
  }

  async #onFirst<T>(work: (restic: Restic, repository: Repository) => Promise<T>): Promise<T> {
    const failures: ResticError[] = [];
    for (const repository of this.#written) {
      const { results, errors } = await this.#onEach([repository], work);
      for (const result of results) return result;
      failures.push(...errors);
    }
    throw failures.find(({ kind }) => kind !== "unreachable") ?? failures[0];
  }

  /** Returns the results and restic's errors, each in the order of `repositories`. */
  async #onEach<T>(
    repositories: readonly Repository[],
    work: (restic: Restic, repository: Repository) => Promise<T>,
  ): Promise<{ results: T[]; errors: ResticError[] }> {
    const outcomes = await Promise.allSettled(
      repositories.map(async (repository) => {
        await requireReachable(repository);
        return await work(new Restic(repository, this.#context), repository);
      }),
    );
    const [results, errors]: [T[], ResticError[]] = [[], []];
    for (const outcome of outcomes)
      if (outcome.status === "fulfilled") results.push(outcome.value);
      else if (outcome.reason instanceof ResticError) errors.push(outcome.reason);
      else throw outcome.reason;
    return { results, errors };
  }
}
