// @vitest-environment happy-dom
/** The app list and the navigation around it. */

import { act } from "preact/test-utils";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { replaceRoute } from "../../../../src/console/ui/use-route.ts";
import {
  ago,
  click,
  eventually,
  fill,
  findControl,
  linkOf,
  pageText,
  press,
  visit,
  waitForNoText,
  waitForRows,
  waitForText,
} from "../page-driver.ts";
import { app, deployment, instance } from "../response-builders.ts";

const failure = {
  appId: "/shop/jobs",
  taskId: "jobs.1",
  host: "slave1",
  slaveId: "S1",
  message: "exit 3",
  state: "TASK_FAILED",
  timestamp: ago(60),
  version: ago(60),
};
const apps = [
  app("/top", { instances: 0, tasksRunning: 0 }),
  app("/shop/web", {
    instances: 3,
    tasksRunning: 3,
    tasksHealthy: 2,
    tasksUnhealthy: 0,
    healthChecks: [{}],
    ports: [10_001, 10_002],
    labels: { team: "red" },
  }),
  app("/shop/jobs", { instances: 2, mem: 1024, tasksRunning: 1, lastTaskFailure: failure }),
];
const answers = {
  "/v2/apps": { apps },
  "/v2/queue": { queue: [] },
  "/v2/deployments": [],
  "/v2/info": { leader: "master1:8080", frameworkId: "F1", version: "1.2" },
  "/v2/tasks": { tasks: [instance("web.1", { appId: "/shop/web", host: "Slave7" })] },
};

const web = ["web", "running", "3 of 3", "", "1.5", "192 MB", "10001, 10002"];
const jobs = ["jobs", "failing exit 3", "1 of 2", "", "1", "2 GB", ""];
const shop = ["shop 2 apps", "1 degraded", "4 of 5", "", "2.5", "2.2 GB", ""];
const top = ["/top", "suspended", "0 of 0", "", "0", "0 MB", ""];

describe("the list of apps", () => {
  test("has collapsible groups with totals, and a total for all apps", async () => {
    await visit({ answers });
    await waitForRows("Apps", [shop, jobs, web, top]);
    await waitForText("3 apps, 4 of 5 instances, 2.5 CPUs, 2.2 GB");
    await waitForText("Marathon 1.2, leader master1:8080, framework F1");
    await waitForText("No deployments in progress");
    expect(document.querySelector("td.health [role=img]")?.getAttribute("aria-label")).toBe(
      "67% healthy, 0% unhealthy",
    );
    expect(await linkOf("web")).toBe("#/app/shop/web");
    await click("shop");
    await waitForRows("Apps", [shop, top]);
    expect((await findControl("shop")).getAttribute("aria-expanded")).toBe("false");
    await click("shop");
    await waitForRows("Apps", [shop, jobs, web, top]);
  });

  test("can be searched by label and host, and keeps the search in the URL", async () => {
    await visit({ at: "#/apps", answers });
    press("/");
    expect(document.activeElement?.id).toBe("search");
    const search = "Search apps by id, label or host";
    await fill(search, "team:red");
    await waitForRows("Apps", [["/shop/web", ...web.slice(1)]]);
    expect(location.hash).toBe("#/apps?search=team%3Ared");
    await fill(search, "host:slave7");
    await waitForRows("Apps", [["/shop/web", ...web.slice(1)]]);
    await fill(search, "nowhere");
    await waitForText("No matching apps.");
    await waitForText("0 apps, 0 of 0 instances");
  });

  test("filters by state until the same button is pressed again", async () => {
    await visit({ at: "#/apps", answers });
    await click("1 failing");
    await waitForRows("Apps", [["/shop/jobs", ...jobs.slice(1)]]);
    expect((await findControl("1 failing")).getAttribute("aria-pressed")).toBe("true");
    await click("1 failing");
    await waitForRows("Apps", [shop, jobs, web, top]);
    expect(pageText()).not.toContain("unhealthy");
  });

  test("sorts by resource use, and the arrow keys move between rows", async () => {
    await visit({ at: "#/apps", answers });
    await fill("Sort order", "mem");
    const sorted = [jobs, web].map(([name, ...cells]) => [`/shop/${name}`, ...cells]);
    await waitForRows("Apps", [...sorted, top]);
    expect(location.hash).toBe("#/apps?order=mem");
    (await findControl("/shop/jobs")).focus();
    press("ArrowDown");
    expect(document.activeElement?.textContent).toBe("/shop/web");
    press("ArrowUp");
    expect(document.activeElement?.textContent).toBe("/shop/jobs");
  });

  test("restores focus to the row from which the user left", async () => {
    await visit({ at: "#/apps?order=mem", answers });
    (await findControl("/shop/web")).focus();
    location.hash = "#/app/shop/web";
    await waitForText("There is no app /shop/web.");
    location.hash = "#/apps?order=mem";
    await eventually(() => expect(document.activeElement?.textContent).toBe("/shop/web"));
  });

  test("shows a message if there are no apps, and another if Marathon has no leader", async () => {
    const info = { leader: null, frameworkId: null, version: "1.2" };
    await visit({ answers: { ...answers, "/v2/apps": { apps: [] }, "/v2/info": info } });
    await waitForText("No apps yet.");
    await waitForText("leader none, framework not registered yet");
  });

  test("keeps its last data and shows an error while the daemon is unreachable", async () => {
    let isAway = false;
    const queue = (): object => {
      if (isAway) throw new Error("connection refused");
      return { queue: [] };
    };
    await visit({ answers: { ...answers, "/v2/queue": queue } });
    await waitForRows("Apps", [shop, jobs, web, top]);
    isAway = true;
    document.dispatchEvent(new Event("visibilitychange"));
    await waitForText("The server is not responding (last updated 0 s ago)");
    await waitForRows("Apps", [shop, jobs, web, top]);
    isAway = false;
    document.dispatchEvent(new Event("visibilitychange"));
    await waitForNoText("not responding");
  });
});

