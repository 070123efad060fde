import { expect, test } from "vitest";
import type { App } from "../../../../src/cluster/client/marathon-client.ts";
import { formatApp, formatAppList } from "../../../../src/cluster/operations/apps/app-text.ts";
import { palette } from "../../../../src/provisioning/reporting/colour.ts";
import { appOf, versions } from "./app-fixture.ts";

test("an app's failure message cannot forge another app's row", () => {
  const app = appOf({ id: "/a", tasksRunning: 0 });
  const entry = {
    app,
    count: 2,
    since: "2026-01-02T00:00:00.000Z",
    delay: { timeLeftSeconds: 0, overdue: true },
    processedOffersSummary: { rejectSummaryLastOffers: [] },
    waitsFor: ["an instance failed: no\r\n/shop  running  1/1"],
  };
  const lines = formatAppList([app], { queue: [entry], colour: false, now: 0 })
    .trimEnd()
    .split("\n");
  expect(lines).toHaveLength(2);
  expect(lines[1]).toContain("failed: no /shop  running");
});

test("app show prints what an app waits for, even if all its instances run", () => {
  const app = appOf({ waitsFor: ["s1: the check / fails since 5 s: answered 404"] });
  const lines = formatApp(app, { queue: [], colour: false, now: 0 }).split("\n");
  expect(lines).toContain("waiting: s1: the check / fails since 5 s: answered 404");
});

const view = { queue: [], colour: false, now: Date.parse("2026-01-02T00:00:30Z") };
const cellsOf = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => line.split(/ {2,}/));

test("app show reports OOM kills inside an instance that is still running", () => {
  const lastAt = "2026-01-02T00:00:00Z";
  const task = { id: "www.1", host: "s1", ports: [], state: "TASK_RUNNING", stagedAt: lastAt };
  const app = appOf({ tasks: [{ ...task, oomKills: { count: 2, lastAt } }] });
  expect(formatApp(app, view)).toContain("out of memory: 2 OOM kills in www.1, the last 30 s ago");
});

test("the app list wraps at word boundaries in a narrow terminal", () => {
  const apps = [appOf({ id: "/shop/checkout/payments", instances: 3, tasksRunning: 3 })];
  const text = formatAppList(apps, { ...view, columns: 40 });
  expect(text.split("\n").filter((line) => line.length > 40)).toEqual([]);
  expect(text.split(/\s+/)).toEqual(formatAppList(apps, view).split(/\s+/));
});

test("apps are sorted by id and show the total resources of their instances", () => {
  const apps = ["/b", "/c", "/a"].map((id) =>
    appOf({ id, cpus: 0.5, mem: 100, instances: 3, tasksRunning: 3 }),
  );
  expect(cellsOf(formatAppList(apps, view)).slice(1)).toEqual(
    ["/a", "/b", "/c"].map((id) => [id, "running", "3/3", "1.5", "300 MB"]),
  );
});

test.each([
  ["TASK_STAGING", [true], "staging"],
  ["TASK_RUNNING", [], "running"],
  ["TASK_RUNNING", [true], "healthy"],
  ["TASK_RUNNING", [true, false], "unhealthy"],
  ["TASK_RUNNING", [true, "never passed"], "not healthy yet"],
])("an instance in %s with the health check results %j is shown as %s", (state, results, word) => {
  const healthCheckResults = results.map((said) => ({
    alive: said !== false,
    lastSuccess: said === true ? "2026-01-02T00:00:00Z" : null,
    lastFailure: null,
    lastFailureCause: null,
  }));
  const tasks = [
    {
      id: "i",
      appId: "/www",
      slaveId: "s",
      version: "",
      host: "s1",
      ports: [80],
      state,
      stagedAt: "2026-01-02T00:00:00Z",
      healthCheckResults,
    },
  ];
  expect(cellsOf(formatApp(appOf({ tasks } as unknown as Partial<App>), view)).slice(2)).toEqual([
    [""],
    ["instance", "state", "address", "age"],
    ["i", word, "s1:80", "30 s"],
  ]);
});

