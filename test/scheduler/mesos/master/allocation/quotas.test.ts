import { describe, expect, test } from "vitest";
import { rolesModel } from "../../../../../src/scheduler/mesos/master/allocation/role-usage.ts";
import { Resources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { id } from "../../../../../src/scheduler/mesos/protocol/wire.ts";
import fc from "../../../../support/property.ts";
import { isSoak } from "../../../../support/soak.ts";
import { reserved } from "../../operations.ts";
import { eventsTo, type MasterHarnessOptions, taskOn } from "../master-harness.ts";
import { labeled, QuotaCluster } from "../quota-cluster.ts";

const small = "cpus:1;mem:1024";
const guarantee = { cpus: 2, mem: 2048 };

/** Each agent has 4 CPUs, 4096 MB and 10 ports. */
function clusterOf(
  agents: number,
  quotas: Parameters<QuotaCluster["setQuotas"]>[0],
  options?: MasterHarnessOptions,
) {
  const cluster = new QuotaCluster(options);
  for (let index = 0; index < agents; index++) cluster.agent(`a${index}`);
  cluster.join("marathon", labeled("reservation_role"));
  cluster.join("spark");
  cluster.setQuotas(quotas);
  return cluster;
}

const rescinded = (cluster: QuotaCluster): number =>
  eventsTo(cluster.tape, "spark").filter(({ type }) => type === "RESCIND").length;

describe("a quota guarantee", () => {
  test.each([
    ["spark", small, 10],
    ["*", small, 10],
    ["spark", "cpus:1;mem:32", 10],
    ["spark", "cpus:0.01;mem:1024", 10],
    ["spark", "cpus:0.01;mem:32", 25],
  ])(
    "keeps its resources free on a single agent while role %s fills the cluster with tasks of %s",
    (role, size, count) => {
      const cluster = clusterOf(3, { marathon: { guarantee } });
      cluster.join("greedy", { role });
      expect(cluster.fill("greedy", size)).toBe(count);
      expect(cluster.fill("marathon", "cpus:2;mem:2048")).toBe(1);
    },
  );

  test("a guarantee of only CPUs also holds back memory", () => {
    const cluster = clusterOf(2, { marathon: { guarantee: { cpus: 2 } } });
    cluster.fill("spark", "cpus:0.1;mem:1024");
    expect(cluster.fill("marathon", small)).toBe(2);
  });

  test("is not a limit, and holds nothing back once it is used up", () => {
    const cluster = clusterOf(2, { marathon: { guarantee } });
    expect([cluster.fill("marathon", small, 3), cluster.fill("spark", small)]).toEqual([3, 5]);
  });

  test("counts Marathon's jobs, and tasks that started before the guarantee was set", () => {
    const cluster = clusterOf(2, {});
    cluster.join("jobs", labeled("quota_role"));
    cluster.fill("marathon", small, 1);
    cluster.setQuotas({ marathon: { guarantee } });
    expect([cluster.fill("spark", small), cluster.fill("jobs", small)]).toEqual([6, 1]);
  });

  test("rescinds only as many outstanding offers as it needs", () => {
    const cluster = clusterOf(3, {});
    cluster.send("spark", "REVIVE");
    cluster.tick();
    cluster.setQuotas({ marathon: { guarantee } });
    expect([cluster.fill("marathon", small), rescinded(cluster)]).toEqual([2, 1]);
  });

  test("never rescinds an offer if enough resources are already held back for it", () => {
    const cluster = clusterOf(1, {
      marathon: { guarantee, limit: { cpus: 3 } },
      spark: { guarantee: { cpus: 1, mem: 1024 } },
    });
    cluster.send("spark", "REVIVE");
    cluster.tick();
    for (const size of ["cpus:0.1;mem:128", "cpus:2;mem:64", small]) {
      expect(cluster.fill("marathon", size, 1)).toBe(1);
      cluster.finish("marathon", 1);
      cluster.tick(1_000);
    }
    expect(rescinded(cluster)).toBe(0);
  });

  test("on a full cluster, the resources of tasks that end are held back for the guarantee", () => {
    const cluster = clusterOf(2, {});
    cluster.fill("spark", small);
    cluster.setQuotas({ marathon: { guarantee } });
    const refills = [1, 1, 1].map((count) => {
      cluster.finish("spark", count);
      return cluster.fill("spark", small);
    });
    expect([refills, cluster.fill("marathon", small)]).toEqual([[0, 0, 1], 2]);
  });

  test.each(["M-S0", "M-S1"])(
    "holds back resources on another agent when the agent %s is deactivated",
    (agentId) => {
      const cluster = clusterOf(2, { marathon: { guarantee } });
      cluster.happen({ is: "operator", request: { want: "deactivate-agent", agentId } });
      expect([cluster.fill("spark", small), cluster.fill("marathon", small)]).toEqual([2, 2]);
    },
  );

  test("is released when it is removed", () => {
    const cluster = clusterOf(1, { marathon: { guarantee } });
    cluster.send("spark", "REVIVE");
    cluster.tick();
    cluster.setQuotas({});
    expect([cluster.offered("spark").scalar("cpus"), cluster.core.allocator.quotas]).toEqual([4, undefined]);
  });
});

describe("a quota limit", () => {
  test("covers all frameworks of the role and of its nested roles", () => {
    const cluster = clusterOf(3, { spark: { limit: { cpus: 5 } } });
    cluster.join("etl", { role: "spark/etl" });
    expect([cluster.fill("etl", small, 2), cluster.fill("spark", small)]).toEqual([2, 3]);
  });

  test("still lets a framework receive an offer from every agent in turn", () => {
    const cluster = clusterOf(5, { spark: { limit: { cpus: 2 } } });
    cluster.fill("spark", "cpus:3");
    const offers = eventsTo(cluster.tape, "spark").flatMap((event) =>
      event.type === "OFFERS" ? event.offers.offers : [],
    );
    expect(offers.map(({ hostname }) => hostname).sort()).toEqual(["a0", "a1", "a2", "a3", "a4"]);
  });

  test("rescinds the offers that exceed it", () => {
    const cluster = clusterOf(2, {});
    cluster.send("spark", "REVIVE");
    cluster.tick();
    cluster.setQuotas({ spark: { limit: { cpus: 3 } } });
    expect(cluster.offered("spark").scalar("cpus")).toBe(3);
  });

  test("counts a role's reserved resources, and at the limit the role is still offered those resources and ports", () => {
    const cluster = clusterOf(0, { marathon: { guarantee, limit: guarantee } });
    cluster.agent("a0", { reserved: reserved("cpus:2;mem:2048", { role: "marathon" }) });
    expect([cluster.fill("marathon", small), cluster.fill("spark", small)]).toEqual([0, 2]);
    cluster.send("marathon", "REVIVE");
    cluster.tick();
    expect(cluster.offered("marathon").toModel()).toMatchObject({ ...guarantee, ports: "[31002-31009]" });
  });
});

describe("after a failover", () => {
  const records = [
    { id: "old", hostname: "old", ip: "old", port: 5051, standing: "admitted", since: 0 },
  ] as const;

  test("a guarantee holds before Marathon has subscribed", () => {
    const cluster = new QuotaCluster({
      records,
      settings: { roleQuotas: { marathon: { guarantee, limit: {} } } },
    });
    cluster.join("spark");
    cluster.agent("a0");
    expect(cluster.fill("spark", small)).toBe(2);
  });

  test("a limit counts the tasks of agents that return late", () => {
    const cluster = clusterOf(1, { spark: { limit: { cpus: 3 } } }, { records });
    expect([cluster.fill("spark", small), cluster.fill("marathon", small, 1)]).toEqual([0, 1]);
    const info = taskOn(undefined, "earlier", "cpus:2;mem:64");
    cluster.agent("old", {
      id: "old",
      tasks: [{ framework_id: id("spark"), info, state: "TASK_RUNNING", statuses: [] }],
    });
    expect(cluster.fill("spark", small)).toBe(1);
  });

  test("a role with a limit gets no offers for 75 s while an agent has not re-registered", () => {
    const cluster = clusterOf(1, { spark: { limit: { cpus: 3 } } }, { records });
    cluster.send("spark", "REVIVE");
    const offered = [74_000, 1_000].map((ms) => {
      cluster.tick(ms);
      return cluster.offered("spark").scalar("cpus");
    });
    expect(offered).toEqual([0, 3]);
  });
});

test("the weight of the role marathon applies to Marathon, and not to other frameworks in the role *", () => {
  const cluster = clusterOf(8, {}, { settings: { roleWeights: { marathon: 3 } } });
  cluster.join("other", {});
  for (const name of ["marathon", "other"]) cluster.send(name, "REVIVE");
  cluster.tick();
  expect([cluster.offersOf("marathon").length, cluster.offersOf("other").length]).toEqual([6, 2]);
});

test("/roles shows quotas, usage and headroom", () => {
  const cluster = clusterOf(2, { marathon: { guarantee }, idle: { limit: { mem: 0 } } });
  cluster.fill("marathon", "cpus:0.5;mem:48", 1);
  expect(rolesModel(cluster.core).roles).toMatchObject([
    {
      name: "marathon",
      frameworks: ["marathon"],
      quota: { guarantee, consumed: { cpus: 0.5 }, headroom: { cpus: 1.5, mem: 2000 } },
    },
    { name: "spark" },
    { name: "idle", quota: { limit: { mem: 0 } } },
  ]);
});

describe("in any order of events", () => {
  const names = ["marathon", "db", "spark", "other"] as const;
  const amounts = (most: number) =>
    fc.record({
      cpus: fc.integer({ min: 1, max: most }),
      mem: fc.integer({ min: 1, max: most }).map((gb) => gb * 1024),
    });
  const steps = <Kind extends string>(...kinds: Kind[]) =>
    fc.array(
      fc.record({
        kind: fc.constantFrom(...kinds),
        name: fc.constantFrom(...names),
        size: amounts(3),
        count: fc.nat(4),
        ms: fc.constantFrom(0, 0, 10, 1_500, 6_000),
      }),
      { minLength: 15, maxLength: 40 },
    );
  const common = ["answer", "answer", "fill", "finish", "REVIVE", "REVIVE", "SUPPRESS"] as const;
  const numRuns = isSoak ? 500 : 25;
  const text = ({ cpus, mem }: typeof guarantee): string => `cpus:${cpus};mem:${mem}`;

  function start(agents: readonly (typeof guarantee)[]): QuotaCluster {
    const cluster = clusterOf(0, {}, { settings: { agentPingTimeoutMs: 1e9 } });
    for (const [index, size] of agents.entries())
      cluster.agent(`a${index}`, { resources: `${text(size)};ports:[31000-31099]` });
    cluster.join("db");
    cluster.join("other", {});
    return cluster;
  }

  interface Step {
    readonly kind: (typeof common)[number] | "deactivate-agent" | "reactivate-agent";
    readonly name: string;
    readonly size: typeof guarantee;
    readonly count: number;
    readonly ms: number;
  }

  function apply(cluster: QuotaCluster, { kind, name, size, count, ms }: Step): void {
    if (kind === "answer" || kind === "fill") cluster[kind](name, text(size), count);
    else if (kind === "finish") cluster.finish(name, count);
    else if (kind === "REVIVE" || kind === "SUPPRESS") cluster.send(name, kind);
    else cluster.happen({ is: "operator", request: { want: kind, agentId: `M-S${count}` } });
    cluster.tick(ms);
    expect(cluster.core.state.faults.size).toBe(0);
  }

  test("offers never exceed an agent's resources or a quota limit, and never include resources that a guarantee needs", async () => {
    const scenario = fc.record({
      agents: fc.array(amounts(8), { minLength: 1, maxLength: 6 }),
      marathon: amounts(10),
      db: amounts(4),
      limit: amounts(10),
      events: steps(...common, "deactivate-agent", "reactivate-agent"),
    });
    const property = fc.property(scenario, ({ agents, marathon, db, limit, events }) => {
      const cluster = start(agents);
      cluster.setQuotas({
        marathon: { guarantee: marathon },
        db: { guarantee: db, limit: db },
        spark: { limit },
      });
      for (const step of events) {
        apply(cluster, step);
        const active = [...cluster.core.state.agents.values()].filter(({ deactivated }) => !deactivated);
        expect(active.every(({ total, used, offered }) => total.contains(used.plus(offered)))).toBe(true);
        for (const kind of ["cpus", "mem"] as const) {
          const used = (name: string) =>
            Resources.sum(cluster.tasksOf(name).map(({ resources }) => resources)).milli(kind);
          const offered = (name: string) => cluster.offered(name).milli(kind);
          expect(used("spark") + offered("spark")).toBeLessThanOrEqual(limit[kind] * 1000);
          expect(used("db") + offered("db")).toBeLessThanOrEqual(db[kind] * 1000);
          const idle = active.reduce((sum, agent) => sum + agent.total.minus(agent.used).milli(kind), 0);
          const unused = Math.max(0, marathon[kind] * 1000 - used("marathon")) + db[kind] * 1000 - used("db");
          expect(offered("spark") + offered("other")).toBeLessThanOrEqual(Math.max(0, idle - unused));
        }
      }
    });
    await fc.assert(property, { numRuns });
  });

  test("Marathon can launch its whole guarantee at once", async () => {
    const scenario = fc.record({
      agents: fc.array(amounts(8), { maxLength: 5 }),
      size: amounts(8),
      events: steps(...common),
    });
    const property = fc.property(scenario, ({ agents, size, events }) => {
      const cluster = start([...agents, { cpus: 8, mem: 8192 }]);
      cluster.setQuotas({ marathon: { guarantee: size } });
      for (const step of events) {
        const count = Math.min(step.count, 1 - cluster.tasksOf("marathon").length);
        apply(cluster, step.name === "marathon" ? { ...step, size, count } : step);
      }
      cluster.finish("marathon", 1);
      cluster.answer("marathon", small, 0);
      cluster.fill("other", small);
      expect(cluster.fill("marathon", text(size), 1)).toBe(1);
    });
    await fc.assert(property, { numRuns });
  });
});
