import { expect, test } from "vitest";
import { algorithmsOf } from "../../../src/provisioning/transport/ssh-algorithms.ts";
import type { SshSettings } from "../../../src/provisioning/transport/ssh-settings.ts";

const offered = (algorithms: Partial<SshSettings["algorithms"]>, known: readonly string[] = []) =>
  algorithmsOf({ name: "m1", algorithms } as SshSettings, known) as Readonly<
    Record<string, readonly string[]>
  >;
const usual = offered({})["cipher"] ?? [];

test.each([
  ["aes256-ctr,aes128-ctr", ["aes256-ctr", "aes128-ctr"]],
  ["+aes128-cbc", [...usual, "aes128-cbc"]],
  ["^aes256-ctr", ["aes256-ctr", ...usual.filter((name) => name !== "aes256-ctr")]],
  ["-aes*", ["chacha20-poly1305@openssh.com"]],
  ["-aes*,other", ["chacha20-poly1305@openssh.com"]],
  // What nobody here speaks is left out.
  ["nonsense,aes256-ctr", ["aes256-ctr"]],
])("Ciphers %s offers %j", (cipher, names) => expect(offered({ cipher })["cipher"]).toEqual(names));

test("a wish that leaves nothing is refused", () => {
  expect(() => offered({ cipher: "nonsense" })).toThrow('connect to "m1"');
});

test("a host is asked for the key that it is known by", () => {
  expect(offered({}, ["ssh-rsa"])["serverHostKey"]?.slice(0, 3)).toEqual([
    "rsa-sha2-512",
    "rsa-sha2-256",
    "ssh-rsa",
  ]);
  expect(offered({})["serverHostKey"]?.[0]).toBe("ssh-ed25519");
});
