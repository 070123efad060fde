/** A simulated cluster with Marathons, and a client that records which of its changes were acknowledged. */
import "./virtual-modules.ts";
import type { Leadership } from "../../src/scheduler/marathon/leadership.ts";
import { type RunningMarathon, runMarathon } from "../../src/scheduler/marathon/marathon.ts";
import { appOfInstance } from "../../src/scheduler/marathon/model/instance.ts";
import { type MasterInfo, masterHostPort } from "../../src/scheduler/mesos/protocol/master-info.ts";
import { MemoryStore } from "../support/memory-store.ts";
import { Cluster } from "./cluster.ts";
import type { Candidacy, Election } from "./ensemble.ts";
import { Machine, type SimulatedProcess } from "./machine.ts";
import { requestBytes } from "./virtual-http.ts";

/** After this long, every request has either arrived or never will. */
const lateMs = 400_000;

export class MarathonCluster extends Cluster {
  readonly marathons: readonly Machine[];
  /** The acknowledged instance count of each app; undefined if the app was deleted. */
  readonly #acknowledged = new Map<string, number | undefined>();
  /** Apps with a request whose outcome the client never learned. */
  readonly #uncertain = new Set<string>();
  readonly #lastDeployment = new Map<string, string | undefined>();
  readonly #pending = new Set<string>();
  readonly #client: Machine;
  readonly #election: Election<string>;
  readonly #apps = new MemoryStore();

  constructor(seed: number) {
    super(seed);
    this.#election = this.ensemble.election();
    this.marathons = this.add(21, 2, (life) => this.#runMarathon(life));
    this.#client = new Machine(this.time, "client", { program: () => undefined, defects: this.violations });
    this.#client.start();
  }

  async #runMarathon(life: SimulatedProcess): Promise<void> {
    const { name } = life.machine;
    let master: MasterInfo | undefined;
    const listeners = new Set<() => void>();
    this.masterElection.watch(life, (leader) => {
      master = leader;
      for (const listener of listeners) listener();
    });
    const marathon: RunningMarathon = await runMarathon({
      bindIp: name,
      port: 8080,
      hostname: name,
      detector: {
        get current() {
          return master && masterHostPort(master);
        },
        onChange: (listener) => {
          listeners.add(listener);
          return () => listeners.delete(listener);
        },
        close: () => undefined,
      },
      leadership: (self) => this.#leadership(life, self),
      store: this.ensemble.store(life, this.#apps, () => this.#election.hasNode(life)),
      framework: {
        user: "nobody",
        name: "marathon",
        failover_timeout: 604_800,
        checkpoint: true,
        capabilities: [{ type: "PARTITION_AWARE" }, { type: "TASK_KILLING_STATE" }],
      },
      settings: { reconcileIntervalMs: 60_000 },
      log: this.say(life),
    });
    this.mayLead(life, () => marathon.isLeading);
  }

  #leadership(life: SimulatedProcess, self: string): Leadership {
    const election = this.#election;
    let standing: Candidacy | undefined;
    let leader: string | undefined;
    election.watch(life, (now) => {
      leader = now;
    });
    const joinElection: Leadership["joinElection"] = (watcher) => {
      standing = election.joinElection(life, self, {
        elected: () => watcher.elected(),
        leadershipLost: (why) => {
          watcher.leadershipLost(why);
          // A deposed leader runs for election again.
          life.timer(1_000, () => joinElection(watcher), false);
        },
      });
    };
    return {
      joinElection,
      isLeader: () => standing?.mayLead() === true,
      leader: () => leader,
      stepDown: async () => await standing?.withdraw(),
      withdraw: async () => await standing?.withdraw(),
    };
  }

  count(app: string): number {
    return this.running.filter((taskId) => appOfInstance(taskId) === app).length;
  }

