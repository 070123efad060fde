/** Keeps each database's password equal to POSTGRES_PASSWORD in its app's current definition. */
import { isDatabaseApp } from "../../databases.ts";
import type { AppDefinition } from "../model/app.ts";
import { secretName } from "../secrets/secret-name.ts";
import type { DatabaseMonitor } from "./database-monitor.ts";

export interface KeeperOptions {
  readonly monitor: Pick<DatabaseMonitor, "latest" | "send">;
  readonly app: (id: string) => AppDefinition | undefined;
  readonly readSecret: (name: string) => Buffer | undefined;
  readonly log: (line: string) => void;
}

const timeoutMs = 10_000;

export class PasswordKeeper {
  readonly #options: KeeperOptions;
  /** By database: the password that the primary has confirmed, and the circumstances in which it did. */
  readonly #confirmed = new Map<string, string>();
  readonly #failures = new Map<string, string>();
  #queue: Promise<void> = Promise.resolve();
  #isQueued = false;

  constructor(options: KeeperOptions) {
    this.#options = options;
  }

  /** Call it after each change of an app or a secret, and after each poll, which retries failures. Never rejects. */
  sync(): Promise<void> {
    if (this.#isQueued || this.#options.monitor.latest?.primary === undefined) return this.#queue;
    this.#isQueued = true;
    this.#queue = this.#queue.then(async () => {
      this.#isQueued = false;
      const ids = new Set(this.#options.monitor.latest?.primary?.databases.map(({ id }) => id));
      for (const id of this.#confirmed.keys()) if (!ids.has(id)) this.#confirmed.delete(id);
      for (const id of ids) await this.#syncOne(id).catch((error: Error) => this.#report(id, error.message));
    });
    return this.#queue;
  }

  async #syncOne(id: string): Promise<void> {
    const { monitor, log } = this.#options;
    const [app, primary] = [this.#options.app(id), monitor.latest?.primary];
    if (app === undefined || !isDatabaseApp(app) || primary === undefined) {
      this.#confirmed.delete(id);
      return;
    }
    const password = this.#passwordOf(app);
    if (!password) throw new Error("POSTGRES_PASSWORD is empty, or its secret is unreadable");
    // A failover can lose the change, and a restore or an import can bring another password.
    const restores = primary.operations
      .filter((one) => one.databases.includes(id))
      .map((one) => [one.id, one.state]);
    const replaced = primary.databases.find((one) => one.id === id)?.replaced.map(({ name }) => name);
    const wanted = JSON.stringify([password, primary.host, primary.change?.at, restores, replaced]);
    if (this.#confirmed.get(id) === wanted) return;
    // A call that fails may still have changed the password.
    this.#confirmed.delete(id);
    await monitor.send(primary.host, "password", { id, password }, timeoutMs);
    this.#confirmed.set(id, wanted);
    if (this.#failures.delete(id)) log(`set the password of the database ${id}`);
  }

  #passwordOf({ env, secrets }: AppDefinition): string | undefined {
    const value = env["POSTGRES_PASSWORD"];
    if (typeof value !== "object") return value;
    return this.#options.readSecret(secretName(secrets?.[value.secret]?.source ?? ""))?.toString();
  }

  #report(id: string, why: string): void {
    if (this.#failures.get(id) !== why)
      this.#options.log(`cannot set the password of the database ${id}: ${why}`);
    this.#failures.set(id, why);
  }
}
