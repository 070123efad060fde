/**
 * Fuzzes query results, because a module that throws on one host's result ends the run for all hosts.
 * PROVISION_ODD_RUNS=5000 runs more iterations.
 */
import { expect, test } from "vitest";
import { loadModule, moduleNames } from "../../../src/provisioning/modules/index.ts";
import { matchesHash } from "../../../src/provisioning/modules/postgresql/postgresql-password.ts";
import { seeded } from "../../support/seeded.ts";
import { casesOf, internalErrorOf, pick, runWithMutatedResults } from "./mutate-query-results.ts";
import { planModule, scriptPrints, summarizeModule } from "./run-module.ts";

const runs = Number(process.env["PROVISION_ODD_RUNS"] ?? 100);

test.each(moduleNames)(
  "malformed output from the host never causes an internal error in the %s module",
  async (name) => {
    const module = await loadModule(name);
    if (module.kind !== "host") return;
    const cases = casesOf(module);
    for (let seed = 0; seed < runs; seed++) {
      const chance = seeded(seed);
      const pair = [pick(chance, cases), pick(chance, cases)] as const;
      expect(
        internalErrorOf(() => runWithMutatedResults(module, pair, chance)),
        `seed ${seed}`,
      ).toBeUndefined();
    }
    expect(Object.keys(Object.prototype)).toEqual([]);
  },
);

test.each([
  ["service_facts", "services", "unit NAME loaded active running"],
  ["package_facts", "packages", "package name=NAME\tversion=1"],
])('%s lists entries named "constructor" and "__proto__"', async (module, fact, line) => {
  const names = ["constructor", "__proto__"];
  const { result } = await summarizeModule(
    module,
    {},
    scriptPrints("manager apt", ...names.map((name) => line.replace("NAME", name))),
  );
  const facts = result?.["ansible_facts"] as Record<string, object>;
  expect(Object.keys(facts[fact] ?? {})).toEqual(names);
  expect(Object.keys(Object.prototype)).toEqual([]);
});

const noWord = { toString: 1 };

test.each([
  ["npm", { name: "a", global: true }, { dependencies: { a: { version: noWord } } }],
  ["postgresql_db", { name: "a", encoding: "UTF8" }, { version: noWord, current: { encoding: noWord } }],
  ["postgresql_user", { name: "a", password: "b" }, { encryption: noWord, role: { rolconfig: [noWord] } }],
  ["docker_container", { name: "a", env: { b: "c" } }, [{ Name: "/a", Config: { Env: [noWord] } }]],
  ["docker_image", { name: "a", state: "absent" }, [{ Id: noWord }]],
  ["docker_network", { name: "a" }, [{ Name: "a", Containers: { b: { Name: noWord } } }]],
])("%s tolerates an object where its program's JSON should have a scalar", async (module, args, said) => {
  await expect(planModule(module, args, scriptPrints(JSON.stringify(said)))).resolves.toHaveProperty("plan");
});

test("excessively nested JSON from docker inspect is rejected", async () => {
  const said = `[{"Name":"a","Labels":${"[".repeat(5000)}${"]".repeat(5000)}}]`;
  expect((await planModule("docker_volume", { name: "a" }, scriptPrints(said))).plan.fail).toContain(
    "not JSON",
  );
});

test("a SCRAM hash with zero iterations matches no password", () => {
  expect(matchesHash("secret", "app", "SCRAM-SHA-256$0:c2FsdA==$YQ==:YQ==")).toBe(false);
});

test("unarchive does not fail if the host's archive check returns an unknown word, such as constructor", async () => {
  const answers = { "path /d": { type: "directory" }, ...scriptPrints("verdict constructor") };
  const { plan } = await planModule("unarchive", { src: "/a.tar", dest: "/d", remote_src: true }, answers);
  expect(plan.fail).toBeUndefined();
});
