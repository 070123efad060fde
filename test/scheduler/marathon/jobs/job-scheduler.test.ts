import { describe, expect, test, vi } from "vitest";
import { putJob } from "../../../../src/scheduler/marathon/jobs/core/definitions.ts";
import { JobEffects } from "../../../../src/scheduler/marathon/jobs/core/state.ts";
import { JobStore } from "../../../../src/scheduler/marathon/jobs/job-store.ts";
import { parseJob } from "../../../../src/scheduler/marathon/jobs/model/parse-job.ts";
import { jobsBeforeRestore, keepJobProgress } from "../../../../src/scheduler/marathon/jobs/restore-jobs.ts";
import { applyUpdate } from "../../../../src/scheduler/marathon/model/app-update.ts";
import { parseAppUpdate } from "../../../../src/scheduler/marathon/model/parse/parse-app.ts";
import { StoreUnavailable } from "../../../../src/scheduler/store.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import {
  advanceSeconds,
  dependentJob,
  envOf,
  JobHarness,
  jobOf,
  scheduledJob,
  useFakeTime,
} from "./job-harness.ts";

useFakeTime();
const reconciled = { reason: "REASON_RECONCILIATION" };
const lastRun = async (h: JobHarness, id = "a") => (await h.job(id)).history.lastRun;

