/** Tests Marathon requests during leader changes and broken connections. The network and the clock are fake. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { ProvisionError } from "../../../src/base/errors/errors.ts";
import { pause } from "../../../src/base/time/timers.ts";
import {
  MarathonClient,
  type MarathonRequest,
  marathonSchemas,
  OutcomeUnknownError,
} from "../../../src/cluster/client/marathon-client.ts";
import { type CallOptions, HttpCallError } from "../../../src/scheduler/http/client/http-client.ts";

const { requestBytes } = vi.hoisted(() => ({ requestBytes: vi.fn() }));
vi.mock("../../../src/scheduler/http/client/http-client.ts", async (real) => ({
  ...(await real<object>()),
  requestBytes,
}));
beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const answer = (status: number, json: unknown = {}, leader?: string) => ({
  status,
  headers: { "x-marathon-leader": leader },
  bytes: Buffer.from(JSON.stringify(json)),
});
const broken = (sent: boolean, code = "ECONNRESET") =>
  new HttpCallError({ url: "http://m", message: "cut", sent, cause: Object.assign(new Error(), { code }) });

type Wire = (path: string, ms: number, call: CallOptions) => object | Promise<object>;

/** If `wire` returns an Error, it is thrown. */
function clientWithFakeNetwork(wire: Wire, credentials?: () => string | undefined) {
  const began = performance.now();
  const course: string[] = [];
  const note = (what: string): void => void course.push(`${performance.now() - began} ${what}`);
  requestBytes.mockImplementation(async (call: CallOptions) => {
    const path = new URL(call.url).pathname;
    note(`${call.method} ${path}`);
    const said = await wire(path, performance.now() - began, call);
    if (said instanceof Error) throw said;
    return said;
  });
  const user = new AbortController();
  const marathon = new MarathonClient("http://m", user.signal, credentials, () => note("silence"));
  const ask = (how: Partial<MarathonRequest> = {}): Promise<unknown> =>
    marathon
      .ask("/it", marathonSchemas.anything, { action: "change /www", ...how })
      .catch((error: unknown) => error);
  return { marathon, ask, course, user };
}
const runTimersUntil = async <T>(work: Promise<T>): Promise<T> =>
  (await Promise.all([work, vi.runAllTimersAsync()]))[0];

test.each([502, 503])("a first request that gets %i is retried until there is a leader", async (status) => {
  const { ask, course } = clientWithFakeNetwork((_, ms) => (ms < 500 ? answer(status) : answer(200, "yes")));
  expect(await runTimersUntil(ask())).toBe("yes");
  expect(course).toEqual(["0 GET /it", "250 GET /it", "500 GET /it"]);
});

test("the client waits 20 seconds for a leader, and only at the start of a command", async () => {
  const { ask, course } = clientWithFakeNetwork(() => answer(503));
  expect(await runTimersUntil(ask())).toMatchObject({ status: 503 });
  expect(course.splice(0).at(-1)).toBe("20000 GET /it");
  expect(await runTimersUntil(ask())).toMatchObject({ status: 503 });
  expect(course).toEqual(["20000 GET /it"]);
});

test.each<[string, object, boolean, boolean]>([
  ["HTTP 499", answer(499), true, false],
  ["HTTP 500", answer(500), true, true],
  ["HTTP 503", answer(503), true, true],
  ["HTTP 503", answer(503), false, false],
  ["a connection that breaks", broken(true), true, true],
  ["a connection that breaks", broken(true), false, false],
  ["no connection", broken(false), true, false],
])(
  "a PUT that gets %s is not retried, and reports an unknown outcome only if Marathon may have applied a change (case %#)",
  async (_, said, isChange, isUnknown) => {
    const { ask, course } = clientWithFakeNetwork(() => said);
    const error = await runTimersUntil(ask({ method: "PUT", isChange }));
    expect([error instanceof Error, error instanceof OutcomeUnknownError]).toEqual([true, isUnknown]);
    expect(course).toEqual(["0 PUT /it"]);
  },
);

