/** What a run does with the vaults that it opens. That they are Ansible's: vault.integration.test.ts. */
import { expect, test } from "vitest";
import { encryptVault, Vault, type VaultSecret } from "../../../src/provisioning/vars/vault/vault.ts";

const secret = (id: string, word = id): VaultSecret => ({ id, password: () => Buffer.from(word) });
const [prod, dev] = [secret("prod"), secret("dev")];
const sealed = (text: string): string => encryptVault(Buffer.from(text), prod);

test.each([
  ["hunter22", ["hunter22"]],
  ["password: hunter22  \ntoken: 't0ken' \n", ["hunter22", "t0ken"]],
  ["password: hunter22\r\ntoken: 't0ken'\r\n", ["hunter22", "t0ken"]],
  ["db: {password: hunter22}\nusers: [{name: a, pin: 123456}]", ["hunter22", "123456"]],
  ['{"db": {"password": "hunter22"}}', ["hunter22"]],
  ["a: hunter22 # old\nb: 'it''s mine'\n\"my key\": t0ken", ["hunter22", "it's mine", "t0ken"]],
  ["keys:\n  - first-key\n  - name: four", ["first-key", "four"]],
  ["user: ann\npassword: 'hunter22'\ntoken: \"t0ken\"\nok: true\n- host: '{{ x }}'", ["hunter22", "t0ken"]],
])("what stands in %j is hidden from then on, but no common words", (text, hidden) => {
  const vault = new Vault([dev, prod]);
  expect(vault.openText(sealed(text))).toBe(text);
  const shown = [...vault.plaintexts].filter((each) => each !== text);
  expect([...vault.plaintexts]).toEqual(expect.arrayContaining(hidden));
  expect(shown.filter((each) => /^(true|ann|.*\{\{.*)$/.test(each))).toEqual([]);
});

test.each([
  ["a key of some lines", "-----BEGIN KEY-----\nabc\n", ["-----BEGIN KEY-----\nabc"]],
  ["a program", "\0ELF", []],
  ["a file of megabytes", "x".repeat(65_537), []],
])("%s is sent as it is, and hidden where that can be", (_what, text, hidden) => {
  const vault = new Vault([prod]);
  expect(vault.openFile(sealed(text)).toString()).toBe(text);
  expect([...vault.plaintexts]).toEqual(hidden);
});

test.each([
  [[], "no vault password was given"],
  [[dev], 'none of the passwords given opens it ("dev")'],
])("what stays locked says which password is wanted", (secrets, state) => {
  expect(() => new Vault(secrets).openText(sealed("x"))).toThrow(
    expect.objectContaining({
      code: "vault-locked",
      state,
      fix: expect.stringContaining("--vault-id prod@FILE"),
    }),
  );
});
