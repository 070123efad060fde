/** Planning code that modules share: services, file attributes and contents, and commands. */

import { describe, expect, test } from "vitest";
import type { JsonObject } from "../../../src/base/data/json.ts";
import { needsShellExpansion, quoteWithExpansion } from "../../../src/base/text/host-expansion.ts";
import type { PathResult, UnitResult } from "../../../src/provisioning/host-scripts/query.ts";
import { asyncJobsDirectory, isJobId } from "../../../src/provisioning/module-kit/commands/async-job.ts";
import {
  checkModeCommandResult,
  checkModeUnsupportedResult,
  createsRemovesQueries,
  createsRemovesSkipReason,
  invalidCommandResult,
} from "../../../src/provisioning/module-kit/commands/run-guards.ts";
import { runTimes } from "../../../src/provisioning/module-kit/commands/run-times.ts";
import { modeForNewPath, wantedMode } from "../../../src/provisioning/module-kit/files/attributes.ts";
import {
  checkPathsQuery,
  untrustedPathError,
} from "../../../src/provisioning/module-kit/files/check-paths.ts";
import { copyDestinations, newDirectorySteps } from "../../../src/provisioning/module-kit/files/copy-file.ts";
import { registeredDiffs } from "../../../src/provisioning/module-kit/files/edit-file.ts";
import { resolveMode } from "../../../src/provisioning/module-kit/files/file-mode.ts";
import { decodeFile, encodeFile } from "../../../src/provisioning/module-kit/files/file-text.ts";
import {
  ancestorDirectories,
  hostPath,
  joinPath,
} from "../../../src/provisioning/module-kit/files/host-path.ts";
import { readNamedFiles } from "../../../src/provisioning/module-kit/files/named-files.ts";
import {
  destinationQuery,
  registersBlankDiff,
} from "../../../src/provisioning/module-kit/files/plan-file.ts";
import { failedPlan, errorWithAnsibleMsg as toldAs } from "../../../src/provisioning/module-kit/plan.ts";
import { bytesOf } from "../../../src/provisioning/module-kit/query-output.ts";
import {
  planService,
  type ServiceGoal,
  serviceResult,
  unitName,
} from "../../../src/provisioning/module-kit/service-plan.ts";
import { loadModule } from "../../../src/provisioning/modules/index.ts";
import { contextForCase } from "../modules/fake-query-results.ts";
import { checkedPathsIn, pathsIn, planModule, scriptsIn } from "../modules/run-module.ts";

type Goal = Partial<ServiceGoal>;
type Unit = Partial<UnitResult>;
const unitOf = (unit: Unit): UnitResult => ({
  manager: "systemd",
  exists: true,
  active: "inactive",
  enabled: "disabled",
  properties: {},
  ...unit,
});
const planOf = (goal: Goal, unit: Unit, moment = { check: false, round: 0 }) =>
  planService({ name: "web", ...goal }, unitOf(unit), moment);
function summarizePlan(...given: Parameters<typeof planOf>) {
  const { steps, fail, unchanged, again } = planOf(...given);
  return {
    runs: steps.map((step) => (step.do === "run" ? step.argv.join(" ") : step.do)),
    fail,
    unchanged,
    again,
  };
}

describe("a unit that needs a daemon-reload", () => {
  const reload = "systemctl daemon-reload";
  const start = "systemctl start web";
  test.each<[string, Goal, Unit, object]>([
    ["is reloaded before it is started", { state: "started" }, {}, { runs: [reload, start] }],
    [
      "is reloaded while running, without reporting a change",
      { state: "started" },
      { active: "active" },
      { runs: [reload], unchanged: true },
    ],
    [
      "is queried again if it is new",
      { state: "started" },
      { exists: false },
      { runs: [reload], unchanged: true, again: true },
    ],
    [
      "is queried again if it was masked",
      { state: "started" },
      { enabled: "masked" },
      { runs: [reload], unchanged: true, again: true },
    ],
    [
      "is reloaded by the user's systemd instance with --user",
      { flags: ["--user", "--no-block"] },
      {},
      { runs: ["systemctl --user daemon-reload"], unchanged: true },
    ],
  ])("%s", (_claim, goal, unit, told) => {
    expect(summarizePlan(goal, { ...unit, isUnread: true })).toEqual(told);
  });

  test.each([
    { check: true, round: 0 },
    { check: false, round: 1 },
  ])(
    "in check mode or on a task's second check of the host, the unit is assumed to exist and gets no daemon-reload (context: %j)",
    (moment) => {
      expect(summarizePlan({ state: "started" }, { exists: false, isUnread: true }, moment)).toEqual({
        runs: [start],
      });
    },
  );
});

