/** Runs the shell snippets that modules share in a real shell. */
import { spawnSync } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { beforeEach, describe, expect, test } from "vitest";
import { needsShellExpansion, quoteWithExpansion } from "../../../../src/base/text/host-expansion.ts";
import type { ScriptQuery } from "../../../../src/provisioning/host-scripts/query.ts";
import { cleanUpSh } from "../../../../src/provisioning/host-scripts/sh/cleanup-trap.ts";
import {
  jobStatusSh,
  makeJobsDirectory,
  removeJobSh,
  startJob,
} from "../../../../src/provisioning/module-kit/commands/async-job.ts";
import { createsRemovesQueries } from "../../../../src/provisioning/module-kit/commands/run-guards.ts";
import { checkPathsSh } from "../../../../src/provisioning/module-kit/files/check-paths.ts";
import {
  printNamedFileSh,
  readNamedFiles,
} from "../../../../src/provisioning/module-kit/files/named-files.ts";
import { bytesOf, textOf } from "../../../../src/provisioning/module-kit/query-output.ts";
import { processPatternQuery } from "../../../../src/provisioning/module-kit/service-plan.ts";
import { createFakeHost, type FakeHost } from "../../../support/fake-host.ts";
import { because, whyNotRoot } from "../../../support/skip-reasons.ts";
import { contextForCase } from "../../modules/fake-query-results.ts";
import { planModule } from "../../modules/run-module.ts";

const tools =
  "awk base64 cat chown cut date grep head id ln ls mkdir mkfifo mv od readlink rm sed setsid sleep stat touch tr wc";
let host: FakeHost;
beforeEach(() => {
  host = createFakeHost({ tools });
});
const sh = (script: string, ...args: readonly string[]) => host.ask({ sh: script, args });

describe("an async job", () => {
  const job = { folder: "~/my jobs/all", jobId: "j1", timeoutSeconds: 60, stdin: undefined };
  const ended = () =>
    expect.poll(() => existsSync(host.at("home/my jobs/all/j1/rc")), { timeout: 20_000 }).toBe(true);

  test("reads stdin, runs in the starting directory, keeps its output private, and can be removed", async () => {
    const folder = "/home/my jobs/all/j1";
    const script = "cat; pwd -P; umask >&2; exit 3";
    expect(host.act(startJob({ ...job, script, stdin: bytesOf("in\n") }))).toMatchObject({
      code: 0,
      stdout: folder,
    });
    await ended();
    const time = (name: string) =>
      expect.stringMatching(`^${name} \\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d\\.`);
    expect(sh(jobStatusSh, job.folder, "j1").stdout.split("\n")).toEqual([
      `folder ${folder}`,
      "code 3",
      time("start"),
      time("end"),
      `stdout-bytes ${bytesOf(host.root).length + 4}`,
      "",
      "in",
      host.outside(host.root),
      sh("umask").stdout.trim(),
      "",
    ]);
    expect(statSync(host.at(folder)).mode & 0o777).toBe(0o700);
    expect([sh(removeJobSh, job.folder, "j1").code, host.list(`${folder}/..`)]).toEqual([0, []]);
  });

  test("is killed at its time limit, even if it ignores TERM", async () => {
    sh("mkfifo begun never");
    host.standIn(
      "sleep",
      '[ "$1" -gt 1 ] || exit 0; read -r line <"$HOME/../begun"; echo "$1" >"$HOME/limit"',
    );
    host.act(startJob({ ...job, script: "trap '' TERM; echo >begun; read -r line <never" }));
    await ended();
    expect(["limit", "my jobs/all/j1/rc"].map((name) => host.read(`home/${name}`))).toEqual([
      "65\n",
      "late\n",
    ]);
  });

  test("runs in its own session, and ignores no more signals than an ordinary command", async () => {
    const signals = "grep SigIgn /proc/self/status";
    const script = `${signals}; read -r a b c d group session e </proc/self/stat; [ "$group $session" = "$$ $$" ] && exit 3`;
    host.act(startJob({ ...job, script }));
    await ended();
    expect(["rc", "stdout"].map((name) => host.read(`home/my jobs/all/j1/${name}`))).toEqual([
      "3\n",
      sh(signals).stdout,
    ]);
  });

  test("keeps its earlier output when it reopens stdout or stderr", async () => {
    host.act(startJob({ ...job, script: "echo 1; echo 2 >/dev/stdout; echo 3 >&2; echo 4 >/dev/stderr" }));
    await ended();
    expect(sh(jobStatusSh, job.folder, "j1").stdout).toMatch(/\n\n1\n2\n3\n4\n$/);
  });

  test("also runs on a host without setsid", async () => {
    host = createFakeHost({ tools: tools.replace(" setsid", "") });
    host.act(startJob({ ...job, timeoutSeconds: 1, script: "cat; exit 3", stdin: bytesOf("in") }));
    await ended();
    expect(sh(jobStatusSh, job.folder, "j1").stdout).toMatch(/\ncode 3\n.*\n\nin$/s);
  });

  test("a job without an exit code is reported as running if its process exists, and otherwise as lost after one recheck", () => {
    host.standIn("sleep", "");
    const { stdout } = sh(
      `cd; mkdir j1 j2; echo $$ >j1/pid; echo none >j2/pid; for j in j1 j2; do (set -- '~' $j; ${jobStatusSh}); done`,
    );
    expect([stdout.match(/^(runs|lost|code.*)$/gm), host.calls(" ")]).toEqual([
      ["runs", "lost"],
      ["sleep 1"],
    ]);
    sh(removeJobSh, "~", "j2");
    expect(host.list("home")).toEqual(["j1"]);
  });

  test("creating the jobs directory for a polled job leaves it empty, and succeeds if it already exists", () => {
    expect([1, 2].map(() => host.act(makeJobsDirectory(job.folder)).code)).toEqual([0, 0]);
    expect(host.list("home/my jobs/all")).toEqual([]);
  });

  test("is found through a symlink to the job directory, but not through a symlink inside it", () => {
    sh("mkdir -p real/j1; ln -s real jobs; ln -s j1 real/j2; cd real/j1; touch stdout stderr; echo 0 >rc");
    expect(["j1", "j2", "j3"].map((id) => sh(jobStatusSh, "jobs", id).code)).toEqual([0, 7, 7]);
  });

  test.skipIf(because(whyNotRoot))(
    "is not looked up in a home directory that belongs to another user",
    () => {
      host.standIn("getent", "echo root:x:0:0:root:/own:/bin/sh");
      expect(sh(`mkdir his; chown 4321 his; HOME=$PWD/his; ${jobStatusSh}`, "~/jobs", "j1").stdout).toBe(
        "folder /own/jobs/j1\n",
      );
    },
  );
});

