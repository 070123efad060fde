// @vitest-environment happy-dom
/** The components of the cluster pages, in each of their states. */
import { h } from "preact";
import { describe, expect, test } from "vitest";
import { AgentActions } from "../../../../src/console/ui/cluster/agent-actions.tsx";
import { AgentMap, tasksByAgent } from "../../../../src/console/ui/cluster/agent-map.tsx";
import { AgentPage } from "../../../../src/console/ui/cluster/agent-page.tsx";
import { ClusterPage } from "../../../../src/console/ui/cluster/cluster-page.tsx";
import { MastersTab } from "../../../../src/console/ui/cluster/masters.tsx";
import { TaskRows } from "../../../../src/console/ui/cluster/task-rows.tsx";
import { routeOf } from "../../../../src/console/ui/route.ts";
import { ErrorResponse, linkOf, now, pageText, rowsOf } from "../page-driver.ts";
import {
  advanceTime,
  clickOn,
  columnsOf,
  never,
  queryAll,
  rerender,
  show,
  states,
  texts,
} from "../render-component.ts";
import { agent, framework, task } from "../response-builders.ts";

const empty = { hostname: "m1", elected_time: 1, unreachable_slaves: 0, slaves: [], frameworks: [] };
const showCluster = (tab: string, state: object, more = {}) =>
  show(h(ClusterPage, { route: routeOf(`#/cluster/${tab}`), marathon: "" }), {
    "/ui/mesos/state": { ...empty, ...state },
    ...more,
  });

