/** Certificates on disk, as HAProxy takes them: one PEM file with certificate and key, or a folder of such files. */
import { createHash, X509Certificate } from "node:crypto";
import { readdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { readHost } from "../host-names.ts";

/** HAProxy looks for them beside a certificate, by its name. */
const besides = /[.](?:key|ocsp|issuer|sctl)$/;

export const isBeside = (file: string): boolean => besides.test(file);

/** In HAProxy's order: the first is shown to those who name no host. None where nothing can be read. */
export async function filesOf(path: string): Promise<readonly string[]> {
  try {
    if (!(await stat(path)).isDirectory()) return [path];
    const names = (await readdir(path)).filter((name) => !name.startsWith("."));
    return names.sort().map((name) => join(path, name));
  } catch {
    return [];
  }
}

/** Another text once a file there has changed. */
export async function stateOf(paths: readonly string[]): Promise<string> {
  const files = (await Promise.all(paths.map(filesOf))).flat();
  const each = files.map(async (file) => {
    const { mtimeMs, size } = await stat(file).catch(() => ({ mtimeMs: 0, size: 0 }));
    return `${file} ${mtimeMs} ${size}`;
  });
  return (await Promise.all(each)).join("\n");
}

/**
 * The configuration with a note of how the certificates that it names are now: HAProxy reads them with it, so one that was
 * renewed makes it a new one.
 */
export async function withCertificateState(config: string): Promise<string> {
  const paths = [...config.matchAll(/ crt (\S+)/g)].map(([, path = ""]) => path);
  if (paths.length === 0) return config;
  const hash = createHash("sha256").update(await stateOf([...new Set(paths)]));
  return `${config.trimEnd()}\n\n# Certificates: ${hash.digest("hex").slice(0, 16)}\n`;
}

/** A host that a certificate is for, from when, and until when. */
export interface CertifiedHost {
  readonly host: string;
  readonly startsAt: number;
  readonly endsAt: number;
}

/** Of the certificate in a file; none where there is none. */
export async function hostsOf(file: string): Promise<readonly CertifiedHost[]> {
  try {
    const { subjectAltName = "", validFrom, validTo } = new X509Certificate(await readFile(file));
    const names = [...subjectAltName.matchAll(/DNS:([^\s,"]+)/g)].map(([, name = ""]) => name);
    return names
      .flatMap((name) => readHost(name) ?? [])
      .map((host) => ({ host, startsAt: Date.parse(validFrom), endsAt: Date.parse(validTo) }));
  } catch {
    // HAProxy has the word on what it can load.
    return [];
  }
}
