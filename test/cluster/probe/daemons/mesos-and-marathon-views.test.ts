/** Turns the responses of Mesos masters and Marathons into the leader's name and the leader's state. */

import { describe, expect, test } from "vitest";
import { z } from "zod";
import { queryMarathonView } from "../../../../src/cluster/probe/daemons/marathon-view.ts";
import { queryMesosView } from "../../../../src/cluster/probe/daemons/mesos-view.ts";
import { parseJsonResponse } from "../../../../src/cluster/probe/daemons/parse-json-response.ts";
import type { HttpResponse } from "../../../../src/provisioning/host-scripts/query.ts";

const none: HttpResponse = { status: -1, headers: {}, body: new Uint8Array(), url: "", elapsedMs: 1 };
const jsonResponse = (json: unknown): HttpResponse => ({
  ...none,
  status: 200,
  body: Buffer.from(JSON.stringify(json)),
});
/** Responds by path, ignoring the query string. Other paths return 404. */
const answering = (answers: Readonly<Record<string, HttpResponse>>) => async (path: string) =>
  answers[path.replace(/\?.*/, "")] ?? { ...none, status: 404 };
/** The host's clock is a second ahead. */
const toHere = (ms: number): number => ms - 1_000;

describe("querying a Mesos master", () => {
  const ask = (answers: Readonly<Record<string, HttpResponse>>) => queryMesosView(answering(answers), toHere);
  const resources = { cpus: 2, mem: 2000 };
  const slave = { hostname: "s1", registered_time: 10, resources, used_resources: { cpus: 1 } };

  test("the result is undefined if the master does not respond, and names the leader if the master is a follower", async () => {
    expect(await ask({ "/master/slaves": { ...none, failure: "ECONNREFUSED" } })).toBeUndefined();
    const moved = { ...none, status: 307, headers: { location: "//m1:5050/master/slaves" } };
    expect(await ask({ "/master/slaves": moved })).toEqual({ leader: "m1:5050" });
    expect(await ask({ "/master/slaves": { ...none, status: 503 } })).toEqual({ leader: undefined });
  });

  test("a leader's result lists its agents, frameworks and tasks that exited on their own", async () => {
    const view = await ask({
      "/master/slaves": jsonResponse({
        slaves: [slave, { ...slave, hostname: "s2", port: 5052, active: false, reregistered_time: 20 }],
        recovered_slaves: [{ hostname: "s3" }],
      }),
      "/master/state-summary": jsonResponse({
        frameworks: [
          { name: "marathon", active: true, connected: false },
          { name: "old", active: true },
        ],
      }),
      "/master/tasks": jsonResponse({
        tasks: [
          { id: "shop_www.1", state: "TASK_FAILED", statuses: [{ timestamp: 5 }, { timestamp: 9 }] },
          { id: "www.1", state: "TASK_KILLED" },
          { id: "db.1", state: "TASK_ERROR" },
        ],
      }),
      "/api/v1": jsonResponse({ get_master: { elected_time: 3, master_info: { hostname: "m1" } } }),
    });
    const first = {
      hostname: "s1",
      port: 5051,
      isActive: true,
      isDeactivated: false,
      registeredAt: 9_000,
      total: { cpus: 2, memMb: 2000 },
      used: { cpus: 1, memMb: 0 },
    };
    expect(view).toEqual({
      leader: "m1:5050",
      led: {
        electedAt: 2_000,
        agents: [first, { ...first, hostname: "s2", port: 5052, isActive: false, registeredAt: 19_000 }],
        awaited: ["s3"],
        frameworks: [
          { name: "marathon", hostname: "", isConnected: false },
          { name: "old", hostname: "", isConnected: true },
        ],
        ended: [
          { app: "/shop/www", at: 8_000 },
          { app: "/db", at: -1_000 },
        ],
      },
    });
  });

  test("the result includes task end times and framework connection times when all tasks are requested", async () => {
    const ended = { state: "TASK_KILLED", statuses: [{ timestamp: 9 }] };
    const framework = { name: "marathon", active: true, registered_time: 2, reregistered_time: 5 };
    const answers = answering({
      "/master/slaves": jsonResponse({ slaves: [] }),
      "/master/state-summary": jsonResponse({ frameworks: [framework] }),
      "/master/tasks": jsonResponse({
        tasks: [
          { id: "a", state: "TASK_RUNNING" },
          { id: "a", ...ended },
          { id: "b", ...ended },
        ],
      }),
    });
    const { led } = (await queryMesosView(answers, toHere, { withAllTasks: true })) ?? {};
    expect(Object.fromEntries(led?.tasksLivedUntil ?? [])).toEqual({ a: Number.POSITIVE_INFINITY, b: 8_000 });
    expect(led?.frameworks).toMatchObject([{ connectedAt: 4_000 }]);
  });

  test("a Mesos master that serves its agent list counts as the leader even if it does not return its own name", async () => {
    const view = await ask({ "/master/slaves": jsonResponse({ slaves: [] }) });
    expect(view).toMatchObject({
      leader: "itself",
      led: { electedAt: undefined, frameworks: [], ended: [] },
    });
  });
});

