/** Tests how a deployment is followed over time. Marathon's responses and the clock are fake. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ProvisionError } from "../../../../src/base/errors/errors.ts";
import { pause } from "../../../../src/base/time/timers.ts";
import {
  type App,
  type MarathonClient,
  MarathonRejectedError,
} from "../../../../src/cluster/client/marathon-client.ts";
import {
  failedDeployments,
  trackDeployment,
  waitForDeploymentEnd,
} from "../../../../src/cluster/operations/apps/follow-deployment.ts";
import { appOf, versions } from "./app-fixture.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

interface Moment {
  readonly deployments?: readonly object[];
  readonly apps?: readonly App[];
  readonly failed?: readonly object[];
  readonly throws?: Error;
  /** Marathon's record of how the deployment ended. Upstream Marathon rejects this request. */
  readonly end?: object;
  /** The deployment ends this long after the poll, and Marathon answers the request that waits for that. */
  readonly endsAfterMs?: number;
}

/** Creates a fake Marathon that answers each poll with the next of `moments`. The last one repeats. */
function marathonOf(moments: readonly Moment[]) {
  const seen = { looks: 0, paths: [] as string[] };
  const ask = async (path: string) => {
    const isLook = /^\/v2\/deployments(\?|$)/.test(path);
    if (isLook) seen.looks++;
    const {
      deployments = [],
      apps = [appOf({})],
      failed = [],
      throws,
      end,
      endsAfterMs,
    } = moments[seen.looks - 1] ?? moments.at(-1) ?? {};
    seen.paths.push(path);
    if (throws !== undefined) throw throws;
    if (path.endsWith("/end?waitMs=500") && endsAfterMs !== undefined)
      return await pause(endsAfterMs).then(() => ({ hasSucceeded: true }));
    if (path.includes("/end")) return end ?? Promise.reject(errorResponse(404));
    return isLook ? deployments : path.endsWith("/failed") ? failed : { apps, queue: [] };
  };
  return { marathon: { ask } as unknown as MarathonClient, seen };
}

const { signal } = new AbortController();
async function followed(
  moments: readonly Moment[],
  {
    timeoutMs = 60_000,
    ids = ["/www"],
    isRemoval = false,
    onHold = undefined as (() => void) | undefined,
  } = {},
) {
  const { marathon, seen } = marathonOf(moments);
  const said: string[] = [];
  const started = { deploymentId: "d", version: versions.now };
  const [outcome] = await Promise.all([
    trackDeployment(
      marathon,
      { started, ids, isRemoval },
      { timeoutMs, onHold, signal, say: (line) => said.push(line) },
    ),
    vi.runAllTimersAsync(),
  ]);
  return { outcome, said, ...seen };
}
const waitsFor = (reason: string, ids = ["/www"]): Moment => ({
  deployments: [
    {
      id: "d",
      affectedApps: ids,
      currentActions: ids.map((app) => ({ app, action: "ScaleApplication" })),
      waitsFor: ids.map((app) => ({ app, reasons: [reason] })),
    },
  ],
});
const checked = appOf({ healthChecks: [{}] as App["healthChecks"] });
const released = (version: string): Moment => ({
  apps: [appOf({ tasks: [{ id: "t", state: "TASK_RUNNING", version }] as unknown as App["tasks"] })],
});
const errorResponse = (status: number) => new MarathonRejectedError("ask", status, "");

