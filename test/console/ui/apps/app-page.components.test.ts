// @vitest-environment happy-dom
/** The components of an app's page, in each of their states. */
import { h } from "preact";
import { describe, expect, test, vi } from "vitest";
import type { App, QueueEntry, Task } from "../../../../src/console/shared/marathon.ts";
import { AppDiagnosis, OutputTail } from "../../../../src/console/ui/apps/app-diagnosis.tsx";
import { AppPage, Configuration } from "../../../../src/console/ui/apps/app-page.tsx";
import { AppsPage } from "../../../../src/console/ui/apps/apps-page.tsx";
import { Deployments, LastFailedDeployment } from "../../../../src/console/ui/apps/deployments.tsx";
import { History } from "../../../../src/console/ui/apps/history.tsx";
import { Instances } from "../../../../src/console/ui/apps/instances.tsx";
import { routeOf } from "../../../../src/console/ui/route.ts";
import { ago, ErrorResponse, findControl, now, pageText, rowsOf } from "../page-driver.ts";
import {
  actAndFlush,
  advanceTime,
  clickOn,
  columnsOf,
  fakeLogFiles,
  never,
  queryAll,
  rerender,
  show,
  states,
  texts,
  typeInto,
} from "../render-component.ts";
import { app, deployment, failedDeployment, instance, task } from "../response-builders.ts";

const failure = {
  appId: "/web",
  taskId: "web.0",
  host: "slave3",
  slaveId: "S3",
  message: "exit 3.",
  state: "TASK_FAILED",
  timestamp: ago(60),
  version: ago(60),
};