describe("a service", () => {
  const file = "/opt/web/web.service";
  const masked = { runs: [], fail: 'unit "web" is masked (masked: false would unmask it)' };
  const missing = { runs: [], fail: 'there is no unit "web" on the host' };
  test.each<[string, Goal, Unit, object]>([
    [
      "is enabled by the path of its file, and started by its name",
      { name: file, enabled: true, state: "started" },
      { exists: false },
      { runs: [`systemctl enable ${file}`, "systemctl start web.service"] },
    ],
    [
      "given as a unit file path fails without systemd",
      { name: file, state: "started" },
      { exists: false, manager: "sysvinit" },
      { runs: [], fail: `there is no init script "${file}" on the host` },
    ],
    [
      "that is running counts as started even if masked",
      { state: "started" },
      { enabled: "masked", active: "active" },
      { runs: [] },
    ],
    ["that is missing cannot be started", { state: "started" }, { exists: false }, missing],
    [
      "that is missing still cannot be started with masked: false",
      { state: "started", masked: false },
      { exists: false },
      missing,
    ],
    ["that is missing is accepted if the task gives only its name", {}, { exists: false }, { runs: [] }],
    [
      "that is masked and has no unit file can be unmasked",
      { state: "stopped", masked: false },
      { exists: false, enabled: "masked" },
      { runs: ["systemctl unmask web"] },
    ],
    ["that is masked cannot be started", { state: "started" }, { enabled: "masked" }, masked],
    ["that is masked cannot be enabled", { enabled: true }, { enabled: "masked" }, masked],
    [
      "that is masked counts as stopped and disabled",
      { state: "stopped", enabled: false },
      { enabled: "masked" },
      { runs: [] },
    ],
    [
      "that is masked and has no unit file cannot be stopped",
      { state: "stopped" },
      { exists: false, enabled: "masked" },
      missing,
    ],
    [
      "is stopped with the given systemctl flags",
      { state: "stopped", flags: ["--user", "--force"] },
      { active: "active" },
      { runs: ["systemctl --user --force stop web"] },
    ],
    [
      "that is starting is stopped",
      { state: "stopped" },
      { active: "activating" },
      { runs: ["systemctl stop web"] },
    ],
    [
      "that is stopping is waited for",
      { state: "stopped" },
      { active: "deactivating" },
      { runs: ["systemctl stop web"] },
    ],
    ["that is reloading counts as running", { state: "started" }, { active: "reloading" }, { runs: [] }],
    ["that is static counts as enabled", { enabled: true }, { enabled: "static" }, { runs: [] }],
    ["that is an alias counts as enabled", { enabled: true }, { enabled: "alias" }, { runs: [] }],
    [
      "that is enabled until the next boot is enabled permanently",
      { enabled: true },
      { enabled: "enabled", properties: { UnitFileState: "enabled-runtime" } },
      { runs: ["systemctl enable web"] },
    ],
    [
      "with an init script gets its runlevels and arguments",
      { enabled: true, state: "reloaded", runlevels: ["2", "3"], arguments: " -a  bc\td" },
      { manager: "sysvinit" },
      { runs: ["update-rc.d web defaults", "update-rc.d web enable 2 3", "service web start -a bc d"] },
    ],
    [
      "with an init script is disabled in the given runlevels",
      { enabled: false, runlevels: ["2"] },
      { manager: "sysvinit", enabled: "enabled" },
      { runs: ["update-rc.d web disable 2"] },
    ],
    [
      "that is missing may be masked",
      { state: "stopped", masked: true },
      { exists: false },
      { runs: ["systemctl mask web"] },
    ],
    [
      "is unmasked, then enabled, then started",
      { state: "started", enabled: true, masked: false },
      { enabled: "masked" },
      { runs: ["systemctl unmask web", "systemctl enable web", "systemctl start web"] },
    ],
    [
      "that is indirect is enabled",
      { enabled: true },
      { enabled: "indirect" },
      { runs: ["systemctl enable web"] },
    ],
    [
      "that has failed is started for a restart",
      { state: "restarted" },
      { active: "failed" },
      { runs: ["systemctl start web"] },
    ],
    [
      "that is running is reloaded",
      { state: "reloaded" },
      { active: "active" },
      { runs: ["systemctl reload web"] },
    ],
    ["that is masked is accepted if the task gives only its name", {}, { enabled: "masked" }, { runs: [] }],
    [
      "that is static is disabled each time",
      { enabled: false },
      { enabled: "static" },
      { runs: ["systemctl disable web"] },
    ],
    [
      "is enabled each time by its path",
      { name: "/opt/web.service", enabled: true },
      { enabled: "enabled" },
      { runs: ["systemctl enable /opt/web.service"] },
    ],
    ["that is an alias is not disabled", { enabled: false }, { enabled: "alias" }, { runs: [] }],
    [
      "is restarted in one step",
      { state: "restarted" },
      { active: "active" },
      { runs: ["systemctl restart web"] },
    ],
    [
      "is restarted by systemd without sleeping, so that dependent units restart too",
      { state: "restarted", sleep: 3 },
      { active: "active" },
      { runs: ["systemctl restart web"] },
    ],
  ])("%s", (_claim, goal, unit, told) => {
    expect(summarizePlan(goal, unit)).toEqual(told);
  });

  test.each<[Goal, Unit, string[]]>([
    [{ state: "started" }, {}, ["state: stopped\n", "state: started\n"]],
    [{ state: "stopped" }, { active: "active" }, ["state: started\n", "state: stopped\n"]],
    [{ enabled: true }, {}, ["enabled: false\n", "enabled: true\n"]],
    [{ masked: true }, {}, ["masked: false\n", "masked: true\n"]],
    [{ state: "stopped", enabled: false, masked: false }, {}, []],
  ])("the diff shows only the requested properties that differ (requested: %j)", (goal, unit, sides) => {
    expect(planOf(goal, unit).diffs.flatMap(({ before, after }) => [before, after])).toEqual(sides);
  });

  test("a missing service fails with a hint and registers Ansible's message", () => {
    expect(planOf({ enabled: true }, { exists: false })).toMatchObject({
      fix: 'install the package that provides "web" before this task, or correct the name',
      registers: { msg: "Could not find the requested service web: host" },
    });
  });

  test("a restart that needs a daemon-reload still shows a state diff, and is marked as unsafe to retry", () => {
    expect(planOf({ state: "restarted" }, { isUnread: true })).toMatchObject({
      diffs: [{ path: "web", before: "state: stopped\n", after: "state: restarted\n" }],
      leavesNoTrace: true,
    });
  });

  test("a unit's name is reduced to the file name only if it is an absolute path to a unit file", () => {
    const units = "service socket timer target path mount automount slice"
      .split(" ")
      .map((kind) => `a.${kind}`);
    expect(units.flatMap((unit) => [`/${unit}`, `/x/y/${unit}`].map(unitName))).toEqual(
      units.flatMap((unit) => [unit, unit]),
    );
    const others = ["x/a.service", "/x/a.service.d", "/x/aservice"];
    expect(others.map(unitName)).toEqual(others);
  });

  test("restarts and reloads are marked as unsafe to retry after a lost connection", () => {
    const states = ["started", "stopped", "restarted", "reloaded"] as const;
    expect(states.filter((state) => planOf({ state }, { active: "active" }).leavesNoTrace)).toEqual([
      "restarted",
      "reloaded",
    ]);
  });

  test.each<[Goal, Unit, object]>([
    [{}, { active: "active", properties: { Id: "web" } }, { status: { Id: "web" } }],
    [{}, {}, { status: {} }],
    [{ state: "restarted", enabled: true }, {}, { state: "started", enabled: true, status: {} }],
    [{ state: "stopped" }, { active: "active", manager: "sysvinit" }, { state: "stopped" }],
  ])("the result has a state only if the task sets one (arguments: %j)", (goal, unit, result) => {
    expect(serviceResult({ name: "web", ...goal }, unitOf(unit))).toEqual({ name: "web", ...result });
  });
});

