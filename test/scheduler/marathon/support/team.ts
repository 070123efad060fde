/** A team that deploys at random, and what it was promised. A course is data, so that one that fails can be cut down by hand. */
import { isDeepStrictEqual } from "node:util";
import type { JsonObject } from "../../../../src/base/json.ts";
import type { Command, CommandResult } from "../../../../src/scheduler/marathon/core/command.ts";
import type { Decision } from "../../../../src/scheduler/marathon/core/decide.ts";
import { isHealthy, isUnjudged } from "../../../../src/scheduler/marathon/core/readiness.ts";
import {
  definitionOf,
  instancesOf,
  type MarathonState,
} from "../../../../src/scheduler/marathon/core/state.ts";
import { deploymentOf } from "../../../../src/scheduler/marathon/core/target.ts";
import type { AppDefinition } from "../../../../src/scheduler/marathon/model/app.ts";
import { type Deployment, hasHadTurn } from "../../../../src/scheduler/marathon/model/deployment.ts";
import { parseGroupUpdate } from "../../../../src/scheduler/marathon/model/group.ts";
import type { Instance } from "../../../../src/scheduler/marathon/model/instance.ts";
import { parseAppUpdate } from "../../../../src/scheduler/marathon/model/parse-app.ts";
import { seeded } from "../../../support/seeded.ts";
import { BusyWorld, works } from "./busy-world.ts";

/** What the team's file says of an app. `check`: a protocol and a path, or nothing. */
interface Wish {
  readonly cmd: string;
  readonly check: string;
  readonly instances: number;
  readonly onFailure: string;
  readonly label: string;
  readonly pace: "careful" | "half";
}
type Name = "db" | "web";

/** `file`: the whole group is sent, with that changed. `patch`: only that is. `seconds` pass afterwards. */
export type Move = { readonly seconds: number } & (
  | { readonly does: "file"; readonly db?: Partial<Wish>; readonly web?: Partial<Wish> }
  | { readonly does: "patch"; readonly app: Name; readonly wish: Partial<Wish> }
  | { readonly does: "restart" | "kill"; readonly app: Name }
  | { readonly does: "cancel" | "stop" | "changeLeader" }
);

