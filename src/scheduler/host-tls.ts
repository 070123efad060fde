/**
 * Mutual TLS between a cluster's daemons. Each host has a certificate from the cluster's own CA. Its subject gives the
 * host's role ("master" or "slave"), and its alternative names identify the host. The `certificates` role installs the
 * files.
 */
import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { Agent } from "node:https";
import { join } from "node:path";
import { checkServerIdentity, createSecureContext, type PeerCertificate, type SecureContext } from "node:tls";
import { ProvisionError } from "../base/errors/errors.ts";
import { systemErrorDescription } from "../base/errors/system-error.ts";
import { systemClock } from "../base/time/clock.ts";

/** PEM texts, under Node's option names. */
export interface TlsFiles {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
}

/** The identity that a certificate was issued to. */
export interface CertificateIdentity {
  /** "master" or "slave" */
  readonly role: string;
  /** Host names and addresses. */
  readonly names: readonly string[];
}

/** Client settings for connecting to one kind of host. Any other peer at that address is rejected. */
export interface TlsPeers {
  /**
   * Returns a keep-alive HTTPS agent that closes connections after `idleMs` of idleness. The TLS `options` are set on
   * the agent, because Node does not reuse connections for a request that brings its own identity check.
   */
  agent(idleMs: number): Agent;
  options(): {
    readonly secureContext: SecureContext;
    readonly checkServerIdentity: (host: string, certificate: PeerCertificate) => Error | undefined;
  };
  /**
   * True while the cluster is switching back to plain text. HTTP requests then use no TLS, because the server may have
   * switched already.
   */
  readonly isPlainText: boolean;
  /** The role that this host presents to its peers. */
  ownRole(): CertificateIdentity["role"];
}

interface Loaded {
  readonly files: TlsFiles;
  readonly context: SecureContext;
  readonly holder: CertificateIdentity;
  readonly version: string;
}

const reloadCheckIntervalMs = 1_000;

export class HostTls {
  readonly #directory: string;
  #loaded: Loaded;
  #checkedAt = performance.now();
  /** For peers that must be masters: an elected leader, or ZooKeeper. */
  readonly masters: TlsPeers;
  /** For peers that must present either a certificate for the host name being connected to, or a master's certificate. */
  readonly hosts: TlsPeers;

  /**
   * Loads the files from the tls_dir flag. Undefined means plain text. Throws if the certificate has expired, since no
   * peer would accept it.
   */
  static in(directory: string | undefined): HostTls | undefined {
    if (directory === undefined || directory === "") return undefined;
    const tls = new HostTls(directory);
    const { validToDate } = new X509Certificate(tls.files.cert);
    if (validToDate.getTime() > systemClock.now()) return tls;
    throw unusable(
      directory,
      new Error(`host.pem expired at ${validToDate.toISOString()}, according to this host's clock`),
    );
  }

  /**
   * Loads `host.pem` (key and certificate) and `ca.pem`. Throws ProvisionError if they are missing or the key does not
   * match.
   */
  constructor(directory: string) {
    this.#directory = directory;
    this.#loaded = this.#load();
    this.masters = this.#peers((_, certificate) => notMaster(certificate));
    this.hosts = this.#peers((host, certificate) =>
      notMaster(certificate) === undefined ? undefined : checkServerIdentity(host, certificate),
    );
  }

  /** Returns the same object until the files change. A renewed certificate applies from the next connection. */
  get files(): TlsFiles {
    return this.#current().files;
  }

  /** This host's identity. */
  get holder(): CertificateIdentity {
    return this.#current().holder;
  }

  /** The file of users who log in with a password. See access/users.ts. */
  get usersFile(): string {
    return join(this.#directory, "users");
  }

  /** The file of the CAs that sign only masters' certificates. */
  get mastersCaFile(): string {
    return join(this.#directory, "masters.pem");
  }

  /** True while the cluster is switching to or from TLS. Plain-text clients are then accepted. */
  get takesPlainText(): boolean {
    return existsSync(join(this.#directory, "plain-text"));
  }

  #peers(check: (host: string, certificate: PeerCertificate) => Error | undefined): TlsPeers {
    const options = () => ({ secureContext: this.#current().context, checkServerIdentity: check });
    const plainTextFile = join(this.#directory, "plain-text-spoken");
    const pools = new Map<number, Agent>();
    return {
      options,
      ownRole: () => this.holder.role,
      get isPlainText() {
        return existsSync(plainTextFile);
      },
      agent: (idleMs) => {
        const known = pools.get(idleMs);
        if (known?.options.secureContext === this.#current().context) return known;
        const pool = new Agent({ keepAlive: true, timeout: idleMs, maxCachedSessions: 0, ...options() });
        pools.set(idleMs, pool);
        return pool;
      },
    };
  }

  #current(): Loaded {
    const now = performance.now();
    if (now - this.#checkedAt < reloadCheckIntervalMs) return this.#loaded;
    this.#checkedAt = now;
    try {
      if (this.#version() !== this.#loaded.version) this.#loaded = this.#load();
    } catch {
      // The files may be half written. Keep the old certificate until the next check.
    }
    return this.#loaded;
  }

  #version(): string {
    const files = ["host.pem", "ca.pem"].map((name) => statSync(join(this.#directory, name)));
    return files.map(({ ino, mtimeMs }) => `${ino} ${mtimeMs}`).join();
  }

  #load(): Loaded {
    try {
      const version = this.#version();
      const host = readFileSync(join(this.#directory, "host.pem"), "utf8");
      const files = { key: host, cert: host, ca: readFileSync(join(this.#directory, "ca.pem"), "utf8") };
      // Node accepts any text as a CA, and then trusts no peer.
      if (!files.ca.includes("-----END CERTIFICATE-----")) throw new Error("ca.pem holds no certificate");
      return {
        files,
        version,
        context: createSecureContext(files),
        holder: certificateIdentityOf(new X509Certificate(host)),
      };
    } catch (cause) {
      throw unusable(this.#directory, cause);
    }
  }
}

const unusable = (directory: string, cause: unknown): ProvisionError =>
  new ProvisionError({
    code: "bad-flag",
    action: `load the host certificate from "${directory}" (flag tls_dir)`,
    state: systemErrorDescription(cause),
    why: "host.pem must contain the host's key and certificate, and ca.pem the cluster CA; the certificates role creates both",
    fix: "provision INVENTORY --tags certificates,zookeeper",
    cause,
  });

export const certificateIdentityOf = ({
  subject,
  subjectAltName = "",
}: X509Certificate): CertificateIdentity => ({
  role: /^CN=(.*)$/m.exec(subject)?.[1] ?? "",
  names: [...subjectAltName.matchAll(/(?:DNS|IP Address):([^\s,"]+)/g)].map(([, name = ""]) => name),
});

const notMaster = ({ subject }: PeerCertificate): Error | undefined =>
  subject.CN === "master"
    ? undefined
    : new Error(`the peer presented a ${subject.CN} certificate, not a master certificate`);