describe("symbolic modes", () => {
  const letters = (clauses: string) => ({ kind: "symbolic", clauses }) as const;

  test("a clause without u, g, o or a honors the umask, as in chmod", () => {
    expect(resolveMode(letters("+w"), { bits: 0o444, isDirectory: false })).toBe(0o644);
  });

  test("preserve keeps the existing bits", () => {
    expect(resolveMode({ kind: "preserve" }, { bits: 0o640, isDirectory: false })).toBe(0o640);
  });

  test("X adds no execute bit to a new file", () =>
    expect(wantedMode(letters("a=rX"), undefined)).toBe("0444"));

  test("a mode that does not depend on the umask is converted to octal", () => {
    expect([modeForNewPath(letters("go+rw")), modeForNewPath(letters("g+w"))]).toEqual(["0666", "=rw,g+w"]);
  });

  test.each<[string, JsonObject, JsonObject, string[]]>([
    ["an executable keeps setuid if its owner does not change", { mode: "u+x" }, { mode: "4755" }, []],
    [
      "an executable does not get setuid back after chown",
      { mode: "u+x", owner: "ann" },
      { mode: "4755" },
      ["chown ann -- /x", "chmod 0755 -- /x"],
    ],
    [
      "setuid that the task specifies is set again after chown",
      { mode: "4755", owner: "ann" },
      { mode: "4755" },
      ["chown ann -- /x", "chmod 4755 -- /x"],
    ],
    [
      "a directory keeps setgid after chown",
      { mode: "g+w", owner: "ann" },
      { type: "directory", mode: "2755" },
      ["chown ann -- /x", "chmod 02775 -- /x"],
    ],
    [
      "X sets the execute bits on a directory",
      { mode: "a+X" },
      { type: "directory", mode: "644" },
      ["chmod 00755 -- /x"],
    ],
    ["X leaves a non-executable file unchanged", { mode: "a+X" }, { mode: "644" }, []],
  ])("%s", async (_claim, args, stat, commands) => {
    expect((await planModule("file", { path: "/x", ...args }, { "path /x": stat })).commands).toEqual(
      commands,
    );
  });
});

