// @vitest-environment happy-dom
import { h } from "preact";
import { expect, test } from "vitest";
import { HostPage } from "../../../../src/console/ui/cluster/host-page.tsx";
import { isolatedIndexes, tickText } from "../../../../src/console/ui/monitoring/graph-specs.ts";
import { AppGraphPanel } from "../../../../src/console/ui/monitoring/graphs.tsx";
import { routeOf } from "../../../../src/console/ui/route.ts";
import { ErrorResponse, linkOf, pageText } from "../page-driver.ts";
import { queryAll, show, texts, typeInto } from "../render-component.ts";
import { agent } from "../response-builders.ts";
import { appGraphData } from "./monitoring-builders.ts";

/** Each test has its own app, because polled responses stay cached. */
let count = 0;
function showGraphs(answer: unknown, query = "") {
  const id = `/app${count++}`;
  const route = routeOf(`#/app/web?tab=graphs${query}`);
  return show(h(AppGraphPanel, { id, route, marathon: "" }), { [`/v2/graphs/apps${id}`]: answer });
}

const descriptions = () => queryAll(".plot").map((plot) => plot.getAttribute("aria-label"));
const none = [null, null, null];

test("each of an app's graphs has a text alternative", async () => {
  await showGraphs(appGraphData());
  expect(descriptions()).toEqual([
    "CPU cores in the last hour. used: latest 0.25, lowest 0.1, peak 0.9; reserved: 1",
    "Memory in the last hour. largest instance: latest 150 MB, lowest 100 MB, peak 200 MB; limit: 256 MB",
    "Requests in the last hour. all: latest 30/s, lowest 10/s, peak 1,200/s",
    "Errors in the last hour. 5xx: latest 0/s, lowest 0/s, peak 0.0003/s",
    "Response time in the last hour. mean: latest unknown, lowest 20 ms, peak 1.5 s",
  ]);
  expect(texts(".key.deployment")[0]).toMatch(/^1 deployment, last on \w+ \d+ \d\d:\d\d$/);
});

test("a missing limit is left out, and a graph without measurements says why it is empty", async () => {
  await showGraphs(appGraphData({ cpu: none, memoryLimit: none, requests: none }));
  expect(texts('[aria-label="Memory"] .key')).toEqual(["largest instance 150 MB"]);
  expect(texts(".empty")).toEqual([
    "No data in this period.",
    "No HTTP requests through HAProxy in this period.",
  ]);
});

test.each([
  ["", 3_600],
  ["&range=2w", 1_209_600],
  ["&range=99y", 3_600],
])("the query %j requests %i seconds", async (query, seconds) => {
  const { reads } = await showGraphs(appGraphData(), query);
  expect(reads.map((path) => path.split("?")[1])).toEqual([`seconds=${seconds}`]);
});

test("choosing a range stores it in the URL and keeps the tab", async () => {
  await showGraphs(appGraphData());
  await typeInto("Time range", "1d");
  expect(location.hash).toBe("#/app/web?tab=graphs&range=1d");
});

test.each([
  ["monitoring is off", { enabled: false }],
  ["Marathon has no graph routes", undefined],
])("one line says how to turn monitoring on if %s", async (_case, answer) => {
  await showGraphs(answer);
  expect([pageText().startsWith("Monitoring is off."), texts(".alert")]).toEqual([true, []]);
});

test.each([403, 502])("the message of an HTTP %i response is shown", async (status) => {
  await showGraphs(new ErrorResponse(status, { message: "the reason" }));
  expect(texts(".alert, .empty")).toEqual(["the reason"]);
});

test("a host's page has the machine's graphs and links to its agent, even a lost one", async () => {
  const graphs = appGraphData();
  const { cpu, memory } = graphs.series;
  const series = { ...graphs.series, cpuTotal: cpu, memoryTotal: memory, disk: memory, diskTotal: memory };
  await show(h(HostPage, { route: routeOf("#/host/slave-S1"), marathon: "" }), {
    "/v2/graphs/hosts/slave-S1": { ...graphs, series, deployments: [] },
    "/ui/mesos/slaves": { slaves: [agent("S2")], lost_slaves: [agent("S1")] },
  });
  expect(texts("figcaption > b").join()).toBe("CPU cores,Memory,Fullest disk,Requests,Errors,Response time");
  expect(await linkOf("View agent")).toBe("#/agent/S1");
});

test("an agent's console never claims that monitoring is off", async () => {
  await show(h(HostPage, { route: routeOf("#/host/m1"), marathon: undefined }));
  expect(texts("p")).toEqual([
    "An agent's console has no graphs. Open the console of Marathon or of a master.",
  ]);
});

test("only values between two gaps get a dot", () => {
  expect(isolatedIndexes([0, null, 1, 2, null, 3, null, 4])).toEqual([0, 5, 7]);
});

test("the time axis shows the date at midnight and the time otherwise", () => {
  const ticks = [0, 14].map((hour) => tickText(new Date(2026, 2, 1, hour).getTime() / 1000));
  expect(ticks).toEqual(["Mar 1", "14:00"]);
});