describe("the cluster page", () => {
  test.each([
    ["agents", "No agent has registered yet."],
    ["frameworks", "None."],
  ])("shows an empty state if there are no %s", async (tab, said) => {
    await showCluster(tab, {});
    expect(texts(".empty, table")).toEqual([said]);
  });

  test("shows 0 unreserved on an agent that is overcommitted", async () => {
    await showCluster("agents", { slaves: [agent("S1", { used_resources: { cpus: 5, mem: 0, disk: 0 } })] });
    expect(texts(".usage dd")[0]).toBe("5 reserved, 0 offered, 0 unreserved");
  });

  describe("actual usage", () => {
    const showBusy = (count: number, measured: number) => {
      const ids = Array.from({ length: count }, (_, index) => `S${index}`);
      // Every task has the same id, as the executors of Spark jobs do.
      const frameworks = [framework("F1", { tasks: ids.map((slave_id) => task("0", { slave_id })) })];
      const sample = () => {
        const timestamp = Date.now() / 1000;
        const statistics = { timestamp, cpus_user_time_secs: timestamp / 4, mem_rss_bytes: 100 * 2 ** 20 };
        return [{ executor_id: "0", statistics }];
      };
      const samples = ids
        .slice(0, measured)
        .map((id) => [`/ui/mesos/agents/${id}/monitor/statistics`, sample]);
      return showCluster(
        "agents",
        { slaves: ids.map((id) => agent(id)), frameworks },
        Object.fromEntries(samples),
      );
    };

    test("is summed over the agents, and includes CPUs after the second sample", async () => {
      await showBusy(2, 2);
      expect(texts(".actual")).toEqual(["tasks use 200 MB"]);
      await advanceTime(5_000);
      expect(texts(".actual")).toEqual(["tasks use 0.5", "tasks use 200 MB"]);
    });

    test("is hidden if an agent reports no statistics", async () => {
      await showBusy(2, 1);
      expect(texts(".actual")).toEqual([]);
    });

    test("is not requested if more than 20 agents run tasks", async () => {
      const { reads } = await showBusy(21, 21);
      // The first render shows the cached state of the previous test.
      const before = reads.length;
      await advanceTime(5_000);
      expect(reads.slice(before).filter((path) => path.includes("statistics"))).toEqual([]);
    });
  });

  test.each([
    [[], false],
    [[0], true],
    [[3_540_000, 1, 0], true],
    [[3_540_001, 1, 0], false],
  ])(
    "a notice says when the charts start only if they cover less than about an hour (data from %j ms ago, notice shown: %s)",
    async (ages, isSaid) => {
      const points = ages.map((ms) => ({ at: now - ms, cpus: 1, mem: 1, tasks: 1 }));
      await showCluster("agents", {}, { "/ui/mesos/usage": { points } });
      expect(pageText().includes("Charts start when m1 became leader.")).toBe(isSaid);
    },
  );

  test("links to a framework's own page only if it has an HTTP or HTTPS URL", async () => {
    const urls = ["", "javascript:alert(1)", "https://m1/a", "http://m1:81/b"];
    const frameworks = urls.map((webui_url, index) =>
      framework(`F${index}`, { name: "other", webui_url, active: index > 0 }),
    );
    await showCluster("frameworks", { frameworks }, { "/ui/hosts": { m1: "10.0.0.1" } });
    expect(
      queryAll("tbody tr").map((row) => row.querySelector("td:first-child a")?.getAttribute("href")),
    ).toEqual([undefined, undefined, "https://m1/a", "http://10.0.0.1:81/b"]);
    expect(states()).toEqual(["bad: disconnected", ...Array(3).fill("good: connected")]);
    expect(columnsOf("Frameworks").join(" ")).toBe(
      "Framework ID.extra Role Tasks.number CPUs reserved.number Memory reserved.number State",
    );
  });

  test.each([
    [never, "…"],
    [new ErrorResponse(503, { message: "No leader" }), "No leader"],
    [{ roles: [] }, "None."],
  ])(
    "the roles tab shows a loading, error or empty state: the response %j is shown as %s",
    async (roles, said) => {
      await showCluster("roles", {}, { "/ui/mesos/roles": roles });
      expect(texts(".empty, table")).toEqual([said]);
    },
  );

  test("styles the weight and resource columns of the roles table as numeric columns", async () => {
    const roles = [{ name: "*", weight: 1 / 3, frameworks: [], resources: { cpus: 0, mem: 0, disk: 0 } }];
    await showCluster("roles", {}, { "/ui/mesos/roles": { roles } });
    expect(columnsOf("Roles").join(" ")).toBe(
      "Role Frameworks Weight.number CPUs.number Memory.number Disk.number",
    );
    expect(rowsOf("Roles")).toEqual([["*", "", "0.333", "0", "0 MB", "0 MB"]]);
  });

  test("has a map that counts each agent's tasks and is skipped by the Tab key", async () => {
    const agents = Array.from({ length: 8 }, (_, index) => agent(`S${index}`));
    const tasks = tasksByAgent([framework("F1", { tasks: [task("a.1"), task("b.1")] })]);
    await show(h(AgentMap, { agents, found: new Set(agents), tasks }));
    const bar = queryAll(".map a")[1];
    expect([bar?.title, bar?.getAttribute("tabindex")]).toEqual([
      "slave-S1, active: 0 of 4 CPUs, 0 MB of 4 GB reserved, 2 tasks",
      "-1",
    ]);
  });

  test("has a map that colors each agent by its state and ignores disk usage", async () => {
    const kinds = [
      { active: false },
      { deactivated: true },
      { used_resources: { cpus: 0, mem: 0, disk: 9_000 } },
    ];
    const agents = Array.from({ length: 8 }, (_, index) => agent(`S${index}`, kinds[index]));
    await show(h(AgentMap, { agents, found: new Set(agents), tasks: new Map() }));
    expect(
      queryAll(".map a")
        .map(({ className }) => className)
        .slice(0, 3),
    ).toEqual(["bad", "wait", "good"]);
    expect(queryAll(".map i")[2]?.style.height).toBe("0%");
  });

  test("measures a task's age from its latest status", async () => {
    const statuses = [50, 40, 30].map((back) => ({ state: "TASK_RUNNING", timestamp: now / 1000 - back }));
    const views = [{ task: task("a.1", { statuses }), host: "s1", framework: "F" }];
    await show(h(TaskRows, { label: "Tasks", views, search: "" }));
    expect(texts("td.time")).toEqual(["30 s"]);
  });
});

describe("the masters tab", () => {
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
    [["a"], ["good: leader", "bad: down or unreachable"]],
    [
      ["a", "elsewhere"],
      ["good: leader", "off: standby"],
    ],
    [[], []],
  ])(
    "a ZooKeeper host that runs no master is shown as a down master (ZooKeeper on a and b; masters on %j; states: %j)",
    async (hosts, expected) => {
      await showMasters(hosts, { servers });
      expect(states()).toEqual([...expected, ...ofServers]);
      expect(columnsOf("ZooKeeper")).toEqual(["Server", "State", "Nodes.number", "Connections.number"]);
    },
  );

  test.each([
    [{ servers: [] }, true],
    [new ErrorResponse(404, {}), false],
  ])(
    "ZooKeeper is shown as not used only if the server list is empty (response %j, shown: %s)",
    async (zookeeper, isSaid) => {
      await showMasters(["a"], zookeeper);
      expect([
        pageText().includes("ZooKeeperNot used: this cluster has a single master."),
        rowsOf("ZooKeeper"),
      ]).toEqual([isSaid, []]);
    },
  );
});

