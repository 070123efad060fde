import { expect, test } from "vitest";
import { parseListing, parseStat } from "../../../src/provisioning/host/path-stat.ts";

test.each([
  [
    "81a4 0 0 5 1 2 3 10 11 1/root/root//etc/a b",
    { type: "file", mode: 0o644, size: 5, owner: "root" },
    "/etc/a b",
  ],
  [
    "41ed 1 2 5 1 2 3 10 11 2/a/b/x/y\nz",
    { type: "directory", mode: 0o755, uid: 1, gid: 2, group: "b" },
    "x/y\nz",
  ],
  ["a1ff 0 0 5 1.5 -2,5 000000003 10 11 1/a/b/l", { type: "link", mtime: 1.5, atime: -2.5, ctime: 3 }, "l"],
  ["89ed 0 0 5 1 2 3 10 11 1///x", { type: "file", mode: 0o4755, owner: "", group: "" }, "x"],
])("%j is a line of stat", (line, stat, name) => {
  expect(parseStat(line)).toMatchObject({ name, stat });
});

test.each([
  "",
  "81a4 0 0 5 1 2 3 10 11 1/root/root",
  "f1a4 0 0 5 1 2 3 10 11 1/a/b/x",
  "x 0 0 5 1 2 3 10 11 1/a/b/x",
])("%j is none", (line) => {
  expect(parseStat(line)).toBeUndefined();
});

test("a host whose stat has no -c is read from ls", () => {
  const ls = (path: string, letters: string) =>
    `${path}\0 12 ${letters} 1 7 8 99 Jan 1 00:00 ${path}\n${letters} 1 ann staff 99 Jan 1 00:00 ${path}\n\0`;
  const found = parseListing(Buffer.from(ls("/a", "-rw-r-----") + ls("/b", "drwxrwxrwt")));
  expect(found).toMatchObject([
    ["/a", { type: "file", mode: 0o640, inode: 12, size: 99, uid: 7, gid: 8, owner: "ann", group: "staff" }],
    ["/b", { type: "directory", mode: 0o1777 }],
  ]);
  expect(parseListing(undefined)).toEqual([]);
  expect(() => parseListing(Buffer.from("/a\0ls: cannot\n"))).toThrow("is no line of ls");
});
