/**
 * The header in which the ingress names the client of an API request: `ADDRESS CERTIFICATE.SIGNATURE`.
 *
 * HAProxy connects without a client certificate, so its callers can never get a host's rights. The signature proves
 * instead that a cluster host set the header. It grants nothing else: without it, anyone who reaches Marathon's port
 * could evade the login limit by naming a new address for each guess.
 */
import { sign, verify, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { systemClock } from "../../../base/time/clock.ts";
import type { TlsFiles } from "../../host-tls.ts";

export const ingressHeader = "x-provision-ingress";

const statement = Buffer.from("provision ingress, format 1");
/** Replaced with the files, so that a proof is checked again after a CA rotation. The value is its expiry. */
const verified = new WeakMap<TlsFiles, Map<string, number>>();
const maxVerified = 1_000;

/** Returns this host's proof. Signatures are random, so the one in `previousText` is reused while it is valid. */
export function ingressProof({ key, cert }: TlsFiles, previousText = ""): string {
  const certificate = new X509Certificate(cert);
  const prefix = `${certificate.raw.toString("base64url")}.`;
  const previous = /^[\w-]+/.exec(previousText.split(prefix)[1] ?? "")?.[0] ?? "";
  return (
    prefix +
    (isSignedBy(certificate, previous) ? previous : sign("sha256", statement, key).toString("base64url"))
  );
}

/** Returns the client's address. Undefined unless a host of this cluster signed the header. */
export function ingressClientIn(header: string, files: TlsFiles): string | undefined {
  const [address = "", proof = ""] = header.split(" ");
  const known = verified.get(files) ?? new Map<string, number>();
  const endsAt = known.get(proof) ?? expiryOf(proof, files.ca);
  if (endsAt === undefined) return undefined;
  if (known.size >= maxVerified) known.clear();
  verified.set(files, known.set(proof, endsAt));
  return isIP(address) !== 0 && systemClock.now() < endsAt ? address : undefined;
}

function expiryOf(proof: string, authorities: string): number | undefined {
  const [encoded = "", signature = ""] = proof.split(".");
  try {
    const certificate = new X509Certificate(Buffer.from(encoded, "base64url"));
    const isTrusted = (
      authorities.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
    ).some((authority) => certificate.verify(new X509Certificate(authority).publicKey));
    return isTrusted && isSignedBy(certificate, signature) ? certificate.validToDate.getTime() : undefined;
  } catch {
    // The proof holds no certificate.
    return undefined;
  }
}

const isSignedBy = ({ publicKey }: X509Certificate, signature: string): boolean =>
  verify("sha256", statement, publicKey, Buffer.from(signature, "base64url"));
