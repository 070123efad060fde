/** Tests `provision vault` on its own. vault.integration.test.ts compares it with ansible-vault. */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { afterAll, beforeEach, describe, expect, test, vi } from "vitest";
import type { CliIo } from "../../../../src/cli/io.ts";
import { runCommandLine } from "../../../../src/cli/main.ts";
import { capturedIo } from "../../../support/captured-io.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-vault-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const read = (name: string): string => readFileSync(join(folder, name), "utf8");
const write = (name: string, text: string, mode = 0o644): void =>
  writeFileSync(join(folder, name), text, { mode });

const text = "user: admin\npassword: sésame\n";
beforeEach(() => {
  write("pass", "first\n");
  write("other", "second\n");
  write("clear.yml", text);
  rmSync(join(folder, "out"), { force: true });
});

/** `said` is the output on stderr. */
async function vault(words: string, given: Partial<CliIo> = {}) {
  const io = capturedIo({ cwd: folder, env: { HOME: folder }, ...given });
  const code = await runCommandLine(["vault", ...words.split(" ").filter(Boolean)], io);
  return { code, out: io.output(), said: io.errors() };
}
const first = "--vault-password-file pass";
const typing = (...answers: string[]): Partial<CliIo> => ({
  prompt: async (question, { hidden } = {}) =>
    hidden === true ? (answers.shift() ?? "") : expect.fail(`"${question}" shows what is typed`),
});

describe("the vault password", () => {
  beforeEach(async () => void (await vault(`encrypt clear.yml ${first}`)));

  test.each(["--vault-id dev@~/pass", "--vault-password-file=~/pass"])(
    "is read from the home directory for %s, where the shell does not expand the tilde",
    async (option) => expect((await vault(`view clear.yml ${option}`)).out).toBe(text),
  );

  test("can come from a pipe, unless the pipe carries the data", async () => {
    const prompt = vi.fn<CliIo["prompt"]>(async () => "first");
    await vault("view clear.yml", { prompt });
    await vault("decrypt", { prompt, readStdin: async () => Buffer.from(read("clear.yml")) });
    expect(prompt.mock.calls.map(([, options]) => options?.piped)).toEqual([true, undefined]);
  });
});

describe("a vault file", () => {
  test("can be encrypted in place, viewed and decrypted", async () => {
    expect(await vault(`encrypt clear.yml ${first}`)).toMatchObject({
      code: 0,
      said: "Encryption successful\n",
    });
    expect(read("clear.yml")).toMatch(/^\$ANSIBLE_VAULT;1\.1;AES256\n[\da-f\n]+$/);
    expect((await vault(`view clear.yml ${first}`)).out).toBe(text);
    expect((await vault(`decrypt clear.yml --output - ${first}`)).out).toBe(text);
    await vault(`decrypt clear.yml ${first}`);
    expect(read("clear.yml")).toBe(text);
  });

  test("can be rekeyed with a new password and id", async () => {
    await vault(`encrypt clear.yml ${first}`);
    await vault(`rekey clear.yml ${first} --new-vault-id prod@other`);
    expect(read("clear.yml")).toMatch(/^\$ANSIBLE_VAULT;1\.2;AES256;prod\n/);
    expect(await vault(`view clear.yml ${first}`)).toMatchObject({
      code: 1,
      said: expect.stringMatching(
        /none of the given passwords decrypts it \("default"\)[\s\S]*under the id "prod"[\s\S]*--vault-id prod@FILE/,
      ),
    });
    expect((await vault("view clear.yml --vault-id a@pass --vault-id prod@other")).out).toBe(text);
  });

  test("can be rekeyed together with another file, even through a symlink", async () => {
    write("out", "more\n");
    symlinkSync("out", join(folder, "link"));
    await vault(`encrypt clear.yml link ${first}`);
    await vault(`rekey clear.yml link ${first} --new-vault-password-file other`);
    expect((await vault("view clear.yml out --vault-password-file other")).out).toBe(`${text}more\n`);
  });

  test("can be created and changed in an editor, and is left unchanged if the editor changes nothing or fails", async () => {
    write("editor", '#!/bin/sh\necho "more: 1" >>"$1"\n', 0o755);
    const env = { HOME: folder, EDITOR: join(folder, "editor") };
    expect((await vault(`create out ${first}`, { env })).code).toBe(0);
    expect(statSync(join(folder, "out")).mode & 0o777).toBe(0o600);
    expect((await vault(`create out ${first}`, { env })).said).toContain("provision vault edit out");
    await vault(`edit out ${first}`, { env });
    expect((await vault(`view out ${first}`)).out).toBe("more: 1\nmore: 1\n");
    const before = read("out");
    await vault(`edit out ${first}`, { env: { ...env, EDITOR: "true" } });
    expect(read("out")).toBe(before);
    const failed = await vault(`edit out ${first}`, { env: { ...env, EDITOR: "false" } });
    expect([failed.code, failed.said]).toEqual([
      1,
      expect.stringContaining("the editor exited with 1; nothing was changed"),
    ]);
  });
});

