/**
 * A world in which things happen by themselves: two agents offer, run and end tasks, and checks are made. What an instance does
 * its command says: `serve` passes every check but one that names `wrong`, `deaf` passes none, `crash` ends after two seconds.
 */
import type { CoreEvent, Decision } from "../../../../src/scheduler/marathon/core/decide.ts";
import { rulesFor } from "../../../../src/scheduler/marathon/core/readiness.ts";
import { definitionOf, emptyState } from "../../../../src/scheduler/marathon/core/state.ts";
import { healthCheckOf } from "../../../../src/scheduler/marathon/core/task-info.ts";
import { type AppDefinition, isRunByAgent } from "../../../../src/scheduler/marathon/model/app.ts";
import type { Instance } from "../../../../src/scheduler/marathon/model/instance.ts";
import {
  type CheckChange,
  decodeCheckChange,
  labelsOfMark,
} from "../../../../src/scheduler/mesos/protocol/check-change.ts";
import { World } from "./world.ts";

/** What an agent knows of a task. */
interface Running extends Omit<CheckChange, "mark"> {
  readonly mark?: string;
  seconds: number;
  said?: object;
}

const passes = (cmd: string, check: object): boolean =>
  cmd.startsWith("serve") && !JSON.stringify(check).includes("wrong");

/** Whether its instances run on, and pass its checks. */
export const works = ({ cmd = "", healthChecks }: AppDefinition): boolean =>
  !cmd.startsWith("crash") && !cmd.startsWith("huge") && healthChecks.every((check) => passes(cmd, check));

export class BusyWorld extends World {
  readonly #running = new Map<string, Running>();
  #heardCalls = 0;
  /** After each decision. */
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
    if (this.state.queue.size > 0) this.offer({ a1: { cpus: 50 }, a2: { cpus: 50 } });
    this.wait(1_000);
  }

  /** The next leader knows what is stored. */
  changeLeader(): void {
    const { checks, kills, queue, backoffs, agents, link } = emptyState();
    const loadedAt = this.monotonic;
    this.state = { ...this.state, checks, kills, queue, backoffs, agents, link, loadedAt };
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
    const labels = task.mark === undefined ? {} : { labels: labelsOfMark(task.mark) };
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
    for (const [check, asked] of (rulesFor(this.state, one)?.healthChecks ?? []).entries()) {
      if (isRunByAgent(asked)) continue;
      const alive = passes(this.cmdOf(one), asked);
      const result = { appId: one.appId, instanceId: one.id, check, alive, cause: "answered 404" };
      this.send({ type: "health", result });
    }
  }
}