describe("a job run", () => {
  test("gets its job's resourceLimits, which require storage format 3", async () => {
    const h = await JobHarness.start(jobOf("a", { resourceLimits: { mem: 512 } }));
    expect((await h.launch("a")).limits).toEqual({ mem: { value: 512 } });
    expect(JSON.parse(Buffer.from((await h.store.get("/jobs/framework")).value).toString()).format).toBe(3);
  });

  test("launches once, records its exit code and requests offers only while it waits", async () => {
    const h = await JobHarness.start(jobOf("a", { env: { X: "1" } }));
    const task = await h.launch("a");
    expect(envOf(task)).toMatchObject({ X: "1", METRONOME_JOB_ID: "a", METRONOME_RUN_ATTEMPT: "1" });
    expect(h.calls.map(({ type }) => type)).toEqual([
      "RECONCILE",
      "SUPPRESS",
      "REVIVE",
      "SUPPRESS",
      "ACCEPT",
    ]);
    await h.exit(task, 3);
    await h.exit(task, 3);
    await advanceSeconds(5);
    expect(await h.offer()).toEqual([]);
    expect((await h.job("a")).history).toMatchObject({
      failureCount: 1,
      lastRun: { exitCode: 3, tasks: [task.task_id.value] },
    });
  });

  test.each([{ maxRetries: 1 }, { activeDeadlineSeconds: 15 }])(
    "a failing run is retried on another agent until it reaches the limit %o",
    async (limit) => {
      const h = await JobHarness.start(
        jobOf("a", { restart: { policy: "ON_FAILURE", delaySeconds: 10, ...limit } }),
      );
      await h.exit(await h.launch("a"), 1);
      await advanceSeconds(9);
      await h.elect();
      expect(await h.offer()).toEqual([]);
      await advanceSeconds(1);
      const [retry] = await h.offer(["a", "b"]);
      await h.exit(retry, 2);
      expect(await lastRun(h)).toMatchObject({ exitCode: 2, attempts: [{ host: "a" }, { host: "b" }] });
    },
  );

  test("times out by elapsed time, regardless of clock jumps and leader changes, and is not retried", async () => {
    const h = await JobHarness.start(jobOf("a", { timeoutSeconds: 10, restart: { policy: "ON_FAILURE" } }));
    const task = await h.launch("a");
    await advanceSeconds(5);
    await h.elect();
    vi.setSystemTime(Date.now() + 86_400_000);
    await advanceSeconds(4);
    expect(h.sent("KILL")).toHaveLength(0);
    await advanceSeconds(12);
    expect(h.sent("KILL")).toHaveLength(2);
    await h.report(task, "TASK_KILLED");
    expect(await lastRun(h)).toMatchObject({ reason: "timeout" });
  });

  test("a run that fits no agent reports why, blocks no other run and fails at its launch deadline", async () => {
    const placement = { constraints: [{ attribute: "hostname", operator: "EQ", value: "b" }] };
    const h = await JobHarness.start(jobOf("a", { cpus: 9, maxLaunchDelay: 5 }), jobOf("b", { placement }));
    for (const id of ["a", "b"]) await h.ask(`POST /v1/jobs/${id}/runs`);
    expect(await h.offer(["a", "b"])).toMatchObject([{ name: "b", agent_id: { value: "b" } }]);
    await advanceSeconds(6);
    expect(await lastRun(h)).toMatchObject({
      reason: "notLaunched",
      message: expect.stringContaining("9 free CPUs"),
    });
  });

  test("keeps the definition that it was created with", async () => {
    const h = await JobHarness.start(jobOf("a", { cmd: "old" }));
    await h.ask("POST /v1/jobs/a/runs");
    await h.ask("PUT /v1/jobs/a", jobOf("a", { cmd: "new" }));
    await h.elect();
    expect(await h.offer()).toMatchObject([{ command: { value: "old" } }]);
  });

  test.each([
    [[], "TASK_GONE", 1],
    [[], "TASK_DROPPED", 1],
    [[], "TASK_UNKNOWN", 0],
    [["TASK_RUNNING"], "TASK_GONE", 0],
  ])(
    "a run is relaunched only if its task certainly never started (states before a leader change: %j, state after: %s, relaunches: %i)",
    async (seen, state, count) => {
      const h = await JobHarness.start(jobOf("a"));
      const task = await h.launch("a");
      for (const each of seen) await h.report(task, each);
      await h.elect();
      await h.report(task, state, reconciled);
      await advanceSeconds(2);
      expect(await h.offer()).toHaveLength(count);
    },
  );

  test("a run on an unreachable agent counts as lost after ten minutes, and its task is killed if the agent returns", async () => {
    const h = await JobHarness.start(jobOf("a"));
    const task = await h.launch("a");
    await h.report(task, "TASK_UNREACHABLE");
    vi.advanceTimersByTime(599_000);
    expect(await lastRun(h)).toBeUndefined();
    await advanceSeconds(2);
    expect(await lastRun(h)).toMatchObject({ reason: "lost" });
    await h.report(task, "TASK_RUNNING");
    expect(h.sent("KILL")).toMatchObject([{ kill: { task_id: task.task_id } }]);
  });

  test("is lost when Mesos removes the framework", async () => {
    const h = await JobHarness.start(jobOf("a"));
    await h.launch("a");
    h.mesos.onError("Framework has been removed");
    expect(h.mesos.frameworkId()).toBeUndefined();
    expect(await lastRun(h)).toMatchObject({ reason: "lost" });
  });

  test("drops out of the history after ten later runs with the same result", async () => {
    const h = await JobHarness.start(jobOf("a"));
    for (const code of [1, ...Array(12).fill(0)]) await h.exit(await h.launch("a"), code);
    await h.elect();
    const { history } = await h.job("a");
    expect([
      history.successCount,
      history.successfulFinishedRuns.length,
      history.failedFinishedRuns.length,
    ]).toEqual([12, 10, 1]);
  });
});

