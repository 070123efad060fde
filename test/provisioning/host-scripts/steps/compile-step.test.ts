/**
 * The script generated for each kind of step, without the shared functions. For its behavior, see
 * compile-step.integration.test.ts.
 */
import { expect, test } from "vitest";
import { limits } from "../../../../src/provisioning/host-scripts/limits.ts";
import { compileQueries } from "../../../../src/provisioning/host-scripts/queries/compile-queries.ts";
import type { Query } from "../../../../src/provisioning/host-scripts/query.ts";
import { checkRsyncPathsSh, safePathsSh } from "../../../../src/provisioning/host-scripts/sh/safe-paths.ts";
import type { Step } from "../../../../src/provisioning/host-scripts/step.ts";
import {
  compileStepBatch,
  isBatchableStep,
} from "../../../../src/provisioning/host-scripts/steps/batch-steps.ts";
import { compileStep, readStepResult } from "../../../../src/provisioning/host-scripts/steps/compile-step.ts";

type Run = Extract<Step, { do: "run" }>;
type Write = Extract<Step, { do: "write" }>;
const bytes = Buffer.from("text");
const run = (command: string, more: Partial<Run> = {}): Run => ({
  do: "run",
  why: "",
  argv: command.split(" "),
  ...more,
});
const change = (command: string, more: Partial<Run> = {}): Run => run(command, { touches: [], ...more });
const write = (more: Partial<Write> = {}): Write => ({
  do: "write",
  why: "",
  path: "/f",
  from: { bytes },
  ...more,
});
const replaces = { uid: 1, gid: 2, mode: 0o7640 };

const withoutFunctions = (script: string): string =>
  script
    .replace(`${safePathsSh}\n`, "")
    .replace(/^(?:begin\(\).*clean; exit 0; \}|change\(\).*esac; \})\n/ms, "");

const steps: Readonly<Record<string, Run | Write>> = {
  "a program": run("prog a;b"),
  "with all around it": run("prog", {
    umask: "027",
    cwd: "-d",
    env: { A: "1 2", "b.c": "3" },
    okCodes: [0, 2],
    stdin: bytes,
  }),
  "by the clock": run("prog", { clock: true }),
  "in the living shell": run("sh -c SCRIPT sh a b", { inShell: true, stdin: bytes }),
  "rm of a task": run("rm x"),
  "rm that reads": run("rm x", { stdin: bytes }),
  "chown through a link": change("chown ann -- /a/ /"),
  "chown of a link": change("chown -h ann -- /a"),
  chmod: change("chmod 600 -- /a"),
  touch: change("touch -- /a", { env: { TZ: "UTC" } }),
  "a link": change("ln -s -- /to/ /a"),
  "a new file": write(),
  "in another's place": write({ replaces }),
  "with an owner": write({ replaces, owner: "ann" }),
  "with a group": write({ replaces, group: "staff" }),
  "with everything": write({
    replaces,
    owner: "ann",
    group: "staff",
    mode: "0600",
    validate: "check %s",
    backup: true,
  }),
  "over a link, into the old file": write({ follow: false, intoOld: true }),
  "from the controller": write({ from: { file: "/big", sha256: "", sizeBytes: 9 } }),
  "from the host": write({ from: { hostFile: "/there", sha256: "", sizeBytes: 9 } }),
};

test("the scripts generated for single and batched commands and writes match the golden file", async () => {
  const single = Object.entries(steps).map(([name, step]) => {
    const { script, stdin, ...rest } = compileStep(step, "NONCE");
    return `# ${name}: ${JSON.stringify({ ...rest, stdin: stdin?.length })}\n${withoutFunctions(script)}\n`;
  });
  const thing = (name: string) => [change(`mkdir -p -- /a/b/${name}`), change(`chmod 700 -- /a/b/${name}`)];
  const many = [
    [thing("x"), thing("y"), [change("ln -s -- /t /l")], [change("ln -s -- /t /m")]],
    [[change("rm -- /x")], [change("rm -- y")]],
  ].map((things) => `# ${things.length} things\n${withoutFunctions(compileStepBatch(things))}\n`);
  await expect([...single, ...many].join("\n")).toMatchFileSnapshot("../../../golden/step-scripts.txt");
});