test.each<[string, Moment[], boolean, number, string]>([
  ["an app with a health check is done immediately", [{ apps: [checked] }], false, 1, "done"],
  ["an app without a health check is polled again", [{}], false, 2, "done"],
  [
    "the second poll detects a failure in an app without a health check",
    [{}, { apps: [appOf({ tasksRunning: 1 })] }],
    false,
    2,
    "failed",
  ],
  ["new instances without a health check are watched for 5 s", [released(versions.now)], false, 11, "done"],
  [
    "instances that started before the deployment ended are watched too",
    [{ ...waitsFor("x"), ...released(versions.now) }, released(versions.now)],
    false,
    11,
    "done",
  ],
  [
    "an instance that fails after a delay is detected",
    [...Array(4).fill(released(versions.now)), { apps: [appOf({ tasksRunning: 1 })] }],
    false,
    5,
    "failed",
  ],
  ["instances of the old version are not watched", [released(versions.old)], false, 2, "done"],
  ["a removed app needs no second poll", [{ apps: [] }], true, 1, "done"],
])(
  "after a deployment ends, an app without a health check is polled again to catch an early exit (case: %s)",
  async (_, moments, isRemoval, looks, kind) => {
    expect(await followed(moments, { isRemoval })).toMatchObject({ looks, outcome: { kind } });
  },
);

const ended: Moment = { apps: [checked], end: { hasSucceeded: true } };
const running: Moment = { ...waitsFor("x"), ...released(versions.now) };

test.each<[string, Moment[], number]>([
  ["as soon as Marathon reports the end", [{ ...waitsFor("x"), endsAfterMs: 70 }, ended], 70],
  ["at the next poll if Marathon does not wait", [{ ...waitsFor("x"), end: {} }, ended], 500],
  ["at the next poll if Marathon lacks the route", [waitsFor("x"), ended], 500],
  ["exactly at the minimum uptime", [{ ...running, endsAfterMs: 70 }, released(versions.now)], 5_000],
  ["at once if the minimum uptime has passed", [...Array(12).fill(running), released(versions.now)], 6_000],
])("on a fake clock, following ends %s", async (_, moments, ms) => {
  const startedAt = Date.now();
  expect([(await followed(moments)).outcome.kind, Date.now() - startedAt]).toEqual(["done", ms]);
});

test("an app with instances is not reported as scaled to zero", async () => {
  expect((await followed([{}])).outcome).toEqual({ kind: "done" });
});

test("each wait reason is printed at most once, and short-lived ones are skipped by a three-second rate limit", async () => {
  const reasons = [..."abbbbbcddddddaaaaaaaa"].map((reason) => waitsFor(reason));
  const { said } = await followed([...reasons, {}]);
  expect(said.map((line) => line.at(-1))).toEqual(["a", "c", "d"]);
});

test("a timeout gives the reason of the app that lacks instances", async () => {
  const apps = [appOf({ id: "/a" }), appOf({ id: "/b", tasksRunning: 1 })];
  const moment = { ...waitsFor("room", ["/a", "/b"]), apps };
  expect(await followed([moment], { timeoutMs: 2000, ids: ["/a", "/b"] })).toMatchObject({
    looks: 5,
    outcome: { kind: "gaveUp", why: expect.stringMatching(/^\/b: .*room$/) },
  });
});

test.each([
  ["rollback", "rolling back", "back"],
  ["hold", "leaving the app as it is", undefined],
])(
  'a failed deployment\'s reason describes the failure action %s as "%s"',
  async (onFailure, words, failureActionId) => {
    const failed = ["other", "d"].map((id) => ({ id, appId: "/www", reason: `${id} failed`, onFailure }));
    const back =
      failureActionId === undefined ? [] : [{ id: failureActionId, affectedApps: ["/db"], reverts: "d" }];
    const deployments = [{ id: "a colleague's", affectedApps: ["/www"] }, ...back];
    const { outcome } = await followed([{ failed, deployments }]);
    expect(outcome).toMatchObject({
      kind: "failed",
      why: `d failed. Failure action: ${words}`,
      failureActionId,
    });
  },
);

test.each([
  [errorResponse(500), true],
  [new ProvisionError({ code: "connection-failed", action: "ask", state: "cut" }), true],
  [errorResponse(404), true],
  [errorResponse(429), true],
  [new ProvisionError({ code: "bad-usage", action: "ask", state: "odd" }), false],
])(
  "only transient errors are retried while following a deployment (error: %s; retried: %s)",
  async (throws, passes) => {
    const moments = [{ throws }, {}];
    const ending = (work: Promise<unknown>) => work.catch((error: unknown) => error);
    expect(await ending(followed(moments).then(({ outcome }) => outcome.kind))).toBe(
      passes ? "done" : throws,
    );
    const { marathon, seen } = marathonOf(moments);
    const isOver = ending(waitForDeploymentEnd(marathon, "d", { timeoutMs: 9000, signal }));
    await vi.runAllTimersAsync();
    expect([await isOver, seen.looks]).toEqual(passes ? [true, 2] : [throws, 1]);
  },
);

