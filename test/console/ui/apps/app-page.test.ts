// @vitest-environment happy-dom
/** The page of one app: its status and its actions. */
import { describe, expect, test, vi } from "vitest";
import type { App } from "../../../../src/console/shared/marathon.ts";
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
  visit,
  waitForNoText,
  waitForRows,
  waitForText,
} from "../page-driver.ts";
import { app, instance, task } from "../response-builders.ts";

const web = (fields: Partial<App> = {}) =>
  app("/shop/web", {
    instances: 2,
    tasksRunning: 2,
    tasks: [instance("web.1"), instance("web.2")],
    ...fields,
  });
const answersFor = (one: App, more: object = {}) => ({
  "/v2/apps/shop/web": { app: one },
  "/v2/queue": { queue: [] },
  "/v2/deployments": [],
  "/v2/deployments/failed": [],
  "/v2/info": { leader: "master1:8080", frameworkId: "F1", version: "1.2" },
  "/ui/hosts": { slave1: "10.0.0.1" },
  ...more,
});
const at = "#/app/shop/web";

describe("the page of an app", () => {
  test("shows the app's instances, resources and ports, and links to its groups", async () => {
    await visit({ at, answers: answersFor(web({ ports: [10_001, 10_002] })) });
    await waitForText("2 of 2 instances, each 0.5 CPUs and 64 MB, service ports 10001, 10002");
    expect(await linkOf("shop")).toBe("#/apps?search=%2Fshop%2F");
    expect(document.title).toBe("shop/web · app · Provision");
    expect((await findControl("instances")).getAttribute("aria-current")).toBe("page");
  });

  test("shows the last stderr lines of a failed deployment, without terminal escapes", async () => {
    const stderr = "1\n2\n3\n4\n5\n\u001b]0;title\u0007\u001b[31m\u202esix\n";
    const failed = {
      id: "d",
      timestamp: ago(30),
      appId: "/shop/web",
      reason: "no",
      onFailure: "hold",
      stderr,
    };
    await visit({ at, answers: answersFor(web(), { "/v2/deployments/failed": [failed] }) });
    await waitForText("2 lines earlier");
    expect(document.querySelector(".why > pre")?.textContent).toBe("3\n4\n5\nsix");
  });

  test("shows the logs of the last failed instance if none is running", async () => {
    const where = { appId: "/shop/web", taskId: "web.9", host: "slave1", slaveId: "S1" };
    const lastTaskFailure = {
      ...where,
      message: "",
      state: "TASK_FAILED",
      timestamp: ago(1),
      version: ago(9),
    };
    const answers = answersFor(web({ tasks: [], lastTaskFailure }), {
      "/ui/mesos/agents/S1/files/read": (query: URLSearchParams) =>
        query.get("offset") === "-1" ? { offset: 4, data: "" } : { offset: 0, data: "bye\n" },
    });
    await visit({ at: `${at}?tab=logs`, answers });
    await waitForText("web.9 bye");
    await waitForText("last failed instance");
  });

  test("says that an app does not exist, and why its last deployment failed", async () => {
    const failed = { id: "d", timestamp: ago(30), appId: "/shop/web", reason: "it never was healthy" };
    const answers = answersFor(web(), {
      "/v2/apps/shop/web": new ErrorResponse(404, { message: "App '/shop/web' does not exist" }),
      "/v2/deployments/failed": [{ ...failed, onFailure: "rollback", stderr: "no such table" }],
    });
    await visit({ at, answers });
    await waitForText("There is no app /shop/web.");
    await waitForText(
      "The last deployment failed 30 s ago: it never was healthy. The app was rolled back.no such table",
    );
  });

  test("redirects to a group's apps if the id is a group's", async () => {
    const answers = { "/v2/groups/shop": { id: "/shop" }, "/v2/apps": { apps: [web()] } };
    await visit({ at: "#/app/shop", answers });
    await eventually(() => expect(location.hash).toBe("#/apps?search=%2Fshop%2F"));
  });

  test("hides a failed deployment once the app has changed again", async () => {
    const failed = { id: "d", timestamp: ago(30), appId: "/shop/web", reason: "x", onFailure: "hold" };
    const failures = { "/v2/deployments/failed": [failed] };
    await visit({ at, answers: answersFor(web({ version: ago(30) }), failures) });
    await waitForText("The app was not rolled back.");
    await visit({ at, answers: answersFor(web({ version: ago(29.5) }), failures) });
    await waitForRows("Instances", expect.anything());
    expect(pageText()).not.toContain("The last deployment failed");
  });
});

