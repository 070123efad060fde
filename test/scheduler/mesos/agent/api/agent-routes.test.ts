/** The agent's operator API and the paths of its files API, on an agent with a running, an ended and a completed task. */
import { expect, test, vi } from "vitest";
import { consoleRoutes } from "../../../../../src/scheduler/console-routes/console-routes.ts";
import { mesosRoutes } from "../../../../../src/scheduler/console-routes/mesos-routes.ts";
import type { HttpRequest } from "../../../../../src/scheduler/http/request.ts";
import {
  type AgentRouteOptions,
  agentRoutes,
} from "../../../../../src/scheduler/mesos/agent/api/agent-routes.ts";
import { agentConsoleRoutes } from "../../../../../src/scheduler/mesos/agent/api/console-routes.ts";
import { masterInfo } from "../../../../../src/scheduler/mesos/protocol/master-info.ts";
import { parseResources } from "../../../../../src/scheduler/mesos/protocol/resources.ts";
import { filesRoutes } from "../../../../../src/scheduler/mesos/shared/files-api.ts";
import { AgentHarness } from "../agent-harness.ts";

vi.mock("../../../../../src/scheduler/console-routes/mesos-routes.ts", { spy: true });
vi.mock("../../../../../src/scheduler/console-routes/console-routes.ts", { spy: true });

vi.mock("../../../../../src/scheduler/mesos/shared/files-api.ts", () => ({ filesRoutes: vi.fn(() => []) }));

function agentWith(names: readonly string[]) {
  const desk = new AgentHarness();
  desk.link();
  for (const name of names) {
    desk.launch(name, "x", { resources: parseResources("cpus:1;mem:2").toWire() });
    desk.started(name);
    if (name !== "runs") desk.ended(name, { exitCode: 0 });
  }
  desk.acknowledgeAll("over");
  const shown = {
    hostname: "s1",
    pid: "slave(1)@s1:5052",
    resources: parseResources("cpus:4"),
    attributes: [],
  };
  const around = { daemon: () => desk, shown: () => shown, flags: {}, workDir: "/w", logFile: "/log" };
  return agentRoutes(around as unknown as AgentRouteOptions);
}
const routes = agentWith(["runs", "ended", "over"]);
const attached = vi.mocked(filesRoutes).mock.lastCall?.[0];

async function callRoute(text: string, path = "/api/v1", of = routes) {
  const request = {
    method: "POST",
    accepts: () => true,
    query: new URLSearchParams(),
    header: () => "application/json",
    text: async () => text,
    json: async () => JSON.parse(text),
  };
  const answer = await of.find((route) => route.path === path)?.handle(request as unknown as HttpRequest);
  return {
    status: answer?.status,
    json: answer?.body && "json" in answer.body ? answer.body.json : undefined,
  };
}
const named = (value: string) => [{ task_id: { value }, framework_id: { value: "F" } }];
const tasks = {
  launched_tasks: named("runs"),
  terminated_tasks: named("ended"),
  completed_tasks: named("over"),
};
const framework = [{ framework_info: { name: "f", id: { value: "F" } } }];
const frameworks = { frameworks: framework, completed_frameworks: [] };
const limits = { cpus_limit: 1, mem_limit_bytes: 2 * 1024 * 1024 };

test.each<[string, object]>([
  [
    "GET_AGENT",
    { agent_info: { id: { value: "A" }, hostname: "s1", port: 5052, resources: [{ name: "cpus" }] } },
  ],
  ["GET_TASKS", tasks],
  ["GET_FRAMEWORKS", frameworks],
  ["GET_EXECUTORS", { executors: [] }],
  ["GET_STATE", { get_tasks: tasks, get_frameworks: frameworks, get_executors: { executors: [] } }],
  [
    "GET_CONTAINERS",
    {
      containers: [
        { framework_id: { value: "F" }, executor_id: { value: "runs" }, resource_statistics: limits },
      ],
    },
  ],
  ["GET_HEALTH", { healthy: true }],
  [
    "GET_VERSION",
    { version_info: { build_user: "provision", version: expect.stringMatching(/^1\.\d+\.\d+$/) } },
  ],
])("the operator API answers %s", async (type, wanted) => {
  expect(await callRoute(JSON.stringify({ type }))).toMatchObject({
    status: 200,
    json: { type, [type.toLowerCase()]: wanted },
  });
});

