/** The masters' work on the backup repository: creating it, and storing the cluster state and the secrets key in it. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { makeDirectory } from "../../../base/files/make-directory.ts";
import {
  type BackupSettings,
  forAgents,
  type Repository,
  type RepositoryName,
  repositoriesIn,
} from "../../restic/backup-settings.ts";
import { RepositorySet } from "../../restic/repository-set.ts";
import { Restic, type ResticContext } from "../../restic/restic.ts";
import { ResticError } from "../../restic/restic-error.ts";
import { inspectStores, seedStore } from "./seed-stores.ts";

const [stateFile, keyFile] = ["cluster.backup", "secrets.key"];
const names: readonly RepositoryName[] = ["cluster", "volumes"];
const maxListed = 10;
/** A full or dead repository must not hold up the next hour's attempt. */
const timeoutMs = 30 * 60_000;
/** A new store gets the whole repository. */
const syncTimeoutMs = 24 * 3_600_000;

/** What `cluster-backup --download` prints. */
export const downloadSchema = z.object({
  snapshot: z.string(),
  /** The backup file, in base64. */
  backup: z.base64(),
  keys: z.string(),
  /** The newest snapshots, oldest first. */
  recent: z.array(z.object({ id: z.string(), time: z.string() })),
});
export type Download = z.infer<typeof downloadSchema>;

export class ClusterRepository {
  readonly #settings: BackupSettings;
  readonly #context: ResticContext;

  /** `home` is a directory that only root can read. */
  constructor(settings: BackupSettings, home: string) {
    makeDirectory(home, 0o700);
    this.#settings = settings;
    const temporary = mkdtempSync(join(home, "temporary-"));
    this.#context = { home, temporary, env: process.env, signal: AbortSignal.timeout(timeoutMs) };
  }

  [Symbol.dispose](): void {
    rmSync(this.#context.temporary, { recursive: true, force: true });
  }

  #set(name: RepositoryName = "cluster", context = this.#context): RepositorySet {
    return new RepositorySet(repositoriesIn(this.#settings, name), context);
  }

  /** Creates the two repositories at `backup_repository` if they are missing. An existing one keeps its format. */
  async prepare(format?: 1): Promise<void> {
    for (const name of names)
      for (const repository of repositoriesIn({ ...this.#settings, stores: undefined }, name)) {
        const restic = new Restic(repository, this.#context);
        // restic refuses to initialize a repository that exists.
        if (!(await opens(restic, "missing"))) await restic.init(format);
        if (name === "volumes") await this.#admitAgents(repository);
      }
  }

  async #admitAgents(repository: Repository): Promise<void> {
    const theirs = await forAgents(repository);
    if (!(await opens(new Restic(theirs, this.#context), "password")))
      await new Restic(repository, this.#context).addPassword(theirs.password);
  }

  /**
   * Gives every store all snapshots. With `create`, it also creates a repository that no store has. Only one process may
   * do that at a time, and the cluster lock of a provisioning run sees to it.
   */
  async syncStores(create?: { readonly format: 1 | undefined }): Promise<void> {
    const sync = async (name: RepositoryName): Promise<void> => {
      const stores = repositoriesIn({ ...this.#settings, location: "" }, name);
      const { ready = [], empty = [] } = await inspectStores(stores);
      const source = ready[0] ?? (create && empty[0]);
      if (source !== undefined && ready.length === 0)
        await new Restic(source, this.#context).init(create?.format);
      if (source !== undefined && create && name === "volumes")
        for (const store of new Set([source, ...ready])) await this.#admitAgents(store);
      for (const store of empty) if (source !== undefined && store !== source) await seedStore(store, source);
      // New stores have nothing to copy.
      if (source !== undefined && empty.length === stores.length) return;
      await this.#set(name, { ...this.#context, signal: AbortSignal.timeout(syncTimeoutMs) }).sync();
    };
    for (const outcome of await Promise.allSettled(names.map(sync)))
      if (outcome.status === "rejected") throw outcome.reason;
  }

  /** Returns the format of the repository for volumes. */
  async format(): Promise<number> {
    return await (await this.#set("volumes").open()).format();
  }

  /** Returns the snapshot's ID. */
  async upload(backup: Uint8Array, secretsKeyFile: string): Promise<string> {
    const cwd = this.#context.temporary;
    writeFileSync(join(cwd, stateFile), backup, { mode: 0o600 });
    writeFileSync(join(cwd, keyFile), existsSync(secretsKeyFile) ? readFileSync(secretsKeyFile) : "", {
      mode: 0o600,
    });
    await this.#set().open();
    const request = { cwd, paths: [stateFile, keyFile], series: "cluster", tags: [] };
    return (await this.#set().backUp(request)).snapshot;
  }

  /** Another master's lock only postpones this. */
  async prune(): Promise<void> {
    try {
      await this.#set().prune(this.#settings.retention);
    } catch (error) {
      if (!(error instanceof ResticError && error.kind === "locked")) throw error;
    }
  }

  /** `id` may be "latest". */
  async download(id: string): Promise<Download> {
    const all = (await this.#set().snapshots()).map((one) => ({ id: one.id.slice(0, 8), time: one.time }));
    const snapshot = id === "latest" ? all.at(-1)?.id : all.find((one) => one.id === id.slice(0, 8))?.id;
    if (snapshot === undefined)
      throw new Error(
        `the repository has no snapshot ${id === "latest" ? "" : `"${id}" `}of the cluster state`,
      );
    const { temporary } = this.#context;
    await this.#set().read(snapshot, (repository, own) =>
      new Restic(repository, this.#context).run(["restore", own, "--no-lock", `--target=${temporary}`]),
    );
    return {
      snapshot,
      backup: readFileSync(join(temporary, stateFile), "base64"),
      keys: readFileSync(join(temporary, keyFile), "utf8"),
      recent: all.slice(-maxListed),
    };
  }
}

/** Returns false if the repository fails to open for the `expected` reason, and throws for any other. */
async function opens(restic: Restic, expected: ResticError["kind"]): Promise<boolean> {
  try {
    await restic.check();
    return true;
  } catch (error) {
    if (error instanceof ResticError && error.kind === expected) return false;
    throw error;
  }
}
