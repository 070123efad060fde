/** Whole projects written for ansible-core 2.19 or later, with and without the `ansible_version` setting. */
import { expect, test } from "vitest";
import { runInProcess } from "../support/run-in-process.ts";
import { directoryWith } from "./project-files.ts";

const vars = { n: "{{ '5' | int }}", nothing: "{{ none }}", json: "[{{ n }}]", ansible_managed: "mine" };
const newer = { "ansible.cfg": "[provision]\nansible_version = 2.20\n" };
const assertTask = (...that: string[]) => ({ assert: { that } });

async function run(tasks: object[], files: Record<string, string> = {}, play = {}, inventory = "a,") {
  const site = JSON.stringify([{ hosts: "all", gather_facts: false, vars, tasks, ...play }]);
  const cwd = directoryWith({ "site.yml": site, ...files });
  const env = { PATH: process.env["PATH"], XDG_STATE_HOME: cwd };
  const { code, text, errors } = await runInProcess(cwd, ["-i", inventory, "-c", "local", "site.yml"], env);
  return { code, said: text + errors };
}

test("an undefined variable is still an error if it goes through a filter before a Jinja test", async () => {
  expect((await run([assertTask("gone | trim is not none")], newer)).said).toContain('"gone" is undefined');
});

test("with_first_found skips undefined names in a list that comes from a variable", async () => {
  const vars = { names: ["{{ gone }}.yml", "site.yml"], search: { files: "{{ names }}" } };
  const tasks = ["{{ names }}", [{ files: "{{ names }}" }], ["{{ search }}"]].map((over) => ({
    ...assertTask("item | basename == 'site.yml'"),
    vars,
    with_first_found: over,
  }));
  const { code, said } = await run(tasks, newer);
  expect(code, said).toBe(0);
});

test("a project that sets ansible_version gets the templating behavior of that Ansible release", async () => {
  const { code, said } = await run(
    [
      { set_fact: { word: "no" } },
      assertTask("gone | int | default(1) == 1"),
      { debug: {}, when: "n == 4", register: "r" },
      assertTask(
        "n == 5",
        "nothing is none",
        "json == '[5]'",
        "word == 'no'",
        "r.false_condition == 'n == 4'",
      ),
      assertTask("ansible_version.minor == 20", `lookup('template', 't.j2') == '["mine"]'`),
    ],
    {
      ...newer,
      "t.j2": '["{{ ansible_managed }}{{ nothing }}"]',
    },
  );
  expect(code, said).toBe(0);
});

test.each([
  "gone.split(',') | default(1) == 1",
  "{} | combine(gone) | default(1) == 1",
  "[{}] | map(attribute='k') | join | default(1) == 1",
  "lookup('file', gone) | default(1) == 1",
  "none | bool is false",
  "none | from_yaml_all == []",
  "lookup('template', 'list.j2') == [6]",
])("with ansible_version 2.20, the condition %s is true", async (that) => {
  const list = "{% macro next(x) %}{{ x + 1 }}{% endmacro %}\n{{ [next(n)] }}\n";
  const { code, said } = await run([assertTask(that)], { ...newer, "list.j2": list });
  expect(code, said).toBe(0);
});

test.each(["gone | mandatory", "[gone] | map('mandatory') | list"])(
  "the default filter never hides the error of %s",
  async (it) => {
    expect((await run([assertTask(`${it} | default(true)`)], newer)).said).toContain("Mandatory");
  },
);

test("with ansible_version 2.20, a loop drops omitted items, and an async result has boolean fields", async () => {
  const { code, said } = await run(
    [
      { ...assertTask("item == {}"), loop: ["{{ omit }}", { k: "{{ omit }}" }] },
      { command: "true", async: 60, poll: 1, register: "r", failed_when: "r.finished is not true" },
    ],
    newer,
  );
  expect(code, said).toBe(0);
});

