import { describe, expect, test } from "vitest";
import { withMesosAuthorization } from "../../../../../src/scheduler/console-routes/mesos-for-users.ts";
import { QueryParams } from "../../../../../src/scheduler/http/query-params.ts";
import {
  advanceSeconds,
  dependentJob,
  envOf,
  JobHarness,
  jobOf,
  scheduledJob,
  useFakeTime,
} from "../job-harness.ts";

useFakeTime();
const withSecret = (source: string) => ({ secrets: { pw: { source } }, env: { PW: { secret: "pw" } } });

async function expectStatuses(h: JobHarness, steps: readonly [number, string, unknown?][], user?: object) {
  for (const [status, line, body] of steps) expect((await h.ask(line, body, user)).status, line).toBe(status);
}

describe("Metronome's API", () => {
  test("manages jobs, schedules and runs with upstream's status codes", async () => {
    const h = await JobHarness.start();
    const schedule = { id: "s", cron: "0 2 * * *" };
    await expectStatuses(h, [
      [404, "PUT /v1/jobs/a", jobOf("a")],
      [400, "POST /v1/jobs?dry_run=true", jobOf("a")],
      [201, "POST /v1/jobs?dryRun=true", jobOf("a")],
      [201, "POST /v1/jobs", jobOf("a")],
      [409, "POST /v1/jobs", jobOf("a")],
      [422, "PUT /v1/jobs/a", jobOf("b")],
      [201, "POST /v1/jobs/a/schedules", schedule],
      [409, "POST /v1/jobs/a/schedules", { ...schedule, id: "t" }],
      [200, "PUT /v1/jobs/a", jobOf("a", { cmd: "other" })],
      [200, "PUT /v1/jobs/a/schedules/s", { ...schedule, enabled: false }],
      [200, "DELETE /v1/jobs/a/schedules/s"],
      [404, "GET /v1/jobs/a/schedules/s"],
      [200, "PUT /v0/scheduled-jobs/a", scheduledJob("a")],
      [200, "GET /v2/jobs/a/schedules/s"],
      [400, "GET /v1/jobs?embed=runs"],
      [201, "POST /v0/scheduled-jobs", dependentJob("b", "a")],
      [409, "DELETE /v1/jobs/a"],
      [201, "POST /v1/jobs/b/runs"],
      [409, "DELETE /v1/jobs/b"],
      [200, "DELETE /v1/jobs/b?stopCurrentJobRuns=true"],
      [400, "DELETE /v1/jobs/a?dryRun=true"],
    ]);
    const { id } = (await h.ask("POST /v1/jobs/a/runs")).json;
    expect(id).toMatch(/^20300101000030\w{5}$/);
    expect((await h.ask("GET /v1/queue")).json).toEqual([{ jobId: "a", runs: [{ runId: id }] }]);
    await expectStatuses(h, [
      [200, `POST /v1/jobs/a/runs/${id}/actions/stop`],
      [404, `GET /v1/jobs/a/runs/${id}`],
      [200, `GET /v1/jobs/a/runs/${id}?includeFinished=true`],
      [200, "DELETE /v1/jobs/a"],
    ]);
    expect([...h.store.values.keys()].sort()).toEqual(["/jobs/framework", "/jobs/leader"]);
  });

  test("reports a job as unchanged when its JSON from GET is sent back with PUT", async () => {
    const h = await JobHarness.start(
      scheduledJob("a"),
      jobOf("b", { ucr: { image: { id: "x" } }, ...withSecret("shop/password") }),
    );
    await h.elect();
    expect(await h.ask("PUT /v1/jobs", [await h.job("a"), await h.job("b")])).toMatchObject({
      json: [{ result: "unchanged" }, { result: "unchanged" }],
      warnings: undefined,
    });
  });

  test("names the invalid field and stores nothing", async () => {
    const h = await JobHarness.start(jobOf("a"), dependentJob("b", "a"));
    const { commits } = h.store;
    const crons = [
      "61 * * * *",
      "0 2 * *",
      "0 0 2 * * ?",
      "0 0 30 2 *",
      "0 0 1 1 * 2020",
      "02:00",
      "@reboot",
      "*/0 * * * *",
    ];
    const runs = [
      withSecret("shop/none"),
      { env: { X: { secret: "undeclared" } } },
      { env: { X: 1 } },
      { cmd: undefined },
      { args: ["x"] },
      { image: "x" },
      { mem: 1 },
      { timeoutSeconds: "soon" },
      { cmd: "x".repeat(70_000) },
      { docker: { image: "x:" } },
      {
        docker: { image: "x", portMappings: [{ containerPort: 80 }] },
        networks: [{ mode: "container/bridge" }],
      },
      { artifacts: [{ uri: "a b" }] },
      { volumes: [{ containerPath: "d", persistent: { size: 1 } }] },
      { placement: { constraints: [{ attribute: "rack", operator: "LIKE", value: "(" }] } },
    ];
    const lines = [];
    for (const job of [
      ...crons.map((cron) => scheduledJob("c", { cron })),
      ...runs.map((run) => jobOf("c", run)),
      scheduledJob("c", { timezone: "Europe/Berln" }),
      jobOf("c", {}, { schedule: "0 2 * * *" }),
      jobOf("c", {}, { docker: { image: "x" } }),
      jobOf("/shop/backup"),
      jobOf("web.pre-deploy"),
      jobOf("valid"),
      dependentJob("a", "b"),
      dependentJob("c", "vallid"),
      { ...scheduledJob("c"), dependencies: [{ id: "a" }] },
      { id: "c" },
      null,
    ]) {
      const { status, json } = await h.ask("PUT /v1/jobs", [jobOf("valid"), job]);
      expect(status, JSON.stringify(job)).toBe(422);
      // The wording of fields that are shared with apps belongs to the app tests.
      const isShared = (path: string) => /\/run\/(secrets|env|artifacts|placement|docker\/)/.test(path);
      for (const { path, errors } of json.details)
        lines.push(isShared(path) ? `${path}\n` : `${path}: ${errors.join("; ")}\n`);
    }
    expect([h.store.commits, h.scheduler.state.jobs.size]).toEqual([commits, 2]);
    await expect(lines.join("")).toMatchFileSnapshot("../../../../golden/job-errors.txt");
  });

  test("warns about fields that have no effect", async () => {
    const h = await JobHarness.start();
    const job = jobOf("a", {
      memory: 64,
      restart: { maxRetries: 2 },
      docker: { image: "x", privilged: true },
    });
    const { warnings } = await h.ask("POST /v1/jobs", job);
    expect(warnings.map((text) => /"(\S+)/.exec(text)[1])).toEqual([
      "/run/restart/maxRetries",
      "/run/memory",
      "/run/docker/privilged",
    ]);
  });

  test("limits the active runs of a job", async () => {
    const h = await JobHarness.start(scheduledJob("a"));
    await expectStatuses(h, [
      ...Array(100).fill([201, "POST /v1/jobs/a/runs"]),
      [409, "POST /v1/jobs/a/runs"],
    ]);
    await advanceSeconds(31);
    expect((await h.job("a")).history.skippedRuns).toMatchObject([{ reason: "limit" }]);
  });
});