describe("an instance", () => {
  const view = (fields: Partial<App>, framework: string | undefined = "F1") =>
    h(Instances, { app: app("/web", fields), path: "/v2/apps/web", framework });
  const good = { alive: true, lastSuccess: ago(2), lastFailure: null, lastFailureCause: null };
  const fresh = { ...good, lastSuccess: null };
  const ill = { ...good, alive: false, lastFailure: ago(1), lastFailureCause: "timeout" };
  const [http, command] = [{ protocol: "HTTP", path: "/up" }, { protocol: "COMMAND" }];
  const old = { version: ago(9_000) };

  test.each<[string, App["healthChecks"], Task["healthCheckResults"], Partial<Task>, string, string[]]>([
    ["has no check", [], [], {}, "good: running", []],
    ["passes", [http], [good], {}, "good: healthy", ["/up passed 2 s ago"]],
    ["passes its agent's check", [command], [good], {}, "good: healthy", ["COMMAND passing for 2 s"]],
    [
      "passes its agent's TCP check",
      [{ protocol: "MESOS_TCP" }],
      [good],
      {},
      "good: healthy",
      ["MESOS_TCP passing for 2 s"],
    ],
    [
      "passes two checks",
      [http, { protocol: "MESOS_HTTP", path: "/b" }],
      [good, good],
      {},
      "good: healthy",
      ["/up passed 2 s ago", "/b passing for 2 s"],
    ],
    ["fails its agent's check", [command], [ill], {}, "bad: unhealthy", ["COMMAND failed 1 s ago: timeout"]],
    [
      "fails for no known cause",
      [http],
      [{ ...ill, lastFailureCause: null }],
      {},
      "bad: unhealthy",
      ["/up failed 1 s ago"],
    ],
    [
      "passes and fails a check at the same timestamp",
      [http],
      [{ ...ill, alive: true, lastFailure: ago(2) }],
      {},
      "good: healthy",
      ["/up passed 2 s ago"],
    ],
    [
      "has passed one check of two",
      [http, command],
      [good, fresh],
      {},
      "wait: not healthy yet",
      ["/up passed 2 s ago"],
    ],
    [
      "has a result for one check of two",
      [http, command],
      [good],
      {},
      "wait: not healthy yet",
      ["health check passed 2 s ago"],
    ],
    [
      "fails the second check of two",
      [http, command],
      [good, ill],
      {},
      "bad: unhealthy",
      ["/up passed 2 s ago", "COMMAND failed 1 s ago: timeout"],
    ],
    ["started before its app had a check", [http], [], old, "good: running", []],
    [
      "passes a check from an older version",
      [http],
      [good],
      old,
      "good: healthy",
      ["health check passed 2 s ago"],
    ],
    ["is being killed", [http], [good], { state: "TASK_KILLING" }, "wait: killing", ["/up passed 2 s ago"]],
  ])(
    "an instance that %s shows the matching state and health check results",
    async (_what, healthChecks, healthCheckResults, more, state, answers) => {
      await show(view({ healthChecks, tasks: [instance("web.1", { healthCheckResults, ...more })] }));
      expect([states(), texts("td div.quiet")]).toEqual([[state], answers]);
    },
  );

  test("shows an address for each port, or else its host, and has a labeled link to its logs", async () => {
    const statistics = [{ executor_id: "a", statistics: { timestamp: 1, mem_rss_bytes: 1 } }];
    await show(view({ tasks: [instance("a", { ports: [1, 2] }), instance("b")] }), {
      "/ui/mesos/agents/S1/monitor/statistics": statistics,
    });
    expect(texts("td[data-name=Address]")).toEqual(["slave1:1slave1:2", "slave1"]);
    expect(queryAll("td a.button").map((link) => link.getAttribute("aria-label"))).toEqual([
      "Logs of a",
      "Logs of b",
    ]);
    expect(columnsOf("Instances").join(" ")).toBe("Instance State Address Usage.extra Age.extra Actions");
  });

  test("is killed only after a confirmation, and focus then moves to the list without scrolling", async () => {
    const { changes } = await show(view({ tasks: [instance("web.1")] }));
    const focus = vi.spyOn(HTMLElement.prototype, "focus");
    await clickOn("Kill web.1");
    await clickOn("Cancel");
    expect(changes).toEqual([]);
    await clickOn("Kill web.1");
    await clickOn("Kill instance");
    expect([changes, focus.mock.lastCall]).toEqual([
      ["DELETE /v2/apps/web/tasks/web.1"],
      [{ preventScroll: true }],
    ]);
  });

  const ended = (id: string, seconds: number, name = "web") =>
    task(id, {
      name,
      state: "TASK_FAILED",
      statuses: [600, seconds].map((back) => ({ state: "", timestamp: now / 1000 - back })),
    });
  const agentWith = (...completed_tasks: unknown[]) => ({
    frameworks: [],
    completed_frameworks: [{ completed_executors: [{ completed_tasks }] }],
  });
  const open = () =>
    actAndFlush(() => {
      const [details] = queryAll<HTMLDetailsElement>("details");
      if (details !== undefined) details.open = true;
    });

  test("stopped instances are fetched only when their list is opened, and are listed newest first", async () => {
    const { reads } = await show(view({ tasks: [instance("web.1")], lastTaskFailure: failure }), {
      "/ui/mesos/tasks": { tasks: [ended("b", 20), ended("theirs", 1, "db"), task("web.1")] },
      "/ui/mesos/agents/S1/state": agentWith(ended("b", 20), ended("a", 10)),
      "/ui/mesos/agents/S3/state": agentWith(ended("c", 30)),
    });
    expect(reads.filter((path) => /state|tasks/.test(path))).toEqual([]);
    await open();
    expect(rowsOf("Stopped instances")).toEqual([
      ["a", "failed", "10 s", "Logs"],
      ["b", "failed", "20 s", "Logs"],
      ["c", "failed", "30 s", "Logs"],
    ]);
    expect(columnsOf("Stopped instances")).toEqual(["Instance", "State", "Stopped.extra", "Actions"]);
  });

  test.each([
    ["F2", never, []],
    ["F3", { tasks: [] }, [expect.stringContaining("Mesos has no record of stopped instances.")]],
  ])(
    'the "no stopped instances" message appears only after the master has responded (framework %s)',
    async (framework, answer, said) => {
      await show(view({}, framework), { "/ui/mesos/tasks": answer });
      await open();
      expect(texts("details .empty, details table")).toEqual(said);
    },
  );

  test("stopped instances are looked up on at most 20 agents, and link to their logs there", async () => {
    const tasks = Array.from({ length: 21 }, (_, index) =>
      instance(`web.${index}`, { slaveId: `S${index}` }),
    );
    const { reads } = await show(view({ tasks, lastTaskFailure: { ...failure, slaveId: "" } }, "F5"), {
      "/ui/mesos/agents/S0/state": agentWith({ ...ended("a", 10), slave_id: "S0" }),
    });
    await open();
    expect(reads.filter((path) => path.endsWith("/state"))).toHaveLength(20);
    expect(queryAll("details a").map((link) => link.getAttribute("href"))).toEqual([
      "#/files/S0/F5/a?app=%2Fweb&file=stderr",
    ]);
    expect([states().at(-1), texts("details .empty")]).toEqual([
      "bad: failed",
      [expect.stringContaining("nothing at")],
    ]);
  });

  test("a late response to an obsolete request does not hide a stopped instance", async () => {
    const late = Promise.withResolvers();
    await show(view({ tasks: [instance("web.1")] }, "F4"), {
      "/ui/mesos/tasks": never,
      "/ui/mesos/agents/S1/state": () => late.promise,
      "/ui/mesos/agents/S2/state": agentWith(ended("a", 10)),
    });
    await open();
    await rerender(view({ tasks: [instance("web.2", { slaveId: "S2" })] }, "F4"));
    await actAndFlush(() => late.resolve(agentWith()));
    expect(rowsOf("Stopped instances")).toEqual([["a", "failed", "10 s", "Logs"]]);
  });
});

