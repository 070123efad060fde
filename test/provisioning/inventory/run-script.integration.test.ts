import { afterEach, expect, test, vi } from "vitest";
import { loadInventory } from "../../../src/provisioning/inventory/load-inventory.ts";
import { folderWith, refusalAwaited } from "../written-files.ts";

afterEach(() => {
  vi.unstubAllEnvs();
});

/** A plugin's file behind a list of hosts, read by an Ansible whose Python is this script. */
function readBy(script: string) {
  const cwd = folderWith({
    "bin/python3": `#!/bin/sh\n${script}`,
    "lib/python3/site-packages/ansible/module_utils/basic.py": "",
    "p.yml": "plugin: x",
  });
  vi.stubEnv("VIRTUAL_ENV", cwd);
  return loadInventory(["a,", "p.yml"], { cwd });
}

test("a plugin is run with all sources so far, must not pass over one, and its failure says how to see it", async () => {
  expect(
    await refusalAwaited(readBy('echo "$ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED $1 $3 $4 $5" >&2; exit 4')),
  ).toMatchObject({
    state: expect.stringMatching(/^"--list" ended with 4: 1 -c a, \S+\/p.yml --list$/),
    why: expect.stringContaining("apt-get install ansible"),
    fix: expect.stringMatching(/^see what it says: ansible-inventory -i a, -i \S+\/p.yml --list$/),
  });
});

test("a time that a plugin finds stays one", async () => {
  const { groups } = await readBy(
    `echo '{"g": {"vars": {"t": {"__provision_kind": "time", "of": "2026-01-02"}}}}'`,
  );
  expect(groups.get("g")?.vars.get("t")).toMatchObject({ node: { value: "2026-01-02", time: true } });
});

test("of TOML that Python cannot read, its last line is told", async () => {
  const cwd = folderWith({
    python3: '#!/bin/sh\nprintf "trace\\n%s %s\\n" "$1" "$3" >&2; exit 1',
    "h.toml": "",
  });
  vi.stubEnv("PATH", cwd);
  expect(await refusalAwaited(loadInventory(["h.toml"], { cwd }))).toMatchObject({
    state: `-c ${cwd}/h.toml`,
    why: expect.stringContaining("python3-tomli"),
  });
});
