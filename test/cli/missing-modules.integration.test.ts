/** What `plan` and --syntax-check say of modules that cannot be had, in tasks that no host comes to. */
import { expect, test } from "vitest";
import { folderWith } from "../provisioning/written-files.ts";
import { runHere } from "../support/run-here.ts";

const files = {
  "hosts.ini": "a ansible_connection=local\n",
  "site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - {include_role: {name: web}, when: false}
    - {include_role: {name: db, tasks_from: more}, when: false, ignore_errors: true}
    - {include_role: {name: nowhere}, when: false, ignore_errors: true}
    - include_tasks: ping.yml
`,
  "ping.yml": "- ping:\n",
  "roles/web/meta/main.yml": "dependencies: [base]\n",
  "roles/web/tasks/main.yml": "- of.the.role:\n- its_own:\n- include_role: {name: web}\n",
  "roles/web/handlers/main.yml": "- {name: h, of.the.handler: }\n",
  "roles/web/library/its_own": "#!/bin/sh\n",
  // It would take the place of the built-in one if the role were read before the plays.
  "roles/web/library/ping": "#!/bin/sh\n",
  "roles/base/tasks/main.yml": "- of.the.dependency:\n",
  "roles/db/tasks/more.yml": "- of.the.part:\n",
};

test.each(["--check", "--syntax-check"])("%s lists those behind include_role, once", async (option) => {
  const dir = folderWith(files);
  const env = { ...process.env, XDG_STATE_HOME: dir };
  const { code, text, errors } = await runHere(dir, ["-i", "hosts.ini", "site.yml", option], env);
  const named = [...(text + errors).matchAll(/task "([\w.]+)": module/g)].map(([, name]) => name);
  expect([code, named.sort()]).toEqual([0, ["h", "of.the.dependency", "of.the.part", "of.the.role"]]);
  expect(text + errors).not.toMatch(/nowhere|would-change/);
});
