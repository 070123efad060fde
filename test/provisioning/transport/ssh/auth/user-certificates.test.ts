/** User certificates, byte by byte as specified in PROTOCOL.certkeys and RFC 4252. The agent's socket is fake. */

import { generateKeyPairSync, verify } from "node:crypto";
import { connect } from "node:net";
import { join } from "node:path";
import { Duplex } from "node:stream";
import ssh2Module, { type Client, type ParsedKey } from "ssh2";
import { describe, expect, test, vi } from "vitest";
import { keysOfAgent } from "../../../../../src/provisioning/transport/ssh/auth/ssh-agent.ts";
import { planLogin } from "../../../../../src/provisioning/transport/ssh/auth/ssh-auth.ts";
import {
  isCertified,
  readCertificate,
  withCertificate,
} from "../../../../../src/provisioning/transport/ssh/auth/user-certificates.ts";
import type { SshSettings } from "../../../../../src/provisioning/transport/ssh/config/ssh-settings.ts";
import { loadSsh2 } from "../../../../../src/provisioning/transport/ssh/ssh2/load-ssh2.ts";
import { skipPublicKeyAcceptanceQuery } from "../../../../../src/provisioning/transport/ssh/ssh2/round-trip-patches.ts";
import { directoryWith } from "../../../project-files.ts";

vi.mock("node:net", async (real) => ({ ...(await real<object>()), connect: vi.fn() }));

const ssh2 = loadSsh2();
const number = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, "0"), "hex");
const strings = (...parts: readonly (string | Buffer)[]): Buffer =>
  Buffer.concat(parts.flatMap((part) => [number(part.length), Buffer.from(part)]));

function certify(text: string) {
  const key = ssh2.parseKey(text) as ParsedKey;
  const type = `${key.type}-cert-v01@openssh.com`;
  const ownParts = key.getPublicSSH().subarray(4 + key.type.length);
  const certificate = Buffer.concat([strings(type, "nonce"), ownParts, strings("what the authority says")]);
  return { text, key, certificate, line: `${type} ${certificate.toString("base64")} ann\n` };
}
const rsa = certify(
  generateKeyPairSync("rsa", { modulusLength: 1024 })
    .privateKey.export({ type: "pkcs1", format: "pem" })
    .toString(),
);
const ecdsa = certify(ssh2Module.utils.generateKeyPairSync("ecdsa", { bits: 256 }).private);

test("a certificate matches only its own key, and a truncated one matches none", () => {
  expect(withCertificate(rsa.key, rsa.certificate)?.getPublicSSH()).toEqual(rsa.certificate);
  expect(withCertificate(ecdsa.key, rsa.certificate)).toBeUndefined();
  for (const length of [0, 3, 34])
    expect(withCertificate(rsa.key, rsa.certificate.subarray(0, length))).toBeUndefined();
  expect([withCertificate(rsa.key, rsa.certificate), rsa.key, null, "key"].map(isCertified)).toEqual([
    true,
    false,
    false,
    false,
  ]);
});

/** Responds with these chunks; `null` closes the connection. */
function fakeAgent(pieces: readonly (Buffer | Error | null)[]) {
  const heard: Buffer[] = [];
  const socket = new Duplex({
    read() {},
    write(bytes: Buffer, _encoding, done) {
      heard.push(bytes);
      done();
      queueMicrotask(() => {
        for (const piece of pieces) {
          if (!Buffer.isBuffer(piece)) socket.destroy(piece ?? undefined);
          else if (!socket.destroyed) socket.emit("data", piece);
        }
      });
    },
  });
  vi.mocked(connect).mockReturnValue(socket as never);
  return { socket, heard };
}
const listing = (...blobs: readonly Buffer[]): Buffer =>
  strings(
    Buffer.concat([Buffer.of(12), number(blobs.length), ...blobs.map((blob) => strings(blob, "a comment"))]),
  );

describe("an SSH agent", () => {
  test.each([1, 4, 9, -30])(
    "lists its keys and certificates, even if the response is split at offset %d",
    async (cut) => {
      const answer = listing(
        rsa.certificate,
        rsa.key.getPublicSSH(),
        strings("odd-cert-v01@openssh.com"),
        ecdsa.certificate,
      );
      const { socket, heard } = fakeAgent([answer.subarray(0, cut), answer.subarray(cut)]);
      const keys = await keysOfAgent(ssh2, "/agent", 5000);
      expect(keys.map(({ key }) => key.getPublicSSH())).toEqual([
        rsa.certificate,
        rsa.key.getPublicSSH(),
        ecdsa.certificate,
      ]);
      expect(connect).toHaveBeenLastCalledWith("/agent");
      expect([heard, socket.destroyed]).toEqual([[strings(Buffer.of(11))], true]);
    },
  );

  test.each([
    ["refuses", [strings(Buffer.of(5))]],
    ["says nothing in four bytes", [number(0)]],
    ["hangs up", [null]],
    ["is silent", []],
    ["is not there", [new Error("ENOENT")]],
    ["never ends", [Buffer.concat([number(2 ** 31), Buffer.alloc(1024 * 1024)])]],
    ["promises more than it has", [strings(Buffer.concat([Buffer.of(12), number(2 ** 32 - 1)]))]],
  ])("an agent that %s yields no keys", async (what, pieces) => {
    fakeAgent(pieces);
    expect(await keysOfAgent(ssh2, `/${what}`, 50)).toEqual([]);
  });

  test("is queried once for concurrent connections, and again for a later one", async () => {
    const ask = () => keysOfAgent(ssh2, "/agent", 5000);
    const { heard } = fakeAgent([listing(rsa.certificate)]);
    expect([(await Promise.all([ask(), ask(), ask()])).flat().length, heard.length]).toEqual([3, 1]);
    fakeAgent([listing()]);
    expect(await ask()).toEqual([]);
  });

  test("an agent that timed out causes one warning and is not queried again for the next host", async () => {
    const warn = vi.fn();
    fakeAgent([]);
    await keysOfAgent(ssh2, "/stuck", 10, warn);
    const { heard } = fakeAgent([]);
    await keysOfAgent(ssh2, "/stuck", 10, warn);
    expect([heard, warn.mock.calls]).toEqual([[], [[expect.stringContaining("/stuck")]]]);
  });
});