test("file content is sent along with the script up to a size limit, and is streamed separately above it", () => {
  const ways = [0, 1].map((more) => {
    const { stdin, stream } = compileStep(
      write({ from: { bytes: Buffer.alloc(limits.inlineBytes + more) } }),
    );
    return [stdin?.length, stream?.sizeBytes];
  });
  expect(ways).toEqual([
    [limits.inlineBytes, undefined],
    [undefined, limits.inlineBytes + 1],
  ]);
});

test("a command's operands are split by count and by total length", () => {
  const counts = (paths: readonly string[]) =>
    [
      ...compileStepBatch(paths.map((path) => [change(`rm -- ${path}`)])).matchAll(
        /(?:then |^)rm -- (.*?)(?: &&|;)/gm,
      ),
    ].map(([, operands = ""]) => operands.split(" ").length);
  expect(counts(Array(limits.argumentCount + 1).fill("/x"))).toEqual([limits.argumentCount, 1]);
  const half = `/${"x".repeat(Math.floor((limits.argumentBytes / 2 - 1) / 3) - 1)}`;
  expect(counts([half, half, half, half, half])).toEqual([2, 2, 1]);
});

test.each([
  [change("rm -- /x"), true],
  [change("mkdir -p -- /x"), true],
  [change("mkdir -- /x"), false],
  [change("rm /x"), false],
  [change("mv -- /x /y"), false],
  [run("rm -- /x"), false],
  [change("rm -- /x", { cwd: "/" }), false],
  [change("rm -- /x", { umask: "0" }), false],
  [change("rm -- /x", { okCodes: [1] }), false],
  [change("rm -- /x", { env: { "a.b": "" } }), false],
  [write(), false],
])("only a plain file command that is safe to repeat can be batched (step: %j, batchable: %s)", (step, may) =>
  expect(isBatchableStep(step)).toBe(may),
);

const nonce = "a".repeat(32);
const clock = { start: "1", end: "2" };
test.each([
  [run("p"), 0, `${nonce} began 1\nx`, { ok: true, code: 0, stdout: `${nonce} began 1\nx` }],
  [run("p", { okCodes: [2] }), 0, "", { ok: false, code: 0, stdout: "" }],
  [run("p", { clock: true }), 0, "x", { ok: true, code: 0, stdout: "x" }],
  [run("p", { clock: true }), 1, `${nonce} began 1\nx`, { ok: false, code: 1, stdout: "x" }],
  [
    run("p", { clock: true }),
    137,
    `${nonce} began 1\nx${nonce} ended 2\ny`,
    { ok: false, code: 137, stdout: "xy", clock },
  ],
  [
    run("p", { clock: true }),
    137,
    `${nonce} began 1\n${nonce} ended killed2\n`,
    { ok: false, code: -9, stdout: "", clock },
  ],
  [
    write({ backup: true }),
    0,
    `${nonce} backup /f~\n`,
    { ok: true, code: 0, stdout: `${nonce} backup /f~\n`, backupPath: "/f~" },
  ],
  [change("chmod 0 -- /a/b"), 91, "", { ok: false, code: 1, stdout: "", obstacle: "no folder" }],
  [write(), 92, "", { ok: false, code: 1, stdout: "", obstacle: "not valid" }],
  [run("p", { touches: [] }), 91, "", { ok: false, code: 91, stdout: "" }],
  [run("rm x"), 92, "", { ok: false, code: 92, stdout: "" }],
  [write(), 0, `${nonce} backup /f~\n`, { ok: true, code: 0, stdout: `${nonce} backup /f~\n` }],
])(
  "a script's reserved exit codes mean a missing directory or failed validation only for file operations (case %#)",
  (step, code, stdout, wanted) => {
    const result = readStepResult(step, {
      timedOut: false,
      code,
      stdout: Buffer.from(stdout),
      stderr: bytes,
      elapsedMs: 5,
    });
    expect({ ...result, stdout: String(result.stdout) }).toEqual({ ...wanted, stderr: bytes, elapsedMs: 5 });
  },
);