describe("a deployment in progress", () => {
  test("shows its actions and apps, and can be rolled back or stopped", async () => {
    const many = deployment("d1", {
      affectedApps: ["/a", "/b", "/c", "/d", "/e"],
      currentActions: [
        { action: "StartApplication", app: "/a" },
        { action: "StartApplication", app: "/b" },
        { action: "ScaleApplication", app: "/c" },
      ],
    });
    const { changes } = await visit({ answers: { ...answers, "/v2/deployments": [many] } });
    await waitForText("1 deployment in progress");
    await waitForText("/a/b/c and 2 more start, scale or update in place, step 1 of 2");
    await click("Roll back");
    await waitForText("Roll back the deployment of /a, /b, /c and more?");
    expect(changes).toEqual([]);
    await click("Roll back deployment");
    await click("Stop here");
    await click("Stop deployment");
    await eventually(() =>
      expect(changes).toEqual(["DELETE /v2/deployments/d1", "DELETE /v2/deployments/d1?force=true"]),
    );
  });

  test("a deployment that is itself a rollback offers Retry, which keeps the rollback's target version", async () => {
    const { changes } = await visit({
      answers: { ...answers, "/v2/deployments": [deployment("d2", { reverts: "d1" })] },
    });
    await click("Retry");
    await waitForText("Retrying keeps its target");
    await click("Retry deployment");
    await eventually(() => expect(changes).toEqual(["DELETE /v2/deployments/d2"]));
  });

  test("only the first 20 deployments are listed, and the rest are counted", async () => {
    const all = Array.from({ length: 23 }, (_, index) => deployment(`d${index}`));
    await visit({ answers: { ...answers, "/v2/deployments": all } });
    await waitForText("23 deployments in progress");
    await waitForText("and 3 more");
  });
});

