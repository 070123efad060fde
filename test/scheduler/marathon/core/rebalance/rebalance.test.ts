import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../../../src/base/data/json.ts";
import { rebalanceReport } from "../../../../../src/scheduler/marathon/api/rebalance-routes.ts";
import { authorizeCommand } from "../../../../../src/scheduler/marathon/api/user-rights.ts";
import { isHealthy } from "../../../../../src/scheduler/marathon/core/instances/readiness.ts";
import { waitingLaunches } from "../../../../../src/scheduler/marathon/core/placement/waiting-launches.ts";
import { reasonToStay } from "../../../../../src/scheduler/marathon/core/rebalance/obstacles.ts";
import type { ListedAgent } from "../../../../../src/scheduler/marathon/core/rebalance/rebalance-state.ts";
import { emptyState } from "../../../../../src/scheduler/marathon/core/state.ts";
import type { Instance } from "../../../../../src/scheduler/marathon/model/instance.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { ComposeWorld, service } from "../../support/compose-world.ts";
import { statusOf } from "../../support/world.ts";

interface FakeAgent {
  readonly cpus?: number;
  readonly attributes?: Record<string, string>;
  readonly isDrained?: boolean;
  readonly offersNothing?: boolean;
  readonly registeredAt?: number;
  /** What happens to instances on this agent. */
  readonly fate?: "crash" | "hang" | "deaf";
}

const web = (more: JsonObject = {}): JsonObject => ({
  id: "/web",
  cmd: "serve",
  cpus: 0.1,
  instances: 4,
  healthChecks: [{ protocol: "HTTP" }],
  ...more,
});

/** Agents that offer, run instances and pass checks by themselves. */
class Cluster extends ComposeWorld {
  agents: Record<string, FakeAgent> = { a1: {} };
  /** The fewest serving and the most existing instances of `/web` since `deploy`. */
  range = { serving: 0, existing: 0 };

  get listed(): readonly ListedAgent[] {
    return Object.entries(this.agents).map(
      ([id, { cpus = 4, attributes = {}, isDrained, registeredAt }]) => ({
        id,
        host: `${id}.local`,
        attributes,
        registeredAt,
        acceptsTasks: !isDrained,
        free: parseResources(`cpus:${cpus};mem:4096;ports:[31000-32000]`),
      }),
    );
  }

  deploy(...apps: JsonObject[]): this {
    for (const app of apps) this.create(app);
    this.seconds(20);
    expect(this.deployments()).toBe(0);
    this.range = { serving: Number.POSITIVE_INFINITY, existing: 0 };
    return this;
  }

  seconds(count: number): void {
    for (let second = 0; second < count; second += 1) {
      for (const id of this.state.instances.keys()) for (const one of this.instances(id)) this.#live(one);
      this.send({ type: "agentList", agents: this.listed });
      const offering = Object.entries(this.agents).filter(([, one]) => !one.isDrained && !one.offersNothing);
      if (this.state.queue.size > 0) this.offer(Object.fromEntries(offering));
      this.wait(1_000);
      const serving = this.living("/web").filter((one) => isHealthy(this.state, one)).length;
      this.range = {
        serving: Math.min(this.range.serving, serving),
        existing: Math.max(this.range.existing, this.instances("/web").length),
      };
    }
  }

  #live(one: Instance): void {
    const { fate } = this.agents[one.agentId] ?? {};
    if (one.goal === "stopped") this.status(one, "TASK_KILLED");
    else if (one.condition === "launching")
      this.report(one, fate === "deaf" ? [] : [80], fate === "deaf" ? [80] : []);
    else if (fate === "crash") this.exit(one, 1);
    else if (fate !== "hang" && this.state.apps.get(one.appId)?.healthChecks.length)
      this.send({ type: "health", result: { appId: one.appId, instanceId: one.id, check: 0, alive: true } });
  }

  rebalance(hosts?: string[]): void {
    this.run({ kind: "rebalance", ids: [...this.state.apps.keys()], hosts });
  }

  changeLeader(): void {
    const { checks, kills, queue, backoffs, agents, link, rebalances, hostHealth } = emptyState();
    const lost = { checks, kills, queue, backoffs, agents, link, rebalances, hostHealth };
    this.state = { ...this.state, ...lost, loadedAt: this.monotonic };
    this.send({ type: "subscribed", frameworkId: "fw", master: "m:5050" });
  }

  lose(agentId: string): void {
    delete this.agents[agentId];
    for (const one of this.instances("/web")) if (one.agentId === agentId) this.status(one, "TASK_GONE");
    this.send({ type: "agentLost", agentId });
  }

  spread(id = "/web"): string {
    return this.instances(id)
      .map(({ agentId }) => agentId)
      .sort()
      .join(" ");
  }

  progress(id = "/web") {
    return rebalanceReport(this.state, { ids: [id] }, { agents: this.listed, now: this.monotonic }).apps[0];
  }
}

