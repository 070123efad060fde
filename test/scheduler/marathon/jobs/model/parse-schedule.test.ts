import { Cron } from "croner";
import { afterEach, describe, expect, test, vi } from "vitest";
import { isTimeZone } from "../../../../../src/scheduler/marathon/jobs/model/wall-time.ts";
import { dependentJob, JobHarness, jobOf, scheduledJob, useFakeTime } from "../job-harness.ts";

useFakeTime();
afterEach(() => void vi.restoreAllMocks());

async function deploy(schedule: object) {
  const h = await JobHarness.start();
  const { json, warnings } = await h.ask("POST /v1/jobs", scheduledJob("a", schedule));
  return { h, json, warnings: warnings?.join(), stored: json.schedules?.[0] };
}

test.each([
  ["0 9 * * monday", "0 9 * * MON", "01-07T09"],
  ["0 9 * * Saturday-SUNDAY", "0 9 * * SAT-SUN", "01-05T09"],
  ["0 9 * March,sept Thurs#2", "0 9 * MAR,SEP THU#2", "03-14T09"],
  ["0 9 * jul friL", "0 9 * jul friL", "07-26T09"],
  ["@monthly", "@monthly", "02-01T00"],
])("the cron expression %j is stored as %j", async (cron, stored, next) => {
  expect((await deploy({ cron })).stored).toMatchObject({
    cron: stored,
    nextRunAt: `2030-${next}:00:00.000+0000`,
  });
});

test("a misspelled day is rejected", async () => {
  expect((await deploy({ cron: "0 9 * * mondey" })).json.details[0].path).toBe("/schedules(0)/cron");
});

test("keywords are read in any case and stored in uppercase", async () => {
  const placement = { constraints: [{ attribute: "rack", operator: "like", value: "a" }] };
  const { schedules } = scheduledJob("a", { concurrencyPolicy: "Forbid" });
  const h = await JobHarness.start(
    jobOf("a", { placement, restart: { policy: "on_failure" } }, { schedules }),
  );
  await h.elect();
  expect(await h.job("a")).toMatchObject({
    run: { placement: { constraints: [{ operator: "LIKE" }] }, restart: { policy: "ON_FAILURE" } },
    schedules: [{ concurrencyPolicy: "FORBID" }],
  });
});

describe("the time zone", () => {
  test.each([
    ["BST", "06", /read as Asia\/Dhaka.*Europe\/London/],
    ["ast", "20", /read as America\/Anchorage.*America\/Halifax/],
    ["EST", "17", /America\/New_York/],
  ])(
    "the abbreviation %s is accepted, and every read or write of the schedule warns about its meaning",
    async (timezone, hour, warning) => {
      const { h, stored, warnings } = await deploy({ cron: "0 12 15 7 *", timezone });
      expect(stored).toMatchObject({ timezone, nextRunAt: `2030-07-15T${hour}:00:00.000+0000` });
      expect(warnings).toMatch(warning);
      await h.elect();
      for (const [line, body] of [
        ["GET /v1/jobs"],
        ["GET /v1/jobs/a"],
        ["PUT /v1/jobs/a/schedules/s", stored],
        ["POST /scheduler/iso8601", { name: "b", command: "x", scheduleTimeZone: timezone }],
      ])
        expect((await h.ask(line, body)).warnings.join(), line).toMatch(warning);
    },
  );

  test("every ambiguous three-letter time zone name causes a warning", async () => {
    const letters = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];
    const silent = [];
    for (const timezone of letters.flatMap((a) => letters.map((b) => `${a}${b}T`)).filter(isTimeZone))
      if ((await deploy({ timezone })).warnings === undefined) silent.push(timezone);
    expect(silent).toEqual(["CET", "EET", "GMT", "HST", "MET", "UCT", "WET"]);
  });

  test("PDT is rejected, and the error suggests America/Los_Angeles", async () => {
    expect((await deploy({ timezone: "PDT" })).json.details[0].errors[0]).toContain("America/Los_Angeles");
  });

  test.each([
    ["GMT+8", "+08:00", "04:00"],
    ["UTC-03:30", "-03:30", "15:30"],
    ["GMT+0", "GMT+0", "12:00"],
    ["Europe/London", "Europe/London", "11:00"],
  ])("%s is stored as %s without a warning", async (written, timezone, time) => {
    expect(await deploy({ cron: "0 12 15 7 *", timezone: written })).toMatchObject({
      stored: { timezone, nextRunAt: `2030-07-15T${time}:00.000+0000` },
      warnings: undefined,
    });
  });
});

describe("a schedule that is never due", () => {
  const never = { id: "s", cron: "0 0 31 2 *" };
  const job = (id: string, more = {}) => jobOf(id, {}, { schedules: [never], ...more });
  const many = { schedules: Array(2_000).fill(never) };

  test.each([
    ["POST /v1/jobs", job("new", many), "only one schedule"],
    ["POST /v0/scheduled-jobs", job("new", many), "only one schedule"],
    ["PUT /v2/jobs/a", job("a", many), "only one schedule"],
    ["PUT /v0/scheduled-jobs/a", job("a", many), "only one schedule"],
    ["PUT /v1/jobs", [job("one"), job("two", many)], "only one schedule"],
    ["PUT /v1/jobs", Array(1_001).fill(job("new")), "at most 1000 jobs"],
    ["PUT /v1/jobs", [job("one"), job("two", { description: "x".repeat(70_000) })], "larger than 64 KiB"],
    ["POST /v1/jobs", job("new", dependentJob("new", ...Array(101).fill("a"))), "at most 100 dependencies"],
    ["POST /v1/jobs", job("a"), "already exists"],
    ["POST /v1/jobs/a/schedules", never, "already has the schedule"],
  ])(
    "the slow search for its next date is skipped if the request %s exceeds a limit (case %#)",
    async (line, body, error) => {
      const h = await JobHarness.start(scheduledJob("a"));
      const search = vi.spyOn(Cron.prototype, "nextRun");
      expect(JSON.stringify((await h.ask(line, body)).json)).toContain(error);
      expect(search).not.toHaveBeenCalled();
    },
  );

  test.each([
    ["PUT /v1/jobs", Array.from({ length: 1_000 }, (_, index) => job(`j${index}`)), "(0)/schedules(0)/cron"],
    ["POST /v1/jobs?dryRun=true", job("new"), "/schedules(0)/cron"],
    ["PUT /v1/jobs/a/schedules/s", never, "/cron"],
  ])(
    "the request %s rejects the schedule after a single search for its next date",
    async (line, body, path) => {
      const h = await JobHarness.start(scheduledJob("a"));
      const search = vi.spyOn(Cron.prototype, "nextRun");
      expect((await h.ask(line, body)).json.details).toEqual([
        { path, errors: [expect.stringContaining("no future date")] },
      ]);
      expect(search).toHaveBeenCalledTimes(1);
    },
  );
});