describe("the explanation of why an app lacks instances", () => {
  const entry = (overdue: boolean): QueueEntry => ({
    app: { id: "/web" },
    count: 1,
    since: ago(5),
    delay: { timeLeftSeconds: 40, overdue },
    processedOffersSummary: { rejectSummaryLastOffers: [] },
  });
  const why = (fields: Partial<App>, entry?: QueueEntry, framework?: string) =>
    h(AppDiagnosis, { app: app("/web", fields), entry, framework, marathon: "" });
  const [waitsFor, lastTaskFailure] = [["1 CPU short"], failure];
  const told = "Last failure 1 min ago on slave3: exit 3. ";

  test.each<[string, Partial<App>, QueueEntry | undefined, string[]]>([
    ["nothing", {}, undefined, []],
    ["the reason for waiting", { waitsFor }, undefined, ["Waiting: 1 CPU short."]],
    ["all reasons for waiting", { waitsFor: ["a", "b"] }, undefined, ["Waiting: a; b."]],
    [
      "all reasons for waiting while queued",
      { waitsFor: ["a", "b"] },
      entry(true),
      ["1 instance pending for 5 s: a; b. "],
    ],
    ["its failure", { lastTaskFailure }, undefined, [told]],
    [
      "that it is queued for a resource offer",
      {},
      entry(true),
      ["1 instance pending for 5 s: waiting for a resource offer. "],
    ],
    [
      "the reason for waiting while queued",
      { waitsFor },
      entry(false),
      ["1 instance pending for 5 s: 1 CPU short. Retry now"],
    ],
    [
      "both the reason for waiting and the failure once the retry is due",
      { waitsFor, lastTaskFailure },
      entry(true),
      ["1 instance pending for 5 s: 1 CPU short. ", told],
    ],
    [
      "the failure only once while the retry is delayed",
      { waitsFor, lastTaskFailure },
      entry(false),
      ["1 instance pending for 5 s: retrying in 40 s after a failure. Retry now", told],
    ],
  ])(
    "gives the reasons for which the app is waiting, if there are any (case: shows %s)",
    async (_what, fields, entry, said) => {
      const { reads } = await show(why(fields, entry));
      expect([texts("p"), queryAll("section").length, reads]).toEqual([said, Math.min(1, said.length), []]);
    },
  );

  test("lists at most 20 unsuitable agents, and keeps periods inside a failure message", async () => {
    const hosts = Array.from({ length: 21 }, (_, index) => `s${index}`);
    const lastUnusedOffers = hosts.map((hostname) => ({
      offer: { hostname, agentId: "S", resources: [{ name: "cpus" }] },
      reason: [],
    }));
    await show(
      why({ lastTaskFailure: { ...failure, message: "no a.out" } }, { ...entry(true), lastUnusedOffers }),
    );
    expect(rowsOf("Unsuitable agents")).toEqual(hosts.slice(0, 20).map((host) => [host, "", "0 CPUs, 0 MB"]));
    expect(pageText()).toContain("on slave3: no a.out.");
  });

  test("during a launch delay, the offers table is hidden and a Retry now button clears the delay", async () => {
    const lastUnusedOffers = [{ offer: { hostname: "s1", agentId: "S1", resources: [] }, reason: [] }];
    const { reads, changes } = await show(
      h(AppDiagnosis, {
        app: app("/web", { lastTaskFailure }),
        entry: { ...entry(false), lastUnusedOffers },
        framework: "F1",
        marathon: "/m",
      }),
    );
    await clickOn("Retry now");
    expect([queryAll("table, pre"), reads, changes]).toEqual([
      [],
      [expect.stringContaining("%2FF1%2Fexecutors%2Fweb.0%2Fruns%2Flatest%2Fstderr&")],
      ["DELETE /m/v2/queue/web/delay"],
    ]);
  });

  test("shows the newest failure's output, even if an older failure's output arrives later", async () => {
    const late = Promise.withResolvers();
    const read = fakeLogFiles({ "web.0": () => late.promise, "web.1": "new\n" });
    await show(why({ lastTaskFailure }, undefined, "F1"), { "/ui/mesos/agents/S3/files/read": read });
    await rerender(why({ lastTaskFailure: { ...failure, taskId: "web.1" } }, undefined, "F1"));
    await actAndFlush(() => late.resolve("old\n"));
    expect(texts("pre")).toEqual(["new"]);
  });

  test.each([
    ["1\n2\n3\n4\n", ["1\n2\n3\n4"]],
    ["  at a\n", ["  at a"]],
    ["0\n1\n2\n3\n4\n", ["1 line earlier", "0", "1\n2\n3\n4"]],
  ])("a failed instance's output %j is collapsed to its last four lines", async (text, shown) => {
    await show(h(OutputTail, { text }));
    expect(texts("summary, pre")).toEqual(shown);
  });
});

