// @vitest-environment happy-dom
/** The pages for the cluster's hosts, tasks and frameworks, and for one agent. */
import { describe, expect, test } from "vitest";
import {
  ago,
  click,
  ErrorResponse,
  eventually,
  fill,
  findControl,
  linkOf,
  now,
  pageText,
  rowsOf,
  visit,
  waitForNoText,
  waitForRows,
  waitForText,
} from "../page-driver.ts";
import { agent, framework, task } from "../response-builders.ts";

const gigabyte = 1024;
const agents = [
  agent("S10", { active: false }),
  agent("S2", {
    attributes: { rack: "a", disk: "ssd" },
    used_resources: { cpus: 1, mem: gigabyte, disk: 0 },
    offered_resources: { cpus: 2, mem: 0, disk: 512 },
  }),
  agent("S1", { deactivated: true }),
];
const marathon = framework("F1", {
  role: "*",
  used_resources: { cpus: 1, mem: gigabyte, disk: 0 },
  tasks: [task("web.1", { slave_id: "S2" })],
  unreachable_tasks: [task("web.2", { slave_id: "S9", state: "TASK_UNREACHABLE" })],
  completed_tasks: [
    task("web.old", { slave_id: "S2", state: "TASK_FINISHED" }),
    task("web.new", { slave_id: "S2", state: "TASK_FAILED" }),
  ],
});
const others = framework("F2", {
  name: "Chronos",
  webui_url: "http://master1/chronos",
  active: false,
  roles: ["a", "b"],
});
const state = {
  hostname: "master1",
  cluster: "Attic",
  version: "1.2",
  elected_time: now / 1000 - 240,
  unreachable_slaves: 1,
  slaves: agents,
  frameworks: [marathon, others],
  completed_frameworks: [framework("F0", { completed_tasks: [task("gone.1", { state: "TASK_KILLED" })] })],
};
const points = [
  { at: now - 300_000, cpus: 1, mem: 0, tasks: 1 },
  { at: now - 60_000, cpus: 3, mem: 0, tasks: 5 },
  { at: now, cpus: 2, mem: 0, tasks: 1 },
];
const masters = [
  { hostname: "master1", host: "10.0.0.1", port: 5050, leads: true },
  { host: "10.0.0.2", port: 5050, leads: false },
];
const answers = {
  "/ui/mesos/state": state,
  "/ui/mesos/masters": { masters },
  "/ui/mesos/usage": { points },
  "/ui/hosts": { master1: "fd00::1" },
};
const visitCluster = (more: object = {}, at = "") =>
  visit({ server: "master", at, answers: { ...answers, ...more } });

