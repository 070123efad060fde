import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { readAnsibleConfig } from "../../src/cli/ansible-config.ts";
import { connectionOf } from "../../src/cli/connection-defaults.ts";
import type { CliIo } from "../../src/cli/io.ts";
import { parseOptions } from "../../src/cli/parse-options.ts";
import { connectionOptions } from "../../src/cli/run-options.ts";
import { capturedIo } from "../support/captured-io.ts";

const cwd = mkdtempSync(join(tmpdir(), "provision-connection-"));
writeFileSync(join(cwd, "secret"), "from a file\n", { mode: 0o600 });
afterAll(() => rmSync(cwd, { recursive: true }));

/** What options and variables of ansible.cfg come to, and what was asked on the way. */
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
    connectionOptions,
    line.split(" ").filter((word) => word !== ""),
  );
  return { asked, shown, ...(await connectionOf(options, io, readAnsibleConfig(io))) };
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
  ["-c smart", {}, { connection: undefined }],
  ["-u ann", { ANSIBLE_REMOTE_USER: "eve" }, { user: "ann" }],
  ["", { ANSIBLE_REMOTE_USER: "eve", ANSIBLE_BECOME: "true" }, { user: "eve", become: true }],
  ["", { ANSIBLE_HOST_KEY_CHECKING: "false" }, { hostKeyChecking: "off" }],
  ["--accept-new-host-keys", { ANSIBLE_HOST_KEY_CHECKING: "false" }, { hostKeyChecking: "accept-new" }],
  ["--ssh-config none", {}, { sshConfigFile: "none" }],
  ["--ssh-config own", {}, { sshConfigFile: join(cwd, "own") }],
  [
    "--connection-password-file secret --become-password-file ~/secret",
    {},
    { password: "from a file", becomePassword: "from a file" },
  ],
])("%j with %j", async (line, env, wanted) => {
  expect(await read(line, env)).toMatchObject(wanted);
});

test.each([
  ["-k", ["p1"], { password: "p1", becomePassword: undefined, asked: ["Login password: "] }],
  ["-K", ["p2"], { password: undefined, becomePassword: "p2", asked: ["Password of sudo: "] }],
  ["-k -K", ["p1", ""], { password: "p1", becomePassword: "p1" }],
  ["-k -K --become-method su", ["p1", "p2"], { becomePassword: "p2", becomeMethod: "su" }],
])("%s asks", async (line, answers, wanted) => {
  expect(await read(line, {}, answers)).toMatchObject(wanted);
});

test.each([
  ["-c dokcer", '--connection is "dokcer"'],
  ["--become-method magic", '--become-method is "magic"'],
])("%s is refused", async (line, state) => {
  await expect(read(line)).rejects.toThrow(state);
});

test("no password and no passphrase is shown while it is typed", async () => {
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
])("an unknown host key is taken on %j: %s", async (answer, isTaken) => {
  const { confirmHostKey, shown } = await read("", {}, [answer]);
  expect([await confirmHostKey?.("Trust it?"), shown]).toEqual([isTaken, ["Trust it? (yes/no) "]]);
});

test("options of ssh that are typed win over those of ansible.cfg, and one second may be waited", async () => {
  const env = { ANSIBLE_SSH_COMMON_ARGS: "-4", ANSIBLE_SSH_EXTRA_ARGS: "-C" };
  expect(await read("--ssh-common-args=-6 --ssh-common-args=-A -T 1", env)).toMatchObject({
    sshArguments: { ssh_common_args: "-6 -A", ssh_extra_args: "-C" },
    timeoutMs: 1_000,
  });
});
