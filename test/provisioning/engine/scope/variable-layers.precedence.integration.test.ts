import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import fc from "../../../support/property.ts";
import { program } from "../../../support/provision.ts";
import { because, whyNoAnsible } from "../../../support/skip-reasons.ts";
import { factNames, factsLevel, levels, variableSite } from "../../../support/variable-precedence-project.ts";

const run = promisify(execFile);
/**
 * Chooses the precedence levels at which each test variable is set. For each level, one variable is set there and at
 * all weaker levels. Another 200 variables get random sets of levels.
 */
async function chosenLevels(): Promise<ReadonlyMap<string, ReadonlySet<number>>> {
  const chosen = new Map<string, ReadonlySet<number>>();
  const upTo = (last: number, but: number): ReadonlySet<number> =>
    new Set([...levels.keys()].filter((level) => level <= last && level !== but));
  for (const last of levels.keys()) {
    if (last !== factsLevel) chosen.set(`up_to_${last}`, upTo(last, factsLevel));
  }
  const subsets = await fc.sample(fc.subarray([...levels.keys()], { minLength: 1, maxLength: 8 }), {
    numRuns: 200,
    seed: 22,
  });
  for (const [index, subset] of subsets.entries()) {
    chosen.set(`chance_${index}`, new Set(subset.filter((level) => level !== factsLevel)));
  }
  // Only a host can set its facts.
  for (const [index, name] of factNames.entries()) {
    chosen.set(name, new Set([...upTo(factsLevel + index, -1)]));
  }
  chosen.set("item_of_loop", upTo(levels.length, factsLevel));
  return chosen;
}

const chosen = await chosenLevels();

/** Each variable's strongest level, which wins in Ansible's order. */
const expected = Object.fromEntries(
  [...chosen].map(([name, set]) => {
    const strongest = levels[Math.max(-1, ...set)]?.label ?? "nothing";
    return [name, name === "item_of_loop" ? "loop-item" : strongest];
  }),
);

let dir = "";
let extraVars = "";
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "provision-precedence-"));
  const site = variableSite(chosen);
  extraVars = site.extraVars;
  for (const [path, text] of Object.entries(site.files)) {
    const file = join(dir, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

async function output(file: string, argv: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  const options = { cwd: dir, env: { ...process.env, ...env }, maxBuffer: 64 * 1024 * 1024 };
  const { stdout } = await run(file, [...argv, "-i", "inventory", "site.yml", "-e", extraVars], options);
  return stdout;
}

/** Maps any value that is not a level's label to "facts", since it came from the host. */
function labelled(said: Readonly<Record<string, string>>): Record<string, string> {
  const labels = new Set([...levels.map(({ label }) => label), "nothing", "loop-item"]);
  return Object.fromEntries(
    Object.entries(said).map(([name, value]) => [name, labels.has(value) ? value : "facts"]),
  );
}

test("the engine applies all variable precedence levels in Ansible's order", async () => {
  const text = await output(program, ["--json"]);
  const events = text
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));
  const said = events.find(
    (event) =>
      event.type === "task-host" &&
      event.result?.results !== undefined &&
      JSON.stringify(event.result).includes("up_to_0"),
  );
  expect(labelled(said.result.results[0].msg)).toEqual(expected);
});

test.skipIf(because(whyNoAnsible))(
  "ansible-playbook applies the precedence levels in the same order",
  async () => {
    const env = { ANSIBLE_STDOUT_CALLBACK: "json", ANSIBLE_DEPRECATION_WARNINGS: "0" };
    const text = await output("ansible-playbook", [], env);
    const { plays } = JSON.parse(text.slice(text.indexOf("{\n")));
    const task = plays[0].tasks.find((each: { task: { name: string } }) =>
      each.task.name.endsWith("who wins"),
    );
    expect(labelled(task.hosts.h.results[0].msg)).toEqual(expected);
  },
  120_000,
);
