/** How a run handles decrypted vault data. vault.integration.test.ts checks compatibility with Ansible. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import { formatEnvelope, parseEnvelope } from "../../../../src/provisioning/vars/vault/envelope.ts";
import {
  parseVaultId,
  readPasswordFile,
  readVaultSecret,
} from "../../../../src/provisioning/vars/vault/password-source.ts";
import { encryptVault, Vault, type VaultSecret } from "../../../../src/provisioning/vars/vault/vault.ts";
import { directoryWith, errorFieldsOf, errorThrownBy } from "../../project-files.ts";

const secret = (id: string, word = id): VaultSecret => ({ id, password: () => Buffer.from(word) });
const [prod, dev] = [secret("prod"), secret("dev")];
const encrypted = (text: string): string => encryptVault(Buffer.from(text), prod);

test.each([
  ["hunter22", ["hunter22"]],
  ["pässwörd€", ["pässwörd€"]],
  ["password: hunter22  \ntoken: 't0ken' \n", ["hunter22", "t0ken"]],
  ["password: hunter22\r\ntoken: 't0ken'\r\n", ["hunter22", "t0ken"]],
  ["db: {password: hunter22}\nusers: [{name: a, pin: 123456}]", ["hunter22", "123456"]],
  ['{"db": {"password": "hunter22"}}', ["hunter22"]],
  ["a: hunter22 # old\nb: 'it''s mine'\n\"my key\": t0ken", ["hunter22", "it's mine", "t0ken"]],
  ["keys:\n  - first-key\n  - name: four", ["first-key", "four"]],
  ["user: ann\npassword: 'hunter22'\ntoken: \"t0ken\"\nok: true\n- host: '{{ x }}'", ["hunter22", "t0ken"]],
])("values in the decrypted text %j are registered for masking, except common words", (text, hidden) => {
  const vault = new Vault([dev, prod]);
  expect(vault.openText(encrypted(text))).toBe(text);
  const shown = [...vault.plaintexts].filter((each) => each !== text);
  expect([...vault.plaintexts]).toEqual(expect.arrayContaining(hidden));
  expect(shown.filter((each) => /^(true|ann|.*\{\{.*)$/.test(each))).toEqual([]);
});

test.each([
  ["a multiline key", "-----BEGIN KEY-----\nabc\n", ["-----BEGIN KEY-----\nabc"]],
  ["non-ASCII text", "schlüssel€\n", ["schlüssel€"]],
  ["a program", "\0ELF", []],
  ["a file larger than 64 KiB", "x".repeat(65_537), []],
])("%s is decrypted unchanged, and masked only if it is text of at most 64 KiB", (_what, text, hidden) => {
  const vault = new Vault([prod]);
  expect(vault.openFile(encrypted(text)).toString()).toBe(text);
  expect([...vault.plaintexts]).toEqual(hidden);
});

test.each([
  [[], "no vault password was given"],
  [[dev], 'none of the given passwords decrypts it ("dev")'],
])("the error for a vault that cannot be decrypted names the password needed", (secrets, state) => {
  expect(() => new Vault(secrets).openText(encrypted("x"))).toThrow(
    expect.objectContaining({
      code: "vault-locked",
      state,
      fix: expect.stringContaining("--vault-id prod@FILE"),
    }),
  );
});

test("plaintext is padded to whole blocks, and the checksum matches ansible-vault's", () => {
  const { ciphertext, hmac } = parseEnvelope(
    encryptVault(Buffer.from("fifteen letters"), prod, Buffer.alloc(32, 1)),
  );
  expect([ciphertext.toString("hex"), hmac.toString("hex")]).toEqual([
    "0406dc6e281f909968332661a7f96980",
    "57c7315bf78bb6966cf8739f46ce486a5fe709abc7f94b3ab28428d9c7249e72",
  ]);
  expect(new Vault([prod]).openText(encrypted("fifteen letters"))).toBe("fifteen letters");
});

test.each<[string, VaultSecret[], object]>([
  ["default", [], { why: "it is encrypted without a vault id", fix: "--vault-password-file FILE" }],
  [
    "prod",
    [dev],
    {
      why: 'it is encrypted under the id "prod"',
      fix: "--vault-id prod@FILE, with the password it was encrypted with",
    },
  ],
])(
  "if no password decrypts a vault with the ID %s, the error names the option that supplies one",
  (id, secrets, said) => {
    const text = formatEnvelope({ ...parseEnvelope(encrypted("x")), id });
    expect(errorFieldsOf(() => new Vault(secrets).open(text))).toMatchObject(said);
  },
);

test("a vault file is decrypted once, and its content is masked in output only if it is at most 64 KiB", () => {
  const vault = new Vault([prod]);
  const [text, larger] = [encrypted("a".repeat(65_536)), encrypted("b".repeat(65_537))];
  expect(vault.openFile(text)).toBe(vault.openFile(text));
  vault.openFile(larger);
  expect([...vault.plaintexts].map((each) => each.length)).toEqual([65_536]);
});

describe("a vault password", () => {
  const ask = async (question: string) => `typed at ${question}`;
  async function passwordOf(option: string) {
    const cwd = directoryWith({ "prompts/pw": "of the file\n" });
    const found = await readVaultSecret(parseVaultId(option), { cwd, home: undefined, ask });
    return [found.id, Buffer.from(found.password()).toString()];
  }
  test.each([
    ["prompt", "default", "typed at Vault password:"],
    ["prod@prompt_ask_vault_pass", "prod", "typed at Vault password (prod):"],
    ["prompts/pw", "default", "of the file"],
    ["@prompts/pw", "default", "of the file"],
  ])("the password source %s gives the vault ID %s and the password %j", async (option, id, password) => {
    expect(await passwordOf(option)).toEqual([id, password]);
  });

  test("has the same UTF-8 bytes from a file and from the terminal, without surrounding whitespace", async () => {
    const options = { cwd: directoryWith({ pw: " ä €\r\n" }), home: undefined, ask: async () => " ä €" };
    const read = async (source: string) =>
      Buffer.from((await readVaultSecret(parseVaultId(source), options)).password());
    expect([await read("pw"), await read("prompt")]).toEqual([Buffer.from("ä €"), Buffer.from("ä €")]);
  });

  test.each([
    [[""], "the password is empty"],
    [["a", "b"], "the two passwords differ"],
  ])("typing %j at the password prompts is rejected: %s", async (typed, state) => {
    const options = { cwd: "/", home: undefined, ask: async () => typed.shift() ?? "", confirm: true };
    await expect(readVaultSecret(parseVaultId("prompt"), options)).rejects.toMatchObject({
      code: "vault-locked",
      state,
    });
  });

  test("is not read from a directory", () => {
    expect(errorFieldsOf(() => readPasswordFile("/", "it")).state).toBe('"/" is not a file');
  });

  test("a missing password file causes an error at once, before the password is needed", async () => {
    const cwd = directoryWith({});
    await expect(readVaultSecret(parseVaultId("gone"), { cwd, home: undefined, ask })).rejects.toThrow(
      'gone" does not exist',
    );
    expect(errorFieldsOf(() => readPasswordFile(join(cwd, "gone"), "it")).state).toContain("does not exist");
  });
});

test("the password with the matching vault ID is tried first, then the others", () => {
  const asked: string[] = [];
  const telling = (id: string, word: string): VaultSecret => ({
    id,
    password: () => {
      asked.push(id);
      return Buffer.from(word);
    },
  });
  const vault = new Vault([telling("dev", "no"), telling("prod", "no"), telling("old", "prod")]);
  const text = encrypted("x");
  expect([vault.open(text).secret.id, vault.open(` ${text}`).secret.id]).toEqual(["old", "old"]);
  expect(asked).toEqual(["prod", "dev", "old"]);
});

test("each encryption gets a fresh 32-byte salt, and a truncated checksum is rejected", () => {
  const [one, other] = [parseEnvelope(encrypted("x")), parseEnvelope(encrypted("x"))];
  expect([one.salt.length, one.salt.equals(other.salt)]).toEqual([32, false]);
  const cut = formatEnvelope({ ...one, hmac: one.hmac.subarray(1) });
  expect(() => new Vault([prod]).open(cut)).toThrow("none of the given passwords");
});

test.each(["openText", "openFile"] as const)(
  "%s reports the position of text that it cannot decrypt",
  (open) => {
    const span = { file: "f", line: 2, column: 3 };
    for (const text of [encrypted("x"), "no vault"])
      expect(errorFieldsOf(() => new Vault([])[open](text, span)).at).toBe("2:3");
  },
);

test.each([
  [["a: TRUE", "b: None", "c: null", "d: false", "# note", "inner:", "  e: abc", "f: x{{"], []],
  [
    ["a: untrue", "b: nullable", "c: ' pad '"],
    ["untrue", "nullable", " pad "],
  ],
  [
    ["]", "  - item one  ", "user:word", "'ab'cd", "ab'cd'", "k: 'quoted'"],
    ["item one", "user:word", "'ab'cd", "ab'cd'", "quoted"],
  ],
  [
    ["a: [' spaced ']", "b: 1"],
    ["[' spaced ']", "spaced"],
  ],
])(
  "after the lines %j are decrypted, only the whole text and the values %j are masked in output",
  (lines, hidden) => {
    const vault = new Vault([prod]);
    const text = lines.join("\n");
    vault.openText(encrypted(`${text}\n`));
    expect([...vault.plaintexts].filter((each) => each !== text)).toEqual(hidden);
  },
);

test("a new password is prompted for twice, and --vault-id is rejected if nothing follows the @", async () => {
  const ask = vi.fn(async (_question: string) => "same");
  await readVaultSecret(parseVaultId("prod@prompt"), { cwd: "/", home: undefined, ask, confirm: true });
  expect(ask.mock.calls).toEqual([["New vault password (prod): "], ["Confirm new vault password (prod): "]]);
  expect(parseVaultId("a@b@c")).toEqual({ id: "a", source: "b@c" });
  expect(errorThrownBy(() => parseVaultId("a@"))).toMatchObject({
    code: "bad-usage",
    state: '--vault-id "a@" names no source',
  });
});

test("a binary password loses only its surrounding whitespace", () => {
  const path = join(directoryWith({}), "password");
  writeFileSync(path, Buffer.from([0x20, 0xff, 0x80, 0xc2, 0xa0, 0x0a]));
  expect([...readPasswordFile(path, "it")]).toEqual([0xff, 0x80, 0xc2, 0xa0]);
});