describe("deployments", () => {
  test.each([
    ["hold", 30, true],
    ["hold", 29.999, false],
    ["rollback", 29, true],
    ["suspend", 28.999, false],
  ] as const)(
    "a deployment that failed 30 s ago is shown only if the app has not changed since (failure action: %s; app version age: %d s; shown: %s)",
    async (onFailure, back, isShown) => {
      await show(
        h(LastFailedDeployment, { id: "/web", version: ago(back), all: [failedDeployment({ onFailure })] }),
      );
      expect(pageText().includes("The last deployment failed")).toBe(isShown);
    },
  );

  test("20 deployments of three apps each are listed in full, and stopping one needs a confirmation", async () => {
    const twenty = Array.from({ length: 20 }, (_, index) =>
      deployment(`d${index}`, { affectedApps: ["/a", "/b", "/c"] }),
    );
    const { changes } = await show(h(Deployments, { all: twenty, marathon: "" }));
    await clickOn("Stop here");
    expect([queryAll("li").length, texts("#question"), pageText().match(/and .{0,2}more/)]).toEqual([
      20,
      ["Stop the deployment of /a, /b, /c?"],
      null,
    ]);
    await clickOn("Cancel");
    expect(changes).toEqual([]);
  });
});

describe("the history of an app", () => {
  test.each([
    ["/slow", never, "…"],
    ["/a?b", new ErrorResponse(503, { message: "No leader" }), "No leader"],
  ])(
    "an app's history shows a placeholder while it loads, and the error if loading fails (app: %s)",
    async (id, answer, said) => {
      await show(h(History, { id, marathon: "" }), { [`/v2/history${id.replace("?", "%3F")}`]: answer });
      expect(pageText()).toBe(said);
    },
  );

  test("has an empty state, and keeps the DOM rows of existing events when a new event is added on top", async () => {
    const history: object[] = [];
    await show(h(History, { id: "/web", marathon: "" }), { "/v2/history/web": { history } });
    expect(pageText()).toBe("No events since the current Marathon leader was elected.");
    const rows = [];
    for (const text of ["started", "killed"]) {
      history.unshift({ timestamp: ago(1), text });
      await advanceTime(2_000);
      rows.push(queryAll("tbody tr").at(-1));
    }
    expect(rows[0]?.textContent).toContain("started");
    expect(rows[0]).toBe(rows[1]);
  });
});

