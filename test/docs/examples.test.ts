/** Checks the manual's examples with the product's own parsers. No example is executed. */
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { parse } from "yaml";
import { errorCodes } from "../../src/base/errors/error-codes.ts";
import { buildsIn, withImages } from "../../src/cluster/images/app-file-builds.ts";
import { appsIn, readAppFile } from "../../src/cluster/operations/apps/app-file.ts";
import { labelProblems } from "../../src/scheduler/haproxy-bridge/label-problems.ts";
import { parseJob } from "../../src/scheduler/marathon/jobs/model/parse-job.ts";
import { portsOf } from "../../src/scheduler/marathon/model/app.ts";
import { applyUpdate, ignoredPortWarnings } from "../../src/scheduler/marathon/model/app-update.ts";
import { parseGroupUpdate } from "../../src/scheduler/marathon/model/group.ts";
import { parseAppUpdate } from "../../src/scheduler/marathon/model/parse/parse-app.ts";
import { appViolations } from "../../src/scheduler/marathon/model/validate/validate-app.ts";
import { type CodeBlock, codeBlocks, pages, proseOf, readPage } from "../support/markdown.ts";
import { packageRoot } from "../support/provision.ts";
import { runInProcess } from "../support/run-in-process.ts";

const manual = pages.filter((page) => !/^(src|test)\//.test(page));
const root = mkdtempSync(join(tmpdir(), "provision-docs-"));
afterAll(() => rmSync(root, { recursive: true }));

function examples(language: string, pattern: RegExp): [string, CodeBlock][] {
  const found = manual
    .flatMap(codeBlocks)
    .filter((block) => block.language === language && pattern.test(block.text));
  if (found.length === 0) throw new Error(`no ${language} example matches ${pattern}`);
  return found.map((block) => [`${block.page}:${block.line}`, block]);
}

async function syntaxCheck(files: Record<string, string>) {
  const directory = mkdtempSync(join(root, "example-"));
  const inventory = "[mesos_masters]\nmaster1 zoo_id=1\n[mesos_agents]\nagent1\n";
  for (const [name, text] of Object.entries({ "inventory.ini": inventory, ...files })) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  const { code, errors } = await runInProcess(directory, ["inventory.ini", "--syntax-check"], { HOME: root });
  return { code, errors };
}

const valid = { code: 0, errors: "" };

test.each(examples("yaml", /^run:/m))("the job file at %s is valid", (_, { text }) => {
  const warnings: string[] = [];
  parseJob(parse(text), { now: Date.now(), warnings });
  expect(warnings).toEqual([]);
});

test.each(examples("yaml", /^id:(?!.*^run:)/ms))("the app file at %s is valid", (_, { text }) => {
  const warnings: string[] = [];
  const definitions = readAppFile(text, "app.yml", { DB_PASSWORD: "example" }, (warning) =>
    warnings.push(warning),
  ).map((one) => {
    const images = new Map(buildsIn(one, root).map(({ appId }) => [appId, { reference: "built" }]));
    return { ...one, json: withImages(one, images) };
  });
  for (const { kind, json } of definitions) if (kind === "group") parseGroupUpdate(json, warnings);
  for (const { id, json } of definitions.flatMap(appsIn)) {
    const update = parseAppUpdate(json, warnings);
    const app = applyUpdate(id, undefined, update);
    expect(appViolations(app)).toEqual([]);
    warnings.push(
      ...ignoredPortWarnings(update, app, ""),
      ...labelProblems({ labels: app.labels, ports: portsOf(app) }),
    );
  }
  expect(warnings).toEqual([]);
});

test.each(examples("ini", /^\[mesos_masters\]/m))("the inventory at %s is valid", async (_, { text }) => {
  expect(await syntaxCheck({ "inventory.ini": text })).toEqual(valid);
});

test.each(examples("yaml", /^# (group|host)_vars\/\S+\n/))(
  "the variables at %s are valid",
  async (_, { file = "", text }) => {
    expect(await syntaxCheck({ [file]: text })).toEqual(valid);
  },
);

const play = /^- hosts:|^- .*\n(?: .*\n)*? {2}hosts:/m;

test.each(examples("yaml", play))("the playbook at %s is valid", async (_, { text }) => {
  expect(await syntaxCheck({ "site.yml": text })).toEqual(valid);
});

/** The arguments of each `provision` command in shell blocks and inline code. */
function commandsIn(page: string): string[] {
  const lines = codeBlocks(page).flatMap(({ language, text }) => (language === "sh" ? text.split("\n") : []));
  const inline = [...proseOf(page).matchAll(/`([^`\n]+)`/g)].map(([, code = ""]) => code);
  return [...lines, ...inline].flatMap(
    (line) => /^(?:\w+=\S+ )*(?:\.\/)?provision (.+?)(?: +(?:#|--|\||&&) .*)?$/.exec(line)?.[1] ?? [],
  );
}

/** Subcommands and flags that are missing from the command's `--help`. */
async function unknownWords(command: string): Promise<string[]> {
  const subcommands = /^(?:(?:alert|app|db|job|secret|volume|user|vault|galaxy) )?[a-z][a-z-]*(?= |$)/
    .exec(command)?.[0]
    .split(" ") ?? ["run"];
  const { code, text } = await runInProcess(root, [...subcommands, "--help"], { HOME: root });
  if (code !== 0) return subcommands;
  const known = new Set(["--help", "--version", "run", ...text.split(/[^\w-]+/)]);
  const flags = command.replaceAll(/'[^']*'|"[^"]*"/g, "").match(/(?<=^| )(?:--[\w-]+|-[a-zA-Z])/g) ?? [];
  return [...subcommands, ...flags].filter((word) => !known.has(word));
}

test("documented commands use existing subcommands and flags", async () => {
  const unknown: string[] = [];
  for (const page of manual)
    for (const command of new Set(commandsIn(page)))
      for (const word of await unknownWords(command)) unknown.push(`${page}: ${word} in "${command}"`);
  expect(unknown).toEqual([]);
});

test("the check of documented commands detects misspelled subcommands and unknown flags", async () => {
  expect(commandsIn("README.md")).toContain("doctor");
  expect(await unknownWords("docter")).toEqual(["docter"]);
  expect(await unknownWords("app deplyo www.yml")).toEqual(["deplyo"]);
  expect(await unknownWords("app scale www 2 --dry-run")).toEqual(["--dry-run"]);
});

const captures = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, name = ""]) => name);
const findingKinds = captures(readPage("docs/reference/doctor.md"), /^\| `(\w+-[\w-]+)` \|/gm);

test("the doctor reference and the source code list the same finding kinds", () => {
  const patterns = [
    "src/cluster/doctor/**/*.ts",
    "src/scheduler/marathon/monitoring/problems/database-problems.ts",
    "src/scheduler/marathon/monitoring/problems/*-text.ts",
  ];
  const source = globSync(patterns, { cwd: packageRoot }).map(readPage).join("\n");
  expect(findingKinds.filter((kind) => !source.includes(`"${kind}"`))).toEqual([]);
  expect(captures(source, /kind: "(\w+-[\w-]+)"/g).filter((kind) => !findingKinds.includes(kind))).toEqual(
    [],
  );
});

test("the troubleshooting guide names existing error codes and finding kinds", () => {
  const known = new Set([...errorCodes, ...findingKinds, "mesos-slave"]);
  const named = captures(proseOf("docs/troubleshooting.md"), /`(\w+-[\w-]+)`/g);
  expect(named.filter((name) => !known.has(name))).toEqual([]);
});