test("an app without instances has no instance table and shows its last failure", () => {
  const lastTaskFailure = { message: "exit 1", host: "s1", version: versions.now, timestamp: versions.now };
  expect(cellsOf(formatApp(appOf({ lastTaskFailure } as Partial<App>), view)).slice(2)).toEqual([
    ["last failure: exit 1 (on s1)"],
  ]);
});

test("an empty list explains how to deploy an app, and app show prints only that app's wait reason", () => {
  expect(formatAppList([], view)).toBe("No apps. Deploy one with provision app deploy FILE.\n");
  const queue = ["/db", "/www"].map((id) => ({
    app: { id },
    count: 1,
    since: versions.now,
    delay: { timeLeftSeconds: 0, overdue: true },
    processedOffersSummary: { rejectSummaryLastOffers: [] },
    waitsFor: [`room for ${id}`],
  }));
  expect(formatApp(appOf({}), { ...view, queue })).toContain("\nwaiting: room for /www\n");
});

test("a row shows its own app's wait reason without control characters", () => {
  const queue = ["/db", "/www"].map((id) => ({
    app: { id },
    count: 1,
    since: versions.now,
    delay: { timeLeftSeconds: 0, overdue: true },
    processedOffersSummary: { rejectSummaryLastOffers: [] },
    waitsFor: [`room for \u001b[2J${id}`],
  }));
  expect(cellsOf(formatAppList([appOf({ tasksRunning: 1 })], { ...view, queue }))).toEqual([
    ["app", "state", "running", "CPUs", "memory", "reason"],
    ["/www", expect.any(String), "1/2", "0.2", "64 MB", expect.stringContaining("room for /www")],
  ]);
});

test("app show prints the running count, all wait reasons and every port of an instance", () => {
  const task = {
    id: "i",
    appId: "/www",
    slaveId: "s",
    version: "",
    host: "s1",
    state: "TASK_RUNNING",
    stagedAt: versions.now,
  };
  const app = appOf({
    tasksRunning: 1,
    waitsFor: ["a", "\u001b[2Jb"],
    tasks: [{ ...task, ports: [80, 81] }],
  });
  expect(formatApp(app, view)).toMatch(/: 1 of 2 instances, .*\nwaiting: a; b\n.* s1:80:81 /s);
});

test("with color, headers and ids are bold, a running app is green and a suspended one is grey", () => {
  const { bold, green, grey } = palette(true);
  const coloured = { ...view, colour: true };
  const resting = appOf({ id: "/b", instances: 0, tasksRunning: 0 });
  const [title, first, second] = formatAppList([appOf({ id: "/a" }), resting], coloured).split("\n");
  expect(title).toBe(bold(formatAppList([appOf({ id: "/a" }), resting], view).split("\n")[0] ?? ""));
  expect([first, second]).toEqual([
    expect.stringContaining(green("running")),
    expect.stringContaining(grey("suspended")),
  ]);
  expect(formatApp(appOf({}), coloured)).toContain(`${bold("/www")} ${green("running")}: `);
});

test("app show prints the app's resources, its indented last log lines and each instance's age", () => {
  const task = {
    id: "i",
    appId: "/www",
    slaveId: "s",
    version: "",
    host: "s1",
    ports: [],
    state: "TASK_RUNNING",
  };
  const tasks = [{ ...task, stagedAt: "2026-01-02T00:00:00Z", startedAt: "2026-01-02T00:00:20Z" }];
  const lines = formatApp(appOf({ tasks, cpus: 0.5 }), view, ["one", "two"]).split("\n");
  expect(lines.map((line) => line.replaceAll(/(?<=\S) +/g, " "))).toEqual([
    "/www running: 2 of 2 instances, each 0.5 CPUs and 32 MB",
    `version ${versions.now}`,
    ...["last lines of stderr:", "  one", "  two", "", "instance state address age", "i running s1 10 s", ""],
  ]);
});