describe("a schedule", () => {
  test("never fires twice, despite a redeploy and a new leader with an earlier clock", async () => {
    const h = await JobHarness.start(scheduledJob("a"));
    await advanceSeconds(31);
    vi.setSystemTime(Date.now() - 10_000);
    await h.elect();
    await h.ask("PUT /v1/jobs", [{ ...scheduledJob("a"), description: "changed" }]);
    await advanceSeconds(20);
    expect((await h.job("a")).activeRuns).toMatchObject([{ scheduledAt: "2030-01-01T00:01:00.000+0000" }]);
  });

  test.each([
    [900, [{ scheduledAt: "2030-01-01T05:00:00.000+0000" }]],
    [10, []],
  ])(
    "records the runs missed in an outage, and starts the latest one only within startingDeadlineSeconds (%i)",
    async (startingDeadlineSeconds, activeRuns) => {
      const h = await JobHarness.start(scheduledJob("a", { startingDeadlineSeconds }));
      vi.setSystemTime(Date.now() + 5 * 3_600_000);
      await h.elect();
      await advanceSeconds(1);
      expect(await h.job("a")).toMatchObject({
        activeRuns,
        history: { skippedRuns: [{ reason: "missed", scheduledAt: "2030-01-01T00:01:00.000+0000" }] },
      });
    },
  );

  test.each([
    [{ concurrencyPolicy: "ALLOW" }, 2, []],
    [{ concurrencyPolicy: "FORBID" }, 1, [{ reason: "concurrency" }]],
    [{ enabled: false }, 0, []],
  ])(
    "a schedule with the settings %o has %i active runs after it was due twice",
    async (schedule, length, skippedRuns) => {
      const h = await JobHarness.start(scheduledJob("a", schedule));
      await advanceSeconds(91);
      const { activeRuns, history } = await h.job("a");
      expect(activeRuns).toHaveLength(length);
      expect(history.skippedRuns).toMatchObject(skippedRuns);
      expect((await h.ask("POST /v1/jobs/a/runs")).status).toBe(201);
    },
  );

  test("fires once when the leader fails between the transactions of a large batch", async () => {
    const h = await JobHarness.start(...Array.from({ length: 600 }, (_, index) => scheduledJob(`j${index}`)));
    const commit = h.store.commit.bind(h.store);
    vi.spyOn(h.store, "commit")
      .mockImplementationOnce(commit)
      .mockRejectedValueOnce(new StoreUnavailable("down"));
    await advanceSeconds(31);
    expect(h.failures).toHaveLength(1);
    await h.elect();
    await advanceSeconds(1);
    expect([...h.scheduler.state.jobs.values()].map(({ runs }) => runs.size)).toEqual(Array(600).fill(1));
  });
});

test("a dependent job starts once each time all its parents have succeeded", async () => {
  const h = await JobHarness.start(dependentJob("c", "a", "b"), jobOf("a"), jobOf("b"));
  const started = [];
  for (const [id, code] of [
    ["a", 0],
    ["b", 1],
    ["b", 0],
    ["b", 0],
    ["a", 0],
  ]) {
    await h.exit(await h.launch(id), code);
    await h.elect();
    await advanceSeconds(1);
    const tasks = await h.offer();
    for (const task of tasks) await h.exit(task, 1);
    started.push(tasks.length);
  }
  expect(started).toEqual([0, 0, 1, 0, 1]);
});

