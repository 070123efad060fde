import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pack } from "tar-stream";
import { expect, test } from "vitest";
import { filterTar } from "../../../../../src/scheduler/mesos/agent/kept-files/filter-tar.ts";
import { selectChanges } from "../../../../../src/scheduler/mesos/agent/kept-files/select-changes.ts";

/** A name that ends with a slash is a directory. */
function tarOf(names: readonly string[]): Promise<Buffer> {
  const tar = pack();
  for (const name of names) {
    const header = { name, mtime: new Date(0) };
    if (name.endsWith("/")) tar.entry({ ...header, type: "directory" });
    else tar.entry(header, name.repeat(99));
  }
  tar.finalize();
  return buffer(tar as AsyncIterable<Buffer>);
}

function filtered(tar: Buffer, changed: readonly string[], mounts: readonly string[] = []): Promise<Buffer> {
  const chunks = Array.from({ length: Math.ceil(tar.length / 300) }, (_, at) =>
    tar.subarray(at * 300, (at + 1) * 300),
  );
  return buffer(filterTar(Readable.from(chunks), selectChanges(changed, mounts)));
}

test("only the changed entries pass, byte for byte, whatever their names", async () => {
  const changed = ["app/", "app/é\n", `app/${"d".repeat(90)}/${"f".repeat(90)}`, `app/${"x".repeat(300)}`];
  const paths = changed.map((name) => `/${name.replace(/\/$/, "")}`);
  expect(await filtered(await tarOf(["a", "é", ...changed, "z"]), [...paths, "/socket"])).toEqual(
    await tarOf(changed),
  );
});

test("no entry ever reaches a mount, or replaces a directory above one", async () => {
  const names = ["app/", "app/data/", "app/data/file", "app/database", "srv"];
  const paths = ["/app", "/app/data", "/app/data/file", "/app/database", "/srv"];
  expect(await filtered(await tarOf(names), paths, ["/app/data", "/srv/volume"])).toEqual(
    await tarOf(["app/", "app/database"]),
  );
});

test("an export that ends early is an error, unless all changes came before its end", async () => {
  const cut = (await tarOf(["a", "b"])).subarray(0, 1_600);
  await expect(filtered(cut, ["/b"])).rejects.toThrow("incomplete");
  expect(await filtered(cut, ["/a"])).toEqual(await tarOf(["a"]));
});
