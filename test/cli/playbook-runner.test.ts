/** A rehearsal's runs are runs like others: doctor tells by the lock that they are at work. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { playbookRunner } from "../../src/cli/playbook-runner.ts";
import type { Prepared } from "../../src/cli/prepare-run.ts";
import { capturedIo } from "../support/captured-io.ts";
import { inNewFolders } from "../support/run-playbook.ts";

const done: string[] = [];
vi.mock("../../src/cluster/operations/cluster-lock.ts", () => ({
  isLockedSh: "false",
  lockCluster: ({ what }: { what: string }) => ({
    taken: Promise.resolve(`locked: ${what}`),
    lost: new AbortController().signal,
    release: () => done.push("released"),
  }),
}));
vi.mock("../../src/cli/report-run.ts", () => ({
  runReported: async ({ prepared }: { prepared: Prepared }) => {
    done.push(String(await prepared.request.admission), "ran");
    return { exitCode: 2 };
  },
}));

let dir = "";
inNewFolders((folder) => {
  dir = folder;
});

test("a rehearsal's run waits for the cluster's lock, and gives it back", async () => {
  const [inventory, playbook] = [join(dir, "hosts.ini"), join(dir, "site.yml")];
  writeFileSync(inventory, "[mesos_masters]\nm1\n");
  writeFileSync(playbook, "- hosts: all\n");
  const run = playbookRunner([], capturedIo({ cwd: dir, env: { HOME: dir } }));
  expect(await run({ inventories: [inventory], playbooks: [playbook] })).toEqual({
    exitCode: 2,
    changes: [],
  });
  expect(done).toEqual(["locked: rehearse", "ran", "released"]);
});