describe("app actions", () => {
  test("scale, suspend, restart and kill each send their request", async () => {
    const { changes } = await visit({ at, answers: answersFor(web()) });
    await fill("Instances", "5");
    await click("Scale");
    await click("Suspend");
    await click("Suspend app");
    await click("Restart");
    await click("Kill");
    await waitForText("Kill this instance of /shop/web?web.1 on slave1 will be killed");
    await click("Kill instance");
    await eventually(() => expect(changes).toHaveLength(4));
    expect(changes).toEqual([
      'PATCH /v2/apps/shop/web {"instances":5}',
      'PATCH /v2/apps/shop/web {"instances":0}',
      "POST /v2/apps/shop/web/restart",
      "DELETE /v2/apps/shop/web/tasks/web.1",
    ]);
    // The button disappears with its instance, so focus moves to the list.
    await eventually(() => expect(document.activeElement?.firstElementChild?.textContent).toContain("web.2"));
    expect(document.activeElement?.getAttribute("tabindex")).toBe("-1");
  });

  test("Resume restores the last nonzero instance count", async () => {
    const answers = answersFor(web({ instances: 0, tasksRunning: 0, tasks: [] }), {
      "/v2/apps/shop/web/versions": { versions: ["v3", "v2", "v1"] },
      "/v2/apps/shop/web/versions/v3": { instances: 0 },
      "/v2/apps/shop/web/versions/v2": { instances: 4 },
      "/v2/apps/shop/web/versions/v1": { instances: 7 },
    });
    const { changes } = await visit({ at, answers });
    await waitForText("No running instances.");
    await click("Resume");
    await eventually(() => expect(changes).toEqual(['PATCH /v2/apps/shop/web {"instances":4}']));
  });

  test("Resume shows an error if the app never had an instance", async () => {
    const answers = answersFor(web({ instances: 0 }), { "/v2/apps/shop/web/versions": { versions: [] } });
    const { changes } = await visit({ at, answers });
    await click("Resume");
    await waitForText("This app has no previous instance count. Enter a number and click Scale.");
    await click("Dismiss");
    await waitForNoText("no previous instance count");
    expect(changes).toEqual([]);
  });

  test("a warning in the response to Scale is shown", async () => {
    const warned = () =>
      new Response("{}", { headers: { Warning: '299 marathon "the deployment d goes on"' } });
    await visit({ at, answers: answersFor(web(), { "PATCH /v2/apps/shop/web": warned }) });
    await fill("Instances", "5");
    await click("Scale");
    await waitForText("Completed with warnings:the deployment d goes on");
  });

  test("Destroy needs a confirmation and then returns to the list", async () => {
    const { changes } = await visit({ at, answers: answersFor(web()) });
    await click("Destroy");
    await waitForText("This stops 2 instances and deletes the app.");
    await click("Cancel");
    await waitForNoText("This stops 2 instances");
    expect(changes).toEqual([]);
    await click("Destroy");
    await click("Destroy app");
    await eventually(() => expect(location.hash).toBe("#/apps"));
    expect(changes).toEqual(["DELETE /v2/apps/shop/web"]);
  });

  test("a confirmation dialog closes when the user leaves the page", async () => {
    const { changes } = await visit({ at, answers: answersFor(web()) });
    await click("Destroy");
    await eventually(() => expect(document.querySelector("dialog[open]")).not.toBeNull());
    location.hash = "#/app/other";
    await waitForNoText("This stops 2 instances");
    expect(changes).toEqual([]);
  });

  test("a change blocked by a deployment can be forced by canceling the deployment", async () => {
    const locked = new ErrorResponse(409, { message: "App is locked", deployments: [{ id: "d" }] });
    const { changes } = await visit({
      at,
      answers: answersFor(web(), {
        "POST /v2/apps/shop/web/restart": locked,
        "POST /v2/apps/shop/web/restart?force=true": {},
      }),
    });
    await click("Restart");
    await waitForText("A deployment is in progress for /shop/web.");
    // On another page, the offer would seem to be about another app.
    location.hash = "#/app/other";
    await waitForText("This error occurred on app/shop/web.");
    expect(pageText()).not.toContain("Cancel the deployment");
    location.hash = at;
    await click("Cancel the deployment and continue");
    await waitForNoText("A deployment is in progress");
    expect(changes.at(-1)).toBe("POST /v2/apps/shop/web/restart?force=true");
  });

  test("a validation error names the invalid field", async () => {
    const details = [{ path: "/instances", errors: ["too many", "not now"] }];
    const refusal = new ErrorResponse(422, { message: "Object is not valid", details });
    await visit({ at, answers: answersFor(web(), { "PATCH /v2/apps/shop/web": refusal }) });
    await click("Suspend");
    await click("Suspend app");
    await waitForText("Object is not valid/instances too many; not nowDismiss");
    expect(pageText()).not.toContain("Cancel the deployment");
  });
});

