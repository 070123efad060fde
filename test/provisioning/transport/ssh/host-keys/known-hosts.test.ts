import { createHmac } from "node:crypto";
import { describe, expect, test } from "vitest";
import {
  checkHostKey,
  fingerprint,
  hashedName,
  keyTypeOf,
  knownHostsLineMatches,
  knownHostsNameOf,
  parseKnownHosts,
} from "../../../../../src/provisioning/transport/ssh/host-keys/known-hosts.ts";
import fc from "../../../../support/property.ts";

const word = (text: string): Buffer => {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(text.length);
  return Buffer.concat([length, Buffer.from(text)]);
};
const key = Buffer.concat([word("ssh-ed25519"), word("one")]);
const other = Buffer.concat([word("ssh-ed25519"), word("two")]);
const rsa = Buffer.concat([word("ssh-rsa"), word("three")]);
const line = (hosts: string, of: Buffer, marker = ""): string =>
  `${marker}${hosts} ${keyTypeOf(of)} ${of.toString("base64")} comment`;
const hashed = (name: string): string => {
  const salt = Buffer.from("0123456789abcdefghij");
  return `|1|${salt.toString("base64")}|${createHmac("sha1", salt).update(name).digest("base64")}`;
};

describe("known_hosts", () => {
  test.each([
    { claim: "a listed key is known", text: line("web1", key), is: "known" },
    { claim: "one of several names is enough", text: line("a,web1,10.0.0.1", key), is: "known" },
    { claim: "a wildcard pattern matches", text: line("web?", key), is: "known" },
    { claim: "a negated pattern excludes the host", text: line("web*,!web1", key), is: "unknown" },
    { claim: "a hashed name matches", text: line(hashed("web1"), key), is: "known" },
    { claim: "the hash of another name does not match", text: line(hashed("web2"), key), is: "unknown" },
    { claim: "a different key of the same type counts as changed", text: line("web1", other), is: "changed" },
    { claim: "a key of another type counts as changed", text: line("web1", rsa), is: "changed" },
    { claim: "one of two keys is enough", text: `${line("web1", rsa)}\n${line("web1", key)}`, is: "known" },
    {
      claim: "a revoked key is never accepted",
      text: `${line("web1", key)}\n${line("*", key, "@revoked ")}`,
      is: "revoked",
    },
    { claim: "a @cert-authority line is ignored", text: line("*", other, "@cert-authority "), is: "unknown" },
    { claim: "an entry for another port does not match", text: line("[web1]:2222", key), is: "unknown" },
    {
      claim: "comments and malformed lines are skipped",
      text: `# web1\nrubbish\n\n@odd web1 x y\n`,
      is: "unknown",
    },
    { claim: "every host is unknown if the file is empty", text: "", is: "unknown" },
  ])("$claim", ({ text, is }) => {
    expect(checkHostKey(parseKnownHosts(text), "web1", key).is).toBe(is);
  });

  test("entries carry their line numbers; comments, unknown markers and incomplete lines are skipped", () => {
    const text =
      "#web1 a b\n\n@odd web1 a b\nweb1 a\n@revoked web1\n@cert-authority * a b\n  web1 c d comment\n";
    expect(parseKnownHosts(text)).toEqual([
      { marker: "@cert-authority", hosts: "*", keyType: "a", key: "b", line: 6 },
      { marker: "", hosts: "web1", keyType: "c", key: "d", line: 7 },
    ]);
  });

  test("a port other than 22 is part of the name", () => {
    expect([knownHostsNameOf("Web1", 22), knownHostsNameOf("web1", 2222)]).toEqual(["web1", "[web1]:2222"]);
    expect(checkHostKey(parseKnownHosts(line("[web1]:2222", key)), "[web1]:2222", key).is).toBe("known");
  });

  test("fingerprints use ssh-keygen's format", () => {
    expect(fingerprint(Buffer.from("abc"))).toBe("SHA256:ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0");
    expect(fingerprint(key)).toMatch(/^SHA256:[A-Za-z0-9+/]{43}$/);
  });

  test("random text never crashes the parser and never makes a host known", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: "binary" }), (text) => {
        const lines = parseKnownHosts(text);
        expect(checkHostKey(lines, "web1", key).is).not.toBe("known");
        for (const each of lines) knownHostsLineMatches(each, "web1");
      }),
    );
  });
});

test.each([
  ["known", line("WEB1", key).replaceAll(" ", " \t")],
  ["unknown", line("web,web10,eb1", key)],
  ["known", line("*1,db", key)],
  ["unknown", line("!web1,web*", key)],
  ["unknown", line("web1", other, "@revoked ")],
  ["known", `${line("web1", other, "@revoked ")}\n${line("web2", key, "@revoked ")}\n${line("web1", key)}`],
  ["unknown", line("web1", key, "@cert-authority ")],
])("a host key is %s given the known_hosts text %j", (is, text) =>
  expect(checkHostKey(parseKnownHosts(text), "web1", key).is).toBe(is),
);

test("a hashed name has a 20-byte salt, as OpenSSH requires", () => {
  expect(hashedName("web1")).toMatch(/^\|1\|[\w+/]{27}=\|[\w+/]{27}=$/);
});