  async ask(
    method: string,
    path: string,
    json?: object,
  ): Promise<{ status: number; json: unknown } | undefined> {
    const { name } = this.time.pick(this.marathons);
    const answer = Promise.withResolvers<{ status: number; json: unknown } | undefined>();
    this.#client.time.after(0, () =>
      this.#client.life?.do(async () => {
        try {
          const body = json && JSON.stringify(json);
          const { status, bytes } = await requestBytes({ url: `http://${name}:8080${path}`, method, body });
          answer.resolve({ status, json: JSON.parse(bytes.toString("utf8") || "null") });
        } catch {
          answer.resolve(undefined);
        }
      }),
    );
    return await answer.promise;
  }

  /**
   * Sets the app's definition, or deletes the app if `instances` is undefined. Skipped while a request for that app is
   * pending.
   */
  async wish(app: string, instances: number | undefined, more: object = {}): Promise<void> {
    if (this.#pending.has(app)) return;
    this.#pending.add(app);
    const json = { cmd: "serve", cpus: 0.2, mem: 32, instances, ...more };
    const path = `/v2/apps${app}?force=true`;
    const answer = await (instances === undefined ? this.ask("DELETE", path) : this.ask("PUT", path, json));
    this.#pending.delete(app);
    // After no response or a 5xx, the change may have been applied, or may be applied much later, even after the next
    // request.
    if (answer === undefined || answer.status >= 500) this.#uncertain.add(app);
    else if (answer.status < 300) {
      this.#acknowledged.set(app, instances);
      this.#lastDeployment.set(app, (answer.json as { deploymentId?: string }).deploymentId);
    } else if (answer.status !== 404) this.violations.push(`${app}: answered ${JSON.stringify(answer)}`);
  }

  /** Runs until the cluster matches the acknowledged changes, for at most 40 minutes. Returns the remaining problems. */
  async settle(): Promise<readonly string[]> {
    let problems: readonly string[] = [];
    if (this.#uncertain.size > 0) await this.run(lateMs);
    for (const app of this.#uncertain) void this.wish(app, this.time.between(0, 4));
    this.#uncertain.clear();
    for (const end = this.time.now + 2_400_000; this.time.now < end;) {
      await this.run(20_000);
      problems = await this.#problems();
      if (problems.length === 0) break;
    }
    return [...problems, ...this.violations];
  }

  /** Waits out all faults and delayed requests, sets the number of instances of every app, and settles. */
  async settleWith(
    instances: Readonly<Record<string, number>>,
    more: (app: string) => object,
  ): Promise<readonly string[]> {
    await this.run(lateMs);
    this.#uncertain.clear();
    for (const [app, count] of Object.entries(instances)) void this.wish(app, count, more(app));
    return await this.settle();
  }

  async #problems(): Promise<readonly string[]> {
    const asked = ["apps", "deployments", "deployments/failed"].map((path) => this.ask("GET", `/v2/${path}`));
    // By then the client has a response or has timed out.
    await this.run(31_000);
    const [apps, deployments, failed] = await Promise.all(asked);
    if (apps?.status !== 200 || deployments?.status !== 200 || failed?.status !== 200)
      return ["Marathon does not answer"];
    const found = (apps.json as { apps: { id: string; instances: number }[] }).apps;
    const instances = new Map(found.map((app) => [app.id, app.instances]));
    // A failed canary rolls its whole deployment back, including the instance count.
    const wasRolledBack = (app: string) =>
      (failed.json as { id: string; reason: string }[]).some(
        ({ id, reason }) => id === this.#lastDeployment.get(app) && reason.includes("canary"),
      );
    const lost = [...this.#acknowledged].filter(
      ([app, wanted]) => !this.#uncertain.has(app) && !wasRolledBack(app) && instances.get(app) !== wanted,
    );
    const wrong = [...instances].filter(([app, wanted]) => this.count(app) !== wanted);
    const wanted = found.reduce((sum, app) => sum + app.instances, 0);
    return [
      ...lost.map(
        ([app, told]) => `${app} was told to have ${told} instances, and has ${instances.get(app)}`,
      ),
      ...wrong.map(([app, told]) => `${app} is to have ${told} instances, and ${this.count(app)} run`),
      ...(this.running.length === wanted ? [] : [`${this.running.length} tasks run, not ${wanted}`]),
      ...(this.lookedAfter === wanted
        ? []
        : [`agents have ${this.lookedAfter} tasks to look after, not ${wanted}`]),
      ...((deployments.json as unknown[]).length === 0 ? [] : ["deployments do not end"]),
    ];
  }
}
