/** Tests which user reads a host's files: anyone can check whether it uses TLS, but only root reads its key. */

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { duplexPair } from "node:stream";
import { type PeerCertificate, rootCertificates } from "node:tls";
import { expect, test } from "vitest";
import {
  credentialsScript,
  identityScript,
  isSignedBy,
  readCredentials,
  readHostIdentity,
  requireMasterCertificate,
  upgradeToTls,
  usesTlsShellTest,
} from "../../../src/cluster/client/host-identity.ts";
import type { Become } from "../../../src/provisioning/transport/become-methods.ts";
import type { Frame, Session } from "../../../src/provisioning/transport/session.ts";
import { temporaryDirectory } from "../../scheduler/disk-helpers.ts";

const root: Become = { user: "root", method: "sudo" };
const end = "-----END CERTIFICATE-----\n";

/** `ofRoot` is the output for root. The login user gets none. */
function host(isTls: boolean, ofRoot: string) {
  const asked: (Become | null)[] = [];
  const shell = async (who: Become | null) => {
    asked.push(who);
    const answer = ({ script }: Frame) => ({
      code: script === usesTlsShellTest && !isTls ? 1 : 0,
      stdout: Buffer.from(who === null ? "" : ofRoot),
    });
    return { exchange: async (frames: readonly Frame[]) => frames.map(answer) };
  };
  return { session: { shell } as unknown as Session, asked };
}

test("a host's private key is read as root", async () => {
  const { session } = host(true, `-----END PRIVATE KEY-----\n${end}ca\n${end}`);
  expect(String((await readHostIdentity(session, root))?.ca)).toBe(`ca\n${end}`);
});

test("root is not needed on a host without TLS", async () => {
  const { session, asked } = host(false, "");
  expect([await readHostIdentity(session, root), asked]).toEqual([undefined, [null]]);
});

test.each([
  ["", undefined],
  [" \n", undefined],
  ["änn:a b\n", "änn:a b"],
])("a password file containing %j gives the credentials %j", async (text, credentials) => {
  expect(await readCredentials(host(false, text).session, root, "/file")).toBe(credentials);
});

test("during CA rotation, a host trusts both CAs", async () => {
  const [own, both] = [`-----END PRIVATE KEY-----\n${end}`, `old\n${end}new\n${end}`];
  const identity = await readHostIdentity(host(true, own + both).session, root);
  expect([identity?.key, identity?.cert, identity?.ca].map(String)).toEqual([own, own, both]);
});

test("a certificate is valid if any CA in the bundle signed it, and a corrupt CA is ignored", () => {
  const [one = "", other = ""] = rootCertificates.map((pem) => `${pem}\n`);
  const damaged = `-----BEGIN CERTIFICATE-----\nAAAA\n${end}`;
  expect(
    [one, other + one, one + other, damaged + one, other, damaged].map((all) =>
      isSignedBy(Buffer.from(one), Buffer.from(all)),
    ),
  ).toEqual([true, true, true, true, false, false]);
});

test('a master\'s certificate must have exactly the common name "master"', () => {
  expect(
    ["master", "masters", "slave"].map(
      (CN) => requireMasterCertificate({ subject: { CN } } as PeerCertificate)?.message,
    ),
  ).toEqual([
    undefined,
    'the server\'s certificate is for "masters", not for a master',
    'the server\'s certificate is for "slave", not for a master',
  ]);
});

test.each(["before", "during"])(
  "a connection is closed if its timeout expires %s the TLS handshake",
  async (when) => {
    const [near] = duplexPair();
    const time = new AbortController();
    if (when === "before") time.abort();
    const securing = upgradeToTls(near, {}, undefined, time.signal);
    time.abort();
    await expect(securing).rejects.toThrow("the TLS handshake timed out");
    expect(near.destroyed).toBe(true);
  },
);

test.each<[string, Record<string, string>, string]>([
  ["its certificate and trusted CA", {}, "END CERT\nca\n"],
  ["a truncated certificate as missing", { "host.pem": "BEGIN CERT\n" }, "missing\n"],
  ["its password while connections are still unencrypted", { "plain-text-spoken": "" }, "ann:pw\n"],
  ["its password if the TLS setting is commented out", { mesos: "#MESOS_TLS_DIR=a\n" }, "ann:pw\n"],
])("the script that reads a host's TLS files and Marathon password prints %s", (_, more, printed) => {
  const cwd = temporaryDirectory();
  const files = {
    mesos: "A=1\nMESOS_TLS_DIR=a\n",
    "host.pem": "END CERT\n",
    "ca.pem": "ca\n",
    pw: "ann:pw\n",
    ...more,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const script = `${identityScript}\n${credentialsScript("pw")}`.replaceAll(
    /\/etc\/(?:default|provision\/tls)/g,
    ".",
  );
  expect(execFileSync("sh", ["-c", script], { cwd, encoding: "utf8" })).toBe(printed);
});

test("Marathon's password is read as root", async () => {
  expect(await readCredentials(host(false, "ann:secret\n").session, root, "/file")).toBe("ann:secret");
});
