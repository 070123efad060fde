/** Which host keys are accepted and saved. host-key.integration.test.ts uses a real sshd. */

import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, test, vi } from "vitest";
import type { SshSettings } from "../../../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import {
  acceptHostKey,
  knownKeyTypes,
} from "../../../../../src/provisioning/transport/ssh/host-keys/host-key.ts";
import { fingerprint } from "../../../../../src/provisioning/transport/ssh/host-keys/known-hosts.ts";
import { directoryWith } from "../../../project-files.ts";

const keyOf = (text: string): Buffer => Buffer.from(`\0\0\0\x0bssh-ed25519${text}`);
const [key, other] = [keyOf("one"), keyOf("two")];
const line = (hosts: string, of = key): string => `${hosts} ssh-ed25519 ${of.toString("base64")}\n`;

/** If `text` is undefined, neither the file nor its directory exists. */
function withKnownHosts(text: string | undefined, more: Partial<SshSettings> = {}) {
  const folder = directoryWith({});
  const file = join(folder, text === undefined ? ".ssh" : "", "known_hosts");
  if (text !== undefined) writeFileSync(file, text);
  const warn = vi.fn();
  const given: Partial<SshSettings> = {
    name: "web",
    host: "web1",
    port: 22,
    hostKeyChecking: "strict",
    knownHostsFiles: [file, "/dev/null/known_hosts"],
    warn,
    ...more,
  };
  return { file, warn, settings: given as SshSettings, written: () => readFileSync(file, "utf8") };
}

test.each<[string, Partial<SshSettings>]>([
  ["web1", {}],
  ["[web1]:2222", { port: 2222 }],
  ["web1", { port: 2222 }],
  ["alias", { port: 2222, hostKeyAlias: "alias" }],
])("a key listed in known_hosts under %s is trusted with the settings %j", async (hosts, more) => {
  const { settings, written } = withKnownHosts(line(hosts), more);
  expect([await acceptHostKey(settings, key), written()]).toEqual(["trusted", line(hosts)]);
});

test.each<[string, string, Partial<SshSettings>?]>([
  ["host-key-unknown", line("web1", other)],
  ["host-key-unknown", line("[web1]:3")],
  ["host-key-unknown", line("web1"), { hostKeyAlias: "alias" }],
  ["host-key-unknown", line("[web1]:2"), { port: 22 }],
  ["host-key-changed", line("web1") + line("[web1]:2", other)],
  ["host-key-revoked", line("web1") + line("@revoked web1"), { hostKeyChecking: "accept-new" }],
])(
  "a key with no valid known_hosts entry for the host and port is rejected with %s (%#)",
  async (code, text, more) => {
    await expect(
      acceptHostKey(withKnownHosts(text, { port: 2, ...more }).settings, key),
    ).rejects.toMatchObject({
      code,
    });
  },
);

describe("RevokedHostKeys", () => {
  const revoking = (list: string, more: Partial<SshSettings> = {}) =>
    withKnownHosts(line("web1"), { revokedKeysFile: join(directoryWith({ list }), "list"), ...more });

  test.each(["strict", "off"] as const)(
    "rejects a known key when checking is %s",
    async (hostKeyChecking) => {
      const { settings } = revoking(`# lost\n\n${line("", other)}${line("")}`, { hostKeyChecking });
      await expect(acceptHostKey(settings, key)).rejects.toThrow(/is revoked in \S+list:4/);
    },
  );

  test("an invalid line in the RevokedHostKeys file causes every host to be rejected", async () => {
    await expect(acceptHostKey(revoking(line("web1")).settings, key)).rejects.toThrow(
      "list:1 is not a public key",
    );
  });

  test("a RevokedHostKeys file in the binary KRL format produces a warning", async () => {
    const { settings, warn } = revoking(`SSHKRL\n\0\0\0\0\x01${"\0".repeat(32)}`);
    expect(await acceptHostKey(settings, key)).toBe("trusted");
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("key revocation list"));
  });
});