describe("the cluster page", () => {
  test("says when its charts start, until the leader has an hour of data", async () => {
    await visitCluster();
    await waitForText("Charts start when master1 became leader.");
    const hour = [now - 3_600_000, now].map((at) => ({ at, cpus: 1, mem: 1, tasks: 1 }));
    await visitCluster({ "/ui/mesos/usage": { points: hour } });
    await waitForNoText("Charts start");
  });

  test("shows the leader, the standbys, and the total, reserved and offered resources", async () => {
    await visitCluster();
    await waitForText("Atticleader master1 for 4 min, standby: 10.0.0.2, version 1.21 agent lost");
    await waitForText("CPUs 121 reserved, 2 offered, 1 unreserved, 8 drained or disconnected");
    const charts = [...document.querySelectorAll("svg")].map((chart) => chart.getAttribute("aria-label"));
    expect(charts).toEqual([
      "CPUs reserved in the last 5 min: from 1 to 2, peak 3",
      "Memory reserved in the last 5 min: from 0 MB to 0 MB, peak 0 MB",
      "Tasks in the last 5 min: from 1 to 1, peak 5",
    ]);
    // The chart is ten minutes wide, with the newest point at the right edge, and its height is all CPUs.
    expect(document.querySelector("svg path")?.getAttribute("d")).toBe(
      "M300000 100L300000 91.7L540000 75.0L600000 83.3L600000 100Z",
    );
  });

  test("shows a deactivated agent as draining while it still runs tasks", async () => {
    const busy = agent("S1", { deactivated: true, used_resources: { cpus: 1, mem: 0, disk: 0 } });
    await visitCluster({ "/ui/mesos/state": { ...state, slaves: [busy] } });
    await waitForText("slave-S1draining");
  });

  test("sorts agents in natural order, and finds them by attribute or task", async () => {
    await visitCluster();
    const second = ["slave-S2", "active", "1 of 4", "1 GB of 4 GB", "0 MB of 10 GB", "rack:a disk:ssd"];
    const idle = ["0 of 4", "0 MB of 4 GB", "0 MB of 10 GB", ""];
    await waitForRows("Agents", [
      ["slave-S1", "drained", ...idle],
      second,
      ["slave-S10", "disconnected", ...idle],
    ]);
    expect(await linkOf("slave-S2")).toBe("#/agent/S2");
    await fill("Search agents", "RACK:A");
    await waitForRows("Agents", [second]);
    await fill("Search agents", "web");
    await waitForRows("Agents", [second]);
    await fill("Search agents", "nowhere");
    await waitForText("No matching agents.");
  });

  test("draws a map for many agents, with each bar as high as its reserved CPU or memory", async () => {
    const many = Array.from({ length: 8 }, (_, index) =>
      agent(`S${index}`, { used_resources: { cpus: index, mem: index === 1 ? 3_072 : 0, disk: 0 } }),
    );
    await visitCluster(
      { "/ui/mesos/state": { ...state, slaves: many, frameworks: [marathon] } },
      "#/cluster/agents?search=S2",
    );
    await eventually(() => expect(document.querySelectorAll(".map a")).toHaveLength(8));
    const bars = [...document.querySelectorAll<HTMLElement>(".map a")];
    expect(bars[2]?.title).toBe("slave-S2, active: 2 of 4 CPUs, 0 MB of 4 GB reserved, 1 task");
    expect(bars.map((bar) => bar.className)).toEqual(many.map(({ id }) => (id === "S2" ? "good" : "faint")));
    expect(bars.map((bar) => bar.querySelector("i")?.style.height)).toEqual([
      "0%",
      "75%",
      "50%",
      "75%",
      "100%",
      "100%",
      "100%",
      "100%",
    ]);
  });

  test("lists active tasks, including those on lost agents, separately from completed ones", async () => {
    await visitCluster({}, "#/cluster/tasks");
    await waitForRows("Tasks", [
      ["web.1", "running", "slave-S2", "0.5", "64 MB", "1 min"],
      ["web.2", "unreachable", "gone", "0.5", "64 MB", "1 min"],
    ]);
    expect(await linkOf("web.1")).toBe("#/files/S2/F1/web.1?file=stdout");
    await fill("Search tasks", "unreach");
    await eventually(() => expect(rowsOf("Tasks").map(([id]) => id)).toEqual(["web.2"]));
    await fill("Search tasks", "");
    location.hash = (await linkOf("completed")) ?? "";
    await eventually(() =>
      expect(rowsOf("Completed tasks").map(([id]) => id)).toEqual(["gone.1", "web.new", "web.old"]),
    );
  });

  test("finds tasks and agents by the id of an app", async () => {
    const tasks = [task("shop_web.1", { name: "web.shop", slave_id: "S2" }), task("web.1")];
    const frameworks = [framework("F1", { tasks })];
    await visitCluster({ "/ui/mesos/state": { ...state, frameworks } }, "#/cluster/tasks?search=/shop/web");
    await eventually(() => expect(rowsOf("Tasks").map(([id]) => id)).toEqual(["shop_web.1"]));
    location.hash = (await linkOf("agents")) ?? "";
    await eventually(() => expect(rowsOf("Agents").map(([name]) => name)).toEqual(["slave-S2"]));
  });

  test("lists roles with their frameworks and allocated resources", async () => {
    const roles = [{ name: "*", weight: 2, frameworks: ["F1", "F9"], resources: marathon.used_resources }];
    await visitCluster({ "/ui/mesos/roles": { roles } }, "#/cluster/roles");
    await waitForRows("Roles", [["*", "marathon, F9", "2", "1", "1 GB", "0 MB"]]);
  });

  test("lists masters and ZooKeeper servers, and still lists the ZooKeeper servers when Mesos has no leader", async () => {
    const servers = [
      { server: "master1:2181", mode: "leader", nodes: 1_200, connections: 3 },
      { server: "master2:2181", trouble: "no answer within 2 s" },
    ];
    const shown = [
      ["master1:2181", "leader", "1,200", "3"],
      ["master2:2181", "no answer within 2 s", "", ""],
    ];
    await visitCluster({ "/ui/mesos/zookeeper": { servers } }, "#/cluster/masters");
    await waitForRows("Masters", [
      ["master1", "leader", "10.0.0.1:5050", ""],
      ["10.0.0.2", "standby", "10.0.0.2:5050", ""],
    ]);
    await waitForRows("ZooKeeper", shown);
    const nobody = new ErrorResponse(503, { message: "Mesos has no leading master" });
    await visitCluster({ "/ui/mesos/zookeeper": { servers }, "/ui/mesos/state": nobody });
    await waitForText("Mesos has no leading master");
    await waitForRows("ZooKeeper", shown);
  });

  test("lists Marathons, and shows a ZooKeeper host without a master or Marathon as down", async () => {
    const servers = ["master1", "10.0.0.2", "master3"].map((host) => ({ server: `${host}:2181` }));
    const marathons = { leader: "master3:8080", contenders: ["master3:8080", "master1:8080"] };
    const more = { "/ui/mesos/zookeeper": { servers }, "/ui/marathon/v2/leader": marathons };
    await visitCluster(more, "#/cluster/masters");
    await waitForRows("Masters", [
      ["master1", "leader", "10.0.0.1:5050", ""],
      ["10.0.0.2", "standby", "10.0.0.2:5050", ""],
      ["master3", "down or unreachable", "", ""],
    ]);
    await waitForRows("Marathons", [
      ["master3:8080", "leader"],
      ["master1:8080", "standby"],
      ["10.0.0.2", "down or unreachable"],
    ]);
  });

  test("lists frameworks with links to their own pages", async () => {
    await visitCluster({}, "#/cluster/frameworks");
    await waitForRows("Frameworks", [
      ["marathon", "F1", "*", "1", "1", "1 GB", "connected"],
      ["Chronos", "F2", "a, b", "0", "0", "0 MB", "disconnected"],
    ]);
    expect(await linkOf("marathon")).toBe("#/apps");
    await eventually(async () => expect(await linkOf("Chronos")).toBe("http://[fd00::1]:80/chronos"));
    await fill("Search frameworks", "x");
    await waitForText("None.");
  });
});

