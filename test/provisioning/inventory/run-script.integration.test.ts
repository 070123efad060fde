import { execFile } from "node:child_process";
import { afterEach, expect, test, vi } from "vitest";
import { loadInventory } from "../../../src/provisioning/inventory/load-inventory.ts";
import { because, whyNoAnsible } from "../../support/skip-reasons.ts";
import { directoryWith, rejectionFieldsOf } from "../project-files.ts";

vi.mock(import("node:child_process"), { spy: true });

afterEach(() => {
  vi.unstubAllEnvs();
});

/** Loads a host list and then a plugin's file, with `script` in place of Ansible's Python. */
function readBy(script: string) {
  const cwd = directoryWith({
    "bin/python3": `#!/bin/sh\n${script}`,
    "lib/python3/site-packages/ansible/module_utils/basic.py": "",
    "p.yml": "plugin: x",
  });
  vi.stubEnv("VIRTUAL_ENV", cwd);
  return loadInventory(["a,", "p.yml"], { cwd });
}

test("an inventory plugin receives all earlier sources, and its failure gives a command to reproduce it", async () => {
  expect(
    await rejectionFieldsOf(
      readBy('echo "$ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED $2 $4 $5 $6" >&2; exit 4'),
    ),
  ).toMatchObject({
    state: expect.stringMatching(/^"--list" exited with code 4: 1 read_inventory a, \S+\/p.yml --list$/),
    why: expect.stringContaining("apt-get install ansible"),
    fix: expect.stringMatching(/^check the output of: ansible-inventory -i a, -i \S+\/p.yml --list$/),
  });
});

test("a date returned by a plugin stays a date", async () => {
  const { groups } = await readBy(
    `echo '{"g": {"vars": {"t": {"__provision_kind": "time", "of": "2026-01-02"}}}}'`,
  );
  expect(groups.get("g")?.vars.get("t")).toMatchObject({ node: { value: "2026-01-02", time: true } });
});

test("an inventory script inherits the environment, and its output is read as UTF-8", async () => {
  vi.stubEnv("OWN_GROUP", "é");
  const cwd = directoryWith({ i: `#!/bin/sh\necho '{"'$OWN_GROUP'": ["a"], "_meta": {"hostvars": {}}}'` });
  const { hosts } = await loadInventory(["i"], { cwd });
  expect(hosts.get("a")).toMatchObject({ groups: ["é"], file: `${cwd}/i` });
});

test.each([
  ["i", "#!/bin/sh", "the inventory script failed to run: timed out after 900 s"],
  ["h.toml", "", "timed out after 900 s"],
])("the process that reads %s is limited to 15 minutes and 64 MB of output", async (name, text, state) => {
  const killed = (...given: unknown[]) =>
    (given[3] as (...ended: unknown[]) => void)({ killed: true }, "", "");
  vi.mocked(execFile).mockImplementationOnce(killed as never);
  expect(
    await rejectionFieldsOf(loadInventory([name], { cwd: directoryWith({ [name]: text }) })),
  ).toMatchObject({
    state,
  });
  expect(vi.mocked(execFile).mock.lastCall?.[2]).toMatchObject({ timeout: 900_000, maxBuffer: 64_000_000 });
});

test.skipIf(because(whyNoAnsible))(
  "a TOML inventory supports children, UTF-8 and dates, and times of day become strings",
  async () => {
    vi.stubEnv("PATH", "/usr/bin");
    const cwd = directoryWith({
      "h.toml": 'version = 1\n[top]\nchildren = ["web"]\n[web.hosts.a]\nv = ["é", 2026-01-02, 03:04:05]',
      "nan.toml": "[g.vars]\nx = nan",
    });
    const { groups, hosts } = await loadInventory(["h.toml"], { cwd });
    expect(groups.get("top")?.children).toEqual(["web"]);
    const span = { file: `${cwd}/h.toml`, line: 1, column: 1 };
    expect(hosts.get("a")?.vars.get("v")).toHaveProperty("node.items", [
      { kind: "scalar", value: "é", span },
      { kind: "scalar", value: "2026-01-02", time: true, span },
      { kind: "scalar", value: "03:04:05", span },
    ]);
    const odd = await loadInventory(["nan.toml"], { cwd });
    expect(odd.groups.get("g")?.vars.get("x")).toHaveProperty("node.value", Number.NaN);
  },
);

test("a TOML parse error reports the last line of Python's error output", async () => {
  const cwd = directoryWith({
    python3: '#!/bin/sh\nread -r line; printf "trace\\n%s %s\\n" "$1" "$line" >&2; exit 1',
    "h.toml": "[web\n",
  });
  vi.stubEnv("PATH", cwd);
  expect(await rejectionFieldsOf(loadInventory(["h.toml"], { cwd }))).toMatchObject({
    state: "-c [web",
    why: expect.stringContaining("python3-tomli"),
  });
});

test("a TOML inventory may be vault-encrypted", async () => {
  const cwd = directoryWith({ "h.toml": "$ANSIBLE_VAULT;1.1;AES256\n00\n" });
  const { hosts } = await loadInventory(["h.toml"], { cwd, decrypt: () => '[web.hosts."é"]\n' });
  expect([...hosts.keys()]).toEqual(["é"]);
});