test.each([500, 429])("HTTP %i is an error, not an empty list of failed deployments", async (status) => {
  await expect(failedDeployments(marathonOf([{ throws: errorResponse(status) }]).marathon)).rejects.toThrow(
    `HTTP ${status}`,
  );
});

test("after a failure, tracking waits briefly for the last log lines, and returns only the failed app", async () => {
  const failure = { id: "d", appId: "/www", reason: "it failed", onFailure: "hold", taskId: "www.1" };
  const failed = [failure];
  setTimeout(() => Object.assign(failure, { stderr: "boom" }), 700);
  const apps = [appOf({ id: "/db", tasksRunning: 0 }), appOf({})];
  expect((await followed([{ apps, failed }], { ids: ["/db", "/www"] })).outcome).toMatchObject({
    stderr: "boom",
    apps: [{ id: "/www" }],
  });
});

const short = { tasksRunning: 1 };
const oneOfTwo = { kind: "failed", why: "/www: 1 of 2 instances running" };
const succeeded = (app: App): Moment => ({ apps: [app], end: { hasSucceeded: true } });

test.each<[string, Moment[], object]>([
  [
    "an instance that passes its check and exits later does not fail it",
    [succeeded({ ...checked, ...short })],
    { kind: "done" },
  ],
  [
    "a later exit in an app that it was seen to change does not fail it",
    [waitsFor("x"), succeeded({ ...checked, ...short, version: versions.old })],
    { kind: "done" },
  ],
  [
    "an app that it did not change must be running",
    [succeeded({ ...checked, ...short, version: versions.old })],
    oneOfTwo,
  ],
  ["an app without a health check must be running", [succeeded(appOf(short))], oneOfTwo],
  [
    "a canceled one counts as failed even if all instances are running",
    [{ end: { hasSucceeded: false } }],
    { kind: "failed", why: "the deployment was canceled" },
  ],
])(
  "once Marathon records a deployment's outcome, only unchanged apps and those without a health check can still fail it (case: %s)",
  async (_, moments, outcome) => {
    expect((await followed(moments)).outcome).toMatchObject(outcome);
  },
);

test("an app's removal is reported as successful even if someone has redeployed the app since", async () => {
  expect((await followed([succeeded(appOf(short))], { isRemoval: true })).outcome).toEqual({ kind: "done" });
});

test("a deployment whose version changed through scaling is not mistaken for another user's deployment", async () => {
  const scaled = {
    deployments: waitsFor("x").deployments?.map((one) => ({ ...one, version: versions.later })) ?? [],
  };
  expect((await followed([scaled, { apps: [appOf({ version: versions.later })] }])).outcome).toEqual({
    kind: "done",
  });
});

test("an app without a health check is polled once more after the deployment ends, and apps scaled to zero are reported", async () => {
  const apps = [checked, appOf({ id: "/job", instances: 0, tasksRunning: 0 })];
  const { outcome, looks } = await followed([{ apps }], { ids: ["/www", "/job"] });
  expect([outcome, looks]).toEqual([{ kind: "done", idle: ["/job"] }, 2]);
});

test("apps are requested with their tasks, last failure and wait reasons", async () => {
  expect((await followed([{}])).paths).toContain(
    "/v2/apps?id=%2Fwww&embed=apps.tasks&embed=apps.lastTaskFailure&embed=apps.waitsFor&embed=apps.routeWarnings",
  );
});

test("if no app lacks instances, a timeout gives the last request error as its reason", async () => {
  expect((await followed([{ throws: errorResponse(503) }], { timeoutMs: 1000 })).outcome).toEqual({
    kind: "gaveUp",
    why: "Marathon is not responding: HTTP 503",
    apps: [],
  });
});

