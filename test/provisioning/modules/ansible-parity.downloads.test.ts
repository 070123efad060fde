/**
 * Behavior taken from the source of Ansible's file and download modules that needs a server, a clock or root to
 * observe.
 */
import { expect, test } from "vitest";
import { readMap } from "../../../src/provisioning/module-kit/arguments/arguments.ts";
import { treeQueries } from "../../../src/provisioning/modules/files/copy-tree.ts";
import { planModule, requestsIn, scriptPrints, scriptsIn } from "./run-module.ts";

const url = "https://files.test/tool";

test("uri accepts a failed connection only if status_code includes -1", async () => {
  const silent = { [`http ${url}`]: { status: -1, failure: "refused" } };
  expect((await planModule("uri", { url, status_code: [200, -1] }, silent)).plan.fail).toBeUndefined();
  expect((await planModule("uri", { url }, silent)).plan.fail).toBeDefined();
});

test("uri saves into a directory under the response's file name, without a second request", async () => {
  const headers = { "Content-Disposition": 'attachment; filename="..%2Fgiven.txt"' };
  const folder = { "path /x": { type: "directory" } };
  const sent = { ...folder, [`http ${url}`]: { headers, body: "new" } };
  const { whys, questions } = await planModule("uri", { url, dest: "/x/" }, [sent, folder]);
  expect(whys).toEqual(["write /x/given.txt"]);
  expect(requestsIn(questions)).toEqual([]);
});

test("uri with force sends no-cache, and formats a boolean header as Python does", async () => {
  const { questions } = await planModule("uri", { url, force: true, headers: { A: true } });
  expect(requestsIn(questions)[0]?.headers).toMatchObject({ A: "True", "Cache-Control": "no-cache" });
});

test("get_url accepts a checksum in sha256sum's format, and matches the exact file name in a checksum list", async () => {
  const [right, wrong] = ["a".repeat(64), "b".repeat(64)];
  const there = { "path /x": {}, ...scriptPrints(`dest ${right}`) };
  const listed = { ...there, [`http ${url}.sum`]: { body: `${wrong}  arm/tool\n${right}  tool\n` } };
  const printed = await planModule("get_url", { url, dest: "/x", checksum: `sha256:${right}  -` }, there);
  const named = await planModule("get_url", { url, dest: "/x", checksum: `sha256:${url}.sum` }, [
    there,
    listed,
  ]);
  for (const { plan } of [printed, named]) expect(plan).toEqual({ steps: [], diffs: [] });
});

test("a map given as a string keeps quoted values together", () => {
  expect(readMap(`a="x, y", b='z' c=d\\ e`)).toEqual({ a: "x, y", b: "z", c: "d e" });
});

test("a directory copy with an owner first checks on the host which parent directories of dest exist", () => {
  const goal = { root: "/a/b/web", entries: [], owner: "app", force: true, backup: false, diff: false };
  expect(treeQueries(goal).above.map(({ path }) => path)).toEqual(["/a", "/a/b"]);
});

test("find with age searches the host only when its task starts, never in advance", async () => {
  const { questions } = await planModule("find", { paths: "/d", age: "1s" });
  expect(scriptsIn(questions)).toMatchObject([{ atItsTurn: true }]);
});