test.each([
  ["ECONNREFUSED", /^use --url http:\/\/HOST:8080 from an address in cluster_allow/],
  ["SELF_SIGNED_CERT_IN_CHAIN", /NODE_EXTRA_CA_CERTS=ca\.pem$/],
  ["ERR_TLS_CERT_ALTNAME_INVALID", /^use --url with a name or address in the certificate/],
])(
  "a refused connection or a certificate error gets a suggested fix for that cause (error code %s)",
  async (code, fix) => {
    expect(
      ((await runTimersUntil(clientWithFakeNetwork(() => broken(false, code)).ask())) as ProvisionError).fix,
    ).toMatch(fix);
  },
);

test("an internal error is not reported as a connection failure", async () => {
  const defect = new TypeError("no function");
  expect(await runTimersUntil(clientWithFakeNetwork(() => defect).ask())).toBe(defect);
});

test("a body is sent as JSON, and a GET has none", async () => {
  const { ask } = clientWithFakeNetwork((_path, _ms, { body }) => answer(200, body ?? "none"));
  expect([await ask({ method: "PUT", body: { instances: 2 } }), await ask()]).toEqual([
    '{"instances":2}',
    "none",
  ]);
});

test.each([
  ["obtains a password after a 401 is resent", 401, "ann:pw", 2],
  ["has no other password is not resent", 401, undefined, 1],
  ["was already authorized is not resent", 200, "ann:pw", 1],
])(
  "a request is resent only after a 401 that yields a new password (case: a request whose SSH tunnel %s)",
  async (_, status, learnt, times) => {
    let password: string | undefined;
    const wire: Wire = (_path, _ms, { credentials }) => {
      password = learnt;
      return answer(credentials === undefined ? status : 200);
    };
    const { ask, course } = clientWithFakeNetwork(wire, () => password);
    await runTimersUntil(ask({ method: "POST" }));
    expect(course).toHaveLength(times);
  },
);

test.each([
  [1, "/a"],
  [5, "/a, /b, /c, /d, /e"],
  [7, "/a, /b, /c, /d, /e and 2 more"],
])(
  "the error for a change blocked by a deployment of %i apps lists the apps as: %s",
  async (count, names) => {
    const affectedApps = [..."abcdefg"].slice(0, count).map((name) => `/${name}`);
    const deployments = [
      { id: "other", version: "1", affectedApps: ["/z"] },
      { id: "d", version: "1", affectedApps },
    ];
    const { ask } = clientWithFakeNetwork((path) =>
      path === "/it" ? answer(409, { deployments: [{ id: "d" }] }) : answer(200, deployments),
    );
    expect(await runTimersUntil(ask({ method: "PUT" }))).toMatchObject({
      state: `another deployment is in progress for ${names}`,
    });
  },
);

test("looking up the deployment behind a 409 conflict does not loop if the lookup also returns 409", async () => {
  const { ask, course } = clientWithFakeNetwork(() => answer(409, { deployments: [{ id: "d" }] }));
  expect(await runTimersUntil(ask({ method: "PUT" }))).toMatchObject({
    state: expect.stringContaining("in progress for this app"),
  });
  expect(course).toEqual(["0 PUT /it", "0 GET /v2/deployments"]);
});

test("concurrent slow requests print one waiting notice, and a later slow request prints another", async () => {
  const { ask, course } = clientWithFakeNetwork(() => pause(5_000).then(() => answer(200)));
  await runTimersUntil(Promise.all([ask({ method: "PUT" }), ask({ method: "PUT" })]));
  await runTimersUntil(ask({ method: "PUT" }));
  expect(course.filter((line) => line.endsWith("silence"))).toEqual(["4000 silence", "9000 silence"]);
});

const frozen = ({ signal }: CallOptions): Promise<Error> => pause(60_000, signal).then(() => broken(true));

