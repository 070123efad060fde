import { describe, expect, test, vi } from "vitest";
import { systemClock } from "../../../src/base/time/clock.ts";
import { withRegexpTimeLimit } from "../../../src/base/time/regexp-time-limit.ts";
import fc from "../../support/property.ts";

const long = "a".repeat(40);

describe("the time limit for regular expressions", () => {
  test("catastrophic backtracking times out with an error that names the expression", () => {
    const slow = "^(a+)+$";
    const regexp = new RegExp(slow);
    const done = withRegexpTimeLimit([slow, "plain"], long.length, () => regexp.test(`${long}!`));
    expect(done).toEqual({
      refused: `the regular expression "${slow}" timed out after 500 ms on this input because of excessive backtracking`,
    });
  });

  test.each([
    ["^a=", 1_000_000, false],
    ["a+", 1_999, false],
    ["a+", 2_000, true],
    ["a*", 2_000, true],
    ["a{12,}", 2_000, true],
    ["a?b", 2_000, false],
    ["a?".repeat(30), 30, true],
    ["(a|a)".repeat(30), 30, true],
    ["^(\\S+) (.*)$", 120, false],
    ["^(\\S+) (.*)$", 160, true],
    ["^(\\w|\\d)+$", 40, true],
    ["(?x)(a|a) # twice\n+", 40, true],
    ["a{,99}a{,99}a{,99}b", 99, true],
    ["(?:a)(?=b)(?!c)(?<d>e)(?P<f>g)h{x}", 2_000, false],
    ["(a+)+", 15, false],
    ["(a+)+", 16, true],
  ])(
    "only a match that may be slow runs under the limit (pattern %s, %i characters, limited: %s)",
    (source, chars, isLimited) => {
      // V8 can interrupt only code that runs in a separate context.
      const work = (): boolean => new Error("where").stack?.includes("runInContext") === true;
      expect(withRegexpTimeLimit([source], chars, work)).toMatchObject({ made: isLimited });
    },
  );

  test("a timeout error names every expression that may be slow", () => {
    const stopped = () => {
      throw Object.assign(new Error("stopped"), { code: "ERR_SCRIPT_EXECUTION_TIMEOUT" });
    };
    expect(withRegexpTimeLimit(["a+b+", "c", "d*e*"], 160, stopped)).toEqual({
      refused: expect.stringContaining('expression "a+b+" or "d*e*" timed out'),
    });
    expect(withRegexpTimeLimit(["c"], 16, () => 7)).toEqual({ made: 7, cpuMs: 0 });
  });

  test.for([
    [3_000_000, 1500],
    [60_000_000, 4000],
  ] as const)("an input of %i characters gets a limit of %i ms", ([chars, ms]) => {
    const stopped = () => {
      throw Object.assign(new Error("stopped"), { code: "ERR_SCRIPT_EXECUTION_TIMEOUT" });
    };
    expect(withRegexpTimeLimit(["a+"], chars, stopped)).toEqual({
      refused: expect.stringContaining(` ${ms} ms`),
    });
  });

  test("the overhead of enforcing the limit does not count as matching time", ({ onTestFinished }) => {
    const clock = vi.spyOn(systemClock, "monotonic").mockReturnValueOnce(0).mockReturnValueOnce(0.001);
    const cpu = vi.spyOn(process, "cpuUsage").mockReturnValue({ user: 200, system: 0 });
    onTestFinished(() => clock.mockRestore());
    onTestFinished(() => cpu.mockRestore());
    expect(withRegexpTimeLimit(["(a+)+"], 16, () => 7)).toEqual({ made: 7, cpuMs: 0.001 });
  });

  test("matches are the same with and without the limit", async () => {
    await fc.assert(
      fc.property(fc.constantFrom("a", "a+b*", "(a|b)+", "a?b{2}"), fc.string(), (source, text) => {
        const work = () => [...text.matchAll(new RegExp(source, "gv"))].map(([found]) => found);
        expect(withRegexpTimeLimit([source], text.length, work)).toMatchObject({ made: work() });
      }),
    );
  });
});
