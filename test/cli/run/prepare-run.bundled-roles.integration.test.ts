/** Settings in ansible.cfg for the user's playbooks must not break the bundled roles and commands. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { findDrifts } from "../../../src/cli/cluster-access/find-drifts.ts";
import { clusterPlaybook } from "../../../src/cli/cluster-access/gather-cluster.ts";
import { parseOptions } from "../../../src/cli/options/parse-options.ts";
import { prepareRun } from "../../../src/cli/run/prepare-run.ts";
import { runPlaybooks } from "../../../src/provisioning/engine/run-playbooks.ts";
import { reportOf } from "../../cluster/operations/support/cluster-reports.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { useTemporaryDirectories } from "../../support/run-playbook.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

/** Creates a bundled role `ours` and a user role `theirs` with the same task, each in its own play. */
function prepare(env: Record<string, string>, task: string, command?: string) {
  const files = {
    "hosts.ini": "m1 ansible_connection=local\nm2 ansible_connection=local\n",
    "site.yml": "[{hosts: all, roles: [toolkit/roles/ours]}, {hosts: m2, roles: [theirs]}]",
    "toolkit/roles/ours/tasks/main.yml": `- ${task}`,
    "roles/theirs/tasks/main.yml": `- ${task}`,
    "toolkit/src/cluster/operations/playbooks/stop.yml": `[{hosts: all, tasks: [{${task}}]}]`,
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  const packageRoot = join(folder, "toolkit");
  const io = capturedIo({
    cwd: folder,
    packageRoot,
    env: { HOME: folder, PATH: process.env["PATH"], ...env },
  });
  const file = command === undefined ? join(folder, "site.yml") : clusterPlaybook(io, command);
  const options = parseOptions([], []);
  return {
    io,
    prepared: prepareRun({ options, io, inventory: "hosts.ini", playbooks: (load) => [load(file)] }),
  };
}

async function statusesOf(...given: Parameters<typeof prepare>): Promise<string[]> {
  const { io, prepared } = prepare(...given);
  const statuses: string[] = [];
  await runPlaybooks(
    (await prepared).request,
    (event) => event.type === "task-host" && statuses.push(event.status),
    io.signal,
  );
  return statuses;
}

const needsFact = "assert: {that: ansible_memtotal_mb is defined}";

test("with inject_facts_as_vars off, only a bundled role still gets facts as variables", async () => {
  expect(await statusesOf({ ANSIBLE_INJECT_FACT_VARS: "no" }, needsFact)).toEqual(["ok", "ok", "failed"]);
});

test.each<Record<string, string>>([
  { ANSIBLE_INJECT_FACT_VARS: "no" },
  { ANSIBLE_GATHERING: "explicit" },
  { ANSIBLE_GATHER_SUBSET: "!all" },
  { ANSIBLE_RUN_TAGS: "deploy" },
  { ANSIBLE_SKIP_TAGS: "untagged" },
])(
  "a built-in command's playbook ignores the environment %j, and runs all its tasks with all facts",
  async (env) => {
    expect(await statusesOf(env, needsFact, "stop")).toEqual(["ok", "ok"]);
  },
);

test("with no_log configured, doctor finds drift in bundled roles and reports none from other roles", async () => {
  const task = `file: {path: "${folder}/{{ role_path | basename }}", state: directory}`;
  const { io, prepared } = prepare({ ANSIBLE_NO_LOG: "yes" }, task);
  const found = await findDrifts(
    await prepared,
    { ...reportOf({}), hosts: reportOf({}).hosts.slice(1, 2) },
    {
      doneMs: performance.now() + 60_000,
      io,
    },
  );
  expect(found).toEqual({ drifts: [{ host: "m2", paths: [join(folder, "ours")] }] });
});