test("stalled requests share one poll for the leader every 500 ms, and are resent once the leader changes", async () => {
  const { marathon, ask, course } = clientWithFakeNetwork((path, ms, call) => {
    if (ms >= 5_000) return answer(200, "of m2", "m2");
    return path === "/it" ? frozen(call) : answer(200, {}, "m1");
  });
  await marathon.read("/v2/info");
  expect(await runTimersUntil(Promise.all([ask(), ask()]))).toEqual(["of m2", "of m2"]);
  expect(course.filter((line) => line.endsWith("/it"))).toEqual([
    "0 GET /it",
    "0 GET /it",
    "5000 GET /it",
    "5000 GET /it",
  ]);
  expect(new Set(course.filter((line) => line.endsWith("/v2/leader")))).toEqual(
    new Set([4_000, 4_500, 5_000].map((ms) => `${ms} GET /v2/leader`)),
  );
});

test("an aborted request is not resent", async () => {
  const { ask, course, user } = clientWithFakeNetwork((_path, _ms, call) => frozen(call));
  setTimeout(() => user.abort(), 1_000);
  expect(await runTimersUntil(ask())).toMatchObject({ code: "connection-failed" });
  expect(course).toEqual(["0 GET /it"]);
});

test("task counts that Marathon omits default to 0", () => {
  expect(marathonSchemas.definition.parse({ id: "/www", instances: 1, version: "1" })).toMatchObject({
    tasksRunning: 0,
    tasksUnhealthy: 0,
  });
});

test.each(["", "/", "/ui", "/ui/#/apps/a", "/v2//", "#", "/#a"])(
  "the suffix %j is stripped from Marathon's URL",
  (end) => {
    const urls = ["http://m:8080", "https://ui/v2x/at"];
    expect(urls.map((url) => new MarathonClient(url + end, new AbortController().signal).url)).toEqual(urls);
  },
);

test("a connection error names the attempted action, and for a change says how to check the outcome", async () => {
  const { ask } = clientWithFakeNetwork(() => broken(true));
  const told = { code: "connection-failed", state: expect.stringContaining("cut") };
  expect(await runTimersUntil(ask())).toMatchObject({ ...told, action: "change /www" });
  expect(await runTimersUntil(ask({ method: "PUT", isChange: true }))).toMatchObject({
    ...told,
    action: "confirm the request to change /www",
    why: expect.stringContaining("will still be applied"),
    fix: "check the current state with the list subcommand before retrying",
  });
});

test("an aborted change is not reported as having an unknown outcome", async () => {
  const { ask, user } = clientWithFakeNetwork((_path, _ms, call) => frozen(call));
  setTimeout(() => user.abort(), 1_000);
  expect(await runTimersUntil(ask({ method: "PUT", isChange: true }))).toMatchObject({
    action: "change /www",
  });
});

test("the time-limited client that within() returns still sends credentials and passes on Marathon's warnings", async () => {
  const { marathon } = clientWithFakeNetwork(
    (_path, _ms, { credentials, headers }) => ({
      ...answer(200, [credentials, headers]),
      headers: { warning: '299 - "odd"' },
    }),
    () => "ann:pw",
  );
  const warn = vi.fn();
  expect(await marathon.within(60_000).ask("/it", marathonSchemas.anything, { action: "ask", warn })).toEqual(
    ["ann:pw", { Accept: "application/json", "Content-Type": "application/json" }],
  );
  expect(warn.mock.calls).toEqual([["odd"]]);
});

test("a completed request leaves no timer, and a response without a leader header is not a leader change", async () => {
  const { marathon, ask, course } = clientWithFakeNetwork((path) =>
    path === "/it"
      ? pause(5_000).then(() => answer(200))
      : answer(200, {}, path === "/first" ? "m1" : undefined),
  );
  await marathon.read("/first");
  expect(vi.getTimerCount()).toBe(0);
  await runTimersUntil(ask());
  expect(course.filter((line) => line.endsWith("/it"))).toEqual(["0 GET /it"]);
});

