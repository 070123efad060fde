import { expect, test } from "vitest";
import { logText } from "../../src/base/log-text.ts";

test("a name that somebody made up writes no entry of its own, and moves no cursor", () => {
  const hostname = "a\r\n2026-01-01T00:00:00.000Z leading\x1b[2J\x9b1A\u202e";
  expect(logText(`agent ${hostname} left`)).toBe("agent a\n  2026-01-01T00:00:00.000Z leading[2J1A left");
});

test("no password is logged, and nothing that turns the direction of writing; letters of any script are", () => {
  expect(logText("zk://a:s3cret@h ä\u202a\u202d\u2066\u2069\r\0\x7f\u202f€")).toBe("zk://…@h ä\u202f€");
});

test("every further line is set in", () => {
  expect(logText("a\nb\nc\td")).toBe("a\n  b\n  c\td");
});
