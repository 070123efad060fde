/** Tests reading instance logs through a Marathon that proxies requests to the agents. */
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import {
  type MarathonClient,
  MarathonRejectedError,
} from "../../../../src/cluster/client/marathon-client.ts";
import {
  lastFailureStderr,
  readInstanceLogs,
} from "../../../../src/cluster/operations/apps/instance-logs.ts";
import type { App } from "../../../../src/console/shared/marathon.ts";

const on = (id: string, slaveId: string) => ({ id, taskId: id, slaveId, host: `host-${slaveId}` });
const away = new ProvisionError({ code: "connection-failed", action: "ask", state: "it is away" });
const version = "2026-01-01T00:00:00.000Z";
const failed = { ...on("web.0", "A"), state: "TASK_FAILED", message: "exit 1", timestamp: version, version };
let cluster: {
  app: App;
  files: Record<string, string>;
  agents: Record<string, 200 | 401 | 403 | 404 | 502 | 503 | "away">;
  leads: boolean;
  isPasswordReplaced?: boolean;
  /** Finished tasks, as the leading master lists them. */
  ended?: readonly object[];
};

function answerOf(url: URL): object | undefined {
  const agent = url.pathname.split("/")[4];
  if (url.pathname.endsWith("/state")) {
    const all = [...(cluster.app.tasks ?? []), failed].filter(({ slaveId }) => slaveId === agent);
    const own = { id: "F", executors: all.map(({ id }) => ({ id, directory: `/x/${id}` })) };
    return { frameworks: [own, { id: "G", executors: [{ id: "web.9", directory: "/other/web.9" }] }] };
  }
  const text = cluster.files[url.searchParams.get("path") ?? ""];
  const offset = Number(url.searchParams.get("offset"));
  if (text === undefined) return undefined;
  return offset < 0 ? { offset: text.length, data: "" } : { offset, data: text.slice(offset) };
}

const marathon = {
  within: () => marathon,
  async ask(path: string) {
    if (!cluster.leads) throw away;
    if (cluster.isPasswordReplaced) throw new MarathonRejectedError("ask", 401, "");
    if (path.startsWith("/v2/history")) return { history: [] };
    if (path.startsWith("/ui/mesos/tasks")) return { tasks: cluster.ended ?? [] };
    return path === "/v2/info" ? { frameworkId: "F" } : { app: structuredClone(cluster.app) };
  },
  async read(path: string) {
    const url = new URL(path, "http://marathon");
    const status = cluster.agents[url.pathname.split("/")[4] ?? ""];
    if (status === "away") throw away;
    if (status === 401 || status === 404 || status === 502 || status === 503)
      return { status, bytes: Buffer.alloc(0) };
    if (status === 403 && path.endsWith("/state")) return { status, bytes: Buffer.alloc(0) };
    const answer = answerOf(url);
    return { status: answer === undefined ? 404 : 200, bytes: Buffer.from(JSON.stringify(answer ?? {})) };
  },
} as unknown as MarathonClient;

const appWith = (tasks: readonly object[], more: object = {}) =>
  ({
    id: "/web",
    instances: 3,
    tasksRunning: 0,
    version,
    versionInfo: { lastConfigChangeAt: version },
    tasks,
    ...more,
  }) as unknown as App;

function read(follow: boolean) {
  const seen: string[] = [];
  const stop = new AbortController();
  const done = readInstanceLogs(marathon, {
    id: "/web",
    lines: 2,
    follow,
    signal: stop.signal,
    print: ({ host, source, text }) => seen.push(`${host} ${source}: ${text}`),
    lost: (text) => seen.push(`lost ${text}`),
    away: (text) => seen.push(text),
  });
  return { seen, stop, done };
}

beforeEach(() => {
  vi.useFakeTimers();
  const files = { "/x/web.1/stdout": "1\n2\n3\n", "/x/web.2/stderr": "b\n" };
  cluster = { app: appWith([on("web.1", "A")]), files, agents: { A: 200, B: 200 }, leads: true };
});
afterEach(() => vi.useRealTimers());

test("each instance's last lines are printed, and an unreachable agent is reported", async () => {
  cluster.app = appWith([on("web.1", "A"), on("web.2", "B"), on("web.3", "")]);
  cluster.agents["B"] = "away";
  const { seen, done } = read(false);
  await done;
  expect(seen.toSorted()).toEqual([
    "host-A web.1 stdout: 2",
    "host-A web.1 stdout: 3",
    "lost host-B: mesos-slave is not responding: it is away",
  ]);
});

test.each([
  [404, /^lost host-A is gone: its agent is not registered with Mesos/],
  [502, /^lost host-A is unreachable: its agent does not respond/],
] as const)("HTTP %i for an agent is reported as the loss of its host", async (status, text) => {
  cluster.agents["A"] = status;
  const { seen, done } = read(false);
  await done;
  expect(seen).toEqual([expect.stringMatching(text)]);
});

