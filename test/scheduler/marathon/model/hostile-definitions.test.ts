/** Replaces one value of a valid definition with a hostile one. The app must be either rejected or runnable. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../../src/base/data/json.ts";
import { defaultSettings } from "../../../../src/scheduler/marathon/core/state.ts";
import { ApiError } from "../../../../src/scheduler/marathon/model/api-error.ts";
import { loadState, storeOperationsOf } from "../../../../src/scheduler/marathon/storage/state-store.ts";
import { taskInfoSchema } from "../../../../src/scheduler/mesos/protocol/task.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import fc from "../../../support/property.ts";
import { World } from "../support/world.ts";

const definitions = (
  parse(readFileSync(join(import.meta.dirname, "../../../cases/marathon/taken.yml"), "utf8")) as {
    app: JsonObject;
  }[]
).map(({ app }) => app);

type Path = readonly (string | number)[];

/** Returns the path of every scalar value in a definition. */
function leavesOf(value: JsonValue, path: Path = []): readonly Path[] {
  if (Array.isArray(value))
    return value.flatMap((item: JsonValue, index) => leavesOf(item, [...path, index]));
  if (isJsonObject(value))
    return Object.entries(value).flatMap(([key, item]) => leavesOf(item, [...path, key]));
  return [path];
}

function replaced(value: JsonValue, [key, ...rest]: Path, by: JsonValue): JsonValue {
  if (key === undefined) return by;
  if (Array.isArray(value))
    return value.map((item: JsonValue, index) => (index === key ? replaced(item, rest, by) : item));
  return isJsonObject(value) ? { ...value, [key]: replaced(value[key] ?? null, rest, by) } : by;
}

const hostile = fc.oneof(
  fc.constantFrom<JsonValue>(
    -1,
    0,
    0.5,
    1.0005,
    65_536,
    99_999,
    2 ** 31,
    31_536_000,
    2 ** 53,
    1e21,
    1e300,
    1.7e308,
    "1e999",
    "NaN",
    "",
    " ",
    "a b",
    "/中",
    "\0",
    "a\0b",
    "a\r\nHost: b",
    "\ud800",
    "../../..",
    "-v",
    "a:b",
    "=",
    "__proto__",
    "x".repeat(200_000),
    "disabled",
    "true",
    true,
    false,
    null,
    [],
    {},
    [[]],
    [null],
  ),
  fc.string(),
  fc.jsonValue() as fc.Arbitrary<JsonValue>,
);

const mutated = fc
  .constantFrom(...definitions)
  .chain((app) => fc.tuple(fc.constant(app), fc.constantFrom(...leavesOf(app)), hostile))
  .map(([app, path, value]) => replaced(app, path, value));

function create(world: World, app: JsonValue): boolean {
  try {
    world.create(app as JsonObject);
    return true;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    expect([400, 422]).toContain(error.status);
    expect(Array.isArray(error.body["details"])).toBe(true);
    return false;
  }
}

const agent = { cpus: 100, mem: 1_000_000, ports: "1-65535", attributes: { rack_id: "rack-1", zone: "a" } };

test("a definition with one hostile value is either rejected, or can be stored, launched and checked", async () => {
  let launched = 0;
  await fc.assert(
    fc.property(mutated, async (app) => {
      const world = new World();
      if (!create(world, app)) return;
      world.offer({ a1: agent });
      launched += world.launches().length;
      for (const info of world.launches()) {
        const wire: unknown = JSON.parse(JSON.stringify(info));
        expect(taskInfoSchema.safeParse(wire).error).toBeUndefined();
        expect(JSON.stringify(wire)).not.toContain("\\u0000");
      }
      for (const { healthChecks, readinessChecks } of world.state.apps.values())
        for (const { path = "/" } of [...healthChecks, ...readinessChecks]) expect(path).toMatch(/^[!-~]*$/);
      const store = new MemoryStore();
      await store.commit(storeOperationsOf(world.writes));
      const options = { settings: defaultSettings, monotonic: world.monotonic, date: world.date };
      const loaded = await loadState(store, { ...options, log: expect.fail });
      expect(loaded.apps).toEqual(world.state.apps);
    }),
    { numRuns: 1_000 },
  );
  expect(launched).toBeGreaterThan(100);
});
