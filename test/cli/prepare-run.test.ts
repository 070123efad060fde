/** Options and ansible.cfg → what a run is asked to do, and what is said of a run that does nothing. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test, vi } from "vitest";
import type { CliIo } from "../../src/cli/io.ts";
import { parseOptions } from "../../src/cli/parse-options.ts";
import { patienceOf } from "../../src/cli/patience.ts";
import { installedCollectionsPath, installedRolesPath, prepareRun } from "../../src/cli/prepare-run.ts";
import { runCommand } from "../../src/cli/run.ts";
import { allRunOptions } from "../../src/cli/run-options.ts";
import { capturedIo } from "../support/captured-io.ts";
import { packageRoot } from "../support/provision.ts";

const dir = mkdtempSync(join(tmpdir(), "provision-prepare-"));
afterAll(() => rmSync(dir, { recursive: true }));
const play = (hosts: string, ...tasks: string[]) =>
  `- {hosts: ${hosts}, gather_facts: false, tasks: [${tasks}]}\n`;
const manyTags = Array.from({ length: 41 }, (_, index) => `t${index + 10}`);
const files = {
  "hosts.ini": "a ansible_connection=local\nb ansible_connection=local\n",
  "on.cfg": "[defaults]\nforce_handlers = yes\n[diff]\nalways = yes\n",
  "a.yml": play("a", "{debug: {msg: x}, tags: one}"),
  "here.yml": play("localhost", "{debug: {msg: x}}"),
  "none.yml": play("a"),
  "many.yml": play("a", `{debug: {msg: x}, tags: [${manyTags}]}`),
};
for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);

const ioWith = (more: Partial<CliIo> = {}) =>
  capturedIo({ cwd: dir, packageRoot, ...more, env: { HOME: dir, ...more.env } });
const optionsOf = (words: string) => parseOptions(allRunOptions, words.split(" ").filter(Boolean));
const requestOf = async (words: string, more: Partial<CliIo> = {}) =>
  (await prepareRun({ options: optionsOf(`-i hosts.ini ${words}`), io: ioWith(more), playbooks: () => [] }))
    .request;

test.each<[string, string | undefined, object]>([
  [
    "",
    undefined,
    { diff: false, forceHandlers: false, askAhead: true, verbosity: 0, confirmTask: undefined },
  ],
  [
    "--diff --force-handlers --no-ask-ahead -f1",
    undefined,
    { diff: true, forceHandlers: true, askAhead: false, forks: 1 },
  ],
  ["", "on.cfg", { diff: true, forceHandlers: true }],
])("%j with the configuration %s asks for %j", async (words, config, wanted) => {
  const env = config === undefined ? {} : { ANSIBLE_CONFIG: join(dir, config) };
  expect(await requestOf(words, { env })).toMatchObject(wanted);
});

test.each([
  [["y"], "yes"],
  [["", "what", " YES "], "yes"],
  [["n"], "no"],
  [["no"], "no"],
  [["c"], "continue"],
  [["continue"], "continue"],
])("--step takes the answers %j for %s", async (answers, meant) => {
  const left = [...answers];
  const prompt = async () => left.shift() ?? expect.fail("asked once more");
  expect(await (await requestOf("--step", { prompt })).confirmTask?.("t")).toBe(meant);
});

test.each([
  ["", {}, 0],
  ["--ask-vault-pass", {}, 1],
  ["", { ANSIBLE_ASK_VAULT_PASS: "yes" }, 1],
])("a run with %j and %j asks for the vault's password %i times", async (words, env, times) => {
  const prompt = vi.fn(async () => "sesame");
  await requestOf(words, { env, prompt });
  expect(prompt).toHaveBeenCalledTimes(times);
});

test("a path of ansible.cfg takes the place of the usual ones", () => {
  const io = ioWith();
  expect(installedRolesPath(io, { rolesPath: ["/r"] })).toEqual(["/r"]);
  expect(installedCollectionsPath(io, { collectionsPath: ["/c"] })).toEqual(["/c"]);
  expect(installedCollectionsPath(io, { collectionsPath: [] })[0]).toBe(join(dir, ".ansible/collections"));
});

test.each([
  ["", 1],
  ["-T 1", 1],
  ["-T 60", 10],
])("a look at the cluster with %j waits %i times as long as usual", (words, times) => {
  const usual = { connectMs: 6000, connectedMs: 8000, toldMs: 10_500, doneMs: 13_500 };
  expect(patienceOf(optionsOf(words))).toEqual(
    Object.fromEntries(Object.entries(usual).map(([name, ms]) => [name, ms * times])),
  );
});

describe("a run", () => {
  async function run(words: string, more: Partial<CliIo> = {}) {
    const io = ioWith(more);
    const code = await runCommand(words.split(" "), io);
    return { code, errors: io.errors(), out: io.output() };
  }

  test.each([
    ["a.yml", ""],
    ["a.yml -l a", ""],
    ["a.yml -l b", "--limit b: no play is for any of these hosts"],
    ["a.yml -t one", ""],
    ["a.yml -t all --skip-tags never", ""],
    ["a.yml -t onr", '--tags: no task has the tag "onr" (--tags one?)'],
    ["a.yml --skip-tags two", '--skip-tags: no task has the tag "two" (the tags are one)'],
    ["a.yml --skip-tags one", "--skip-tags one leaves no task to run"],
    ["none.yml -t all", ""],
    ["none.yml -t one", "(no task has any tag)"],
    ["many.yml -t other", "t48, t49 and 1 more)"],
  ])("of %s is told %j", async (words, told) => {
    const { code, errors } = await run(`hosts.ini ${words}`);
    expect([code, errors.split("\n").filter(Boolean)]).toEqual([
      0,
      told === "" ? [] : [expect.stringContaining(told)],
    ]);
  });

  test("whose playbook stands before its inventory is told the order; two playbooks need none", async () => {
    await expect(run("a.yml hosts.ini none.yml")).rejects.toMatchObject({
      fix: "provision hosts.ini a.yml none.yml",
    });
    expect((await run("here.yml here.yml")).code).toBe(0);
  });

  test("on localhost goes on without an inventory that is missing, and says so", async () => {
    expect(await run("-i missing.ini here.yml")).toMatchObject({
      code: 0,
      errors: expect.stringContaining("localhost is the only host"),
    });
  });

  test.each([
    [true, "", true],
    [true, " --no-color", false],
    [false, "", false],
  ])("where colours can be shown (%s), with %j, has them: %s", async (colour, words, has) => {
    expect((await run(`hosts.ini a.yml${words}`, { colour })).out.includes("\u001b[")).toBe(has);
  });
});

test("a password file of the environment opens vaults where no other is named", async () => {
  writeFileSync(join(dir, "pass"), "sesame");
  const io = ioWith({ env: { ANSIBLE_VAULT_PASSWORD_FILE: "pass" } });
  const { vaults } = await prepareRun({ options: optionsOf("-i hosts.ini"), io, playbooks: () => [] });
  expect(vaults.passwords).toMatchObject([{ id: "default" }]);
});

test.each([
  ["-i missing.ini", []],
  ["-i a,", ["a,"]],
  ["-i hosts.ini -i missing.ini", "refused"],
])(
  "a playbook for localhost with %s does without only what is missing altogether",
  async (words, sources) => {
    const prepared = prepareRun({
      options: optionsOf(words),
      io: ioWith(),
      playbooks: (load) => [load(join(dir, "here.yml"))],
    });
    expect(
      await prepared.then(
        (made) => made.sources,
        () => "refused",
      ),
    ).toEqual(sources);
  },
);
