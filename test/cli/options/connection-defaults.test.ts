import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import type { CliIo } from "../../../src/cli/io.ts";
import { readConnectionDefaults } from "../../../src/cli/options/connection-defaults.ts";
import { parseOptions } from "../../../src/cli/options/parse-options.ts";
import { allRunOptions } from "../../../src/cli/options/run-options.ts";
import { readAnsibleConfig } from "../../../src/provisioning/config/ansible-config.ts";
import { capturedIo } from "../../support/captured-io.ts";

const cwd = mkdtempSync(join(tmpdir(), "provision-connection-"));
writeFileSync(join(cwd, "secret"), "from a file\n", { mode: 0o600 });
writeFileSync(join(cwd, "other"), "sésame\n", { mode: 0o600 });
afterAll(() => rmSync(cwd, { recursive: true }));

/** Returns the connection defaults for these options and environment variables, and the prompts that were shown. */
async function read(
  line: string,
  env: Readonly<Record<string, string>> = {},
  answers: readonly string[] = [],
) {
  const asked: string[] = [];
  const shown: string[] = [];
  const prompt: CliIo["prompt"] = async (question, { hidden } = {}) => {
    if (hidden !== true) shown.push(question);
    return answers[asked.push(question) - 1] ?? "";
  };
  const io = capturedIo({ cwd, env: { HOME: cwd, ...env }, prompt, canAsk: true });
  const options = parseOptions(
    allRunOptions,
    line.split(" ").filter((word) => word !== ""),
  );
  return { asked, shown, ...(await readConnectionDefaults(options, io, readAnsibleConfig(io))) };
}

test.each([
  [
    "",
    {},
    {
      user: undefined,
      connection: undefined,
      become: false,
      hostKeyChecking: "strict",
      timeoutMs: undefined,
    },
  ],
  [
    "-u ann -c ssh -T 3 -b --become-user bob",
    {},
    { user: "ann", connection: "ssh", timeoutMs: 3000, become: true, becomeUser: "bob" },
  ],
  ["--syntax-check", { ANSIBLE_ASK_PASS: "1", ANSIBLE_BECOME_ASK_PASS: "1" }, { asked: [] }],
  ["", { ANSIBLE_SSH_RETRIES: "4" }, { sshRetries: "4" }],
  ["-c paramiko", {}, { connection: "ssh", isParamiko: true }],
  ["-K", { ANSIBLE_BECOME_PASSWORD_FILE: "secret" }, { asked: ["BECOME password: "] }],
  ["--become", { ANSIBLE_DOAS_USER: "eve" }, { becomeByMethod: { doas: { user: "eve" } } }],
  ["--become", { ANSIBLE_SUDO_CHDIR: "/" }, { becomeByMethod: { sudo: { chdir: "/" } } }],
  ["--become-user bob", { ANSIBLE_SUDO_USER: "eve" }, { becomeByMethod: { sudo: { user: "bob" } } }],
  ["-c smart", {}, { connection: undefined }],
  ["-u ann", { ANSIBLE_REMOTE_USER: "eve" }, { user: "ann" }],
  ["", { ANSIBLE_REMOTE_USER: "eve", ANSIBLE_BECOME: "true" }, { user: "eve", become: true }],
  ["", { ANSIBLE_HOST_KEY_CHECKING: "false" }, { hostKeyChecking: "off" }],
  ["--accept-new-host-keys", { ANSIBLE_HOST_KEY_CHECKING: "false" }, { hostKeyChecking: "accept-new" }],
  [
    "-k --connection-password-file other",
    { ANSIBLE_CONNECTION_PASSWORD_FILE: "secret" },
    { password: "sésame", asked: [] },
  ],
  [
    "-K --become-password-file other",
    { ANSIBLE_BECOME_PASSWORD_FILE: "secret" },
    { becomePassword: "sésame", asked: [] },
  ],
  ["--ssh-config none", {}, { sshConfigFile: "none" }],
  ["--ssh-config own", {}, { sshConfigFile: join(cwd, "own") }],
  [
    "--connection-password-file secret --become-password-file ~/secret",
    {},
    { password: "from a file", becomePassword: "from a file" },
  ],
])(
  "SSH and become settings are read from options and environment variables (options: %j, environment: %j)",
  async (line, env, wanted) => {
    expect(await read(line, env)).toMatchObject(wanted);
  },
);

test.each([
  ["-k", ["p1"], { password: "p1", becomePassword: undefined, asked: ["SSH password: "] }],
  ["-K", ["p2"], { password: undefined, becomePassword: "p2", asked: ["BECOME password: "] }],
  ["-k -K", ["p1", ""], { password: "p1", becomePassword: "p1" }],
  ["-k -K --become-method su", ["p1", "p2"], { becomePassword: "p2", becomeMethod: "su" }],
])("%s prompts for a password", async (line, answers, wanted) => {
  expect(await read(line, {}, answers)).toMatchObject(wanted);
});

