/**
 * A world that runs by itself: three agents make offers, run and stop tasks, and checks are performed. An instance's
 * command decides how it behaves: `serve` passes every check unless the check mentions `wrong`, `unresponsive` passes none,
 * `crash` exits after two seconds, and `unready` is healthy but never ready.
 */
import type { CoreEvent, Decision } from "../../../../src/scheduler/marathon/core/decide.ts";
import {
  checksOf,
  effectiveDefinitionOf,
} from "../../../../src/scheduler/marathon/core/instances/readiness.ts";
import { healthCheckOf } from "../../../../src/scheduler/marathon/core/placement/task-info.ts";
import {
  definitionOf,
  emptyState,
  type MarathonState,
} from "../../../../src/scheduler/marathon/core/state.ts";
import { type AppDefinition, isRunByAgent } from "../../../../src/scheduler/marathon/model/app.ts";
import type { Instance } from "../../../../src/scheduler/marathon/model/instance.ts";
import {
  decodeCheckChange,
  type HealthCheckChange,
  healthCheckIdLabels,
} from "../../../../src/scheduler/mesos/protocol/check-change.ts";
import { World } from "./world.ts";

/** A task's state on its agent. */
interface Running extends Omit<HealthCheckChange, "mark"> {
  readonly mark?: string;
  seconds: number;
  said?: object;
}

const passes = (cmd: string, check: object): boolean =>
  /^(serve|unready)/.test(cmd) && !JSON.stringify(check).includes("wrong");

const isReadyBy = (cmd: string, check: object): boolean => cmd.startsWith("serve") && passes(cmd, check);

/** Whether the app's instances keep running and pass its checks. */
export const isWorkingDefinition = ({ cmd = "", healthChecks, readinessChecks }: AppDefinition): boolean =>
  !/^(crash|huge)/.test(cmd) &&
  healthChecks.every((check) => passes(cmd, check)) &&
  readinessChecks.every((check) => isReadyBy(cmd, check));

export const agents = ["a1", "a2", "a3"];
/** `away`: the agent is unreachable, but its tasks keep running. */
export type AgentFault = "away" | "gone" | "drained";

export class SimulatedWorld extends World {
  readonly #running = new Map<string, Running>();
  readonly #troubles = new Map<string, AgentFault>();
  /** How many instances fit on each agent after `fill` has used up the remaining resources. */
  readonly #room = new Map<string, number>();
  #troubledAt = Number.NEGATIVE_INFINITY;
  #fullAt = Number.NEGATIVE_INFINITY;
  #heardCalls = 0;
  /** Called after each decision. */
  watch: ((decision: Decision) => void) | undefined;

  override send(event: CoreEvent): Decision {
    const decision = super.send(event);
    this.watch?.(decision);
    return decision;
  }

  cmdOf({ appId, version }: Instance): string {
    return definitionOf(this.state, appId, version)?.cmd ?? "";
  }