describe("a task that writes a file", () => {
  const copy = (args: JsonObject, there?: JsonObject) =>
    planModule("copy", { content: "new", dest: "/x", ...args }, there && { "path /x": there });

  test.each([
    ["visudo -cf %s", "visudo -cf %s"],
    ["check --file=%s ''", "check --file=%s ''"],
    ["check 100%% %s", "check 100'%' %s"],
    ["~/check %s", "~/'check' %s"],
    ["sh -c 'test -s $0' %s", "sh -c 'test -s $0' %s"],
  ])("splits the validate command %s into words", async (validate, line) => {
    expect((await copy({ validate })).plan.steps).toMatchObject([{ validate: line }]);
  });

  test.each<[string, JsonObject, string]>([
    ["applies a symbolic mode to the mode of the old file", { mode: "600" }, "0640"],
    ["does not inherit the mode of a symlink that it replaces", { type: "link", mode: "777" }, "=rw,g+r"],
  ])("%s", async (_claim, there, mode) => {
    expect((await copy({ mode: "g+r" }, there)).plan.steps).toMatchObject([{ mode }]);
  });

  test("shows no diff if the old content is unknown", async () => {
    expect((await copy({}, { sha256: "other" })).plan.diffs).toEqual([]);
  });

  test("registers the path of its backup", async () => {
    const { result } = await copy({ backup: true }, { content: "old" });
    expect(result({ ends: { backupPath: "/x.1~" } })).toMatchObject({ backup_file: "/x.1~" });
  });

  test.each([
    ["copy", { content: "new\n" }],
    ["replace", { regexp: "old", replace: "new" }],
  ])("honors backup and unsafe_writes in %s", async (name, args) => {
    const given = { ...args, dest: "/x", backup: true, unsafe_writes: true, owner: "ann" };
    const { plan, commands, result } = await planModule(name, given, {
      "path /x": { content: "old\n", inode: 7 },
    });
    expect(plan.steps[0]).toMatchObject({
      do: "write",
      backup: true,
      intoOld: true,
      owner: "ann",
      replaces: { inode: 7 },
    });
    expect(commands).toEqual(["chown ann -- /x"]);
    expect(result({ ends: { backupPath: "/x.1~" } })).toMatchObject({ backup_file: "/x.1~" });
  });

  test("makes no backup and no in-place write by default, and creates a missing file even with force: false", async () => {
    expect((await copy({ force: false })).plan.steps).toMatchObject([{ backup: false, intoOld: false }]);
  });

  test("fails if the validate command has an unclosed quote", async () => {
    expect((await copy({ validate: "check '%s" })).plan).toMatchObject({
      fail: "cannot read validate: a ' is never closed",
      fix: expect.stringContaining("close the quote"),
    });
  });

  test.each([
    [true, ["stat", "hash", "link", "content"]],
    [false, ["stat", "hash", "link"]],
  ])(
    "the destination's content is queried only in diff mode (diff mode: %s, queried: %j)",
    async (diff, want) => {
      const { questions } = await planModule(
        "copy",
        { content: "a", dest: "/x", follow: diff },
        {},
        { context: { diff } },
      );
      expect(questions).toEqual([{ of: "path", path: "/x", want, follow: diff, longest: 2 ** 26 }]);
      expect(destinationQuery("/x", 2 ** 27, { diff })).toMatchObject({ want, longest: 2 ** 27 });
    },
  );

  const copied = (args: JsonObject, there = {}) =>
    planModule("copy", { src: "f", ...args }, there, { sources: { src: "" } });

  test.each<[JsonObject, string[], string[]]>([
    [{ dest: "/a/b/" }, [], ["mkdir -p -- /a/b/"]],
    [{ dest: "/a/b", owner: "ann" }, [], []],
    [{ dest: "/a/b/", owner: "ann" }, ["/a", "/a/b"], ["mkdir -p -- /a/b", "chown ann -- /a /a/b"]],
    [{ dest: "/a/b/", group: "ops" }, ["/a", "/a/b"], ["mkdir -p -- /a/b", "chgrp ops -- /a /a/b"]],
    [
      { dest: "/a/b/", directory_mode: "750", mode: "600" },
      ["/a", "/a/b"],
      ["mkdir -p -- /a/b", "chmod 00750 -- /a /a/b"],
    ],
  ])(
    "copy creates the parent directories of a dest that ends in a slash (arguments: %j, queried: %j, commands: %j)",
    async (args, folders, wanted) => {
      const { questions, commands } = await copied(args);
      expect(
        pathsIn(questions)
          .slice(3)
          .map(({ path }) => path),
      ).toEqual(folders);
      expect(commands).toEqual(wanted);
    },
  );

  test("gives a description to each command that creates and sets up the parent directories", () => {
    const whys = newDirectorySteps(["/a", "/a/b"], {
      owner: "ann",
      group: "ops",
      mode: { kind: "octal", bits: 0o700 },
    }).map(({ why }) => why);
    expect(whys).toEqual([
      "create the directory /a/b",
      "set the owner of /a/b",
      "set the group of /a/b",
      "set the mode of /a/b",
    ]);
  });

  test("considers both dest and a file inside dest as the destination, with ~ expanded", () => {
    expect(copyDestinations({ dest: "~/d", fileName: "f" }, contextForCase({ claim: "", args: {} }))).toEqual(
      ["/root/d", "/root/d/f"],
    );
  });

  test("registers the new size, even if it is 0, and the digests of the content", async () => {
    expect((await copied({ dest: "/x" }, { "path /x": { content: "old", size: 3 } })).result()).toMatchObject(
      {
        dest: "/x",
        state: "file",
        size: 0,
        checksum: "da39a3ee5e6b4b0d3255bfef95601890afd80709",
        md5sum: "d41d8cd98f00b204e9800998ecf8427e",
      },
    );
  });

  test("registers the file's size and mode after an edit by ini_file", async () => {
    const { result } = await planModule(
      "ini_file",
      { path: "/x", section: "s", option: "o", value: "v" },
      { "path /x": { content: "" } },
    );
    expect(result({ afterwards: { "path /x": { size: 11, mode: "600" } } })).toMatchObject({
      path: "/x",
      size: 11,
      mode: "0600",
    });
  });

  test("registers lineinfile's own result fields and the backup path", async () => {
    const { result } = await planModule(
      "lineinfile",
      { path: "/x", line: "a", state: "absent" },
      { "path /x": { content: "a\na\n" } },
    );
    expect(result({ ends: { backupPath: "/x.1~" } })).toEqual({
      backup: "/x.1~",
      found: 2,
      path: "/x",
      dest: "/x",
      owner: "root",
      group: "root",
      uid: 0,
      gid: 0,
      mode: "0644",
      size: 0,
      msg: "2 line(s) removed",
    });
  });

  test("reads the file as Latin-1 if replace is given that encoding", async () => {
    const { plan } = await planModule(
      "replace",
      { path: "/x", regexp: "Ã©", replace: "é", encoding: "latin-1" },
      { "path /x": { content: "é" } },
    );
    expect(plan.steps).toMatchObject([{ from: { bytes: Buffer.of(0xe9) } }]);
    expect(await loadModule("replace")).toMatchObject({
      name: "replace",
      summary: expect.stringMatching(/^Replaces /),
      hasOneDiff: true,
    });
  });

  test.each(["dest", "destfile", "name"])("accepts %s as an alias of path in lineinfile", async (name) => {
    expect(
      (await planModule("lineinfile", { [name]: "/x", line: "a" }, { "path /x": { content: "" } })).whys,
    ).toEqual(["write /x"]);
  });

  test.each(["+", "+i!", "!+i", "+-i"])("rejects the invalid attributes %s", async (attr) => {
    expect((await copy({ attr })).plan.fail).toBe(
      `attributes must use chattr syntax, such as +i, -i or =e, not "${attr}"`,
    );
  });

  test("shows the chattr flags before and after in the diff, sorted and including uppercase flags", async () => {
    const there = { "path /x": { content: "new" }, "script 0": { stdout: "--i-e-\n" } };
    const { plan } = await planModule(
      "lineinfile",
      { path: "/x", line: "a", state: "absent", attr: "+Aa" },
      there,
    );
    expect(plan).toMatchObject({
      diffs: [{ path: "/x", before: "attributes: ei\n", after: "attributes: Aaei\n" }],
      unchanged: false,
    });
  });

  test("fails in lineinfile if the path is a directory, and registers Ansible's message", async () => {
    const { plan } = await planModule(
      "lineinfile",
      { path: "/x", line: "a" },
      { "path /x": { type: "directory" } },
    );
    expect([plan.fail, plan.registers]).toEqual([
      '"/x" is not a file but a directory',
      { rc: 256, msg: "Path /x is a directory !" },
    ]);
  });

  test.each([
    [{ contentTooLarge: true }, '"/x" is too large to be edited'],
    [{ denied: true }, '"/x" is not readable by this user: become: true may help'],
    [{ denied: true, distrust: "his link" }, "his link"],
  ])("refuses to edit the file if the host reports %j", async (said, fail) => {
    const module = await loadModule("lineinfile");
    if (module.kind !== "host") throw new Error("lineinfile asks no host");
    const args: unknown = module.args.parse({ path: "/x", line: "a" });
    const context = contextForCase({ claim: "", args: {} });
    const value = { stat: { exists: true, type: "file" }, ...said } as PathResult;
    expect(module.plan(args, module.read([{ of: "path", value }], args, context), context)).toMatchObject({
      steps: [],
      fail,
    });
  });

  test.each([
    [true, false, false, true, true],
    [true, false, true, false, true],
    [true, false, true, true, false],
    [true, true, false, false, false],
    [false, false, false, false, false],
  ])(
    "a successful task that shows no diff registers a blank one (register: %s, failed: %s, diff mode: %s, changed: %s, blank diff: %s)",
    (registers, failed, diff, changed, isBlank) => {
      const context = { ...contextForCase({ claim: "", args: {} }), registers, diff };
      expect(registersBlankDiff({ changed, failed, steps: [] }, context)).toBe(isBlank);
    },
  );

  test("can register blank diffs for the file's content and attributes", () => {
    expect(registeredDiffs("/x")).toEqual([
      { before: "", after: "", before_header: "/x (content)", after_header: "/x (content)" },
      { before_header: "/x (file attributes)", after_header: "/x (file attributes)" },
    ]);
  });

  test("never replaces a directory", async () => {
    const { plan } = await planModule(
      "assemble",
      { src: "/parts", dest: "/x" },
      { "path /x": { type: "directory" } },
    );
    expect(plan.fail).toBe('"/x" is a directory');
  });

  test('accepts a file named "of", which is also the name of an internal field', async () => {
    expect((await copy({ dest: "of", attributes: "+i" })).whys).toEqual([
      "write of",
      "set the attributes of of",
    ]);
  });

  test("sets no chattr flags if it fails, or if it must query the host again before writing", async () => {
    const failed = await copy({ attributes: "+i" }, { type: "directory" });
    const early = await planModule("get_url", { url: "https://files.test/x", dest: "/x", attributes: "+i" });
    expect([failed.whys, early.whys]).toEqual([[], []]);
  });
});