test("fields that upstream Marathon omits get default values", () => {
  const task = { id: "t", appId: "/a", host: "s1", version: "1" };
  const failure = {
    appId: "/a",
    taskId: "t",
    host: "s1",
    message: "no",
    state: "S",
    timestamp: "2",
    version: "1",
  };
  const app = { id: "/a", instances: 1, version: "1", cmd: "kept" };
  const tasks = [{ ...task, healthCheckResults: [{ alive: true }] }];
  expect(marathonSchemas.app.parse({ app: { ...app, tasks, lastTaskFailure: failure } }).app).toEqual({
    ...app,
    cpus: 0,
    mem: 0,
    versionInfo: { lastConfigChangeAt: "" },
    labels: {},
    ports: [],
    healthChecks: [],
    deployments: [],
    tasksStaged: 0,
    tasksRunning: 0,
    tasksHealthy: 0,
    tasksUnhealthy: 0,
    lastTaskFailure: { ...failure, slaveId: "" },
    tasks: [
      {
        ...task,
        slaveId: "",
        ports: [],
        state: "",
        stagedAt: "",
        healthCheckResults: [{ alive: true, lastFailure: null, lastFailureCause: null }],
      },
    ],
  });
  const deployment = { id: "d", version: "1", affectedApps: [] };
  expect(marathonSchemas.deployments.parse([{ ...deployment, steps: [[]] }])).toEqual([
    { ...deployment, currentActions: [], currentStep: 0, totalSteps: 0 },
  ]);
  expect(marathonSchemas.queue.parse({ queue: [{ app, delay: { overdue: true } }] }).queue).toEqual([
    {
      app: { id: "/a" },
      count: 0,
      since: "",
      delay: { timeLeftSeconds: 0, overdue: true },
      processedOffersSummary: { rejectSummaryLastOffers: [] },
    },
  ]);
  expect([marathonSchemas.versions.parse({ versions: [] }), marathonSchemas.frameworkId.parse({})]).toEqual([
    { versions: [], givenUp: [] },
    { frameworkId: null },
  ]);
});

const waits = { app: "/a", reasons: ["a"], gist: "b", tellsFailure: true, outdated: ["0"] };
const actions = [{ action: "Scale", app: "/a" }];
test.each<[keyof typeof marathonSchemas, unknown]>([
  [
    "deployments",
    [
      {
        id: "d",
        version: "1",
        affectedApps: ["/a"],
        currentActions: actions,
        steps: [{ actions }],
        currentStep: 1,
        totalSteps: 2,
        reverts: "c",
        waitsFor: [waits],
      },
    ],
  ],
  [
    "failedDeployments",
    [{ id: "d", version: "1", appId: "/a", reason: "r", onFailure: "hold", taskId: "t", stderr: "e" }],
  ],
  ["end", { hasSucceeded: false, proxiesBehind: ["m1"] }],
  ["end", {}],
  [
    "plan",
    {
      changes: [
        {
          app: "/a",
          effect: "new",
          values: [
            { field: "a", before: null },
            { field: "b", after: [1] },
          ],
        },
      ],
    },
  ],
  ["history", { history: [{}, { taskId: "t", host: "s1" }] }],
])("parsing keeps every field of the built-in Marathon's %s response", (name, json) => {
  expect(marathonSchemas[name].parse(json)).toEqual(json);
});

test("when a request is resent to a new leader, the original request is aborted", async () => {
  const signals: (AbortSignal | undefined)[] = [];
  const { ask } = clientWithFakeNetwork((path, ms, call) => {
    if (path === "/it") signals.push(call.signal);
    return ms === 0 ? frozen(call) : answer(200, [signals[0]?.aborted], "m2");
  });
  expect(await runTimersUntil(ask())).toEqual([true]);
});

test("responses and errors are decoded as UTF-8", async () => {
  expect(await clientWithFakeNetwork(() => answer(200, "größe")).ask()).toBe("größe");
  expect(await clientWithFakeNetwork(() => answer(400, { message: "größe" })).ask()).toMatchObject({
    state: "größe",
  });
});

test("an abort ends the wait for a leader", async () => {
  const { ask, user, course } = clientWithFakeNetwork((_path, _ms, { signal }) =>
    signal?.aborted ? broken(false) : answer(503),
  );
  setTimeout(() => user.abort(), 100);
  await runTimersUntil(ask());
  expect(course).toEqual(["0 GET /it", "100 GET /it"]);
});
