/** Ignored settings get a warning, and honored ones do not. */
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { makeDirectory } from "../../../src/base/files/make-directory.ts";
import { createWarningPrinter } from "../../../src/cli/io.ts";
import { capturedIo } from "../../support/captured-io.ts";
import { runInProcess } from "../../support/run-in-process.ts";
import { useTemporaryDirectories } from "../../support/run-playbook.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

type Files = Readonly<Record<string, string>>;
const play = (task: string): string => `- {hosts: a, gather_facts: false, tasks: [{${task}}]}`;
const plain = play("debug: {msg: x}");
const imports = (keyword: string): Files => ({
  "site.yml": `- {import_playbook: other.yml, ${keyword}}`,
  "other.yml": plain,
});
const strategy = (name: string): Files => ({ "ansible.cfg": `[defaults]\nstrategy = ${name}\n` });
const cache = (kind: string): Files => ({ "ansible.cfg": `[defaults]\nfact_caching = ${kind}\n` });

async function outputOf(files: Files): Promise<string> {
  for (const [name, text] of Object.entries({
    "hosts.ini": "a ansible_connection=local",
    "site.yml": plain,
    ...files,
  })) {
    makeDirectory(dirname(join(folder, name)));
    writeFileSync(join(folder, name), text);
  }
  const { code, text, errors } = await runInProcess(folder, ["hosts.ini", "site.yml"], { HOME: folder });
  expect(code, errors).toBe(0);
  return text + errors;
}

test.each<[string, Files, Files]>([
  ["is ignored: this cache is not supported", cache("memory"), cache("redis")],
  ['"mitogen_free" runs as free', strategy("free"), strategy("mitogen_free")],
  ["without a debugger", strategy("linear"), strategy("debug")],
  ["has no effect on import_playbook", imports("tags: x"), imports("become: true")],
])(
  "a warning about an ignored or misused setting is printed only for a project that has the problem (warning: %s)",
  async (warning, without, deserving) => {
    expect(await outputOf(without)).not.toContain(warning);
    expect(await outputOf(deserving)).toContain(warning);
  },
);

test.each(["check_mode", "no_log"])(
  "%s on import_playbook is an error, because it would be ignored",
  async (key) => {
    await expect(outputOf(imports(`${key}: true`))).rejects.toThrow(key);
  },
);

test("a warning names its file and line, and is repeated for a different line", () => {
  const io = capturedIo();
  const warn = createWarningPrinter(io);
  for (const line of [2, 3, 2]) warn("odd", { file: "a.yml", line, column: 7 });
  expect(io.errors()).toBe("warning: a.yml:2: odd\nwarning: a.yml:3: odd\n");
});

test("an identical warning is printed only once", () => {
  const io = capturedIo();
  const warn = createWarningPrinter(io);
  for (const text of ["one", "two", "one"]) warn(text, undefined);
  expect(io.errors()).toBe("warning: one\nwarning: two\n");
});