test("the operator API returns the attributes, flags and metrics of an agent and the details of its task", async () => {
  const desk = new AgentHarness();
  desk.link();
  const said = {
    name: "n",
    labels: { labels: [{ key: "k" }] },
    discovery: { visibility: "CLUSTER" },
    container: { type: "MESOS" },
  } as const;
  desk.launch("t", "x", { ...said, labels: { labels: [{ key: "k" }] } });
  const containerStatus = { executor_pid: 8 };
  desk.happen({ is: "started", ...desk.container("t"), containerStatus });
  const attributes = [{ name: "rack" }];
  const shown = { pid: "slave(1)@fd00::1:7", resources: parseResources("cpus:4"), attributes };
  const [flags, cgroups] = [{ a: "b" }, { usage: () => ({ mem_rss_bytes: 5 }) }];
  const tls = { hosts: "certificate" };
  const around = { daemon: () => desk, shown: () => shown, flags, cgroups, tls, workDir: "/w" };
  const own = agentRoutes(around as unknown as AgentRouteOptions);
  const none = { executors: [], completed_executors: [] };
  const container = {
    executor_name: "Command Executor (Task: t) (Command: sh -c 'x')",
    container_id: { value: desk.container("t").containerId },
    container_status: containerStatus,
    resource_statistics: { mem_rss_bytes: 5 },
  };
  for (const [name, wanted] of Object.entries({
    get_agent: { agent_info: { port: 7, attributes } },
    get_tasks: { pending_tasks: [], queued_tasks: [], launched_tasks: [said] },
    get_containers: { containers: [container] },
    get_executors: none,
    get_flags: { flags: [{ name: "a", value: "b" }] },
    get_metrics: { metrics: expect.arrayContaining([{ name: "slave/cpus_total", value: 4 }]) },
  }))
    expect(
      (await callRoute(JSON.stringify({ type: name.toUpperCase() }), "/api/v1", own)).json,
    ).toMatchObject({
      [name]: wanted,
    });
  const statistics = expect.objectContaining({ mem_rss_bytes: 5 });
  const listed = {
    executor_id: "t",
    executor_name: container.executor_name,
    framework_id: "F",
    source: "t",
    statistics,
  };
  expect((await callRoute("", "/monitor/statistics", own)).json).toEqual([listed]);
  expect((await callRoute("", "/containers", own)).json).toEqual([
    { ...listed, container_id: container.container_id.value, status: containerStatus },
  ]);
  expect(vi.mocked(mesosRoutes).mock.lastCall?.[0].tls).toBe(tls);
});

test("the agent's console queries the leading master and this agent, but no other agent", () => {
  const daemon = {
    master: masterInfo({ id: "M", hostname: "m", ip: "10.0.0.1", port: 5 }),
    state: { agentId: "A" },
  };
  const own = { host: "10.0.0.2", port: 6 };
  agentConsoleRoutes(
    () => daemon as never,
    () => own,
    undefined,
  );
  const around = vi.mocked(mesosRoutes).mock.lastCall?.[0];
  expect([around?.self(), around?.master(), ...["self", "A", "A2"].map((id) => around?.agent?.(id))]).toEqual(
    ["10.0.0.2:6", { host: "10.0.0.1", port: 5 }, own, own, undefined],
  );
  expect(consoleRoutes).toHaveBeenLastCalledWith("agent", "/");
});

test("a framework whose tasks have all completed is listed as completed, and unknown calls are rejected", async () => {
  expect(
    (await callRoute('{"type": "GET_FRAMEWORKS"}', "/slave(1)/api/v1", agentWith(["over"]))).json,
  ).toMatchObject({
    get_frameworks: { frameworks: [], completed_frameworks: framework },
  });
  expect([(await callRoute('{"type": "X"}')).status, (await callRoute("{}")).status]).toEqual([501, 400]);
  expect((await callRoute("", "/monitor/statistics.json")).json).toMatchObject([
    { source: "runs", statistics: limits },
  ]);
});

const old = "/slaves/A/frameworks/F/executors/t/runs/r";
test.each([
  ["/slave/log", "/log"],
  ["/frameworks/F/executors/runs/runs/latest", "/sandbox/runs"],
  ["/frameworks/F/executors/over/runs/latest", "/sandbox/over"],
  ["/frameworks/G/executors/runs/runs/latest", "/w/slaves/A/frameworks/G/executors/runs/runs/latest"],
  [`/w${old}`, `/w${old}`],
  [`/elsewhere${old}`, undefined],
  ["/w/slaves/A", undefined],
  [`/w${old.replace("slaves", "slaves2")}`, undefined],
  ["/slave/log.1", undefined],
  ["/w/slaves/A/frameworks/F/below/executors/t/runs/r", undefined],
])("the files API maps the path %s to %s", (path, wanted) => expect(attached?.(path)).toBe(wanted));

