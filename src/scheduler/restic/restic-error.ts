/** Turns restic's output into an error with a cause and a fix. Before 0.17, all its failures have exit code 1. */
import { hideUrlPasswords } from "../../base/secrets/hide-url-passwords.ts";
import { SecretMask } from "../../base/secrets/secret-mask.ts";
import type { Repository } from "./backup-settings.ts";

export const outOfSpace =
  /no space left on device|disk quota exceeded|QuotaExceeded|StorageFull|Insufficient Storage/i;
export const missingBucket = /bucket does not exist/i;

/** The first match wins. restic asks "Is there a repository" after every failure to open one, so that comes last. */
const causes = [
  [
    "password",
    /wrong password or no key found/,
    "rejects the password; set backup_password to the one that it was created with",
  ],
  [
    "format",
    /unsupported repository version/,
    "is too new for this host's restic; install restic 0.14 or later as /usr/local/bin/restic, or upgrade the operating system",
  ],
  ["full", outOfSpace, "is full; free some space there, or lower backup_retention"],
  [
    "locked",
    /repository is already locked/,
    "is locked by another restic; a lock whose process is gone expires after 30 minutes",
  ],
  [
    "denied",
    /permission denied|access denied|host key verification failed|signature|access key id/i,
    "denies access; check backup_environment or backup_ssh_key, and the server's host key",
  ],
  [
    "unreachable",
    /dial tcp|connection (?:refused|reset|lost|closed)|timed out|timeout|no route to host|could not resolve|unable to start the sftp session|x509/i,
    "is unreachable; check backup_repository, the server and the network",
  ],
  [
    "missing",
    /Is there a repository|repository does not exist|bucket does not exist/,
    "does not exist; check that it is mounted, or set backup_repository to a new location",
  ],
] as const;

/** The built-in repository has other fixes. */
const storeProblems: Readonly<Record<string, string>> = {
  password: "rejects the password; set backup_password to the one that provision backup --password printed",
  full: "is full; free disk space on that host, raise backup_store_max_percent, lower backup_retention, or set backup_repository",
  unreachable: "is unreachable; check that host, and its provision-backup-store.socket",
  missing: "does not exist; run provision INVENTORY",
};

/** Returns the cause within the message of a `ResticError`, without the repository's location and restic's output. */
export const repositoryProblemIn = (text: string): string | undefined =>
  [...causes.map(([, , problem]) => problem), ...Object.values(storeProblems)].find((problem) =>
    text.includes(problem),
  );

export class ResticError extends Error {
  override readonly name = "ResticError";
  readonly kind: (typeof causes)[number][0] | undefined;

  constructor(repository: Repository, stderr: readonly string[]) {
    const [kind, pattern, text = "returned an error"] =
      causes.find(([, each]) => stderr.some((line) => each.test(line))) ?? [];
    const fatal = stderr.findLast((line) => /Fatal: /.test(line)) ?? stderr.at(-1) ?? "no output";
    const line = kind === "missing" ? fatal : (stderr.find((one) => pattern?.test(one)) ?? fatal);
    const secrets = Object.entries(repository.environment).flatMap(([name, value]) =>
      /key|secret|token|password|sas/i.test(name) ? value : [],
    );
    const { hide } = new SecretMask(new Set(secrets));
    const { store, location } = repository;
    const problem = store ? `on ${store.host} ${storeProblems[kind ?? ""] ?? text}` : `${location} ${text}`;
    super(hideUrlPasswords(`the repository ${problem} (restic: ${hide(line).slice(0, 300)})`));
    this.kind = kind;
  }
}
