import { chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  ansibleVersion,
  findModule,
  type RolesWithCode,
  rolesBeside,
} from "../../../src/provisioning/foreign/find-module.ts";
import type { ForeignPlaces } from "../../../src/provisioning/foreign/places.ts";
import { PythonPlugins } from "../../../src/provisioning/foreign/python-plugins.ts";
import { groupIn, routeIn } from "../../../src/provisioning/foreign/routing.ts";

const root = mkdtempSync(join(tmpdir(), "provision-modules-"));
afterAll(() => rmSync(root, { recursive: true }));

const runtime = `plugin_routing:
  modules:
    old:
      redirect: acme.tools.new
    gone:
      tombstone:
        removal_version: 2.0.0
        warning_text: Use new.
    round:
      redirect: acme.tools.round2
    round2:
      redirect: acme.tools.round
`;
const files = {
  "play/library/own.py": "",
  "play/library/own.md": "",
  "play/library/deep/inner": "",
  "play/library/notes.txt": "",
  "play/roles/web/library/of_role.py": "",
  "play/collections/ansible_collections/acme/near/plugins/modules/here.py": "",
  "shared/acme/tools/meta/runtime.yml": runtime,
  "shared/acme/tools/plugins/modules/new.py": "",
  "shared/acme/tools/plugins/modules/cloud/vm.py": "",
  "shared/acme/tools/plugins/action/new.py": "",
  "other-project/library/theirs.py": "",
  "roles/app/tasks/main.yml": "",
  "roles/base/library/of_base.py": "",
  "roles/planted/library/planted.py": "",
  "vendor/tools/filter_plugins/doubled.py": "",
  "library/own.py": "",
  "own/filter_plugins/f.py": `class FilterModule:
    def filters(self):
        table = dict(split=split, cut=partial(cut, default=1),
            # Ours.
            comment=comment)
        table['trim'] = trim
        return table
def other(first, last=1): pass
`,
  "library/single.sh": "",
  "ansible/modules/core.py": "",
  "ansible/release.py": "__version__ = '2.17.1'\n",
};
for (const [name, text] of Object.entries(files)) {
  mkdirSync(dirname(join(root, name)), { recursive: true });
  writeFileSync(join(root, name), text);
}

const places = {
  ansible: join(root, "ansible"),
  collections: [join(root, "shared")],
  library: [join(root, "library")],
  actionPlugins: [],
  plugins: { filter: [] },
} as unknown as ForeignPlaces;
const find = (name: string, collections: readonly string[] = []) =>
  findModule(name, { near: [join(root, "play")], collections }, places);

test.each([
  ["own", "play/library/own.py"],
  ["inner", "play/library/deep/inner"],
  ["of_role", "play/roles/web/library/of_role.py"],
  ["single", "library/single.sh"],
  ["core", "ansible/modules/core.py"],
  ["ansible.builtin.core", "ansible/modules/core.py"],
  ["acme.near.here", "play/collections/ansible_collections/acme/near/plugins/modules/here.py"],
  ["acme.tools.new", "shared/acme/tools/plugins/modules/new.py"],
  ["acme.tools.old", "shared/acme/tools/plugins/modules/new.py"],
  ["acme.tools.cloud.vm", "shared/acme/tools/plugins/modules/cloud/vm.py"],
])("%s is %s", (name, file) => {
  const found = find(name);
  expect(found !== undefined && "found" in found && relative(root, found.found.file)).toBe(file);
});

test.each([
  "new",
  "notes",
  "acme.tools",
  "acme.tools.none",
  "acme.tools.round",
  "none.tools.new",
  "../own",
  "a b",
])("there is no module %s", (name) => {
  expect(find(name)).toBeUndefined();
});

test("a short name may be one of the collections that a play names", () => {
  expect(find("new", ["acme.near", "acme.tools"])).toMatchObject({
    found: {
      name: "acme.tools.new",
      pythonName: "ansible_collections.acme.tools.plugins.modules.new",
      companion: join(root, "shared/acme/tools/plugins/action/new.py"),
    },
  });
});

test("one that was taken out says what is there instead", () => {
  expect(find("acme.tools.gone")).toEqual({ gone: expect.stringContaining("Use new.") });
});

test("the version is the installed Ansible's, if one is", () => {
  expect(ansibleVersion(places)).toBe("2.17.1");
  expect(ansibleVersion({ ...places, ansible: undefined })).toBe("2.14.0");
});

test("a group of module_defaults has its modules, and the groups that it takes in", () => {
  const file = join(root, "runtime.yml");
  expect(groupIn(file, "g")).toBeUndefined();
  writeFileSync(
    file,
    "action_groups:\n  g:\n  - a\n  - metadata: {extend_group: [h]}\n  - {other: 1}\n  - b\nrest: [\n",
  );
  expect([groupIn(file, "g"), groupIn(file, "h")]).toEqual([
    { modules: ["a", "b"], groups: ["h"] },
    undefined,
  ]);
});

const findFromRole = (name: string) =>
  findModule(name, { near: [join(root, "roles/app"), join(root, "play")], collections: [] }, places);

test("modules of the roles beside a role count, those of the project beside the playbook's do not", () => {
  expect(findFromRole("of_base")).toMatchObject({
    found: { file: join(root, "roles/base/library/of_base.py") },
  });
  expect([findFromRole("theirs"), find("theirs")]).toEqual([undefined, undefined]);
});

test.runIf(process.getuid?.() === 0)(
  "nor do those of a folder that another user has put beside a role",
  () => {
    chownSync(join(root, "roles/planted"), 4242, 4242);
    expect(findFromRole("planted")).toBeUndefined();
  },
);

test("a folder of roles is listed once, however many tasks ask", () => {
  const seen: RolesWithCode = new Map();
  const near = [join(root, "roles/app"), join(root, "play")];
  rolesBeside(near, seen);
  const listed = seen.get(join(root, "roles"));
  expect(listed).toContain(join(root, "roles/base"));
  rolesBeside(near, seen);
  expect(seen.get(join(root, "roles"))).toBe(listed);
});

test("filters of a role that lies elsewhere count once it is used", () => {
  const used = new Set<string>();
  const plugins = new PythonPlugins(places, used);
  expect(plugins.mayHave("filter", "doubled", [join(root, "play")])).toBe(false);
  used.add(join(root, "vendor/tools"));
  expect(plugins.mayHave("filter", "doubled", [join(root, "play")])).toBe(true);
});

test("a project's own filters are known by their names, however their table is written", () => {
  const plugins = new PythonPlugins(places);
  const isOwn = (name: string): boolean => plugins.hasOwn("filter", name, [join(root, "own")]);
  expect(["split", "default", "comment", "trim", "last"].filter(isOwn)).toEqual(["split", "comment", "trim"]);
});

test("routes may be written in braces", () => {
  const file = join(root, "braces.yml");
  const modules = "{a: {redirect: n.c.x}, b: {redirect: n.c.y},\n   c: {tombstone: {warning_text: Use a.}}}";
  writeFileSync(file, `plugin_routing:\n  modules: ${modules}\n`);
  expect(["a", "b", "c", "d"].map((name) => routeIn(file, "modules", name))).toEqual([
    { redirect: "n.c.x" },
    { redirect: "n.c.y" },
    { tombstone: "Use a." },
    {},
  ]);
});