async function handleRequest(path: string, request: object) {
  return await routes.find((route) => route.path === path)?.handle(request as HttpRequest);
}

test.each([
  ["GET", "application/json", 405],
  ["POST", undefined, 400],
  ["POST", "application/xml", 415],
  ["POST", "Application/JSON; charset=utf-8", 200],
])(
  "the operator API accepts only POST requests with a JSON content type (method: %s, content type: %s, status: %d)",
  async (method, type, status) => {
    const request = {
      method,
      accepts: () => true,
      query: new URLSearchParams(),
      header: () => type,
      text: async () => '{"type": "GET_HEALTH"}',
    };
    expect(await handleRequest("/api/v1", request)).toMatchObject({ status });
  },
);

test.each([
  [[], 200],
  [["level"], 501],
  [["duration"], 501],
])("the log level can be read but not changed: the parameters %j get status %d", async (names, status) => {
  const query = new Map(names.map((name) => [name, "1"]));
  expect(await handleRequest("/logging/toggle", { query })).toMatchObject({ status });
});

test("runs/latest resolves to the sandbox of the agent's current task", () => {
  const desk = new AgentHarness();
  desk.link();
  desk.launch("t");
  const tasks = new Map(
    [...desk.state.tasks].map(([key, task]) => [key, { ...task, directory: `/w${old}` }]),
  );
  agentRoutes({
    daemon: () => ({ state: { ...desk.state, tasks } }),
    workDir: "/w",
  } as unknown as AgentRouteOptions);
  const leadsTo = vi.mocked(filesRoutes).mock.lastCall?.[0];
  expect(leadsTo?.(`/w${old.replace(/r$/, "latest")}`)).toBe(`/w${old}`);
});

const long = "/w/slaves/A1/frameworks/F1/executors/t1/runs/r1";
test.each([
  [long, long],
  [`${long}/below`, undefined],
  [`/other${long}`, undefined],
  ["/x/frameworks/F/executors/runs/runs/latest", undefined],
  ["/frameworks/F/executors/runs/runs/latest/below", undefined],
])("the files API maps only a sandbox's exact path: %s maps to %s", (path, wanted) =>
  expect(attached?.(path)).toBe(wanted),
);

test("runs/latest resolves to a completed task's sandbox, but not under another agent's id", () => {
  const state = {
    tasks: new Map(),
    executors: new Map(),
    completed: new Map([["F1\0t1", { directory: long, info: {} }]]),
  };
  agentRoutes({ daemon: () => ({ state }), workDir: "/w" } as unknown as AgentRouteOptions);
  const latest = "/frameworks/F1/executors/t1/runs/latest";
  const paths = [latest, `/w/slaves/A1${latest}`, `/w/slaves/A2${latest}`];
  expect(paths.map((path) => vi.mocked(filesRoutes).mock.lastCall?.[0](path))).toEqual([
    long,
    long,
    paths[2],
  ]);
});

test.each(["/state", "/containers", "/monitor/statistics"])(
  "%s is also served with a .json suffix and under /slave(1)",
  async (path) => {
    for (const each of [path, `${path}.json`, `/slave(1)${path}`])
      expect((await callRoute("", each)).status).toBe(200);
  },
);

test("GET_TASKS returns full task details, and invalid JSON gets 400 even with spaces in the content type", async () => {
  expect((await callRoute('{"type": "GET_TASKS"}')).json).toMatchObject({
    get_tasks: {
      launched_tasks: [
        {
          name: "runs",
          state: "TASK_RUNNING",
          agent_id: { value: "A" },
          resources: [{ name: "cpus" }, { name: "mem" }],
          statuses: [{ state: "TASK_STARTING" }, { state: "TASK_RUNNING" }],
        },
      ],
    },
  });
  const request = {
    method: "POST",
    accepts: () => true,
    query: new URLSearchParams(),
    header: () => "application/json ; a=b",
    text: async () => "{",
  };
  expect(await handleRequest("/api/v1", request)).toMatchObject({ status: 400 });
});
