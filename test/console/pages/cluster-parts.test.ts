// @vitest-environment happy-dom
/** The parts of the cluster's pages, each in the states that it can have. */
import { h } from "preact";
import { describe, expect, test } from "vitest";
import { AgentMap, tasksByAgent } from "../../../src/console/ui/agent-map.tsx";
import { AgentOrders } from "../../../src/console/ui/agent-orders.tsx";
import { AgentPage } from "../../../src/console/ui/agent-page.tsx";
import { ClusterPage } from "../../../src/console/ui/cluster-page.tsx";
import { MastersTab } from "../../../src/console/ui/masters.tsx";
import { routeOf } from "../../../src/console/ui/route.ts";
import { TaskRows } from "../../../src/console/ui/task-rows.tsx";
import { agent, framework, task } from "./answers.ts";
import { all, clickOn, columnsOf, never, show, states, texts } from "./show.ts";
import { now, pageText, Refusal, rowsOf } from "./visit.ts";

const empty = { hostname: "m1", elected_time: 1, unreachable_slaves: 0, slaves: [], frameworks: [] };
const showCluster = (tab: string, state: object, more = {}) =>
  show(h(ClusterPage, { route: routeOf(`#/cluster/${tab}`), marathon: "" }), {
    "/ui/mesos/state": { ...empty, ...state },
    ...more,
  });

describe("the cluster", () => {
  test.each([
    ["agents", "No agent has registered yet."],
    ["frameworks", "None."],
  ])("without %s says so", async (tab, said) => {
    await showCluster(tab, {});
    expect(texts(".empty, table")).toEqual([said]);
  });

  test("has nothing free on an agent that has given more than it has", async () => {
    await showCluster("agents", { slaves: [agent("S1", { used_resources: { cpus: 5, mem: 0, disk: 0 } })] });
    expect(texts(".usage dd")[0]).toBe("5 used, 0 offered, 0 free");
  });

  test.each([
    [[], false],
    [[0], true],
    [[3_540_000, 1, 0], true],
    [[3_540_001, 1, 0], false],
  ])("with points of %j ms ago says where its charts begin: %s", async (ages, isSaid) => {
    const points = ages.map((ms) => ({ at: now - ms, cpus: 1, mem: 1, tasks: 1 }));
    await showCluster("agents", {}, { "/ui/mesos/usage": { points } });
    expect(pageText().includes("Charts begin when m1 began to lead.")).toBe(isSaid);
  });

  test("leads to a framework's own page only where that is one of the web", async () => {
    const urls = ["", "javascript:alert(1)", "https://m1/a", "http://m1:81/b"];
    const frameworks = urls.map((webui_url, index) =>
      framework(`F${index}`, { name: "other", webui_url, active: index > 0 }),
    );
    await showCluster("frameworks", { frameworks }, { "/ui/hosts": { m1: "10.0.0.1" } });
    expect(all("tbody tr").map((row) => row.querySelector("a")?.getAttribute("href"))).toEqual([
      undefined,
      undefined,
      "https://m1/a",
      "http://10.0.0.1:81/b",
    ]);
    expect(states()).toEqual(["bad: away", ...Array(3).fill("good: connected")]);
    expect(columnsOf("Frameworks").join(" ")).toBe(
      "Framework Id.extra Role Tasks.number CPUs.number Memory.number State",
    );
  });

  test("sets the numbers of its roles as numbers", async () => {
    const roles = [{ name: "*", weight: 1, frameworks: [], resources: { cpus: 0, mem: 0, disk: 0 } }];
    await showCluster("roles", {}, { "/ui/mesos/roles": { roles } });
    expect(columnsOf("Roles").join(" ")).toBe(
      "Role Frameworks Weight.number CPUs.number Memory.number Disk.number",
    );
  });

  test("has a map that counts each agent's tasks, and that the Tab key passes by", async () => {
    const agents = Array.from({ length: 8 }, (_, index) => agent(`S${index}`));
    const tasks = tasksByAgent([framework("F1", { tasks: [task("a.1"), task("b.1")] })]);
    await show(h(AgentMap, { agents, found: new Set(agents), tasks }));
    const bar = all(".map a")[1];
    expect([bar?.title, bar?.getAttribute("tabindex")]).toEqual([
      "slave-S1, active: 0 of 4 CPUs, 0 MB of 4 GB, 2 tasks",
      "-1",
    ]);
  });

  test("counts a task's time from its newest state", async () => {
    const statuses = [50, 40, 30].map((back) => ({ state: "TASK_RUNNING", timestamp: now / 1000 - back }));
    const views = [{ task: task("a.1", { statuses }), host: "s1", framework: "F" }];
    await show(h(TaskRows, { label: "Tasks", views, search: "" }));
    expect(texts("td.time")).toEqual(["30 s"]);
  });
});

