import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  findVarsFiles,
  readVarsFile,
  VarsDirectory,
} from "../../../src/provisioning/inventory/vars-files.ts";
import { useTemporaryDirectories } from "../../support/run-playbook.ts";
import { directoryWith, errorThrownBy } from "../project-files.ts";

let folder = "";
useTemporaryDirectories((made) => {
  folder = made;
});

test("a host name cannot select a vars file outside host_vars", () => {
  mkdirSync(join(folder, "host_vars/a"), { recursive: true });
  for (const name of ["outside.yml", "host_vars/web.yml", "host_vars/a/b.yml"])
    writeFileSync(join(folder, name), "x: 1\n");
  const found = (name: string) => findVarsFiles(folder, "host_vars", name);
  expect(found("web")).toEqual([join(folder, "host_vars/web.yml")]);
  expect(found("a")).toEqual([join(folder, "host_vars/a/b.yml")]);
  for (const name of ["../outside", "a/../../outside", `${folder}/outside`, "none"])
    expect(found(name)).toEqual([]);
});

test("a dangling symlink is not a vars file", () => {
  const folder = directoryWith({ "group_vars/web/a": "" });
  symlinkSync("not-checked-out", join(folder, "group_vars/web/vault.yml"));
  expect(findVarsFiles(folder, "group_vars", "web")).toEqual([join(folder, "group_vars/web/a")]);
});

test("editor backups are skipped, and an absolute name finds no vars files", () => {
  const folder = directoryWith({ "group_vars/web/a": "", "group_vars/web/a~": "" });
  expect(findVarsFiles(folder, "group_vars", "web")).toEqual([join(folder, "group_vars/web/a")]);
  expect(findVarsFiles(folder, "group_vars", "/web")).toEqual([]);
});

test("subdirectories with an extension are skipped, and uppercase sorts first", () => {
  const names = ["web/B.yaml", "web/a", "db.yaml", "web/old.d/c"];
  const folder = directoryWith(Object.fromEntries(names.map((name) => [`group_vars/${name}`, ""])));
  expect(["web", "db"].flatMap((name) => findVarsFiles(folder, "group_vars", name))).toEqual(
    names.slice(0, 3).map((name) => join(folder, "group_vars", name)),
  );
});

test("a subdirectory's files sort at the position of its name, and a symlink loop adds no files", () => {
  const names = ["a.yml", "b/z.yml", "b-c.yml", "b.yml", "c/d/e.yml", "c/f.yml"].map(
    (name) => `group_vars/web/${name}`,
  );
  const folder = directoryWith(Object.fromEntries(names.map((name) => [name, ""])));
  symlinkSync("..", join(folder, "group_vars/web/b/up"));
  expect(findVarsFiles(folder, "group_vars", "web")).toEqual(names.map((name) => join(folder, name)));
});

test("two vars files for one host are an error, because Ansible would ignore one", () => {
  const folder = new VarsDirectory(directoryWith({ "host_vars/h.yml": "a: 1", "host_vars/h.yaml": "" }), {});
  expect(() => folder.read("host_vars", "h")).toThrow(/h.yaml" would be ignored, because ".*h.yml" exists/);
});

test("a host name may contain a slash", () => {
  const folder = directoryWith({ "host_vars/a/b.yml": "", "host_vars/c/d~e": "" });
  expect(["a/b", "c"].flatMap((name) => findVarsFiles(folder, "host_vars", name))).toEqual(
    ["a/b.yml", "c/d~e"].map((name) => join(folder, "host_vars", name)),
  );
});

test.each([
  ["port=8080", 'write "port: 8080"'],
  ["the port=8080", 'write one "name: value" per line'],
  ["port=", 'write one "name: value" per line'],
  ["$ANSIBLE_VAULT;", "add --vault-password-file FILE or --ask-vault-pass"],
])("a vars file that contains %j is rejected at line 1 with the hint: %s", (text, fix) => {
  const file = join(directoryWith({ v: text }), "v");
  expect(errorThrownBy(() => readVarsFile(file))).toMatchObject({
    action: expect.stringContaining(file),
    span: { file, line: 1, column: 1 },
    fix,
  });
});
