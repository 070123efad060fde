/** Holds the secrets during one leader's term. They stay encrypted in memory, and the key file is read on each use. */
import { readFileSync } from "node:fs";
import pLimit from "p-limit";
import { hasCode, systemErrorDescription } from "../../../base/errors/system-error.ts";
import type { Clock } from "../../../base/time/clock.ts";
import type { Secret } from "../../mesos/protocol/task.ts";
import { mapSecrets } from "../../mesos/protocol/task-secrets.ts";
import { type Store, type StoreOperation, subtree } from "../../store.ts";
import type { MesosCall } from "../core/draft.ts";
import { apiError, NothingChanged, storageTimeout } from "../model/api-error.ts";
import { FencedStore, NothingStored } from "../storage/fenced-store.ts";
import { contentNameOf, type LabeledValue } from "./content-name.ts";
import { decrypt, encrypt, type Key, type Keyring, parseKeyring } from "./keyring.ts";
import { secretName } from "./secret-name.ts";
import {
  isContentAddressed,
  keyOfSecret,
  parseStoredSecret,
  type StoredSecret,
  secretNameOfNode,
  secretsRoot,
  valuesKey,
} from "./stored-secret.ts";

/**
 * The number of secrets is limited because ZooKeeper keeps everything in memory, and returns all their names in one
 * packet of at most 1 MB.
 */
const maxSecrets = 4_000;
const maxStoredBytes = 16 * 1024 * 1024;
/** Content-addressed secrets have their own limit, so that uploaded files never crowd out a password. */
const maxContentBytes = 32 * 1024 * 1024;
/** An unneeded value is kept this long, because a client stores its values before it deploys the apps that use them. */
export const deletionGraceMs = 3_600_000;
const maxConcurrentReads = 200;

export interface SecretStoreOptions {
  /** The root of Marathon's store, below which the secrets have their own path. */
  readonly store: Store;
  readonly holder: string;
  /** Without a key file, no secret can be set or read, and the store is not touched. */
  readonly keyFile: string | undefined;
  readonly clock: Clock;
  readonly log: (line: string) => void;
  /** Called when a write fails. Memory may then differ from the store, so the leader must end its term. */
  readonly onEnd: (cause: unknown) => void;
  /** Called after a named secret has got a new value. */
  readonly onSet?: () => void;
}

export interface SecretStatus {
  readonly name: string;
  readonly version: number;
  readonly updatedAt: number;
  readonly readable: boolean;
  readonly contentAddressed?: true;
}

/** The placeholder for an unreadable record, so that the secret can still be listed, replaced and removed. */
const damaged: StoredSecret = { format: 1, version: 0, updatedAt: 0, keyId: "", data: "" };

const kindOf = (secret: StoredSecret): "contentAddressed" | "named" =>
  isContentAddressed(secret) ? "contentAddressed" : "named";

export class SecretStore {
  readonly #options: SecretStoreOptions;
  readonly #secrets = new Map<string, StoredSecret>();
  /** Totals over `#secrets`, so that a write need not visit them all. */
  readonly #storedBytes = { named: 0, contentAddressed: 0 };
  readonly #secretsByKeyId = new Map<string, number>();
  /** The monotonic time since which each content-addressed secret has been unneeded. A new leader starts over. */
  readonly #unneededSince = new Map<string, number>();
  /** Records that decrypted before. The console polls the list, and the values can add up to many megabytes. */
  readonly #intact = new WeakSet<StoredSecret>();
  readonly #oneAtATime = pLimit(1);
  #fenced: FencedStore | undefined;
  #keyProblem: string | undefined;

  private constructor(options: SecretStoreOptions) {
    this.#options = options;
  }

  static async open(options: SecretStoreOptions): Promise<SecretStore> {
    const secrets = new SecretStore(options);
    if (options.keyFile !== undefined) await secrets.#load(subtree(options.store, secretsRoot));
    return secrets;
  }