describe("an agent", () => {
  const orders = (id: string) => h(AgentActions, { id, marathon: "", isAway: false });

  test("is not shown as gone before the master responds", async () => {
    await show(orders("S9"), { "/ui/mesos/slaves": never });
    expect(texts(".actions")).toEqual([""]);
  });

  test.each([
    [false, ["Drain", "Mark gone"]],
    [true, ["Reactivate", "Drain again", "Mark gone"]],
  ])(
    "an agent's buttons depend on whether it is deactivated (deactivated: %s, buttons: %j)",
    async (deactivated, buttons) => {
      await show(orders("S1"), { "/ui/mesos/slaves": { slaves: [agent("S1", { deactivated })] } });
      expect(texts("button")).toEqual(buttons);
    },
  );

  test("has its id from the URL escaped in the request path", async () => {
    const { changes } = await show(orders("../S?"), { "/ui/mesos/slaves": { slaves: [agent("S1")] } });
    for (const name of ["Mark gone", "Mark agent gone"]) await clickOn(name);
    expect(changes).toEqual(["POST /ui/mesos/agents/..%2FS%3F/gone"]);
  });

  test("is drained only after a confirmation, and no move is requested if it has no instances", async () => {
    const answers = { "/ui/mesos/slaves": { slaves: [agent("S1")] }, "/v2/tasks": { tasks: [] } };
    const { changes } = await show(orders("S1"), answers);
    for (const name of ["Drain", "Cancel", "Drain", "Drain agent"]) await clickOn(name);
    expect(changes).toEqual(["POST /ui/mesos/agents/S1/deactivate"]);
  });

  test.each([
    ["all its running tasks are measured", ["TASK_RUNNING", "TASK_STAGING"], ["t0"], true],
    ["one running task is not measured", ["TASK_RUNNING", "TASK_RUNNING"], ["t0"], false],
    ["it has no tasks", [], [], false],
  ])(
    "shows actual usage only if every running task is measured: %s (tasks %j, measured %j, shown: %s)",
    async (_what, all, measured, isSaid) => {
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
      expect(pageText().includes("tasks use")).toBe(isSaid);
    },
  );
});

describe("a search", () => {
  const tasks = [task("a.1", { name: "First", slave_id: "S1" }), task("b_c.2", { slave_id: "S2" })];
  const state = {
    slaves: [agent("S1", { hostname: "One" }), agent("S2", { hostname: "two", active: false })],
    frameworks: [
      framework("F1", { name: "Alpha", tasks: tasks.slice(0, 1) }),
      framework("F2", { name: "beta", tasks: tasks.slice(1) }),
    ],
  };
  const roles = ["Gold", "iron"].map((name) => ({ name, weight: 1, frameworks: [] }));

  test.each([
    ["agents", ["one", "s1", "active", "first"], "One"],
    ["tasks", ["a.1", "first", "alpha", "one"], "a.1 First (Alpha)"],
    ["frameworks", ["alpha", "lph", "f1"], "Alpha"],
    ["roles", ["gold", "go", "ol", "ld"], "Gold"],
  ])("searching the %s tab for any of the words %j finds only %s", async (tab, words, found) => {
    const resources = { cpus: 0, mem: 0, disk: 0 };
    await showCluster(tab, state, {
      "/ui/mesos/roles": { roles: roles.map((role) => ({ ...role, resources })) },
    });
    for (const word of words) {
      await rerender(h(ClusterPage, { route: routeOf(`#/cluster/${tab}?search=${word}`), marathon: "" }));
      expect(texts("td:first-child"), word).toEqual([found]);
    }
  });
});

test("up to ten absent agents are named, separately for lost and not yet reconnected ones", async () => {
  const lost = Array.from({ length: 11 }, (_, index) => agent(`L${index}`));
  await showCluster("masters", { lost_slaves: lost, unreachable_slaves: 12, recovered_slaves: [agent("R")] });
  expect(texts("main > .bar:first-child > :not(.quiet)")).toEqual([
    ...["Cluster", "12 agents lost", ...lost.slice(0, 10).map(({ hostname }) => hostname)],
    ...["1 agent not yet reconnected", "slave-R"],
  ]);
  expect(queryAll("#search")[0]?.hidden).toBe(true);
});

