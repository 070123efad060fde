/** Tasks that run again after the underlying state has changed. */

import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { sectionPrologue, splitSections } from "../../../src/provisioning/host-scripts/output-sections.ts";
import {
  compileUnitQueries,
  parseUnitResults,
} from "../../../src/provisioning/host-scripts/queries/query-units.ts";
import { serviceUnitQuery } from "../../../src/provisioning/module-kit/service-plan.ts";
import { listPipPackagesSh } from "../../../src/provisioning/modules/language-packages/pip-list.ts";
import { createFakeHost } from "../../support/fake-host.ts";
import { failures, runPlaybookText } from "../../support/run-playbook.ts";
import { because } from "../../support/skip-reasons.ts";
import { planModule, scriptPrints } from "./run-module.ts";

const lacksPip = spawnSync("/usr/bin/python3", ["-c", "import pip"]).status !== 0;

test.skipIf(because(lacksPip ? "there is no pip" : undefined))(
  "a Python package counts as incompletely installed if a dependency is missing, considering versions, markers and extras",
  () => {
    const needs = {
      base: "gone; extra == 'more'",
      fits: "t-base>=1",
      ring: "t-ring",
      elsewhere: "gone; python_version < '3'",
      newer: "t-base>=2",
      above: "t-newer",
      marked: "gone; python_version >= '3'",
      extra: "t-base[more]",
      unreadable: "t-base >>> 1",
    };
    const host = createFakeHost({
      files: { "e/bin/activate": "" },
      programs: { "e/bin/pip": "", "e/bin/python": 'export PYTHONPATH=/opt; real python3 "$@"' },
    });
    for (const [name, need] of Object.entries(needs))
      host.put(`opt/t_${name}-1.dist-info/METADATA`, `Name: t-${name}\nVersion: 1\nRequires-Dist: ${need}\n`);
    const { stdout } = host.ask({ sh: listPipPackagesSh(), args: ["e", "", "", "."] });
    expect(stdout.match(/(?<=^incomplete t-).*/gm)).toEqual([
      "above",
      "extra",
      "marked",
      "newer",
      "unreadable",
    ]);
  },
);

test.each([
  ["enabled", "disabled", "disabled"],
  ["disabled", "enabled", "enabled"],
  ["disabled", "alias", "disabled"],
])(
  "a unit that systemd has cached as %s, and whose symlinks indicate %s, is reported as %s",
  (remembered, linked, wanted) => {
    const systemctl = `case $1 in show) printf '%s\\n' Id=a.service LoadState=loaded UnitFileState=${remembered};; *) echo ${linked};; esac`;
    const host = createFakeHost({ files: { "run/systemd/system/": "" }, programs: { systemctl } });
    const question = serviceUnitQuery("a", true);
    const { stdout } = host.ask({ sh: sectionPrologue("mark") + compileUnitQueries([question]) });
    expect(parseUnitResults(splitSections(Buffer.from(stdout), "mark"), [question])(question).enabled).toBe(
      wanted,
    );
  },
);

test("ufw reapplies an unchanged default policy so that edited files are loaded, and reports no change", async () => {
  const answers = scriptPrints("Status: active", 'DEFAULT_INPUT_POLICY="DROP"');
  const { commands, plan } = await planModule("ufw", { policy: "deny" }, answers);
  expect([commands, plan.unchanged]).toEqual([["ufw default deny incoming"], true]);
  expect((await planModule("ufw", { policy: "deny" }, answers, { check: true })).commands).toEqual([]);
  expect(
    (await planModule("ufw", { policy: "deny", logging: "full" }, answers)).plan.unchanged,
  ).toBeUndefined();
});

test("a shallow checkout fetches a tag that is added to its commit later, and deepens if depth is raised", async () => {
  const git = "git -c user.name=x -c user.email=x@x";
  const ran = await runPlaybookText({
    playbook: `- hosts: all
  gather_facts: false
  module_defaults:
    shell: {chdir: "{{ playbook_dir }}"}
    git: {repo: "file://{{ playbook_dir }}/up", dest: "{{ playbook_dir }}/down", version: main}
  tasks:
    - shell: git init -qb main up && for m in a b; do ${git} -C up commit -q --allow-empty -m $m; done
    - git: {depth: 1}
    - shell: ${git} -C up tag -m v1 v1
    - {git: {depth: 1}, register: it, failed_when: it.changed}
    - shell: git -C down describe
    - git: {depth: 2}
    - shell: git -C down rev-parse HEAD~1 --
`,
  });
  expect(failures(ran)).toEqual([]);
});