/** Returns a cluster whose apps were deployed while `a1` was the only agent. */
function crowded(a2: FakeAgent = {}, ...apps: JsonObject[]): Cluster {
  const cluster = new Cluster({ drainMs: 2_000 }).deploy(...(apps.length > 0 ? apps : [web()]));
  cluster.agents["a2"] = a2;
  return cluster;
}

function rebalanced(cluster: Cluster, seconds = 60): Cluster {
  cluster.rebalance();
  cluster.seconds(seconds);
  return cluster;
}

describe("on request", () => {
  test.each<[string, JsonObject]>([
    ["an app", web()],
    ["an app whose upgrades may halve it", web({ upgradeStrategy: { minimumHealthCapacity: 0.5 } })],
    ["a Compose service without a health check", service("/web", [80], { instances: 4 })],
  ])("%s is spread one instance at a time, and never has fewer serving", (_name, app) => {
    const cluster = crowded({}, app);
    cluster.agents["a3"] = {};
    expect(cluster.progress()).toMatchObject({
      status: "idle",
      moves: [{ to: "a2.local" }, { to: "a3.local" }],
    });
    expect(rebalanced(cluster).spread()).toBe("a1 a1 a2 a3");
    expect(cluster.range).toEqual({ serving: 4, existing: 5 });
    expect(cluster.progress()).toMatchObject({ status: "done", moved: 2, moves: [] });
    expect(cluster.state.versions.get("/web")).toHaveLength(1);
  });

  test("the old instance leaves the load balancers before it is killed", () => {
    const cluster = rebalanced(crowded(), 2);
    const [fresh] = cluster.instances("/web").filter(({ agentId }) => agentId === "a2");
    const result = { appId: "/web", instanceId: fresh?.id ?? "", check: 0, alive: true };
    cluster.send({ type: "health", result });
    expect([cluster.living("/web").length, cluster.killed()]).toEqual([4, []]);
    cluster.pass(2);
    expect(cluster.killed()).toEqual([fresh?.replaces]);
  });

  test("the old instance stays until HAProxy reaches the new one", () => {
    const cluster = rebalanced(crowded(), 1);
    const fresh = cluster.instances("/web").find(({ agentId }) => agentId === "a2") ?? expect.fail();
    const tick = (verdict: "ok" | "pending"): number => {
      cluster.monotonic += 1_000;
      const reports = { traffic: new Map(), reachability: new Map([[fresh.id, verdict]]) };
      cluster.send({ type: "tick", reports });
      return cluster.living("/web").length;
    };
    tick("pending");
    cluster.report(fresh, [80]);
    cluster.send({ type: "health", result: { appId: "/web", instanceId: fresh.id, check: 0, alive: true } });
    expect([tick("pending"), tick("pending"), tick("ok")]).toEqual([5, 5, 4]);
  });

  test("single instances even out the agents' totals, onto the given hosts only", () => {
    const ids = [..."abcd"].map((name) => `/${name}`);
    const cluster = crowded({}, ...ids.map((id) => web({ id, instances: 1 })));
    cluster.agents["a3"] = {};
    cluster.rebalance(["a3.local"]);
    cluster.seconds(30);
    expect(ids.map((id) => cluster.spread(id)).sort()).toEqual(["a1", "a1", "a3", "a3"]);
  });

  test.each<[string, FakeAgent, JsonObject, string | undefined]>([
    ["is drained", { isDrained: true }, {}, undefined],
    ["is full", { cpus: 0.05 }, {}, "no other agent has room"],
    ["breaks a constraint", {}, { constraints: [["hostname", "UNLIKE", "a2.*"]] }, undefined],
  ])("nothing moves to an agent that %s", (_name, agent, more, reason) => {
    const cluster = rebalanced(crowded(agent, web(more)));
    expect(cluster.launches()).toHaveLength(4);
    expect(cluster.progress()).toMatchObject({ status: "done", reason });
  });

  test("GROUP_BY comes before the count per host", () => {
    const cluster = new Cluster();
    const [east, west] = [{ attributes: { zone: "east" } }, { attributes: { zone: "west" } }];
    cluster.agents = { a1: east, a2: east };
    cluster.deploy(web({ constraints: [["zone", "GROUP_BY"]] }));
    Object.assign(cluster.agents, { a3: west, a4: east });
    expect(rebalanced(cluster).spread()).toBe("a1 a2 a3 a3");
  });

  test("only a user who may change the apps can start it", () => {
    const { state } = crowded();
    const status = (rights: "read" | "deploy", group: string): number =>
      statusOf(() =>
        authorizeCommand(
          { kind: "rebalance", ids: ["/web"] },
          { name: "ann", rights, groups: [group] },
          state,
        ),
      );
    expect([status("deploy", "/"), status("read", "/"), status("deploy", "/shop")]).toEqual([200, 403, 403]);
  });
});