test("standby masters are named, and each chart shows its own metric", async () => {
  const masters = [
    { host: "a", leads: true },
    { host: "b", hostname: "m2", leads: false },
    { host: "c", leads: false },
  ];
  const points = [1_000, 0].map((ms) => ({ at: now - ms, cpus: 1, mem: 2, tasks: 3 }));
  await showCluster(
    "agents",
    { slaves: [agent("S1", { active: false })] },
    { "/ui/mesos/masters": { masters }, "/ui/mesos/usage": { points } },
  );
  expect(pageText()).toContain(", standby: m2, c, version");
  expect(pageText()).toContain("0 unreserved, 4 drained or disconnected");
  expect(texts("svg title").map((label) => label.split("peak ")[1])).toEqual(["1", "2 MB", "3"]);
});

test("a framework's row shows its own numbers, and Marathon is recognized case-insensitively", async () => {
  const fields = {
    name: "My Marathon",
    tasks: [task("a"), task("b")],
    used_resources: { cpus: 3, mem: 4, disk: 5 },
  };
  await showCluster("frameworks", {
    frameworks: [framework("F1", fields), framework("F2", { name: "b", webui_url: "shttp://a" })],
  });
  expect(rowsOf("Frameworks")[0]).toEqual(["My Marathon", "F1", "", "2", "3", "4 MB", "connected"]);
  expect(queryAll("td a").map((link) => link.getAttribute("href"))).toEqual([
    "#/apps",
    "#/cluster/tasks?search=F1",
    "#/cluster/tasks?search=F2",
  ]);
});

test("the agent map appears only with eight or more agents, and each bar links to its agent", async () => {
  const half = { resources: { cpus: 0.5, mem: 8, disk: 0 }, used_resources: { cpus: 0.25, mem: 1, disk: 0 } };
  const agents = Array.from({ length: 8 }, (_, index) => agent(`S${index}`, half));
  const map = (some: typeof agents) => h(AgentMap, { agents: some, found: new Set(some), tasks: new Map() });
  await show(map(agents.slice(1)));
  expect(queryAll(".map")).toEqual([]);
  await rerender(map(agents));
  const [bar] = queryAll(".map a");
  expect([bar?.getAttribute("href"), bar?.title, queryAll(".map i")[0]?.style.height]).toEqual([
    "#/agent/S0",
    "slave-S0, active: 0.25 of 0.5 CPUs, 1 MB of 8 MB reserved, 0 tasks",
    "50%",
  ]);
});

test("the masters tab also matches a master to a ZooKeeper host by address, and clears its rows when requests fail", async () => {
  const answers: Record<string, unknown> = {
    "/ui/mesos/masters": { masters: [{ hostname: "m1", host: "10.0.0.1", port: 5050, leads: true }] },
    "/n/v2/leader": { leader: "m1:8080" },
    "/ui/mesos/zookeeper": { servers: [{ server: "10.0.0.1:2181" }, { server: "10.0.0.2:2181" }] },
  };
  await show(h(MastersTab, { marathon: "/n" }), answers);
  expect(rowsOf("Masters").map(([name]) => name)).toEqual(["m1", "10.0.0.2"]);
  for (const path of Object.keys(answers)) answers[path] = new ErrorResponse(503, { message: path });
  await advanceTime(5_000);
  expect([texts("[role=alert], .empty"), rowsOf("Marathons"), rowsOf("ZooKeeper")]).toEqual([
    ["/ui/mesos/masters", "/n/v2/leader"],
    [],
    [],
  ]);
});

test("the masters tab shows each master's address and version, and only the leading Marathon if Marathon reports no standbys", async () => {
  await show(h(MastersTab, { marathon: "/m" }), {
    "/ui/mesos/masters": { masters: [{ host: "fd00::1", port: 5050, version: "1.2", leads: true }] },
    "/m/v2/leader": { leader: "fd00::1:8080" },
    "/ui/mesos/zookeeper": {
      servers: [{ server: "fd00::1:2181", connections: 2 }, { server: "b:2181" }, { server: "b:2182" }],
    },
  });
  expect([columnsOf("Masters"), rowsOf("Masters"), rowsOf("Marathons"), rowsOf("ZooKeeper")[0]]).toEqual([
    ["Master", "State", "Address", "Version"],
    [
      ["fd00::1", "leader", "fd00::1:5050", "1.2"],
      ["b", "down or unreachable", "", ""],
    ],
    [["fd00::1:8080", "leader"]],
    ["fd00::1:2181", "", "", "2"],
  ]);
});

