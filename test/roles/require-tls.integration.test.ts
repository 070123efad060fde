/** The check that the masters can have TLS, on this machine with a fake apt-cache. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { packageRoot } from "../support/provision.ts";
import { failures, runPlaybookText, useTemporaryDirectories } from "../support/run-playbook.ts";

let directory = "";
useTemporaryDirectories((made) => {
  directory = made;
});

test.each([
  ["3.4", {}, /ZooKeeper 3.4 on m1 is too old for TLS: .* or set cluster_tls to false/],
  ["3.4", { cluster_tls: false }, /^$/],
  ["3.8", {}, /^$/],
  ["3.8", { scheduler_source: "package" }, /Set cluster_tls to false/],
  ["3.8", { scheduler_source: "package", cluster_tls: false }, /^$/],
])("ZooKeeper %s with %j fails with %s", async (version, vars, error) => {
  writeFileSync(join(directory, "apt-cache"), `#!/bin/sh\necho '  Candidate: ${version}.0-1'\n`, {
    mode: 0o755,
  });
  const play = {
    hosts: "all",
    gather_facts: false,
    environment: { PATH: `${directory}:/usr/bin:/bin` },
    tasks: [{ import_role: { name: join(packageRoot, "roles/certificates"), tasks_from: "decide" } }],
  };
  const ran = await runPlaybookText({
    playbook: JSON.stringify([play]),
    inventory: "[mesos_masters]\nm1 ansible_connection=local\n",
    extraVars: [JSON.stringify({ certificates_dir: directory, ...vars })],
  });
  expect(failures(ran).join()).toMatch(error);
});
