/** How the backup role treats hosts with an old restic. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { packageRoot } from "../support/provision.ts";
import {
  failures,
  runPlaybookText,
  shownMessages,
  useTemporaryDirectories,
} from "../support/run-playbook.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

const system = (name: string, version: number): string =>
  `ansible_distribution=${name} ansible_distribution_major_version=${version}`;
const inventoryWith = (agent: string): string => `[mesos_masters]
master ${system("Ubuntu", 24)}
[mesos_slaves]
agent ${agent}
[all:vars]
ansible_connection=local
`;

test.each([
  [system("Debian", 12), "2"],
  [system("Ubuntu", 24), "2"],
  [system("Debian", 11), "1"],
  [system("Ubuntu", 22), "1"],
  ["", "1"],
])("with an agent that has the facts %j, a new repository gets format %s", async (facts, format) => {
  const ran = await runPlaybookText({
    inventory: inventoryWith(facts),
    playbook: `
- hosts: master
  gather_facts: false
  vars: {has_format_2: "{{ lookup('template', '${packageRoot}/roles/backup/templates/has-format-2.j2') | trim }}"}
  tasks:
    - debug: {msg: "format {{ 2 if has_format_2 | bool else 1 }}"}
`,
  });
  expect(shownMessages(ran)).toEqual([expect.stringContaining(`format ${format}`)]);
});

test.each([
  ["0.14.0", "echo 2", []],
  ["1.0.0", "echo 2", []],
  ["0.12.1", "echo 1", []],
  ["0.12.1", "exit 1", []],
  ["0.12.1", "echo 2", ["cannot open a repository of format 2. Install restic 0.14"]],
  ["0.11.0", "echo unsupported repository version >&2; exit 1", ["cannot open a repository of format 2"]],
  ["0.9.6", "echo 1", ["need 0.11 or later"]],
])(
  "an agent with restic %s is provisioned (the master's answer: %s, warnings: %j)",
  async (version, answer, warnings) => {
    mkdirSync(join(folder, "bin"));
    for (const [name, script] of [
      ["restic", `echo restic ${version} compiled with go1.15.9 on linux/amd64`],
      ["cluster-backup", answer],
    ])
      writeFileSync(join(folder, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const ran = await runPlaybookText({
      inventory: inventoryWith(""),
      playbook: `
- hosts: agent
  gather_facts: false
  vars: {scheduler_runtime_home: ${folder}}
  environment: {PATH: "${folder}/bin:/usr/bin:/bin"}
  tasks:
    - import_tasks: ${packageRoot}/roles/backup/tasks/restic-version.yml
`,
    });
    expect(failures(ran)).toEqual([]);
    expect(shownMessages(ran)).toEqual(warnings.map((text) => expect.stringContaining(text)));
  },
);