test("an agent's page lists tasks of completed executors and frameworks, and keeps them while the agent is unreachable", async () => {
  const executor = (id: string) => ({ tasks: [], completed_tasks: [task(id)] });
  const answers: Record<string, unknown> = {
    "/ui/mesos/agents/S7/state": {
      ...agent("S7"),
      frameworks: [
        {
          name: "F",
          executors: [{ ...executor("a"), tasks: [task("x")] }],
          completed_executors: [executor("b")],
        },
      ],
      completed_frameworks: [{ name: "G", executors: [], completed_executors: [executor("c")] }],
    },
  };
  await show(h(AgentPage, { route: routeOf("#/agent/S7?search=WEB"), id: "S7" }), answers);
  answers["/ui/mesos/agents/S7/state"] = new ErrorResponse(502, { message: "Silent" });
  await advanceTime(3_000);
  expect([
    texts("[role=alert]"),
    queryAll("td a").map(({ textContent, title }) => `${textContent}: ${title}`),
  ]).toEqual([
    ["Silent"],
    ["x: web (framework F)", "c: web (framework G)", "b: web (framework F)", "a: web (framework F)"],
  ]);
});

describe("an agent that has not reconnected yet", () => {
  const open = (more = {}) =>
    show(h(AgentActions, { id: "S8", marathon: "", isAway: true }), {
      "/ui/mesos/slaves": { slaves: [], recovered_slaves: [agent("S8", { deactivated: true })] },
      "/v2/tasks": { tasks: [{ id: "a", slaveId: "S8" }] },
      ...more,
    });

  test("links to its tasks, and explains what marking it gone does", async () => {
    await open();
    await clickOn("Mark gone");
    expect([await linkOf("View tasks"), texts("dialog p")]).toEqual([
      "#/cluster/tasks?search=slave-S8",
      [expect.stringContaining("Its tasks are considered stopped")],
    ]);
  });

  test.each([
    [["Drain again", "Drain agent"], "/ui/mesos/agents/S8/deactivate", 1],
    [["Drain again", "Drain agent"], "/v2/tasks/delete", 2],
    [["Reactivate"], "/v2/tasks/keep", 2],
  ])(
    "clicking %j shows an error if the request to %s is rejected (requests sent: %i)",
    async (buttons, path, count) => {
      const { changes } = await open({ [`POST ${path}`]: new ErrorResponse(403, { message: "No" }) });
      for (const name of buttons) await clickOn(name);
      expect([texts("#problem p"), changes.length]).toEqual([["No"], count]);
    },
  );
});

test("the roles tab shows each quota with its use and state", async () => {
  const resources = { cpus: 1, mem: 1024, disk: 0, gpus: 2 };
  const quota = {
    guarantee: { cpus: 3, mem: 4096 },
    limit: { gpus: 2 },
    consumed: resources,
    headroom: { cpus: 2, mem: 1024 },
  };
  await showCluster(
    "roles",
    {},
    { "/ui/mesos/roles": { roles: [{ name: "ml", weight: 1, frameworks: [], resources, quota }] } },
  );
  expect(rowsOf("Quotas")).toEqual([
    ["ml", "CPUs", "1", "3", "none", "2 held back"],
    ["ml", "Memory", "1 GB", "4 GB", "none", "2 GB short of the guarantee"],
    ["ml", "gpus", "2", "none", "2", "at the limit"],
  ]);
});

test("an agent's page counts a custom executor's resources once, and links the executor's tasks to its sandbox", async () => {
  const [running, queued] = ["0", "1"].map((id) => task(id, { name: "count", executor_id: "worker" }));
  const resources = { cpus: 3, mem: 512, disk: 0 };
  const executors = [
    {
      id: "worker",
      type: "CUSTOM",
      resources,
      tasks: [running],
      queued_tasks: [queued],
      completed_tasks: [],
    },
  ];
  const frameworks = [{ id: "F1", name: "primes", executors, completed_executors: [] }];
  await show(h(AgentPage, { route: routeOf("#/self"), id: "self" }), {
    "/ui/mesos/agents/self/state": { ...agent("S1"), frameworks, completed_frameworks: [] },
  });
  expect(texts(".usage dd")[0]).toBe("3 of 4 reserved");
  expect(rowsOf("Tasks").map(([name]) => name)).toEqual(["0 count (primes)", "1 count (primes)"]);
  for (const name of ["0", "worker"]) expect(await linkOf(name)).toBe("#/files/S1/F1/worker?file=stdout");
});
