import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { sectionPrologue, splitSections } from "../../../../src/provisioning/host-scripts/output-sections.ts";
import {
  compileUnitQueries,
  parseUnitResults,
  type UnitQuery,
} from "../../../../src/provisioning/host-scripts/queries/query-units.ts";
import { runScript, shells } from "../shells.ts";

/** Like the real systemctl, it shows no template unit and stops at the first one. */
const systemctlSh = `systemctl() { [ "$1" = show ] || { echo enabled; return; }; shift 2; gap=; for unit do
case $unit in *@.service) return 1;; esac
printf "\${gap}Id=%s\\nLoadState=loaded\\nActiveState=active\\n" "$unit"; gap='\\n'; done; }`;

test("a name that systemctl rejects does not hide the other units in the same query", () => {
  const questions = ["a.service", "getty@.service", "b.service"].map(
    (name): UnitQuery => ({ of: "unit", name }),
  );
  const script = compileUnitQueries(questions).replace("/run/systemd/system ]", "/ ]");
  const said = execFileSync("sh", ["-c", `${sectionPrologue("nonce")}${systemctlSh}\n${script}\nm end`]);
  const answerTo = parseUnitResults(splitSections(said, "nonce"), questions);
  expect(questions.map((question) => answerTo(question).active)).toEqual(["active", "inactive", "active"]);
  expect(answerTo({ of: "unit", name: "getty@.service" })).toMatchObject({
    exists: true,
    enabled: "enabled",
  });
});

test("all properties of a unit are parsed even if its ExecStart contains an empty line", () => {
  const command = "{ path=/bin/sh ; argv[]=/bin/sh -c true\n\nId=b.service ; pid=0 ; status=0/0 }";
  const shown = `NRestarts=2\nExecStart=${command}\nTasksMax=9\nId=a.service`;
  const question: UnitQuery = { of: "unit", name: "a" };
  const script = compileUnitQueries([question]).replace("/run/systemd/system ]", "/ ]");
  const systemctl = `systemctl() { [ "$*" != "show -- a" ] || echo '${shown}'; }`;
  const said = execFileSync("sh", ["-c", `${sectionPrologue("nonce")}${systemctl}\n${script}\nm end`]);
  expect(parseUnitResults(splitSections(said, "nonce"), [question])(question).properties).toEqual({
    NRestarts: "2",
    ExecStart: command,
    TasksMax: "9",
    Id: "a.service",
  });
});

test.each([
  ["in one call", ["on", "off"], ["enabled", "disabled"]],
  ["after a missing unit", ["off", "missing", "on"], ["disabled", "disabled", "enabled"]],
])("systemctl is-enabled results are matched to the right units %s", (_how, names, states) => {
  const questions = names.map((name): UnitQuery => ({ of: "unit", name, wantLinks: true }));
  // systemd 252 stops at a unit that does not exist.
  const systemctl = `systemctl() { verb=$1; shift 2; for unit do case $verb:$unit in
show:*) printf 'Id=%s.service\\nUnitFileState=disabled\\n\\n' "$unit";;
*:on) echo enabled;; *:off) echo disabled;; *) return 1;; esac; done; }`;
  const script = compileUnitQueries(questions).replace("/run/systemd/system ]", "/ ]");
  for (const { argv } of shells) {
    const { stdout } = runScript(argv, {
      script: `${sectionPrologue("nonce")}${systemctl}\n${script}\nm end`,
    });
    const answerTo = parseUnitResults(splitSections(stdout, "nonce"), questions);
    expect(questions.map((question) => answerTo(question).enabled)).toEqual(states);
  }
});