describe("a user of the group /shop", () => {
  const user = { name: "ann", rights: "deploy", groups: ["/shop"] };

  test("sees and changes only that group's jobs, through both the Metronome and the Chronos API", async () => {
    const h = await JobHarness.start(jobOf("shop.a"), jobOf("shopping"), dependentJob("bank.a", "shop.a"));
    expect((await h.ask("GET /v1/jobs", null, user)).json).toMatchObject([{ id: "shop.a" }]);
    expect((await h.ask("GET /scheduler/jobs", null, user)).json).toMatchObject([{ name: "shop.a" }]);
    await expectStatuses(
      h,
      [
        [404, "GET /v1/jobs/bank.a"],
        [404, "POST /v1/jobs/bank.a/runs"],
        [403, "PUT /v1/jobs", [jobOf("bank.a")]],
        [403, "POST /scheduler/iso8601", { name: "shop_a", command: "x" }],
        [400, "DELETE /scheduler/job/shop.a"],
        [422, "POST /v1/jobs", dependentJob("shop.b", "bank.a")],
        [403, "POST /v1/jobs", jobOf("shop.b", withSecret("bank/password"))],
        [201, "POST /v1/jobs", jobOf("shop.b", withSecret("shop/password"))],
      ],
      user,
    );
    await expectStatuses(
      h,
      [
        [200, "GET /v1/jobs/shop.a"],
        [403, "POST /v1/jobs/shop.a/runs"],
        [403, "PUT /scheduler/job/shop.a"],
      ],
      { ...user, rights: "read" },
    );
  });

  test.each([
    ["shop.a", 200],
    ["shop.Nightly dump", 200],
    ["shop_a", 403],
    ["bank.shop", 403],
  ])("the user's request for the logs of the job %s gets status %i", async (name, status) => {
    const h = await JobHarness.start();
    await h.ask("POST /scheduler/iso8601", { name, command: "x" });
    await advanceSeconds(1);
    const [task] = await h.offer();
    const [route] = withMesosAuthorization([
      { method: "GET", path: "/ui/mesos/agents/:agent/files/read", handle: () => ({ status: 200 }) },
    ]);
    const query = new QueryParams(`path=/frameworks/F/executors/${task.task_id.value}/runs/latest/stdout`);
    const read = async () => route.handle({ user, query });
    expect(await read().catch((error) => error)).toMatchObject({ status });
  });
});