test.each([
  ["an instance whose last log lines never arrive", { taskId: "www.1" }, 4],
  ["an instance whose last log lines are available", { taskId: "www.1", stderr: "boom" }, 1],
  ["no instance", {}, 1],
])(
  "after a deployment fails, polling continues only while the failed instance's last log lines are missing (case: %s)",
  async (_, more, times) => {
    const { paths } = await followed([
      { failed: [{ id: "d", appId: "/www", reason: "no", onFailure: "hold", ...more }] },
    ]);
    expect(paths.filter((path) => path.endsWith("/failed"))).toHaveLength(times);
  },
);

test('trackDeployment returns "done" for a finished deployment, and "interrupted" if it is aborted', async () => {
  const what = { started: { deploymentId: "d", version: versions.now }, ids: ["/www"] };
  const until = (signal: AbortSignal) =>
    trackDeployment(marathonOf([{}]).marathon, what, { timeoutMs: 9000, signal, say: () => undefined });
  const [outcomes] = await Promise.all([
    Promise.all([signal, AbortSignal.abort()].map(until)),
    vi.runAllTimersAsync(),
  ]);
  expect(outcomes).toEqual([{ kind: "done" }, { kind: "interrupted" }]);
});

test.each([
  ["d", false, 5],
  ["another", true, 1],
])(
  "waitForDeploymentEnd times out only if the awaited deployment is still running (deployment id: %s; ended: %s)",
  async (id, isOver, looks) => {
    const { marathon, seen } = marathonOf([waitsFor("x")]);
    const [found] = await Promise.all([
      waitForDeploymentEnd(marathon, id, { timeoutMs: 2000, signal }),
      vi.runAllTimersAsync(),
    ]);
    expect([found, seen.looks]).toEqual([isOver, looks]);
  },
);

test("Marathon's routing warnings about an app are returned with the deployment's outcome", async () => {
  const { outcome } = await followed([{ apps: [{ ...appOf({}), routeWarnings: ["unreachable"] } as App] }]);
  expect(outcome).toEqual({ kind: "done", warnings: ["unreachable"] });
});

test("the outcome names the hosts whose HAProxy has not applied the change", async () => {
  const { outcome } = await followed([{ end: { hasSucceeded: true, proxiesBehind: ["m1"] } }]);
  expect(outcome).toEqual({ kind: "done", proxiesBehind: ["m1"] });
});

test("after a deployment ends, tracking does not wait for a staging instance, and ignores unrelated apps", async () => {
  const tasks = [{ id: "t", state: "TASK_STAGING", version: versions.now }] as unknown as App["tasks"];
  const apps = [appOf({ tasks }), appOf({ id: "/www2", instances: 0 })];
  const { outcome, looks } = await followed([{ apps }]);
  expect([outcome, looks]).toEqual([{ kind: "done" }, 2]);
});

test("Marathon's wait reason is printed, even for an affected app that the command did not name", async () => {
  const waiting = [{ app: "/db", reasons: ["room, since 5 s"], gist: "room" }];
  const deployments = waitsFor("", ["/db"]).deployments?.map((one) => ({ ...one, waitsFor: waiting })) ?? [];
  const { said } = await followed([{ deployments, apps: [appOf({ id: "/db" })] }, {}]);
  expect(said).toEqual(["/db: 0 of 2 instances running; room, since 5 s"]);
});

test("a deployment that disappears before its health checks pass is reported as stopped", async () => {
  expect((await followed([waitsFor("x"), { apps: [checked] }])).outcome).toMatchObject({
    why: "the deployment was stopped before it finished; /www: health checks passed for 0 of 2 instances",
  });
});

test("a concurrent change to an app that the deployment did not affect is not a failure", async () => {
  const apps = [appOf({}), appOf({ id: "/db", version: versions.later })];
  expect((await followed([waitsFor("x"), { apps }], { ids: ["/www", "/db"] })).outcome).toEqual({
    kind: "done",
  });
});