describe("instances", () => {
  test("show their health, address, age and actual usage", async () => {
    const sick = { alive: false, lastFailure: ago(5), lastFailureCause: "timeout" };
    const tasks = [
      instance("web.1", {
        ports: [31_000],
        healthCheckResults: [{ ...sick, alive: true, lastSuccess: ago(2) }],
      }),
      instance("web.2", { healthCheckResults: [sick], version: ago(9_000) }),
      instance("shop_web.instance-0123456789", { state: "TASK_STAGING", startedAt: undefined }),
      instance("web.3"),
    ];
    const measured = { timestamp: 1, mem_rss_bytes: 3 * 1024 * 1024 };
    const answers = answersFor(web({ tasks, healthChecks: [{ protocol: "HTTP", path: "/up" }] }), {
      "/ui/mesos/agents/S1/monitor/statistics": [{ executor_id: "web.1", statistics: measured }],
    });
    await visit({ at, answers });
    await waitForRows("Instances", [
      [
        "web.1",
        "healthy/up passed 2 s ago",
        "slave1:31000",
        "3 MB",
        "2 min",
        "LogsTerminalCopy exec commandKill",
      ],
      [
        "web.2",
        "unhealthy old versionhealth check failed 5 s ago: timeout",
        "slave1",
        "",
        "2 min",
        "LogsTerminalCopy exec commandKill",
      ],
      ["…e-0123456789", "staging", "slave1", "", "2 min", "LogsTerminalCopy exec commandKill"],
      ["web.3", "not healthy yet", "slave1", "", "2 min", "LogsTerminalCopy exec commandKill"],
    ]);
    expect(await linkOf("slave1:31000")).toBe("http://10.0.0.1:31000");
    expect(await linkOf("Logs")).toBe("#/files/S1/F1/web.1?app=%2Fshop%2Fweb&file=stdout");
  });

  test("stopped instances are listed from the Mesos master's tasks for this app", async () => {
    const ended = { state: "TASK_FAILED", timestamp: (now - 180_000) / 1000 };
    const tasks = [
      task("web.0", { name: "web.shop", state: "TASK_FAILED", statuses: [ended] }),
      // Marathon's list may be older than the one from Mesos.
      task("web.3", { name: "web.shop", state: "TASK_STAGING", statuses: [] }),
      task("other", { name: "web" }),
    ];
    const { reads } = await visit({ at, answers: answersFor(web(), { "/ui/mesos/tasks": { tasks } }) });
    await click("Stopped instances");
    await waitForRows("Stopped instances", [["web.0", "failed", "3 min", "Logs"]]);
    expect(reads).toContain("/ui/mesos/tasks?framework_id=F1&limit=2000&order=desc");
  });

  test("instances that stopped before the current master was elected are found on the agents", async () => {
    const ended = { state: "TASK_FAILED", timestamp: (now - 180_000) / 1000 };
    const completed_tasks = [task("web.0", { name: "web.shop", state: "TASK_FAILED", statuses: [ended] })];
    const state = { frameworks: [{ completed_executors: [{ completed_tasks }] }], completed_frameworks: [] };
    const more = { "/ui/mesos/tasks": { tasks: [] }, "/ui/mesos/agents/S1/state": state };
    await visit({ at, answers: answersFor(web(), more) });
    await click("Stopped instances");
    await waitForRows("Stopped instances", [["web.0", "failed", "3 min", "Logs"]]);
  });
});

