import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { packEmptyDirectory, packFiles } from "../../../../src/cluster/operations/apps/pack-files.ts";
import {
  restrictFile,
  unpackArchive,
} from "../../../../src/scheduler/mesos/agent/containers/unpack-archive.ts";

const top = fs.mkdtempSync(join(tmpdir(), "provision-pack-"));
afterAll(() => fs.rmSync(top, { recursive: true }));

function tree(files: Record<string, string | Buffer>, mode = 0o644): string {
  const root = fs.mkdtempSync(join(top, "tree-"));
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(join(root, name, ".."), { recursive: true });
    fs.writeFileSync(join(root, name), content, { mode });
  }
  return root;
}

test("an archive depends on the executable bit, but not on times, the write bits or the order of creation", async () => {
  const [first, second] = [tree({ a: "1", "d/b": "2" }), tree({ "d/b": "2", a: "1" }, 0o444)];
  fs.utimesSync(join(second, "a"), 1, 1);
  expect(await packFiles(second)).toEqual(await packFiles(first));
  fs.chmodSync(join(second, "a"), 0o755);
  expect(await packFiles(second)).not.toEqual(await packFiles(first));
});

test("an agent unpacks the same tree, with long names, empty directories and symlinks", async () => {
  const name = `${"é".repeat(100)}/${"n".repeat(200)}`;
  const [root, copy] = [tree({ [name]: "text", ".hidden": "" }), join(top, "copy")];
  fs.mkdirSync(join(root, "empty"));
  fs.symlinkSync(`/absent/${name}`, join(root, "link"));
  const { archive, unpack } = await packFiles(root);
  await unpackArchive(archive, unpack, copy);
  expect(fs.readdirSync(copy, { recursive: true }).sort()).toEqual(
    fs.readdirSync(root, { recursive: true }).sort(),
  );
  expect(fs.readFileSync(join(copy, name), "utf8")).toBe("text");
  expect(fs.readlinkSync(join(copy, "link"))).toBe(`/absent/${name}`);
});

test("a file that other users cannot read keeps its mode", async () => {
  const [root, copy] = [tree({ "ssh/key": "1", config: "2" }), join(top, "private")];
  fs.chmodSync(join(root, "ssh/key"), 0o640);
  const { archive, unpack } = await packFiles(root);
  for (const file of await unpackArchive(archive, unpack, copy)) restrictFile(file, 0);
  expect(["ssh/key", "config"].map((name) => fs.statSync(join(copy, name)).mode & 0o777)).toEqual([
    0o640, 0o644,
  ]);
});

test("a path that is a symlink is followed", async () => {
  const root = tree({ file: "text" });
  fs.symlinkSync("file", join(root, "link"));
  expect(await packFiles(join(root, "link"))).toEqual({
    ...(await packFiles(join(root, "file"))),
    unpack: "file",
  });
  expect(await packFiles(tree({}))).toEqual(await packEmptyDirectory());
});

test("packing fails with the reason if the files are too large, too many, missing or a device, and a huge file is not read", async () => {
  const huge = tree({ huge: "" });
  fs.truncateSync(join(huge, "huge"), 2 ** 36);
  const many = tree(Object.fromEntries(Array.from({ length: 2_001 }, (_, n) => [n, ""])));
  for (const [path, state] of [
    [huge, "more than 8 MiB"],
    [many, "more than 2000 entries"],
    [tree({ random: randomBytes(512 * 1024) }), "compresses to 513 KiB"],
    [join(top, "absent"), "no such file"],
    ["/dev/null", "socket, pipe or device"],
  ] as const)
    await expect(packFiles(path)).rejects.toMatchObject({ state: expect.stringContaining(state) });
});