test.each([
  ["exit 3", 3],
  ["kill -HUP $$", 129],
  ["kill -INT $$", 130],
  ["kill -TERM $$", 143],
  ["kill -PIPE $$", 141],
])("a script that ends with %s cleans up and exits with code %i", (end, code) => {
  expect(sh(`${cleanUpSh("echo cleared")}; ${end}; echo on`)).toMatchObject({ code, stdout: "cleared\n" });
});

test("quoteWithExpansion expands variables and a leading tilde, and leaves everything else literal", () => {
  const rows = [
    [`$AB/$\{AB}c`, "x y/x yc"],
    ["~/a b", "/home/a b"],
    ["~", "/home"],
    ["~$AB", "~x y"],
    ["a/~/$AB", "a/~/x y"],
    [`$NONE $\{NONE} $\{}`, `$NONE $\{NONE} $\{}`],
    ["it's '$AB' *", "it's 'x y' *"],
    ["$1 $IFS $OPTIND $PPID $PS1 $LINENO $RANDOM", "$1 $IFS $OPTIND $PPID $PS1 $LINENO $RANDOM"],
    ["$A1 $IFSX", "1 2"],
  ];
  const words = rows.map(([word = ""]) => word);
  const { stdout } = sh(
    `AB='x y' A1=1 IFSX=2 LINENO=3 RANDOM=4; printf '%s\\n' ${words.map(quoteWithExpansion).join(" ")}`,
    "one",
  );
  expect(stdout.split("\n").slice(0, -1)).toEqual(rows.map(([, meant]) => meant));
  expect(words.filter((word) => !needsShellExpansion(word))).toEqual([]);
});

test("several files with arbitrary names are returned by one query", () => {
  const files = [
    ["a  b", "one\ntwo"],
    ["-n", ""],
    ["c\nd", "\0é\n"],
  ] as const;
  for (const [name, text] of files) host.put(name, text);
  const { stdout } = sh(`for f; do ${printNamedFileSh}; done`, ...files.map(([name]) => name));
  expect(readNamedFiles(bytesOf(stdout)).map(({ name, bytes }) => [name, textOf(bytes)])).toEqual(files);
});

test("a creates glob may contain spaces and matches dangling symlinks", () => {
  sh("touch 'a b.o'; ln -s nowhere c.so");
  const codes = ["a b*", "*.so", "z *"].map(
    (creates) =>
      host.ask(
        createsRemovesQueries({ creates }, contextForCase({ claim: "", args: {} })).creates as ScriptQuery,
      ).code,
  );
  expect(codes).toEqual([0, 0, 1]);
});

test("a service's process pattern is matched literally, and never matches the query's own shell or grep", () => {
  const lines = [
    '"  $PPID asks -a.b"',
    "'2 grep -a.b'",
    "'3 sh -c x -a.b'",
    "'4 web -axb'",
    "'5 web sh -a.b'",
    "'6 web -a.b'",
  ];
  host.standIn("ps", `[ "$*" = "ax -o pid= -o args=" ] && printf '%s\\n' ${lines.join(" ")}`);
  expect(host.ask(processPatternQuery("-a.b")).stdout).toBe("5 web sh -a.b\n");
});

test("a file's flags are read from the first word of lsattr's output", async () => {
  host.standIn("lsattr", `[ "$1 $2" = "-d --" ] && [ $# = 3 ] && echo "--i-e- $3"`);
  const { scripts } = await planModule("copy", { content: "", dest: "/a b\nc", attributes: "+i" });
  expect(host.ask(scripts[0]).stdout).toBe("--i-e-\n");
});

test("a FIFO given as a file is rejected before the command that would read it runs", () => {
  sh("mkfifo pipe; touch plain");
  const ends = [
    ["plain", "missing", "/dev/null"],
    ["pipe", "plain"],
  ].map((files) => sh(`${checkPathsSh({ files })}echo on`));
  expect(ends).toMatchObject([
    { code: 0, stdout: "on\n" },
    { code: 93, stdout: "", stderr: "pipe is not a regular file\n" },
  ]);
});

test("the temporary copy of a script is also removed when it is killed under bash", async () => {
  const bytes = Buffer.from('printf %s "$0"; kill 0');
  const src = { kind: "file", bytes, sha256: "", mode: 0o644 } as const;
  const { runs } = await planModule("script", { cmd: "s.sh" }, {}, { context: { sources: { src } } });
  const [, ...args] = runs[0]?.argv ?? [];
  const { stdout } = spawnSync("setsid", ["bash", ...args], { input: bytes, encoding: "utf8" });
  expect([stdout.endsWith("/s.sh"), existsSync(stdout)]).toEqual([true, false]);
});
