import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { chunkToScript } from "../../../src/cluster/runtime/chunk-to-script.ts";
import { readCodeCache } from "../../../src/cluster/runtime/code-cache.ts";
import { loadChunks } from "../../../src/cluster/runtime/load-chunks.ts";

let directory: string;
let cacheFile: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "provision-chunks-"));
  cacheFile = join(directory, "code-cache");
  const chunks = {
    "a.js": 'var more = () => import("./b.js");\nexport { more };\n',
    "b.js": 'import { sep } from "node:path";\nexport { sep };\n',
  };
  for (const [name, text] of Object.entries(chunks))
    writeFileSync(join(directory, name), chunkToScript(text, ["./b.js", "node:path"]));
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

async function run({ exitCode = 0, seconds = 1, loadsMore = false } = {}): Promise<void> {
  const once = vi.spyOn(process, "once").mockReturnValue(process);
  vi.spyOn(process, "uptime").mockReturnValue(seconds);
  const bundle = { directory, entry: "./a.js", base: import.meta.url };
  const { more } = loadChunks(bundle) as { more(): Promise<unknown> };
  const onExit = once.mock.lastCall?.[1] as (code: number) => void;
  if (loadsMore) expect(await more()).toEqual({ sep: "/" });
  onExit(exitCode);
}

const cached = (entry = "./a.js") => readCodeCache(cacheFile, `${directory} ${entry}`);

test("the code cache is rewritten only when a new chunk loads, and then includes the functions that have run", async () => {
  await run();
  const { ino } = statSync(cacheFile);
  const bytes = cached().get("./a.js")?.code.length ?? Number.NaN;
  await run();
  expect(statSync(cacheFile).ino).toBe(ino);
  await run({ loadsMore: true });
  expect([...cached().keys()]).toEqual(["./a.js", "./b.js"]);
  expect(cached().get("./a.js")?.code.length).toBeGreaterThan(bytes);
});

test.each([{ exitCode: 4 }, { seconds: 600 }])(
  "a short successful run replaces the code cache of a failed or long run (earlier run: %j)",
  async (first) => {
    await run(first);
    expect(cached().get("./a.js")?.isWarm).toBe(false);
    await run();
    expect(cached().get("./a.js")?.isWarm).toBe(true);
  },
);

test.each<[string, (bytes: Buffer) => Buffer]>([
  ["empty", () => Buffer.alloc(0)],
  ["truncated", (bytes) => bytes.subarray(0, -9)],
  ["corrupt", (bytes) => bytes.fill(7, 100, 120)],
])("a cache that is %s is replaced", async (_name, damage) => {
  await run();
  writeFileSync(cacheFile, damage(readFileSync(cacheFile)));
  expect(cached().size).toBe(0);
  await run();
  expect(cached().size).toBe(1);
});

test("the code cache of one entry file is not used for another", async () => {
  await run();
  expect(cached("./other.js").size).toBe(0);
});

test("a failure to write the code cache neither fails the run nor leaves a temporary file", async () => {
  mkdirSync(cacheFile);
  await run({ loadsMore: true });
  expect(readdirSync(directory)).toEqual(["a.js", "b.js", "code-cache"]);
});