test("an unknown failure action is shown by name, and a Marathon without the failed-deployments API gives an empty list", async () => {
  const { outcome } = await followed([
    { failed: [{ id: "d", appId: "/www", reason: "no", onFailure: "retry" }] },
  ]);
  expect(outcome).toMatchObject({ why: "no. Failure action: retry" });
  for (const status of [404, 499])
    expect(await failedDeployments(marathonOf([{ throws: errorResponse(status) }]).marathon)).toEqual([]);
});

test("an abort between two polls ends the wait, whatever the next request does", async () => {
  const user = new AbortController();
  const how = { timeoutMs: 9000, signal: user.signal, say: () => undefined };
  const moments = [waitsFor("x"), { throws: new Error("aborted") }];
  const what = { started: { deploymentId: "d", version: versions.now }, ids: ["/www"] };
  const ends = [
    trackDeployment(marathonOf(moments).marathon, what, how),
    waitForDeploymentEnd(marathonOf(moments).marathon, "d", how),
  ];
  await vi.advanceTimersByTimeAsync(499);
  user.abort();
  expect(await Promise.all(ends)).toEqual([{ kind: "interrupted" }, false]);
});

const withCanary = (fields: object, ids = ["/www"]): Moment => ({
  deployments: waitsFor("x", ids).deployments?.map((deployment) => ({
    ...deployment,
    canaries: [{ app: "/www", phase: "holding", instances: 1, ready: 1, ...fields }],
  })),
});

test.each([
  ["is ready for manual promotion", withCanary({}), "held"],
  ["is starting", withCanary({ phase: "starting", ready: 0 }), "done"],
  ["has lost its instance", withCanary({ ready: 0 }), "done"],
  ["is in a paused timed hold", withCanary({ holdSeconds: 60 }), "done"],
  ["is promoted", withCanary({ phase: "promoted" }), "done"],
  ["is held while another app still deploys", withCanary({}, ["/www", "/db"]), "done"],
])(
  "tracking returns early only if a canary is ready for manual promotion (case: the canary %s)",
  async (_, moment, kind) => {
    expect((await followed([moment, {}])).outcome.kind).toBe(kind);
  },
);

test("a canary's countdown to automatic promotion is reported every 30 s, and can be excluded from the timeout", async () => {
  const hold = withCanary({ holdSeconds: 59, promoteAt: new Date(Date.now() + 59_000).toISOString() });
  const moments = [...Array(118).fill(hold), withCanary({ phase: "promoted" }), {}];
  const { outcome, said } = await followed(moments, { timeoutMs: 5_000, onHold: () => undefined });
  expect([outcome.kind, ...said.slice(0, -1)]).toEqual([
    "done",
    "/www: 1 of 1 canary ready, automatic promotion in 59 s",
    "/www: 1 of 1 canary ready, automatic promotion in 29 s",
  ]);
  expect((await followed(moments, { timeoutMs: 5_000 })).outcome.kind).toBe("gaveUp");
});

const unconfirmed: Moment = {
  apps: released(versions.now).apps?.map((app) => ({ ...app, unconfirmedTasks: ["t"] })) ?? [],
};
const longerThanTheWatch = Array<Moment>(30).fill(unconfirmed);

test.each<[string, Moment, string]>([
  ["is done when its agent confirms that it runs", released(versions.now), "done"],
  ["fails when its exit is reported after the watch", { apps: [appOf({ tasksRunning: 0 })] }, "failed"],
  ["is never done without a confirmation", unconfirmed, "gaveUp"],
  [
    "is done while it restarts after its work",
    { apps: [appOf({ tasksRunning: 0, isRestarting: true })] },
    "done",
  ],
])("a new instance on a slow agent %s", async (_what, last, kind) => {
  const { outcome, looks } = await followed([...longerThanTheWatch, last]);
  expect([outcome.kind, looks > longerThanTheWatch.length]).toEqual([kind, true]);
});