test("a host's known key types come only from its own non-revoked entries", async () => {
  const { settings } = withKnownHosts("web1 ssh-rsa a\nweb2 ssh-dss b\n@revoked web1 ssh-ed25519 c\n");
  expect(await knownKeyTypes(settings)).toEqual(["ssh-rsa"]);
});

test.each([
  ["host-key-changed", `# mine\n${line("web1", other)}`, ":2 has"],
  ["host-key-revoked", line("web1") + line("@revoked *"), "known_hosts:2"],
])("with accept-new, the error %s still occurs and names the known_hosts line", async (code, text, words) => {
  const { settings, written } = withKnownHosts(text, { hostKeyChecking: "accept-new" });
  await expect(acceptHostKey(settings, key)).rejects.toMatchObject({
    code,
    state: expect.stringContaining(words),
  });
  expect(written()).toBe(text);
});

test.each(["strict", "off"] as const)(
  "an unreadable known_hosts file is reported when checking is %s",
  async (hostKeyChecking) => {
    const { settings } = withKnownHosts("", { hostKeyChecking, knownHostsFiles: [tmpdir()] });
    await expect(acceptHostKey(settings, key)).rejects.toMatchObject({ action: "read the known host keys" });
  },
);

describe("an unknown host key", () => {
  test.each([
    [line("web2") + line("@cert-authority db*"), /^a host is trusted only if its key/],
    [line("web2") + line("@cert-authority web*"), /known_hosts:2 trusts a CA for this host/],
  ])("is rejected with its fingerprint and the reason (%#)", async (text, why) => {
    const { settings, file } = withKnownHosts(text);
    await expect(acceptHostKey(settings, key)).rejects.toMatchObject({
      code: "host-key-unknown",
      state: `its ssh-ed25519 key of "web1" is ${fingerprint(key)}, which is not in "${file}"`,
      why: expect.stringMatching(why),
    });
  });

  test("is shown in the confirmation prompt with its type, known_hosts name and fingerprint", async () => {
    const confirmHostKey = vi.fn(async () => true);
    const { settings, written } = withKnownHosts("", { confirmHostKey, port: 2 });
    await acceptHostKey(settings, key);
    expect(confirmHostKey).toHaveBeenCalledWith(
      expect.stringContaining(`ssh-ed25519 key of "[web1]:2" is ${fingerprint(key)}.`),
    );
    expect(written()).toBe(line("[web1]:2"));
  });

  test("is not saved if the user declines", async () => {
    const { settings, file } = withKnownHosts(undefined, { confirmHostKey: async () => false });
    await expect(acceptHostKey(settings, key)).rejects.toMatchObject({ code: "host-key-unknown" });
    expect(existsSync(file)).toBe(false);
  });

  test("is saved if the user confirms, and the directory is created", async () => {
    const { settings, written } = withKnownHosts(undefined, { confirmHostKey: async () => true });
    expect([await acceptHostKey(settings, key), written()]).toEqual(["trusted", line("web1")]);
  });

  test("prompts only once for concurrent connections and is saved with private permissions", async () => {
    const confirmHostKey = vi.fn(async () => true);
    const { settings, file, written } = withKnownHosts(undefined, { confirmHostKey });
    await Promise.all([1, 2, 3].map(() => acceptHostKey(settings, key)));
    expect([confirmHostKey.mock.calls.length, written()]).toEqual([1, line("web1")]);
    expect([file, dirname(file)].map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o700]);
  });

  test.each([
    ["", ""],
    ["# mine\n", "# mine\n"],
    ["# mine", "# mine\n"],
  ])(
    "accept-new appends the key on its own line to a known_hosts file that contains %j",
    async (before, kept) => {
      const { settings, written } = withKnownHosts(before, { hostKeyChecking: "accept-new" });
      expect([await acceptHostKey(settings, key), written()]).toEqual(["trusted", kept + line("web1")]);
    },
  );

  test("is saved under a hashed name if configured, and is found again", async () => {
    const { settings, written } = withKnownHosts("", {
      hostKeyChecking: "accept-new",
      hashesKnownHosts: true,
    });
    await acceptHostKey(settings, key);
    expect(written()).toMatch(/^\|1\|\S+ ssh-ed25519 \S+\n$/);
    expect(await acceptHostKey({ ...settings, hostKeyChecking: "strict" }, key)).toBe("trusted");
  });

  test("is saved once when checking is off, so that a later change is detected", async () => {
    const { settings, written } = withKnownHosts(undefined, { hostKeyChecking: "off" });
    const trusts = await Promise.all([key, key].map((each) => acceptHostKey(settings, each)));
    expect([...trusts, await acceptHostKey(settings, other)]).toEqual(["trusted", "trusted", "unsafe"]);
    expect(written()).toBe(line("web1"));
  });

  test.each(["off", "accept-new"] as const)(
    "is accepted with a warning if checking is %s and the file cannot be written",
    async (hostKeyChecking) => {
      const { settings, warn } = withKnownHosts("", {
        hostKeyChecking,
        knownHostsFiles: ["/dev/null/known"],
      });
      expect(await acceptHostKey(settings, key)).toBe("trusted");
      expect(warn.mock.calls).toEqual([
        [expect.stringContaining('cannot save host keys in "/dev/null/known"')],
      ]);
    },
  );

  test("is accepted if no known_hosts file is configured", async () => {
    const { settings } = withKnownHosts("", { hostKeyChecking: "accept-new", knownHostsFiles: [] });
    expect(await acceptHostKey(settings, key)).toBe("trusted");
  });
});

