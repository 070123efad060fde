// @vitest-environment happy-dom
import { h } from "preact";
import { expect, test } from "vitest";
import { AppsPage } from "../../../../src/console/ui/apps/apps-page.tsx";
import { ClusterPage } from "../../../../src/console/ui/cluster/cluster-page.tsx";
import { Problems } from "../../../../src/console/ui/monitoring/problems.tsx";
import { routeOf } from "../../../../src/console/ui/route.ts";
import { ago, ErrorResponse, pageText, type Responses } from "../page-driver.ts";
import { advanceTime, queryAll, show, states, texts } from "../render-component.ts";
import { alert } from "./monitoring-builders.ts";

/** Each test has its own path prefix, because polled responses stay cached. */
let count = 0;
function showProblems(answers: Responses) {
  const marathon = `/m${count++}`;
  const prefixed = Object.entries(answers).map(([path, answer]) => [`${marathon}${path}`, answer]);
  return show(h(Problems, { marathon }), Object.fromEntries(prefixed));
}

const firing = (...alerts: object[]) => ({ "/v2/alerts": { enabled: true, alerts } });
const job = (id: string, run: object) => ({
  id,
  schedules: [],
  activeRuns: [],
  historySummary: { lastRun: { status: "FAILED", createdAt: ago(700), completedAt: ago(600), ...run } },
});
const links = () => queryAll("a").map((link) => link.getAttribute("href"));

test("an alert shows its summary, age, reason and fix, and links to its app, job and host", async () => {
  await showProblems(firing(alert({ job: "report", host: "agent1" })));
  expect(texts("li b, li .quiet, li .id")).toEqual([
    "app /shop/web is in a crash loop",
    "for 5 min",
    "It serves no requests.",
    "provision app logs /shop/web",
  ]);
  expect(links()).toEqual(["#/app/shop/web", "#/job/report", "#/host/agent1"]);
});

test("markup in an alert stays text", async () => {
  const markup = "<img src=x>";
  await showProblems(firing(alert({ summary: markup, description: markup, fix: markup, host: markup })));
  expect([queryAll("img"), texts("li b")]).toEqual([[], [markup]]);
});

test("a silenced alert is muted and comes last", async () => {
  await showProblems(
    firing(alert({ silencedUntil: ago(-7_200) }), alert({ name: "B", severity: "warning" })),
  );
  expect(states()).toEqual(["wait: warning", "off: silenced"]);
  expect(texts("li.silenced")[0]).toContain("silence ends in 2 h");
});

test("problems after the fourth are collapsed", async () => {
  await showProblems(firing(...[..."abcdef"].map((name) => alert({ name }))));
  expect([texts("summary"), queryAll("details li").length]).toEqual([["2 more problems"], 2]);
});

test("a healthy cluster says that no alerts are firing, and its volumes are not polled", async () => {
  const { reads } = await showProblems(firing());
  expect(pageText()).toBe("No alerts are firing.");
  expect(reads.filter((path) => path.includes("volumes"))).toEqual([]);
});

test.each([
  ["monitoring is off", { "/v2/alerts": { enabled: false, alerts: [] } }],
  ["Marathon has no alerts route", {}],
])("one line says how to turn monitoring on if %s", async (_case, answers) => {
  await showProblems(answers);
  expect(pageText()).toBe(
    "Monitoring is off. For alerts and graphs, set monitoring_enabled: true and monitoring_webhook_url, then run provision inventory.ini.",
  );
});

test("the page never looks healthy once Alertmanager stops responding", async () => {
  let answer: object = { enabled: true, alerts: [] };
  await showProblems({ "/v2/alerts": () => answer });
  answer = new ErrorResponse(502, { message: "No Alertmanager responds" });
  await advanceTime(10_000);
  expect(pageText()).toBe("Could not load the alerts: No Alertmanager responds (last updated 10 s ago)");
});

test("failed jobs are listed without monitoring, but stopped and successful ones are not", async () => {
  const jobs = [
    job("a", { message: "exit 2" }),
    job("b", { reason: "stopped" }),
    job("c", { status: "SUCCESS" }),
  ];
  await showProblems({ "/v2/jobs": jobs });
  expect(texts("li b, li .quiet")).toEqual(["job a failed: exit 2", "10 min ago"]);
  expect(links()).toEqual(["#/job/a"]);
});

test("a failed job that has an alert is listed once", async () => {
  await showProblems({ ...firing(alert({ job: "a" })), "/v2/jobs": [job("a", {}), job("b", {})] });
  expect(texts("li b")).toEqual([alert().summary, "job b failed"]);
});

test("failed and overdue backups are listed without monitoring, once for each volume set", async () => {
  const failed = { set: "/db#0", backup: { overdue: true, failure: { at: ago(60), message: "no space" } } };
  const others = [true, false].map((overdue, index) => ({ set: `/queue#${index + 1}`, backup: { overdue } }));
  await showProblems({ "/v2/volumes": { volumes: [failed, failed, ...others, {}] } });
  expect(texts("li b")).toEqual(["the backup of /db failed: no space", "the backup of /queue#1 is overdue"]);
});

test.each([
  ["Marathon's", AppsPage],
  ["a master's", ClusterPage],
])("%s start page lists alerts while there is no leader", async (_daemon, Page) => {
  const noLeader = new ErrorResponse(503, { message: "No leader" });
  const answers = { ...firing(alert()), "/v2/apps": noLeader, "/ui/mesos/state": noLeader };
  await show(h(Page, { route: routeOf(""), marathon: "", showsProblems: true }), answers);
  expect(texts("[role=alert], li b")).toEqual(["No leader", alert().summary]);
});