describe("querying a Marathon", () => {
  const info = { version: "1.11", elected: true, leader: "m1:8080" };
  const time = "1970-01-01T00:00:05.000Z";
  const ask = (answers: Readonly<Record<string, unknown>>, hostname = "m1") => {
    const all = Object.entries({ "/v2/info": info, ...answers }).map(
      ([path, json]) => [path, jsonResponse(json)] as const,
    );
    return queryMarathonView(answering(Object.fromEntries(all)), { toHere, hostname });
  };

  test("a follower's result has only the leader's name and the version", async () => {
    const apps = { "/v2/apps": { apps: [] } };
    expect(await queryMarathonView(answering({}), { toHere, hostname: "m1" })).toBeUndefined();
    const follower = { leader: "m1:8080", version: "1.11" };
    // A follower proxies the request, so the response is the leader's.
    expect(await ask(apps, "m2")).toEqual(follower);
    expect(await ask({ ...apps, "/v2/info": { ...info, elected: false } })).toEqual(follower);
    expect(await ask({})).toEqual({ ...follower, isUntold: true });
    expect(await ask(apps)).toEqual({ ...follower, led: { apps: [] } });
  });

  test("in a public app, only the ports labeled PROVISION_INTERNAL count as internal", async () => {
    const portDefinitions = [{}, { labels: { PROVISION_INTERNAL: "true" } }];
    const tasks = [{ id: "www.1", host: "s1", state: "TASK_RUNNING", ports: [31_000, 31_001] }];
    const apps = [{ id: "/www", instances: 1, portDefinitions, tasks }];
    const answers = answering({ "/v2/info": jsonResponse(info), "/v2/apps": jsonResponse({ apps }) });
    const view = await queryMarathonView(answers, { toHere, hostname: "m1", withWorkloads: true });
    expect(view?.led?.apps[0]?.internalPorts).toEqual([{ host: "s1", port: 31_001 }]);
  });

  test("a leader's result lists the apps with their waiting reasons and last failures", async () => {
    const failure = { timestamp: time, host: "s1", state: "TASK_FAILED", message: "no" };
    const checks = [{ alive: true }, { alive: false, lastFailureCause: "HTTP 500" }];
    const www = {
      id: "/www",
      instances: 2,
      tasksRunning: 1,
      tasksUnhealthy: 1,
      versionInfo: { lastConfigChangeAt: time },
      lastTaskFailure: failure,
      tasks: [{ id: "www.1", host: "s1", stagedAt: time, healthCheckResults: checks }],
    };
    const rejected = [
      { reason: "InsufficientCpus", declined: 2 },
      { reason: "InsufficientMemory", declined: 0 },
    ];
    const entry = {
      count: 1,
      since: time,
      delay: { timeLeftSeconds: 7 },
      app: { id: "/www" },
      waitsFor: ["s1: 1 CPUs short"],
      processedOffersSummary: { processedOffersCount: 3, rejectSummaryLastOffers: rejected },
    };
    const view = await ask({
      "/v2/apps": { apps: [www, { id: "/well", instances: 1 }] },
      "/v2/apps//www/versions": { versions: [time, "1970-01-01T00:00:01.000Z"] },
      "/v2/queue": { queue: [entry, { ...entry, app: { id: "/well" }, count: 0 }] },
      "/v2/deployments": [
        { version: "1970-01-01T00:00:09.000Z", affectedApps: ["/www"] },
        { version: time, affectedApps: ["/www"] },
      ],
    });
    expect(view?.led?.apps).toEqual([
      {
        id: "/www",
        wanted: 2,
        running: 1,
        unhealthy: 1,
        changedAt: 4_000,
        hasEarlier: true,
        deployingSince: 4_000,
        instances: [
          { id: "www.1", host: "s1", state: "TASK_RUNNING", stagedAt: 4_000, complaint: "HTTP 500" },
        ],
        lastFailure: { ...failure, timestamp: 5_000, at: 4_000 },
        waiting: {
          since: 4_000,
          delayedMs: 7_000,
          offers: 3,
          reasons: ["s1: 1 CPUs short"],
          rejections: [{ reason: "InsufficientCpus", agents: 2 }],
        },
      },
      { id: "/well", wanted: 1, running: 0, unhealthy: 0, hasEarlier: false, instances: [] },
    ]);
  });

  const later = "1970-01-01T01:00:00.000Z";
  test.each([
    ["has passed no check yet", {}, 1],
    ["has passed a check", { healthCheckResults: [{ alive: true }] }, 0],
    ["started long after the kill", { stagedAt: later }, 0],
    ["has no check any more", { healthChecks: [] }, 0],
    ["has a newer configuration", { lastConfigChangeAt: later }, 0],
  ])(
    "after a health check kills an instance, its replacement is presumed unhealthy (case: the replacement %s)",
    async (_, more, unhealthy) => {
      const { lastConfigChangeAt, healthChecks, ...task } = {
        healthChecks: [{}],
        lastConfigChangeAt: time,
        id: "www.2",
        stagedAt: time,
        ...more,
      };
      const lastTaskFailure = { timestamp: time, state: "TASK_KILLED", message: "killed" };
      const www = {
        id: "/www",
        instances: 1,
        healthChecks,
        versionInfo: { lastConfigChangeAt },
        lastTaskFailure,
        tasks: [task],
      };
      expect((await ask({ "/v2/apps": { apps: [www] } }))?.led?.apps).toMatchObject([
        { unhealthy, instances: [{ complaint: unhealthy === 0 ? undefined : "killed" }] },
      ]);
    },
  );
});

