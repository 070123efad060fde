/**
 * Ansible takes half a second or more for each task, and playbooks count on that without knowing: they start a program and
 * use it in the next task, or change a file that it is still reading. So for a short while after a start, tasks come no
 * sooner than they would there (rule: time to start).
 */
import { relative } from "node:path";
import type { Step } from "../../host/step.ts";
import type { AnyModule } from "../../module-kit/module.ts";
import { startsProgram } from "../../module-kit/starts-program.ts";
import { limits } from "../api/run-limits.ts";
import type { Starting } from "../state/host-state.ts";
import type { TaskPoint } from "../state/hosts-at-statement.ts";
import type { HostTask } from "./host-task-types.ts";
import type { TaskOutcome } from "./task-outcome.ts";

/** Modules of others do not show their steps, so their names must tell. */
const othersThatStart =
  /(?:^|\.)(?:service|systemd|systemd_service|supervisorctl|monit|runit|docker_compose(?:_v2)?|(?:docker|podman)_container)$/;
/** Debian starts a package's service as it enables it. */
const enabledByPackage = /^Created symlink \S{1,200}\.wants\/[^\s/]{1,200}\.service/m;

/** The toolkit's roles wait for what they need by themselves. */
const isOwn = ({ play, around }: TaskPoint): boolean =>
  play.run.request.isOwnPlay?.(play) === true ||
  play.run.request.isOwnRole?.(around.roles.at(-1)?.role) === true;

function whatGoesOn(
  module: AnyModule,
  { result, steps, hasStarted }: TaskOutcome,
): Starting["kind"] | undefined {
  const { cmd, stdout, started, finished } = result;
  const command = typeof cmd === "string" ? cmd : [cmd].flat().filter((word) => typeof word === "string");
  if (started && !finished && steps.length > 0) return "job";
  const starts =
    startsProgram(command) ||
    hasStarted === true ||
    (module.judgesItself === true && othersThatStart.test(module.name)) ||
    (typeof stdout === "string" && enabledByPackage.test(stdout));
  return starts ? "start" : undefined;
}

/** The host's own start, else another one's: a web server may go to the database of the play before. */
function startBefore({ host, play, task }: TaskPoint, nowMs: number): Starting | undefined {
  const others = play.run.lastStart?.task === task ? undefined : play.run.lastStart;
  return [host.starting, others].find((each) => each !== undefined && nowMs < each.overAtMs) ?? host.starting;
}

/** Up to when a refused request is sent again. On a busy host programs are slower to listen, and Ansible is slower too. */
function patienceEndMs(point: TaskPoint): number {
  const { task } = point;
  const { run } = point.play;
  const hasRetries = task.until !== undefined || task.retries !== undefined;
  if (hasRetries || isOwn(point)) return -Infinity;
  const startMs = (run.lastStart?.overAtMs ?? -Infinity) - limits.timeToStartMs;
  const mayExpectIt = task.failedWhen !== undefined || task.ignoreErrors !== undefined;
  return (
    Math.max(startMs, run.lastCommandAtMs) + (mayExpectIt ? limits.timeToStartMs : limits.timeToListenMs)
  );
}

/** One attempt at a task, or at an item. */
export async function withTimeToStart(
  point: HostTask,
  attempt: () => Promise<TaskOutcome>,
): Promise<TaskOutcome> {
  const { run } = point.play;
  const delay = takeTurn(point);
  // Also when no time is left: the pause drops what was asked ahead at the moment of the start.
  if (delay !== undefined) await wait(point, delay);
  let outcome = await attempt();
  if (!outcome.isUnsent) return outcome;
  // Read once, or the commands of other hosts would move it on and on.
  const endMs = patienceEndMs(point);
  while (outcome.isUnsent && run.clock.monotonic() < endMs) {
    await wait(point, {
      ms: limits.ansibleTaskMs,
      reason: "the connection was refused and the server may still be starting",
    });
    outcome = await attempt();
  }
  return outcome;
}

interface Delay {
  readonly ms: number;
  readonly reason: string;
}

