import { expect, test } from "vitest";
import { directoryWith } from "../../provisioning/project-files.ts";
import { runInProcess } from "../../support/run-in-process.ts";

const files = {
  "web.yml": "- hosts: web:!db\n  tasks:\n    - {name: greet, debug: , tags: hello}\n",
  "first.yml": "- hosts: \"{{ groups['web'][0] }}\"\n  tasks: []\n",
  "both.yml": "- hosts: web\n  tasks:\n    - {acme.tools.thing: {}, when: false}\n    - frobnicate: {}\n",
  "wrong.yml": "- hosts: web\n  taks: []\n",
};

test.each([
  ["web.yml --syntax-check", 0, "playbook: web.yml"],
  ["first.yml --syntax-check", 0, "playbook: first.yml"],
  ["web.yml --list-tasks", 0, "greet"],
  ["web.yml --list-tags", 0, "TASK TAGS: [hello]"],
  ["-i not-made-yet web.yml --syntax-check", 0, "localhost is the only host"],
  ["wrong.yml --syntax-check", 4, "taks"],
  ["both.yml --syntax-check", 4, "both.yml:3"],
  ["wbe.yml --syntax-check", 1, "wbe.yml"],
  ["web.yml --list-tasks --list-hosts", 1, "Cannot find the inventory"],
])(
  "syntax checks and task or tag listings need no inventory, but --list-hosts does (%s exits with %i and prints %j)",
  async (words, code, said) => {
    const folder = directoryWith(files);
    const ran = await runInProcess(folder, words.split(" "), { HOME: folder });
    expect(ran.text + ran.errors).toContain(said);
    expect(ran.code).toBe(code);
  },
);

test.each([
  ["web.yml --syntax-check", 0, "playbook: web.yml"],
  ["here.yml", 0, "localhost is the only host"],
  ["web.yml", 1, "inventory/prod.ini"],
  ["-i inventory here.yml", 0, "Hello world"],
])(
  "an inventory/ directory with unclear contents fails only a run that needs its hosts (%s exits with %i and prints %j)",
  async (words, code, said) => {
    const here = "- {hosts: localhost, gather_facts: false, tasks: [debug: ]}\n";
    const folder = directoryWith({ ...files, "here.yml": here, "inventory/prod.ini": "[web]\n" });
    const ran = await runInProcess(folder, words.split(" "), { HOME: folder });
    expect([ran.code, ran.text + ran.errors]).toEqual([code, expect.stringContaining(said)]);
  },
);

test.each([
  ["prod/hosts staging/hosts", "", 1, "several: prod, staging"],
  ["production test.ini", "", 1, "several: production, test.ini"],
  ["README.md hosts.ini", "", 1, "inventory/hosts.ini"],
  ["a b c.ini", "", 1, "or -i inventory for a and b\n"],
  ["a.ini b.ini", "", 1, "use -i inventory/NAME to select one\n"],
  ["prod/hosts staging/hosts", " -i inventory", 0, "web1"],
  ["hosts README.md group_vars/README.md", "", 0, "web1"],
])(
  "inventory/ is used only if its contents are unambiguous or it is named with -i (files: %s, options:%s)",
  async (names, option, code, said) => {
    const sources = names.split(" ").map((name) => [`inventory/${name}`, "[web]\nweb1\n[db]\n"]);
    const folder = directoryWith({ ...files, ...Object.fromEntries(sources) });
    const ran = await runInProcess(folder, `web.yml --list-hosts${option}`.split(" "), { HOME: folder });
    expect([ran.code, ran.text + ran.errors]).toEqual([code, expect.stringContaining(said)]);
  },
);

test.each([
  ["---\n# - hosts: all\n", 4, "contains no plays"],
  ["---\n  # indented\n  - hosts: all\n", 0, "playbook: it.yml"],
  ["\ufeff%YAML 1.1\r\n---\r\n-\r\n  hosts: all\r\n", 0, "playbook: it.yml"],
  ["\n\n# - hosts\nweb: {hosts: {a: }}\n", 0, "playbook: site.yml"],
])(
  "a single YAML file argument is treated as a playbook or as an inventory depending on its content (%j)",
  async (text, code, said) => {
    const folder = directoryWith({ "site.yml": files["web.yml"], "it.yml": text });
    const ran = await runInProcess(folder, ["it.yml", "--syntax-check"], { HOME: folder });
    expect([ran.code, ran.text + ran.errors]).toEqual([code, expect.stringContaining(said)]);
  },
);

test("plan first lists the missing modules of all plays, including those in included files with untemplated names", async () => {
  const play = (task: string) => `- {hosts: localhost, gather_facts: false, tasks: [${task}]}\n`;
  const folder = directoryWith({
    "site.yml": ["fail: ", "{name: later, acme.one.a: }", "include_tasks: more.yml, include_tasks: none.yml"]
      .map(play)
      .join(""),
    "more.yml": "- acme.two.b:\n- include_tasks: more.yml\n",
  });
  const ran = await runInProcess(folder, ["plan", "localhost,", "site.yml", "-c", "local"], { HOME: folder });
  expect((ran.text + ran.errors).match(/\w+\.yml:\d+: task .*? install [\w.]+/g)).toEqual([
    'site.yml:2: task "later": module "acme.one.a" is not installed (provision galaxy collection install acme.one',
    'more.yml:1: task "acme.two.b": module "acme.two.b" is not installed (provision galaxy collection install acme.two',
  ]);
});

test("plan does not report a module as missing if an included role provides it", async () => {
  const tasks = "[include_role: {name: far/r}, include_tasks: more.yml]";
  const folder = directoryWith({
    "site.yml": `- {hosts: localhost, gather_facts: false, tasks: ${tasks}}\n`,
    "far/r/tasks/main.yml": "[]\n",
    "far/r/library/mine": "#!/bin/sh\n# WANT_JSON\n",
    "more.yml": "- {mine: , when: false}\n- {acme.two.b: , when: false}\n",
  });
  const ran = await runInProcess(folder, ["plan", "localhost,", "site.yml", "-c", "local"], { HOME: folder });
  expect([ran.code, (ran.text + ran.errors).match(/(?<=module ")[\w.]+/g)]).toEqual([0, ["acme.two.b"]]);
});

test("plan warns once about a typo in a module name", async () => {
  const folder = directoryWith({
    "site.yml": "- {hosts: localhost, gather_facts: false, tasks: [{mysql_dbs: a=1, when: false}]}\n",
  });
  const ran = await runInProcess(folder, ["plan", "localhost,", "site.yml", "-c", "local"], { HOME: folder });
  expect((ran.text + ran.errors).match(/site\.yml:1: task .*/g)).toEqual([
    expect.stringContaining('write "mysql_db"'),
  ]);
});