test("an app of the same name in another Marathon is not read", async () => {
  cluster.files["/other/web.9/stdout"] = "staging\n";
  const { seen, done } = read(false);
  await done;
  expect(seen).toEqual(["host-A web.1 stdout: 2", "host-A web.1 stdout: 3"]);
});

test("if the agent of the last failed instance is unreachable, a notice says so and the running instance's logs are still printed", async () => {
  cluster.app = appWith([on("web.2", "B")], { lastTaskFailure: failed });
  cluster.agents["A"] = "away";
  const { seen, done } = read(false);
  await done;
  expect(seen.toSorted()).toEqual([
    "host-A: cannot read the logs of finished instances because the agent is unavailable",
    "host-B web.2 stderr: b",
  ]);
});

test("if an agent denies access to its state, logs are found through Marathon's task list, the failed task's first", async () => {
  cluster.app = appWith([on("web.1", "A"), on("web.2", "B")], { lastTaskFailure: failed });
  cluster.agents = { A: 403, B: 403 };
  const file = (task: string) => `/frameworks/F/executors/${task}/runs/latest/stdout`;
  cluster.files = Object.fromEntries(["web.0", "web.1", "web.2"].map((task) => [file(task), "x\n"]));
  const { seen, done } = read(false);
  await done;
  expect(seen.filter((line) => line.startsWith("host-A"))).toEqual([
    "host-A web.0 stdout: x",
    "host-A web.1 stdout: x",
  ]);
  expect(seen.filter((line) => !line.startsWith("host-A"))).toEqual(["host-B web.2 stdout: x"]);
});

test("following logs continues without a leader, waits for an unreachable agent, and reads each new instance once", async () => {
  const { seen, stop, done } = read(true);
  const after = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    return seen.splice(0);
  };
  expect(await after(0)).toHaveLength(2);
  cluster.leads = false;
  cluster.files["/x/web.1/stdout"] += "4\n";
  expect(await after(2_000)).toEqual(["host-A web.1 stdout: 4"]);
  Object.assign(cluster, { leads: true, app: appWith([on("web.1", "A"), on("web.2", "B")]) });
  cluster.agents["B"] = "away";
  expect(await after(4_000)).toEqual(["host-B is unavailable; its logs will resume when it reconnects"]);
  cluster.agents["B"] = 200;
  expect([await after(1_999), await after(1), await after(9_000)]).toEqual([
    [],
    ["host-B web.2 stderr: b"],
    [],
  ]);
  cluster.agents["B"] = "away";
  await after(1_000);
  stop.abort();
  await done;
  expect(seen).toEqual([]);
});

test.each([
  ["Marathon", "away", false],
  ["Marathon leader behind a proxying Marathon", 502, false],
  ["Mesos master", 503, true],
] as const)(
  "an outage of the %s is reported once, and afterwards an agent is reported only if it stays unreachable",
  async (_, status, leads) => {
    cluster.app = appWith([on("web.1", "A"), on("web.2", "B")]);
    const { seen, stop, done } = read(true);
    const after = async (ms: number, changed: Partial<typeof cluster>) => {
      Object.assign(cluster, changed);
      await vi.advanceTimersByTimeAsync(ms);
      return seen.splice(0);
    };
    await after(0, {});
    expect(await after(30_000, { leads, agents: { A: status, B: status } })).toEqual([
      expect.stringMatching(/^The Marathon or Mesos leader is not responding/),
    ]);
    expect(await after(4_000, { leads: true, agents: { A: 404, B: 404 } })).toEqual([]);
    expect(await after(30_000, { agents: { A: 200, B: 404 } })).toEqual([
      "host-B is unavailable; its logs will resume when it reconnects",
    ]);
    expect(await after(4_000, { leads, agents: { A: status, B: status } })).toHaveLength(1);
    stop.abort();
    await done;
  },
);

test.each([
  ["an instance", [on("web.1", "A")]],
  ["no instance", []],
])("following an app with %s stops when the password changes, without blaming an agent", async (_, tasks) => {
  cluster.app = appWith(tasks);
  const { seen, done } = read(true);
  const ended = vi.fn();
  done.catch(ended);
  await vi.advanceTimersByTimeAsync(0);
  seen.length = 0;
  Object.assign(cluster, { isPasswordReplaced: true, agents: { A: 401 } });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(seen).toEqual([]);
  expect(ended.mock.calls).toMatchObject([
    [
      {
        code: "marathon-refused",
        state: expect.stringContaining("credentials"),
        why: expect.stringContaining("changed"),
        fix: expect.stringContaining("run the command again"),
      },
    ],
  ]);
  expect(vi.getTimerCount()).toBe(0);
});

test("HTTP 401 from a single agent does not stop reading from the others", async () => {
  cluster.app = appWith([on("web.1", "A"), on("web.2", "B")]);
  cluster.agents["A"] = 401;
  const { seen, done } = read(false);
  await done;
  expect(seen.toSorted()).toEqual(["host-B web.2 stderr: b", expect.stringMatching(/^lost host-A.*401/)]);
});

