import { expect, test } from "vitest";
import { limits } from "../../../../src/provisioning/host-scripts/limits.ts";
import type { PathStat } from "../../../../src/provisioning/host-scripts/query.ts";
import type { RunStep, Step } from "../../../../src/provisioning/host-scripts/step.ts";
import {
  compileFileBatch,
  fileBatchKey,
  parseCompletedIndexes,
} from "../../../../src/provisioning/host-scripts/steps/batch-files.ts";
import {
  changesPaths,
  compileStepBatch,
  isBatchableStep,
} from "../../../../src/provisioning/host-scripts/steps/batch-steps.ts";

const run = (argv: string, more: object = {}): Step => ({
  do: "run",
  why: "x",
  argv: argv.split(" "),
  touches: ["/a"],
  ...more,
});

test.each([
  [run("chmod 0644 -- /a"), true],
  [run("mkdir -p -- /a"), true],
  [run("mkdir -- /a"), false],
  [run("chmod 0644 /a"), false],
  [run("touch -- /a"), true],
  [run("chown 1 -- /a"), true],
  [run("chgrp 1 -- /a"), true],
  [run("rmdir -- /a"), false],
  [run("chattr +i -- /a"), false],
  [run("ln -f -- /b /a"), false],
  [run("ln -sfn -- /b /a"), true],
  [run("sed -i -- /a"), false],
  [run("rm -- /a", { touches: undefined }), false],
  [run("rm -- /a", { cwd: "/b" }), false],
  [run("rm -- /a", { umask: "022" }), false],
  [run("rm -- /a", { okCodes: [1] }), false],
  [run("rm -- /a", { env: { LANG: "C" } }), true],
  [run("rm -- /a", { env: { "A B": "C" } }), false],
  [run("rm -- /a", { env: { LANG: "C", "A B": "C" } }), false],
  [run("rm -- /a", { stdin: new Uint8Array() }), false],
])(
  "a loop item's command can be batched only if it is safe to repeat (command: %j, batchable: %s)",
  (step, wanted) => {
    expect(isBatchableStep(step)).toBe(wanted);
  },
);

test.each(["rmdir -- /a", "chattr +i -- /a"])(
  "%s counts as a command that changes paths, so it gets the symlink checks",
  (command) => {
    expect(changesPaths(run(command) as RunStep)).toBe(true);
  },
);

test("batched file commands are merged into one call only if their environments match, and chgrp runs with -h", () => {
  const touch = (TZ: string, path: string) => run(`touch -- ${path}`, { env: { TZ } });
  const steps = [touch("A", "/a"), touch("B", "/b"), touch("A", "/c"), run("chgrp 1 -- /d")] as RunStep[];
  const script = compileStepBatch(steps.map((step) => [step]));
  expect(script).toContain("then TZ=A touch -- /a /c &&\nTZ=B touch -- /b &&\n");
  expect(script).toContain("change chgrp follow 'LC_ALL=C chgrp -h -- 1' /d");
});

const file = { exists: true, type: "file", mode: 0o4640, uid: 1, gid: 2 } as PathStat;
const kind = (more: object = {}, before: PathStat | "nothing" = "nothing") =>
  fileBatchKey(
    { do: "write", why: "x", path: "/d/a", from: { bytes: new Uint8Array() }, ...more } as Step,
    before,
  );

test("new files in one directory share a batch, whatever their content", () => {
  expect(kind({ path: "/d/b", from: { bytes: Buffer.from("x") } })).toBe(kind());
  for (const more of [{ path: "/e/a" }, { mode: "0600" }, { owner: "ann" }, { group: "staff" }])
    expect(kind(more), JSON.stringify(more)).not.toBe(kind());
  expect(kind({}, file)).not.toBe(kind());
});

test("files in sibling directories are batched separately, and so are a new and an existing file", () => {
  expect(kind({ path: "/d/x/a" })).not.toBe(kind({ path: "/d/y/a" }));
  const all = { owner: "1", group: "2", mode: "0640" };
  expect(kind(all)).not.toBe(kind(all, file));
});