  async #load(store: Store): Promise<void> {
    this.#fenced = await FencedStore.take(store, this.#options.holder);
    await pLimit(maxConcurrentReads).map(await store.list(valuesKey), async (node) => {
      const stored = await store.get(`${valuesKey}/${node}`);
      if (stored === undefined) return;
      const secret = parseStoredSecret(stored.value);
      if (secret === undefined)
        this.#options.log(`the stored record of secret ${secretNameOfNode(node)} is unreadable`);
      this.#remember(secretNameOfNode(node), secret ?? damaged);
    });
  }

  has(name: string): boolean {
    return this.#secrets.has(name);
  }

  get names(): readonly string[] {
    return [...this.#secrets.keys()];
  }

  /** Returns a secret's value. Undefined if it does not exist or cannot be decrypted. */
  read(name: string): Buffer | undefined {
    const stored = this.#secrets.get(name);
    return stored && decrypt(this.#keys(), name, stored);
  }

  /** Returns the status of each named secret that exists. The default is all secrets, sorted by name. */
  describe(names: readonly string[] = [...this.#secrets.keys()].sort()): readonly SecretStatus[] {
    const keys = names.length === 0 ? [] : this.#keys();
    return names.flatMap((name) => {
      const secret = this.#secrets.get(name);
      if (secret === undefined) return [];
      const { version, updatedAt } = secret;
      const status = { name, version, updatedAt, readable: this.#isReadable(keys, name) };
      return [isContentAddressed(secret) ? { ...status, contentAddressed: true } : status];
    });
  }

  #isReadable(keys: Keyring, name: string): boolean {
    const secret = this.#secrets.get(name);
    if (secret === undefined || !keys.some(({ id }) => id === secret.keyId)) return false;
    if (!this.#intact.has(secret) && decrypt(keys, name, secret) !== undefined) this.#intact.add(secret);
    return this.#intact.has(secret);
  }

  /** Encrypts and stores a secret. Throws ApiError if there is no usable key, the store is full or the write fails. */
  set(name: string, value: Uint8Array): Promise<"created" | "updated" | "unchanged"> {
    return this.#oneAtATime(async () => {
      const keys = this.#keys();
      const key = this.#writingKey(keys);
      const before = this.#secrets.get(name);
      if (isContentAddressed(before))
        throw apiError(
          409,
          `Secret '${name}' was uploaded with an app and cannot be changed. Change the project's file or variable, and deploy again`,
        );
      if (before !== undefined && decrypt(keys, name, before)?.equals(value) === true) return "unchanged";
      const secret: StoredSecret = {
        format: 1,
        version: (before?.version ?? 0) + 1,
        updatedAt: this.#options.clock.now(),
        ...encrypt(key, name, value),
      };
      const added = new Map([[name, secret]]);
      this.#checkCapacity(added);
      await this.#put(added);
      this.#options.onSet?.();
      return before === undefined ? "created" : "updated";
    });
  }

  /** Stores each value under a name that follows from its content, and returns the names. Throws like `set`. */
  addValues(group: string, values: readonly LabeledValue[], isDryRun = false): Promise<string[]> {
    return this.#oneAtATime(async () => {
      const keys = this.#keys();
      const key = this.#writingKey(keys);
      const added = new Map<string, StoredSecret>();
      const isStored = (name: string): boolean =>
        isContentAddressed(this.#secrets.get(name)) && this.#isReadable(keys, name);
      const names = values.map((one) => {
        // A restore can add keys. A stored value keeps its name, so that its app is not restarted.
        const stored = keys.map((each) => contentNameOf(each, group, one)).find(isStored);
        if (stored !== undefined) return stored;
        const name = contentNameOf(key, group, one);
        const updatedAt = this.#options.clock.now();
        added.set(name, { format: 2, version: 1, updatedAt, ...encrypt(key, name, one.value) });
        return name;
      });
      if (added.size > 0) this.#checkCapacity(added);
      if (isDryRun) return names;
      await this.#put(added);
      this.postponeDeletion(names);
      return names;
    });
  }

  /** Restarts the grace period of secrets that a request is about to use. */
  postponeDeletion(names: Iterable<string>): void {
    for (const name of names) this.#unneededSince.delete(name);
  }

  /**
   * Deletes the content-addressed secrets that no call has found needed for `deletionGraceMs`. `findNeeded` runs only
   * if there are such secrets.
   */
  deleteUnneeded(findNeeded: () => (name: string) => boolean): Promise<void> {
    return this.#oneAtATime(async () => {
      const names = [...this.#secrets.keys()].filter((name) => isContentAddressed(this.#secrets.get(name)));
      if (names.length === 0) return;
      const [isNeeded, now] = [findNeeded(), this.#options.clock.monotonic()];
      for (const name of names)
        if (isNeeded(name)) this.#unneededSince.delete(name);
        else if (!this.#unneededSince.has(name)) this.#unneededSince.set(name, now);
      const due = names.filter((name) => now - (this.#unneededSince.get(name) ?? now) >= deletionGraceMs);
      if (due.length === 0) return;
      for (const name of due) this.#forget(name);
      await this.#commit(due.map((name) => ({ op: "delete", key: keyOfSecret(name) })));
      this.#options.log(`deleted uploaded values that no app or job needs: ${due.length}`);
    });
  }

  #forget(name: string): boolean {
    this.#unneededSince.delete(name);
    this.#count(this.#secrets.get(name), -1);
    return this.#secrets.delete(name);
  }

  #remember(name: string, secret: StoredSecret): void {
    this.#count(this.#secrets.get(name), -1);
    this.#count(secret, 1);
    this.#secrets.set(name, secret);
  }

  #count(secret: StoredSecret | undefined, sign: 1 | -1): void {
    if (secret === undefined) return;
    this.#storedBytes[kindOf(secret)] += sign * secret.data.length;
    this.#secretsByKeyId.set(secret.keyId, (this.#secretsByKeyId.get(secret.keyId) ?? 0) + sign);
  }

  /**
   * Removes a secret, unless `checkUnused` throws. Once that check passes, new references to the secret are rejected,
   * even while the write is in progress.
   */
  remove(name: string, checkUnused: () => void): Promise<void> {
    return this.#oneAtATime(async () => {
      checkUnused();
      if (!this.#forget(name)) throw apiError(404, `Secret '${name}' does not exist`);
      await this.#commit([{ op: "delete", key: keyOfSecret(name) }]);
    });
  }

  /** Removes the secrets that `select` returns once the earlier writes are done. */
  removeAll(select: () => readonly string[]): Promise<void> {
    return this.#oneAtATime(async () => {
      const names = select().filter((name) => this.#forget(name));
      if (names.length > 0)
        await this.#commit(names.map((name) => ({ op: "delete", key: keyOfSecret(name) })));
    });
  }

  /**
   * Adds the decrypted secret values to the tasks that `calls` launch. Mesos fails a task whose secret reference is
   * left unresolved.
   */
  resolve(calls: readonly MesosCall[]): readonly MesosCall[] {
    if (this.#secrets.size === 0) return calls;
    const withValue = this.resolver();
    return calls.map((call) => mapLaunchedSecrets(call, withValue));
  }

  /** Returns a function that adds the value to a secret reference. It reads the key file at most once. */
  resolver(): (secret: Secret) => Secret {
    let keys: Keyring | undefined;
    return (secret) => {
      const name = secretName(secret.reference?.name ?? "");
      const stored = this.#secrets.get(name);
      keys ??= this.#keys();
      const value = stored && decrypt(keys, name, stored);
      return value === undefined
        ? secret
        : { ...secret, type: "VALUE", value: { data: value.toString("base64") } };
    };
  }

  #keys(): Keyring {
    const { keyFile, log } = this.#options;
    try {
      return keyFile === undefined ? [] : parseKeyring(readFileSync(keyFile, "utf8"));
    } catch (error) {
      const problem = hasCode(error, "ENOENT") ? "the file does not exist" : systemErrorDescription(error);
      if (problem !== this.#keyProblem) log(`cannot read the secrets key ${keyFile}: ${problem}`);
      this.#keyProblem = problem;
      return [];
    }
  }

  /** Prefers a key that is in use: the other masters and the operator's saved copy have it. */
  #writingKey(keys: Keyring): Key {
    const key = keys.find(({ id }) => (this.#secretsByKeyId.get(id) ?? 0) > 0) ?? keys[0];
    if (key !== undefined) return key;
    throw apiError(
      409,
      `The leading Marathon has no usable secrets key in ${this.#options.keyFile ?? "--secrets_key_file"}. ` +
        "Run provision INVENTORY --tags marathon with all masters reachable",
    );
  }

  /** The records in `added` all have the same format. */
  #checkCapacity(added: ReadonlyMap<string, StoredSecret>): void {
    const isContent = [...added.values()].some(isContentAddressed);
    const bytes = { ...this.#storedBytes };
    let count = this.#secrets.size;
    for (const [name, secret] of added) {
      const before = this.#secrets.get(name);
      if (before === undefined) count += 1;
      else bytes[kindOf(before)] -= before.data.length;
      bytes[kindOf(secret)] += secret.data.length;
    }
    const maxBytes = isContent ? maxContentBytes : maxStoredBytes;
    if (count <= maxSecrets && bytes[isContent ? "contentAddressed" : "named"] <= maxBytes) return;
    const fix = isContent
      ? " of uploaded values. Move large files into images; provision secret list --all shows what is stored"
      : ". Remove unused secrets with provision secret rm";
    throw apiError(
      422,
      `The secret store is full: the limits are ${maxSecrets} secrets and ${maxBytes / 2 ** 20} MiB${fix}`,
    );
  }

  async #put(added: ReadonlyMap<string, StoredSecret>): Promise<void> {
    if (added.size === 0) return;
    await this.#commit(
      [...added].map(([name, secret]) => ({
        op: "put",
        key: keyOfSecret(name),
        value: Buffer.from(JSON.stringify(secret)),
      })),
    );
    for (const [name, secret] of added) this.#remember(name, secret);
  }

  async #commit(operations: readonly StoreOperation[]): Promise<void> {
    if (this.#fenced === undefined) throw new NothingChanged();
    try {
      await this.#fenced.commit(operations);
    } catch (cause) {
      this.#fenced = undefined;
      this.#options.onEnd(cause);
      throw cause instanceof NothingStored ? new NothingChanged() : storageTimeout();
    }
  }
}

function mapLaunchedSecrets(call: MesosCall, change: (secret: Secret) => Secret): MesosCall {
  if (call.type !== "ACCEPT") return call;
  const operations = call.accept.operations.map((operation) =>
    operation.type === "LAUNCH"
      ? {
          ...operation,
          launch: { task_infos: operation.launch.task_infos.map((task) => mapSecrets(task, change)) },
        }
      : operation,
  );
  return { ...call, accept: { ...call.accept, operations } };
}