  second(): void {
    this.#hear();
    for (const app of this.state.instances.keys()) for (const one of this.instances(app)) this.#live(one);
    const offering = agents.filter((agent) => !this.#troubles.has(agent));
    const cpusOf = (agent: string): number => (this.#room.get(agent) ?? 50) - this.#on(agent).length;
    if (this.state.queue.size > 0)
      this.offer(Object.fromEntries(offering.map((agent) => [agent, { cpus: Math.max(0, cpusOf(agent)) }])));
    if (this.#troubles.size > 0) this.#troubledAt = this.monotonic;
    if (this.#room.size > 0) this.#fullAt = this.monotonic;
    this.wait(1_000);
  }

  trouble(agent: string, how: AgentFault): void {
    if (this.#troubles.has(agent)) return;
    this.#troubles.set(agent, how);
    this.#troubledAt = this.monotonic;
    const there = this.#on(agent);
    if (how === "drained") {
      const ids = there.map(({ id }) => id);
      this.run({ kind: "killTasks", ids, scale: false, wipe: false, replace: true, force: false });
      return;
    }
    for (const one of there) this.status(one, how === "away" ? "TASK_UNREACHABLE" : "TASK_GONE_BY_OPERATOR");
    this.send({ type: "agentLost", agentId: agent });
  }

  /** Simulates other frameworks taking all free resources. */
  fill(): void {
    for (const agent of agents) this.#room.set(agent, this.#on(agent).length);
  }

  heal(): void {
    for (const [agent, how] of this.#troubles)
      if (how === "away") for (const { id } of this.#on(agent)) delete this.#running.get(id)?.said;
    this.#troubles.clear();
    this.#room.clear();
  }

  /**
   * Whether the app had enough room for as long as a deployment may take. With `isTight`, room for exactly its instance
   * count is enough.
   */
  hadRoomFor({ id, constraints, instances }: AppDefinition, isTight = false): boolean {
    const others = agents.flatMap((agent) => this.#on(agent)).filter(({ appId }) => appId !== id);
    const room = [...this.#room.values()].reduce((sum, one) => sum + one, 0) - others.length;
    const fits = isTight && constraints.length === 0 && room >= instances;
    if (this.monotonic - this.#fullAt <= 45_000 && !fits) return false;
    const isConfined = constraints.some(({ operator }) => operator === "UNIQUE") && instances > agents.length;
    return this.monotonic - this.#troubledAt > 45_000 && !isConfined && instances <= 6;
  }

  /** Whether the instance has a readiness check and reports that it is not ready. */
  isWarmingUp(state: MarathonState, one: Instance): boolean {
    return (
      !this.cmdOf(one).startsWith("serve") &&
      (effectiveDefinitionOf(state, one)?.readinessChecks.length ?? 0) > 0
    );
  }

  #on(agent: string): readonly Instance[] {
    return [...this.state.instances.keys()].flatMap((app) =>
      this.instances(app).filter(({ agentId }) => agentId === agent),
    );
  }

  /** Simulates a new leader, which knows only the stored state. */
  changeLeader(): void {
    const { checks, kills, queue, backoffs, agents, link, rebalances, hostHealth } = emptyState();
    const loadedAt = this.monotonic;
    this.state = {
      ...this.state,
      checks,
      kills,
      queue,
      backoffs,
      agents,
      link,
      rebalances,
      hostHealth,
      loadedAt,
    };
    this.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
  }

  #hear(): void {
    for (const call of this.calls.slice(this.#heardCalls)) {
      if (call.type === "RECONCILE")
        for (const { task_id } of call.reconcile.tasks ?? []) delete this.#running.get(task_id.value)?.said;
      if (call.type !== "MESSAGE") continue;
      const [id, change] = [call.message.executor_id.value, decodeCheckChange(call.message.data)];
      if (change !== undefined && this.#running.get(id)?.mark !== change.mark)
        this.#running.set(id, { ...change, seconds: 0 });
    }
    this.#heardCalls = this.calls.length;
  }

  #live(one: Instance): void {
    if (this.#troubles.get(one.agentId) === "away") return;
    const task = this.#running.get(one.id);
    const launched = definitionOf(this.state, one.appId, one.version);
    if (one.goal === "stopped") this.status(one, "TASK_KILLED");
    else if (task === undefined) {
      const check = launched && healthCheckOf(launched, one);
      this.#running.set(one.id, { check, isTrusted: false, seconds: 0 });
      this.status(one, "TASK_RUNNING");
    } else if (++task.seconds >= 2 && this.cmdOf(one).startsWith("crash")) this.status(one, "TASK_FAILED");
    else {
      this.#checkAtAgent(one, task);
      this.#checkHere(one);
    }
  }

  #checkAtAgent(one: Instance, task: Running): void {
    const labels = task.mark === undefined ? {} : { labels: healthCheckIdLabels(task.mark) };
    const healthy = task.check && passes(this.cmdOf(one), task.check);
    if (healthy === false && !task.isTrusted && task.seconds > 8) {
      this.status(one, "TASK_KILLED", { ...labels, healthy });
      return;
    }
    if (task.said !== undefined) return;
    const failing = { reason: "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED", message: "answered 404" };
    task.said = { ...labels, ...(healthy === false ? failing : { healthy }) };
    this.status(one, "TASK_RUNNING", task.said);
  }

  #checkHere(one: Instance): void {
    for (const [check, asked] of (effectiveDefinitionOf(this.state, one)?.healthChecks ?? []).entries()) {
      if (isRunByAgent(asked)) continue;
      const alive = passes(this.cmdOf(one), asked);
      const result = { appId: one.appId, instanceId: one.id, check, alive, cause: "answered 404" };
      this.send({ type: "health", result });
    }
    const [asked] = effectiveDefinitionOf(this.state, one)?.readinessChecks ?? [];
    if (asked === undefined || checksOf(this.state, one)?.readiness?.ready === true) return;
    const ready = isReadyBy(this.cmdOf(one), asked);
    this.send({ type: "readiness", result: { appId: one.appId, instanceId: one.id, ready } });
  }
}