describe("a command", () => {
  test.each([
    [0, []],
    [1, ["run make"]],
  ])(
    "a command with a glob in creates runs only if the glob matches nothing (exit code of the check: %i)",
    async (code, whys) => {
      const ran = await planModule(
        "command",
        { cmd: "make all", creates: "*.o", chdir: "/src" },
        { "script 0": { code } },
      );
      expect(scriptsIn(ran.questions).map(({ args }) => args)).toEqual([["/src/*.o"]]);
      expect(ran.whys).toEqual(whys);
    },
  );

  test.each([
    [false, "Did"],
    [true, "Would"],
  ])(
    "a command that is skipped because its creates path exists reports the reason (check mode: %s)",
    async (check, verb) => {
      const { result } = await planModule(
        "command",
        { cmd: "make", creates: "/x" },
        { "path /x": {} },
        { check },
      );
      expect(result()).toMatchObject({
        rc: 0,
        stdout: "skipped, since /x exists",
        start: null,
        end: null,
        delta: null,
        msg: `${verb} not run command since '/x' exists`,
      });
    },
  );

  test.each([
    [true, "yes\n"],
    [false, "yes"],
  ])(
    "stdin gets a final newline only if stdin_add_newline is true (here: %s)",
    async (stdin_add_newline, read) => {
      const { plan } = await planModule("command", { cmd: "cat", stdin: "yes", stdin_add_newline });
      expect(plan.steps).toMatchObject([{ stdin: bytesOf(read) }]);
    },
  );

  test.each<[JsonObject, string]>([
    [{ argv: ["ls", "-l"] }, "ls -l"],
    [{ cmd: "", argv: ["ls"] }, "ls"],
    [{ cmd: "ls", argv: [] }, "ls"],
  ])("the command can come from either cmd or argv: %j", async (args, command) => {
    expect((await planModule("command", args)).commands).toEqual([command]);
  });

  test("registers its exit code, and its times from the host's clock or else the controller's", async () => {
    const { result } = await planModule("command", { cmd: "make" });
    expect(result({ ends: { code: 2, elapsedMs: 1250 } })).toMatchObject({ rc: 2, delta: "0:00:01.250000" });
    const clock = { start: "2026-01-02 03:04:05.000000", end: "2026-01-02 03:04:07.000000" };
    expect(result({ ends: { clock } })).toMatchObject({ ...clock, delta: "0:00:02.000000" });
    expect(runTimes({ ...clock, end: "" })).toEqual({});
    expect(runTimes({ ...clock, start: `date: ${clock.start}` })).toEqual({});
  });

  test("expands a tilde only at the start of a word, and does not expand positional parameters", () => {
    expect(["~/a", "a~"].map(needsShellExpansion)).toEqual([true, false]);
    expect(quoteWithExpansion("a$1")).toBe("'a''$1'");
  });

  test.each([
    [{}, "out", "err"],
    [{ strip_empty_ends: false }, "out\n\n", "err\r\n"],
  ])(
    "trailing line breaks are stripped unless strip_empty_ends is false (arguments: %j, stdout: %j, stderr: %j)",
    async (args, stdout, stderr) => {
      const { result } = await planModule("command", { cmd: "make", ...args });
      expect(result({ printed: "out\n\n", ends: { stderr: bytesOf("err\r\n") } })).toMatchObject({
        stdout,
        stderr,
      });
    },
  );

  test.each([
    ["out/a", "~/src", { of: "path", path: "/root/src/out/a", want: ["stat"] }],
    ["~/a", "/src", { of: "path", path: "/root/a", want: ["stat"] }],
    ["a?", "/src", { of: "script", args: ["/src/a?"] }],
    ["a", "/src[12]", { of: "path", path: "/src[12]/a" }],
  ])(
    "a relative removes path is resolved against chdir (removes: %s, chdir: %s)",
    (removes, chdir, question) => {
      expect(
        createsRemovesQueries({ removes, chdir }, contextForCase({ claim: "", args: {} })),
      ).toMatchObject({
        creates: undefined,
        removes: question,
      });
    },
  );

  test("registers placeholder results for check mode and invalid arguments, and predicts a change only with creates or removes", () => {
    const silent = { stdout: "", stdout_lines: [], stderr: "", stderr_lines: [] };
    const said = {
      ...silent,
      start: null,
      end: null,
      delta: null,
      rc: 0,
      msg: "Command would have run if not in check mode",
    };
    expect([{}, { creates: "/a" }, { removes: "/a" }].map(checkModeCommandResult)).toEqual([
      { ...said, changed: false, skipped: true },
      { ...said, changed: true },
      { ...said, changed: true },
    ]);
    expect(invalidCommandResult).toEqual({ ...silent, cmd: null, rc: 256 });
    expect(checkModeUnsupportedResult).toEqual({
      changed: false,
      skipped: true,
      msg: "Check mode is not supported for this task.",
    });
  });

  test("is skipped if its removes path is missing, even if its creates path is missing too", () => {
    const gone = { stat: { exists: false } } as const;
    expect(
      createsRemovesSkipReason({ creates: gone, removes: gone }, { creates: "/a", removes: "/b" })?.said,
    ).toBe("skipped, since /b does not exist");
  });

  test("expands ~user, and keeps empty words and the shell's prompt variables literal", () => {
    expect(["~a.b-c/d", "", "$PS4$10"].map(quoteWithExpansion)).toEqual(["~a.b-c/'d'", "''", "'$PS4''$10'"]);
  });

  test("registers times to the microsecond, with zeros if the host reports no fraction", () => {
    expect(runTimes({ start: "2026-01-02 03:04:05.%N", end: "2026-01-02 03:04:05.123456789" })).toEqual({
      start: "2026-01-02 03:04:05.000000",
      end: "2026-01-02 03:04:05.123456",
      delta: "0:00:00.123456",
    });
  });

  test("is skipped if its removes path is missing", () => {
    expect(
      createsRemovesSkipReason(
        { creates: undefined, removes: { stat: { exists: false } } },
        { removes: "/x" },
      ),
    ).toEqual({
      ofScript: "/x does not exist, matching removes option",
      said: "skipped, since /x does not exist",
      since: "since '/x' does not exist",
    });
  });

  test("an async job uses ansible_async_dir or ~/.ansible_async, and needs a valid job ID", () => {
    const folders = ["/jobs", undefined].map((given) =>
      asyncJobsDirectory((name) => (name === "ansible_async_dir" ? given : "other")),
    );
    expect(folders).toEqual(["/jobs", "~/.ansible_async"]);
    expect(["a-b_c", "j".repeat(100), "j".repeat(101), "", "a b"].map(isJobId)).toEqual([
      true,
      true,
      false,
      false,
      false,
    ]);
  });

  test("an async job cannot have an ID that escapes the job directory", () => {
    expect(["j1.2", "j1.", "..", ".j1", "a/b"].filter(isJobId)).toEqual(["j1.2", "j1."]);
  });
});