test("an agent is active by default, and a task's lifetime ends at its last terminal status", async () => {
  const slave = {
    hostname: "s1",
    pid: "slave(1)@192.0.2.7:5051",
    registered_time: 1,
    resources: {},
    used_resources: {},
  };
  const ended = (id: string, ...statuses: object[]) => ({ id, state: "TASK_LOST", statuses });
  const tasks = [
    { id: "back", state: "TASK_RUNNING" },
    ended("back", { timestamp: 9 }),
    ended("twice", { timestamp: 5 }, { timestamp: 9 }),
    ended("untimed", {}),
  ];
  const answers = {
    "/master/slaves": jsonResponse({ slaves: [slave] }),
    "/master/tasks": jsonResponse({ tasks }),
  };
  expect((await queryMesosView(answering(answers), toHere, { withAllTasks: true }))?.led).toMatchObject({
    agents: [{ ip: "192.0.2.7", isActive: true, isDeactivated: false, total: { cpus: 0, memMb: 0 } }],
    tasksLivedUntil: new Map([
      ["back", Number.POSITIVE_INFINITY],
      ["twice", 8_000],
      ["untimed", -1_000],
    ]),
  });
  const untold = answering({ "/master/slaves": answers["/master/slaves"] });
  expect((await queryMesosView(answering(answers), toHere))?.led?.tasksLivedUntil).toBeUndefined();
  expect(
    (await queryMesosView(untold, toHere, { withAllTasks: true }))?.led?.tasksLivedUntil,
  ).toBeUndefined();
});

