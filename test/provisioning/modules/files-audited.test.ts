/** What reading Ansible's modules of files and downloads has shown, and needs a server, a clock or root to be seen. */
import { expect, test } from "vitest";
import { readMap } from "../../../src/provisioning/module-kit/arguments.ts";
import { askTree } from "../../../src/provisioning/modules/parts/copy-tree.ts";
import { planned, requestsIn, says, scriptsIn } from "./tried.ts";

const url = "https://files.test/tool";

test("uri takes no answer for fine where status_code names -1", async () => {
  const silent = { [`http ${url}`]: { status: -1, failure: "refused" } };
  expect((await planned("uri", { url, status_code: [200, -1] }, silent)).plan.fail).toBeUndefined();
  expect((await planned("uri", { url }, silent)).plan.fail).toBeDefined();
});

test("uri puts a file into a folder under the answer's name, and asks the server once", async () => {
  const headers = { "Content-Disposition": 'attachment; filename="..%2Fgiven.txt"' };
  const folder = { "path /x": { type: "directory" } };
  const sent = { ...folder, [`http ${url}`]: { headers, body: "new" } };
  const { whys, questions } = await planned("uri", { url, dest: "/x/" }, [sent, folder]);
  expect(whys).toEqual(["write /x/given.txt"]);
  expect(requestsIn(questions)).toEqual([]);
});

test("force asks proxies for a fresh answer, and truth in a header is Python's", async () => {
  const { questions } = await planned("uri", { url, force: true, headers: { A: true } });
  expect(requestsIn(questions)[0]?.headers).toMatchObject({ A: "True", "Cache-Control": "no-cache" });
});

test("get_url reads a checksum as sha256sum prints it, and of a list the line of the very name", async () => {
  const [right, wrong] = ["a".repeat(64), "b".repeat(64)];
  const there = { "path /x": {}, ...says(`dest ${right}`) };
  const listed = { ...there, [`http ${url}.sum`]: { body: `${wrong}  arm/tool\n${right}  tool\n` } };
  const printed = await planned("get_url", { url, dest: "/x", checksum: `sha256:${right}  -` }, there);
  const named = await planned("get_url", { url, dest: "/x", checksum: `sha256:${url}.sum` }, [there, listed]);
  for (const { plan } of [printed, named]) expect(plan).toEqual({ steps: [], diffs: [] });
});

test("a map in a text keeps together what stands in quotes", () => {
  expect(readMap(`a="x, y", b='z' c=d\\ e`)).toEqual({ a: "x, y", b: "z", c: "d e" });
});

test("the folders that are made above a copied one are looked for where it has an owner", () => {
  const goal = { root: "/a/b/web", entries: [], owner: "app", force: true, backup: false, diff: false };
  expect(askTree(goal).above.map(({ path }) => path)).toEqual(["/a", "/a/b"]);
});

test("find asks for ages at its turn", async () => {
  const { questions } = await planned("find", { paths: "/d", age: "1s" });
  expect(scriptsIn(questions)).toMatchObject([{ atItsTurn: true }]);
});
