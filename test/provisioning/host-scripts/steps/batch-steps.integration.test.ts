import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeEach, describe, expect, test } from "vitest";
import { encodeHostText } from "../../../../src/base/text/surrogate-escape.ts";
import type { Step } from "../../../../src/provisioning/host-scripts/step.ts";
import { parseCompletedIndexes } from "../../../../src/provisioning/host-scripts/steps/batch-files.ts";
import {
  compileStepBatch,
  isBatchableStep,
} from "../../../../src/provisioning/host-scripts/steps/batch-steps.ts";
import { shells } from "../shells.ts";

type RunStep = Extract<Step, { do: "run" }>;

const root = mkdtempSync(join(tmpdir(), "provision-runs-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const step = (argv: readonly string[], more: Partial<RunStep> = {}): RunStep => ({
  do: "run",
  why: argv.join(" "),
  argv,
  touches: argv.slice(argv.indexOf("--") + 1),
  ...more,
});

describe.each(shells)("batched file commands under $name", ({ argv }) => {
  let folder = "";
  let count = 0;
  beforeEach(() => {
    folder = join(root, `${argv[0]}${count++} it's`);
    mkdirSync(folder, { recursive: true });
  });
  const at = (name: string): string => join(folder, name);
  const run = (things: readonly (readonly RunStep[])[]): number[] => {
    const [program = "sh", ...args] = argv;
    const ran = spawnSync(program, args, { input: encodeHostText(compileStepBatch(things)) });
    return [...parseCompletedIndexes(things.length, { code: ran.status ?? -1, stdout: ran.stdout })];
  };
  const names = ["a", "-n", "it's", "$x", "näme", " b ", "*"];

  test("a batch sets owner, group and mode even with POSIXLY_CORRECT", () => {
    writeFileSync(at("a"), "");
    const { uid, gid } = statSync(at("a"));
    const steps = [`chown -h ${uid}`, `chgrp ${gid}`, "chmod 0604"].map((words) =>
      step([...words.split(" "), "--", at("a")], { env: { POSIXLY_CORRECT: "1" } }),
    );
    expect(run([steps])).toEqual([0]);
  });

  test("a batch runs the commands of every loop item, each item's in order", () => {
    const made = names.map((name) => [
      step(["mkdir", "-p", "--", at(name)]),
      step(["chmod", "0750", "--", at(name)]),
    ]);
    expect(run(made)).toEqual(names.map((_, index) => index));
    expect(readdirSync(folder).sort()).toEqual([...names].sort());
    for (const name of names) expect(statSync(at(name)).mode & 0o777).toBe(0o750);
  });

  test("the loop items in a batch may run different programs", () => {
    writeFileSync(at("old"), "");
    const things = [
      [step(["rm", "-f", "--", at("old")])],
      [step(["ln", "-sfn", "--", "/etc/hosts", at("link")])],
      [step(["touch", "-m", "-t", "200102030405.06", "--", at("new")], { env: { TZ: "UTC0" } })],
      [step(["touch", "--", at("x")]), step(["chmod", "0600", "--", at("x")])],
    ];
    expect(run(things)).toEqual([0, 1, 2, 3]);
    expect(existsSync(at("old"))).toBe(false);
    expect(readlinkSync(at("link"))).toBe("/etc/hosts");
    expect(statSync(at("new")).mtime.toISOString()).toBe("2001-02-03T04:05:06.000Z");
    expect(statSync(at("x")).mode & 0o777).toBe(0o600);
  });

  test("a loop item that fails does not block the others, and is not reported as done", () => {
    writeFileSync(at("file"), "");
    const things = ["a", "file/below", "b"].map((name) => [
      step(["mkdir", "-p", "--", at(name)]),
      step(["chmod", "0700", "--", at(name)]),
    ]);
    expect(run(things)).toEqual([0, 2]);
    for (const name of ["a", "b"]) expect(statSync(at(name)).mode & 0o777).toBe(0o700);
  });
});

describe("batching the commands of loop items", () => {
  test.each([
    [step(["chmod", "0644", "--", "/a"]), true],
    [step(["mkdir", "-p", "--", "/a"]), true],
    [step(["mkdir", "--", "/a"]), false],
    [step(["rmdir", "--", "/a"]), false],
    [step(["chmod", "0644", "/a"]), false],
    [step(["chmod", "0644", "--", "/a"], { umask: "022" }), false],
    [step(["chmod", "0644", "--", "/a"], { stdin: Buffer.from("x") }), false],
    [step(["chmod", "0644", "--", "/a"], { env: { "a-b": "c" } }), false],
    [step(["cp", "--", "/a", "/b"]), false],
  ])("a command is batched only if it is safe to repeat (case %#)", (each, may) => {
    expect(isBatchableStep(each)).toBe(may);
  });

  test("a command is batched only if it declares the paths that it touches", () => {
    const { touches: _none, ...silent } = step(["chmod", "0644", "--", "/a"]);
    expect(isBatchableStep(silent)).toBe(false);
  });
});