test("lastFailureStderr returns the failed instance's last five stderr lines, or none if nothing failed", async () => {
  const { signal } = new AbortController();
  Object.assign(cluster.files, { "/x/web.0/stdout": "out\n", "/x/web.0/stderr": "1\n2\n3\n4\n5\n6\n" });
  expect(await lastFailureStderr(marathon, cluster.app, signal)).toEqual([]);
  cluster.app = appWith([on("web.1", "A")], { lastTaskFailure: failed });
  expect(await lastFailureStderr(marathon, cluster.app, signal)).toEqual(["2", "3", "4", "5", "6"]);
});

test("for an app without instances, agents are found through Mesos, or a notice is printed if it knows none", async () => {
  cluster.app = appWith([]);
  cluster.files["/x/web.0/stdout"] = "bye\n";
  const unknown = read(false);
  await unknown.done;
  expect(unknown.seen).toEqual([
    expect.stringMatching(/^\/web has no running instances.*provision logs \/web/s),
  ]);
  cluster.ended = [
    { id: "web.0", slave_id: "A" },
    { id: "other.0", slave_id: "C" },
  ];
  const known = read(false);
  await known.done;
  expect(known.seen).toEqual(["A web.0 stdout: bye"]);
});

test("if the agent denies access to its task list, a last line without a newline is printed only for a failed instance", async () => {
  cluster.app = appWith([on("web.1", "A")], { lastTaskFailure: failed });
  cluster.agents = { A: 403 };
  cluster.files = Object.fromEntries(
    ["web.0", "web.1"].map((task) => [`/frameworks/F/executors/${task}/runs/latest/stdout`, "half"]),
  );
  const { seen, stop, done } = read(true);
  await vi.advanceTimersByTimeAsync(0);
  stop.abort();
  await done;
  expect(seen).toEqual(["host-A web.0 stdout: half"]);
});

test("lastFailureStderr returns nothing for a failure from before the app's last change", async () => {
  cluster.files["/x/web.0/stderr"] = "boom\n";
  const later = { lastTaskFailure: failed, versionInfo: { lastConfigChangeAt: "2027-01-01T00:00:00.000Z" } };
  expect(await lastFailureStderr(marathon, appWith([], later), new AbortController().signal)).toEqual([]);
});

test("following logs continues after any error other than HTTP 401", async () => {
  const { stop, done } = read(true);
  await vi.advanceTimersByTimeAsync(0);
  const ask = vi.spyOn(marathon, "ask").mockRejectedValue(new MarathonRejectedError("ask", 503, ""));
  await vi.advanceTimersByTimeAsync(2_000);
  ask.mockRestore();
  stop.abort();
  await expect(done).resolves.toBeUndefined();
});

test("for an app without instances, logs are requested from the agents that ran its last 20 tasks", async () => {
  const ended = Array.from({ length: 21 }, (_, n) => ({ id: `web.${n}`, slave_id: `S${n}` }));
  const answers: Record<string, object> = {
    "/v2/apps/web": { app: appWith([]) },
    "/v2/info": { frameworkId: "F" },
    "/v2/history/web": { history: [{ taskId: "web.0", host: "first" }] },
    "/ui/mesos/tasks?limit=1000&order=desc": { tasks: [{ id: "other.0", slave_id: "C" }, ...ended] },
  };
  const ask = vi
    .spyOn(marathon, "ask")
    .mockImplementation(async (path) => answers[path] ?? Promise.reject(away));
  onTestFinished(() => ask.mockRestore());
  cluster.agents = Object.fromEntries(
    ["C", ...ended.map(({ slave_id }) => slave_id)].map((id) => [id, "away"]),
  );
  const { seen, done } = read(false);
  await done;
  expect(seen.map((line) => line.split(":")[0])).toEqual([
    "lost first",
    ...ended.slice(1, 20).map(({ slave_id }) => `lost ${slave_id}`),
  ]);
  delete answers["/v2/history/web"];
  const unknown = read(false);
  await unknown.done;
  expect(unknown.seen).toEqual([expect.stringMatching(/^\/web has no running instances/)]);
});

test("an unreachable agent is reported immediately, but after a leader change only at the fifth poll", async () => {
  cluster.agents["A"] = 404;
  const { seen, stop, done } = read(true);
  const after = async (ms: number, status: 404 | 503) => {
    cluster.agents["A"] = status;
    await vi.advanceTimersByTimeAsync(ms);
    return seen.splice(0).map((line) => line.slice(0, 11));
  };
  expect([
    await after(0, 404),
    await after(2_000, 503),
    await after(9_999, 404),
    await after(1, 404),
  ]).toEqual([["host-A is u"], ["The Maratho"], [], ["host-A is u"]]);
  stop.abort();
  await done;
});