describe("a login", () => {
  /** Plans a login with the key "id" and these files next to it. */
  async function planned(files: Readonly<Record<string, string>>, more: Partial<SshSettings> = {}) {
    const folder = directoryWith({ id: rsa.text, ...files });
    const settings: Partial<SshSettings> = {
      user: "ann",
      logins: ["publickey"],
      identityFiles: [join(folder, "id")],
      certificateFiles: Object.keys(files).flatMap((name) =>
        name === "id-cert.pub" ? [] : [join(folder, name)],
      ),
      ...more,
    };
    return (await planLogin(ssh2, settings as SshSettings)).attempts;
  }

  test("tries a key's configured certificates, then its -cert.pub file, then the plain key", async () => {
    const plain = rsa.line.replace("-cert-v01@openssh.com", "");
    const attempts = await planned({ named: rsa.line, others: ecdsa.line, plain, "id-cert.pub": rsa.line });
    expect(attempts.map(({ label }) => label.replace(/"[^" ]*\//g, '"'))).toEqual([
      'key "id" with certificate "named"',
      'key "id" with certificate "id-cert.pub"',
      'key "id"',
    ]);
  });

  test.each([
    [false, ['key "id" with the agent\'s certificate', 'key "id"', "agent", "agent"]],
    [true, ['key "id" with the agent\'s certificate', 'key "id"']],
  ])(
    "tries the key file before the agent's other keys, and only once (IdentitiesOnly: %s)",
    async (identitiesOnly, labels) => {
      fakeAgent([
        listing(ecdsa.key.getPublicSSH(), rsa.key.getPublicSSH(), ecdsa.certificate, rsa.certificate),
      ]);
      const attempts = await planned({}, { agent: "/agent", identitiesOnly, connectTimeoutMs: 5000 });
      expect(attempts.map(({ label }) => label.replace(/"[^" ]*\//g, '"'))).toEqual(labels);
    },
  );
});

describe("the authentication request", () => {
  function sentFor(key: ParsedKey, certificate: Buffer, algorithm: string) {
    const sent: Buffer[] = [];
    const protocol = {
      authPK: vi.fn(),
      _authsQueue: [],
      _kex: { sessionID: Buffer.from("session") },
      _packetRW: {
        write: {
          allocStart: 5,
          alloc: (size: number) => Buffer.alloc(5 + size),
          finalize: (packet: Buffer) => packet.subarray(5),
        },
      },
      _cipher: { encrypt: (packet: Buffer) => sent.push(packet) },
    };
    skipPublicKeyAcceptanceQuery({ _protocol: protocol } as unknown as Client);
    protocol.authPK("ann", withCertificate(key, certificate), algorithm);
    expect(protocol._authsQueue).toEqual(["publickey"]);
    return Buffer.concat(sent);
  }
  const request = (isSigned: boolean): Buffer =>
    Buffer.concat([
      Buffer.of(50),
      strings("ann", "ssh-connection", "publickey"),
      Buffer.of(Number(isSigned)),
      strings("rsa-sha2-512-cert-v01@openssh.com", rsa.certificate),
    ]);

  test("is first sent unsigned, to check that the server accepts the certificate, if only the agent can sign", () => {
    const ofAgent = ssh2.parseKey(rsa.key.getPublicSSH()) as ParsedKey;
    expect(sentFor(ofAgent, rsa.certificate, "rsa-sha2-512")).toEqual(request(false));
  });

  test("is signed at once by a local key, and the signature covers the session ID", () => {
    const sent = sentFor(rsa.key, rsa.certificate, "rsa-sha2-512");
    const signature = sent.subarray(-1024 / 8);
    expect(sent).toEqual(Buffer.concat([request(true), strings(strings("rsa-sha2-512", signature))]));
    expect(verify("sha512", Buffer.concat([strings("session"), request(true)]), rsa.text, signature)).toBe(
      true,
    );
  });
});

test("an Ed25519 certificate matches its key, even with extra whitespace in its line", () => {
  const [type, point] = ["ssh-ed25519-cert-v01@openssh.com", Buffer.alloc(32, 7)];
  const certificate = strings(type, "nonce", point, "what the authority says");
  const key = ssh2.parseKey(strings("ssh-ed25519", point)) as ParsedKey;
  const read = readCertificate(` ${type} \t${certificate.toString("base64")}\n`);
  expect(read && withCertificate(key, read)?.getPublicSSH()).toEqual(certificate);
});
