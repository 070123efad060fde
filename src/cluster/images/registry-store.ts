/** Talks to roles/registry/files/store.mjs on one registry host, as root over SSH. That file describes the commands. */

import { createInterface } from "node:readline";
import type { Duplex } from "node:stream";
import { Readable } from "node:stream";
import { z } from "zod";
import { shellQuoteArgv } from "../../base/text/shell-quote.ts";
import { startInterval } from "../../base/time/timers.ts";
import type { ReachableHost } from "../../provisioning/engine/hosts-for-commands.ts";
import type { Program, Session } from "../../provisioning/transport/session.ts";
import { storeReplies } from "../../scheduler/image-store.ts";
import { type Blob, blobWords, type ImageStore, StoreError } from "./image-store.ts";

export type RegistryHost = Pick<ReachableHost, "name" | "become" | "connect">;

/** An open path for writing to the registry. Nothing is pruned while it is open. */
export interface Upload {
  dial(): Promise<Duplex>;
  /** Aborts with a StoreError when the host stops accepting data. */
  readonly ended: AbortSignal;
  close(): Promise<void>;
}

export const storeCommand = "/usr/local/sbin/provision-registry";
const heartbeatMs = 10_000;
const dialTimeoutMs = 30_000;

export class RegistryStore implements ImageStore {
  readonly #host: RegistryHost;
  readonly #session: Session;
  readonly #signal: AbortSignal;

  constructor(host: RegistryHost, session: Session, signal: AbortSignal) {
    this.#host = host;
    this.#session = session;
    this.#signal = signal;
  }

  get name(): string {
    return this.#host.name;
  }

  async accept(lease: string, wanted: readonly string[]): Promise<Upload> {
    const { program, next } = await this.#start(["accept", lease, ...wanted]);
    const greeting = await next(z.object({ port: z.number(), token: z.string() }));
    const beat = startInterval(
      heartbeatMs,
      () => void program.write(Buffer.from(".")).catch(() => undefined),
    );
    const ended = new AbortController();
    const exited = next(z.never()).catch((error: unknown) => {
      beat.stop();
      ended.abort(error);
    });
    return {
      ended: ended.signal,
      dial: async () => {
        const socket = await this.#session.dial(
          "127.0.0.1",
          greeting.port,
          AbortSignal.timeout(dialTimeoutMs),
        );
        socket.write(greeting.token);
        return socket;
      },
      close: async () => {
        program.end();
        await exited;
      },
    };
  }

  async lease(lease: string, tags: readonly string[]): Promise<readonly string[]> {
    return (await this.#run(["lease", lease, ...tags], storeReplies.lease)).tags;
  }

  async missing(digests: readonly string[]): Promise<readonly string[]> {
    return (await this.#run(["missing", "-", ...digests], storeReplies.missing)).missing;
  }

  async upload(digest: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const { program, next } = await this.#start(["append", "-", "-", digest]);
    const send = async (): Promise<void> => {
      // If the host stops reading, its reply has the reason.
      for await (const chunk of content) if (await program.write(chunk).catch(() => true)) return;
      program.end();
    };
    await Promise.all([next(storeReplies.append), send()]).finally(() => program.close());
  }

  async publish(tag: string, blobs: readonly Blob[]): Promise<void> {
    await this.#run(["publish", "-", tag, ...blobWords(blobs)], storeReplies.publish);
  }

  async sync(wanted: readonly string[]): Promise<readonly string[]> {
    return (await this.#run(["sync", ...wanted], storeReplies.sync)).copied;
  }

  status(releasedLease?: string): Promise<z.infer<typeof storeReplies.status>> {
    return this.#run(
      releasedLease === undefined ? ["status"] : ["status", releasedLease],
      storeReplies.status,
    );
  }

  /** `since` is the host's time from `status`, taken before `needed` was read from Marathon. */
  async prune(since: number, needed: Iterable<string>): Promise<readonly string[]> {
    return (await this.#run(["prune", String(since), ...needed], storeReplies.prune)).removed;
  }

  close(): Promise<void> {
    return this.#session.close();
  }

  async #run<T>(argv: readonly string[], schema: z.ZodType<T>): Promise<T> {
    const { program, next } = await this.#start(argv);
    return await next(schema).finally(() => program.close());
  }

  async #start(
    argv: readonly string[],
  ): Promise<{ program: Program; next<T>(schema: z.ZodType<T>): Promise<T> }> {
    this.#signal.throwIfAborted();
    const script = `exec ${shellQuoteArgv([storeCommand, ...argv])}`;
    const program = await this.#session.program({ script, stderrBytes: 500 }, this.#host.become());
    this.#signal.addEventListener("abort", () => program.close(), { once: true });
    await program.ready;
    const lines = createInterface({ input: Readable.from(program.output()) })[Symbol.asyncIterator]();
    const next = async <T>(schema: z.ZodType<T>): Promise<T> => {
      const { value, done } = await lines.next();
      this.#signal.throwIfAborted();
      if (done) {
        const said = (await program.code()) === null ? "" : Buffer.from(program.stderr).toString().trim();
        throw new StoreError(this.name, said.split("\n").at(-1) || "the connection was closed");
      }
      const json: unknown = JSON.parse(value);
      const failure = storeReplies.failure.safeParse(json).data;
      if (failure !== undefined) throw new StoreError(this.name, failure.error, failure.isFull);
      return schema.parse(json);
    };
    return { program, next };
  }
}

/**
 * Releases the leases, and prunes if a host says that it is time. Marathon is asked after the hosts' clocks are read: a
 * concurrent deploy is then either in Marathon's answer, or still had its lease at that time.
 */
export async function pruneStores(
  stores: readonly RegistryStore[],
  [lease, ...others]: readonly string[],
  needed: () => Promise<ReadonlySet<string>>,
): Promise<number> {
  const release = async (store: RegistryStore) => {
    for (const other of others) await store.status(other);
    return { store, ...(await store.status(lease)) };
  };
  const states = await Promise.all(stores.map(release));
  if (!states.some(({ isPruneDue }) => isPruneDue)) return 0;
  const tags = await needed();
  const removed = await Promise.all(states.map(({ store, now }) => store.prune(now, tags)));
  return new Set(removed.flat()).size;
}
