/** How Marathon is asked while leaders change and connections break. The wire and the clock are played. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { ProvisionError } from "../../../../src/base/errors.ts";
import { pause } from "../../../../src/base/timers.ts";
import {
  type Ask,
  Marathon,
  OutcomeUnknown,
  schemas,
} from "../../../../src/cluster/operations/apps/marathon.ts";
import { type CallOptions, HttpCallError } from "../../../../src/scheduler/http/http-client.ts";

const { requestBytes } = vi.hoisted(() => ({ requestBytes: vi.fn() }));
vi.mock("../../../../src/scheduler/http/http-client.ts", async (real) => ({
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

/** What the wire gives as an Error is thrown. */
function behind(wire: Wire, credentials?: () => string | undefined) {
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
  const marathon = new Marathon("http://m", user.signal, credentials, () => note("silence"));
  const ask = (how: Partial<Ask> = {}): Promise<unknown> =>
    marathon.ask("/it", schemas.anything, { action: "change /www", ...how }).catch((error: unknown) => error);
  return { marathon, ask, course, user };
}
const ended = async <T>(work: Promise<T>): Promise<T> =>
  (await Promise.all([work, vi.runAllTimersAsync()]))[0];

test.each([502, 503])("a first question that meets %i is put again until somebody leads", async (status) => {
  const { ask, course } = behind((_, ms) => (ms < 500 ? answer(status) : answer(200, "yes")));
  expect(await ended(ask())).toBe("yes");
  expect(course).toEqual(["0 GET /it", "250 GET /it", "500 GET /it"]);
});

test("a leader is waited for 20 seconds, and only at the start of a command", async () => {
  const { ask, course } = behind(() => answer(503));
  expect(await ended(ask())).toMatchObject({ status: 503 });
  expect(course.splice(0).at(-1)).toBe("20000 GET /it");
  expect(await ended(ask())).toMatchObject({ status: 503 });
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
  "a PUT that meets %s is sent once, and is in doubt only as a change that arrived: %#",
  async (_, said, isChange, isUnknown) => {
    const { ask, course } = behind(() => said);
    const error = await ended(ask({ method: "PUT", isChange }));
    expect([error instanceof Error, error instanceof OutcomeUnknown]).toEqual([true, isUnknown]);
    expect(course).toEqual(["0 PUT /it"]);
  },
);

test.each([
  ["ECONNREFUSED", /^--url http:\/\/HOST:8080 from an address in cluster_allow/],
  ["SELF_SIGNED_CERT_IN_CHAIN", /^NODE_EXTRA_CA_CERTS=ca\.pem /],
  ["ERR_TLS_CERT_ALTNAME_INVALID", /^--url with a name or an address of that list/],
])("a connection that fails by %s is told with what helps", async (code, fix) => {
  expect(((await ended(behind(() => broken(false, code)).ask())) as ProvisionError).fix).toMatch(fix);
});

test("a defect of ours is not blamed on the connection", async () => {
  const defect = new TypeError("no function");
  expect(await ended(behind(() => defect).ask())).toBe(defect);
});

test("a body goes as JSON, and a question has none", async () => {
  const { ask } = behind((_path, _ms, { body }) => answer(200, body ?? "none"));
  expect([await ask({ method: "PUT", body: { instances: 2 } }), await ask()]).toEqual([
    '{"instances":2}',
    "none",
  ]);
});

test.each([
  ["learns a password by it is sent again", 401, "ann:pw", 2],
  ["has no other password is not", 401, undefined, 1],
  ["was let in is not", 200, "ann:pw", 1],
])("a request whose door %s", async (_, status, learnt, times) => {
  let password: string | undefined;
  const wire: Wire = (_path, _ms, { credentials }) => {
    password = learnt;
    return answer(credentials === undefined ? status : 200);
  };
  const { ask, course } = behind(wire, () => password);
  await ended(ask({ method: "POST" }));
  expect(course).toHaveLength(times);
});

test.each([
  [1, "/a"],
  [5, "/a, /b, /c, /d, /e"],
  [7, "/a, /b, /c, /d, /e and 2 more"],
])("a change that %i apps of a deployment are in the way of names %s", async (count, names) => {
  const affectedApps = [..."abcdefg"].slice(0, count).map((name) => `/${name}`);
  const deployments = [
    { id: "other", version: "1", affectedApps: ["/z"] },
    { id: "d", version: "1", affectedApps },
  ];
  const { ask } = behind((path) =>
    path === "/it" ? answer(409, { deployments: [{ id: "d" }] }) : answer(200, deployments),
  );
  expect(await ended(ask({ method: "PUT" }))).toMatchObject({
    state: `a deployment that is under way has ${names} in hand`,
  });
});

test("a Marathon that refuses to list its deployments in the same words is asked once", async () => {
  const { ask, course } = behind(() => answer(409, { deployments: [{ id: "d" }] }));
  expect(await ended(ask({ method: "PUT" }))).toMatchObject({
    state: expect.stringContaining("has it in hand"),
  });
  expect(course).toEqual(["0 PUT /it", "0 GET /v2/deployments"]);
});

test("answers that are late are told of once, and again only after one has come", async () => {
  const { ask, course } = behind(() => pause(5_000).then(() => answer(200)));
  await ended(Promise.all([ask({ method: "PUT" }), ask({ method: "PUT" })]));
  await ended(ask({ method: "PUT" }));
  expect(course.filter((line) => line.endsWith("silence"))).toEqual(["4000 silence", "9000 silence"]);
});

const frozen = ({ signal }: CallOptions): Promise<Error> => pause(60_000, signal).then(() => broken(true));

test("late questions share one look for the leader, twice a second, and go to the next as soon as it is named", async () => {
  const { marathon, ask, course } = behind((path, ms, call) => {
    if (ms >= 5_000) return answer(200, "of m2", "m2");
    return path === "/it" ? frozen(call) : answer(200, {}, "m1");
  });
  await marathon.read("/v2/info");
  expect(await ended(Promise.all([ask(), ask()]))).toEqual(["of m2", "of m2"]);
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

test("a question that the user ends is not put again", async () => {
  const { ask, course, user } = behind((_path, _ms, call) => frozen(call));
  setTimeout(() => user.abort(), 1_000);
  expect(await ended(ask())).toMatchObject({ code: "connection-failed" });
  expect(course).toEqual(["0 GET /it"]);
});

test("counts that a Marathon leaves out are none", () => {
  expect(schemas.definition.parse({ id: "/www", instances: 1, version: "1" })).toMatchObject({
    tasksRunning: 0,
    tasksUnhealthy: 0,
  });
});