test.each([
  ["known", line("web1"), "trusted", []],
  [
    "changed",
    line("web1", other),
    "unsafe",
    [/^web: the host key has changed.*no password will be sent; if the change is expected/],
  ],
  ["revoked", line("@revoked *"), "unsafe", [/^web: its key .* is revoked .*no password will be sent$/]],
])("with checking off, a %s key is used and known_hosts is unchanged", async (_is, text, trust, told) => {
  const { settings, warn, written } = withKnownHosts(text, { hostKeyChecking: "off" });
  expect([await acceptHostKey(settings, key), written()]).toEqual([trust, text]);
  expect(warn.mock.calls).toEqual(told.map((words) => [expect.stringMatching(words)]));
});

test.each([
  ["host-key-revoked", line("web1"), line("@revoked *")],
  ["trusted", line("web1", other), line("web1")],
  ["host-key-changed", "", line("web1", other)],
])(
  "the user's and the system's known_hosts files are checked as one list (outcome: %s)",
  async (end, ofUser, ofAll) => {
    const { settings } = withKnownHosts("", {
      knownHostsFiles: [withKnownHosts(ofUser).file, withKnownHosts(ofAll).file],
    });
    expect(await acceptHostKey(settings, key).catch(({ code }: { code: string }) => code)).toBe(end);
  },
);

test("a changed-key error shows both fingerprints and the command that fixes it", async () => {
  const { settings, file } = withKnownHosts(line("[web1]:2", other), { port: 2 });
  await expect(acceptHostKey(settings, key)).rejects.toMatchObject({
    action: 'trust "web"',
    state: `the host key has changed: the host presented ${fingerprint(key)}, but ${file}:1 has ${fingerprint(other)}`,
    why: expect.stringContaining("reinstalled"),
    fix: `if the change is expected, remove the old key: ssh-keygen -f ${file} -R '[web1]:2'`,
  });
  await expect(
    acceptHostKey(withKnownHosts(line("@revoked web1", other)).settings, key),
  ).rejects.toMatchObject({
    why: expect.stringMatching(/^a host is trusted only/),
    fix: expect.stringContaining("--accept-new-host-keys"),
  });
});