async function wait({ play: { run }, onDelay }: HostTask, { ms, reason }: Delay): Promise<void> {
  const startMs = run.clock.monotonic();
  await run.pause(ms);
  const delayMs = Math.round(run.isInterrupted ? run.clock.monotonic() - startMs : ms);
  if (delayMs > 0) onDelay(delayMs, reason);
}

/** Counts the task as one of Ansible's, and tells how long it has to wait for that. */
function takeTurn(point: TaskPoint): Delay | undefined {
  const { run } = point.play;
  const module = run.moduleIfLoaded(point.task.module);
  if (module === undefined || (module.kind === "controller" && module.judgesItself !== true))
    return undefined;
  const programs = module.kind === "host" ? module.programs : undefined;
  const nowMs = run.clock.monotonic();
  // Any command may hold a start that we cannot see. Only clients wait for that, or all commands would be slow.
  const afterCommandMs = programs === "calls" ? run.lastCommandAtMs + limits.ansibleTaskMs - nowMs : 0;
  const afterCommand = { ms: afterCommandMs, reason: "an earlier command may have started a server" };
  const starting = startBefore(point, nowMs);
  // Jobs in a row are meant to run side by side.
  if (starting === undefined || (starting.kind === "job" && point.task.async !== undefined))
    return afterCommandMs > 0 ? afterCommand : undefined;
  const dueAtMs = Math.min(Math.max(starting.dueAtMs, nowMs) + limits.ansibleTaskMs, starting.overAtMs);
  const waits = programs !== "awaits";
  point.host.starting = waits && dueAtMs === starting.overAtMs ? undefined : { ...starting, dueAtMs };
  if (!waits) return undefined;
  const ms = Math.max(0, dueAtMs - nowMs);
  if (afterCommandMs > ms) return afterCommand;
  const { file, line } = starting.task.span;
  const place = `${relative(run.request.environment.cwd, file)}:${line}`;
  return { ms, reason: `the task at ${place} may have started or stopped a program` };
}

/** `outcome` is the module's own, since a start is one whatever changed_when says; `isChange` is what that has said. */
export function noteStart(point: TaskPoint, outcome: TaskOutcome, isChange: boolean): void {
  const { run } = point.play;
  // Every delay in this file depends on a start recorded here.
  if (run.request.skipsStartupDelays) return;
  const module = run.moduleIfLoaded(point.task.module);
  if (point.host.starting?.kind === "job" && outcome.result["finished"]) {
    if (run.lastStart?.task === point.host.starting.task) run.lastStart = undefined;
    point.host.starting = undefined;
  }
  if (!outcome.changed || outcome.wouldAct || run.request.check || module === undefined) return;
  if (isOwn(point)) return;
  const nowMs = run.clock.monotonic();
  if (isChange && module.kind === "host" && module.alwaysActs === true) run.lastCommandAtMs = nowMs;
  const kind = whatGoesOn(module, outcome);
  if (kind === undefined) return;
  const dueAtMs = point.host.starting?.dueAtMs ?? nowMs;
  run.lastStart = { dueAtMs, overAtMs: nowMs + limits.timeToStartMs, kind, task: point.task };
  point.host.starting = run.lastStart;
}

/**
 * systemd refuses a unit's sixth start within ten seconds, which Ansible is too slow to reach. These commands make it forget
 * its count for units that the run starts once more. `started` gets the units of these steps.
 */
export function startCountResets(point: TaskPoint, steps: readonly Step[], started: Set<string>): string[] {
  return steps.flatMap((step) => {
    // Nothing but the start: a longer script may ask whether the unit has failed.
    const line = step.do === "run" ? step.argv.join(" ").trim() : "";
    const [, flags = "", name] =
      /^(?:\S*sh -c )?systemctl ((?:--[\w-]+ )*)(?:re)?start (\w[\w@.:-]*)$/.exec(line) ?? [];
    if (name === undefined || isOwn(point)) return [];
    const unit = `${flags.includes("--user") ? "--user " : ""}${name.replace(/\.service$/, "")}`;
    if (started.has(unit)) return [`systemctl reset-failed ${unit}`];
    started.add(unit);
    return [];
  });
}
