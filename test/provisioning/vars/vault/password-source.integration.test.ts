/** Vault password files and password programs. */
import { join } from "node:path";
import { expect, test } from "vitest";
import {
  readPasswordFile,
  readVaultSecret,
} from "../../../../src/provisioning/vars/vault/password-source.ts";
import { directoryWith, errorFieldsOf, rejectionFieldsOf } from "../../project-files.ts";

const options = (cwd: string) => ({ cwd, home: cwd, ask: async () => "" });

test.each([
  ["a-client", " got --vault-id prod"],
  ["a-client.py", " got --vault-id prod"],
  ["a-clients", " got "],
  ["a-client.d/b", " got "],
])(
  "a password program runs once, and gets --vault-id only if it is named *-client (program: %s, output: %j)",
  async (name, password) => {
    const home = directoryWith({ [name]: '#!/bin/sh\necho " got $*"\n' });
    const secret = await readVaultSecret({ id: "prod", source: `~/${name}` }, { ...options(home), cwd: "/" });
    expect(Buffer.from(secret.password()).toString()).toBe(password);
    expect(secret.password()).toBe(secret.password());
  },
);

test.each([
  [" \n", '"F" gives an empty password', "write the password into F"],
  [
    "$ANSIBLE_VAULT;1.1;AES256\n00",
    'the file "F" is itself encrypted',
    "use a file that contains the password in plain text",
  ],
  [
    "#!/bin/sh\necho out; echo one >&2; echo two >&2; exit 3",
    'the program "F" exited with 3: two',
    undefined,
  ],
  ["#!/bin/sh\nexit 126", 'the program "F" exited with 126', "chmod -x F, if it holds the password itself"],
  ["#!/bin/sh\nexit 127", 'the program "F" exited with 127', "chmod -x F, if it holds the password itself"],
  ["#!/bin/sh\nkill -9 $$", 'the program "F" exited with a signal', undefined],
  ["#!/no/such/shell\n", 'the program "F" exited with ENOENT', undefined],
  ["#!/etc/passwd\n", '"F" is marked executable but cannot be run', "chmod -x F"],
])("the password file %j is rejected: %s", (text, state, fix) => {
  const path = join(directoryWith({ pw: text }), "pw");
  expect(errorFieldsOf(() => readPasswordFile(path, "it", "prod"))).toMatchObject({
    action: "read it",
    state: state.replace("F", path),
    fix: fix?.replace("F", path),
  });
});

test("the error for a missing password file gives its full path and suggests a similar name", async () => {
  const cwd = directoryWith({ secret: "x" });
  expect(
    await rejectionFieldsOf(readVaultSecret({ id: "prod", source: "secrte" }, options(cwd))),
  ).toMatchObject({
    state: `the file "${cwd}/secrte" does not exist`,
    why: "the option must name a file that contains the password, or a program that prints it",
    fix: 'write "secret" instead of "secrte"',
  });
});
