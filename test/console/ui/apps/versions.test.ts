// @vitest-environment happy-dom
/** An app's earlier versions, and rolling back to one. */
import { h } from "preact";
import { describe, expect, test } from "vitest";
import type { FailedDeployment } from "../../../../src/console/shared/marathon.ts";
import { Versions } from "../../../../src/console/ui/apps/versions.tsx";
import { ago, ErrorResponse, pageText } from "../page-driver.ts";
import { clickOn, never, queryAll, rerender, show, texts } from "../render-component.ts";
import { app, failedDeployment } from "../response-builders.ts";

describe("the versions of an app", () => {
  const [day, days, week] = [ago(90_000), ago(200_000), ago(700_000)];
  const web = app("/web", { instances: 2 });
  const pathOf = (version: string) => `/web/versions/${encodeURIComponent(version)}`;
  const view = (more = {}) => h(Versions, { app: web, path: "/web", failed: [], ...more });

  test.each<[string, FailedDeployment[], string[], string]>([
    ["the newest", [], [], "25 h ago"],
    [
      "the newest version regardless of other apps' failures",
      [failedDeployment({ appId: "/db", version: day })],
      [],
      "25 h ago",
    ],
    ["no version that failed", [failedDeployment({ version: day })], [], "2 days ago"],
    ["no version that was abandoned", [], [day, days], "8 days ago"],
    ["the newest version if all were abandoned", [], [day, days, week], "25 h ago"],
  ])("the version list preselects %s", async (_what, failed, givenUp, first) => {
    await show(view({ failed }), { "/web/versions": { versions: [web.version, day, days, week], givenUp } });
    expect(texts("[aria-pressed=true]")).toEqual([first]);
  });

  test("two versions with the same relative age are distinguished by their time of day", async () => {
    await show(view(), { "/web/versions": { versions: [ago(10), ago(11), day, ago(90_001), days] } });
    const timed = expect.stringMatching(/^25 h ago, \d\d:\d\d:\d\d$/);
    expect(texts("li button")).toEqual(["10 s ago", "11 s ago", timed, timed, "2 days ago"]);
  });

  test.each([
    ["/waits", never, ""],
    ["/new", { versions: [web.version] }, "No previous versions."],
    ["/away", new ErrorResponse(503, { message: "No leader" }), "No leader"],
  ])(
    "an empty version list shows a message or an error once the request completes (app %s)",
    async (path, answer, said) => {
      await show(view({ path }), { [`${path}/versions`]: answer });
      expect(pageText()).toBe(said);
    },
  );

  test("the selected rollback target stays selected when newer versions appear, until it becomes the current version", async () => {
    const known = { versions: [days] };
    await show(view(), { "/web/versions": known, [pathOf(days)]: web });
    known.versions = [day, days];
    await clickOn("Roll back to this version");
    expect(texts("[aria-pressed=true]")).toEqual(["2 days ago"]);
    await rerender(view({ app: { ...web, version: days } }));
    expect(texts("[aria-pressed=true]")).toEqual(["25 h ago"]);
  });

  test.each([
    [2, 0, "Cancel", 0],
    [2, 0, "Roll back and suspend", 1],
    [0, 0, undefined, 1],
    [2, 1, undefined, 1],
  ])(
    "a rollback needs confirmation only if it suspends the app (instances now: %i; after rollback: %i; button: %s; requests: %i)",
    async (instances, before, answer, count) => {
      const answers = { "/web/versions": { versions: [day] }, [pathOf(day)]: { ...web, instances: before } };
      const { changes } = await show(view({ app: { ...web, instances } }), answers);
      await clickOn("Roll back to this version");
      if (answer !== undefined) await clickOn(answer);
      expect(changes).toEqual(Array(count).fill(`PUT /web?force=false {"version":"${day}"}`));
    },
  );

  test("a rollback cancels a blocking deployment only on request, and Marathon's warning is shown", async () => {
    await show(view({ app: { ...web, instances: 1 } }), {
      "/web/versions": { versions: [day] },
      [pathOf(day)]: { ...web, instances: 0 },
      "PUT /web?force=false": new ErrorResponse(409, { deployments: [] }),
      "PUT /web?force=true": () => new Response("", { headers: { Warning: '299 m "mind"' } }),
    });
    await clickOn("Roll back to this version");
    expect(pageText()).toContain(
      "Suspend /web?That version has 0 instances, so rolling back stops 1 instance.",
    );
    for (const name of ["Roll back and suspend", "Cancel the deployment and continue"]) await clickOn(name);
    expect(texts("#problem p")).toEqual(["Completed with warnings:", "mind"]);
  });

  test("the diff between two versions has sorted keys and three lines of context", async () => {
    const of = (a: number, z: null | number) => ({
      version: web.version,
      z,
      i: 0,
      h: 0,
      g: 0,
      f: 0,
      e: 0,
      d: [0],
      a,
    });
    await show(view({ app: of(1, null) }), { "/web/versions": { versions: [day] }, [pathOf(day)]: of(2, 3) });
    expect(
      queryAll(".diff span").map(({ className, textContent }) => `${className}|${textContent.trimEnd()}`),
    ).toEqual([
      ...["same| {", 'removed|-  "a": 1,', 'added|+  "a": 2,', 'same|   "d": [', "same|     0", "same|   ],"],
      "same|…",
      ...[
        'same|   "g": 0,',
        'same|   "h": 0,',
        'same|   "i": 0,',
        'removed|-  "z": null',
        'added|+  "z": 3',
        "same| }",
      ],
    ]);
  });
});
