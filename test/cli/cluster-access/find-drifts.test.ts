import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { findDrifts } from "../../../src/cli/cluster-access/find-drifts.ts";
import { parseOptions } from "../../../src/cli/options/parse-options.ts";
import { prepareRun } from "../../../src/cli/run/prepare-run.ts";
import { recordChanges } from "../../../src/cluster/doctor/detect-drift.ts";
import type { EngineEvent } from "../../../src/provisioning/engine/api/events.ts";
import type { RunSummary } from "../../../src/provisioning/engine/api/run-request.ts";
import { runPlaybooks } from "../../../src/provisioning/engine/run-playbooks.ts";
import type { OpenSession } from "../../../src/provisioning/transport/session.ts";
import { reportOf } from "../../cluster/operations/support/cluster-reports.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { packageRoot } from "../../support/provision.ts";
import { useTemporaryDirectories } from "../../support/run-playbook.ts";

vi.mock("../../../src/provisioning/engine/run-playbooks.ts", { spy: true });

test("recordChanges collects the files that would change and the hosts that failed in check mode", () => {
  const changes = new Map<string, string[]>();
  const failures = new Map<string, string>();
  const note = recordChanges(changes, failures);
  const start = (id: number, module: string) => ({ type: "task-start", id, module });
  const host = (id: number, status: string, more: object = {}) => ({
    type: "task-host",
    id,
    host: "m1",
    status,
    result: {},
    steps: [],
    ...more,
  });
  const events = [
    start(1, "template"),
    host(1, "would-change", { result: { dest: "/etc/a", path: "/etc/other" } }),
    host(1, "would-change", { result: { path: "/etc/b" } }),
    host(1, "would-change"),
    host(1, "ok", { result: { dest: "/etc/right" } }),
    start(3, "blockinfile"),
    host(3, "would-change", { result: { msg: "Block inserted" }, writes: ["/etc/edited"] }),
    start(2, "service"),
    host(2, "would-change", { result: { path: "/etc/unit" } }),
    host(2, "failed", { failure: { message: "no sudo" } }),
    host(2, "unreachable", { host: "m2" }),
  ];
  for (const event of events) note(event as unknown as EngineEvent);
  expect([...changes]).toEqual([["m1", ["/etc/a", "/etc/b", "/etc/edited"]]]);
  expect(Object.fromEntries(failures)).toEqual({ m1: "no sudo", m2: "a task failed" });
});

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

interface DriftOptions {
  readonly leftMs?: number;
  readonly host?: object;
  readonly openSession?: OpenSession;
}

async function driftsOf(task: string, { leftMs = 60_000, host, openSession }: DriftOptions = {}) {
  const inventory = join(folder, "hosts.ini");
  writeFileSync(inventory, "m1 ansible_connection=local\n");
  writeFileSync(join(folder, "site.yml"), `[{hosts: all, gather_facts: false, tasks: [{${task}}]}]`);
  const io = capturedIo({ cwd: folder, packageRoot, env: { HOME: folder, PATH: process.env["PATH"] } });
  const prepared = await prepareRun({ options: parseOptions([], []), io, inventory, playbooks: () => [] });
  if (openSession !== undefined) Object.assign(prepared.request.environment, { openSession });
  const report = reportOf({});
  const asked = { ...report, hosts: report.hosts.slice(0, 1).map((one) => ({ ...one, ...host })) };
  return await findDrifts(prepared, asked, { doneMs: performance.now() + leftMs, io });
}

test("a missing directory is reported as drift", async () => {
  const path = join(folder, "absent");
  expect((await driftsOf(`file: {path: ${path}, state: directory}`)).drifts).toEqual([
    { host: "m1", paths: [path] },
  ]);
});

test("a file that lacks a line is reported as drift, although lineinfile registers no path", async () => {
  const path = join(folder, "edited");
  writeFileSync(path, "other\n");
  const { drifts } = await driftsOf(`lineinfile: {path: ${path}, line: wanted}`);
  expect(drifts).toEqual([{ host: "m1", paths: [path] }]);
});

test.each([
  ["fail: {msg: no way}, ignore_errors: true", undefined],
  ["fail: {msg: no way}", { failure: expect.stringMatching(/^m1: .*no way/) }],
  ["coppy: {}", { failure: expect.stringContaining("coppy") }],
])(
  "the drift check is incomplete only if a task fails and is not ignored (task: %s, reported reason: %j)",
  async (task, gap) => {
    expect((await driftsOf(task)).gap).toEqual(gap);
  },
);

test.each([
  ["a.timer", "started", "inactive", "enabled", true],
  ["a.timer", "started", "active", "disabled", true],
  ["a.timer", "started", "active", "enabled", false],
  ["a.timer", "stopped", "active", "enabled", false],
  ["haproxy", "started", "inactive", "enabled", false],
])(
  "among systemd units, only a stopped or disabled timer is drift (unit %s, wanted %s, actually %s and %s)",
  (...row) => {
    const [name, state, ActiveState, UnitFileState, isNoted] = row;
    const changes = new Map<string, string[]>();
    const note = recordChanges(changes, new Map());
    const result = { name, state, enabled: state === "started", status: { ActiveState, UnitFileState } };
    note({ type: "task-start", id: 1, module: "systemd" } as EngineEvent);
    note({ type: "task-host", id: 1, host: "m1", status: "would-change", result } as unknown as EngineEvent);
    expect([...changes]).toEqual(isNoted ? [["m1", [name]]] : []);
  },
);