export function courseOf(seed: number, length = 10): readonly Move[] {
  const random = seeded(seed);
  const pick = <T>(...all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;
  const protocol = pick("HTTP", "MESOS_HTTP", "COMMAND");
  const wish = (at: number): Partial<Wish> =>
    pick<Partial<Wish>>(
      { cmd: `serve ${at}` },
      { cmd: pick("serve", `${pick("crash", "deaf", "huge")} ${at}`) },
      { cmd: `${pick("crash", "deaf", "huge")} ${at}`, onFailure: pick("rollback", "hold", "suspend") },
      { check: pick("", `${protocol} a`, `${protocol} b`, "HTTP a") },
      { check: `${protocol} wrong`, onFailure: pick("rollback", "hold", "suspend") },
      { instances: pick(0, 1, 2, 3, 4) },
      pick({ label: `l${at}` }, { pace: pick("careful", "half") }, { onFailure: "rollback" }),
    );
  return Array.from({ length }, (_, at) => {
    const [app, seconds] = [pick<Name>("db", "web", "web"), pick(0, 2, 4, 12, 70, 70)];
    return pick<Move>(
      { seconds, does: "file", [app]: wish(at) },
      { seconds, does: "file", db: wish(at), web: wish(at) },
      { seconds, does: "patch", app, wish: wish(at) },
      { seconds, does: "patch", app, wish: { ...wish(at), ...wish(at) } },
      pick<Move>({ seconds, does: pick("restart", "kill"), app }, { seconds, does: "changeLeader" }),
      pick<Move>({ seconds, does: "cancel" }, { seconds: seconds + 2, does: pick("cancel", "stop") }),
    );
  });
}

const usual: Wish = {
  cmd: "serve",
  check: "HTTP a",
  instances: 2,
  onFailure: "rollback",
  label: "",
  pace: "careful",
};

function jsonOf(said: Partial<Wish>, whole: Wish): JsonObject {
  const { cmd, check, instances, label } = said;
  const [protocol = "", path = ""] = check?.split(" ") ?? [];
  const asked: JsonObject = protocol === "COMMAND" ? { command: { value: path } } : { path: `/${path}` };
  const pace = whole.pace === "half" && { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 };
  return {
    ...(cmd !== undefined && { cmd, cpus: cmd.startsWith("huge") ? 99 : 0.1 }),
    ...(check !== undefined && {
      healthChecks: check === "" ? [] : [{ protocol, gracePeriodSeconds: 6, ...asked }],
    }),
    ...(instances !== undefined && { instances }),
    ...(label !== undefined && { labels: { label } }),
    ...((said.onFailure ?? said.pace) !== undefined && {
      upgradeStrategy: { deadlineSeconds: 40, onFailure: whole.onFailure, ...pace },
    }),
  };
}

type Deploying = Extract<Command, { kind: "changeGroup" | "updateApps" }>;

/** Of an app of which a plan says that nothing restarts: so many of these instances are to be there afterwards. */
interface Staying {
  readonly deployment: string;
  readonly app: string;
  readonly ids: ReadonlySet<string>;
  readonly least: number;
}

export class Team {
  readonly world = new BusyWorld();
  /** The promises that were not kept. */
  readonly broken = new Set<string>();
  readonly #file: Record<Name, Wish> = { db: usual, web: usual };
  #staying: readonly Staying[] = [];
  /** Deployments that only scale. */
  readonly #scales = new Set<string>();
  /** A deployment was stopped, or ended by a request about fewer apps: what worked before it may not be known any more. */
  #hasLostTrack = false;
  readonly #hasServed = new Set<string>();
  /** What was done with no instance: nobody knows whether it works. */
  readonly #untried = new Set<string>();
  #before: MarathonState;

  constructor() {
    this.#before = this.world.state;
    this.make({ does: "file", seconds: 10 });
    this.world.watch = (decision) => this.#watch(decision);
  }

  make(move: Move): void {
    const { world } = this;
    this.#staying = [];
    const last = [...world.state.deployments.values()].at(-1);
    if (last !== undefined && ["stop", "patch", "restart"].includes(move.does))
      this.#hasLostTrack ||= move.does === "stop" || last.changes.length > 1;
    if (move.does === "file") this.#deploy(this.#fileOf(move), false);
    else if (move.does === "patch")
      this.#deploy(
        this.#patchOf(move.app, move.wish),
        Object.keys(move.wish).every((key) => key === "instances"),
      );
    else if (move.does === "restart") world.run({ kind: "restartApp", id: `/shop/${move.app}`, force: true });
    else if (move.does === "kill") this.#kill(`/shop/${move.app}`);
    else if (move.does === "changeLeader") world.changeLeader();
    else if (last !== undefined)
      world.run({ kind: "revertDeployment", id: last.id, cancelOnly: move.does === "stop" });
    // Where nothing is under way, more time changes little.
    for (let at = 0; at < move.seconds && (at < 12 || world.deployments() > 0); at++) world.second();
  }

  /** All ends, and whatever went before, a file that is right is deployed. */
  finish(): readonly string[] {
    const { world } = this;
    this.make({ does: "changeLeader", seconds: 200 });
    if (world.deployments() > 0) this.broken.add("a deployment does not end");
    const failed = world.state.failedDeployments.size;
    const right = { cmd: "serve", check: "HTTP a", instances: 2 };
    this.make({ does: "file", db: right, web: right, seconds: 200 });
    const isUp = [...world.state.apps.keys()].every((app) => this.#serving(world.state, app).length === 2);
    if (!isUp || world.deployments() > 0 || world.state.failedDeployments.size > failed)
      this.broken.add("a file that is right fails");
    return [...this.broken];
  }

  #kill(app: string): void {
    const ids = this.world.living(app).map(({ id }) => id);
    this.#unwatched({ kind: "killTasks", ids: ids.slice(0, 1), scale: false, wipe: false, force: true });
    this.#before = this.world.state;
  }

  #unwatched(command: Command): Decision {
    const { watch } = this.world;
    this.world.watch = undefined;
    const decision = this.world.run(command);
    this.world.watch = watch;
    return decision;
  }

  #patchOf(app: Name, wish: Partial<Wish>): Deploying {
    const update = parseAppUpdate(jsonOf(wish, { ...this.#file[app], ...wish }), []);
    const updates = [{ id: `/shop/${app}`, update }];
    return { kind: "updateApps", updates, partial: true, create: false, force: true };
  }

  #fileOf({ db, web }: Partial<Record<Name, Partial<Wish>>>): Deploying {
    const file = this.#file;
    file.db = { ...file.db, ...db };
    file.web = { ...file.web, ...web };
    const apps = [
      { id: "db", ...jsonOf(file.db, file.db) },
      { id: "web", dependencies: ["/shop/db"], ...jsonOf(file.web, file.web) },
    ];
    const update = parseGroupUpdate({ apps }, []);
    return { kind: "changeGroup", id: "/shop", update, create: false, force: true, dryRun: false };
  }

  #deploy(command: Deploying, isScale: boolean): void {
    const { world } = this;
    const before = world.state;
    const { plan = [], steps = [] } = resultOf(world.run({ ...command, dryRun: true }));
    const decision = this.#unwatched(command);
    const { deploymentId: deployment = "" } = resultOf(decision);
    if (!isDeepStrictEqual(world.state.deployments.get(deployment)?.steps ?? steps, steps))
      this.broken.add("the steps are not those of the plan");
    if (isScale) this.#scales.add(deployment);
    this.#staying = plan
      .filter(({ effect }) => !effect.includes("will restart"))
      .map(({ app }) => {
        const ids = new Set(this.#serving(before, app).map(({ id }) => id));
        return { deployment, app, ids, least: Math.min(ids.size, world.state.apps.get(app)?.instances ?? 0) };
      });
    world.watch?.(decision);
  }

  /** They would answer, and Marathon has nothing against them. */
  #serving(state: MarathonState, app: string): readonly Instance[] {
    return [...instancesOf(state, app).values()].filter(
      (one) =>
        one.goal === "running" &&
        !this.world.cmdOf(one).startsWith("crash") &&
        (isHealthy(state, one) || (isUnjudged(state, one) && this.#hasServed.has(one.id))),
    );
  }

  #watch({ state, events }: Decision): void {
    const before = this.#before;
    this.#before = state;
    const hasEnded = (id: string, how: string): boolean =>
      events.some((event) => event.eventType === how && event["id"] === id);
    for (const one of before.deployments.values())
      if (hasEnded(one.id, "deployment_success")) this.#lookAtDone(one);
    const hasFailed = state.failedDeployments.size > before.failedDeployments.size;
    const isBack = !hasFailed || [...state.failedDeployments.values()].at(-1)?.remedy === "rollback";
    for (const one of state.deployments.values())
      if (isBack && one.reverts !== undefined && !before.deployments.has(one.id)) this.#lookAtWayBack(one);
    this.#staying = this.#staying.filter(({ deployment }) => state.deployments.has(deployment));
    for (const { app, ids, least } of this.#staying)
      if (this.world.living(app).filter(({ id }) => ids.has(id)).length < least)
        this.broken.add("instances end of which the plan said that they stay");
    for (const app of state.apps.values()) this.#lookAtEnds(before, app);
  }

  #lookAtDone({ id, changes, reverts }: Deployment): void {
    const { world } = this;
    for (const { app, to } of changes) {
      const shown = world.state.apps.get(app);
      if (shown === undefined || shown.version !== to) continue;
      if (shown.instances === 0 && reverts === undefined) this.#untried.add(gistOf(shown));
      const living = world.living(app);
      if (living.length !== shown.instances) this.broken.add("done with another number of instances");
      else if (living.every((one) => world.cmdOf(one) === shown.cmd)) {
        if (living.length > 0 && !works(shown)) this.broken.add("done with what does not work");
      } else if (reverts === undefined && !this.#scales.has(id))
        this.broken.add("done with instances of another definition");
    }
  }

  #lookAtWayBack({ changes }: Deployment): void {
    const { state } = this.world;
    const hasKeptOff = [...state.failedDeployments.values()].some(({ unstarted }) => unstarted !== undefined);
    if (this.#hasLostTrack || hasKeptOff) return;
    for (const { app, to } of changes) {
      const shown = definitionOf(state, app, to);
      if (shown === undefined || shown.instances === 0 || this.#untried.has(gistOf(shown))) continue;
      if (!works(shown)) this.broken.add("back to what never worked");
    }
  }

  #lookAtEnds(before: MarathonState, app: AppDefinition): void {
    const { state } = this.world;
    const [had, has] = [this.#serving(before, app.id), this.#serving(state, app.id)];
    for (const { id } of has) this.#hasServed.add(id);
    if (!had.some(({ id }) => instancesOf(state, app.id).get(id)?.goal === "stopped")) return;
    const deployment = deploymentOf(state, app.id);
    const isWaiting = deployment !== undefined && !hasHadTurn(deployment, app.id);
    if (isWaiting && deployment.reverts !== undefined && has.length < app.instances)
      this.broken.add("an app that waits for its turn to go back loses instances");
    if (!isWaiting && has.length < Math.ceil(app.instances * app.upgradeStrategy.minimumHealthCapacity))
      this.broken.add("instances are ended below the least capacity");
  }
}

const gistOf = ({ id, cmd, healthChecks }: AppDefinition): string => JSON.stringify([id, cmd, healthChecks]);

const resultOf = ({ reply }: Decision): CommandResult => (reply?.ok === true ? reply.result : {});
