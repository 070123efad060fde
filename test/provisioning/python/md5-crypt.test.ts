/** The hashes are those of `openssl passwd -1`. */

import { expect, test } from "vitest";
import { md5Crypt } from "../../../src/provisioning/python/md5-crypt.ts";
import { schemeOf } from "../../../src/provisioning/python/password-schemes.ts";

test.each([
  ["secret", "saltsalt", "$1$saltsalt$9xy1btjgzLYfb7hivXtC//"],
  ["aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "a./", "$1$a./$.VVTrmb4mAC1zYpCW6iSf/"],
])("%j with the salt %j", (password, salt, hash) => expect(md5Crypt(password, salt)).toBe(hash));

test.each([
  ["md5", "1 to 8", 1],
  ["sha512", "1 to 16", 1],
  ["bcrypt", "22", 22],
])("a salt of %s has %s characters", (name, count, least) => {
  const scheme = schemeOf(name);
  expect(scheme?.saltRule).toBe(`${count} letters, digits, points or slashes`);
  expect([least - 1, least].map((length) => scheme?.salt.test("a".repeat(length)))).toEqual([false, true]);
});

test.each([
  ["md5_crypt", "abcdefghijklmnopq", { salt: "xy" }, "$1$xy$uARuJgnsBGqGbPr.nFp551"],
  [
    "sha256",
    "secret",
    { salt: "ab", rounds: 999 },
    "$5$rounds=1000$ab$bw4PhTdETPYycBP1S/MfHGVqzf4cldTXkxqJJ2X8w.3",
  ],
  [
    "bcrypt",
    "secret",
    { salt: "abcdefghijklmnopqrstuu", rounds: 4 },
    "$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW",
  ],
  [
    "blowfish",
    "secret",
    { salt: "abcdefghijklmnopqrstuu", rounds: 5, ident: "2a" },
    "$2a$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a",
  ],
])("the scheme %s hashes as crypt(3) does", (name, password, given, hash) => {
  expect(schemeOf(name)?.hash({ password, ...given })).toBe(hash);
});
