/** A project's plugin is never silently skipped when Ansible is not installed to run it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { runCommandLine } from "../../../src/cli/main.ts";
import { directoryWith } from "../../provisioning/project-files.ts";
import { capturedIo } from "../../support/captured-io.ts";

vi.mock(import("../../../src/provisioning/python-compat/installed-ansible.ts"), async (real) => ({
  ...(await real()),
  installedAnsible: () => ({ ansible: undefined, python: "/nowhere/python3" }),
}));

const site = `- hosts: all
  gather_facts: false
  tasks: [{copy: {dest: "{{ playbook_dir }}/out", content: "{{ 'a' | upper }}"}}]
- {hosts: all, gather_facts: false, roles: [r]}
`;

async function runProvision(files: Record<string, string>, line = "-i h, -c local site.yml") {
  const cwd = directoryWith({ "site.yml": site, "roles/r/tasks/main.yml": "[]", ...files });
  const io = capturedIo({ cwd, env: { HOME: cwd } });
  const code = await runCommandLine(line.split(" "), io);
  return { isFine: code === 0, wrote: existsSync(join(cwd, "out")), said: io.output() + io.errors() };
}

const named = "class VarsModule:\n    REQUIRES_ENABLED = True\n";
const config = (line: string) => ({ "ansible.cfg": `[defaults]\n${line}\n` });

test.each<[string, Record<string, string>]>([
  ["vars_plugins/v.py", { "vars_plugins/v.py": "" }],
  ["r/vars_plugins/v.py", { "roles/r/vars_plugins/v.py": "" }],
  ["far/v.py", { "far/v.py": "", ...config("vars_plugins = far") }],
  ["named.py", { "vars_plugins/named.py": named, ...config("vars_plugins_enabled = host_group_vars,named") }],
  ["a.b.sops", config("vars_plugins_enabled = host_group_vars,a.b.sops")],
  ["replaces the built-in one", { "filter_plugins/f.py": "def filters(self): return {'upper': f}" }],
])(
  "a plugin that needs Ansible stops the run before any change, and the error mentions %s",
  async (word, files) => {
    const { said, ...ran } = await runProvision(files);
    expect(ran).toEqual({ isFine: false, wrote: false });
    expect(said).toContain(word);
    expect(said).toContain("apt-get install ansible");
  },
);

test("a vars plugin that is not enabled does not stop the run", async () => {
  const files = { "vars_plugins/__init__.py": "", "vars_plugins/named.py": named };
  expect(await runProvision(files)).toMatchObject({ isFine: true, wrote: true });
});

test.each<[string, Record<string, string>, boolean, string]>([
  ["-i h, site.yml --syntax-check", { "vars_plugins/v.py": "" }, false, "v.py"],
  ["inventory p.yml --graph", { "p.yml": "plugin: constructed" }, false, "Ansible is not installed"],
  [
    "inventory hosts --graph",
    { hosts: "h", ...config("[inventory]\nenable_plugins = own,ini") },
    true,
    "skipping own",
  ],
  [
    "inventory i --graph",
    { "i/hosts": "h", "i/more.yml": "region: x", ...config("[inventory]\nenable_plugins = own,ini") },
    false,
    "more.yml",
  ],
])(
  "a command that needs an Ansible plugin suggests installing Ansible if it is missing (provision %s)",
  async (line, files, isFine, word) => {
    const ran = await runProvision(files, line);
    expect(ran).toMatchObject({ isFine, said: expect.stringContaining("apt-get install ansible") });
    expect(ran.said).toContain(word);
  },
);

test("docs refers to ansible-doc for a collection's module", async () => {
  expect((await runProvision({}, "docs acme.tools.kv")).said).toContain("ansible-doc acme.tools.kv");
});