describe("the masters", () => {
  const showMasters = (hosts: readonly string[], zookeeper: unknown) =>
    show(h(MastersTab, { marathon: "" }), {
      "/ui/mesos/masters": {
        masters: hosts.map((host, index) => ({ host, port: 5050, leads: index === 0 })),
      },
      "/ui/mesos/zookeeper": zookeeper,
    });
  const servers = [
    { server: "a:2181", mode: "leader" },
    { server: "b:2181", trouble: "silent" },
  ];
  const ofServers = ["good: leader", "bad: silent"];

  test.each([
    [["a"], ["good: leads", "bad: down, or cut off"]],
    [
      ["a", "elsewhere"],
      ["good: leads", "off: stands by"],
    ],
    [[], []],
  ])("on %j, with ZooKeeper on a and b, are %j", async (hosts, expected) => {
    await showMasters(hosts, { servers });
    expect(states()).toEqual([...expected, ...ofServers]);
    expect(columnsOf("ZooKeeper")).toEqual(["Server", "State", "Nodes.number", "Connections.number"]);
  });

  test.each([
    [{ servers: [] }, true],
    [new Refusal(404, {}), false],
  ])("whose ZooKeeper is %j are said to need none: %s", async (zookeeper, isSaid) => {
    await showMasters(["a"], zookeeper);
    expect([pageText().includes("ZooKeeperNone: this master is the only one."), rowsOf("ZooKeeper")]).toEqual(
      [isSaid, []],
    );
  });
});

describe("an agent", () => {
  const orders = (id: string) => h(AgentOrders, { id, marathon: "", isAway: false });

  test("is not called gone before the master has answered", async () => {
    await show(orders("S9"), { "/ui/mesos/slaves": never });
    expect(texts(".actions")).toEqual([""]);
  });

  test.each([
    [false, ["Drain", "Mark gone"]],
    [true, ["Bring back", "Drain again", "Mark gone"]],
  ])("that is taken out: %s has the buttons %j", async (deactivated, buttons) => {
    await show(orders("S1"), { "/ui/mesos/slaves": { slaves: [agent("S1", { deactivated })] } });
    expect(texts("button")).toEqual(buttons);
  });

  test("is drained only after a yes, and Marathon is not told to move nothing", async () => {
    const answers = { "/ui/mesos/slaves": { slaves: [agent("S1")] }, "/v2/tasks": { tasks: [] } };
    const { changes } = await show(orders("S1"), answers);
    for (const name of ["Drain", "Cancel", "Drain", "Drain it"]) await clickOn(name);
    expect(changes).toEqual(["POST /ui/mesos/agents/S1/deactivate"]);
  });

  test.each([
    ["all its running tasks are measured", ["TASK_RUNNING", "TASK_STAGING"], ["t0"], true],
    ["one is not", ["TASK_RUNNING", "TASK_RUNNING"], ["t0"], false],
    ["it has none", [], [], false],
  ])("says what is really taken where %s: %j, %j: %s", async (_what, all, measured, isSaid) => {
    const executors = [
      { tasks: all.map((state, index) => task(`t${index}`, { state })), completed_tasks: [] },
    ];
    const frameworks = [{ name: "F", executors, completed_executors: [] }];
    const statistics = { timestamp: 1, mem_rss_bytes: 1 };
    await show(h(AgentPage, { route: routeOf("#/self"), id: "self" }), {
      "/ui/mesos/agents/self/state": { ...agent("S1"), frameworks, completed_frameworks: [] },
      "/ui/mesos/agents/self/monitor/statistics": measured.map((executor_id) => ({
        executor_id,
        statistics,
      })),
    });
    expect(pageText().includes("really taken")).toBe(isSaid);
  });
});