describe("an app of a leading Marathon", () => {
  const at = (seconds: number): string => new Date(seconds * 1000).toISOString();
  async function viewOf(more: object, versions = [at(1), at(5)]) {
    const www = {
      id: "www",
      instances: 1,
      tasksRunning: 1,
      versionInfo: { lastConfigChangeAt: at(5) },
      ...more,
    };
    const answers = answering({
      "/v2/info": jsonResponse({ elected: true, leader: "m1:8080" }),
      "/v2/apps": jsonResponse({ apps: [www] }),
      "/v2/apps/www/versions": jsonResponse({ versions }),
    });
    return (await queryMarathonView(answers, { toHere, hostname: "m1" }))?.led?.apps[0];
  }

  test.each([
    [1, ["/srv/db"]],
    [0, undefined],
  ])(
    "an app pinned to one host shares its volume between old and new instances, unless it stops first (upgradeStrategy capacities: %d; shared volumes: %j)",
    async (capacity, volumes) => {
      const view = await viewOf({
        constraints: [["hostname", "CLUSTER", "s1"]],
        container: {
          docker: { image: "db" },
          volumes: [{ hostPath: "/srv/db", containerPath: "/d", mode: "RW" }],
        },
        upgradeStrategy: { minimumHealthCapacity: capacity, maximumOverCapacity: capacity },
      });
      expect(view?.overlappingVolumes).toEqual(volumes);
    },
  );

  test("an app's earlier versions are looked up only if it is not healthy", async () => {
    expect(await viewOf({})).toMatchObject({ unhealthy: 0, hasEarlier: undefined });
    expect(await viewOf({ tasksUnhealthy: 1 })).toMatchObject({ hasEarlier: true });
    expect(await viewOf({ tasksRunning: undefined }, [at(5)])).toMatchObject({
      running: 0,
      hasEarlier: false,
    });
  });

  test.each([
    [599, 1],
    [600, 0],
  ])(
    "an instance with no health result yet is unhealthy if it started within ten minutes of another's kill (delay: %i s; unhealthy: %i)",
    async (seconds, unhealthy) => {
      const lastTaskFailure = { timestamp: at(1_000), state: "TASK_KILLED", message: "killed" };
      const tasks = [{ id: "www.1", stagedAt: at(1_000 + seconds) }];
      expect(await viewOf({ healthChecks: [{}], lastTaskFailure, tasks })).toMatchObject({ unhealthy });
    },
  );
});

test("a master is queried with the exact Mesos API requests, and an invalid framework id is dropped", async () => {
  const frameworks = ["a-1", ";a", "a;", ""].map((id) => ({
    id,
    name: "f",
    active: true,
    registered_time: 7,
  }));
  const task = { id: "a_b_c.1", state: "TASK_FINISHED", slave_id: "S1" };
  const answers: Record<string, object> = {
    "/master/slaves": {
      slaves: [{ id: "S1", hostname: "s1", registered_time: 1, resources: {}, used_resources: {} }],
    },
    "/master/state-summary": { frameworks },
    "/master/tasks?order=des&limit=500": { tasks: [task] },
    '/api/v1{"type":"GET_MASTER"}': { get_master: { master_info: { hostname: "m1", port: 5055 } } },
    "/master/tasks?limit=20000": {
      tasks: ["STAGING", "STARTING", "KILLING", "UNREACHABLE", "GONE"].map((id) => ({
        id,
        state: `TASK_${id}`,
      })),
    },
  };
  const ask = async (path: string, body = "") => jsonResponse(answers[path + body] ?? {});
  const { leader, led } = (await queryMesosView(ask, toHere, { withAllTasks: true })) ?? {};
  expect([leader, led?.ended]).toEqual(["m1:5055", [{ app: "/a/b/c", host: "s1", at: -1_000 }]]);
  expect(led?.frameworks.map(({ id, connectedAt }) => [id, connectedAt])).toEqual(
    ["a-1", undefined, undefined, undefined].map((id) => [id, 6_000]),
  );
  expect([...(led?.tasksLivedUntil?.values() ?? [])]).toEqual([
    ...Array(4).fill(Number.POSITIVE_INFINITY),
    -1_000,
  ]);
  answers["/master/tasks?limit=20000"] = { tasks: Array(20_000).fill(task) };
  expect((await queryMesosView(ask, toHere, { withAllTasks: true }))?.led?.tasksLivedUntil).toBeUndefined();
});