test("the Configuration tab shows the age of the app's latest version, even if that version only scaled the app", async () => {
  await show(h(Configuration, { app: app("/web", { version: ago(5) }) }));
  expect(texts("time")).toEqual(["5 s"]);
});

describe("the page of an app", () => {
  const page = (at: string) => h(AppPage, { route: routeOf(`#/app${at}`), marathon: "" });

  test("links to each parent group, and redirects to the list only if its id is a group's", async () => {
    await show(page("/a/b/c"), { "/v2/groups/a/b/c": never });
    expect([
      queryAll(".crumbs a").map((link) => link.getAttribute("href")),
      texts("h1"),
      location.hash,
    ]).toEqual([
      ["#/apps", "#/apps?search=%2Fa%2F", "#/apps?search=%2Fa%2Fb%2F"],
      ["There is no app /a/b/c."],
      "#/here",
    ]);
  });

  test("escapes its id in requests, so that it reads no other app or group", async () => {
    const { reads } = await show(page("/a%3Fb"));
    expect(reads.filter((path) => /apps|groups/.test(path))).toEqual([
      "/v2/apps/a%3Fb?embed=app.waitsFor",
      "/v2/groups/a%3Fb?embed=group.groups",
    ]);
  });

  test("replaces its content when the app is destroyed while it is open", async () => {
    const answers: Record<string, unknown> = { "/v2/apps/brief": { app: app("/brief") } };
    await show(page("/brief"), answers);
    delete answers["/v2/apps/brief"];
    await advanceTime(2_000);
    expect(texts("h1")).toEqual(["There is no app /brief."]);
  });

  test("keeps a typed instance count until scaling succeeds, and then shows the app's count", async () => {
    const answers: Record<string, unknown> = {
      "PATCH /v2/apps/web": new ErrorResponse(503, { message: "Not now" }),
      "/v2/apps/web": { app: app("/web") },
    };
    const { changes } = await show(page("/web?tab=configuration"), answers);
    const field = (await findControl("Instances")) as HTMLInputElement;
    const submit = () =>
      actAndFlush(() =>
        expect(field.form?.dispatchEvent(new Event("submit", { cancelable: true }))).toBe(false),
      );
    await submit();
    await typeInto("Instances", "5");
    await submit();
    expect([changes, field.value]).toEqual([['PATCH /v2/apps/web {"instances":5}'], "5"]);
    answers["PATCH /v2/apps/web"] = {};
    await submit();
    expect(field.value).toBe("1");
  });

  test("does not suspend without a confirmation, and stays open if Destroy fails", async () => {
    const refused = { "DELETE /v2/apps/web": new ErrorResponse(403, { message: "No" }) };
    const { changes } = await show(page("/web?tab=configuration"), {
      ...refused,
      "/v2/apps/web": { app: app("/web") },
    });
    for (const name of ["Suspend", "Cancel", "Destroy", "Destroy app"]) await clickOn(name);
    expect([changes, location.hash]).toEqual([["DELETE /v2/apps/web"], "#/here"]);
  });
});

test("groups in the app list expand and collapse independently", async () => {
  const apps = ["/a/1", "/a/2", "/b/1", "/b/2"].map((id) => app(id));
  await show(h(AppsPage, { route: routeOf("#/apps"), marathon: "" }), { "/v2/apps": { apps } });
  for (const name of ["a", "b", "a"]) await clickOn(name);
  expect(rowsOf("Apps").map(([name]) => name)).toEqual(["a 2 apps", "1", "2", "b 2 apps"]);
});

