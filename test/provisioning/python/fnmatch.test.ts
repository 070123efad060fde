import { expect, test } from "vitest";
import { fnmatch } from "../../../src/provisioning/python/fnmatch.ts";

/** As Python's fnmatch.fnmatchcase decides them. */
test.each([
  ["*.conf", "a.conf b\n.conf", "a.conf.bak A.CONF"],
  ["a?c", "abc a.c", "ac abbc"],
  ["[ab]x", "ax bx", "cx x"],
  ["[!ab]x", "cx !x", "ax bx"],
  ["[a-c]", "b", "d -"],
  ["[]a]", "] a", "b"],
  ["[!]a]", "b", "] a"],
  ["[^a]", "^ a", "b"],
  ["[a", "[a", "a"],
  ["a.b|c+(d)", "a.b|c+(d)", "axb|c+(d) a.b"],
  ["^a$\\d{2}]", "^a$\\d{2}]", "a ^a$11]"],
  ["a*[bc][de]", "abd axce", "ab xabd"],
  ["[z-a]", "", "z a -"],
])("%s takes %j, and not %j", (pattern, taken, left) => {
  const made = fnmatch(pattern);
  for (const name of taken.split(" ").filter((each) => each !== "")) expect(made.test(name), name).toBe(true);
  for (const name of left.split(" ")) expect(made.test(name), name).toBe(false);
});

test("in a set, ! negates at the start only, and every backslash and bracket stands for itself", () => {
  expect([..."a!b[\\"].filter((name) => fnmatch("[a![\\]").test(name))).toEqual([..."a![\\"]);
});