describe("encrypt-string values", () => {
  test("are printed in order, each under its name", async () => {
    const { out } = await vault(`encrypt-string one two --name a --name b ${first}`);
    expect(out.match(/^\S.*$/gm)).toEqual(["a: !vault |", "b: !vault |"]);
    expect(out).toMatch(/^ {10}\$ANSIBLE_VAULT/m);
    expect((await vault(`encrypt-string one ${first}`)).out).toMatch(/^!vault \|\n {2}\$ANSIBLE_VAULT/);
  });

  test.each([
    ["één", true],
    ["--prompt", true],
    ["--prompt --show-input", false],
  ])(
    'encrypt-string encrypts an argument or prompted text (arguments: "%s", typing hidden: %s)',
    async (words, isHidden) => {
      const prompt: CliIo["prompt"] = async (_, { hidden } = {}) => (hidden === isHidden ? "één" : "other");
      const { out } = await vault(`encrypt-string ${words} ${first}`, { prompt });
      write("out", out.replace(/^.*\n/, "").replaceAll(" ", ""));
      expect((await vault(`view out ${first}`)).out).toBe("één");
    },
  );

  test("can come from stdin or a prompt", async () => {
    const readStdin = () => Promise.resolve(Buffer.from("piped"));
    expect((await vault(`encrypt-string --stdin-name key ${first}`, { readStdin })).out).toMatch(
      /^key: !vault/,
    );
    const typed = await vault(`encrypt-string --prompt --name key ${first}`, typing("typed"));
    expect(typed.out.match(/!vault/g)).toHaveLength(1);
  });
});

describe("a prompted password", () => {
  test("is asked for twice to encrypt and once to decrypt", async () => {
    expect((await vault("encrypt clear.yml", typing("word", "word"))).code).toBe(0);
    expect((await vault("view clear.yml", typing("word"))).out).toBe(text);
  });

  test.each([
    [["word", "wrod"], "the two passwords differ"],
    [[""], "the password is empty"],
  ])("the prompt replies %j are rejected, and nothing is written", async (typed, said) => {
    expect((await vault("encrypt clear.yml", typing(...typed))).said).toContain(said);
    expect(read("clear.yml")).toBe(text);
  });
});

describe("a password from a file", () => {
  test.each([
    ["gone", "the file", "does not exist"],
    [".", "is not a file", ""],
    ["empty", "gives an empty password", "write the password into"],
    ["sealed", "is itself encrypted", ""],
    ["fails", 'exited with 3: no key"', ""],
    ["unusable", "exited with 126", "chmod -x"],
    ["unknown", "exited with 127", "chmod -x"],
    ["--vault-id dev@", "names no source", "write label@file"],
  ])("is rejected for the unusable source %s", async (name, state, fix) => {
    write("empty", "\n");
    write("sealed", "$ANSIBLE_VAULT;1.1;AES256\n00\n");
    write("fails", "#!/bin/sh\necho 'no key\"' >&2\nexit 3\n", 0o755);
    write("unusable", "#!/bin/sh\nexit 126\n", 0o755);
    write("unknown", "#!/bin/sh\nexit 127\n", 0o755);
    const { code, said } = await vault(
      `encrypt clear.yml ${name.startsWith("-") ? name : `--vault-password-file ${name}`}`,
    );
    expect([code, said]).toEqual([1, expect.stringContaining(state)]);
    expect(said).toContain(fix);
    expect(said.includes("chmod -x")).toBe(fix === "chmod -x");
    expect(read("clear.yml")).toBe(text);
  });

  test("can come from a script, which gets the vault id only if it is a -client script", async () => {
    write("ask-client", '#!/bin/sh\nprintf "%s" "$*"\n', 0o755);
    write("ask", '#!/bin/sh\nprintf "<%s>" "$*"\n', 0o755);
    await vault("encrypt clear.yml --vault-id dev@ask-client");
    expect((await vault("view clear.yml --vault-id dev@./ask-client")).out).toBe(text);
    write("told", "--vault-id dev");
    expect((await vault("view clear.yml --vault-id dev@told")).out).toBe(text);
    await vault("encrypt pass --vault-id dev@ask --output out");
    write("told", "<>");
    expect((await vault("view out --vault-id dev@told")).out).toBe("first\n");
  });
});

