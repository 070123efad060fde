import { expect, test } from "vitest";
import { errorText, lastErrorIn } from "../../../src/base/errors/error-text.ts";
import {
  ErrorCollector,
  isErrorOf,
  ProvisionError,
  type StartupObstacle,
} from "../../../src/base/errors/errors.ts";

test("a logged error has its location, message and fix; only an internal error has a stack trace", () => {
  const flag = { code: "bad-flag", action: "read --zk", state: "it names no server" } as const;
  const span = { file: "/etc/mesos/zk", line: 1, column: 2 };
  expect(
    errorText(new ProvisionError({ ...flag, span, why: "all masters do", fix: "zk://ann:secret@m1/x" })),
  ).toBe(
    "/etc/mesos/zk:1:2: error[bad-flag]: Cannot read --zk: it names no server\n  why: all masters do\n  fix: zk://…@m1/x",
  );
  expect(errorText(new ProvisionError(flag))).toBe("error[bad-flag]: Cannot read --zk: it names no server");
  expect(errorText(new TypeError("x is not a function"))).toMatch(/^TypeError: x is not a function\n +at /);
  expect(errorText("gone")).toBe("gone");
});

test("lastErrorIn returns the last error in a log, with its fix and the port or file that caused it", () => {
  const error = { code: "bad-flag", action: "listen", state: "it is taken", fix: "free it" } as const;
  const log = (...obstacles: StartupObstacle[]) =>
    obstacles.map((obstacle) => `${errorText(new ProvisionError({ ...error, obstacle }))}\nbye\n`).join("");
  const read = { code: "bad-flag", message: "Cannot listen: it is taken", fix: "free it" };
  expect(lastErrorIn(log({ file: "/a" }, { file: "/b" }, { port: 5050 }))).toEqual({ ...read, port: 5050 });
  expect(lastErrorIn(log({ port: 5050 }, { file: "/a" }))).toEqual({ ...read, file: "/a" });
  expect(lastErrorIn("all is well\n")).toBeUndefined();
});

test("isErrorOf matches only a ProvisionError with the given code", () => {
  const ours = new ProvisionError({ code: "bad-flag", action: "a", state: "b" });
  expect([
    isErrorOf(ours, "bad-flag"),
    isErrorOf(ours, "bad-app"),
    isErrorOf({ code: "bad-flag" }, "bad-flag"),
  ]).toEqual([true, false, false]);
});

test("ErrorCollector throws errors recorded with note() only if another error was recorded with add()", () => {
  const span = { file: "f", line: 1, column: 2 };
  const first = {
    code: "bad-flag",
    action: "a",
    state: "b",
    span,
    why: "c",
    fix: "d",
    isTooEarly: true,
    cause: "e",
  } as const;
  const second = new ProvisionError({ code: "bad-app", action: "x", state: "y" });
  const errors = new ErrorCollector();
  errors.note(new ProvisionError(first));
  expect(() => errors.throwIfAny()).not.toThrow();
  errors.add(second);
  expect(() => errors.throwIfAny()).toThrow(expect.objectContaining({ ...first, also: [second] }));
});

test("a logged error's details are parsed only from the indented lines below it", () => {
  const log = "error[bad-flag]: no\n  why: see the file: x\n  fix: go on\nlater\n  port: 1\n";
  expect(lastErrorIn(log)).toEqual({ code: "bad-flag", message: "no", fix: "go on" });
});

test("the error collector rethrows an internal error instead of collecting it", () => {
  const errors = new ErrorCollector();
  expect(() => errors.attempt(() => JSON.parse("{"))).toThrow(SyntaxError);
  expect(errors.errors).toEqual([]);
});

test("all collected errors are logged, the first with the port that caused it", async () => {
  const errors = new ErrorCollector();
  errors.add(new ProvisionError({ code: "bad-flag", action: "a", state: "b", obstacle: { port: 80 } }));
  errors.add(
    new ProvisionError({
      code: "bad-config",
      action: "c",
      state: "d",
      span: { file: "f", line: 12, column: 34 },
    }),
  );
  const log = await (async () => errors.throwIfAny())().then(String, errorText);
  expect(log).toBe("error[bad-flag]: Cannot a: b\n  port: 80\nf:12:34: error[bad-config]: Cannot c: d");
  expect(lastErrorIn(`${log}\na task said error[other]: no`)?.code).toBe("bad-config");
});