test('the app list colors its state counts, indents nested groups and grays out "No deployments in progress"', async () => {
  const apps = [app("/a/b/1"), app("/a/b/2", { instances: 0 })];
  await show(h(AppsPage, { route: routeOf("#/apps"), marathon: "" }), { "/v2/apps": { apps } });
  expect(states().slice(0, 2)).toEqual(["good: 1 running", "off: 1 suspended"]);
  expect(queryAll("td.app").map(({ style }) => style.paddingLeft)).toEqual([
    "0.75rem",
    "2rem",
    "3.25rem",
    "3.25rem",
  ]);
  expect(texts("summary.quiet")).toEqual(["No deployments in progress"]);
});

describe("the app list", () => {
  const list = (query: string) => h(AppsPage, { route: routeOf(`#/apps?${query}`), marathon: "" });
  const apps = [
    app("/a/b/one", {
      instances: 2,
      tasksRunning: 4,
      tasksHealthy: 3,
      tasksUnhealthy: 1,
      healthChecks: [{}],
    }),
    app("/two"),
  ];

  test("keeps the other filters in its URL when one changes, and still shows a selected state that no app has", async () => {
    await show(list("search=o&state=failing&order=cpus&deployments=open"), { "/v2/apps": { apps } });
    expect([
      states(),
      queryAll<HTMLInputElement>("#search, select").map(({ value }) => value),
      queryAll("details[open]").length,
    ]).toEqual([["off: 0 failing", "bad: 1 unhealthy", "good: 1 running"], ["o", "cpus"], 1]);
    await clickOn("1 running");
    expect(location.hash).toBe("#/apps?search=o&state=running&order=cpus");
    await typeInto("Sort order", "mem");
    expect(location.hash).toBe("#/apps?search=o&state=failing&order=mem");
    expect(queryAll<HTMLOptionElement>("option").map(({ value }) => value)).toEqual([
      "name",
      "state",
      "instances",
      "cpus",
      "mem",
    ]);
  });

  test("shows nested apps by their last path segment, and computes health over all running instances", async () => {
    await show(list(""), { "/v2/apps": { apps } });
    expect([texts("td.app > :first-child"), queryAll(".meter")[0]?.title]).toEqual([
      ["a", "b", "one", "/two"],
      "75% healthy, 25% unhealthy",
    ]);
  });

  test.each(["host:s1", "host:s2", "HOST:s1"])("finds an app on several hosts by %s", async (search) => {
    const tasks = ["s1", "s2"].map((host) => instance(host, { appId: "/two", host }));
    await show(list(`search=${search}`), { "/v2/apps": { apps }, "/v2/tasks": { tasks } });
    expect(texts("td.app")).toEqual(["/two"]);
  });
});

