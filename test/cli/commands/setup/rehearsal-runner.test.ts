/** A rehearsal's runs take the cluster lock like any other, so doctor can see that they are in progress. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { playbookRunner } from "../../../../src/cli/commands/setup/rehearsal-runner.ts";
import type { PreparedRun } from "../../../../src/cli/run/prepare-run.ts";
import { capturedIo } from "../../../support/captured-io.ts";
import { useTemporaryDirectories } from "../../../support/run-playbook.ts";

let done: string[] = [];
let asked: PreparedRun["request"] | undefined;
let events: readonly object[] = [];
vi.mock("../../../../src/cluster/operations/cluster-lock.ts", () => ({
  isLockedShellTest: "false",
  lockCluster: ({ what }: { what: string }) => ({
    taken: Promise.resolve(`locked: ${what}`),
    lost: new AbortController().signal,
    release: () => done.push("released"),
  }),
}));
vi.mock("../../../../src/cli/run/report-run.ts", () => ({
  runWithReporter: async ({ prepared, watch }: { prepared: PreparedRun; watch(event: object): void }) => {
    asked = prepared.request;
    for (const event of events) watch(event);
    done.push(String(await prepared.request.admission), "ran");
    return { exitCode: 2 };
  },
}));
vi.mock("../../../../src/cli/cluster-access/runtime-vars.ts", () => ({
  runtimeVars: async () => ({ scheduler_runtimes: {} }),
}));

let dir = "";
useTemporaryDirectories((folder) => {
  [dir, done, events] = [folder, [], []];
});

test("a playbook run in a rehearsal acquires the cluster lock and releases it", async () => {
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

test("a playbook run in a rehearsal gets the rehearsal's options, and all inventories and playbooks in order", async () => {
  const playbooks = ["b.yml", "a.yml"].map((name) => join(dir, name));
  for (const file of playbooks) writeFileSync(file, "- hosts: all\n");
  const run = playbookRunner(["-v"], capturedIo({ cwd: dir, env: { HOME: dir } }));
  await run({ inventories: ["y,", "x,"], playbooks, limit: ["x", "y"] });
  expect([...(asked?.inventory.hosts.keys() ?? [])]).toEqual(["y", "x"]);
  expect(asked).toMatchObject({
    verbosity: 1,
    limit: ["x,y"],
    playbooks: playbooks.map((file) => ({ file })),
  });
});

test("a playbook run in a rehearsal gets its limit, variables and runtime archives, and reports changes by task and host", async () => {
  const playbook = join(dir, "site.yml");
  writeFileSync(playbook, "- {hosts: all, roles: [scheduler-runtime]}\n");
  events = [
    { type: "task-start", id: 1, task: "a file", role: "base" },
    { type: "task-host", id: 1, host: "a", status: "ok" },
    { type: "task-item", id: 1, host: "a", status: "changed" },
    { type: "task-host", id: 1, host: "b", status: "changed" },
  ];
  const run = playbookRunner([], capturedIo({ cwd: dir, env: { HOME: dir } }));
  const { changes } = await run({
    inventories: ["a,b,"],
    playbooks: [playbook],
    limit: ["b"],
    extraVars: { x: 1 },
  });
  expect(changes).toEqual([{ host: "b", task: "a file", role: "base" }]);
  expect([asked?.limit, asked?.extraVars.has("x"), asked?.extraMagic]).toEqual([
    ["b"],
    true,
    { scheduler_runtimes: {} },
  ]);
});
