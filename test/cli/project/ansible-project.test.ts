/** Tests what a user first encounters with an existing Ansible project. */
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { makeDirectory } from "../../../src/base/files/make-directory.ts";
import { runInProcess } from "../../support/run-in-process.ts";
import { useTemporaryDirectories } from "../../support/run-playbook.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

function provision(words: string, files: Readonly<Record<string, string>> = {}) {
  const hosts = { "inventories/prod/hosts": "[web]\na\nb\n[web:vars]\nansible_connection=local\n" };
  for (const [name, text] of Object.entries({ ...hosts, ...files })) {
    makeDirectory(dirname(join(folder, name)));
    writeFileSync(join(folder, name), text);
  }
  return runInProcess(folder, words.split(" "), { HOME: folder });
}

test("a non-cluster inventory does not fall back to the bundled site.yml if the project has playbooks", async () => {
  const files = { "playbooks/db.yml": "- hosts: db", "playbooks/site.yml": "- hosts: web" };
  const { code, errors } = await provision("inventories/prod --list-hosts", files);
  expect([code, errors]).toEqual([
    1,
    expect.stringContaining("fix: provision -i inventories/prod playbooks/site.yml"),
  ]);
  const cluster = { "cluster.ini": "[mesos_masters]\na\n" };
  expect((await provision("cluster.ini --list-hosts", cluster)).code).toBe(0);
});

test.each([
  ["ntp", "provision galaxy install -r roles/requirements.yml"],
  ["motd", "provision galaxy install -r roles/requirements.yml"],
  ["nt", "create roles/nt/"],
])("the suggested fix for the missing role %s is: %s", async (role, fix) => {
  const { errors } = await provision("-i inventories/prod playbooks/site.yml", {
    "playbooks/site.yml": `- {hosts: web, roles: [${role}]}`,
    "roles/requirements.yml": "- {src: a.tgz, name: ntp}\n- src: git+file:///srv/motd.git\n",
  });
  expect(errors).toContain(`fix: ${fix}`);
});

test("provision galaxy and provision task warn about misspelled settings, and about unsupported ones that affect them", async () => {
  const cfg = { "ansible.cfg": "[defaults]\nstdout_callback = dense\nforkz = 3\n[galaxy]\ncache_dir = x\n" };
  const slip = "ignored settings: defaults.forkz (did you mean defaults.forks?)";
  expect((await provision("galaxy role list", cfg)).errors).toContain(`${slip}, galaxy.cache_dir\n`);
  expect((await provision("task all -i inventories/prod -m debug")).errors).toContain(`${slip}\n`);
});

test("show_custom_stats prints the values from set_stats", async () => {
  const site = `- hosts: web
  gather_facts: false
  tasks:
    - set_stats: {data: {n: 2, l: [x], m: {a: 1}, last: 1, gb: 2.0}}
    - set_stats: {data: {m: {b: 2}, n: text, gb: 0.25}}
    - set_stats: {data: {last: 7}, aggregate: false}
    - set_stats: {data: {own: "{{ item }}"}, per_host: true}
      loop: [1, 2]
`;
  const run = (files: Record<string, string>) => provision("-i inventories/prod site.yml", files);
  expect((await run({ "site.yml": site })).text).not.toContain("stats for");
  const { text } = await run({ "ansible.cfg": "[defaults]\nshow_custom_stats = true\n" });
  expect(text.split("\n").slice(-4, -1)).toEqual([
    'stats for the run: {"n":4,"l":["x","x"],"m":{"a":1,"b":2},"last":7,"gb":4.5}',
    'stats for a: {"own":3}',
    'stats for b: {"own":3}',
  ]);
});