test.each([
  ["-c dokcer", 'unsupported --connection "dokcer"'],
  ["--become-method magic", 'unsupported --become-method "magic"'],
])("the unsupported option %s is rejected", async (line, state) => {
  await expect(read(line)).rejects.toThrow(state);
});

test("without a terminal, there is no prompt for a passphrase or an unknown host key", async () => {
  const io = capturedIo({ cwd, env: { HOME: cwd } });
  expect(await readConnectionDefaults(parseOptions([], []), io, readAnsibleConfig(io))).toMatchObject({
    askSecret: undefined,
    confirmHostKey: undefined,
  });
});

test("passwords and passphrases are not echoed", async () => {
  const { askSecret, shown } = await read("-k -K", {}, ["p1", "p2", "phrase"]);
  expect([await askSecret?.("Passphrase"), shown]).toEqual(["phrase", []]);
});

test.each([
  ["yes", true],
  [" Y ", true],
  ["", false],
  ["no", false],
  ["yesterday", false],
  ["nay", false],
])("only yes or y accepts an unknown host key (reply: %j, accepted: %s)", async (answer, isTaken) => {
  const { confirmHostKey, shown } = await read("", {}, [answer]);
  expect([await confirmHostKey?.("Trust it?"), shown]).toEqual([isTaken, ["Trust it? (yes/no) "]]);
});

test("SSH options on the command line override the configured ones, and -T 1 is a valid timeout", async () => {
  const env = { ANSIBLE_SSH_COMMON_ARGS: "-4", ANSIBLE_SSH_EXTRA_ARGS: "-C" };
  expect(await read("--ssh-common-args=-6 --ssh-common-args=-A -T 1", env)).toMatchObject({
    sshArguments: { ssh_common_args: "-6 -A", ssh_extra_args: "-C" },
    timeoutMs: 1_000,
  });
});

describe("with every connection setting configured", () => {
  const env = {
    ANSIBLE_TRANSPORT: "docker",
    ANSIBLE_TIMEOUT: "12",
    ANSIBLE_REMOTE_PORT: "2222",
    ANSIBLE_PRIVATE_KEY_FILE: "/key",
    ANSIBLE_BECOME_METHOD: "su",
    ANSIBLE_BECOME_USER: "app",
    ANSIBLE_BECOME_EXE: "/bin/su",
    ANSIBLE_BECOME_FLAGS: "-l -m",
    ANSIBLE_EXECUTABLE: "/bin/bash",
    ANSIBLE_PYTHON_INTERPRETER: "/py",
    ANSIBLE_SSH_ARGS: "-A",
    ANSIBLE_SSH_COMMON_ARGS: "-4",
    ANSIBLE_SSH_EXTRA_ARGS: "-C",
  };

  test("the configured values are used", async () => {
    expect(await read("", env)).toMatchObject({
      connection: "docker",
      timeoutMs: 12_000,
      port: 2222,
      privateKeyFile: "/key",
      becomeMethod: "su",
      becomeUser: "app",
      becomeExe: "/bin/su",
      becomeFlags: ["-l", "-m"],
      shellExecutable: "/bin/bash",
      pythonInterpreter: "/py",
      sshArguments: { ssh_args: "-A", ssh_common_args: "-4", ssh_extra_args: "-C" },
    });
  });

  test("command line options override the configured values", async () => {
    const line = "-c local -T 3 --key-file /own --become-method sudo --become-user bob --ssh-extra-args=-q";
    expect(await read(line, env)).toMatchObject({
      connection: "local",
      timeoutMs: 3000,
      privateKeyFile: "/own",
      becomeMethod: "sudo",
      becomeUser: "bob",
      sshArguments: { ssh_extra_args: "-q" },
    });
  });
});

test.each([
  [{ ANSIBLE_CONNECTION_PASSWORD_FILE: "secret" }, ["from a file", undefined, []]],
  [{ ANSIBLE_BECOME_PASSWORD_FILE: "secret" }, [undefined, "from a file", []]],
  [{ ANSIBLE_ASK_PASS: "yes" }, ["typed", undefined, ["SSH password: "]]],
  [
    {
      ANSIBLE_CONNECTION_PASSWORD_FILE: "secret",
      ANSIBLE_BECOME_ASK_PASS: "yes",
      ANSIBLE_BECOME_METHOD: "su",
    },
    ["from a file", "typed", ["BECOME password (Enter: the login password): "]],
  ],
])(
  "with the environment %j, the login password, the become password and the prompts shown are %j",
  async (env, wanted) => {
    const { password, becomePassword, asked } = await read("", env, ["typed"]);
    expect([password, becomePassword, asked]).toEqual(wanted);
  },
);