describe("the job store", () => {
  test("is not written, and Mesos is not contacted, until a job exists", async () => {
    const h = await JobHarness.start();
    await h.ask("PUT /v1/jobs?dryRun=true", [jobOf("a")]);
    expect([h.store.commits, h.mesos]).toEqual([0, undefined]);
  });

  test("saves a run's result before the status update is acknowledged", async () => {
    const h = await JobHarness.start(jobOf("a"));
    const task = await h.launch("a");
    h.store.fault = new StoreUnavailable("down");
    await h.report(task, "TASK_FINISHED");
    expect([h.sent("ACKNOWLEDGE").length, h.failures.length]).toEqual([0, 1]);
  });

  test.each([[[]], [[jobOf("a")]]])(
    "rejects writes from a replaced leader (initial jobs: %j)",
    async (jobs) => {
      const h = await JobHarness.start(...jobs);
      const replaced = h.scheduler;
      h.scheduler = undefined;
      await h.elect();
      await h.ask("POST /v1/jobs", jobOf("b"));
      h.scheduler = replaced;
      expect((await h.ask("POST /v1/jobs", jobOf("c"))).status).toBe(503);
      expect(h.store.values.has("/jobs/entries/c")).toBe(false);
    },
  );

  test("loads jobs that were stored in storage format 1", async () => {
    const h = new JobHarness();
    const at = Date.UTC(2030, 0);
    const run = {
      cpus: 1,
      mem: 32,
      disk: 0,
      gpus: 0,
      cmd: "work",
      volumes: [],
      placement: { constraints: [] },
      maxLaunchDelay: 60,
      restart: { policy: "NEVER" },
    };
    const schedule = {
      id: "s",
      cron: "0 * * * *",
      timezone: "UTC",
      startingDeadlineSeconds: 900,
      concurrencyPolicy: "ALLOW",
      enabled: true,
    };
    const origin = { jobId: "a", trigger: "manual", createdAt: at, attempts: [] };
    const nodes = {
      framework: { format: 1, id: "F" },
      "entries/a": {
        job: { id: "a", labels: {}, dependencies: [], run, schedule },
        nextRunAt: at + 3_600_000,
        consumed: [],
      },
      "runs/r2": {
        ...origin,
        id: "r2",
        launches: 0,
        retries: 0,
        deadlines: { launchAfter: at, launchBy: at + 60_000 },
      },
      "history/a": {
        successCount: 1,
        failureCount: 0,
        skippedCount: 0,
        failuresSinceSuccess: 0,
        finished: [{ ...origin, id: "r1", finishedAt: at }],
        skipped: [],
      },
    };
    for (const [key, value] of Object.entries(nodes))
      await h.store.commit([{ op: "put", key: `/jobs/${key}`, value: Buffer.from(JSON.stringify(value)) }]);
    await h.elect();
    expect(await h.job("a")).toMatchObject({
      run,
      schedules: [{ ...schedule, nextRunAt: "2030-01-01T01:00:00.000+0000" }],
      history: { lastRun: { id: "r1" } },
    });
    expect(await h.offer()).toMatchObject([{ task_id: { value: "a.r2-1" } }]);
  });

  test("skips a damaged job, and rejects a newer format", async () => {
    const h = await JobHarness.start(jobOf("a"), jobOf("b"));
    await h.store.commit([{ op: "put", key: "/jobs/entries/a", value: Buffer.from("{") }]);
    await h.elect();
    expect([...h.scheduler.state.jobs.keys()]).toEqual(["b"]);
    expect(h.log.join()).toContain("/jobs/entries/a");
    await h.store.commit([{ op: "put", key: "/jobs/framework", value: Buffer.from('{"format":4}') }]);
    await h.elect();
    expect(String(h.failures)).toContain("format 4");
  });

  test("upgrades permanently to format 2 once a secret file has a fileMode, and to format 3 once one uses unpack", async () => {
    const store = new MemoryStore();
    const moment = { date: 0, monotonic: 0 };
    const formatAfter = async (volume: object) => {
      const jobStore = new JobStore(store, "leader", expect.fail);
      const state = await jobStore.load(moment);
      const turn = { ...moment, state, effects: new JobEffects() };
      const volumes = [{ containerPath: "key", secret: "key", ...volume }];
      const run = { secrets: { key: { source: "key" } }, volumes, docker: { image: "i" } };
      putJob(turn, parseJob(jobOf("a", run), { now: 0, warnings: [] }));
      turn.effects.hasFrameworkChanged = !("fileMode" in volume);
      await jobStore.save(state, turn.effects, moment);
      return JSON.parse(Buffer.from((await store.get("/jobs/framework")).value).toString()).format;
    };
    expect([await formatAfter({}), await formatAfter({ fileMode: "0400" }), await formatAfter({})]).toEqual([
      1, 2, 2,
    ]);
    expect([await formatAfter({ unpack: "file" }), await formatAfter({ fileMode: "0400" })]).toEqual([3, 3]);
  });

  test.each([
    ["the same masters", { successCount: 3, skippedCount: 0 }],
    ["new masters", { failureCount: 2, skippedCount: 1 }],
  ])("a backup that is restored onto %s never repeats a job run", async (target, history) => {
    const h = await JobHarness.start(scheduledJob("a"));
    const first = await h.launch("a");
    await h.ask("POST /v1/jobs/a/runs");
    const backup = new Map(h.store.values);
    await advanceSeconds(31);
    for (const task of [first, ...(await h.offer())]) await h.exit(task, 0);
    await h.ask("PUT /v1/jobs/a", jobOf("a", { cmd: "changed" }));
    h.scheduler.stop();
    if (target === "new masters") h.store.values.clear();
    const before = await jobsBeforeRestore(h.store);
    h.store.values.clear();
    for (const [key, value] of backup) h.store.values.set(key, value);
    await keepJobProgress(h.store, before);
    await h.elect();
    await h.report(first, "TASK_GONE", reconciled);
    await advanceSeconds(5);
    expect(await h.job("a")).toMatchObject({
      run: { cmd: "work" },
      activeRuns: [],
      history,
      schedules: [{ nextRunAt: "2030-01-01T00:02:00.000+0000" }],
    });
  });
});

