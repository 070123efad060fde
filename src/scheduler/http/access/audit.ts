/**
 * The audit log: who requested which change and with what result, and who sent a wrong password. Each entry is one line
 * of the daemon's log, `audit {…}` in JSON. Bodies and query strings are omitted, because they may hold secrets.
 *
 * `provision logs marathon mesos-master --grep audit` shows all entries.
 */
import { posix } from "node:path";
import { compact } from "../../../base/data/compact.ts";
import type { HttpRequest } from "../request.ts";
import type { HttpResponse } from "../response.ts";
import { splitPath } from "../server/route-pattern.ts";
import { nameInCertificate } from "./certificate-permissions.ts";

const maxChars = 500;
/**
 * The maximum number of denied requests logged per second for each user. Anonymous callers share one limit. Thousands
 * of denials must not push other entries out of the log.
 */
const maxDenialsPerSecond = 10;

export class AuditLog {
  readonly #log: (line: string) => void;
  #denials = { second: 0, by: new Map<string | undefined, number>() };

  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  note(request: HttpRequest, { status, call }: HttpResponse): void {
    // Skip redirects to the leader, which logs the call itself. A non-leading master has not parsed the call, so it
    // cannot tell a change from a read such as `provision status`.
    if (status === 307) return;
    const isFailedLogin = status === 401 && request.header("authorization") !== undefined;
    if ((isReading(request, call) && !isFailedLogin) || this.#isRateLimited(status, request.user?.name))
      return;
    const entry = compact({
      time: new Date().toISOString(),
      user: request.user?.name,
      host: nameInCertificate(request),
      address: request.remoteAddress,
      client: request.ingressClient,
      // Keep the end of X-Forwarded-For, which the cluster's daemons appended. Everything before it comes from the
      // caller.
      forwardedFor: request.header("x-forwarded-for")?.slice(-maxChars),
      method: request.method,
      path: cut(withoutPadding(request.path)),
      call: call?.slice(0, maxChars),
      about: cut(request.noted.about?.join(" ") ?? "") || undefined,
      dryRun: request.noted.dryRun,
      status,
      passedTo: request.noted.passedTo,
    });
    this.#log(`audit ${JSON.stringify(entry)}`);
  }

  #isRateLimited(status: number, user: string | undefined): boolean {
    if (status < 400 || status >= 500) return false;
    const second = Math.floor(performance.now() / 1000);
    if (second !== this.#denials.second) this.#denials = { second, by: new Map() };
    const count = (this.#denials.by.get(user) ?? 0) + 1;
    this.#denials.by.set(user, count);
    return count > maxDenialsPerSecond;
  }
}

const cut = (text: string): string => (text.length > maxChars ? `${text.slice(0, maxChars)}…` : text);

/** Normalizes a long path. Hundreds of slashes or `x/../` reach the same app, and would push its name out of the entry. */
const withoutPadding = (path: string): string =>
  path.length > maxChars ? posix.normalize(`/${splitPath(path)?.join("/") ?? path}`) : path;

const isReading = ({ method }: HttpRequest, call: string | undefined): boolean =>
  ["GET", "HEAD", "OPTIONS"].includes(method) || call?.startsWith("GET_") === true || call === "SUBSCRIBE";
