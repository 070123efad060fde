import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir, userInfo } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import type { ConnectionPlan } from "../../../../../src/provisioning/transport/session.ts";
import { readSshConfig } from "../../../../../src/provisioning/transport/ssh/config/ssh-config.ts";
import {
  type SshSettings,
  sshSettings,
} from "../../../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import { directoryWith } from "../../../project-files.ts";
import { sshOptionsFrom } from "../../session-helpers.ts";

const folder = mkdtempSync(join(tmpdir(), "provision-ssh-config-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
let count = 0;

function settingsOf(config: string, plan: Partial<ConnectionPlan> = {}) {
  const file = join(folder, `config-${count++}`);
  writeFileSync(file, config);
  return sshSettings({
    name: "web1",
    connection: "ssh",
    host: "web1",
    connectTimeoutMs: 10_000,
    hostKeyChecking: "strict",
    sshConfigFile: file,
    ...plan,
  });
}

test("the user in user@host overrides ssh_config's User, but not ansible_user", async () => {
  const config = "Host web\nUser other\nPort 23\n";
  const host = "LAN\\a@corp@web";
  expect(await settingsOf(config, { host })).toMatchObject({ user: "LAN\\a@corp", host: "web", port: 23 });
  expect((await settingsOf(config, { host, user: "ann" })).user).toBe("ann");
});

describe("names that may come from an untrusted host", () => {
  const proxy = "ProxyCommand nc %h %p %r\n";
  test.each<[string, Partial<ConnectionPlan>]>([
    ...[
      "$(id)",
      "`id`",
      "a;b",
      "a b",
      "a\n",
      "-oX",
      "*",
      "a,b",
      "@revoked",
      "a@-oX",
      "-oX@a",
      "a\nPort 1@a",
      "../x",
    ].map((host): [string, Partial<ConnectionPlan>] => ["", { host }]),
    ["", { user: "a\nProxyCommand id" }],
    ["", { privateKeyFile: "a\nProxyCommand id" }],
    ["UserKnownHostsFile /k/%r\n", { user: "../x" }],
    ["HostName %r\n", { user: "*" }],
    [proxy, { user: "$(id)" }],
    [proxy, { user: "a$IFS-e" }],
    [proxy, { user: "a -e" }],
    ['Match exec "true %r"\n', { user: "a;true" }],
  ])(
    "a host, user or key name with special characters is rejected (ssh_config: %j, names: %j)",
    (config, plan) => expect(settingsOf(config, plan)).rejects.toThrow(/ contains "/),
  );

  test("key contents given instead of a key path are never quoted in the error", () =>
    expect(settingsOf("", { privateKeyFile: "PRIVATE KEY-----\nAAAA" })).rejects.toThrow(
      /^(?!.*AAAA).*contains the key itself/s,
    ));

  test.each([
    ["fe80::1%lo", "LAN\\ann"],
    ["a_b.example", "pc$"],
    ["vm+gate", "ann@example.org"],
  ])("the host %s and the user %s are valid", async (host, user) => {
    expect((await settingsOf(proxy, { host, user })).proxyCommand).toBe(`nc ${host} 22 ${user}`);
  });

  test("a user name may contain a space, and %r in an ssh -W jump expands to the user", async () => {
    expect((await settingsOf("ProxyCommand nc %h %p\n", { user: "Ann Lee" })).user).toBe("Ann Lee");
    expect((await settingsOf("ProxyCommand ssh -W %h:%p %r@b\n", { user: "ann" })).jumps).toEqual(["ann@b"]);
  });
});

describe("SSH settings", () => {
  test("ssh_config sets the host, user, port, key and known_hosts file", async () => {
    const config = `Host web*\n  HostName %h.example.com\n  User deploy\n  Port 2222\n  IdentityFile ~/.ssh/deploy\n  IdentitiesOnly yes\n  UserKnownHostsFile /k/%h\n  ConnectTimeout 3\n  IdentityAgent none\n`;
    expect(await settingsOf(config)).toMatchObject({
      host: "web1.example.com",
      user: "deploy",
      port: 2222,
      identitiesOnly: true,
      connectTimeoutMs: 3000,
      identityFiles: [join(homedir(), ".ssh/deploy")],
      knownHostsFiles: ["/k/web1.example.com", "/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2"],
    });
  });

  test("the inventory takes precedence over ssh_config", async () => {
    const config = "Host *\n  User a\n  Port 1\n  ProxyJump b\n  IdentityFile /k/a\n";
    const settings = await settingsOf(config, {
      user: "me",
      port: 23,
      sshOptions: sshOptionsFrom("ProxyJump c,d\nUser nobody\nConnectTimeout 30"),
      privateKeyFile: "/k/me",
    });
    expect(settings).toMatchObject({
      user: "me",
      port: 23,
      jumps: ["c", "d"],
      connectTimeoutMs: 30_000,
      identityFiles: ["/k/me", "/k/a"],
    });
  });

  test("OpenSSH's defaults apply if nothing is configured", async () => {
    const settings = await settingsOf("");
    expect(settings).toMatchObject({
      host: "web1",
      port: 22,
      user: userInfo().username,
      jumps: [],
      hostKeyChecking: "strict",
    });
    expect(settings.knownHostsFiles[0]).toBe(join(homedir(), ".ssh/known_hosts"));
  });

  test.each([
    ["no", "off"],
    ["off", "off"],
    ["accept-new", "accept-new"],
    ["yes", "strict"],
    ["ask", "strict"],
  ])("StrictHostKeyChecking %s maps to %s", async (word, checking) => {
    expect((await settingsOf(`Host *\n  StrictHostKeyChecking ${word}\n`)).hostKeyChecking).toBe(checking);
  });

  test("the inventory's host key checking takes precedence over ssh_config", async () => {
    const config = "StrictHostKeyChecking yes\n";
    expect((await settingsOf(config, { hostKeyChecking: "accept-new" })).hostKeyChecking).toBe("accept-new");
  });

  test.each<[string, Partial<SshSettings>]>([
    ["", { forwardsAgent: false, family: 0, logins: ["publickey", "password", "keyboard-interactive"] }],
    ["ForwardAgent yes", { forwardsAgent: true }],
    ["ForwardAgent /run/agent\nIdentityAgent none", { forwardsAgent: false }],
    ["ForwardAgent no", { forwardsAgent: false }],
    ["AddressFamily inet", { family: 4 }],
    ["AddressFamily inet6", { family: 6 }],
    ["ServerAliveInterval 30\nServerAliveCountMax 2", { aliveIntervalMs: 30_000, aliveCountMax: 2 }],
    ["PubkeyAuthentication no", { logins: ["password", "keyboard-interactive"] }],
    ["PasswordAuthentication no\nKbdInteractiveAuthentication no", { logins: ["publickey"] }],
    ["PreferredAuthentications password,publickey", { logins: ["password", "publickey"] }],
    ["IdentityFile none", { identityFiles: [], namedIdentities: true }],
    ["IdentityAgent none", { agent: undefined }],
    ["IdentityAgent /run/%h", { agent: "/run/web1" }],
    ["UserKnownHostsFile /k\nGlobalKnownHostsFile none", { knownHostsFiles: ["/k"] }],
    ["UserKnownHostsFile none\nGlobalKnownHostsFile /g", { knownHostsFiles: ["/dev/null", "/g"] }],
    ["SetEnv A=b=c", { environment: { A: "b=c" } }],
  ])("the ssh_config text %j has the same meaning as in OpenSSH", async (config, settings) => {
    expect(await settingsOf(config)).toMatchObject(settings);
  });

  test.each(["Port 0", "Port 65536", "Port ssh", "ConnectTimeout soon"])(
    "the invalid ssh_config line %s is rejected",
    async (config) => {
      await expect(settingsOf(config)).rejects.toMatchObject({ code: "bad-ssh-config" });
    },
  );

  test("Include reads other files, and a file that includes itself is rejected", async () => {
    writeFileSync(join(folder, "extra"), "Host web1\n  User included\n");
    expect((await settingsOf(`Include ${folder}/extra\n`)).user).toBe("included");
    writeFileSync(join(folder, "loop"), `Include ${folder}/loop\n`);
    await expect(settingsOf(`Include ${folder}/loop\n`)).rejects.toMatchObject({ code: "bad-ssh-config" });
  });

  test("a missing config file is an error if it was named explicitly", async () => {
    await expect(settingsOf("", { sshConfigFile: join(folder, "none") })).rejects.toMatchObject({
      code: "bad-ssh-config",
    });
  });

  test("a port in ssh_args overrides the inventory's port, but one in ssh_common_args does not", async () => {
    const [before] = sshOptionsFrom("Port 1").behind ?? [];
    const { port } = await settingsOf("", { port: 2, sshOptions: { before: before && [before] } });
    expect(port).toBe(1);
    expect((await settingsOf("", { port: 2, sshOptions: sshOptionsFrom("Port 3") })).port).toBe(2);
  });

  test("an explicit timeout takes precedence over ssh_config, and the default one does not", async () => {
    const config = "ConnectTimeout 1m30\n";
    expect((await settingsOf(config)).connectTimeoutMs).toBe(90_000);
    expect((await settingsOf(config, { isTimeoutGiven: true })).connectTimeoutMs).toBe(10_000);
  });

  test.each([
    ["ssh -W %h:%p bastion", { jumps: ["bastion"] }],
    ["ssh -q -l me -p 2222 bastion -W [%h]:%p", { jumps: ["me@bastion:2222"] }],
    ["ssh -i other.pem -W %h:%p bastion", { proxyCommand: "ssh -i other.pem -W web1:22 bastion" }],
    ["ssh -p 2222 -W %h:%p bastion", { jumps: ["bastion:2222"] }],
    ["ssh bastion", { proxyCommand: "ssh bastion" }],
    ["other -W %h:%p bastion", { proxyCommand: "other -W web1:22 bastion" }],
    ["ssh -W %h:%p", { proxyCommand: "ssh -W web1:22" }],
    ["ssh -W %h:%p -v", { proxyCommand: "ssh -W web1:22 -v" }],
    ["ssh -W %h:%p bastion -v", { proxyCommand: "ssh -W web1:22 bastion -v" }],
    ["none", { jumps: [] }],
  ])("ProxyCommand %s becomes a jump host only if it is a plain ssh -W", async (command, way) => {
    expect(await settingsOf(`ProxyCommand ${command}\nProxyJump late\n`)).toMatchObject(way);
  });

  test.each<[string, string[]]>([
    ["ControlMaster auto\nCompression yes\nGSSAPIAuthentication no", []],
    ["GSSAPIAuthentication yes", [":1: the SSH option gssapiauthentication is ignored"]],
    ["ConectTimeout 3", [':1: unknown SSH option "conecttimeout": did you mean connecttimeout?']],
    ["IgnoreUnknown New*\nNewest yes", []],
    ["IgnoreUnknown Other,New*\nNewest yes\nNext yes", [':3: unknown SSH option "next"']],
  ])("only unknown or ineffective options cause a warning (ssh_config: %j)", async (config, said) => {
    const heard: string[] = [];
    await settingsOf(config, { warn: (message) => heard.push(message) });
    expect(heard).toEqual(said.map((text) => expect.stringContaining(text)));
  });
});

test.each([
  ["SendEnv LANG LC_AL* LX_?", { LANG: "de_DE", LC_ALL: "de_DE", LX_A: "a" }],
  ["SendEnv LANG\nSetEnv LANG=C", { LANG: "C" }],
  ["SendEnv LX_?\nSendEnv -LX_A", { LX_A: "a" }],
  ["SendEnv LX_A\nSendEnv -LX*", {}],
  ["SendEnv LX.A LX_(", {}],
  ["SendEnv LX_A\nSetEnv LX_A=b=c LANG=C", { LX_A: "b=c", LANG: "C" }],
])("the ssh_config text %j sends the environment variables %j", async (config, environment) => {
  for (const [name, value] of Object.entries({ LANG: "de_DE", LC_ALL: "de_DE", LX_A: "a" }))
    vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await settingsOf(config)).environment).toEqual(environment);
});

test.each<[string, Partial<SshSettings>]>([
  ["ConnectTimeout 1w1d1H1m1s", { connectTimeoutMs: 694_861_000 }],
  [
    "ConnectTimeout none\nPort 65535\nConnectionAttempts 0",
    { connectTimeoutMs: 10_000, port: 65_535, connectAttempts: 1 },
  ],
])("the ssh_config text %j gives the settings %j", async (config, settings) =>
  expect(await settingsOf(config)).toMatchObject(settings),
);

test.each<[string, Partial<SshSettings>]>([
  ["ConnectionAttempts 3", { connectAttempts: 3, localAddress: undefined }],
  ["BindInterface lo", { localAddress: "127.0.0.1" }],
  ["RemoteForward 80 a:81\nRemoteForward 82 b:83\nPort 1", { remoteForwards: ["80 a:81", "82 b:83"] }],
  ["IdentityFile /a\nIdentityFile /b\nIdentityFile /a", { identityFiles: ["/a", "/b"] }],
  ["User\tjörg\t# tabs\nIdentityFile /a\t/b", { user: "jörg", identityFiles: ["/a", "/b"] }],
  [String.raw`User "it's"\'`, { user: "it's'" }],
  [
    "Port 1\nUser u\nHostName h\nProxyCommand nc 'a  b' %n %r@%h:%p",
    { proxyCommand: "nc 'a  b' web1 u@h:1" },
  ],
  ["# Ann's Port 1\nPort 2 # or 3", { port: 2 }],
  ["Host db\n Port 1\nHost web1\n Port 2", { port: 2 }],
  ["Match user nobody\n Port 1\nMatch all\n Port 2", { port: 2 }],
  ["HostName %h.lan\nMatch host web1.lan\n Port 1", { port: 1 }],
  ["Match host web1\n Port 1", { port: 1 }],
  ["HostName real\nHost real\n Port 1", { host: "real", port: 22 }],
  ["Match canonical\n Port 1", { port: 22 }],
  ["HostName real\nHost real\n Port 1\nMatch final\n User late", { port: 1, user: "late" }],
  ["Match final\n HostName late", { host: "web1" }],
  [String.raw`User "a b"\ c\"\\`, { user: 'a b c"\\' }],
  [String.raw`User 'a\ b'\c`, { user: "a\\ b\\c" }],
])("the ssh_config text %j is parsed as in OpenSSH, giving %j", async (config, settings) => {
  expect(await settingsOf(config)).toMatchObject(settings);
});

test.each([
  ['User "ann', "a quote is not closed", 'User "ann'],
  ["User", "the option has no value", "User"],
  ["User ann\nPort x", "the value is not a valid port", "port x"],
])(
  "the malformed ssh_config text %j is rejected with its line and the reason: %s",
  async (config, state, line) => {
    await expect(settingsOf(config)).rejects.toMatchObject({
      state,
      action: expect.stringContaining(`read "${line}" (`),
    });
  },
);

test("options in the system-wide ssh_config cause no warning", async () => {
  const warn = vi.fn();
  await settingsOf("", {
    warn,
    sshOptions: { behind: [{ from: "/etc/ssh/ssh_config:3", text: "GSSAPIAuthentication yes" }] },
  });
  expect(warn).not.toHaveBeenCalled();
});

test("BatchMode disables all prompts", async () => {
  const asking = { confirmHostKey: async () => true, askSecret: async () => "" };
  expect(await settingsOf("", asking)).toMatchObject(asking);
  expect(await settingsOf("BatchMode yes", asking)).toMatchObject({
    confirmHostKey: undefined,
    askSecret: undefined,
  });
});

test("an explicit timeout is rounded up to whole seconds", async () => {
  expect((await settingsOf("", { isTimeoutGiven: true, connectTimeoutMs: 1_500 })).connectTimeoutMs).toBe(
    2_000,
  );
});

describe("settings from the user's home and environment", () => {
  /** Creates a home directory with these files in .ssh, and returns the path of .ssh. */
  function sshFolder(files: Readonly<Record<string, string>>): string {
    const home = join(folder, `home-${count++}`);
    mkdirSync(join(home, ".ssh"), { recursive: true });
    for (const [name, text] of Object.entries(files)) writeFileSync(join(home, ".ssh", name), text);
    for (const [name, value] of Object.entries({ HOME: home, SSH_AUTH_SOCK: "/usual", OTHER: "/other" }))
      vi.stubEnv(name, value);
    onTestFinished(() => void vi.unstubAllEnvs());
    return join(home, ".ssh");
  }

  test("existing default keys and the configured agent are used", async () => {
    const identityFiles = [join(sshFolder({ id_rsa: "" }), "id_rsa")];
    expect(await settingsOf("")).toMatchObject({ identityFiles, namedIdentities: false, agent: "/usual" });
    expect((await settingsOf("IdentityAgent $OTHER")).agent).toBe("/other");
  });

  test("Include resolves against ~/.ssh, up to 16 levels deep, in ssh_config and in options", async () => {
    sshFolder({
      ...Object.fromEntries(Array.from({ length: 16 }, (_, at) => [`in${at}`, `Include in${at + 1}`])),
      in16: "User deep",
    });
    expect((await settingsOf("Include in1")).user).toBe("deep");
    expect((await settingsOf("", { sshOptions: sshOptionsFrom("Include in1") })).user).toBe("deep");
    expect((await settingsOf("Match final\n Include in1")).user).toBe("deep");
    // Includes in the system-wide config resolve against /etc/ssh.
    const ofMachine = { behind: [{ from: "/etc/ssh/ssh_config:3", text: "Include in1" }] };
    expect((await settingsOf("", { sshOptions: ofMachine })).user).toBe(userInfo().username);
    await expect(settingsOf("Include in0")).rejects.toThrow(
      "Include directives are nested more than 16 levels deep",
    );
  });
});

test.each<[string, Partial<SshSettings>]>([
  ["ForwardAgent false", { forwardsAgent: false }],
  ["ForwardAgent NO", { forwardsAgent: false }],
  ["PasswordAuthentication False\nPubkeyAuthentication No", { logins: ["keyboard-interactive"] }],
  ["StrictHostKeyChecking false", { hostKeyChecking: "off" }],
  ["StrictHostKeyChecking Accept-New", { hostKeyChecking: "accept-new" }],
])("the value false is a synonym for no, and values are case-insensitive: %j", async (config, settings) => {
  expect(await settingsOf(config)).toMatchObject(settings);
});

test.each<[string, Partial<SshSettings>]>([
  [
    "IdentitiesOnly YES\nHashKnownHosts true\nAddressFamily INET6",
    { identitiesOnly: true, hashesKnownHosts: true, family: 6 },
  ],
  ["AddressFamily Inet\nHashKnownHosts no", { identitiesOnly: false, hashesKnownHosts: false, family: 4 }],
  ["ForwardAgent /run/no", { forwardsAgent: true }],
  ["ServerAliveInterval 12h10M", { aliveIntervalMs: 43_800_000 }],
  ["", { aliveIntervalMs: undefined, aliveCountMax: undefined, connectAttempts: 1 }],
  ["ProxyJump None", { jumps: [] }],
  ['ProxyJump "a, b"', { jumps: ["a", "b"] }],
  ["ProxyCommand ssh  -W%h:%p  my-gate", { jumps: ["my-gate"] }],
  ["ProxyCommand ssh -W %h:%p0 gate", { jumps: [], proxyCommand: "ssh -W web1:220 gate" }],
  [
    "Ciphers a\nMACs b\nKexAlgorithms c\nHostKeyAlgorithms d",
    { algorithms: { cipher: "a", hmac: "b", kex: "c", serverHostKey: "d" } },
  ],
  ["BindInterface lo\nBindAddress 10.0.0.9", { localAddress: "10.0.0.9" }],
  [
    "HostKeyAlias k\nCertificateFile /%k\nCertificateFile /%r\nUser u",
    { hostKeyAlias: "k", certificateFiles: ["/k", "/u"] },
  ],
  ["IdentityFile /a#b # /c\r\nIdentityFile2 = /d", { identityFiles: ["/a#b", "/d"] }],
  ...["ChallengeResponse", "Skey", "Tis"].map((old): [string, Partial<SshSettings>] => [
    `${old}Authentication no\nDsaAuthentication no`,
    { logins: ["password"] },
  ]),
  ["Match final\n User late", { user: "late" }],
  [
    'Match exec "test %p:%k = 22:web1"\n Port 2\n HostKeyAlias k\nMatch exec "test %p:%k = 2:k"\n User u',
    { port: 2, user: "u" },
  ],
  [`Match user ${userInfo().username}\n Tag t\nMatch tagged t\n Port 2`, { port: 2 }],
])(
  "ssh_config options become the corresponding connection settings (config: %j, settings: %j)",
  async (config, settings) => expect(await settingsOf(config)).toMatchObject(settings),
);

test("inventory values are passed through unchanged", async () => {
  const given = { user: 'a "b" c\\', password: "secret" };
  expect(await settingsOf("", given)).toMatchObject(given);
  expect((await settingsOf("ProxyCommand None")).proxyCommand).toBeUndefined();
  expect((await settingsOf("", { connectTimeoutMs: 1_500 })).connectTimeoutMs).toBe(1_500);
});

test.each(["port 0x16", "port 2e1", "connecttimeout x1", "serveraliveinterval 1x"])(
  "the SSH option %s is rejected for its malformed number, and the error says where the option was set",
  async (text) => {
    await expect(settingsOf("", { sshOptions: sshOptionsFrom(text) })).rejects.toMatchObject({
      action: `read "${text}" (the test)`,
      why: "SSH options have the form NAME VALUE or NAME=VALUE",
    });
  },
);

test("every SendEnv applies, but only the first SetEnv", async () => {
  const sent = { LANGUAGE_X: "a", MY_LC_X: "b" };
  for (const [name, value] of Object.entries(sent)) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { environment } = await settingsOf("SendEnv LANGUAGE_X\nSendEnv MY_LC_X\nSetEnv A=1\nSetEnv B=2");
  expect(environment).toEqual({ ...sent, A: "1" });
});

test("default keys are tried in order, and IdentityAgent may use environment variables", async () => {
  const keys = ["id_rsa", "id_ecdsa", "id_ed25519"];
  const home = directoryWith({
    ...Object.fromEntries(keys.map((name) => [`.ssh/${name}`, ""])),
    ".ssh/config": "User own",
  });
  for (const [name, value] of Object.entries({ HOME: home, SSH_AUTH_SOCK: "/usual", A: "/a" }))
    vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await settingsOf("", { sshConfigFile: undefined })).user).toBe("own");
  expect(await settingsOf("GlobalKnownHostsFile none", {})).toMatchObject({
    identityFiles: keys.map((name) => `${home}/.ssh/${name}`),
    knownHostsFiles: [`${home}/.ssh/known_hosts`, `${home}/.ssh/known_hosts2`],
  });
  for (const [text, agent] of [
    ["SSH_AUTH_SOCK", "/usual"],
    [`\${A}`, "/a"],
    [`/run\${A}\${A}`, "/run/a/a"],
  ])
    expect((await settingsOf(`IdentityAgent ${text}`)).agent).toBe(agent);
});