const mounting = (volume: JsonObject): JsonObject => ({
  container: { docker: { image: "i" }, volumes: [volume] },
});

test.each<[string, JsonObject]>([
  ["it has a volume", mounting({ containerPath: "data", mode: "RW", persistent: { size: 10 } })],
  ["it has a volume", mounting({ containerPath: "/data", mode: "RO", groupVolume: { name: "data" } })],
  ["it has a writable volume", mounting({ containerPath: "/data", hostPath: "/srv/data", mode: "RW" })],
  ["it stops an instance before it starts the next", { upgradeStrategy: { minimumHealthCapacity: 0 } }],
  [
    "it runs to completion",
    {
      runToCompletion: true,
      restartPolicy: "on-failure",
      upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
      instances: 1,
      healthChecks: [],
    },
  ],
  ["it has no health check, so requests could fail", { healthChecks: [] }],
])("an app stays if %s", (reason, more) => {
  const cluster = new Cluster();
  cluster.create(web({ id: "/shop/web", ...more }));
  expect([...cluster.state.apps.values()].map((app) => reasonToStay(cluster.state, app))).toEqual([reason]);
});

test("an app that must stay is not moved", () => {
  const cluster = rebalanced(crowded({}, web({ upgradeStrategy: { minimumHealthCapacity: 0 } })));
  expect(cluster.launches()).toHaveLength(4);
});

describe("a move is given up", () => {
  const compose = (more: JsonObject = {}): JsonObject => service("/web", [80], { instances: 4, ...more });
  test.each<[string, FakeAgent, JsonObject]>([
    ["on a2.local failed", { fate: "crash" }, web()],
    ["on a2.local failed", { fate: "crash" }, compose({ restartPolicy: "never" })],
    ["could not take over within 600 seconds", { fate: "hang" }, web()],
    ["could not take over within 300 seconds", { fate: "deaf" }, compose()],
    ["Mesos offered no room on a2.local", { offersNothing: true }, web()],
  ])("with the failure %j, and the old instances stay", (failure, agent, app) => {
    const cluster = crowded(agent, app);
    const before = cluster.instances("/web");
    rebalanced(cluster, 700);
    expect(cluster.instances("/web")).toEqual(before);
    expect(cluster.launches()).toHaveLength(agent.offersNothing ? 4 : 5);
    expect(cluster.state.queue.size).toBe(0);
    expect(cluster.progress()).toMatchObject({ status: "failed", failure: expect.stringContaining(failure) });
  });

  test("if its target is drained", () => {
    const cluster = rebalanced(crowded({ fate: "hang" }), 3);
    const ids = cluster.instances("/web").flatMap(({ id, agentId }) => (agentId === "a2" ? id : []));
    cluster.run({ kind: "killTasks", ids, scale: false, wipe: false, replace: true, force: false });
    cluster.seconds(10);
    expect([cluster.spread(), cluster.progress()?.failure]).toEqual([
      "a1 a1 a1 a1",
      "a2.local was drained or lost",
    ]);
  });
});

