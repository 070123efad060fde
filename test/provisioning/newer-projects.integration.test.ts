/** Whole projects that are written for ansible-core 2.19 or later, with and without the setting that says so. */
import { expect, test } from "vitest";
import { runHere } from "../support/run-here.ts";
import { folderWith } from "./written-files.ts";

const vars = { n: "{{ '5' | int }}", nothing: "{{ none }}", json: "[{{ n }}]", ansible_managed: "mine" };
const newer = { "ansible.cfg": "[provision]\nansible_version = 2.20\n" };
const holds = (...that: string[]) => ({ assert: { that } });

async function run(tasks: object[], files: Record<string, string> = {}, play = {}, inventory = "a,") {
  const site = JSON.stringify([{ hosts: "all", gather_facts: false, vars, tasks, ...play }]);
  const cwd = folderWith({ "site.yml": site, ...files });
  const env = { PATH: process.env["PATH"], XDG_STATE_HOME: cwd };
  const { code, text, errors } = await runHere(cwd, ["-i", inventory, "-c", "local", "site.yml"], env);
  return { code, said: text + errors };
}

test("a filtered name that is undefined never passes a test", async () => {
  expect((await run([holds("gone | trim is not none")], newer)).said).toContain('"gone" is undefined');
});

test("a project that names its release is rendered as by that", async () => {
  const { code, said } = await run(
    [
      { set_fact: { word: "no" } },
      holds("gone | int | default(1) == 1"),
      { debug: {}, when: "n == 4", register: "r" },
      holds("n == 5", "nothing is none", "json == '[5]'", "word == 'no'", "r.false_condition == 'n == 4'"),
      holds("ansible_version.minor == 20", `lookup('template', 't.j2') == '["mine"]'`),
    ],
    {
      ...newer,
      "t.j2": '["{{ ansible_managed }}{{ nothing }}"]',
    },
  );
  expect(code, said).toBe(0);
});

test.each([
  [true, /missing.*port/i],
  ["loose", /ok .*arg spec loose/],
  ["other", /no argument spec "other"/],
])("validate_argspec: %s", async (validate_argspec, words) => {
  const specs = "argument_specs: {web: {options: {port: {required: true}}}, loose: {options: {}}}";
  expect((await run([], { "site.meta.yml": specs }, { name: "web", validate_argspec })).said).toMatch(words);
});

test("the one .ini file of a folder is its inventory", async () => {
  const files = { "inv/hosts.ini": "a", "inv/README.md": "", "inv/group_vars/all": "k: 1" };
  expect((await run([holds("k == 1")], files, {}, "inv")).said).toMatch(/ok .*assert/);
});

test("a template without Jinja that is looked up keeps its CR LF", async () => {
  expect((await run([holds("lookup('template', 't') | length == 3")], { t: "a\r\n" })).code).toBe(0);
});
