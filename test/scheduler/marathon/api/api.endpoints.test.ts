/** Less common endpoints, against a Marathon with two apps. */
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { callerIdentityOf } from "../../../../src/scheduler/http/access/certificate-permissions.ts";
import { marathonWithoutMesos } from "../../../support/marathon-without-mesos.ts";

vi.mock("../../../../src/scheduler/http/access/certificate-permissions.ts", { spy: true });

const marathon = await marathonWithoutMesos();
afterAll(() => marathon.stop());

const send = (method: string, path: string, body?: unknown): Promise<Response> =>
  fetch(marathon.url + path, { method, body: JSON.stringify(body), redirect: "manual" });
type Apps = readonly { readonly id: string; readonly mem: number }[];
/** A group's apps are returned as a bare list. */
async function appsAt(path: string): Promise<string[]> {
  const json = (await (await send("GET", path)).json()) as Apps | { readonly apps: Apps };
  return ("apps" in json ? json.apps : json).map(({ id, mem }) => `${id} ${mem}`);
}

for (const id of ["/shop/www", "/db"])
  await send("POST", "/v2/apps", { id, cmd: "serve", mem: 32, instances: 0 });

test("a group lists only its own apps, and updating all of them leaves other apps unchanged", async () => {
  expect(await appsAt("/v2/groups/shop/apps")).toEqual(["/shop/www 32"]);
  expect((await send("PUT", "/v2/apps/shop/*?force=true", { mem: 64 })).status).toBe(200);
  expect((await appsAt("/v2/apps")).toSorted()).toEqual(["/db 32", "/shop/www 64"]);
  expect((await send("PATCH", "/v2/apps?force=true", [{ id: "/db", mem: 48 }])).status).toBe(200);
  expect((await appsAt("/v2/apps")).toSorted()).toEqual(["/db 48", "/shop/www 64"]);
});

test.each([
  ["PATCH", "/v2/apps", [{ id: "/new", cmd: "serve" }], 404, "/new"],
  [
    "PUT",
    "/v2/apps",
    ["a", "/a"].map((id) => ({ id, cmd: "serve" })),
    422,
    "/a appears twice in the request",
  ],
  ["PUT", "/v2/apps", {}, 400, "error.expected.jsarray"],
  ["POST", "/v2/tasks/keep", { ids: "all" }, 400, "error.expected.jsarray"],
  ["POST", "/v2/tasks/delete", { ids: "all" }, 400, "error.expected.jsarray"],
  ["GET", "/v2/groups/shop/versions/2001-01-01T00:00:00.000Z", undefined, 404, "2001-01-01"],
  ["GET", "/v2/pods/a", undefined, 404, "no pods"],
  ["POST", "/v2/tasks/keep", { ids: ["none"] }, 204, ""],
  ["DELETE", "/v2/apps/db/tasks?replace=true&scale=true", undefined, 400, "cannot use replace"],
  ["DELETE", "/v2/apps/db/tasks?replace=true&wipe=true", undefined, 400, "cannot use replace"],
  ["POST", "/v2/eventSubscriptions?callbackUrl=ftp://h", undefined, 400, "is not a valid callbackUrl"],
  ["POST", "/v2/groups", { apps: [] }, 400, "error.path.missing"],
  ["POST", "/v1/apps/scale", { id: "/new", instances: 1 }, 404, "/new"],
  ["GET", "/v2/apps?label=a%20in%20b", undefined, 400, "Cannot parse label selector"],
  ["GET", "/v2/pods", undefined, 200, "[]"],
  ["GET", "/v2/failures/none", undefined, 200, '{"failures":[]}'],
  ["GET", "/v2/history/none", undefined, 200, '{"history":[]}'],
  ["GET", "/v1/debug/leaderUrl", undefined, 200, "127.0.0.1:"],
])("the request %s %s with the body %j returns status %d", async (method, path, body, status, text) => {
  const answer = await send(method, path, body);
  expect([answer.status, await answer.text()]).toEqual([status, expect.stringContaining(text)]);
});

test.each(["/", "/help"])("%s redirects to the console", async (path) => {
  const { status, headers } = await send("GET", path);
  expect([status, headers.get("location")]).toEqual([302, "/ui/"]);
});

test.each([
  ["/ping", "application/json", 200, '"pong"'],
  ["/ping", "image/png", 204, ""],
  ["/metrics", "text/plain", 200, "marathon_"],
  ["/metrics/prometheus", "application/json", 200, "marathon_"],
])("%s with Accept: %s returns %d", async (path, accept, status, text) => {
  const answer = await fetch(marathon.url + path, { headers: { accept } });
  expect([answer.status, await answer.text()]).toEqual([status, expect.stringContaining(text)]);
});

test.each([
  ["PUT", "/v2/apps/db?force=true", {}, "/db 48"],
  ["PATCH", "/v2/apps/db?force=true&partialUpdate=false", {}, "/db 48"],
  ["PUT", "/v2/apps?force=true", [{ id: "/db" }], "/db 48"],
  [
    "PUT",
    "/v2/plan?force=true&dryRun=true",
    [
      { id: "/db", mem: 1 },
      { id: "/new", cmd: "x" },
    ],
    "/db 48",
  ],
  ["PUT", "/v2/apps/db?force=true&partialUpdate=false", { cmd: "x", instances: 0 }, "/db 128"],
  ["PUT", "/v2/apps?force=true&partialUpdate=false", [{ id: "/db", cmd: "x", instances: 0 }], "/db 128"],
  ["PUT", "/v2/apps/db?force=true&dryRun=false", { mem: 1 }, "/db 1"],
])(
  "an update resets omitted fields only with PUT and partialUpdate=false: after %s %s with %j, the id and memory of a 48 MB app are %s",
  async (method, path, body, after) => {
    await send("PUT", "/v2/apps/db?force=true", { mem: 48 });
    expect((await send(method, path, body)).status).toBe(200);
    expect(await appsAt("/v2/apps?id=db")).toEqual([after]);
    expect(await appsAt("/v2/apps?id=new")).toEqual([]);
  },
);

test.each([
  ["/v2/apps?view=routing&embed=apps.tasks", 200],
  ["/v2/apps", 403],
  ["/v2/apps?view=routing&cmd=s", 403],
  ["/v2/apps?view=routing&label=a", 403],
  ["/ping", 200],
])(
  "a caller with an agent's certificate may read apps only through the routing view: GET %s returns %d",
  async (path, status) => {
    vi.mocked(callerIdentityOf).mockReturnValue({ role: "slave", names: [] });
    onTestFinished(() => void vi.mocked(callerIdentityOf).mockReset());
    expect((await send("GET", path)).status).toBe(status);
  },
);

test("a leader that abdicates confirms it, and serves again if it is the only Marathon", async () => {
  const answer = await send("DELETE", "/v2/leader");
  expect([answer.status, await answer.json()]).toEqual([200, { message: "Leadership abdicated" }]);
  expect(await appsAt("/v2/apps")).toHaveLength(2);
});
