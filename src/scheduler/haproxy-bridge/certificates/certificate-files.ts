/**
 * Certificates on disk in the forms that HAProxy accepts: a PEM file with certificate and key, or a directory of such
 * files.
 */
import { createHash, X509Certificate } from "node:crypto";
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { normalizeHostName } from "../../ingress-host-names.ts";

/** Companion files, which HAProxy looks for next to a certificate under the same name. */
const companionSuffix = /[.](?:key|ocsp|issuer|sctl)$/;

export const isCompanionFile = (file: string): boolean => companionSuffix.test(file);

/**
 * Lists the certificate files at `path` in the order in which HAProxy loads them. The first is the default for clients
 * without SNI. Empty if the path is unreadable.
 */
export async function certificateFilesOf(path: string): Promise<readonly string[]> {
  try {
    if (!(await stat(path)).isDirectory()) return [path];
    const names = (await readdir(path)).filter((name) => !name.startsWith("."));
    return names.sort().map((name) => join(path, name));
  } catch {
    return [];
  }
}

/** Returns a fingerprint that changes whenever one of the files does. */
export async function certificateFilesState(paths: readonly string[]): Promise<string> {
  const files = (await Promise.all(paths.map(certificateFilesOf))).flat();
  const each = files.map(async (file) => {
    const { mtimeMs, size } = await stat(file).catch(() => ({ mtimeMs: 0, size: 0 }));
    return `${file} ${mtimeMs} ${size}`;
  });
  return (await Promise.all(each)).join("\n");
}

/**
 * Appends a hash of the referenced certificates' state to the configuration. HAProxy reads certificates only on reload,
 * so a renewal or a rotation of the masters' CA must change the file.
 */
export async function withCertificateState(config: string): Promise<string> {
  const paths = [...config.matchAll(/ (?:crt|ca-file(?= \S+\/masters[.]pem$)) (\S+)/gm)].map(
    ([, path = ""]) => path,
  );
  if (paths.length === 0) return config;
  const hash = createHash("sha256").update(await certificateFilesState([...new Set(paths)]));
  return `${config.trimEnd()}\n\n# Certificates: ${hash.digest("hex").slice(0, 16)}\n`;
}

/** A host name that a certificate covers, with the validity period. */
export interface CertifiedHost {
  readonly host: string;
  readonly startsAt: number;
  readonly endsAt: number;
}

/** Returns the hosts of the certificate in a file. Empty if the file holds no certificate. */
export async function certifiedHostsOf(file: string): Promise<readonly CertifiedHost[]> {
  try {
    const { subjectAltName = "", validFrom, validTo } = new X509Certificate(await readFile(file));
    const names = [...subjectAltName.matchAll(/DNS:([^\s,"]+)/g)].map(([, name = ""]) => name);
    return names
      .flatMap((name) => normalizeHostName(name) ?? [])
      .map((host) => ({ host, startsAt: Date.parse(validFrom), endsAt: Date.parse(validTo) }));
  } catch {
    // Not an error here: HAProxy's own check decides whether the file is usable.
    return [];
  }
}