describe("why an app has too few instances", () => {
  const entry = {
    app: { id: "/shop/web" },
    count: 2,
    since: ago(300),
    delay: { timeLeftSeconds: 40, overdue: false },
    processedOffersSummary: { rejectSummaryLastOffers: [] },
  };

  test("a launch delay after a failure is shown, and Retry now clears it", async () => {
    const answers = answersFor(web({ tasksRunning: 0 }), { "/v2/queue": { queue: [entry] } });
    const { changes } = await visit({ at, answers });
    await waitForText("2 instances pending for 5 min: retrying in 40 s after a failure.");
    await click("Retry now");
    expect(changes).toEqual(["DELETE /v2/queue/shop/web/delay"]);
  });

  test("if no agent fits, each is listed with what it lacks", async () => {
    const resources = [
      { name: "cpus", scalar: 0.1 },
      { name: "cpus", scalar: 0.2 },
      { name: "mem", scalar: 512 },
    ];
    const offer = { hostname: "slave1", agentId: "S1", resources };
    const reason = ["InsufficientCpus", "SomethingNew"];
    const waiting = {
      ...entry,
      delay: { timeLeftSeconds: 0, overdue: true },
      lastUnusedOffers: [{ offer, reason }],
    };
    await visit({ at, answers: answersFor(web({ tasksRunning: 0 }), { "/v2/queue": { queue: [waiting] } }) });
    await waitForRows("Unsuitable agents", [
      ["slave1", "insufficient CPU, SomethingNew", "0.3 CPUs, 512 MB"],
    ]);
    await waitForText(
      "Each instance needs 0.5 CPUs and 64 MB. The table shows 1 agent from the latest offers",
    );
    expect(pageText()).not.toContain("Retry now");
  });

  test("the last failure is shown with its last log lines", async () => {
    const failure = {
      appId: "/shop/web",
      taskId: "web.0",
      host: "slave3",
      slaveId: "S3",
      message: "",
      state: "TASK_LOST",
      timestamp: ago(60),
      version: ago(60),
    };
    const written = Array.from({ length: 12 }, (_, index) => `line ${index + 1}`).join("\n");
    const answers = answersFor(web({ lastTaskFailure: failure, waitsFor: ["2 CPUs short"] }), {
      "/ui/mesos/agents/S3/files/read": (query: URLSearchParams) =>
        query.get("offset") === "-1"
          ? { offset: written.length, data: "" }
          : { offset: 0, data: written.slice(Number(query.get("offset"))) },
    });
    await visit({ at, answers });
    await waitForText("Waiting: 2 CPUs short.");
    await waitForText("Last failure 1 min ago on slave3: TASK_LOST. Logs4 lines earlierline 5 line 6");
    expect(pageText()).not.toContain("line 4");
  });
});

