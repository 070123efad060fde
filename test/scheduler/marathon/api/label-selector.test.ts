import { expect, test } from "vitest";
import { parseLabelSelector } from "../../../../src/scheduler/marathon/api/label-selector.ts";

const labels = { tier: "front", "a b": "x, y", "{{{": "&&&" };

test.each<[string, boolean]>([
  ["", true],
  ["tier", true],
  ["none", false],
  [" tier == front ", true],
  ["constructor", false],
  ["constructor!=x", false],
  ["tier==Front", false],
  ["tier notin (back)", true],
  ["tier in (back)", false],
  ["  ", true],
  ["tier=front", true],
  ["tier==back", false],
  ["tier!=back", true],
  ["none!=back", false],
  ["tier in (back, front)", true],
  ["tier notin (back,front)", false],
  ["none notin (back)", false],
  ["tier==front, none", false],
  ["tier==front,tier in (front), tier notin (x)", true],
  ["a\\ b==x\\,\\ y", true],
  ["\\{\\{\\{ in (\\*\\*\\*, \\&\\&\\&)", true],
])(
  "a label selector matches an app only if the app's labels satisfy all of its terms (selector: '%s')",
  (text, expected) => {
    expect(parseLabelSelector(text)(labels)).toBe(expected);
  },
);

test.each(["a in b", "a some (b)", "a b", "a in (b", "a in (,)", "a==", "==b", "a,,b", "a,", "(", "\\"])(
  "the selector %s is rejected",
  (text) => {
    expect(() => parseLabelSelector(text)).toThrow(`Cannot parse label selector '${text}'`);
  },
);

test.each(["a b c", "a in (b c d)", "a in b c)", "a in (b,c"])(
  "the selector %s is rejected instead of being partly parsed",
  (text) => {
    expect(() => parseLabelSelector(text)).toThrow("Cannot parse label selector");
  },
);

test("commas in a list are not values, a list must be complete, and a line break can be escaped", () => {
  expect(parseLabelSelector("a in (b,c)")({ a: "," })).toBe(false);
  expect(parseLabelSelector("a==b\\\nc")({ a: "b\nc" })).toBe(true);
  for (const text of ["a in (b,)", "a in ()", "a in (b c"])
    expect(() => parseLabelSelector(text)).toThrow("Cannot parse");
});