test("with ansible_version 2.20, vars on a roles: entry override the role's own variables and are invisible outside the role", async () => {
  const files = {
    "roles/r/defaults/main.yml": "port: 1",
    "roles/r/vars/main.yml": "user: own",
    "roles/r/tasks/main.yml": JSON.stringify([assertTask("[port, user] == wanted")]),
  };
  const roles = [
    { role: "r", vars: { port: 2, user: "given", wanted: [2, "given"] } },
    { role: "r", vars: { wanted: [1, "own"] } },
  ];
  const { code, said } = await run([assertTask("wanted is undefined")], { ...newer, ...files }, { roles });
  expect(code, said).toBe(0);
});

test("with ansible_version 2.20, a loop item that uses an undefined value fails without stopping the other items", async () => {
  const task = {
    set_fact: { got: "{{ item.k }}" },
    loop: [{}, { k: 1 }],
    register: "r",
    ignore_errors: true,
  };
  const { code, said } = await run(
    [task, assertTask("r.results[1].ansible_facts.got == 1", "r is failed", "r.results[0] is failed")],
    newer,
  );
  expect(code, said).toBe(0);
});

test("with ansible_version 2.20, including a role twice runs its named handlers once", async () => {
  const notifies = "[{debug: {}, changed_when: true, notify: [reload, topic]}]";
  const files = {
    "roles/r/tasks/a.yml": notifies,
    "roles/r/tasks/b.yml": notifies,
    "roles/r/handlers/main.yml": "[{name: reload, debug: msg=ONE}, {name: l, listen: topic, debug: msg=TWO}]",
  };
  const tasks = ["a", "b"].map((tasks_from) => ({ include_role: { name: "r", tasks_from } }));
  expect((await run(tasks, { ...newer, ...files })).said.match(/ONE|TWO/g)).toEqual(["ONE", "TWO"]);
});

test("with ansible_version 2.20, every .ini file of an inventory directory is read", async () => {
  const files = { ...newer, "inv/a.ini": "a", "inv/b.ini": "b", "inv/c": "c" };
  expect((await run([assertTask("groups.all | length == 3")], files, {}, "inv")).code).toBe(0);
});

test.each([
  [true, /missing.*port/i],
  ["loose", /ok .*arg spec loose/],
  ["other", /no argument spec "other"/],
])(
  "a play with validate_argspec set to %s is checked against the matching argument spec",
  async (validate_argspec, words) => {
    const specs = "argument_specs: {web: {options: {port: {required: true}}}, loose: {options: {}}}";
    expect((await run([], { "site.meta.yml": specs }, { name: "web", validate_argspec })).said).toMatch(
      words,
    );
  },
);

test("the only .ini file of a directory is read as its inventory", async () => {
  const files = { "inv/hosts.ini": "a", "inv/README.md": "", "inv/group_vars/all": "k: 1" };
  expect((await run([assertTask("k == 1")], files, {}, "inv")).said).toMatch(/ok .*assert/);
});

test("a looked-up template without Jinja keeps its CRLF", async () => {
  expect((await run([assertTask("lookup('template', 't') | length == 3")], { t: "a\r\n" })).code).toBe(0);
});

test("iterating over hostvars skips the implicit localhost, which is still accessible by name", async () => {
  const byName = ["'localhost' in hostvars", "'localhost' in hostvars.keys()", "'b' not in hostvars.keys()"];
  const { code, said } = await run([assertTask("hostvars | list == ['a']", ...byName)]);
  expect(code, said).toBe(0);
});

test("with ansible_version 2.20, private_role_vars hides all variables of a role that is not public", async () => {
  const files = ["a", "b", "c"].flatMap((role) =>
    ["vars", "defaults"].map((part) => [`roles/${role}/${part}/main.yml`, `of_${role}_${part}: 1`]),
  );
  const config = `${newer["ansible.cfg"]}[defaults]\nprivate_role_vars = yes\n`;
  const { code, said } = await run(
    [
      { import_role: { name: "a" } },
      { import_role: { name: "b", public: true } },
      { include_role: { name: "c", public: true } },
      assertTask(
        "q('varnames', '^of_') | sort == ['of_b_defaults', 'of_b_vars', 'of_c_defaults', 'of_c_vars']",
      ),
    ],
    { ...Object.fromEntries(files), "ansible.cfg": config },
  );
  expect(code, said).toBe(0);
});
