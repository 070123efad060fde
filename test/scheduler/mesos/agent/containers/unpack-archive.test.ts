import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { type Header, pack } from "tar-stream";
import { afterEach, beforeEach, expect, test } from "vitest";
import {
  addMountPoint,
  unpackArchive,
} from "../../../../../src/scheduler/mesos/agent/containers/unpack-archive.ts";

type Entry = Partial<Header> & { name: string; content?: string };
let parent: string;
let target: string;
beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), "provision-unpack-"));
  target = join(parent, "target");
});
afterEach(() => rmSync(parent, { recursive: true }));

async function archiveOf(...entries: Entry[]): Promise<Buffer> {
  const tar = pack();
  for (const { content = "", ...header } of entries) tar.entry(header, content);
  tar.finalize();
  return gzipSync(await buffer(tar), { level: 1 });
}
const up: Entry = { name: "up", type: "symlink", linkname: ".." };

test("unpacked files are readable by every user, and keep only the executable bit of their archived mode", async () => {
  const archive = await archiveOf(
    { name: "./", type: "directory", mode: 0o700 },
    { name: "./a/b/run", mode: 0o4700, content: "x" },
    { name: "./key", mode: 0o600 },
    up,
  );
  await unpackArchive(archive, "directory", target);
  const modes = [".", "a", "a/b/run", "key"].map((name) => statSync(join(target, name)).mode & 0o7777);
  expect(modes).toEqual([0o755, 0o755, 0o755, 0o644]);
  expect([readFileSync(join(target, "a/b/run"), "utf8"), readlinkSync(join(target, "up"))]).toEqual([
    "x",
    "..",
  ]);
});

test.each<[string, Entry[]]>([
  ["outside", [{ name: "../out" }]],
  ["outside", [{ name: "/out" }]],
  ["below a file or symlink", [up, { name: "up/out" }]],
  ["below a file or symlink", [up, { name: "up/out", type: "directory" }]],
  ["duplicate", [{ ...up, linkname: "../out" }, { name: "up" }]],
  ["duplicate", [{ name: ".", type: "symlink", linkname: "x" }]],
  ["not a file, directory or symlink", [{ name: "hard", type: "link", linkname: "../out" }]],
  ["not a file, directory or symlink", [{ name: "pipe", type: "fifo" }]],
  ["more than 8 MiB", [{ name: "big", content: "x".repeat(8 * 2 ** 20 + 1) }]],
  ["more than 8 MiB", [{ name: "huge", content: "x".repeat(17 * 2 ** 20) }]],
  ["2000 entries", [{ name: `${"d/".repeat(2_000)}f` }]],
])(
  "a bad archive is rejected (%s), and never writes outside its directory (%#)",
  async (message, entries) => {
    await expect(unpackArchive(await archiveOf(...entries), "directory", target)).rejects.toThrow(message);
    expect(readdirSync(parent).filter((name) => name !== "target")).toEqual([]);
  },
);

test("anything but a complete tar.gz file is rejected", async () => {
  for (const archive of [Buffer.from("text"), gzipSync("text"), gzipSync("x".repeat(1_024))])
    await expect(unpackArchive(archive, "directory", target)).rejects.toThrow("not a tar.gz file");
});

test("an archive that is mounted as a single file must contain exactly one file", async () => {
  for (const entries of [[], [up], [{ name: "a" }, { name: "b" }]])
    await expect(unpackArchive(await archiveOf(...entries), "file", target)).rejects.toThrow("exactly one");
});

test("adding a mount point to an unpacked archive never replaces an existing entry or follows a symlink", async () => {
  await unpackArchive(await archiveOf(up, { name: "kept", content: "x" }), "directory", target);
  for (const kind of ["file", "directory"] as const)
    for (const path of ["up/out", "up", "kept", `new/${kind}`]) addMountPoint(target, path, kind);
  expect([readdirSync(parent), readFileSync(join(target, "kept"), "utf8")]).toEqual([["target"], "x"]);
  expect(["file", "directory"].map((name) => statSync(join(target, "new", name)).isFile())).toEqual([
    true,
    false,
  ]);
});
