/** Golden traces of everything that the core stores, sends to Mesos and emits, second by second. See support/golden-transcript.ts. */
import { test } from "vitest";
import type { CoreEvent, Decision } from "../../../../src/scheduler/marathon/core/decide.ts";
import type { Instance } from "../../../../src/scheduler/marathon/model/instance.ts";
import { GoldenTranscript } from "../../../support/golden-transcript.ts";
import { World } from "../support/world.ts";

let story: GoldenTranscript;

class TracedWorld extends World {
  override send(event: CoreEvent): Decision {
    const decision = super.send(event);
    for (const { kind, ...write } of decision.writes)
      story.tell(`store ${kind}${kind === "instance" && "id" in write ? ` ${write.id}` : ""}`, write);
    for (const { type, ...call } of decision.calls) story.tell(`call ${type}`, call);
    // Plans are recorded in full in golden/marathon/answers.txt.
    for (const { eventType, plan: _plan, ...told } of decision.events) story.tell(`tell ${eventType}`, told);
    if (decision.reply !== undefined)
      story.tell("reply", decision.reply.ok ? decision.reply.result : String(decision.reply.error));
    return decision;
  }

  step(what: string): this {
    story.step(what);
    return this;
  }

  pass(seconds: number): void {
    story.step(`${seconds} s pass`);
    for (let second = 1; second <= seconds; second++) {
      story.perhaps(`… after ${second} s`);
      this.wait(1_000);
    }
  }

  newest(): Instance {
    const instance = this.instances("/web").at(-1);
    if (instance === undefined) throw new Error("there is no instance");
    return instance;
  }
}

function begin(): TracedWorld {
  story = new GoldenTranscript();
  story.step("Marathon subscribes");
  return new TracedWorld();
}

const web = { id: "web", cmd: "serve", cpus: 1, mem: 64, instances: 1 };

test("Marathon behaves as in the recorded transcript when an app is created, scaled, changed and destroyed", async () => {
  const world = begin();
  world.step("web is posted").create(web);
  world.step("an agent that is too small offers").offer({ small: { cpus: 0.5 } });
  world.step("another one offers").offer({ a: {} });
  world.step("it runs").runAll("/web");
  world.pass(6);
  world.step("it is scaled to 2").update("/web", { instances: 2 });
  world.step("b offers").offer({ b: {} });
  world.step("it runs").runAll("/web");
  world.pass(6);
  world.step("it gets another command, and 1 instance").update("/web", { cmd: "new", instances: 1 });
  world.step("a offers before there is room").offer({ a: {} });
  world.step("the one too many has ended").killAll("/web");
  world.step("a offers").offer({ a: {} });
  world.step("it runs").runAll("/web");
  world.pass(6);
  world.step("what was told to end has ended").killAll("/web");
  world.step("it is destroyed").run({ kind: "deleteApp", id: "/web", force: false });
  world.pass(40);
  world.step("it has ended").killAll("/web");
  await story.is("marathon-life");
});

test("Marathon behaves as in the recorded transcript when an app fails, backs off and has its deployment reverted", async () => {
  const world = begin();
  world.step("web is posted").create({ ...web, backoffSeconds: 2, backoffFactor: 2 });
  for (const seconds of [3, 5]) {
    world.step("a offers").offer({ a: {} });
    world.step("it fails").status(world.newest(), "TASK_FAILED", { message: "exited with 1" });
    world.pass(seconds);
  }
  world.step("a offers").offer({ a: {} });
  world.step("the task cannot be").status(world.newest(), "TASK_ERROR", { message: "no such user" });
  world.step("the delay is reset").run({ kind: "resetDelay", id: "/web" });
  world.step("a offers, and says no more").offer({ a: {} });
  world.pass(35);
  world.step("264 s pass at once").wait(264_000);
  world.pass(17);
  const [id = ""] = world.state.deployments.keys();
  world.step("the deployment is taken back").run({ kind: "revertDeployment", id, cancelOnly: false });
  world.step("it has ended").killAll("/web");
  await story.is("marathon-failing");
});

test("Marathon behaves as in the recorded transcript when an agent is lost and returns, an unknown task appears and the master changes", async () => {
  const world = begin();
  const unreachableStrategy = { inactiveAfterSeconds: 10, expungeAfterSeconds: 30 };
  world.step("web is up on a").up({ ...web, unreachableStrategy }, { a: {} });
  const first = world.newest();
  world.step("Mesos misses a").send({ type: "agentLost", agentId: "a" });
  world.step("its task is unreachable").status(first, "TASK_UNREACHABLE");
  world.pass(11);
  world.step("b offers").offer({ b: {} });
  world.step("it runs").runAll("/web");
  world.step("the first one is back").status(first, "TASK_RUNNING");
  world.step("what was told to end has ended").killAll("/web");
  world.step("a task of nobody runs").status({ id: "other.1", agentId: "a" }, "TASK_RUNNING");
  world.step("the master is gone").send({ type: "disconnected" });
  world.pass(20);
  world.step("another one leads").send({ type: "subscribed", frameworkId: "fw", master: "n:5050" });
  world.step("the task is unreachable").status(world.newest(), "TASK_UNREACHABLE");
  world.pass(31);
  world.step("the framework was removed").send({ type: "frameworkRemoved" });
  await story.is("marathon-losses");
});

test("Marathon behaves as in the recorded transcript when health checks delay a deployment and an unhealthy instance is replaced", async () => {
  const world = begin();
  const healthChecks = [{ protocol: "MESOS_HTTP", path: "/", gracePeriodSeconds: 5 }];
  world.step("web is posted").create({ ...web, healthChecks });
  world.step("a offers").offer({ a: {} });
  world.step("it runs").runAll("/web");
  world.pass(3);
  for (const healthy of [true, true, false])
    world.step(`healthy: ${healthy}`).status(world.newest(), "TASK_RUNNING", { healthy });
  world.step("its agent kills it").status(world.newest(), "TASK_KILLED", { healthy: false });
  world.pass(3);
  world.step("a offers").offer({ a: {} });
  world.step("it runs").status(world.newest(), "TASK_RUNNING", { healthy: true });
  const ids = [world.newest().id];
  world
    .step("it is killed and not replaced")
    .run({ kind: "killTasks", ids, scale: true, wipe: false, force: false });
  world.step("it has ended").killAll("/web");
  await story.is("marathon-health");
});
