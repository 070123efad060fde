/** Every user mistake is reported with its location, its reason and a fix. The golden files are meant to be read. */
import { describe, expect, test } from "vitest";
import { mistakes } from "../support/beginners-mistakes.ts";
import { mistakeFiles, readMistakes, runMistake, type WrittenMistake } from "../support/mistakes.ts";

/** Mistakes for which only the playbook's author can know the fix. */
const withoutFix: ReadonlySet<string> = new Set([
  "a command that fails",
  "assert that fails",
  "a division by zero",
  "from_json of text that is none",
  "a filter with too many arguments",
  "with_dict over a list",
]);

/** Mistakes that only get a warning, because Ansible also runs them. */
const warnedOf = new Set([
  "--limit outside of the play",
  "--tags that match nothing",
  "hosts typo",
  "inv empty",
  "--start-at-task that is not there",
  "a group of the playbook that the inventory misses",
]);

async function checkedReport(mistake: WrittenMistake): Promise<string> {
  const { code, text } = await runMistake(mistake);
  const isWarned = warnedOf.has(mistake.name);
  expect(isWarned ? [0] : [1, 2, 4], mistake.name).toContain(code);
  expect(text, mistake.name).toMatch(isWarned ? /warning|^--\w+.*: no /m : /error\[|place:/);
  expect(text, mistake.name).not.toMatch(/error\[defect\]|^ +at .*:\d+:\d+\)$|s3cr/m);
  if (!isWarned && !withoutFix.has(mistake.name)) expect(text, mistake.name).toMatch(/fix:/);
  return `=== ${mistake.name} (exit code ${code})\n${text}`;
}

/** Covers the cases of error-messages.syntax-check.test.ts that only a run can detect. */
test("a run reports the mistakes that --syntax-check cannot detect", async () => {
  const texts: string[] = [];
  for (const [name, files, argv = ["localhost,", "site.yml", "--syntax-check"]] of mistakes) {
    const written = Object.entries(files).map(([file, text]) => ({ name: file, flags: [], text }));
    const checked = await runMistake({ name, argv, files: written });
    if (checked.code !== 0 || /Cannot validate/.test(checked.text) || name.endsWith("nothing uses")) continue;
    const run = [...argv.filter((word) => word !== "--syntax-check"), "-c", "local"];
    texts.push(await checkedReport({ name, argv: run, files: written }));
  }
  await expect(texts.join("\n")).toMatchFileSnapshot("../golden/mistakes/seen-in-a-run.txt");
});

test("it is not an error if --limit and --tags together select no task", async () => {
  const hosts = "[web]\na ansible_connection=local\n[db]\nb ansible_connection=local\n";
  const play = (group: string, tags: string): string =>
    `- hosts: ${group}\n  gather_facts: false\n  tasks: [{ping: ${tags}}]\n`;
  const files = [
    { name: "hosts.ini", flags: [], text: hosts },
    { name: "site.yml", flags: [], text: play("web", ", tags: x") + play("db", "") },
  ];
  const ran = await runMistake({
    name: "tags",
    argv: ["hosts.ini", "site.yml", "-l", "db", "-t", "x"],
    files,
  });
  expect(ran).toEqual({ code: 0, text: expect.not.stringContaining("error") });
});

describe.each(mistakeFiles)("mistakes in %s", (file) => {
  test("get helpful error messages", async () => {
    const texts: string[] = [];
    for (const mistake of readMistakes(file)) texts.push(await checkedReport(mistake));
    await expect(texts.join("\n")).toMatchFileSnapshot(`../golden/mistakes/${file}.txt`);
  });
});
