/**
 * Writes that only the newest leader can make. Each commit also moves on the node /leader from the version that this
 * leader saw last; a leader that was replaced and does not know it yet fails there, and nothing of its commit is kept.
 */
import { z } from "zod";
import { parseJson } from "../../../base/parse-json.ts";
import { type Store, StoreConflict, type StoreOperation, StoreUnavailable } from "../../store.ts";
import { checkStoredFormat, storedFormat } from "../../stored-format.ts";

const key = "/leader";
/** ZooKeeper refuses a request beyond 1 MB; what is larger goes in parts, in order. */
const maxCommitBytes = 512 * 1024;
const maxCommitOperations = 500;

/** Of a commit that failed, no part is in the store. */
export class NothingStored extends Error {
  override readonly name = "NothingStored";
}

export class FencedStore {
  readonly #store: Store;
  readonly #holder: Uint8Array;
  #version: number | undefined;

  private constructor(store: Store, holder: string) {
    this.#store = store;
    this.#holder = new TextEncoder().encode(JSON.stringify({ leader: holder, format: storedFormat }));
  }

  /** Takes the fence over: from now on the leader before cannot commit. Not from a version that writes what we misread. */
  static async take(store: Store, holder: string): Promise<FencedStore> {
    checkStoredFormat("what Marathon has in ZooKeeper", formatOf((await store.get(key))?.value));
    const fenced = new FencedStore(store, holder);
    await store.commit([{ op: "put", key, value: fenced.#holder }]);
    await fenced.#look();
    return fenced;
  }

  /** Which commit was the last. */
  static async versionIn(store: Store): Promise<number> {
    return (await store.get(key))?.version ?? -1;
  }

  /** Whether nobody has committed between that version and our taking over. */
  follows(version: number): boolean {
    return this.#version === version + 1;
  }

  async #look(): Promise<void> {
    const stored = await this.#store.get(key);
    if (stored === undefined || !same(stored.value, this.#holder)) throw new StoreConflict("another leader");
    this.#version = stored.version;
  }

  async commit(operations: readonly StoreOperation[]): Promise<void> {
    for (const [index, part] of partsOf(operations).entries()) {
      const version = this.#version;
      const fence: StoreOperation = {
        op: "put",
        key,
        value: this.#holder,
        version,
      };
      await this.#commitOnce([fence, ...part]).catch((cause: unknown) => {
        const isRefused =
          cause instanceof StoreConflict || (cause instanceof StoreUnavailable && !cause.mayHaveHappened);
        throw index === 0 && isRefused ? new NothingStored(cause.message, { cause }) : cause;
      });
      if (version === undefined) await this.#look();
      else this.#version = version + 1;
    }
  }

  /** One whose answer was lost is sent again: the fence's version lets but one of the two through, and tells that one came. */
  async #commitOnce(operations: readonly StoreOperation[]): Promise<void> {
    const version = this.#version;
    try {
      await this.#store.commit(operations);
    } catch (lost) {
      if (!(lost instanceof StoreUnavailable && lost.mayHaveHappened) || version === undefined) throw lost;
      await this.#store.commit(operations).catch(async (again: unknown) => {
        // A store that is broken may show what it never wrote.
        if (!(again instanceof StoreConflict)) throw lost;
        const stored = await this.#store.get(key).catch(() => undefined);
        if (stored?.version !== version + 1 || !same(stored.value, this.#holder)) throw lost;
      });
    }
  }
}

const holderShape = z.object({ format: z.number() });

/** Before there were formats, or of a node that somebody else wrote: undefined. */
function formatOf(value: Uint8Array | undefined): number | undefined {
  try {
    return holderShape.parse(parseJson(new TextDecoder().decode(value))).format;
  } catch {
    return undefined;
  }
}

const same = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;

function partsOf(operations: readonly StoreOperation[]): readonly (readonly StoreOperation[])[] {
  const parts: StoreOperation[][] = [[]];
  let size = 0;
  for (const operation of operations) {
    const weight = operation.key.length + (operation.op === "put" ? operation.value.length : 0);
    const part = parts.at(-1);
    if (part === undefined || part.length >= maxCommitOperations || size + weight > maxCommitBytes) {
      parts.push([operation]);
      size = weight;
    } else {
      part.push(operation);
      size += weight;
    }
  }
  return parts.filter((part) => part.length > 0);
}
