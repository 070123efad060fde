/** Endpoints beside the usual ones, of a Marathon with two apps. */
import { afterAll, expect, test } from "vitest";
import { loneMarathon } from "../../support/lone-marathon.ts";

const marathon = await loneMarathon();
afterAll(() => marathon.stop());

const send = (method: string, path: string, body?: unknown): Promise<Response> =>
  fetch(marathon.url + path, { method, body: JSON.stringify(body), redirect: "manual" });
type Apps = readonly { readonly id: string; readonly mem: number }[];
/** Those of a group come as a bare list. */
async function appsAt(path: string): Promise<string[]> {
  const json = (await (await send("GET", path)).json()) as Apps | { readonly apps: Apps };
  return ("apps" in json ? json.apps : json).map(({ id, mem }) => `${id} ${mem}`);
}

for (const id of ["/shop/www", "/db"])
  await send("POST", "/v2/apps", { id, cmd: "serve", mem: 32, instances: 0 });

test("a group lists its own apps, and a change of all of them leaves the others alone", async () => {
  expect(await appsAt("/v2/groups/shop/apps")).toEqual(["/shop/www 32"]);
  expect((await send("PUT", "/v2/apps/shop/*?force=true", { mem: 64 })).status).toBe(200);
  expect((await appsAt("/v2/apps")).toSorted()).toEqual(["/db 32", "/shop/www 64"]);
  expect((await send("PATCH", "/v2/apps?force=true", [{ id: "/db", mem: 48 }])).status).toBe(200);
  expect((await appsAt("/v2/apps")).toSorted()).toEqual(["/db 48", "/shop/www 64"]);
});

test.each([
  ["PATCH", "/v2/apps", [{ id: "/new", cmd: "serve" }], 404, "/new"],
  ["PUT", "/v2/apps", ["a", "/a"].map((id) => ({ id, cmd: "serve" })), 422, "/a is named twice"],
  ["PUT", "/v2/apps", {}, 400, "error.expected.jsarray"],
  ["POST", "/v2/tasks/keep", { ids: "all" }, 400, "error.expected.jsarray"],
  ["POST", "/v2/tasks/delete", { ids: "all" }, 400, "error.expected.jsarray"],
  ["GET", "/v2/groups/shop/versions/2001-01-01T00:00:00.000Z", undefined, 404, "2001-01-01"],
  ["GET", "/v2/pods", undefined, 200, "[]"],
  ["GET", "/v2/history/none", undefined, 200, '{"history":[]}'],
  ["GET", "/v1/debug/leaderUrl", undefined, 200, "127.0.0.1:"],
])("%s %s with %j is answered with %d", async (method, path, body, status, text) => {
  const answer = await send(method, path, body);
  expect([answer.status, await answer.text()]).toEqual([status, expect.stringContaining(text)]);
});

test.each(["/", "/help"])("%s leads to the console", async (path) => {
  const { status, headers } = await send("GET", path);
  expect([status, headers.get("location")]).toEqual([302, "/ui/"]);
});