test.each([
  [200, '"größe"', "größe"],
  [200, "1", undefined],
  [200, "<html>", undefined],
  [202, '"a"', undefined],
  [307, '"a"', undefined],
  [503, '"a"', undefined],
])(
  "a daemon's response is used only if it is HTTP 200 with JSON of the expected type (status: %i; body: %s; result: %j)",
  (status, text, known) => {
    expect(parseJsonResponse(z.string(), { ...none, status, body: Buffer.from(text) })).toBe(known);
  },
);

test("a redirect with a full URL names the leader, and a drained IPv6 agent is parsed", async () => {
  const ask = (answer: HttpResponse) => queryMesosView(answering({ "/master/slaves": answer }), toHere);
  expect(await ask({ ...none, status: 307, headers: { location: "https://m2:5050/a" } })).toEqual({
    leader: "m2:5050",
  });
  const slave = {
    hostname: "s1",
    pid: "slave(1)@[fd00::7]:5051",
    deactivated: true,
    registered_time: 1,
    resources: {},
    used_resources: {},
  };
  expect((await ask(jsonResponse({ slaves: [slave] })))?.led?.agents).toMatchObject([
    { ip: "[fd00::7]", isActive: true, isDeactivated: true },
  ]);
});

test("the Marathon view lists unreadable apps, and fetches versions for at most 20 failed apps", async () => {
  const at = (seconds: number): string => new Date(seconds * 1000).toISOString();
  const appOf = (id: string, state: string, task: string) => ({
    id,
    instances: 1,
    tasksRunning: 1,
    healthChecks: [{}],
    lastTaskFailure: { timestamp: at(9), state, message: "no" },
    tasks: [{ id: "t", state: task, stagedAt: at(9) }],
  });
  const failed = Array.from({ length: 20 }, (_, n) => appOf(`/a${n}`, "TASK_FAILED", "TASK_RUNNING"));
  const answers: Record<string, object> = {
    "/v2/info": { elected: true, leader: "m1:8080" },
    "/v2/apps?embed=apps.tasks&embed=apps.lastTaskFailure&embed=unreadable": {
      apps: [...failed, appOf("/killed", "TASK_KILLED", "TASK_STAGING")],
      unreadable: ["/odd"],
    },
    "/v2/queue?embed=waitsFor": {
      queue: [{ count: 1, delay: { timeLeftSeconds: 0 }, app: { id: "/killed" } }],
    },
    "/v2/deployments": [{ version: at(2) }, { version: at(5), affectedApps: ["/killed"] }],
  };
  expect(
    (await queryMarathonView(async (path) => jsonResponse(answers[path] ?? {}), { toHere, hostname: "m1" }))
      ?.led,
  ).toMatchObject({
    unreadable: ["/odd"],
    apps: [
      ...failed.map(() => ({ hasEarlier: false, unhealthy: 0 })),
      { hasEarlier: undefined, unhealthy: 0, deployingSince: 4_000, waiting: { offers: 0, rejections: [] } },
    ],
  });
});

test("an exit with 0 counts toward a crash loop only if it comes before the minimum uptime", async () => {
  const task = (id: string, state: string, seconds: number, mark?: string) => ({
    id,
    state,
    statuses: [
      { state: "TASK_RUNNING", timestamp: 10 },
      { state, timestamp: 10 + seconds, labels: mark && [{ key: "running_mark", value: mark }] },
    ],
  });
  const tasks = [
    task("worker", "TASK_FINISHED", 1, "1"),
    task("upstream-worker", "TASK_FINISHED", 15),
    task("at-once", "TASK_FINISHED", 1),
    task("reported-late", "TASK_FINISHED", 15, "0"),
    task("crash", "TASK_FAILED", 15, "1"),
  ];
  const answers = {
    "/master/slaves": jsonResponse({ slaves: [] }),
    "/master/tasks": jsonResponse({ tasks }),
  };
  const ended = (await queryMesosView(answering(answers), toHere, { withAllTasks: false }))?.led?.ended;
  expect(ended?.map(({ app }) => app)).toEqual(["/at-once", "/reported-late", "/crash"]);
});
