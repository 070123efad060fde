import { expect, test } from "vitest";
import {
  bytesOf,
  linesOf,
  namedLines,
  outcomeOutput,
  outputResult,
  recordsSaid,
  textOf,
  withoutLastLineEnds,
} from "../../../src/provisioning/module-kit/answers.ts";
import type { Outcome } from "../../../src/provisioning/module-kit/module.ts";

test("a program that shows how far it is ends lines with carriage returns alone", () => {
  const { stdout, stdout_lines } = outputResult({ code: 0, stdout: "10%\r20%\r\ndone\n", stderr: "" });
  expect(stdout).toBe("10%\r20%\r\ndone\n");
  expect(stdout_lines).toEqual(["10%", "20%", "done"]);
});

test("all line ends at the end go, and no others", () => {
  expect(["\na\n\nb \r\n\n", "a\r", "a"].map(withoutLastLineEnds)).toEqual(["\na\n\nb ", "a", "a"]);
});

test("an output's lines end either way, and only the last end makes no line", () => {
  expect(["", "a\r\nb\r\n", "a\n\nb\n\n"].map(linesOf)).toEqual([[], ["a", "b"], ["a", "", "b", ""]]);
});

test("what stands between two NULs is one record, whatever lines it has", () => {
  const stdout = bytesOf("a\n\nb\n\0c\nd\n\0e\nf\n\0g\nh\0i\nj\n");
  expect(recordsSaid({ stdout })).toEqual(["a", "b", "c\nd", "e", "f", "g\nh", "i", "j"]);
});

test("an output is UTF-8, and the name of a file keeps bytes that are none", () => {
  const stdout = Uint8Array.of(0xc3, 0xa9, 0xff);
  expect(textOf(stdout)).toBe("é\ufffd");
  expect(recordsSaid({ stdout }).map((name) => [...bytesOf(name)])).toEqual([[...stdout]]);
});

test("each stream has its own lines, and no step at all has gone well", () => {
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

test("a named line begins with the whole name", () => {
  const { all, one, has } = namedLines({ stdout: bytesOf("gid 9\nidle 8\nid 1 2\r\nid\nid  3\nup\n") });
  expect(all("id")).toEqual(["1 2\r", "", " 3"]);
  expect([one("id"), one("i"), has("up"), has("i")]).toEqual(["1 2\r", "", true, false]);
});

test("several steps have the last one's code, and all that they printed", () => {
  const steps = [1, 2, 3].map((code) => ({
    result: { code, stdout: bytesOf(`o${code}`), stderr: bytesOf(`e${code}`) },
  }));
  expect(outcomeOutput({ steps } as unknown as Outcome)).toEqual({
    code: 3,
    stdout: "o1o2o3",
    stderr: "e1e2e3",
  });
});