describe("Chronos's API", () => {
  const job = { name: "A", command: "work", retries: 0, schedule: "R2/2030-01-01T00:00:35Z/PT10S" };
  const read = async (h: JobHarness, name: string) => (await h.ask(`GET /v1/scheduler/job/${name}`)).json;

  test("counts down a schedule's remaining repetitions, and then reports the job as disabled", async () => {
    const h = await JobHarness.start();
    await h.ask("POST /v1/scheduler/iso8601", job);
    await advanceSeconds(6);
    const [task] = await h.offer();
    expect(envOf(task)).toMatchObject({ CHRONOS_JOB_NAME: "A", CHRONOS_JOB_RUN_ATTEMPT: "0" });
    await h.exit(task, 0);
    await h.elect();
    expect(await read(h, "A")).toMatchObject({
      schedule: "R1/2030-01-01T00:00:45.000Z/PT10S",
      disabled: false,
    });
    await advanceSeconds(10);
    await h.exit((await h.offer())[0], 1);
    await advanceSeconds(20);
    expect(await read(h, "A")).toMatchObject({ disabled: true, successCount: 1, errorsSinceLastSuccess: 1 });
  });

  test("exports what was posted, and imports its export", async () => {
    const h = await JobHarness.start();
    const full = {
      ...job,
      schedule: "R/2030-06-01T02:00:00.000Z/P1D",
      scheduleTimeZone: "Europe/Paris",
      shell: false,
      arguments: ["-v"],
      uris: ["file:///srv/a.tgz"],
      constraints: [["rack", "EQUALS", "r 1"]],
      environmentVariables: [{ name: "X", value: "1" }],
      container: {
        type: "DOCKER",
        image: "x",
        network: "BRIDGE",
        volumes: [{ containerPath: "/a", hostPath: "/b", mode: "RO" }],
      },
    };
    await h.ask("POST /scheduler/iso8601", { ...full, cpus: "0.5" });
    const exported = await read(h, "A");
    expect(exported).toMatchObject({ ...full, cpus: 0.5 });
    expect(await h.ask("POST /scheduler/iso8601", exported)).toMatchObject({
      status: 204,
      warnings: undefined,
    });
    expect(await read(h, "A")).toEqual(exported);
  });

  test("starts dependent jobs after a soft error or a manually marked success, and relinks them when their parent is deleted", async () => {
    const h = await JobHarness.start();
    await expectStatuses(h, [
      [204, "POST /scheduler/iso8601", { ...job, softError: true }],
      [204, "POST /scheduler/dependency", { name: "B", command: "x", parents: ["A"] }],
      [204, "POST /scheduler/dependency", { name: "C", command: "x", parents: ["B"] }],
      [204, "PUT /scheduler/job/A?arguments=-v"],
      [400, "PUT /scheduler/job/A"],
      [200, "PUT /scheduler/job/success/B"],
    ]);
    const [task] = await h.offer();
    expect(task.command.value).toBe("work -v");
    await h.exit(task, 1);
    await advanceSeconds(1);
    expect((await h.ask("GET /scheduler/graph/csv")).text).toBe(
      "node,A,failure,idle\nnode,B,success,queued\nnode,C,fresh,queued\nlink,A,B\nlink,B,C\n",
    );
    await h.ask("DELETE /scheduler/job/B");
    expect((await h.ask("GET /scheduler/graph/dot")).text).toContain('"A" -> "C"');
    await h.ask("DELETE /scheduler/job/A");
    expect((await read(h, "C")).schedule).toBe("R2/2030-01-01T00:00:35.000Z/PT10S");
  });

  test.each([
    { name: "a/b" },
    { schedule: "R/1969-01-01T00:00:00Z/P1D" },
    { schedule: "R/2030-02-30T00:00:00Z/P1D" },
    { schedule: "R//PT0S" },
    { scheduleTimeZone: "Mars" },
    { epsilon: "5m" },
    { async: true },
    { uris: ["a"], fetch: [{ uri: "b" }] },
    { command: "" },
  ])("rejects %j with 400 and the field's name", async (change) => {
    const h = await JobHarness.start();
    const { status, json } = await h.ask("POST /scheduler/iso8601", { ...job, ...change });
    expect([status, json.message.split(":")[0], h.store.commits]).toEqual([
      400,
      `/${Object.keys(change)[0]}`,
      0,
    ]);
  });
});
