/** The registered result of a task with `async`, which matches Ansible's. */
import { expect, test } from "vitest";
import {
  finishedJobStatusOutcome,
  type TaskJob,
  timedOutOutcome,
  unpolledJobOutcome,
  withPolledJobFields,
} from "../../../../../src/provisioning/engine/task/on-machine/async-jobs.ts";

type Outcome = Parameters<typeof withPolledJobFields>[0] & Parameters<typeof unpolledJobOutcome>[2];
const outcome = (more: object = {}) =>
  ({ acted: true, changed: true, failed: false, result: { rc: 0 }, ...more }) as unknown as Outcome;
const job = (isForgotten: boolean) => ({ jobId: "j", folder: "/jobs", isForgotten }) as TaskJob;
const noOutput = { stdout: "", stdout_lines: [], stderr: "", stderr_lines: [] };
const newPlay = () => ({ run: { endedJobs: new Map() } }) as Parameters<typeof finishedJobStatusOutcome>[0];
const forget = (play: ReturnType<typeof newPlay>, ended: Outcome, isDetached: boolean) =>
  unpolledJobOutcome(
    { play, task: { register: "r" } } as never,
    { module: {} } as never,
    ended,
    { ...job(true), isDetached },
    ended,
  );
const status = (play: ReturnType<typeof newPlay>, mode = "status") =>
  finishedJobStatusOutcome(play, { module: { name: "async_status" }, args: { jid: "j", mode } } as Parameters<
    typeof finishedJobStatusOutcome
  >[1]);

const unfinished = { ...noOutput, ansible_job_id: "j", results_file: "/jobs/j", started: 1, finished: 0 };

test.each([
  [{}, false, { ...noOutput, ansible_job_id: "j", results_file: "/jobs/j", started: 1, finished: 1 }],
  [{ timedOut: true }, false, { ...unfinished, async_result: unfinished }],
  [{ acted: false }, false, {}],
  [{}, true, {}],
])(
  "a result gets ansible_job_id and related fields only if a polled job really ran (outcome: %j, poll 0: %s, added fields: %j)",
  (more, isForgotten, added) => {
    expect(withPolledJobFields(outcome(more), job(isForgotten)).result).toEqual({ rc: 0, ...added });
  },
);

test("a job with poll 0 only reports its start; async_status returns its result until cleanup", () => {
  const play = newPlay();
  const result = { changed: false, failed: true, msg: "no" };
  const started = { changed: true, failed: false, started: 1, finished: 0 };
  expect(forget(play, outcome({ failed: true, result }), false)).toMatchObject({
    changed: true,
    failed: false,
    skipped: false,
    result: started,
  });
  expect(status(play)).toMatchObject({
    changed: false,
    failed: true,
    failure: { message: "no" },
    result: { started: 1, finished: 1 },
  });
  expect(status(play, "cleanup")?.result).toMatchObject({
    changed: false,
    failed: false,
    ansible_job_id: "j",
    erased: "",
  });
  expect(status(play)).toBeUndefined();
});

test("a detached job's status comes from the host, and its task fails if it could not be started", () => {
  const play = newPlay();
  expect([false, true].map((failed) => forget(play, outcome({ failed }), true).failed)).toEqual([
    false,
    true,
  ]);
  expect(status(play)).toBeUndefined();
});

test("an async task that times out fails and reports no change", () => {
  const msg = "async task did not complete within the requested time - 5s";
  expect(timedOutOutcome(outcome(), "command", 5, true)).toMatchObject({
    changed: false,
    result: { changed: false, failed: true, msg },
  });
});