test.each<[string, DriftOptions, object]>([
  ["with less than two seconds left", { leftMs: 1_999 }, { drifts: [], gap: "slow" }],
  ["on a host that did not respond", { host: { details: undefined } }, { drifts: [] }],
  ["on a host without services", { host: { services: [] } }, { drifts: [] }],
])("the drift check is skipped %s", async (_, asked, found) => {
  expect(await driftsOf("fail: {msg: compared}", asked)).toEqual(found);
});

test.each(["base", "firewall", "scheduler-runtime"])("the drift check skips tasks tagged %s", async (tag) => {
  expect(await driftsOf(`fail: {msg: compared}, tags: ${tag}`)).toEqual({ drifts: [] });
});

test.each([
  [true, ["m1"]],
  [false, undefined],
])(
  "the drift check reports a host as not yet using TLS only if the playbook sets certificates_overdue to true (value: %s)",
  async (isOverdue, hosts) => {
    expect((await driftsOf(`set_fact: {certificates_overdue: "{{ ${isOverdue} }}"}`)).unlocked).toEqual(
      hosts,
    );
  },
);

test("the drift check reports an outdated user list on a master if the playbook sets certificates_users_stale", async () => {
  expect((await driftsOf("set_fact: {certificates_users_stale: true}")).staleUsers).toEqual(["m1"]);
});

test("a file written under no_log is reported as drift if the playbook names it in hidden_file_changed", async () => {
  const path = join(folder, "secret");
  const write = `copy: {dest: ${path}, content: a}, no_log: true, register: written`;
  const { drifts } = await driftsOf(
    `${write}}, {set_fact: {hidden_file_changed: ${path}}, when: written is changed`,
  );
  expect(drifts).toEqual([{ host: "m1", paths: [path] }]);
});

test("the drift check changes nothing, and lists each file once", async () => {
  const path = join(folder, "absent");
  const { drifts } = await driftsOf(`copy: {dest: ${path}, content: a}}, {copy: {dest: ${path}, content: b}`);
  expect([drifts, existsSync(path)]).toEqual([[{ host: "m1", paths: [path] }], false]);
});

describe("the drift check with a frozen clock", () => {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ["performance", "setTimeout", "clearTimeout"] }).advanceTimersByTime(1_000);
    return () => void vi.useRealTimers();
  });
  const ended = (...failedHosts: string[]) => ({ failedHosts }) as unknown as RunSummary;
  const playing = (engine: typeof runPlaybooks) => vi.mocked(runPlaybooks).mockImplementationOnce(engine);

  test("still runs with two seconds left, and gives hosts that it is not checking at most 500 ms to connect", async () => {
    const openSession = vi.fn();
    playing(async ({ environment, check, diff, limit }, _, signal) => {
      expect([check, diff, limit]).toEqual([true, false, ["m1"]]);
      for (const [name, connectTimeoutMs] of [
        ["m1", 9_000],
        ["m2", 9_000],
        ["m3", 100],
      ])
        await environment.openSession({ name, connectTimeoutMs } as never, signal);
      return ended();
    });
    expect(await driftsOf("ping: ", { leftMs: 2_000, openSession })).toEqual({ drifts: [] });
    expect(openSession.mock.calls.map(([plan]) => plan)).toEqual([
      { name: "m1", connectTimeoutMs: 9_000 },
      { name: "m2", connectTimeoutMs: 500, isTimeoutGiven: true },
      { name: "m3", connectTimeoutMs: 100, isTimeoutGiven: true },
    ]);
  });

  test("is aborted at the deadline and returns its findings so far", async () => {
    const facts = { hidden_file_changed: "/a", certificates_overdue: true, certificates_users_stale: false };
    playing(async (_, emit) => {
      emit({
        type: "task-host",
        host: "m1",
        status: "ok",
        result: { ansible_facts: facts },
      } as unknown as EngineEvent);
      await Promise.resolve();
      vi.advanceTimersByTime(2_000);
      return await new Promise(() => undefined);
    });
    expect(await driftsOf("ping: ", { leftMs: 2_000 })).toEqual({
      drifts: [{ host: "m1", paths: ["/a"] }],
      gap: "slow",
      unlocked: ["m1"],
    });
    expect(vi.mocked(runPlaybooks).mock.lastCall?.[2].aborted).toBe(true);
  });

  test("reports a failed host as an incomplete check, and rethrows an internal error", async () => {
    playing(async () => ended("m1"));
    expect((await driftsOf("ping: ")).gap).toEqual({ failure: "m1: the check failed" });
    playing(() => Promise.reject(new TypeError("a defect")));
    await expect(driftsOf("ping: ")).rejects.toThrow("a defect");
  });
});

test.each([
  ["a.timer", { state: "started" }, { ActiveState: "active", UnitFileState: "static" }],
  ["a.timer", { enabled: true }, { ActiveState: "inactive", UnitFileState: "enabled" }],
  ["a.timer.service", { state: "started" }, { ActiveState: "inactive" }],
  ["a.timer", { state: "started" }, undefined],
])(
  "%s with the desired state %j and the status %j is not reported as a stopped timer",
  (name, wanted, status) => {
    const changes = new Map<string, string[]>();
    const note = recordChanges(changes, new Map());
    const result = { name, ...wanted, status };
    note({ type: "task-start", id: 1, module: "systemd" } as EngineEvent);
    note({ type: "task-host", id: 1, host: "m1", status: "would-change", result } as unknown as EngineEvent);
    expect([...changes]).toEqual([]);
  },
);

test("the drift check skips a decommissioned host", async () => {
  const services = reportOf({}).hosts[0]?.services.map((one) => ({
    ...one,
    state: "inactive",
    enabled: false,
  }));
  expect(await driftsOf("fail: {msg: compared}", { host: { services } })).toEqual({ drifts: [] });
});