describe("an agent", () => {
  const executor = {
    tasks: [task("web.1", { resources: { cpus: 1, mem: 512, disk: 0 } })],
    completed_tasks: [task("web.old", { state: "TASK_FINISHED" }), task("web.new", { state: "TASK_FAILED" })],
  };
  const own = {
    id: "S1",
    hostname: "slave1",
    master_hostname: "master1",
    version: "1.2",
    resources: { cpus: 4, mem: 4096, disk: 10_240 },
    frameworks: [{ name: "marathon", executors: [executor], completed_executors: [] }],
    completed_frameworks: [],
  };
  const measured = { timestamp: 1, mem_rss_bytes: 100 * 1024 * 1024 };
  const ofAgent = {
    "/ui/mesos/agents/S1/state": own,
    "/ui/mesos/agents/S1/monitor/statistics": [{ executor_id: "web.1", statistics: measured }],
    "/ui/mesos/slaves": { slaves: [agent("S1", { hostname: "slave1" })] },
    "/ui/marathon/v2/tasks": {
      tasks: [
        { id: "web.1", slaveId: "S1" },
        { id: "web.9", slaveId: "S9" },
      ],
    },
  };

  test("shows reserved resources and actual resource usage, and completed tasks newest first", async () => {
    await visitCluster(ofAgent, "#/agent/S1");
    await waitForText("master master1, version 1.2");
    await waitForText("CPUs1 of 4 reservedMemory");
    await waitForText("Memory512 MB of 4 GB reserved, tasks use 100 MBDisk0 MB of 10 GB reserved");
    await eventually(() =>
      expect(rowsOf("Completed tasks").map(([id]) => id)).toEqual(["web.new", "web.old"]),
    );
    await fill("Search tasks", "OLD");
    await eventually(() => expect(rowsOf("Completed tasks").map(([id]) => id)).toEqual(["web.old"]));
    await waitForText("No matching tasks.");
  });

  test("is drained by deactivating it and then replacing its instances elsewhere", async () => {
    const { changes } = await visitCluster(ofAgent, "#/agent/S1");
    await click("Drain");
    await waitForText("Drain slave1?");
    await waitForText("minimumHealthCapacity is below 1");
    expect(changes).toEqual([]);
    await click("Drain agent");
    await eventually(() =>
      expect(changes).toEqual([
        "POST /ui/mesos/agents/S1/deactivate",
        'POST /ui/marathon/v2/tasks/delete?replace=true {"ids":["web.1"]}',
      ]),
    );
  });

  test("an agent whose instances have not moved can be drained again without being reactivated", async () => {
    const drained = { slaves: [agent("S1", { hostname: "slave1", deactivated: true })] };
    const { changes } = await visitCluster({ ...ofAgent, "/ui/mesos/slaves": drained }, "#/agent/S1");
    await click("Drain again");
    await click("Drain agent");
    await eventually(() => expect(changes.at(-1)).toContain('delete?replace=true {"ids":["web.1"]}'));
  });

  test("a drained agent can be reactivated, and is marked gone only after a confirmation", async () => {
    const drained = { slaves: [agent("S1", { hostname: "slave1", deactivated: true })] };
    const { changes } = await visitCluster({ ...ofAgent, "/ui/mesos/slaves": drained }, "#/agent/S1");
    await click("Reactivate");
    await eventually(() => expect(changes).toHaveLength(2));
    await click("Mark gone");
    await waitForText("Mark slave1 as permanently gone?");
    await click("Cancel");
    await waitForNoText("Mark slave1 as permanently gone?");
    await click("Mark gone");
    await click("Mark agent gone");
    await eventually(() =>
      expect(changes).toEqual([
        'POST /ui/marathon/v2/tasks/keep {"ids":["web.1"]}',
        "POST /ui/mesos/agents/S1/reactivate",
        "POST /ui/mesos/agents/S1/gone",
      ]),
    );
  });

  test("a lost agent can be marked gone", async () => {
    const slaves = { slaves: [], lost_slaves: [agent("S1", { hostname: "slave1", active: false })] };
    const { changes } = await visitCluster({ "/ui/mesos/slaves": slaves }, "#/agent/S1");
    await waitForText("slave1disconnected");
    await click("Mark gone");
    await click("Mark agent gone");
    await eventually(() => expect(changes).toEqual(["POST /ui/mesos/agents/S1/gone"]));
  });

  test("an agent that does not respond can still be marked gone", async () => {
    await visitCluster({ "/ui/mesos/slaves": ofAgent["/ui/mesos/slaves"] }, "#/agent/S1");
    await waitForText("slave1activeView tasksView graphsDrainMark gone");
    await waitForText("nothing at /ui/mesos/agents/S1/state");
  });

  test("an agent that the master does not know is shown as not registered", async () => {
    await visitCluster({ "/ui/mesos/slaves": { slaves: [] } }, "#/agent/S1");
    await waitForText("not registered with the master");
  });

  test("an agent that disappears while its page is open no longer shows its tasks", async () => {
    let isThere = true;
    const itself = () => (isThere ? own : undefined);
    await visitCluster({ ...ofAgent, "/ui/mesos/agents/S1/state": itself }, "#/agent/S1");
    await eventually(() => expect(rowsOf("Tasks")).not.toEqual([]));
    isThere = false;
    await click("Mark gone");
    await click("Mark agent gone");
    await waitForText("nothing at /ui/mesos/agents/S1/state");
    expect(rowsOf("Tasks")).toEqual([]);
  });

  test("the page that an agent serves about itself offers no actions", async () => {
    const unregistered = { ...own, id: "", master_hostname: undefined, frameworks: [] };
    await visit({ server: "agent", answers: { ...answers, "/ui/mesos/agents/self/state": unregistered } });
    await waitForText("slave1not registeredno master, version 1.2");
    expect(pageText()).not.toContain("Drain");
    expect((await findControl("This agent")).getAttribute("aria-current")).toBe("page");
  });
});