test("a module throws if it asked the host about a group and receives a result about a user", async () => {
  const module = await loadModule("group");
  if (module.kind !== "host") throw new Error("group asks no host");
  const args = { name: "ops" };
  expect(() =>
    module.read([{ of: "user", value: { exists: true } }], args, contextForCase({ claim: "", args })),
  ).toThrow('received a "user" result for a "group" query');
});

test("a module's failure keeps its suggested fix and registered values, and an explicit msg takes precedence", () => {
  const none = { steps: [], diffs: [] };
  expect([
    failedPlan("a", "b"),
    failedPlan(toldAs("a", "m", { fix: "b", registers: { rc: 1, msg: "x" } })),
  ]).toEqual([
    { ...none, fail: "a", fix: "b" },
    { ...none, fail: "a", fix: "b", registers: { rc: 1, msg: "m" } },
  ]);
});

test("the symlink check is told how each path is used, and only exit code 93 marks a path as untrusted", () => {
  const { sh } = checkPathsQuery({ files: ["/f"], read: ["/r", undefined], used: ["/u"] }) ?? {};
  expect(checkedPathsIn(sh)).toEqual(["file /f", "read /r", "use /u"]);
  expect(checkPathsQuery({ files: [undefined], used: [""] })).toBeUndefined();
  const ends = [93, 1, 0].map((code) => ({ code, stdout: bytesOf("out"), stderr: bytesOf("his link\n") }));
  expect(ends.map(untrustedPathError)).toEqual(["his link", undefined, undefined]);
});

