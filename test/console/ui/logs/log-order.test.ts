import { expect, test } from "vitest";
import { mergeByTimestamp } from "../../../../src/console/ui/logs/log-order.ts";

test.each([
  ["2026-12-31T23:59:59Z", "2027-01-01T00:00:00.09Z", "2027-01-01T00:00:00.1Z"],
  ["2026-12-28 05:00:00,001", "2026-12-28 05:00:00,002", "2026-12-28 05:00:00,010"],
  ["2026/11/30 09:00:00", "2026/12/01 08:00:00", "2026/12/02 07:00:00"],
  ['{"time":"2026-12-28T09:00:00+05:30"}', '{"time":"2026-12-28T04:00:00Z"}', "2026-12-28T01:00:00-04:00"],
  ["::1 - - [30/Nov/2026:09:00:00 +0000]", "[01/Dec/2026:09:00:00 +0200]", "[01/Dec/2026 08:00:00]"],
  ["1:M 31 Mar 2026 09:00:00.000", "1:M 01 Apr 2026 08:00:00.000", "1:M 01 May 2026 07:00:00.000"],
  ["2026-12-28T09:00:00 +0545", "2026-12-28T03:16:00Z", "2026-12-28T09:00:00+05:43"],
  ["05:00:01.9", "05:00:02", "05:00:02.1"],
  ["05:00:01.5 INFO", "Dec 28 05:00:02 www", "I1228 05:00:03.000001"],
])(
  "log lines are merged by their timestamps: %s comes before %s, which comes before %s",
  (first, second, third) => {
    expect(mergeByTimestamp([`${first}\n${third}\n`, `${second}\n`])).toBe(`${first}\n${second}\n${third}\n`);
  },
);

test("a stack trace stays whole, and an instance's lines keep their order when its clock is set back", () => {
  const one = "05:00:01 failed\n  at a\n  at b\n05:00:04 again\n04:00:00 set back\n";
  expect(mergeByTimestamp([one, "05:00:01 fine\n05:00:02 fine\n"])).toBe(
    "05:00:01 failed\n  at a\n  at b\n05:00:01 fine\n05:00:02 fine\n05:00:04 again\n04:00:00 set back\n",
  );
});

test.each(["plain", "02:42:11:00:00:02", "2026-13-45 05:00:00", `${"x".repeat(100)} 05:00:00`])(
  "lines without a timestamp are not reordered: %s",
  (line) => {
    expect(mergeByTimestamp([`a\n${line}\n`, "b\nc\n"])).toBe(`a\n${line}\nb\nc\n`);
  },
);

test("log lines whose timestamps use month names, Jan to Dec, are merged in date order", () => {
  const names = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ");
  const named = names.map((name) => `15-${name}-2026 05:00:00\n`);
  const counted = names.map((_, index) => `2026-${String(index + 1).padStart(2, "0")}-14 05:00:00\n`);
  expect(mergeByTimestamp([named.join(""), counted.join("")])).toBe(
    counted.map((line, index) => line + named[index]).join(""),
  );
});

test.each([
  [`${"x".repeat(91)} 05:00:00`, true],
  [`${"x".repeat(92)} 05:00:00`, false],
  ["19:59:59", true],
  ["24:00:00", false],
  ["a05:00:00", false],
  ["05:00:001", false],
])(
  "only a valid time near the start of a line counts as its timestamp (line %s, recognized: %s)",
  (line, isTime) => {
    expect(mergeByTimestamp([`${line}\n`, "00:00:01\n"]).startsWith("00:00:01")).toBe(isTime);
  },
);
