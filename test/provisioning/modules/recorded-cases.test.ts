/** Runs the data-driven module cases. See `ModuleCase` for their format. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { JsonValue } from "../../../src/base/data/json.ts";
import type { ControllerOutcome } from "../../../src/provisioning/module-kit/module.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { hostOutcome, type ModuleCase } from "./fake-query-results.ts";

const casesDir = join(import.meta.dirname, "../../cases/modules");

async function outcomeOf(name: string, one: ModuleCase): Promise<JsonValue> {
  const module = await loadModule(name);
  const parsed = module.args.safeParse(one.args);
  if (!parsed.success) {
    return { refused: parsed.error.issues.map(({ path, message }) => [...path, message].join(": ")) };
  }
  const outcome: unknown =
    module.kind === "host"
      ? hostOutcome(module, parsed.data, one)
      : controllerOutcome(module.run(parsed.data, controllerContext(one)));
  return JSON.parse(JSON.stringify(outcome)) as JsonValue;
}

const controllerOutcome = (outcome: ControllerOutcome): unknown => outcome;
const controllerContext = (one: ModuleCase) => ({
  host: "web1",
  check: one.check ?? false,
  evaluate: (expression: string): JsonValue => one.values?.[expression] ?? null,
  evaluateArgument: (expression: string): JsonValue => one.values?.[expression] ?? null,
  holds: (condition: string): boolean => Boolean(one.values?.[condition]),
});

const folders = readdirSync(casesDir).filter(
  (name) => !["law", "container", "more-packages", "systemd-host", "docker", "databases"].includes(name),
);

describe.each(folders)("%s", (folder) => {
  const file = join(casesDir, folder, "cases.json");
  const cases = JSON.parse(readFileSync(file, "utf8")) as ModuleCase[];
  const name = folder.replaceAll("-", "_");
  if (process.env.PROVISION_UPDATE === "1") {
    test("with PROVISION_UPDATE=1, the expected outcomes in cases.json are regenerated", async () => {
      for (const one of cases) one.want = await outcomeOf(name, one);
      writeFileSync(file, `${JSON.stringify(cases, undefined, 2)}\n`);
    });
    return;
  }
  test.each(cases)("$claim", async (one) => {
    expect(await outcomeOf(name, one)).toEqual(one.want);
  });
});
