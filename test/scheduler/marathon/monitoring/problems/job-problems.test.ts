import { expect, test } from "vitest";
import { jobProblems } from "../../../../../src/scheduler/marathon/monitoring/problems/job-problems.ts";
import { advanceSeconds, JobHarness, jobOf, scheduledJob, useFakeTime } from "../../jobs/job-harness.ts";

useFakeTime();
const problemsOf = (h: JobHarness) => jobProblems(h.scheduler.state, Date.now());
const nightly = scheduledJob("a", { cron: "0 12 * * *" });

test("a scheduled job's failure is reported without the task's message, until a run succeeds", async () => {
  const h = await JobHarness.start(nightly, jobOf("manual"));
  await h.exit(await h.launch("manual"), 1);
  await h.report(await h.launch("a"), "TASK_FAILED", { message: "hunter2; Command exited with status 2" });
  expect(problemsOf(h)).toEqual([
    {
      kind: "job-failed",
      subject: { job_id: "a" },
      what: "the last run of job a failed: Command exited with status 2",
      why: "its work is incomplete, and jobs that depend on it do not run",
      fix: "provision job logs a  # fix the cause, then retry with provision job run a",
    },
  ]);
  await h.exit(await h.launch("a"), 0);
  expect(problemsOf(h)).toEqual([]);
});

test("a run that ended with its host names that host, so that the host's alert can cover it", async () => {
  const h = await JobHarness.start(nightly);
  await h.report(await h.launch("a"), "TASK_FAILED", { message: "the agent was restarted" });
  expect(problemsOf(h)).toMatchObject([
    { hostname: "a", what: expect.stringContaining("its task on a was lost") },
  ]);
});

test("a run that has not started after 10 minutes is overdue", async () => {
  const h = await JobHarness.start(nightly);
  await h.ask("POST /v1/jobs/a/runs");
  await advanceSeconds(590);
  expect(problemsOf(h)).toEqual([]);
  await advanceSeconds(20);
  expect(problemsOf(h)).toMatchObject([
    { what: "job a is waiting to start: no agent has offered free resources" },
  ]);
});

test("a run hangs after an hour, or after three times its longest success", async () => {
  const h = await JobHarness.start(nightly);
  const runFor = async (minutes: number) => {
    const task = await h.launch("a");
    await h.report(task, "TASK_RUNNING");
    await advanceSeconds(minutes * 60);
    return task;
  };
  const first = await runFor(61);
  expect(problemsOf(h)).toMatchObject([
    { kind: "job-hung", fix: expect.stringContaining("provision job stop a") },
  ]);
  await h.exit(first, 0);
  await runFor(180);
  expect(problemsOf(h)).toEqual([]);
  await advanceSeconds(4 * 60);
  expect(problemsOf(h)).toMatchObject([{ kind: "job-hung" }]);
});

test("a run that was missed while there was no leader is reported", async () => {
  const h = await JobHarness.start(nightly);
  h.scheduler.stop();
  await advanceSeconds(14 * 3_600);
  await h.elect();
  await advanceSeconds(5);
  expect(problemsOf(h)).toMatchObject([{ kind: "job-missed" }]);
});