describe("vault usage:", () => {
  test.each([
    ["", /^ {2}provision vault create FILE/],
    ["encrpt clear.yml", /provision vault encrypt clear.yml/],
    ["view", /provision vault view FILE/],
    [`view clear.yml ${first}`, /not vault-encrypted[\s\S]*cat clear.yml/],
    [`view gone.yml ${first}`, /file not found/],
    ["encrypt clear.yml --vault-id a@pass --vault-id b@other", /several vault ids were given: a, b/],
    [`encrypt clear.yml ${first} --encrypt-vault-id c`, /no password was given for the id "c"/],
    [`encrypt clear.yml pass --output out ${first}`, /--output cannot be used with several files/],
    [`edit clear.yml pass ${first}`, /takes one file/],
    [`create clear.yml pass ${first}`, /takes one file/],
  ])(
    "invalid arguments get an error that explains the mistake, and no file changes (vault %s)",
    async (words, told) => {
      const { code, said } = await vault(words);
      expect([code, said]).toEqual([1, expect.stringMatching(told)]);
      expect([read("clear.yml"), existsSync(join(folder, "out"))]).toEqual([text, false]);
    },
  );

  test("encrypted data is not encrypted again", async () => {
    await vault(`encrypt clear.yml ${first}`);
    expect((await vault(`encrypt clear.yml ${first}`)).said).toMatch(
      /already encrypted[\s\S]*vault rekey clear.yml/,
    );
    const readStdin = () => Promise.resolve(readFileSync(join(folder, "clear.yml")));
    const piped = await vault(`encrypt ${first}`, { readStdin });
    expect(piped.said).toContain("encrypt standard input");
  });

  test("--encrypt-vault-id selects among several ids", async () => {
    await vault("encrypt clear.yml --vault-id a@pass --vault-id b@other --encrypt-vault-id b");
    expect(read("clear.yml")).toContain(";b\n");
  });
});

describe("password prompts:", () => {
  const env = { HOME: folder, EDITOR: "true" };

  test.each([
    ["encrypt clear.yml", 2, "Encryption successful\n"],
    ["encrypt clear.yml --output -", 2, ""],
    ["create out", 2, ""],
    ["encrypt-string x", 2, ""],
    ["decrypt sealed", 1, "Decryption successful\n"],
    ["decrypt sealed --output -", 1, ""],
    ["edit sealed", 1, ""],
    ["rekey sealed", 3, "Rekey successful\n"],
  ])("vault %s prompts %i times", async (words, times, said) => {
    await vault(`encrypt clear.yml --output sealed ${first}`);
    const prompt = vi.fn(async () => "first");
    expect(await vault(words, { env, prompt })).toMatchObject({ code: 0, said });
    expect(prompt).toHaveBeenCalledTimes(times);
  });
});

test("a success message is printed if any of the inputs is written to a file", async () => {
  const piping = (bytes: Uint8Array) => ({ readStdin: async () => bytes });
  const sealed = await vault(`encrypt - clear.yml ${first}`, piping(Buffer.from("piped")));
  expect(sealed.said).toBe("Encryption successful\n");
  expect(await vault(`decrypt - clear.yml ${first}`, piping(Buffer.from(sealed.out)))).toEqual({
    code: 0,
    out: "piped",
    said: "Decryption successful\n",
  });
});

test.each([
  ["one -", 2],
  ["one --stdin-name key", 2],
  ["", 1],
])("encrypt-string %s reads standard input too", async (words, values) => {
  expect((await vault(`encrypt-string ${words} ${first}`)).out.match(/!vault/g)).toHaveLength(values);
});