describe("the files of a task", () => {
  const at = "#/files/S1/F1/web.1?app=%2Fweb&file=stdout";
  const files = [
    { path: "/x/stdout", size: 2048, mtime: now / 1000 - 60, mode: "-rw-r--r--" },
    { path: "/x/data", size: 0, mtime: now / 1000 - 60, mode: "drwxr-xr-x" },
  ];
  const browse = (query: URLSearchParams): object => (query.get("path")?.endsWith("/data") ? [] : files);

  test("include the task's log and can be browsed directory by directory", async () => {
    const log = "\u001b[31mred\u001b[0m words\n";
    const read = (query: URLSearchParams): object =>
      query.get("offset") === "-1" ? { offset: log.length, data: "" } : { offset: 0, data: log };
    await visitCluster(
      { "/ui/mesos/agents/S1/files/browse": browse, "/ui/mesos/agents/S1/files/read": read },
      at,
    );
    await waitForText("red words");
    await waitForRows("Files", [
      ["stdout", "2 kB", "1 min", "Download"],
      ["data/", "", "1 min", ""],
    ]);
    expect(await linkOf("Download")).toBe(
      "/ui/mesos/agents/S1/files/download?path=%2Fframeworks%2FF1%2Fexecutors%2Fweb.1%2Fruns%2Flatest%2Fstdout",
    );
    expect(await linkOf("/web")).toBe("#/app/web");
    expect(((await findControl("Load earlier")) as HTMLButtonElement).disabled).toBe(true);
    location.hash = (await linkOf("data/")) ?? "";
    await waitForText("Files in dataUpNone.");
    location.hash = (await linkOf("Up")) ?? "";
    await eventually(() => expect(rowsOf("Files")).toHaveLength(2));
  });

  test("are read from the end, with earlier content loaded on demand", async () => {
    const text = `first line\n${"x".repeat(70_000)}\nlast line\n`;
    const read = (query: URLSearchParams): object => {
      const [offset, length] = [Number(query.get("offset")), Number(query.get("length"))];
      return offset < 0
        ? { offset: text.length, data: "" }
        : { offset, data: text.slice(offset, offset + length) };
    };
    await visitCluster(
      { "/ui/mesos/agents/S1/files/browse": browse, "/ui/mesos/agents/S1/files/read": read },
      at,
    );
    await waitForText("last line");
    expect(pageText()).not.toContain("first line");
    await click("Load earlier");
    await waitForText("first line");
    expect(((await findControl("Load earlier")) as HTMLButtonElement).disabled).toBe(true);
  });

  test("are followed: new output is appended, a truncated file is reloaded, and errors are shown", async () => {
    let text: string | undefined = "one\n";
    const read = (query: URLSearchParams): object | undefined => {
      const offset = Number(query.get("offset"));
      if (text === undefined) return undefined;
      return offset < 0 ? { offset: text.length, data: "" } : { offset, data: text.slice(offset) };
    };
    await visitCluster(
      { "/ui/mesos/agents/S1/files/browse": browse, "/ui/mesos/agents/S1/files/read": read },
      at,
    );
    const shows = (shown: string) =>
      eventually(() => expect(document.querySelector(".log pre")?.textContent).toBe(shown));
    await shows("one\n");
    text = "one\ntwo\n";
    await shows("one\ntwo\n");
    text = "new\n";
    await shows("new\n");
    text = undefined;
    await waitForText("nothing at /ui/mesos/agents/S1/files/read");
  });

  test("show an error if they are missing, and a note if the log is empty", async () => {
    const read = { offset: 0, data: "" };
    await visitCluster({ "/ui/mesos/agents/S1/files/read": read }, at);
    await waitForText("No output yet.");
    await waitForText("nothing at /ui/mesos/agents/S1/files/browse");
  });
});

test("a relative time carries the exact timestamp", async () => {
  await visitCluster();
  await waitForText("for 4 min");
  expect(document.querySelector("time")?.dateTime).toBe(ago(240));
});