describe("a host path", () => {
  test.each([
    [["", "a", "", "b"], "a/b"],
    [["/a/", "/./b/", "./c"], "/a/b/c"],
    [["./a", "."], "a"],
    [["/", "."], "/"],
    [["/", ".hidden"], "/.hidden"],
    [["a", "..", "b."], "a/../b."],
    [["..", "a/"], "../a/"],
    [["./\n", "."], "\n"],
    [["./"], "./"],
    [[""], "."],
  ])("the parts %j are joined into the path %j", (parts, path) => expect(joinPath(...parts)).toBe(path));

  test("a path's parent directories are listed outermost first", () => {
    expect(["/a/b/c", "a/b", "a", "/"].map(ancestorDirectories)).toEqual([["/a", "/a/b"], ["a"], [], []]);
  });

  test("a path is expanded if it starts with a tilde or contains a variable", () => {
    const context = contextForCase({ claim: "", args: {}, facts: { home: "/home/ann" } });
    const paths = ["~/a", "/$a", `/$\{B}`, "/$_", "/a~", "/$1", "/$"];
    expect(paths.filter((path) => hostPath(path, { ...context, expand: () => "" }) === "")).toEqual(
      paths.slice(0, 4),
    );
    expect(hostPath("~/a", context)).toBe("/home/ann/a");
  });
});

describe("text encoding", () => {
  test("bytes that are not valid UTF-8 survive a round trip", () => {
    expect([...bytesOf(decodeFile(Uint8Array.of(0x61, 0xff)))]).toEqual([0x61, 0xff]);
  });

  test("a file list may have non-ASCII names and sizes padded by wc", () => {
    expect(readNamedFiles(bytesOf("é\0      2\nab"))).toEqual([{ name: "é", bytes: bytesOf("ab") }]);
  });

  test("a file is UTF-8 unless Latin-1 is requested", () => {
    expect(decodeFile(bytesOf("é"))).toBe("é");
    const encoded = [encodeFile("é"), encodeFile("aÿ", true), encodeFile("aĀ", true)];
    expect(encoded.map((bytes) => bytes && [...bytes])).toEqual([[0xc3, 0xa9], [0x61, 0xff], undefined]);
  });

  test.each([
    ["name", "a list of files was cut off"],
    ["name\x003", "a list of files was cut off"],
    ["name\0many\nabc", "the host listed a file without its size"],
    ["name\0-1\nabc", "the host listed a file without its size"],
  ])("%j is rejected as a malformed file list", (said, why) => {
    expect(() => readNamedFiles(bytesOf(said))).toThrow(why);
  });
});