describe("the tabs of an app's page", () => {
  test("the configuration tab shows the definition without runtime fields", async () => {
    await visit({ at: `${at}?tab=configuration`, answers: answersFor(web({ labels: { team: "red" } })) });
    await waitForText('"team": "red"');
    await waitForText("Last changed 2 h ago.");
    expect(pageText()).not.toContain("tasksRunning");
  });

  test("the history tab lists events with their instances, newest first", async () => {
    const history = [
      { timestamp: ago(10), text: "it runs", taskId: "web.1", host: "slave1" },
      { timestamp: ago(60), text: "scaled to 2" },
    ];
    await visit({
      at: `${at}?tab=history`,
      answers: answersFor(web(), { "/v2/history/shop/web": { history } }),
    });
    await waitForRows("History", [
      ["10 s", "web.1", "it runs", "slave1"],
      ["1 min", "", "scaled to 2", ""],
    ]);
  });

  test("a failed version is marked and is not preselected", async () => {
    const versions = [ago(7_200), ago(90_000), ago(200_000)];
    const failed = { id: "d1", appId: "/shop/web", version: versions[1], timestamp: ago(89_000) };
    const answers = answersFor(web(), {
      "/v2/apps/shop/web/versions": { versions },
      "/v2/deployments/failed": [{ ...failed, reason: "too late", onFailure: "rollback" }],
      [`/v2/apps/shop/web/versions/${encodeURIComponent(versions[2] ?? "")}`]: web(),
    });
    await visit({ at: `${at}?tab=versions`, answers });
    await waitForText("ago, failed");
    expect((await findControl("2 days ago")).getAttribute("aria-pressed")).toBe("true");
  });

  test("an old version shows what a rollback would change, and can be restored", async () => {
    const versions = [ago(7_200), ago(90_000), ago(200_000)];
    const { version, ...now } = web();
    const before = (cpus: number) => ({ ...now, cpus });
    const path = (at: string | undefined) => `/v2/apps/shop/web/versions/${encodeURIComponent(at ?? "")}`;
    const answers = answersFor(web({ labels: { a: "1", b: "2" } }), {
      "/v2/apps/shop/web/versions": { versions },
      [path(versions[1])]: before(2),
      [path(versions[2])]: web({ labels: { b: "2", a: "1" } }),
    });
    const { changes } = await visit({ at: `${at}?tab=versions`, answers });
    await waitForText('- "cpus": 0.5, + "cpus": 2,');
    await click("2 days ago");
    await waitForText("No differences.");
    await click("Roll back to this version");
    await expect
      .poll(() => changes)
      .toEqual([`PUT /v2/apps/shop/web?force=false {"version":"${versions[2]}"}`]);
  });

  test("a rollback that takes the app's data away asks first", async () => {
    const versions = [ago(7_200), ago(90_000)];
    const container = { volumes: [{ containerPath: "/data", hostPath: "/srv/new", mode: "RW" }] };
    const answers = answersFor(web({ container }), {
      "/v2/apps/shop/web/versions": { versions },
      [`/v2/apps/shop/web/versions/${encodeURIComponent(versions[1] ?? "")}`]: web(),
      "PUT /v2/plan": { changes: [{ risks: ["/shop/web will no longer see its data in /srv/new."] }] },
    });
    const { changes } = await visit({ at: `${at}?tab=versions`, answers });
    await click("Roll back to this version");
    await waitForText("no longer see its data in /srv/new");
    expect(changes).toHaveLength(1);
    await click("Change anyway");
    await expect.poll(() => changes.at(-1)).toContain("PUT /v2/apps/shop/web?force=false");
  });

  test("the logs tab merges the logs of all instances", async () => {
    const parts: Record<string, string> = {
      "web.1 stdout": "started\n",
      "web.1 stderr": "ready\n",
      "web.2 stderr": "waiting\n",
    };
    const read = (query: URLSearchParams): object => {
      const data = parts[query.get("path")?.replace(/.*executors\/([^/]+).*\//, "$1 ") ?? ""] ?? "";
      const from = Number(query.get("offset"));
      return from < 0 ? { offset: data.length, data: "" } : { offset: from, data: data.slice(from) };
    };
    const answers = answersFor(web(), { "/ui/mesos/agents/S1/files/read": read });
    await visit({ at: `${at}?tab=logs`, answers });
    await waitForText("web.1 started web.1 ready web.2 waiting");
    await waitForText("2 instances; lines are prefixed with the instance ID's last characters");
    await fill("Filter lines", "READY");
    await waitForText("1 line of 4 lines loaded");
    await waitForNoText("waiting");
    expect(await linkOf("stderr")).toBe("#/app/shop/web?tab=logs&file=stderr");
  });
});

test("a failed action moves focus to its error message, and dismissing the message returns focus to the button", async () => {
  await visit({ at, answers: answersFor(web()) });
  const restart = await findControl("Restart");
  const { fetch } = globalThis;
  vi.stubGlobal("fetch", (path: string, init: RequestInit) =>
    init.method === "POST" ? Promise.resolve(new Response("no", { status: 403 })) : fetch(path, init),
  );
  restart.focus();
  restart.click();
  await eventually(() => expect(document.activeElement?.id).toBe("problem"));
  await click("Dismiss");
  expect(document.activeElement).toBe(restart);
});

test.each(["Restart", "Instances"])("focus returns to %s after a forced change", async (name) => {
  const locked = new ErrorResponse(409, { message: "App is locked", deployments: [{ id: "d" }] });
  const path = "POST /v2/apps/shop/web/restart";
  await visit({ at, answers: answersFor(web(), { [path]: locked, [`${path}?force=true`]: {} }) });
  const origin = await findControl(name);
  origin.focus();
  await click("Restart");
  const force = await findControl("Cancel the deployment and continue");
  force.focus();
  force.click();
  await waitForNoText("A deployment is in progress");
  expect(document.activeElement === origin).toBe(true);
});

test('a slow restart request shows "not confirmed yet" until Marathon responds', async () => {
  let answer = (_: object): void => {};
  const late = () =>
    new Promise((resolve) => {
      answer = resolve;
    });
  await visit({ at, answers: answersFor(web(), { "POST /v2/apps/shop/web/restart": late }) });
  const restart = await findControl("Restart");
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  restart.click();
  vi.runOnlyPendingTimers();
  vi.useRealTimers();
  await waitForText("not confirmed yet");
  answer({});
  await waitForNoText("not confirmed yet");
});

test("the Logs button of a failure opens stderr", async () => {
  const lastTaskFailure = {
    appId: "/shop/web",
    taskId: "web.0",
    host: "slave1",
    slaveId: "S1",
    message: "exit 3",
    state: "TASK_FAILED",
    timestamp: ago(5),
    version: ago(9),
  };
  await visit({ at, answers: answersFor(web({ lastTaskFailure })) });
  expect(await linkOf("Logs")).toBe("#/files/S1/F1/web.0?app=%2Fshop%2Fweb&file=stderr");
});

describe("a canary release", () => {
  const canary = {
    app: "/shop/web",
    phase: "holding",
    instances: 1,
    ready: 1,
    canary: { responses: 300, serverErrors: 1 },
    stable: { responses: 0, serverErrors: 0 },
  };
  const deployment = { id: "d", affectedApps: ["/shop/web"], currentActions: [], canaries: [canary] };
  const open = (fields: object = {}) =>
    visit({ at, answers: answersFor(web(), { "/v2/deployments": [{ ...deployment, ...fields }] }) });

  test.each([
    ["Promote", "Promote canary", "POST /v2/deployments/d/promote?app=%2Fshop%2Fweb"],
    ["Abort", "Abort release", "DELETE /v2/deployments/d"],
  ])("%s sends its request after a confirmation", async (button, confirmation, request) => {
    const { changes } = await open();
    await click(button);
    await click(confirmation);
    await eventually(() => expect(changes).toEqual([request]));
  });

  test("shows a read-only user the error rates, but no buttons", async () => {
    await open({ readOnly: true });
    await waitForText("5xx rate: canary 0.333% (1 of 300), stable n/a (no responses)");
    expect(pageText()).not.toMatch(/Promote|Abort/);
  });

  test("cannot be promoted before its instances are ready", async () => {
    await open({ canaries: [{ ...canary, phase: "starting", ready: 0 }] });
    expect((await findControl("Promote")).hasAttribute("disabled")).toBe(true);
  });
});