test.each([
  ["site -l a", "fix: provision site.yml -l a"],
  ["backend", "fix: provision playbooks/backend.yml"],
  ["install -r r.yml", "fix: provision galaxy install -r r.yml"],
  ["ansible-galaxy list", "fix: provision galaxy list"],
  ["encrypt x", "fix: provision vault encrypt x"],
  ["galaxy install r.yml --offline", "fix: provision galaxy install -r r.yml"],
  [
    "galaxy role install requirements.yaml --offline",
    "fix: provision galaxy role install -r requirements.yaml",
  ],
  ["docs stamp", "library/stamp.py, but provision docs covers only"],
])(
  "a mistaken command gets an error with the intended command or an explanation (command: %s, error contains: %s)",
  async (words, said) => {
    const files = { "site.yml": "[]", "playbooks/backend.yml": "[]", "r.yml": "[]", "library/stamp.py": "" };
    expect(await provision(words, files)).toMatchObject({ code: 1, errors: expect.stringContaining(said) });
  },
);

test.each(["p/site.yml", "p/playbooks/site.yml"])(
  "an error for %s notes that its project's ansible.cfg is ignored when run from the parent directory",
  async (file) => {
    const files = { [file]: "- {hosts: web, roles: [a.b]}", "p/ansible.cfg": "[defaults]\nroles_path = x\n" };
    const { errors } = await provision(`-i inventories/prod ${file}`, files);
    expect(errors).toMatch(/p\/ansible.cfg is ignored[\s\S]*fix: .*ANSIBLE_CONFIG=p\/ansible.cfg/);
    const chosen = await provision(`-i inventories/prod ${file}`, { "ansible.cfg": "" });
    expect(chosen.errors).not.toContain("p/ansible.cfg");
  },
);

const byFile = "provision galaxy install -r requirements.yml";
describe.each([
  "- {hosts: web, roles: [acme.tools.motd]}",
  "- import_playbook: acme.tools.hello",
  "- {hosts: web, tasks: [acme.tools.stamp: ]}",
])("the error for a missing collection (playbook: %s)", (site) => {
  test.each([
    ["collections: [vendor/acme-tools-1.2.0.tar.gz]", byFile],
    ["collections:\n- git+file:///srv/ours.git", `${byFile}; if that does not install acme.tools`],
    ["collections:\n# - acme.tools\n- a.b", "provision galaxy collection install acme.tools"],
    ["collections: [a.b]\nroles: [git+file:///srv/r.git]", "provision galaxy collection install acme.tools"],
  ])(
    "suggests installing from requirements.yml if that may provide the collection, or else by name (file: %j, fix: %s)",
    async (listed, fix) => {
      const { errors } = await provision("site.yml --syntax-check", {
        "site.yml": site,
        "requirements.yml": listed,
      });
      expect(errors).toContain(`fix: ${fix}`);
    },
  );
});

test("a deprecated collection module gets a warning with its location, for each name in the redirect chain", async () => {
  const tools = "collections/ansible_collections/acme/tools";
  const { code, errors } = await provision("site.yml --syntax-check", {
    "site.yml": "- hosts: web\n  collections: [acme.tools]\n  tasks:\n  - acme.tools.new:\n  - older:\n",
    [`${tools}/plugins/modules/new.py`]: "",
    [`${tools}/meta/runtime.yml`]: `plugin_routing:
  modules:
    older:
      deprecation:
        warning_text: >-
          Use
          old.
        removal_version: 2.0.0
      redirect: acme.tools.old
    old:
      redirect: acme.tools.new
      deprecation:
        removal_date: "2030-01-01"`,
  });
  expect([code, errors.match(/site\.yml:\d+: module .*/g)]).toEqual([
    0,
    [
      'site.yml:5: module "acme.tools.older" is deprecated (to be removed: 2.0.0): Use old.',
      'site.yml:5: module "acme.tools.old" is deprecated (to be removed: 2030-01-01)',
    ],
  ]);
});

test.each(["yum: name= a", "yum: {nmae: a}", "ansible.builtin.yum: {name: a, state: odd}", "yum: [a]"])(
  "the error for the task %s names the module as the task wrote it, not as dnf",
  async (task) => {
    const { errors } = await provision("site.yml --syntax-check", {
      "site.yml": `- hosts: web\n  tasks:\n  - ${task}\n`,
    });
    expect([errors.includes('"yum"'), errors.includes("dnf")], errors).toEqual([true, false]);
  },
);
