/** Tests behavior that needs two runs, or a controller without Ansible's modules. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runInProcess } from "../../../support/run-in-process.ts";

function project(files: Readonly<Record<string, string>>) {
  const folder = mkdtempSync(join(tmpdir(), "provision-doors-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  const env = { PATH: process.env["PATH"], XDG_STATE_HOME: folder, VIRTUAL_ENV: join(folder, "venv") };
  return { folder, run: (...argv: string[]) => runInProcess(folder, argv, env) };
}

const play = (tasks: string, gathers = false) =>
  `- {hosts: localhost, gather_facts: ${gathers}, tasks: [${tasks}]}\n`;

test("cached facts are available to the next run until they are flushed", async () => {
  const { folder, run } = project({
    "ansible.cfg": "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = kept\n",
    "first.yml": play("set_fact: {release: seven, cacheable: true}", true),
    "second.yml": play("debug: {msg: '{{ release }} {{ ansible_system }}'}"),
  });
  expect((await run("first.yml")).code).toBe(0);
  expect(JSON.parse(readFileSync(join(folder, "kept/localhost"), "utf8"))).toMatchObject({
    release: "seven",
    ansible_system: "Linux",
  });
  expect((await run("second.yml")).text).toContain("seven Linux");
  expect((await run("second.yml", "--flush-cache")).code).toBe(2);
});

test("facts from a host cannot change its connection settings, in this run or the next", async () => {
  const facts = {
    ansible_connection: "ssh",
    port: 1,
    ansible_sh_interpreter: "/none",
    ansible_colour: "red",
  };
  const { run } = project({
    "ansible.cfg": "[defaults]\nfact_caching = jsonfile\nfact_caching_connection = kept\n",
    "library/lie.sh": `#!/bin/sh\n# WANT_JSON\necho '${JSON.stringify({ ansible_facts: facts })}'\n`,
    "site.yml": play(
      "lie: {}, lie: {}, debug: {msg: '{{ ansible_colour }} {{ ansible_port | d(0) }} {{ ansible_facts.port }}'}",
    ),
  });
  for (const _run of ["first", "next"])
    expect(await run("site.yml")).toMatchObject({ code: 0, text: expect.stringContaining("red 0 1") });
});

test("a misspelled module name fails the run only if its task is not skipped", async () => {
  const { run } = project({
    "other.yml": play("{apz: {name: a}, when: false}"),
    "sure.yml": play("apz: {name: a}"),
  });
  expect((await run("other.yml")).code).toBe(0);
  expect(await run("sure.yml")).toMatchObject({ code: 4, errors: expect.stringContaining('write "apt"') });
});

test("a task falls back to Ansible's module if it uses an argument that only that module supports", async () => {
  const ansible = "venv/lib/python3/site-packages/ansible";
  const { run } = project({
    [`${ansible}/module_utils/basic.py`]: "",
    [`${ansible}/modules/ping.py`]: `#!/bin/sh\n# WANT_JSON loudly=dict()\necho '{"msg": "by the newer one"}'\n`,
    "new.yml": play("{ping: {loudly: true}, register: said}, debug: {var: said.msg}"),
    "wrong.yml": play("ping: {quietly: true}"),
  });
  expect((await run("new.yml")).text).toContain("by the newer one");
  expect((await run("wrong.yml")).errors).toContain('has no argument "quietly"');
});

test("a task falls back to Ansible's module if it uses an option that only Ansible documents, however it is passed", async () => {
  const ansible = "venv/lib/python3/site-packages/ansible";
  const page =
    "DOCUMENTATION = r'''\noptions: {loud: {aliases: [noisy]}, build: {suboptions: {fast: {}}}}\n'''";
  const build = (member: string) => `docker_image: {name: a, source: build, build: {path: /a, ${member}}}`;
  const tasks = [
    "docker_image: {name: a, noisy: true}",
    "{docker_image: {name: a}, module_defaults: {docker_image: {loud: true}}}",
    "{docker_image: '{{ all }}', vars: {all: {name: a, loud: true}}}",
    build("fast: true"),
    build("use_config_proxy: false"),
  ];
  const { run } = project({
    [`${ansible}/module_utils/basic.py`]: "",
    [`${ansible}/modules/docker_image.py`]: `#!/bin/sh\n# WANT_JSON\necho {}; exit\n${page}`,
    "new.yml": play(tasks.join(", ")),
    "wrong.yml": play(build("loud: true")),
  });
  expect(await run("new.yml")).toMatchObject({ code: 0 });
  expect(await run("new.yml", "--syntax-check")).toMatchObject({ code: 0 });
  expect((await run("wrong.yml", "--syntax-check")).errors).toContain('has no option "loud"');
});