test("writes to existing files share a batch only if the files end up with the same owner, group and mode, setuid aside", () => {
  expect(kind({}, file)).not.toBe(kind({}, { ...file, uid: 8 }));
  // A named owner decides whether an ACL is kept.
  expect(kind({}, file)).not.toBe(kind({ owner: "1" }, file));
  expect(kind({ owner: "1" }, file)).toBe(
    kind({ owner: "1", group: "2", mode: "0640" }, { ...file, uid: 8, gid: 9, mode: 0 }),
  );
});

test.each([
  [{ validate: "visudo -cf %s" }, "nothing"],
  [{ intoOld: true }, "nothing"],
  [{ path: "a" }, "nothing"],
  [{ path: "d/a" }, "nothing"],
  [{ path: "/d/" }, "nothing"],
  [{ from: { hostFile: "/x", sha256: "", sizeBytes: 1 } }, "nothing"],
  [{ backup: true }, file],
  [{}, { ...file, type: "link" } as PathStat],
] as const)("a write with the options %j is not batched if the path currently holds %j", (more, before) => {
  expect(kind(more, before)).toBeUndefined();
});

test("a successful batch completes all of its items, and a failed one only those that it reported as done", () => {
  const stdout = Buffer.from("done 0\nundone 1\ndone 2\n");
  expect([...parseCompletedIndexes(3, { code: 0, stdout })]).toEqual([0, 1, 2]);
  expect([...parseCompletedIndexes(3, { code: 1, stdout })]).toEqual([0, 2]);
  expect([
    ...parseCompletedIndexes(20, { code: 1, stdout: Buffer.from("done 12\ndone 3 times\ndone \n") }),
  ]).toEqual([12]);
});

test.each<[object, PathStat | "nothing", string[]]>([
  [{}, "nothing", []],
  [{ owner: "ann" }, "nothing", ["chown -- ann ./a"]],
  [{ group: "staff" }, "nothing", ["chown -- :staff ./a"]],
  [{}, file, ["stat -c %u ./a", "chown -- 1:2 ./a"]],
  [{ owner: "ann" }, file, ["stat -c %u ./a", "chown -- ann:2 ./a"]],
  [{ group: "staff" }, file, ["stat -c %u ./a", "chown -- 1:staff ./a"]],
  [{ follow: true }, file, ["stat -c %u ./a", "chown -- 1:2 ./a"]],
  [{ follow: false }, file, ["chown -- 1:2 ./a"]],
])(
  "a batched write sets the requested owner or keeps the old one (options: %j, existing file: %j, commands: %j)",
  (more, before, commands) => {
    const bytes = Buffer.from("x");
    const step = { do: "write", why: "x", path: "/d/a", from: { bytes }, ...more } as const;
    const script = compileFileBatch([{ step, bytes, before }]);
    expect(script.match(/(stat -c %u|chown -- \S+) \.\/a/g) ?? []).toEqual(commands);
    // Only an existing file has an ACL to keep.
    expect(script.includes("setfacl")).toBe(before !== "nothing");
  },
);

test("a command's paths are split by count and by size, assuming three bytes per character", () => {
  const sizesOf = (paths: readonly string[]): number[] => {
    const step = run(`rm -- ${paths.join(" ")}`) as Extract<Step, { do: "run" }>;
    return (compileStepBatch([[step]]).match(/rm -- \/[^&;]*/g) ?? []).map(
      (call) => call.split(" /").length - 1,
    );
  };
  const many = Array.from({ length: limits.argumentCount + 1 }, (_, at) => `/${at}`);
  expect(sizesOf(many)).toEqual([limits.argumentCount, 1]);
  const quarter = `/${"x".repeat((limits.argumentBytes / 4 - 1) / 3 - 1)}`;
  expect(sizesOf(Array(4).fill(quarter))).toEqual([4]);
  expect(sizesOf([...Array(3).fill(quarter), `${quarter}x`, ...Array(3).fill(quarter)])).toEqual([3, 3, 1]);
});

test("replaced files keep all mode bits except setuid and setgid", () => {
  const bytes = Buffer.from("x");
  const step = { do: "write", why: "x", path: "/d/a", from: { bytes } } as const;
  expect(compileFileBatch([{ step, bytes, before: { ...file, mode: 0o7777 } }])).toContain("chmod 1777 ./a ");
});