describe("the editor", () => {
  const editing = (words: string, EDITOR: string, more = {}) =>
    vault(words, { env: { HOME: folder, EDITOR, ...more } });
  const tellsPlace = `sh -c 'printf %s "$0" >>"$0"'`;

  test("gets a file of the same name in XDG_RUNTIME_DIR, which is removed afterwards", async () => {
    const memory = mkdtempSync(join(folder, "run-"));
    await editing(`create out ${first}`, tellsPlace, { XDG_RUNTIME_DIR: memory });
    const place = (await vault(`view out ${first}`)).out;
    expect([dirname(dirname(place)), basename(place), readdirSync(memory)]).toEqual([memory, "out", []]);
  });

  test.skipIf(!existsSync("/dev/shm"))(
    "starts in the working directory, and gets a file in /dev/shm without XDG_RUNTIME_DIR",
    async () => {
      await editing(`create ./out ${first}`, `sh -c 'cat pass >"$0"; printf %s "$0" >>"$0"'`);
      expect((await vault(`view out ${first}`)).out).toMatch(/^first\n\/dev\/shm\/provision-vault-\w+\/out$/);
    },
  );

  test("still works if XDG_RUNTIME_DIR does not exist", async () => {
    expect(
      (await editing(`create out ${first}`, "true", { XDG_RUNTIME_DIR: join(folder, "gone") })).code,
    ).toBe(0);
  });

  test.each([
    ["", "b"],
    ["--encrypt-vault-id a", "a"],
  ])("editing with the vault options %j saves the changes under the vault id %s", async (words, id) => {
    await vault("encrypt clear.yml --vault-id b@other");
    await editing(`edit clear.yml --vault-id a@pass --vault-id b@other ${words}`, `sh -c 'echo new >"$0"'`);
    expect(read("clear.yml")).toContain(`;${id}\n`);
    expect((await vault("view clear.yml --vault-id a@pass --vault-id b@other")).out).toBe("new\n");
  });

  test.each([
    ["vi '", "the editor command has an unclosed quote"],
    ["/nowhere/vi", "the editor could not be started"],
    ["false", "exited with 1"],
  ])("vault create with the editor command %s creates no file and fails with: %s", async (editor, said) => {
    const ended = await editing(`create out ${first}`, editor);
    expect([ended.said, existsSync(join(folder, "out"))]).toEqual([expect.stringContaining(said), false]);
  });
});

test("encrypting a file keeps its mode and its owner", async () => {
  write("out", text);
  chmodSync(join(folder, "out"), 0o1640);
  // Only root can change a file's owner.
  if (process.getuid?.() === 0) chownSync(join(folder, "out"), 4321, 4322);
  const { mode, uid, gid } = statSync(join(folder, "out"));
  expect((await vault(`encrypt out ${first}`)).code).toBe(0);
  expect(statSync(join(folder, "out"))).toMatchObject({ mode, uid, gid });
});

test.each([
  ["view claer.yml", /why: looked for .*claer.yml\n +fix: write "clear.yml" instead of "claer.yml"\n$/],
  ["view .", /the path is a directory/],
  ["view pass/x", /not readable \(ENOTDIR\)\n(?!.*(why|fix):)/],
  ["encrypt clear.yml --output none/out", /error\[missing-file\].*not writable \(ENOENT\)/s],
  ["encrypt clear.yml --output .", /not a regular file/],
  ["encrypt clear.yml --vault-id a@other", /fix: --encrypt-vault-id a\n/],
  ["create clear.yml", /the file already exists/],
])("vault %s reports the cause of its failure", async (words, told) => {
  expect(await vault(`${words} ${first}`)).toMatchObject({ code: 1, said: expect.stringMatching(told) });
});

test.each([
  [{ VISUAL: "false", EDITOR: "true" }, 'edit with "false": the editor exited with 1; nothing was changed'],
  [{ VISUAL: "", EDITOR: "sh -c 'kill -9 $$'" }, "the editor exited with SIGKILL; nothing was changed"],
  [{ EDITOR: "a 'b" }, `edit with "a 'b": the editor command has an unclosed quote`],
])(
  "the failure of the editor that %j selects is reported (a non-empty VISUAL overrides EDITOR)",
  async (env, told) => {
    const { said } = await vault(`create out ${first}`, { env });
    expect(said).toContain(told);
    expect(said).toMatch(/error\[bad-vault\].*fix: set EDITOR/s);
  },
);

test("the editor's temporary file and a new output file have mode 0600", async () => {
  await vault(`create out ${first}`, { env: { EDITOR: `sh -c 'ls -l "$0" >"$0"'` } });
  expect((await vault(`view out ${first}`)).out).toMatch(/^-rw-------/);
  rmSync(join(folder, "out"));
  await vault(`encrypt clear.yml --output out ${first}`);
  expect(statSync(join(folder, "out")).mode & 0o7777).toBe(0o600);
});

test("encrypt-string accepts an option-like value after --, and can write to a file", async () => {
  await vault(`encrypt_string ${first} --output out -n a -n b - -- -x`);
  expect(read("out")).toMatch(/^a: !vault \|\n( {10}\S+\n)+b: !vault \|\n( {10}\S+\n)+$/);
});

test("a vault subcommand with --help changes nothing", async () => {
  expect([(await vault(`encrypt clear.yml ${first} --help`)).code, read("clear.yml")]).toEqual([0, text]);
});
