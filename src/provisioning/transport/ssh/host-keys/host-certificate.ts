/** Parses and validates host certificates (OpenSSH's PROTOCOL.certkeys). */
import { createRequire } from "node:module";
import { certificateSuffix, readCertificatePublicKey, SshStringReader } from "../auth/user-certificates.ts";
import { sshPatternRegExp } from "../config/ssh-wildcard.ts";
import { loadSsh2 } from "../ssh2/load-ssh2.ts";
import { keyTypeOf } from "./known-hosts.ts";

/**
 * A parsed host certificate. It is untrusted input, so the fields stay raw bytes until the signature has been verified.
 */
export interface HostCertificate {
  readonly key: Buffer;
  readonly kind: Buffer;
  readonly principals: Buffer;
  readonly from: Buffer;
  readonly until: Buffer;
  readonly criticalOptions: Buffer;
  readonly authority: Buffer;
  readonly signed: Buffer;
  /** Empty if the certificate is truncated or has trailing bytes. */
  readonly signature: Buffer;
}

/** Parses the key that a host presented. Returns undefined if it is a plain key and not a certificate. */
export function parseHostCertificate(presented: Buffer): HostCertificate | undefined {
  if (!new SshStringReader(presented).next().toString().endsWith(certificateSuffix)) return undefined;
  const reader = new SshStringReader(presented);
  const key = readCertificatePublicKey(reader);
  const [_serial, kind, _id, principals] = [reader.take(8), reader.take(4), reader.next(), reader.next()];
  const [from, until, criticalOptions] = [reader.take(8), reader.take(8), reader.next()];
  const [_extensions, _reserved, authority] = [reader.next(), reader.next(), reader.next()];
  const signed = presented.subarray(0, reader.at);
  const last = reader.next();
  const signature = reader.at === presented.length ? last : Buffer.alloc(0);
  return { key, kind, principals, from, until, criticalOptions, authority, signed, signature };
}

interface Expected {
  readonly principal: string;
  /** CASignatureAlgorithms. It can remove algorithms, but cannot re-enable SHA-1. */
  readonly algorithms: string | undefined;
}

const hostCertificateType = 2;

/**
 * Returns why a certificate from a trusted CA is invalid, as text to follow "its certificate". Undefined if it is
 * valid.
 */
export function hostCertificateProblem(
  certificate: HostCertificate,
  { principal, algorithms }: Expected,
): string | undefined {
  const unsigned = signatureProblem(certificate, algorithms);
  if (unsigned !== undefined) return unsigned;
  if (certificate.kind.readUInt32BE() !== hostCertificateType)
    return "is a user certificate (create a host certificate with ssh-keygen -h)";
  const now = BigInt(Math.floor(Date.now() / 1000));
  if (now < certificate.from.readBigUInt64BE()) return "is not valid yet";
  if (now >= certificate.until.readBigUInt64BE()) return "has expired";
  if (certificate.criticalOptions.length > 0)
    return "has critical options, which host certificates do not support";
  const names: string[] = [];
  for (const reader = new SshStringReader(certificate.principals); reader.at < certificate.principals.length;)
    names.push(reader.next().toString());
  // A certificate without principals is valid for every host that its CA is trusted for.
  if (names.length === 0 || names.includes(principal)) return undefined;
  return `is not valid for "${principal}", only for ${JSON.stringify(names).slice(1, -1).slice(0, 200)}`;
}

/** Maps a signature algorithm to its key type, and to the hash if that type allows several. */
const signatures = new Map<string, readonly [type: string, hash?: string]>([
  ["ssh-ed25519", ["ssh-ed25519"]],
  ["ecdsa-sha2-nistp256", ["ecdsa-sha2-nistp256"]],
  ["ecdsa-sha2-nistp384", ["ecdsa-sha2-nistp384"]],
  ["ecdsa-sha2-nistp521", ["ecdsa-sha2-nistp521"]],
  ["rsa-sha2-256", ["ssh-rsa", "sha256"]],
  ["rsa-sha2-512", ["ssh-rsa", "sha512"]],
]);

interface Internals {
  sigSSHToASN1(signature: Buffer, algorithm: string): Buffer | undefined;
}
const require = createRequire(import.meta.url);

function signatureProblem(
  { authority, signed, signature }: HostCertificate,
  allowedAlgorithms: string | undefined,
): string | undefined {
  const forged = "has an invalid CA signature";
  const reader = new SshStringReader(signature);
  const [algorithm, bytes] = [reader.next().toString(), reader.next()];
  if (bytes.length === 0) return forged;
  const [type, hash] = signatures.get(algorithm) ?? [];
  if (type === undefined) return "has an unsupported signature type (SHA-1, DSA or a FIDO key)";
  if (!isAlgorithmAllowed(algorithm, allowedAlgorithms))
    return `is signed with ${algorithm}, which CASignatureAlgorithms does not allow`;
  const key = loadSsh2().parseKey(authority);
  if (key instanceof Error || keyTypeOf(authority) !== type || reader.at !== signature.length) return forged;
  const converted = forOpenSsl(bytes, algorithm);
  // ssh2 returns an Error where its types declare false.
  return converted !== undefined && key.verify(signed, converted, hash) === true ? undefined : forged;
}

function forOpenSsl(signature: Buffer, algorithm: string): Buffer | undefined {
  const { sigSSHToASN1 } = require("ssh2/lib/protocol/utils.js") as Internals;
  try {
    return sigSSHToASN1(signature, algorithm);
  } catch {
    // ssh2 throws on a zero-length integer.
    return undefined;
  }
}

function isAlgorithmAllowed(algorithm: string, allowedAlgorithms: string | undefined): boolean {
  if (allowedAlgorithms === undefined || /^[+^]/.test(allowedAlgorithms)) return true;
  const patterns = allowedAlgorithms.replace(/^-/, "").split(",");
  return (
    patterns.some((pattern) => sshPatternRegExp(pattern).test(algorithm)) !==
    allowedAlgorithms.startsWith("-")
  );
}