describe("every page", () => {
  test("opens scrolled to the top with its own title, including through an /apps/ID link", async () => {
    await visit({ at: "#/apps", answers });
    const scrolled = vi.spyOn(globalThis, "scrollTo");
    onTestFinished(() => scrolled.mockRestore());
    document.title = "";
    location.hash = "#/apps/shop/web";
    await waitForText("There is no app /shop/web.");
    expect([document.title, scrolled.mock.calls]).toEqual(["shop/web · apps · Provision", [[0, 0]]]);
  });

  test.each([
    [
      "marathon",
      "Apps Jobs Volumes Secrets Previews Cluster",
      "",
      { "app/a": "Apps", "edit/b": "Apps", new: "Apps", "agent/S1": "Cluster" },
    ],
    [
      "master",
      "Cluster Apps Jobs Volumes Secrets Previews",
      "/ui/marathon",
      { apps: "Apps", "app/a": "Apps", "edit/b": "Apps", cluster: "Cluster" },
    ],
    ["agent", "This agent Cluster", undefined, { "agent/S1": "Cluster" }],
  ] as const)(
    "the console served by the %s has the menu %s, marks the current section, and calls Marathon's API under the prefix %j",
    async (server, parts, marathon, pages) => {
      const { reads } = await visit({ server, answers: {} });
      const links = () => [...document.querySelectorAll("header a")];
      expect(
        links()
          .map(({ textContent }) => textContent)
          .join(" "),
      ).toBe(parts);
      for (const [page, part] of Object.entries(pages)) {
        await act(() => replaceRoute(`#/${page}`));
        expect(
          links()
            .filter((link) => link.matches("[aria-current=page]"))
            .map(({ textContent }) => textContent),
        ).toEqual([part]);
      }
      const before = new Set(reads.flatMap((path) => /^.*(?=\/v2\/)/.exec(path) ?? []));
      expect([...before]).toEqual(marathon === undefined ? [] : [marathon]);
      // An agent cannot act on another agent.
      expect(reads.includes("/ui/mesos/slaves?slave_id=S1")).toBe(server === "marathon");
    },
  );

  test("discards typed input when the user switches to another app", async () => {
    const two = {
      "/ui/marathon/v2/apps/a": { app: app("/a") },
      "/ui/marathon/v2/apps/b": { app: app("/b") },
    };
    const { changes } = await visit({ server: "master", at: "#/app/b", answers: two });
    await findControl("Instances");
    await act(() => replaceRoute("#/app/a"));
    await fill("Instances", "5");
    const scrolled = vi.spyOn(globalThis, "scrollTo");
    onTestFinished(() => scrolled.mockRestore());
    await act(() => replaceRoute("#/app/b"));
    expect([((await findControl("Instances")) as HTMLInputElement).value, scrolled.mock.calls]).toEqual([
      "1",
      [[0, 0]],
    ]);
    await act(() => replaceRoute("#/new"));
    await click("Create");
    await eventually(() => expect(location.hash).toBe("#/app/hello"));
    expect(changes).toEqual([expect.stringMatching(/^POST \/ui\/marathon\/v2\/apps /)]);
  });

  test("ignores a click on a button that just moved under the mouse", async () => {
    await visit({ at: "#/apps", answers });
    const button = await findControl("shop");
    const under = vi.spyOn(document, "elementFromPoint").mockReturnValue(null);
    onTestFinished(() => under.mockRestore());
    document.dispatchEvent(new PointerEvent("pointermove", { pointerType: "mouse" }));
    under.mockReturnValue(button);
    document.querySelector("h1")?.append("!");
    await eventually(() => expect(under.mock.results.at(-1)?.value).toBe(button));
    expect(
      button.dispatchEvent(new MouseEvent("click", { bubbles: true, cancelable: true, detail: 1 })),
    ).toBe(false);
  });

  test("keeps the user's text selection when the selected text is updated", async () => {
    // Consoles from earlier tests still observe the old body.
    document.body.replaceWith(document.createElement("body"));
    await visit({ at: "#/apps", answers });
    const text = (await findControl("New app")).firstChild as Text;
    onTestFinished(() => getSelection()?.removeAllRanges());
    getSelection()?.setBaseAndExtent(text, 4, text, 7);
    document.dispatchEvent(new Event("selectionchange"));
    text.data = "Another app";
    await eventually(() => expect(getSelection()?.toString()).toBe("app"));
  });
});
