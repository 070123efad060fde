import { expect, test } from "vitest";
import type { Outcome } from "../../../src/provisioning/module-kit/module.ts";
import {
  bytesOf,
  linesOf,
  namedLines,
  outcomeOutput,
  outputResult,
  stdoutRecords,
  textOf,
  trimTrailingNewlines,
} from "../../../src/provisioning/module-kit/query-output.ts";

test("a lone carriage return, as in progress output, ends a line in stdout_lines", () => {
  const { stdout, stdout_lines } = outputResult({ code: 0, stdout: "10%\r20%\r\ndone\n", stderr: "" });
  expect(stdout).toBe("10%\r20%\r\ndone\n");
  expect(stdout_lines).toEqual(["10%", "20%", "done"]);
});

test("only trailing line endings are stripped", () => {
  expect(["\na\n\nb \r\n\n", "a\r", "a"].map(trimTrailingNewlines)).toEqual(["\na\n\nb ", "a", "a"]);
});

test("output splits at LF or CRLF, and the final line ending adds no empty line", () => {
  expect(["", "a\r\nb\r\n", "a\n\nb\n\n"].map(linesOf)).toEqual([[], ["a", "b"], ["a", "", "b", ""]]);
});

test("text between two NULs is one record even if it has several lines", () => {
  const stdout = bytesOf("a\n\nb\n\0c\nd\n\0e\nf\n\0g\nh\0i\nj\n");
  expect(stdoutRecords({ stdout })).toEqual(["a", "b", "c\nd", "e", "f", "g\nh", "i", "j"]);
});

test("output is decoded as UTF-8, while file names keep their invalid bytes", () => {
  const stdout = Uint8Array.of(0xc3, 0xa9, 0xff);
  expect(textOf(stdout)).toBe("é\ufffd");
  expect(stdoutRecords({ stdout }).map((name) => [...bytesOf(name)])).toEqual([[...stdout]]);
});

test("a command's result splits stdout and stderr into lines separately, and a task that ran no command has exit code 0", () => {
  expect(outputResult({ code: 2, stdout: "a", stderr: "b\nc" })).toEqual({
    rc: 2,
    stdout: "a",
    stdout_lines: ["a"],
    stderr: "b\nc",
    stderr_lines: ["b", "c"],
  });
  expect(outcomeOutput({ changed: false, failed: false, steps: [] })).toEqual({
    code: 0,
    stdout: "",
    stderr: "",
  });
});

test("an output line is looked up by its whole first word, not by a prefix", () => {
  const { all, one, has } = namedLines({ stdout: bytesOf("gid 9\nidle 8\nid 1 2\r\nid\nid  3\nup\n") });
  expect(all("id")).toEqual(["1 2\r", "", " 3"]);
  expect([one("id"), one("i"), has("up"), has("i")]).toEqual(["1 2\r", "", true, false]);
});

test("a task that runs several commands reports their concatenated output and the last command's exit code", () => {
  const steps = [1, 2, 3].map((code) => ({
    result: { code, stdout: bytesOf(`o${code}`), stderr: bytesOf(`e${code}`) },
  }));
  expect(outcomeOutput({ steps } as unknown as Outcome)).toEqual({
    code: 3,
    stdout: "o1o2o3",
    stderr: "e1e2e3",
  });
});