test("included files are read in name order, and a missing config file is named in the error", async () => {
  const dir = directoryWith({ b: "LocalForward 2\nDynamicForward 2", a: "LocalForward 1\nDynamicForward 1" });
  const found = await readSshConfig({
    host: "h",
    options: [{ from: "x", text: `Include ${dir}/*` }],
    files: [],
  });
  expect([...found.all("localforward"), ...found.all("dynamicforward")]).toEqual(["1", "2", "1", "2"]);
  await expect(settingsOf("", { sshConfigFile: `${dir}/c` })).rejects.toMatchObject({
    action: `read "${dir}/c"`,
    cause: { code: "ENOENT" },
  });
});

test.each<[string, string[]]>([
  ["Tunnel No\nLocalCommand NONE\nRequiredRSASize 0\nIgnoreUnknown Mine\nMine 1", []],
  [
    "PubkeyAcceptedKeyTypes +ssh-rsa\nHostbasedKeyTypes a\nControlPath /c\nControlPersist 60\nLogLevel ERROR",
    [],
  ],
  [
    "AddKeysToAgent yes\nUseKeychain yes\nForwardX11 yes\nTCPKeepAlive yes\nRequestTTY no\nCheckHostIP no",
    [],
  ],
  [
    "BatchMode yes\nHashKnownHosts yes\nSendEnv A\nForwardAgent yes\nIdentitiesOnly yes\nServerAliveInterval 5",
    [],
  ],
  [
    "SmartcardDevice /p",
    [
      "the SSH option pkcs11provider is ignored: add the key to ssh-agent (ssh-add -s), or set ansible_ssh_executable=/usr/bin/ssh",
    ],
  ],
  ["LocalForward 1 a:2", ["the SSH option localforward is ignored: run ssh -L separately"]],
  ["DynamicForward 1", ["the SSH option dynamicforward is ignored: run ssh -D separately"]],
  ["IgnoreUnknown zq\nZqqq 1", ['unknown SSH option "zqqq"']],
  ["RequiredRSASize 2040", ["the SSH option requiredrsasize is ignored: short RSA keys are still accepted"]],
  ["LocalCommand notify", ["the SSH option localcommand is ignored: run the command before provision"]],
  ["Compresion yes", ['unknown SSH option "compresion": did you mean compression?']],
  ["LocalForwrd 1", ['unknown SSH option "localforwrd": did you mean localforward?']],
  ["IgnoreUnknown q*,zqqz\nZqqq 1", ['unknown SSH option "zqqq"']],
])("the ssh_config text %j causes the warnings %j", async (text, said) => {
  const warn = vi.fn();
  await settingsOf("", { warn, sshOptions: sshOptionsFrom(text) });
  expect(warn.mock.calls).toEqual(said.map((words) => [`the test: ${words}`]));
});
