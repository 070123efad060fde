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
