/** Tests how runs, `plan` and --syntax-check report unavailable modules, including those in tasks that no host reaches. */
import { expect, test } from "vitest";
import { directoryWith } from "../../provisioning/project-files.ts";
import { runInProcess } from "../../support/run-in-process.ts";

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
  // This would override the built-in ping if the role were loaded before the plays.
  "roles/web/library/ping": "#!/bin/sh\n",
  "roles/base/tasks/main.yml": "- of.the.dependency:\n",
  "roles/db/tasks/more.yml": "- of.the.part:\n",
};

test.each(["--check", "--syntax-check"])(
  "%s reports each missing module in a role loaded by include_role once",
  async (option) => {
    const dir = directoryWith(files);
    const env = { ...process.env, XDG_STATE_HOME: dir };
    const { code, text, errors } = await runInProcess(dir, ["-i", "hosts.ini", "site.yml", option], env);
    const named = [...(text + errors).matchAll(/task "([\w.]+)": module/g)].map(([, name]) => name);
    expect([code, named.sort()]).toEqual([0, ["h", "of.the.dependency", "of.the.part", "of.the.role"]]);
    expect(text + errors).not.toMatch(/nowhere|would-change/);
  },
);

const missing = { "acme.db.migrate": {}, when: "inventory_hostname == 'a'" };
const mark = (name: string) => ({ debug: { msg: `<${name} {{ inventory_hostname }}>` } });
const guarded = (task: object) => ({ block: [task], rescue: [mark("rescue")] });

test.each<[string, object, number, string[], object?]>([
  ["ignore_errors", { ...missing, ignore_errors: true }, 2, ["next b"]],
  ["failed_when and until", { ...missing, failed_when: false, until: false }, 2, ["next b"]],
  ["a loop with ignore_errors", { ...missing, loop: [1, 2], ignore_errors: true }, 2, ["next b"]],
  ["a templated action", { action: "{{ 'acme.db.migrate' }}", ignore_errors: true }, 2, []],
  [
    "nested rescues",
    guarded({ ...guarded(missing), always: [mark("always")] }),
    2,
    ["always a", "always b", "next b"],
  ],
  ["run_once", guarded({ ...missing, run_once: true }), 2, []],
  ["any_errors_fatal", guarded({ ...missing, ignore_errors: true }), 2, [], { any_errors_fatal: true }],
  ["max_fail_percentage", guarded(missing), 2, [], { max_fail_percentage: 0 }],
  ["clear_host_errors", { block: [missing, { meta: "clear_host_errors" }] }, 2, ["next b"]],
  ["a false condition", { ...missing, when: false }, 0, ["next a", "next b"]],
])(
  "a missing module fails each host that reaches it, and cannot be ignored or rescued (case: %s)",
  async (_name, task, exitCode, marks, play = {}) => {
    const site = [{ hosts: "all", gather_facts: false, tasks: [task, mark("next")], ...play }];
    const dir = directoryWith({ "site.yml": JSON.stringify(site) });
    const env = { ...process.env, XDG_STATE_HOME: dir };
    const { code, text } = await runInProcess(dir, ["-i", "a,b", "-c", "local", "site.yml"], env);
    expect([code, text.match(/(?<=<)\w+ [ab](?=>)/g)?.sort() ?? []]).toEqual([exitCode, marks]);
    expect(text.includes("collection install acme.db")).toBe(exitCode !== 0);
  },
);
