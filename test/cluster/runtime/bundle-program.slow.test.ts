import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Script } from "node:vm";
import { expect, test } from "vitest";
import { bundleDaemons, bundleProgram } from "../../../src/cluster/runtime/bundle-program.ts";

test("the bundle for the hosts holds the console as it is served, and nothing that builds it", async () => {
  const text = Buffer.from(await bundleDaemons()).toString();
  expect(text).toContain("No deployments in progress");
  expect(text).not.toContain("esbuild");
});

test("a new bundle leaves the chunks that a program may still be running from, and takes older ones away", async () => {
  const folder = mkdtempSync(join(tmpdir(), "provision-bundle-"));
  const week = new Date(Date.now() - 7 * 86_400_000);
  try {
    for (const name of ["chunk-OLD.mjs", "chunk-NEW.mjs"]) writeFileSync(join(folder, name), "");
    utimesSync(join(folder, "chunk-OLD.mjs"), week, week);
    await bundleProgram(folder);
    expect(
      ["main.mjs", "library.mjs", "chunk-NEW.mjs", "chunk-OLD.mjs"].map((name) =>
        existsSync(join(folder, name)),
      ),
    ).toEqual([true, true, true, false]);
    // Compiling throws if an import or export statement was not converted.
    for (const filename of readdirSync(folder).filter((name) => name.endsWith(".js")))
      new Script(readFileSync(join(folder, filename), "utf8"), { filename });
    // What is unchanged is not written again, and stays however old it is.
    const chunks = readdirSync(folder).filter((name) => name.startsWith("chunk-"));
    for (const name of chunks) utimesSync(join(folder, name), week, week);
    await bundleProgram(folder);
    expect(readdirSync(folder).filter((name) => name.startsWith("chunk-"))).toEqual(
      chunks.filter((name) => name !== "chunk-NEW.mjs"),
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
