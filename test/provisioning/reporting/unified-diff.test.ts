import { diffArrays } from "diff";
import { expect, test } from "vitest";
import { unifiedDiff } from "../../../src/provisioning/reporting/unified-diff.ts";
import fc from "../../support/property.ts";

test.each([
  ["a keep b", "x keep y", ["-a", "+x", " keep", "-b", "+y"]],
  // The longest common subsequence is kept.
  ["1 2 3 4", "3 4 1", ["-1", "-2", " 3", " 4", "+1"]],
  ["a b c", "a c", [" a", "-b", " c"]],
])("the diff from %j to %j is %j", (before, after, lines) => {
  const textOf = (words: string): string => `${words.replaceAll(" ", "\n")}\n`;
  const shown = unifiedDiff("f", textOf(before), textOf(after)).map((line) => line.trimEnd());
  expect(shown.filter((line) => /^[-+ ][a-z\d]+$/.test(line))).toEqual(lines);
});

test("a diff removes as few lines as possible", async () => {
  const lines = fc.array(fc.constantFrom("a", "b", "c"), { maxLength: 7 });
  await fc.assert(
    fc.property(lines, lines, (before, after) => {
      const textOf = (all: readonly string[]): string => all.map((line) => `${line}\n`).join("");
      const gone = unifiedDiff("f", textOf(before), textOf(after)).filter((line) => /^-[abc]$/.test(line));
      const least = diffArrays(before, after).flatMap(({ removed, value }) => (removed ? value : []));
      expect(gone).toHaveLength(least.length);
    }),
  );
});