describe("a pre-deploy run", () => {
  const json = {
    args: ["serve"],
    resourceLimits: { cpus: 1, mem: 256 },
    preDeploy: { cmd: "migrate", cpus: 1.5, resourceLimits: { mem: 1024 } },
    secrets: { pw: { source: "shop/password" } },
    env: { PW: { secret: "pw" } },
    networks: [{ mode: "container/bridge" }],
    healthChecks: [{ protocol: "MESOS_TCP" }],
    container: {
      docker: { image: "web:2" },
      portMappings: [{ containerPort: 80 }],
      volumes: [
        { containerPath: "data", persistent: { size: 10 } },
        { containerPath: "/data", hostPath: "data" },
        { containerPath: "/certs", hostPath: "/certs", mode: "RO" },
      ],
    },
  };
  const release = (key: string) => [
    { key, app: { ...applyUpdate("/shop/web", undefined, parseAppUpdate(json, [])), version: "v" } },
  ];

  async function launched() {
    const h = await JobHarness.start();
    h.scheduler.setPreDeploys(release("one"));
    await advanceSeconds(1);
    return { h, task: (await h.offer())[0] };
  }

  test("uses its own resource limits or else the app's, and no limit is lower than the amount that it reserves", async () => {
    expect((await launched()).task.limits).toEqual({ cpus: { value: 1.5 }, mem: { value: 1024 } });
  });

  test("has the app's image and secrets, but not its ports, checks or persistent volumes", async () => {
    const { task } = await launched();
    expect(task).toMatchObject({
      command: { value: "migrate", shell: true },
      health_check: undefined,
      container: { docker: { image: "web:2", port_mappings: [] }, volumes: [{ host_path: "/certs" }] },
    });
    expect(envOf(task)).toMatchObject({
      MARATHON_APP_ID: "/shop/web",
      PW: { reference: { name: "shop/password" } },
    });
  });

  test.each([0, 1])(
    "a pre-deploy run that exited with status %i is reported by the next leader and never repeated",
    async (code) => {
      const { h, task } = await launched();
      await h.elect(release("one"));
      await h.exit(task, code);
      expect((await h.ask("DELETE /v1/jobs/shop.web.pre-deploy")).status).toBe(409);
      expect((await h.ask("POST /v1/jobs/shop.web.pre-deploy/runs")).status).toBe(409);
      h.results.length = 0;
      await h.elect(release("one"));
      await advanceSeconds(1);
      expect(await h.offer()).toEqual([]);
      expect(h.results[0]).toMatchObject({
        key: "one",
        ok: code === 0,
        taskId: task.task_id.value,
        frameworkId: "F",
      });
    },
  );

  test("the pre-deploy run of a superseded release is killed, and must exit before the next release's run starts", async () => {
    const { h, task } = await launched();
    h.scheduler.setPreDeploys(release("two"));
    await advanceSeconds(1);
    expect([h.sent("KILL").length, await h.offer()]).toEqual([1, []]);
    await h.report(task, "TASK_KILLED");
    await advanceSeconds(1);
    expect(await h.offer()).toHaveLength(1);
    expect(h.results).toEqual([]);
  });
});
