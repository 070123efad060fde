// @vitest-environment happy-dom
/** Which requests each page sends, and how often. Every open app list may read a thousand apps. */
import { type ComponentChildren, h } from "preact";
import { expect, test, vi } from "vitest";
import { AppPage } from "../../../src/console/ui/apps/app-page.tsx";
import { AppsPage } from "../../../src/console/ui/apps/apps-page.tsx";
import { AgentPage } from "../../../src/console/ui/cluster/agent-page.tsx";
import { ClusterPage } from "../../../src/console/ui/cluster/cluster-page.tsx";
import { EditAppPage } from "../../../src/console/ui/editor/editor.tsx";
import { FilesPage } from "../../../src/console/ui/logs/files-page.tsx";
import { routeOf } from "../../../src/console/ui/route.ts";
import { ago } from "./page-driver.ts";
import { actAndFlush, advanceTime, fakeLogFiles, queryAll, rerender, show } from "./render-component.ts";
import { app, instance } from "./response-builders.ts";

const answers = {
  "/m/v2/apps/web": { app: app("/web", { tasks: [instance("a")] }) },
  "/m/v2/apps/web/versions": { versions: [ago(90_000)] },
  "/m/v2/info": { frameworkId: "F1" },
  "/ui/mesos/state": { elected_time: 1, unreachable_slaves: 0, slaves: [], frameworks: [] },
  "/ui/mesos/agents/S1/files/read": fakeLogFiles({ a: "" }),
};
const at = (place: string) => ({ route: routeOf(`#/${place}`), marathon: "/m", id: "S1" });
const ofApp = (id: string) => ({
  [`/m/v2/apps/${id}?embed=app.waitsFor`]: 2,
  "/m/v2/queue?embed=lastUnusedOffers": 2,
  "/m/v2/deployments?embed=reverts&embed=readOnly": 2,
  "/m/v2/deployments/failed": 5,
  "/m/v2/info": 10,
});
const ofCluster = { "/ui/mesos/state": 3, "/ui/mesos/masters": 10, "/ui/mesos/usage": 15 };
const agent = "/ui/mesos/agents/S1";
const file = (verb: string, rest: string) =>
  `${agent}/files/${verb}?path=/frameworks/F1/executors/a/runs/latest${rest}`;

test.each<[string, (props: ReturnType<typeof at>) => ComponentChildren, Record<string, number>]>([
  [
    "apps?search=host:a",
    AppsPage,
    {
      "/m/v2/apps?embed=apps.lastTaskFailure&embed=apps.waitsFor": 2,
      "/m/v2/queue?embed=waitsFor": 2,
      "/m/v2/deployments?embed=reverts&embed=readOnly": 2,
      "/m/v2/info": 10,
      "/m/v2/tasks": 10,
      "/m/v2/alerts": 10,
      "/m/v2/jobs?embed=activeRuns&embed=schedules&embed=historySummary": 10,
      "/m/v2/volumes": 60,
    },
  ],
  [
    "app/web",
    AppPage,
    {
      ...ofApp("web"),
      [`${agent}/monitor/statistics`]: 5,
      "/ui/mesos/tasks?framework_id=F1&limit=2000&order=desc": 5,
    },
  ],
  ["app/web?tab=graphs", AppPage, { ...ofApp("web"), "/m/v2/graphs/apps/web?seconds=3600": 30 }],
  ["app/web?tab=failures", AppPage, { ...ofApp("web"), "/m/v2/failures/web": 5 }],
  ["app/web?tab=history", AppPage, { ...ofApp("web"), "/m/v2/history/web": 2 }],
  [
    "app/web?tab=logs&file=stderr",
    AppPage,
    { ...ofApp("web"), [file("read", "/stderr&offset=-1&length=0")]: 1 },
  ],
  [
    "app/web?tab=versions",
    AppPage,
    {
      ...ofApp("web"),
      "/m/v2/apps/web/versions?embed=givenUp": 10,
      [`/m/v2/apps/web/versions/${ago(90_000)}`]: 60,
    },
  ],
  ["app/gone", AppPage, { ...ofApp("gone"), "/m/v2/groups/gone?embed=group.groups": 10 }],
  ["edit/web", EditAppPage, { "/m/v2/apps/web": 5 }],
  ["cluster/roles", ClusterPage, { ...ofCluster, "/ui/mesos/roles": 3 }],
  [
    "cluster/masters",
    ClusterPage,
    { ...ofCluster, "/ui/mesos/masters": 5, "/ui/mesos/zookeeper": 5, "/m/v2/leader?embed=contenders": 5 },
  ],
  [
    "agent/S1",
    AgentPage,
    { [`${agent}/state`]: 3, [`${agent}/monitor/statistics`]: 5, "/ui/mesos/slaves?slave_id=S1": 3 },
  ],
  [
    "files/S1/F1/a?folder=b&file=c",
    FilesPage,
    { [file("browse", "")]: 5, [file("browse", "/b")]: 5, [file("read", "/c&offset=-1&length=0")]: 1 },
  ],
])(
  "the page %s polls only the API paths that it needs, each at its own interval",
  async (place, Page, expected) => {
    await show(null, answers);
    const times = new Map<string, Set<number>>();
    const { fetch } = globalThis;
    vi.stubGlobal("fetch", (url: string, init: RequestInit) => {
      const path = decodeURIComponent(url.slice(location.origin.length));
      times.set(path, (times.get(path) ?? new Set<number>()).add(Date.now() / 1000));
      return fetch(url, init);
    });
    await rerender(h(Page, at(place)));
    await actAndFlush(() =>
      queryAll<HTMLDetailsElement>("details").map((details) => Object.assign(details, { open: true })),
    );
    await advanceTime(1000 * Math.max(...Object.values(expected)));
    const paces = [...times].flatMap(([path, [first = 0, second]]) =>
      second === undefined ? [] : [[path, second - first]],
    );
    expect(Object.fromEntries(paces)).toEqual(expected);
  },
);