test("the owner of a file is checked again just before it is replaced, except with follow: false", () => {
  const isLookedAt = (follow: boolean) =>
    compileStep(write({ replaces, follow })).script.includes('2>/dev/null)" = 1 ] || ours');
  expect([true, false].map(isLookedAt)).toEqual([true, false]);
});

test("a validate command must contain the file placeholder", () => {
  expect(() => compileStep(write({ validate: "visudo -c" }))).toThrow(
    expect.objectContaining({
      code: "bad-argument",
      state: '"visudo -c" has no %s placeholder',
      why: "%s stands for the file to validate",
      fix: 'write "visudo -c %s"',
    }),
  );
});

test("rsync's source directory, destination and link, copy and compare directories are all checked for untrusted symlinks", () => {
  const argv = [
    "rsync",
    "--link-dest=../old",
    "--copy-dest=/copies",
    "--compare-dest=a/b",
    "-f--link-dest=/no",
  ];
  const script = checkRsyncPathsSh(
    argv,
    { path: "/from/file", sends: true },
    { path: "/to/new", sends: false },
  );
  expect(script.match(/(?<=^vet )\S+(?= \|\| exit$)/gm)).toEqual([
    "/from/",
    "/to/new",
    "/to/old",
    "/copies",
    "/to/new/a/b",
  ]);
});

test.each<[Query[], string[]]>([
  [[], []],
  [[{ of: "path", path: "/a", want: ["stat"] }], ["S()", "set -- /a"]],
  [[{ of: "package", name: "a=1" }], ["P()", "P a"]],
  [[{ of: "package", name: "a", wantCandidate: true }], ["P()", "P a", "PC a"]],
  [[{ of: "unit", name: "a" }], ["U()", "U a"]],
  [
    [...["ann", "", "a:b"].map((name) => ({ of: "user", name }) as const), { of: "group", name: "ops" }],
    ["A()", "PU=ann; PG=ops"],
  ],
  [
    ["a", "b"].map((arg) => ({ of: "script", sh: "ls", args: [arg] })),
    ["_asks0=ls", 'set -- a; eval "$_asks0', 'set -- b; eval "$_asks0'],
  ],
])(
  "the script for the queries %j contains only the shell functions and calls that they need, once each",
  (questions, parts) => {
    const { script } = compileQueries(questions);
    const sent = /^[SPUA]\(\)|^(P|PC|U|set --) .*|^PU=.*PG=\w*|_asks\d=\w+|set -- \w; eval "\$\w+/gm;
    expect(script.match(sent) ?? []).toEqual(parts);
    expect(script).toMatch(/\nm end\nm end >&2\nexit 0$/);
  },
);

test("a command that timed out fails, whatever its exit code", () => {
  const outcome = { timedOut: true, code: 0, stdout: bytes, stderr: bytes, elapsedMs: 1 };
  expect(readStepResult(run("p"), outcome).ok).toBe(false);
});

test("the backup path is parsed from a write script's output even if it follows validation output and contains a newline", () => {
  const stdout = Buffer.from(`x${nonce} backup /no~\n${nonce} backup /a\nb~\nlate~\n`);
  const outcome = { timedOut: false, code: 0, stdout, stderr: bytes, elapsedMs: 1 };
  expect(readStepResult(write({ backup: true }), outcome).backupPath).toBe("/a\nb~");
});

test("a working directory that does not begin with a dash is used as written", () => {
  expect(compileStep(run("p", { cwd: "/a-b" })).script).toContain("cd -P -- /a-b ");
});

test("a batch with a relative path never skips the symlink checks", () => {
  expect(compileStepBatch([[change("rm -- a/b")]])).toContain("\nif false; then ");
});

test("the limits are 24 MiB of content, 256 KiB and 4,000 arguments per command, and 128 KiB inline", () => {
  expect(limits).toEqual({
    contentBytes: 25_165_824,
    argumentBytes: 262_144,
    argumentCount: 4000,
    inlineBytes: 131_072,
  });
});