describe("the page of an app in a cluster with other apps", () => {
  const answers = {
    "/m/v2/apps/a/b": { app: app("/a/b", { instances: 3 }) },
    "/m/v2/queue": { queue: [{ app: { id: "/a" } }] },
    "/m/v2/deployments": [
      deployment("d1"),
      deployment("d/2", { affectedApps: ["/a/b"], currentStep: 2, totalSteps: 3 }),
    ],
    "/m/v2/deployments/failed": [
      failedDeployment(),
      ...["new", "old"].map((reason) => failedDeployment({ appId: "/a/b", reason, onFailure: "suspend" })),
    ],
  };
  const open = (more = {}) =>
    show(h(AppPage, { route: routeOf("#/app/a/b?tab=configuration"), marathon: "/m" }), {
      ...answers,
      ...more,
    });

  test("shows its autoscaling, and lists the decisions on the graphs tab even without monitoring", async () => {
    const autoscaleStatus = {
      status: "7 CPUs in use",
      limit: { cause: "max", what: "it needs 14", fix: "raise max" },
      decisions: [{ at: ago(30), from: 2, to: 10, reason: "6 CPUs in use" }],
    };
    await show(h(AppPage, { route: routeOf("#/app/scaled?tab=graphs"), marathon: "" }), {
      "/v2/apps/scaled": { app: app("/scaled", { autoscale: { min: 2, max: 10 }, autoscaleStatus }) },
      "/v2/graphs/apps/scaled": { enabled: false },
    });
    expect(texts(".details dd div")).toEqual(["2 to 10 instances; 7 CPUs in use", "it needs 14: raise max"]);
    expect(texts('[aria-label="Autoscaling decisions"] td')).toEqual(["30 s", "from 2 to 10: 6 CPUs in use"]);
  });

  test("shows only its own deployments and its newest failed one", async () => {
    await open();
    expect(texts(".bar .quiet, .what, .why")).toEqual([
      "1 of 3 instances, each 0.5 CPUs and 64 MB",
      "/a/b scale or update in place, step 2 of 3",
      "The last deployment failed 30 s ago: new. The app was suspended.",
    ]);
    expect(queryAll("a.button").map((link) => link.getAttribute("href"))).toEqual([
      "#/edit/a/b",
      "#/edit/a/b",
    ]);
  });

  test.each([
    ["Suspend", "Suspend /a/b?This stops 3 instances until", "Suspend app", "PATCH /m/v2/apps/a/b"],
    [
      "Roll back",
      "Roll back the deployment of /a/b?Its apps return",
      "Roll back deployment",
      "DELETE /m/v2/deployments/d%2F2",
    ],
    ["Restart", undefined, undefined, "POST /m/v2/apps/a/b/restart"],
  ])(
    "applies %s to this app only, and shows the warning from Marathon's response",
    async (button, question, yes, change) => {
      await open({ [change]: () => new Response("", { headers: { Warning: '299 m "mind"' } }) });
      await clickOn(button);
      if (yes !== undefined) {
        expect(pageText()).toContain(question);
        await clickOn(yes);
      }
      expect(texts("#problem p")).toEqual(["Completed with warnings:", "mind"]);
    },
  );

  test.each([
    ["Destroy", "Destroy /a/b?This stops 3 instances"],
    ["Stop here", "Stop the deployment of /a/b?Completed steps are kept."],
  ])("asks for confirmation of %s with the text: %s", async (button, question) => {
    await open();
    await clickOn(button);
    expect(pageText()).toContain(question);
  });

  test.each(["/m/v2/apps/a/b", "/m/v2/queue", "/m/v2/deployments"])(
    "stays open and shows the error when the request for %s fails",
    async (path) => {
      await open({ [path]: new ErrorResponse(503, { message: "No leader" }) });
      expect([texts("[role=alert]"), pageText().includes("There is no app")]).toEqual([["No leader"], false]);
    },
  );

  test("resumes an app that last had one instance, and can force the change past a blocking deployment", async () => {
    const { changes } = await open({
      "/m/v2/apps/a/b": { app: app("/a/b", { instances: 0 }) },
      "/m/v2/apps/a/b/versions": { versions: ["v:1"] },
      "/m/v2/apps/a/b/versions/v%3A1": { instances: 1 },
      "PATCH /m/v2/apps/a/b": new ErrorResponse(409, { deployments: [] }),
    });
    for (const name of ["Resume", "Cancel the deployment and continue"]) await clickOn(name);
    expect(changes.at(-1)).toBe('PATCH /m/v2/apps/a/b?force=true {"instances":1}');
  });
});

test("a deployment's row names only three of its four apps, starting with the app that it is waiting for", async () => {
  const four = deployment("d", {
    affectedApps: ["/a", "/b", "/c", "/d"],
    waitsFor: [{ app: "/d", reasons: [] }],
    reverts: "c",
  });
  const others = Array.from({ length: 20 }, (_, index) => deployment(`d${index}`));
  await show(h(Deployments, { all: [four, ...others], marathon: "" }));
  await clickOn("Retry");
  expect([texts(".what")[0], texts("p.quiet, #question")]).toEqual([
    "/d/a/b and 1 more reverting a failed or canceled deployment: scale or update in place, step 1 of 2",
    ["and 1 more", "Retry the deployment of /d, /a, /b and more?"],
  ]);
});