describe("other work comes first", () => {
  test("a move takes no room from jobs or previews", () => {
    const cluster = rebalanced(crowded({ offersNothing: true }), 10);
    expect([cluster.state.queue.size, waitingLaunches(cluster.state, cluster)]).toEqual([1, []]);
  });

  test("it waits for a canary, and continues afterwards", () => {
    const cluster = new Cluster().deploy(web({ upgradeStrategy: { canary: { instances: 1 } } }));
    cluster.update("/web", { cmd: "serve 2" });
    cluster.seconds(10);
    cluster.agents["a2"] = {};
    expect(rebalanced(cluster).progress()).toMatchObject({
      status: "waiting",
      reason: "it is being deployed",
    });
    expect(cluster.spread()).not.toContain("a2");
    cluster.run({
      kind: "revertDeployment",
      id: cluster.state.deploying.get("/web") ?? "",
      cancelOnly: false,
    });
    cluster.seconds(60);
    expect(cluster.spread()).toBe("a1 a1 a2 a2");
  });

  test("it waits for the drain of another app", () => {
    const cluster = crowded();
    cluster.agents["a3"] = {};
    cluster.deploy(web({ id: "/pinned", instances: 1, constraints: [["hostname", "IS", "a3.local"]] }));
    cluster.agents["a3"] = { isDrained: true };
    const ids = cluster.instances("/pinned").map(({ id }) => id);
    cluster.run({ kind: "killTasks", ids, scale: false, wipe: false, replace: true, force: false });
    expect(rebalanced(cluster).progress()).toMatchObject({ reason: "a3.local is being drained", moved: 0 });
    cluster.run({ kind: "keepTasks", ids });
    cluster.seconds(30);
    expect(cluster.spread()).toBe("a1 a1 a2 a2");
  });

  test.each([2, 6])("scaling to %i in mid-move is not blocked", (instances) => {
    const cluster = rebalanced(crowded(), 2);
    cluster.update("/web", { instances });
    cluster.seconds(60);
    expect(cluster.spread()).toBe(instances === 2 ? "a1 a2" : "a1 a1 a1 a2 a2 a2");
    expect(cluster.range.serving).toBe(Math.min(4, instances));
  });
});

describe("a new leader", () => {
  test("keeps every old instance until the new one serves, and completes the move", () => {
    const cluster = rebalanced(crowded({ fate: "hang" }, web({ killSelection: "OLDEST_FIRST" })), 3);
    cluster.changeLeader();
    cluster.seconds(20);
    expect(cluster.living("/web")).toHaveLength(5);
    cluster.agents["a2"] = {};
    cluster.seconds(20);
    expect([cluster.spread(), cluster.range.serving]).toEqual(["a1 a1 a1 a2", 4]);
    expect(cluster.progress()).toMatchObject({ status: "idle", moves: [{ to: "a2.local" }] });
  });
});

describe("automatic rebalancing", () => {
  const automatic = (): Cluster => {
    const cluster = new Cluster({ rebalancesAutomatically: true }).deploy(web());
    cluster.seconds(130);
    return cluster;
  };

  test("is off by default", () => {
    const cluster = crowded();
    cluster.seconds(200);
    expect(cluster.spread()).toBe("a1 a1 a1 a1");
  });

  test("uses an agent after two minutes, again after it returns, and leaves single instances alone", () => {
    const cluster = automatic().deploy(web({ id: "/a", instances: 1 }), web({ id: "/b", instances: 1 }));
    for (const _visit of [1, 2]) {
      cluster.agents["a2"] = {};
      cluster.seconds(119);
      expect(cluster.spread()).toBe("a1 a1 a1 a1");
      cluster.seconds(20);
      expect(["/web", "/a", "/b"].map((id) => cluster.spread(id))).toEqual(["a1 a1 a2 a2", "a1", "a1"]);
      cluster.lose("a2");
      cluster.seconds(20);
    }
  });

  test("ignores an agent that keeps registering again", () => {
    const cluster = automatic();
    for (let registeredAt = 0; registeredAt < 6; registeredAt += 1) {
      cluster.agents["a2"] = { registeredAt };
      cluster.seconds(100);
    }
    expect(cluster.launches()).toHaveLength(4);
  });

  test("waits half an hour for a host that keeps failing after a few minutes", () => {
    const cluster = automatic();
    const shares = [200, 200, 200, 200, 1_700, 1_850].map((seconds) => {
      cluster.agents["a2"] = {};
      cluster.seconds(seconds);
      const share = cluster.instances("/web").filter(({ agentId }) => agentId === "a2").length;
      cluster.lose("a2");
      cluster.seconds(20);
      return share;
    });
    expect(shares).toEqual([2, 2, 2, 0, 0, 2]);
  });

  test("moves once a full agent has room", () => {
    const cluster = automatic();
    cluster.agents["a2"] = { cpus: 0 };
    cluster.seconds(200);
    cluster.agents["a2"] = {};
    cluster.seconds(20);
    expect(cluster.spread()).toBe("a1 a1 a2 a2");
  });
});

test("scaling down keeps the instances spread", () => {
  const cluster = rebalanced(crowded({}, web({ instances: 6 })));
  expect(cluster.spread()).toBe("a1 a1 a1 a2 a2 a2");
  cluster.update("/web", { instances: 2 });
  cluster.seconds(10);
  expect(cluster.spread()).toBe("a1 a2");
});
